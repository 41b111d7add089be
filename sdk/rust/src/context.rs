//! What a handler can learn about its call.

use crate::call::Call;
use crate::{RpcError, quick, sys};
use std::ffi::{CStr, CString, c_char};
use std::net::SocketAddr;
use std::time::{Duration, Instant};
use std::{fmt, sync::Arc};

tokio::task_local! {
    pub static CURRENT: Arc<Call>;
}

/// The `traceparent` of W3C Trace Context. It prints as that header.
#[repr(C)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Trace {
    /// The whole trace.
    pub trace_id: [u8; 16],
    /// The span that is the parent of yours.
    pub span_id: [u8; 8],
    /// Bit 0 says that the trace is sampled.
    pub flags: u8,
}

impl fmt::Display for Trace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (trace, span) = (u128::from_be_bytes(self.trace_id), u64::from_be_bytes(self.span_id));
        write!(f, "00-{trace:032x}-{span:016x}-{:02x}", self.flags)
    }
}

/// The context of a call. It is a copy, so other tasks and threads may keep it, also beyond the end of the call.
#[derive(Clone)]
#[non_exhaustive]
pub struct Context {
    /// The address of the caller. Behind a trusted director, that is the director's own caller.
    pub caller: Option<SocketAddr>,
    /// The names in the caller's verified certificate, as `rpc.access` writes them.
    pub caller_names: Vec<String>,
    /// The caller's entries, in their order. A key may occur more than once.
    pub metadata: Vec<(String, Vec<u8>)>,
    /// The trace to which the call belongs.
    pub trace: Option<Trace>,
    /// The `tracestate` of W3C Trace Context; may be empty.
    pub trace_state: String,
    /// When the caller, a director or the node gives up the call.
    pub deadline: Option<Instant>,
    call: Arc<Call>,
}

/// Returns the context of the call that this task serves. None: this is not the task of a handler, or of the stream
/// that a handler has returned. Tasks that a handler spawns have no context: move the handler's into them.
pub fn context() -> Option<Context> {
    let call = current()?;
    // SAFETY: `with` gives a valid call.
    call.with(|c| unsafe { Context::read(c, call.clone()) })
}

pub fn current() -> Option<Arc<Call>> {
    CURRENT.try_with(Arc::clone).ok().or_else(quick::running)
}

/// Whether the bytes are text that begins and ends as a JSON value does.
pub fn may_be_json(bytes: &[u8]) -> bool {
    let fits = match bytes.trim_ascii() {
        [b'{', .., b'}'] | [b'[', .., b']'] | [b'"', .., b'"'] | b"true" | b"false" | b"null" => true,
        other => !other.is_empty() && other.iter().all(|byte| b"0123456789+-.eE".contains(byte)),
    };
    fits && bytes.iter().all(|byte| *byte >= b' ' || byte.is_ascii_whitespace())
}

/// Whether the request of the running handler is JSON that the gateway has not converted.
pub fn is_json() -> bool {
    // SAFETY: the call is valid, and a value has a NUL behind it.
    let ask = |c| unsafe {
        let value = sys::rpcnet_call_metadata(c, c"content-type".as_ptr(), std::ptr::null_mut());
        !value.is_null() && CStr::from_ptr(value).to_bytes().windows(4).any(|part| part.eq_ignore_ascii_case(b"json"))
    };
    quick::bare().map(ask).or_else(|| current()?.with(ask)).unwrap_or(false)
}

unsafe fn string(text: *const c_char) -> String {
    unsafe { CStr::from_ptr(text) }.to_string_lossy().into()
}

impl Context {
    unsafe fn read(c: *mut sys::Call, call: Arc<Call>) -> Self {
        unsafe {
            let names = (0..).map(|idx| sys::rpcnet_call_caller_name(c, idx)).take_while(|name| !name.is_null());
            let mut count = 0;
            let entries = sys::rpcnet_call_all_metadata(c, &mut count);
            let entry = |m: &sys::Metadata| (string(m.key), sys::slice(m.value.cast::<u8>(), m.len).to_vec());
            let left_ns = sys::rpcnet_call_left_ns(c);
            Context {
                caller: string(sys::rpcnet_call_caller_address(c)).parse().ok(),
                caller_names: names.map(|name| string(name)).collect(),
                metadata: sys::slice(entries, count).iter().map(entry).collect(),
                trace: sys::rpcnet_call_trace(c).as_ref().copied(),
                trace_state: string(sys::rpcnet_call_trace_state(c)),
                deadline: (left_ns != u64::MAX).then(|| Instant::now() + Duration::from_nanos(left_ns)),
                call,
            }
        }
    }

    /// Returns the value of the caller's first entry with this key.
    pub fn get(&self, key: &str) -> Option<&[u8]> {
        self.metadata.iter().find(|entry| entry.0 == key).map(|entry| entry.1.as_slice())
    }

    /// Returns the time until the deadline; None if there is none.
    pub fn time_left(&self) -> Option<Duration> {
        self.deadline.map(|deadline| deadline.saturating_duration_since(Instant::now()))
    }

    /// Whether nobody waits for the answer any more: the call is cancelled, or answered. Code that blocks can poll this.
    pub fn is_cancelled(&self) -> bool {
        self.call.is_over() || self.call.is_given_up()
    }

    /// Waits until `is_cancelled` is true.
    pub async fn cancelled(&self) {
        self.call.over().await;
    }

    /// Adds an entry to the metadata of the answer. A key has 1 to 255 of a-z, 0-9, '-', '_' and '.'. All entries
    /// together may take 6,144 bytes. After the end of the call, this does nothing.
    pub fn add_metadata(&self, key: &str, value: impl AsRef<[u8]>) -> Result<(), RpcError> {
        let (name, value) = (CString::new(key).unwrap_or_default(), value.as_ref());
        // SAFETY: `with` gives a valid call, and the library copies key and value.
        let add = |c| unsafe { sys::rpcnet_call_add_metadata(c, name.as_ptr(), value.as_ptr().cast(), value.len()) };
        match self.call.with(add) {
            None | Some(sys::OK | sys::CLOSED) => Ok(()),
            Some(sys::TOOBIG) => Err(RpcError::InternalError(format!("no room for {key:?} in the answer's metadata"))),
            Some(_) => Err(RpcError::InternalError(format!("{key:?} is not valid as a key of metadata"))),
        }
    }

    /// Sends the entries of a stream now, ahead of its first item. Later entries go with its end. For a unary call,
    /// this does nothing.
    pub fn send_metadata(&self) {
        // SAFETY: `with` gives a valid call.
        self.call.with(|c| unsafe { sys::rpcnet_call_send_metadata(c) });
    }
}

/// Leaves out the values of the metadata, which may be secrets.
impl fmt::Debug for Context {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Context")
            .field("caller", &self.caller)
            .field("caller_names", &self.caller_names)
            .field("metadata", &self.metadata.iter().map(|entry| &entry.0).collect::<Vec<_>>())
            .field("trace", &self.trace)
            .field("time_left", &self.time_left())
            .finish_non_exhaustive()
    }
}
