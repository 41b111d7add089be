//! The server and its settings.

use crate::context::{is_json, may_be_json};
use crate::driver::{self, Ended, Order, Remote};
use crate::handler::{Handler, Handlers, Unary};
use crate::{Code, RpcError};
use futures_core::Stream;
use serde::{Serialize, de::DeserializeOwned};
use std::collections::BTreeSet;
use std::future::{Future, pending, poll_fn};
use std::path::PathBuf;
use std::pin::{Pin, pin};
use std::sync::{Arc, Mutex, PoisonError};
use std::task::Poll;
use std::time::Duration;
use tokio::signal::unix::{SignalKind, signal};
use tokio::{runtime::Handle, sync::oneshot};

/// How the server attaches to its node. Addresses and certificates are the node's business.
#[derive(Clone, Debug)]
pub struct RpcConfig {
    pub(crate) socket: Option<PathBuf>,
    pub(crate) name: Option<String>,
    pub(crate) max_calls: u32,
    pub(crate) groups: Vec<Group>,
    pub(crate) wait_for_node: Duration,
    pub(crate) drain_timeout: Duration,
    pub(crate) abort_on_cancel: bool,
    pub(crate) quick_calls: bool,
}

/// Methods that share their places.
#[derive(Clone, Debug)]
pub struct Group {
    pub methods: BTreeSet<String>,
    pub places: u32,
}

impl Default for RpcConfig {
    fn default() -> Self {
        RpcConfig {
            socket: None,
            name: None,
            max_calls: 0,
            groups: Vec::new(),
            wait_for_node: Duration::ZERO,
            drain_timeout: Duration::from_secs(8),
            abort_on_cancel: true,
            quick_calls: true,
        }
    }
}

impl RpcConfig {
    /// The node's socket. Default: `$RPCNET_APP_SOCKET`, the installed node's, or that of your own `rpcnetd --dev`.
    pub fn with_socket(self, path: impl Into<PathBuf>) -> Self {
        Self { socket: Some(path.into()), ..self }
    }

    /// How `rpcnetctl apps` shows this application. Default: the name of the program.
    pub fn with_name(self, name: impl Into<String>) -> Self {
        Self { name: Some(name.into()), ..self }
    }

    /// How many calls run at once, of all methods that have no concurrency of their own: 1 to 1,000,000. Further calls
    /// wait outside this process, where another worker can get them. Default: no limit.
    pub fn with_concurrency(self, places: u32) -> Self {
        self.with_concurrency_of(["*"], places)
    }

    /// As `with_concurrency`, for one method or for several that share the places. Each is a name, or a prefix with
    /// `*` at its end. The most exact one counts for a method, and of equal ones the last.
    ///
    /// ```
    /// rpcnet_app::RpcConfig::default().with_concurrency_of(["render", "Model.*"], 2);
    /// ```
    pub fn with_concurrency_of(mut self, methods: impl IntoIterator<Item = impl Into<String>>, places: u32) -> Self {
        let methods: BTreeSet<String> = methods.into_iter().map(Into::into).collect();
        for earlier in &mut self.groups {
            earlier.methods.retain(|method| !methods.contains(method));
        }
        self.groups.push(Group { methods, places });
        self
    }

    /// How many calls of all methods together run at once, whatever their concurrency. Default: no limit.
    pub fn with_max_calls(self, max_calls: u32) -> Self {
        Self { max_calls, ..self }
    }

    /// How long `bind` waits for a node that does not run yet. Default: not at all.
    pub fn with_wait_for_node(self, wait_for_node: Duration) -> Self {
        Self { wait_for_node, ..self }
    }

    /// How long `start` waits at its end for calls in progress. Make it longer than the longest job. Default: 8 s.
    pub fn with_drain_timeout(self, drain_timeout: Duration) -> Self {
        Self { drain_timeout, ..self }
    }

    /// With false, a unary handler runs to its end although its call was cancelled, as in the crate rpcnet. Use that
    /// for handlers that must not stop at an `await`. Default: true.
    pub fn with_abort_on_cancel(self, abort_on_cancel: bool) -> Self {
        Self { abort_on_cancel, ..self }
    }

