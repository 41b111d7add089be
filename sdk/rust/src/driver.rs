//! The thread that owns the application. librpcnet-app wants one thread for that, and tokio's tasks move between
//! threads. Only quick handlers run here, so cancellations arrive even while the others block.

use crate::call::{Call, Calls, Open};
use crate::handler::{self, Handler, Handlers};
use crate::server::Group;
use crate::{RpcConfig, RpcError, quick, sys};
use std::cell::OnceCell;
use std::collections::HashMap;
use std::ffi::{CStr, CString, c_int, c_void};
use std::fmt::Display;
use std::io::{Read, Write};
use std::mem::{Discriminant, discriminant};
use std::os::fd::AsRawFd;
use std::os::unix::{ffi::OsStrExt, net::UnixStream};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, mpsc};
use std::{ptr, thread};
use tokio::{runtime::Handle, sync::oneshot};

/// After this many messages of the node, the thread looks at its orders again.
const TURN_MESSAGES: u32 = 256;

pub enum Order {
    /// Runs handlers on this runtime from now on.
    Start(Handle),
    /// Serves a method that was registered meanwhile, and then answers.
    Serve(String, oneshot::Sender<()>),
    /// Takes no new calls, and ends when those in progress are finished.
    Drain,
    /// Ends at once.
    Close,
}

/// Gives orders to the thread.
#[derive(Clone)]
pub struct Remote {
    orders: mpsc::Sender<Order>,
    bell: Arc<UnixStream>,
}

impl Remote {
    /// Does nothing if the thread has ended.
    pub fn order(&self, order: Order) {
        if self.orders.send(order).is_ok() {
            // A socket that is full wakes the thread too.
            let _ = (&*self.bell).write(&[0]);
        }
    }
}

/// Gets the result of the thread.
pub type Ended = oneshot::Receiver<Result<(), RpcError>>;

/// Starts the thread, and waits until the node has accepted the application and its methods.
pub fn start(config: RpcConfig, handlers: Arc<Handlers>) -> Result<(Remote, Ended), RpcError> {
    let (bell, ear) = UnixStream::pair()?;
    bell.set_nonblocking(true)?;
    ear.set_nonblocking(true)?;
    let (orders, inbox) = mpsc::channel();
    let (tell_attached, attached) = mpsc::channel();
    let (tell_ended, ended) = oneshot::channel();
    thread::Builder::new().name("rpcnet-app".into()).spawn(move || match App::open(&config, handlers) {
        Ok(app) => {
            let _ = tell_attached.send(Ok(()));
            let _ = tell_ended.send(app.run(&inbox, &ear));
        }
        Err(why) => drop(tell_attached.send(Err(why))),
    })?;
    attached.recv().unwrap_or_else(|_| Err(thread_lost()))?;
    Ok((Remote { orders, bell: Arc::new(bell) }, ended))
}

pub fn thread_lost() -> RpcError {
    RpcError::InternalError("the thread of rpcnet-app has ended".into())
}

/// Unlike eprintln, it neither panics if stderr is closed, nor waits for a reader that has stalled.
pub fn warn(text: impl Display) {
    const BUSY_MS: c_int = 2; // a terminal has no room while another process writes to it
    let mut log = libc::pollfd { fd: libc::STDERR_FILENO, events: libc::POLLOUT, revents: 0 };
    // SAFETY: the pointer is that of one pollfd.
    if unsafe { libc::poll(&mut log, 1, BUSY_MS) } != 0 {
        let _ = std::io::stderr().write_all(format!("rpcnet-app: {text}\n").as_bytes());
    }
}

struct App {
    raw: *mut sys::App,
    handlers: Arc<Handlers>,
    calls: Arc<Calls>,
    abort_on_cancel: bool,
    quick_calls: bool,
    /// The methods that the node knows, and their kinds.
    served: HashMap<String, Discriminant<Handler>>,
    /// The trouble that was printed last.
    trouble: CString,
}

fn c_string(what: &str, bytes: &[u8]) -> Result<CString, RpcError> {
    CString::new(bytes)
        .map_err(|_| RpcError::ConfigError(format!("{what} {:?} contains a NUL", String::from_utf8_lossy(bytes))))
}

