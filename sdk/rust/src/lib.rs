//! Serves async handlers through the rpcnet node of this machine.
//!
//! The node speaks QUIC and TLS, and passes calls on through shared memory. `RpcServer` has the shape of the one in
//! the crate rpcnet 0.1.0, so handlers that were written for that crate run unchanged.
//!
//! ```no_run
//! use rpcnet_app::{RpcConfig, RpcError, RpcServer};
//!
//! async fn serve() -> Result<(), RpcError> {
//!     let mut server = RpcServer::new(RpcConfig::default());
//!     server.register("same", |params| async move { Ok(params) }).await;
//!     let endpoint = server.bind()?;
//!     server.start(endpoint).await
//! }
//! ```
//!
//! Each call is a task on the runtime that runs [`RpcServer::start`]. In that task, [`context`] tells who calls. If the
//! call is cancelled, the task is aborted. If it panics, the caller gets [`Code::Internal`], and other calls go on.
//! Methods that answer at once need no task: see [`RpcConfig::with_quick_calls`].
//!
//! For jobs that take time, see [`RpcConfig::with_concurrency`] and [`spawn_blocking`].
#![warn(missing_docs)]

mod blocking;
mod call;
mod context;
mod driver;
mod error;
mod handler;
mod quick;
mod server;
mod sys;

pub use blocking::spawn_blocking;
pub use context::{Context, Trace, context};
pub use error::{Code, RpcError};
pub use server::{Endpoint, RpcConfig, RpcServer};
