//! The part of rpcnet/app.h, service.h and context.h that the crate uses.

use std::ffi::{c_char, c_int, c_void};

pub const OK: c_int = 0;
pub const AGAIN: c_int = -1;
pub const CLOSED: c_int = -2;
pub const TOOBIG: c_int = -3;

#[repr(C)]
pub struct App([u8; 0]);

#[repr(C)]
pub struct Call([u8; 0]);

#[repr(C)]
pub struct AppOptions {
    pub size: u32,
    pub threads: u32,
    pub calls: u32,
    pub spin_us: u32,
    pub wait_ms: u32,
    pub drain_ms: u32,
    pub name: *const c_char,
    pub user: *mut c_void,
}

pub type Event = unsafe extern "C" fn(*mut Call);
pub type Handler = unsafe extern "C" fn(*mut Call, *const c_void, usize);

#[repr(C)]
pub struct StreamEvents {
    pub size: u32,
    pub zero: u32,
    pub open: Event,
    pub item: unsafe extern "C" fn(*mut Call, *const c_void, usize) -> c_int,
    pub end: Event,
    pub writable: Event,
    pub cancel: Event,
}

#[repr(C)]
pub struct Metadata {
    pub key: *const c_char,
    pub value: *const c_void,
    pub len: usize,
}

unsafe extern "C" {
    pub fn rpcnet_app_open(socket: *const c_char, options: *const AppOptions) -> *mut App;
    pub fn rpcnet_app_unary(app: *mut App, name: *const c_char, handler: Handler) -> c_int;
    pub fn rpcnet_app_idempotent(app: *mut App, name: *const c_char, handler: Handler) -> c_int;
    pub fn rpcnet_app_stream(app: *mut App, name: *const c_char, events: *const StreamEvents) -> c_int;
    pub fn rpcnet_app_concurrency(app: *mut App, methods: *const c_char, places: u32, group: *const c_char) -> c_int;
    pub fn rpcnet_app_remove(app: *mut App, name: *const c_char) -> c_int;
    pub fn rpcnet_app_fd(app: *mut App) -> c_int;
    pub fn rpcnet_app_process(app: *mut App, max: u32) -> c_int;
    pub fn rpcnet_app_drain(app: *mut App);
    pub fn rpcnet_app_close(app: *mut App);
    pub fn rpcnet_app_error(app: *const App) -> *const c_char;

    pub fn rpcnet_call_reply(c: *mut Call, data: *const c_void, len: usize);
    pub fn rpcnet_call_error(c: *mut Call, text: *const c_char);
    pub fn rpcnet_call_fail_with(c: *mut Call, code: c_int, text: *const c_char, details: *const c_void, len: usize);
    pub fn rpcnet_call_send(c: *mut Call, data: *const c_void, len: usize) -> c_int;
    pub fn rpcnet_call_send_error(c: *mut Call) -> c_int;
    pub fn rpcnet_call_end(c: *mut Call);
    pub fn rpcnet_call_resume(c: *mut Call);
    pub fn rpcnet_call_on_cancel(c: *mut Call, event: Event);
    pub fn rpcnet_call_is_cancelled(c: *const Call) -> c_int;
    pub fn rpcnet_call_method(c: *const Call) -> *const c_char;
    pub fn rpcnet_call_left_ns(c: *const Call) -> u64;
    pub fn rpcnet_call_caller_address(c: *mut Call) -> *const c_char;
    pub fn rpcnet_call_caller_name(c: *mut Call, idx: usize) -> *const c_char;
    pub fn rpcnet_call_metadata(c: *mut Call, key: *const c_char, len: *mut usize) -> *const c_char;
    pub fn rpcnet_call_all_metadata(c: *mut Call, count: *mut usize) -> *const Metadata;
    pub fn rpcnet_call_trace(c: *mut Call) -> *const crate::Trace;
    pub fn rpcnet_call_trace_state(c: *mut Call) -> *const c_char;
    pub fn rpcnet_call_send_metadata(c: *mut Call) -> c_int;
    pub fn rpcnet_call_add_metadata(c: *mut Call, key: *const c_char, value: *const c_void, len: usize) -> c_int;
}

/// # Safety
/// `data` points to `len` values that last for `'a`, unless `len` is 0.
pub unsafe fn slice<'a, T>(data: *const T, len: usize) -> &'a [T] {
    if len == 0 { &[] } else { unsafe { std::slice::from_raw_parts(data, len) } }
}
