//! Work of a handler that blocks.

use crate::call::Hold;
use crate::context::{CURRENT, current};
use tokio::task::JoinHandle;

/// As tokio's `spawn_blocking`, but a cancelled call keeps its place until `work` has returned.
///
/// A cancellation aborts the handler's task, but cannot stop a thread. With tokio's function, the next job would then
/// begin beside the cancelled one. `work` can use [`context`](crate::context()), and should poll its `is_cancelled`.
pub fn spawn_blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> JoinHandle<T> {
    let hold = current().map(Hold::new);
    tokio::task::spawn_blocking(move || match &hold {
        Some(hold) => CURRENT.sync_scope(hold.call().clone(), work),
        None => work(),
    })
}