    /// A unary method that keeps answering within 5 µs, without waiting, is polled on the thread that takes the calls
    /// from the node. If such a handler blocks, all calls wait for it. With false, each call is a task. Default: true.
    pub fn with_quick_calls(self, quick_calls: bool) -> Self {
        Self { quick_calls, ..self }
    }
}

/// A server that is attached to its node. Dropping it detaches, and cancels all calls.
#[must_use = "give it to RpcServer::start"]
pub struct Endpoint {
    remote: Remote,
    ended: Ended,
}

impl Drop for Endpoint {
    fn drop(&mut self) {
        self.remote.order(Order::Close);
    }
}

/// A set of methods. Clones share it, so you can add methods while the server runs.
#[derive(Clone)]
pub struct RpcServer {
    /// The settings that `bind` and `start` use.
    pub config: RpcConfig,
    /// The node's socket, if the settings name one. Generated servers print it.
    pub socket_addr: Option<PathBuf>,
    handlers: Arc<Handlers>,
    /// Of each `bind`.
    remotes: Arc<Mutex<Vec<Remote>>>,
}

fn boxed<F, Fut>(handler: F) -> Arc<Unary>
where
    F: Fn(Vec<u8>) -> Fut + Send + Sync + 'static,
    Fut: Future<Output = Result<Vec<u8>, RpcError>> + Send + 'static,
{
    Arc::new(Unary { handler: Box::new(move |params| Box::pin(handler(params))), debt: Default::default() })
}

/// Runs both futures until one is ready. Returns the output of `main`; None if `other` was first.
async fn unless<T>(main: impl Future<Output = T>, other: impl Future) -> Option<T> {
    let (mut main, mut other) = (pin!(main), pin!(other));
    poll_fn(|cx| match main.as_mut().poll(cx) {
        Poll::Ready(output) => Poll::Ready(Some(output)),
        Poll::Pending => other.as_mut().poll(cx).map(|_| None),
    })
    .await
}

impl RpcServer {
    /// Makes a server without methods.
    pub fn new(config: RpcConfig) -> Self {
        RpcServer { socket_addr: config.socket.clone(), config, handlers: Arc::default(), remotes: Arc::default() }
    }

    /// Serves a unary method, or replaces its handler. If the node refuses the name, `bind` fails. After `bind`, a
    /// refusal is printed on stderr.
    pub async fn register<F, Fut>(&self, method: &str, handler: F)
    where
        F: Fn(Vec<u8>) -> Fut + Send + Sync + 'static,
        Fut: Future<Output = Result<Vec<u8>, RpcError>> + Send + 'static,
    {
        self.add(method, Handler::Unary(boxed(handler))).await;
    }

    /// As `register`, for a method whose calls may be handled more than once. If this process dies, another process
    /// that serves the method gets these calls.
    pub async fn register_idempotent<F, Fut>(&self, method: &str, handler: F)
    where
        F: Fn(Vec<u8>) -> Fut + Send + Sync + 'static,
        Fut: Future<Output = Result<Vec<u8>, RpcError>> + Send + 'static,
    {
        self.add(method, Handler::Idempotent(boxed(handler))).await;
    }

    /// As `register`, with a request and a response in bincode. JSON from the gateway is refused.
    pub async fn register_typed<Req, Resp, F, Fut>(&self, method: &str, handler: F)
    where
        Req: DeserializeOwned + Send + 'static,
        Resp: Serialize + Send + 'static,
        F: Fn(Req) -> Fut + Send + Sync + 'static,
        Fut: Future<Output = Result<Resp, RpcError>> + Send + 'static,
    {
        self.register(method, move |params| {
            // A service may pass on its own caller's metadata with a request in bincode.
            let response = match may_be_json(&params) && is_json() {
                true => Err(RpcError::new(Code::Unimplemented, "Unsupported media type: the method takes bincode")),
                false => bincode::deserialize(&params).map(&handler).map_err(RpcError::from),
            };
            async move { Ok(bincode::serialize(&response?.await?)?) }
        })
        .await;
    }

