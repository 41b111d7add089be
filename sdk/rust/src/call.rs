//! A call of librpcnet-app, shared by its task and the driver's thread.
//!
//! The library wants each call finished exactly once, and used by one thread at a time. `Open` ensures the first, and
//! the mutex around the handle the second.

use crate::handler::Answer;
use crate::{Code, RpcError, sys};
use futures_core::Stream;
use std::collections::{HashMap, VecDeque};
use std::ffi::{CString, c_int};
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::task::{self, Poll, Waker};
use tokio::{sync::Notify, task::AbortHandle};

/// Items that wait for the handler take this much, or are a single one. Then flow control holds the caller back.
const INBOX_BYTES: usize = 256 << 10;
/// What an item counts besides its bytes.
const ITEM_BYTES: usize = 48;

/// No code of the user runs under these locks, so what they guard is valid after a panic too.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Handle(*mut sys::Call);

// SAFETY: service.h lets a handler give its call to another thread.
unsafe impl Send for Handle {}

/// The calls that are not finished. An event may come while a task finishes its call, so the event cannot get this
/// state from the library.
#[derive(Default)]
pub struct Calls(Mutex<HashMap<Handle, Arc<Call>>>);

impl Calls {
    pub fn find(&self, c: *mut sys::Call) -> Option<Arc<Call>> {
        lock(&self.0).get(&Handle(c)).cloned()
    }

    pub fn count(&self) -> usize {
        lock(&self.0).len()
    }
}

/// Whether more items come.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Upload {
    #[default]
    Open,
    /// The caller has said that it has sent all.
    Whole,
    /// The call ended before that, or nobody wants the items.
    Cut,
}

#[derive(Default)]
struct Inbox {
    items: VecDeque<Vec<u8>>,
    bytes: usize,
    /// The library keeps an item that had no room.
    refused: bool,
    upload: Upload,
    /// The reader has come to the cut once.
    met_cut: bool,
    reader: Option<Waker>,
}

/// Work of a call that an abort cannot stop.
#[derive(Default)]
struct Holds {
    count: usize,
    /// The call was cancelled and its task has ended. The last `Hold` drops this.
    left: Option<Open>,
}

#[derive(Default)]
pub struct Call {
    /// None: the call is finished.
    handle: Mutex<Option<Handle>>,
    cancelled: AtomicBool,
    /// For `cancel` and the end of the call.
    over: Notify,
    task: OnceLock<AbortHandle>,
    writable: Notify,
    inbox: Mutex<Inbox>,
    holds: Mutex<Holds>,
}

impl Call {
    /// Runs `f` with the library's call, unless that is finished. No other thread uses the call meanwhile.
    pub fn with<T>(&self, f: impl FnOnce(*mut sys::Call) -> T) -> Option<T> {
        lock(&self.handle).map(|handle| f(handle.0))
    }

    /// Whether nobody waits for the answer any more. That is also so after the answer.
    pub fn is_over(&self) -> bool {
        self.cancelled.load(Ordering::SeqCst) || lock(&self.handle).is_none()
    }

    /// As `is_over`, but it also sees a cancellation that the driver's thread has not read yet.
    pub fn is_given_up(&self) -> bool {
        // SAFETY: `with` gives a valid call.
        self.with(|c| unsafe { sys::rpcnet_call_is_cancelled(c) }) != Some(0)
    }

    pub async fn over(&self) {
        let told = self.over.notified();
        if !self.is_over() {
            told.await;
        }
    }

    // ---- for the driver's thread ----

    pub fn abort_on_cancel(&self, task: AbortHandle) {
        let _ = self.task.set(task);
    }

    pub fn cancel(&self) {
        self.cancelled.store(true, Ordering::SeqCst);
        self.over.notify_waiters();
        if let Some(task) = self.task.get() {
            task.abort();
        }
        self.close_items(Upload::Cut);
    }

    pub fn tell_writable(&self) {
        self.writable.notify_one();
    }

