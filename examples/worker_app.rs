//! The handlers of worker.rs behind a node, which speaks QUIC and joins the cluster. docs/guide/rust.md explains it.
use futures::StreamExt;
use rpcnet_app::{RpcConfig, RpcServer};
use std::error::Error;

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let mut server = RpcServer::new(RpcConfig::default());
    // The node serves the names echo and echo_stream itself.
    server.register("worker.echo", |params| async move { Ok(params) }).await;
    server.register_streaming("worker.echo_stream", |items| async move { items.map(Ok) }).await;
    let endpoint = server.bind()?;

    server.start(endpoint).await?;
    Ok(())
}
