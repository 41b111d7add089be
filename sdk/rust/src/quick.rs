//! Unary calls that the driver's thread answers itself. Handing a call to a task, and its answer back, costs several
//! times as much as a short handler. But while a handler runs here no other call arrives, so a method has to earn that.

use crate::call::{self, Call, Calls, Open};
use crate::handler::{Answer, Unary};
use crate::sys;
use futures_core::future::BoxFuture;
use std::cell::RefCell;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::task::{Context, Poll, Waker};
use std::time::Instant;

/// What the first poll of a handler may take on average.
const ALLOWANCE_NS: u64 = 5_000;
/// A method is quick while its debt is less. So an interrupt, or a turn of a node on the same core, does not end that.
const DEBT_QUICK_NS: u64 = 500_000;
/// A new method needs at least 100 calls to become quick.
const DEBT_FIRST_NS: u64 = DEBT_QUICK_NS + 100 * ALLOWANCE_NS;

/// The time that a method's first polls have taken beyond their allowance. Shorter polls pay it off.
pub struct Debt(AtomicU64);

impl Default for Debt {
    fn default() -> Self {
        Debt(AtomicU64::new(DEBT_FIRST_NS))
    }
}

impl Debt {
    pub fn is_quick(&self) -> bool {
        self.0.load(Relaxed) < DEBT_QUICK_NS
    }

    /// Books a first poll. One without an answer counts as slow, because its call needs a task anyway.
    pub fn book(&self, began: Instant, answered: bool) {
        let took_ns = began.elapsed().as_nanos() as u64 + if answered { 0 } else { 2 * ALLOWANCE_NS };
        let _ = self.0.try_update(Relaxed, Relaxed, |before| {
            Some(before.saturating_add(took_ns).saturating_sub(ALLOWANCE_NS)).filter(|after| *after != before)
        });
    }
}

/// The call whose handler runs on this thread. It gets an `Open` only if the handler asks for its context.
enum Running {
    Nothing,
    Bare(*mut sys::Call, Arc<Calls>),
    Shared(Open),
}

thread_local! {
    static RUNNING: RefCell<Running> = const { RefCell::new(Running::Nothing) };
}

/// Returns the call whose handler `poll` is running on this thread.
pub fn running() -> Option<Arc<Call>> {
    let share = |running: &RefCell<Running>| {
        let running = &mut *running.borrow_mut();
        if let Running::Bare(c, calls) = running {
            // SAFETY: `poll` leaves the call to the `Open` if it finds one.
            *running = Running::Shared(unsafe { Open::new(calls, *c) });
        }
        match running {
            Running::Shared(open) => Some(open.call().clone()),
            _ => None,
        }
    };
    RUNNING.try_with(share).ok()?
}

/// As `running`, without the cost of sharing the call. The call is valid until its handler returns.
pub fn bare() -> Option<*mut sys::Call> {
    RUNNING.with_borrow(|running| if let Running::Bare(c, _) = running { Some(*c) } else { None })
}

/// Polls the handler once, and finishes the call if that gives an answer. Otherwise it returns the rest, for a task.
///
/// # Safety
/// `c` is a new call that nothing else finishes.
pub unsafe fn poll(
    calls: &Arc<Calls>,
    c: *mut sys::Call,
    method: &Unary,
    params: Vec<u8>,
) -> Option<(Open, BoxFuture<'static, Answer>)> {
    RUNNING.set(Running::Bare(c, calls.clone()));
    let began = Instant::now();
    let polled = catch_unwind(AssertUnwindSafe(|| {
        let mut future = (method.handler)(params);
        // No wake is lost: the task begins with a poll, which gives the future the task's waker.
        match future.as_mut().poll(&mut Context::from_waker(Waker::noop())) {
            Poll::Ready(answer) => Ok(answer),
            Poll::Pending => Err(future),
        }
    }));
    method.debt.book(began, matches!(polled, Ok(Ok(_))));
    let open = match RUNNING.replace(Running::Nothing) {
        Running::Shared(open) => Some(open),
        _ => None,
    };
    match (polled.unwrap_or_else(|_| Ok(Err(call::panicked()))), open) {
        (Ok(answer), None) => unsafe { call::answer(c, &answer) },
        (Ok(answer), Some(open)) => open.answer(&answer),
        (Err(future), open) => return Some((open.unwrap_or_else(|| unsafe { Open::new(calls, c) }), future)),
    }
    None
}