    /// Returns false if there is no room for the item now.
    pub fn offer(&self, item: &[u8]) -> bool {
        let mut inbox = lock(&self.inbox);
        if inbox.upload != Upload::Open {
            return true;
        }
        inbox.refused = inbox.bytes >= INBOX_BYTES;
        if inbox.refused {
            return false;
        }
        inbox.bytes += ITEM_BYTES + item.len();
        inbox.items.push_back(item.to_vec());
        wake_reader(inbox);
        true
    }

    pub fn end_items(&self) {
        self.close_items(Upload::Whole);
    }

    /// The first end counts.
    fn close_items(&self, end: Upload) {
        let mut inbox = lock(&self.inbox);
        if inbox.upload == Upload::Open {
            inbox.upload = end;
        }
        wake_reader(inbox);
    }

    fn resume(&self) {
        // SAFETY: `with` gives a valid call.
        self.with(|c| unsafe { sys::rpcnet_call_resume(c) });
    }
}

fn wake_reader(mut inbox: MutexGuard<'_, Inbox>) {
    let reader = inbox.reader.take();
    drop(inbox);
    if let Some(reader) = reader {
        reader.wake();
    }
}

/// What the reader of a cut upload gets. The type of the items has no error, and `None` would say that they are whole.
///
/// The first time, the reader only yields: its task may have been aborted, or may also wait for the cancellation. No
/// abort reaches any other task or thread, which would wait for ever with all that it holds. So it is unwound.
fn stop_reader(mut inbox: MutexGuard<'_, Inbox>, cx: &task::Context<'_>) -> Poll<Option<Vec<u8>>> {
    let again = std::mem::replace(&mut inbox.met_cut, true);
    drop(inbox);
    if !again {
        cx.waker().wake_by_ref();
    } else if cfg!(panic = "unwind") && !std::thread::panicking() {
        std::panic::resume_unwind(Box::new("the call ended before its caller had sent all items"));
    }
    Poll::Pending
}

/// The items of the caller. They end only if the caller has sent them all.
pub struct Items(pub Arc<Call>);

impl Stream for Items {
    type Item = Vec<u8>;

    fn poll_next(self: Pin<&mut Self>, cx: &mut task::Context<'_>) -> Poll<Option<Vec<u8>>> {
        let mut inbox = lock(&self.0.inbox);
        if inbox.upload == Upload::Cut && (inbox.items.is_empty() || self.0.cancelled.load(Ordering::SeqCst)) {
            return stop_reader(inbox, cx);
        }
        let Some(item) = inbox.items.pop_front() else {
            if inbox.upload == Upload::Whole {
                return Poll::Ready(None);
            }
            inbox.reader = Some(cx.waker().clone());
            return Poll::Pending;
        };
        inbox.bytes -= ITEM_BYTES + item.len();
        if inbox.refused && inbox.bytes <= INBOX_BYTES / 2 {
            inbox.refused = false;
            drop(inbox);
            self.0.resume();
        }
        Poll::Ready(Some(item))
    }
}

/// From now on items are taken and dropped, so that a caller who sends before it reads does not wait for ever.
impl Drop for Items {
    fn drop(&mut self) {
        let before = std::mem::replace(&mut *lock(&self.0.inbox), Inbox { upload: Upload::Cut, ..Inbox::default() });
        if before.refused {
            self.0.resume();
        }
    }
}

/// The message of a panic stays in this process: the caller may be a stranger.
pub fn panicked() -> RpcError {
    RpcError::new(Code::Internal, "Internal error: the handler panicked")
}

/// Finishes a unary call.
///
/// # Safety
/// `c` is not finished, and no other thread uses it.
pub unsafe fn answer(c: *mut sys::Call, answer: &Answer) {
    match answer {
        Ok(result) => unsafe { sys::rpcnet_call_reply(c, result.as_ptr().cast(), result.len()) },
        Err(why) => unsafe { fail(c, why) },
    }
}

