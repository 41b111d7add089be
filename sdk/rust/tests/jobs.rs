//! The service that tests/system/jobs/rig.py describes. In the style `rust-all`, the jobs have the concurrency of the
//! whole server, and the other methods one of their own.
use futures::{Stream, StreamExt, stream};
use rpcnet_app::{RpcConfig, RpcError, RpcServer, context, spawn_blocking};
use std::{path::Path, time::Duration};

async fn job(mut items: impl Stream<Item = Vec<u8>> + Unpin) -> Result<Vec<u8>, RpcError> {
    let first = items.next().await.ok_or(RpcError::Timeout)?;
    let name = String::from_utf8_lossy(&first[..8]).into_owned();
    println!("began {name}");
    let bytes = items.fold(first.len(), |sum, item| async move { sum + item.len() }).await;
    let work = spawn_blocking(move || {
        println!("works {name}");
        while !Path::new(&name).exists() && !Path::new("all").exists() {
            std::thread::sleep(Duration::from_millis(5));
        }
        assert!(context().is_some());
        println!("ended {name}");
    });
    work.await.unwrap();
    Ok(bytes.to_string().into())
}

#[tokio::main(worker_threads = 1)]
async fn main() -> Result<(), RpcError> {
    let words: Vec<String> = std::env::args().collect();
    let [_, style, unary, streaming, news, ping] = &words[..] else { panic!("five arguments are needed") };
    let config = RpcConfig::default().with_drain_timeout(Duration::from_secs(600));
    let mut server = RpcServer::new(match style.as_str() {
        "rust-all" => config.with_concurrency(7).with_concurrency(2).with_concurrency_of([news, ping], 20_000),
        _ => config.with_concurrency_of([unary, streaming], 2),
    });
    server.register(unary, |request| job(stream::iter([request]))).await;
    server.register_streaming(streaming, |items| async { stream::once(job(items)) }).await;
    server.register_streaming(news, |_| async { stream::iter([Ok(b"news".into())]).chain(stream::pending()) }).await;
    server.register(ping, |request| async { Ok(request) }).await;
    let endpoint = server.bind()?;
    server.start(endpoint).await
}