impl App {
    fn open(config: &RpcConfig, handlers: Arc<Handlers>) -> Result<Self, RpcError> {
        let socket =
            config.socket.as_ref().map(|path| c_string("the path", path.as_os_str().as_bytes())).transpose()?;
        let name = config.name.as_ref().map(|name| c_string("the name", name.as_bytes())).transpose()?;
        let options = sys::AppOptions {
            size: size_of::<sys::AppOptions>() as u32,
            threads: 1,
            calls: config.max_calls,
            spin_us: 0,
            wait_ms: config.wait_for_node.as_millis().try_into().unwrap_or(u32::MAX),
            drain_ms: config.drain_timeout.as_millis().try_into().unwrap_or(u32::MAX),
            name: name.as_deref().map_or(ptr::null(), CStr::as_ptr),
            user: ptr::null_mut(),
        };
        // SAFETY: the library copies the texts.
        let raw = unsafe { sys::rpcnet_app_open(socket.as_deref().map_or(ptr::null(), CStr::as_ptr), &options) };
        let mut app = App {
            raw,
            handlers,
            calls: Arc::default(),
            abort_on_cancel: config.abort_on_cancel,
            quick_calls: config.quick_calls,
            served: HashMap::new(),
            trouble: CString::default(),
        };
        if app.fd() < 0 {
            return Err(RpcError::ConnectionError(app.error().to_string_lossy().into()));
        }
        config.groups.iter().try_for_each(|group| app.declare(group))?;
        app.handlers.names().iter().try_for_each(|name| app.serve(name))?;
        Ok(app)
    }

    fn fd(&self) -> c_int {
        // SAFETY: here and below, `raw` is NULL or open, and this is the thread that has opened it.
        unsafe { sys::rpcnet_app_fd(self.raw) }
    }

    fn error(&self) -> &CStr {
        // SAFETY: the text lasts until a function changes the application, and those take `&mut self`.
        unsafe { CStr::from_ptr(sys::rpcnet_app_error(self.raw)) }
    }

    fn declare(&mut self, group: &Group) -> Result<(), RpcError> {
        // The library's groups belong to the process, so two servers must not use the same name.
        static COUNT: AtomicU64 = AtomicU64::new(0);
        let name = c_string("the group", format!("rust-{}", COUNT.fetch_add(1, Ordering::Relaxed)).as_bytes())?;
        for methods in &group.methods {
            let methods = c_string("the method", methods.as_bytes())?;
            // SAFETY: the library copies the texts.
            let status =
                unsafe { sys::rpcnet_app_concurrency(self.raw, methods.as_ptr(), group.places, name.as_ptr()) };
            if status != sys::OK {
                return Err(RpcError::ConfigError(self.error().to_string_lossy().into()));
            }
        }
        Ok(())
    }

    /// Tells the node about a method, unless it knows a method of this name and kind.
    fn serve(&mut self, method: &str) -> Result<(), RpcError> {
        let name = c_string("the method", method.as_bytes())?;
        let Some(handler) = self.handlers.get(method) else { return Ok(()) };
        if self.served.get(method) == Some(&discriminant(&handler)) {
            return Ok(());
        }
        let events = sys::StreamEvents {
            size: size_of::<sys::StreamEvents>() as u32,
            zero: 0,
            open: on_open,
            item: on_item,
            end: on_end,
            writable: on_writable,
            cancel: on_cancel,
        };
        // SAFETY: the library copies the name and the events.
        let status = unsafe {
            if self.served.remove(method).is_some() {
                sys::rpcnet_app_remove(self.raw, name.as_ptr());
            }
            match handler {
                Handler::Unary(_) => sys::rpcnet_app_unary(self.raw, name.as_ptr(), on_request),
                Handler::Idempotent(_) => sys::rpcnet_app_idempotent(self.raw, name.as_ptr(), on_request),
                Handler::Streaming(_) => sys::rpcnet_app_stream(self.raw, name.as_ptr(), &events),
            }
        };
        if status != sys::OK {
            self.trouble = self.error().into();
            return Err(RpcError::ConfigError(self.trouble.to_string_lossy().into()));
        }
        self.served.insert(method.into(), discriminant(&handler));
        Ok(())
    }

    /// Reports that the node has gone or is back, as rpcnet_app_run does.
    fn print_news(&mut self) {
        if self.error() != self.trouble.as_c_str() {
            self.trouble = self.error().into();
            let text = self.trouble.to_string_lossy();
            warn(if text.is_empty() { "attached to the node again" } else { &text });
        }
    }

    /// Returns false if the thread has to end.
    fn obey(&mut self, inbox: &mpsc::Receiver<Order>) -> bool {
        loop {
            match inbox.try_recv() {
                Ok(Order::Start(runtime)) => self.begin(runtime),
                Ok(Order::Serve(method, answer)) => {
                    self.serve(&method).unwrap_or_else(warn);
                    let _ = answer.send(());
                }
                // SAFETY: see fd().
                Ok(Order::Drain) => unsafe { sys::rpcnet_app_drain(self.raw) },
                Err(mpsc::TryRecvError::Empty) => return true,
                Ok(Order::Close) | Err(mpsc::TryRecvError::Disconnected) => return false,
            }
        }
    }

    fn begin(&mut self, runtime: Handle) {
        let (handlers, calls) = (self.handlers.clone(), self.calls.clone());
        let serving =
            Serving { runtime, handlers, calls, abort_on_cancel: self.abort_on_cancel, quick_calls: self.quick_calls };
        SERVING.with(|cell| drop(cell.set(serving)));
    }