unsafe fn fail(c: *mut sys::Call, error: &RpcError) {
    let text = CString::new(error.to_string().replace('\0', "\u{fffd}")).unwrap_or_default();
    match error {
        RpcError::Status { code, details, .. } => unsafe {
            sys::rpcnet_call_fail_with(c, *code as c_int, text.as_ptr(), details.as_ptr().cast(), details.len())
        },
        _ => unsafe { sys::rpcnet_call_error(c, text.as_ptr()) },
    }
}

/// Keeps a cancelled call unfinished, and so its place taken.
pub struct Hold(Arc<Call>);

impl Hold {
    pub fn new(call: Arc<Call>) -> Self {
        lock(&call.holds).count += 1;
        Hold(call)
    }

    pub fn call(&self) -> &Arc<Call> {
        &self.0
    }
}

impl Drop for Hold {
    fn drop(&mut self) {
        let mut holds = lock(&self.0.holds);
        holds.count -= 1;
        let left = if holds.count == 0 { holds.left.take() } else { None };
        drop(holds);
        drop(left);
    }
}

/// The duty to finish a call. If its task panics or is aborted, dropping this does it.
pub struct Open {
    call: Arc<Call>,
    calls: Arc<Calls>,
}

impl Open {
    /// # Safety
    /// `c` is a new call that nothing else finishes.
    pub unsafe fn new(calls: &Arc<Calls>, c: *mut sys::Call) -> Self {
        let call = Arc::new(Call { handle: Mutex::new(Some(Handle(c))), ..Call::default() });
        lock(&calls.0).insert(Handle(c), call.clone());
        Open { call, calls: calls.clone() }
    }

    pub fn call(&self) -> &Arc<Call> {
        &self.call
    }

    /// Passes the duty to the call's holds, if it has any and nobody waits for its answer.
    fn leave_to_holds(&self) -> bool {
        let mut holds = lock(&self.call.holds);
        let leaves = holds.count > 0 && self.call.is_given_up();
        if leaves {
            holds.left.get_or_insert_with(|| Open { call: self.call.clone(), calls: self.calls.clone() });
        }
        leaves
    }

    /// `last` has to finish the call. Does nothing the second time.
    fn finish(&self, last: impl FnOnce(*mut sys::Call)) {
        if self.leave_to_holds() {
            return;
        }
        let Some(handle) = lock(&self.call.handle).take() else { return };
        lock(&self.calls.0).remove(&handle); // first, because the library uses the handle again
        last(handle.0);
        self.call.over.notify_waiters();
        self.call.close_items(Upload::Cut);
    }

    pub fn answer(&self, result: &Answer) {
        // SAFETY: here and below, the call is valid, and the library copies all bytes.
        self.finish(|c| unsafe { answer(c, result) });
    }

    pub fn end(&self) {
        // SAFETY: see answer().
        self.finish(|c| unsafe { sys::rpcnet_call_end(c) });
    }

    pub fn fail(&self, error: &RpcError) {
        // SAFETY: see answer().
        self.finish(|c| unsafe { fail(c, error) });
    }

    /// Sends an item, or with None an item that failed. Waits for room. Returns the library's status.
    pub async fn send(&self, item: Option<&[u8]>) -> c_int {
        loop {
            // SAFETY: see answer().
            let status = self.call.with(|c| unsafe {
                match item {
                    Some(item) => sys::rpcnet_call_send(c, item.as_ptr().cast(), item.len()),
                    None => sys::rpcnet_call_send_error(c),
                }
            });
            match status.unwrap_or(sys::CLOSED) {
                sys::AGAIN => self.call.writable.notified().await,
                status => return status,
            }
        }
    }
}

impl Drop for Open {
    fn drop(&mut self) {
        if lock(&self.call.handle).is_none() {
            return;
        }
        self.fail(&match std::thread::panicking() {
            true => panicked(),
            false => RpcError::new(Code::Unavailable, "Internal error: the application has ended the handler"),
        });
    }
}
