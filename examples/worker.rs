//! A worker on the published crate rpcnet 0.1.0 that joins a director of ours. docs/operations/cluster.md explains it.
use futures::StreamExt;
use rpcnet::{cluster::ClusterConfig, RpcConfig, RpcServer};
use std::{env::var, error::Error, net::SocketAddr, path::Path, sync::Arc, time::Duration};

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let (addr, cert, key) = (var("WORKER_ADDR")?, var("CERT")?, var("KEY")?);
    let mut server = RpcServer::new(RpcConfig::new(&cert, addr).with_key_path(key));
    server.register("echo", |params| async move { Ok(params) }).await;
    server.register_streaming("echo_stream", |items| async move { items.map(Ok) }).await;
    let endpoint = server.bind()?;

    // New: between bind and start it joins the director and says that it is a worker.
    let director: SocketAddr = var("DIRECTOR_ADDR")?.parse()?;
    let dialler = Arc::new(s2n_quic::Client::builder().with_tls(Path::new(&cert))?.with_io("0.0.0.0:0")?.start()?);
    while let Err(why) = server.enable_cluster(ClusterConfig::default(), vec![director], dialler.clone()).await {
        eprintln!("{director}: {why}");
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
    server.update_tag("role".into(), "worker".into()).await?;

    server.start(endpoint).await?;
    Ok(())
}
