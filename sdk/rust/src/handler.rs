//! The table of handlers, and the tasks that run them.

use crate::call::{Items, Open};
use crate::context::CURRENT;
use crate::quick::Debt;
use crate::{Code, RpcError, sys};
use futures_core::{future::BoxFuture, stream::BoxStream};
use std::collections::HashMap;
use std::future::{Future, poll_fn};
use std::sync::{Arc, PoisonError, RwLock};
use std::task::Poll;
use std::time::Instant;

pub type Answer = Result<Vec<u8>, RpcError>;
type Answers = BoxStream<'static, Answer>;
pub type Streaming = Arc<dyn Fn(BoxStream<'static, Vec<u8>>) -> BoxFuture<'static, Answers> + Send + Sync>;

pub struct Unary {
    pub handler: Box<dyn Fn(Vec<u8>) -> BoxFuture<'static, Answer> + Send + Sync>,
    pub debt: Debt,
}

#[derive(Clone)]
pub enum Handler {
    Unary(Arc<Unary>),
    Idempotent(Arc<Unary>),
    Streaming(Streaming),
}

/// A second handler for a name replaces the first.
#[derive(Default)]
pub struct Handlers(RwLock<HashMap<String, Handler>>);

impl Handlers {
    pub fn insert(&self, name: &str, handler: Handler) {
        let replaced = self.0.write().unwrap_or_else(PoisonError::into_inner).insert(name.into(), handler);
        drop(replaced); // without the lock: it runs code of the user
    }

    pub fn get(&self, name: &str) -> Option<Handler> {
        self.0.read().unwrap_or_else(PoisonError::into_inner).get(name).cloned()
    }

    pub fn names(&self) -> Vec<String> {
        self.0.read().unwrap_or_else(PoisonError::into_inner).keys().cloned().collect()
    }
}

/// The task of a unary call.
pub async fn answer(open: Open, method: Arc<Unary>, params: Vec<u8>) {
    if open.call().is_over() {
        return; // it was cancelled while the task waited for a thread
    }
    let timed = async {
        let began = Instant::now();
        let mut future = (method.handler)(params);
        let first = poll_fn(|cx| Poll::Ready(future.as_mut().poll(cx))).await;
        method.debt.book(began, first.is_ready());
        match first {
            Poll::Ready(answer) => answer,
            Poll::Pending => future.await,
        }
    };
    go_on(open, timed).await;
}

/// The task of a unary call whose handler has begun.
pub async fn go_on(open: Open, future: impl Future<Output = Answer>) {
    open.answer(&CURRENT.scope(open.call().clone(), future).await);
}

/// The task of a streaming call.
pub async fn stream(open: Open, handler: Streaming) {
    let items = Box::pin(Items(open.call().clone()));
    match CURRENT.scope(open.call().clone(), async { send_all(&open, handler(items).await).await }).await {
        Ok(()) => open.end(),
        Err(why) => open.fail(&why),
    }
}

async fn send_all(open: &Open, mut answers: Answers) -> Result<(), RpcError> {
    let mut ahead = Poll::Pending;
    loop {
        let answer = match std::mem::replace(&mut ahead, Poll::Pending) {
            Poll::Ready(answer) => answer,
            Poll::Pending => poll_fn(|cx| answers.as_mut().poll_next(cx)).await,
        };
        let status = match answer {
            None => return Ok(()),
            Some(Ok(item)) => open.send(Some(&item)).await,
            Some(Err(why @ RpcError::Status { .. })) => return Err(why),
            // The stream goes on, as in the crate rpcnet. But if this is the last item, the caller can have its text.
            Some(Err(why)) => {
                ahead = poll_fn(|cx| Poll::Ready(answers.as_mut().poll_next(cx))).await;
                if matches!(ahead, Poll::Ready(None)) {
                    return Err(why);
                }
                open.send(None).await
            }
        };
        match status {
            sys::OK => tokio::task::coop::consume_budget().await,
            sys::TOOBIG => {
                return Err(RpcError::new(Code::ResourceExhausted, "an item is larger than the node allows"));
            }
            _ => return Ok(()), // the call was cancelled
        }
    }
}