    /// Serves a streaming method, whose name has at least 3 bytes. The handler gets the caller's items, and returns its
    /// own. An `Err` is an item that failed, and the stream goes on. [`RpcError::Status`] ends it. An item may be empty.
    ///
    /// The caller's items end only if it has sent them all. If the call ends before that, the task that reads them is
    /// aborted or unwound.
    pub async fn register_streaming<F, Fut, S>(&self, method: &str, handler: F)
    where
        F: Fn(Pin<Box<dyn Stream<Item = Vec<u8>> + Send>>) -> Fut + Send + Sync + 'static,
        Fut: Future<Output = S> + Send + 'static,
        S: Stream<Item = Result<Vec<u8>, RpcError>> + Send + 'static,
    {
        let handler = Handler::Streaming(Arc::new(move |items| {
            let answers = handler(items);
            Box::pin(async move { Box::pin(answers.await) as _ })
        }));
        self.add(method, handler).await;
    }

    /// Returns when the node serves the method.
    async fn add(&self, method: &str, handler: Handler) {
        self.handlers.insert(method, handler);
        let remotes = self.remotes.lock().unwrap_or_else(PoisonError::into_inner).clone();
        for remote in remotes {
            let (tell, served) = oneshot::channel();
            remote.order(Order::Serve(method.into(), tell));
            let _ = served.await;
        }
    }

    /// Attaches to the node, and tells it the methods. Calls wait from now on until `start`. This blocks until the node
    /// has answered. If the node restarts later, the server attaches again by itself.
    pub fn bind(&mut self) -> Result<Endpoint, RpcError> {
        // The lock keeps a method that is added meanwhile from missing both the table and the remote.
        let mut remotes = self.remotes.lock().unwrap_or_else(PoisonError::into_inner);
        let (remote, ended) = driver::start(self.config.clone(), self.handlers.clone())?;
        remotes.push(remote.clone());
        Ok(Endpoint { remote, ended })
    }

    /// Serves until SIGTERM or SIGINT. Then it takes no new calls, and waits for those in progress. It fails if they
    /// outlast the drain timeout, or if a second signal comes.
    ///
    /// The runtime needs its I/O and time drivers, as `#[tokio::main]` gives them. tokio keeps handling both signals
    /// after this has returned. If the program goes on then, use `start_until`.
    pub async fn start(&mut self, endpoint: Endpoint) -> Result<(), RpcError> {
        let signals = Mutex::new([signal(SignalKind::terminate())?, signal(SignalKind::interrupt())?]);
        let signalled = || {
            poll_fn(|cx| {
                let mut signals = signals.lock().unwrap_or_else(PoisonError::into_inner);
                match signals.iter_mut().any(|signal| signal.poll_recv(cx).is_ready()) {
                    true => Poll::Ready(()),
                    false => Poll::Pending,
                }
            })
        };
        self.serve(endpoint, signalled(), signalled()).await
    }

    /// As `start`, but it ignores signals, and drains when `stop` is ready.
    pub async fn start_until(&mut self, endpoint: Endpoint, stop: impl Future) -> Result<(), RpcError> {
        self.serve(endpoint, stop, pending::<()>()).await
    }

    async fn serve(&self, mut endpoint: Endpoint, stop: impl Future, hurry: impl Future) -> Result<(), RpcError> {
        endpoint.remote.order(Order::Start(Handle::current()));
        let mut ended = unless(&mut endpoint.ended, stop).await;
        if ended.is_none() {
            endpoint.remote.order(Order::Drain);
            let limit = self.config.drain_timeout;
            let patience = async {
                if tokio::time::timeout(limit, hurry).await.is_err() {
                    driver::warn(format!("cuts calls after {limit:?}, which RpcConfig::with_drain_timeout sets"));
                }
            };
            ended = unless(&mut endpoint.ended, patience).await;
        }
        let ended = match ended {
            Some(ended) => ended,
            None => {
                endpoint.remote.order(Order::Close);
                (&mut endpoint.ended).await
            }
        };
        ended.unwrap_or_else(|_| Err(driver::thread_lost()))
    }
}