    fn run(mut self, inbox: &mpsc::Receiver<Order>, mut ear: &UnixStream) -> Result<(), RpcError> {
        loop {
            // Until the start, calls wait in the node's rings. poll ignores a negative descriptor.
            let node = serving(|_| self.fd()).unwrap_or(-1);
            let mut fds = [ear.as_raw_fd(), node].map(|fd| libc::pollfd { fd, events: libc::POLLIN, revents: 0 });
            // SAFETY: the array has two entries. After an error, such as a signal, no entry has events.
            unsafe { libc::poll(fds.as_mut_ptr(), 2, -1) };
            if fds[0].revents != 0 {
                let _ = ear.read(&mut [0; 64]);
                if !self.obey(inbox) {
                    return match self.calls.count() {
                        0 => Ok(()),
                        count => Err(RpcError::InternalError(format!("ended with calls in progress: {count}"))),
                    };
                }
            }
            let turn = |s: &Serving| {
                let _entered = s.runtime.enter(); // for quick handlers that spawn a task or set a timer
                // SAFETY: see fd().
                unsafe { sys::rpcnet_app_process(self.raw, TURN_MESSAGES) }
            };
            match serving(turn) {
                Some(sys::CLOSED) => return Ok(()),
                Some(..0) => return Err(RpcError::ConnectionError(self.error().to_string_lossy().into())),
                _ => self.print_news(),
            }
        }
    }
}

impl Drop for App {
    fn drop(&mut self) {
        // SAFETY: see fd(). Tasks that still have a call may finish it afterwards.
        unsafe { sys::rpcnet_app_close(self.raw) }
    }
}

// ---- the library's events, all on this thread ----

struct Serving {
    runtime: Handle,
    handlers: Arc<Handlers>,
    calls: Arc<Calls>,
    abort_on_cancel: bool,
    quick_calls: bool,
}

thread_local! {
    /// Set by `Order::Start`. No event comes before that.
    static SERVING: OnceCell<Serving> = const { OnceCell::new() };
}

fn serving<T>(f: impl FnOnce(&Serving) -> T) -> Option<T> {
    SERVING.with(|cell| cell.get().map(f))
}

fn find(c: *mut sys::Call) -> Option<Arc<Call>> {
    serving(|s| s.calls.find(c))?
}

/// Answers a new call, or spawns its task. params: None for a streaming call.
///
/// # Safety
/// Only for the first event of `c`.
unsafe fn take(s: &Serving, c: *mut sys::Call, params: Option<&[u8]>) {
    let name = unsafe { CStr::from_ptr(sys::rpcnet_call_method(c)) };
    let handler = s.handlers.get(name.to_str().unwrap_or_default());
    let (call, task) = match (handler, params) {
        (Some(Handler::Unary(method) | Handler::Idempotent(method)), Some(params)) => {
            if s.quick_calls && method.debt.is_quick() {
                let polled = unsafe { quick::poll(&s.calls, c, &method, params.to_vec()) };
                let Some((open, future)) = polled else { return };
                (open.call().clone(), s.runtime.spawn(handler::go_on(open, future)))
            } else {
                let open = unsafe { Open::new(&s.calls, c) };
                (open.call().clone(), s.runtime.spawn(handler::answer(open, method, params.to_vec())))
            }
        }
        (Some(Handler::Streaming(handler)), None) => {
            let open = unsafe { Open::new(&s.calls, c) };
            (open.call().clone(), s.runtime.spawn(handler::stream(open, handler)))
        }
        // The method has just changed its kind. Dropping answers the call.
        _ => return drop(unsafe { Open::new(&s.calls, c) }),
    };
    if s.abort_on_cancel || params.is_none() {
        call.abort_on_cancel(task.abort_handle());
    }
}

unsafe extern "C" fn on_request(c: *mut sys::Call, params: *const c_void, len: usize) {
    unsafe { sys::rpcnet_call_on_cancel(c, on_cancel) };
    serving(|s| unsafe { take(s, c, Some(sys::slice(params.cast(), len))) });
}

unsafe extern "C" fn on_open(c: *mut sys::Call) {
    serving(|s| unsafe { take(s, c, None) });
}

unsafe extern "C" fn on_item(c: *mut sys::Call, data: *const c_void, len: usize) -> c_int {
    match find(c) {
        Some(call) if !call.offer(unsafe { sys::slice(data.cast(), len) }) => sys::AGAIN,
        _ => sys::OK,
    }
}

extern "C" fn on_end(c: *mut sys::Call) {
    if let Some(call) = find(c) {
        call.end_items();
    }
}

extern "C" fn on_writable(c: *mut sys::Call) {
    if let Some(call) = find(c) {
        call.tell_writable();
    }
}

extern "C" fn on_cancel(c: *mut sys::Call) {
    if let Some(call) = find(c) {
        call.cancel();
    }
}
