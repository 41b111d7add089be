//! The service of tests/interop/rust_app.py. With the argument `finish`, cancelled calls run to their end. With
//! `tasks`, no method becomes quick.
use futures::{FutureExt, StreamExt, future::pending, stream};
use rpcnet_app::{Code, RpcConfig, RpcError, RpcServer, context};
use std::time::Duration;

type Answer = Result<Vec<u8>, RpcError>;

/// Prints that a handler has begun, and later that it was dropped.
struct Life(String);

impl Life {
    fn new(name: &[u8]) -> Self {
        let name = String::from_utf8_lossy(name).into_owned();
        println!("began {name}");
        Life(name)
    }
}

impl Drop for Life {
    fn drop(&mut self) {
        println!("dropped {}", self.0);
    }
}

async fn tell_context(_: Vec<u8>) -> Answer {
    tokio::task::yield_now().await;
    let cx = context().expect("a handler has a context");
    assert!(tokio::spawn(async { context().is_none() }).await.unwrap());
    assert!(cx.add_metadata("Capital", "").is_err() && cx.add_metadata("long", [0; 7000]).is_err());
    cx.add_metadata("seen", cx.get("token").unwrap_or_default())?;
    let trace = cx.trace.map(|trace| trace.to_string()).unwrap_or_default();
    let (left, caller) = (cx.time_left().unwrap().as_millis(), cx.caller.unwrap().ip());
    Ok(format!("{left}|{caller}|{}|{trace}|{}", cx.caller_names.join(" "), cx.trace_state).into())
}

async fn panic_later(_: Vec<u8>) -> Answer {
    tokio::task::yield_now().await;
    panic!("a secret")
}

async fn hang(name: Vec<u8>) -> Answer {
    let _life = Life::new(&name);
    pending().await
}

async fn block(name: Vec<u8>) -> Answer {
    let (cx, _life) = (context().unwrap(), Life::new(&name));
    while !cx.is_cancelled() {
        std::thread::sleep(Duration::from_millis(1));
    }
    Ok(name)
}

async fn outlive(name: Vec<u8>) -> Answer {
    let _life = Life::new(&name);
    context().unwrap().cancelled().await;
    tokio::time::sleep(Duration::from_millis(20)).await;
    println!("finished");
    Ok(name)
}

/// Answers when the file of this name exists.
async fn await_file(path: Vec<u8>) -> Answer {
    let _life = Life::new(b"await_file");
    while !std::path::Path::new(&*String::from_utf8_lossy(&path)).exists() {
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    Ok(b"there".into())
}

/// Answers `task` in a task. On the crate's own thread, it does as the command says.
async fn quick(command: Vec<u8>) -> Answer {
    if std::thread::current().name() != Some("rpcnet-app") {
        return Ok(b"task".into());
    }
    match &command[..] {
        b"context" => {
            context().expect("a quick handler has a context").add_metadata("early", "1")?;
            tell_context(command).await
        }
        b"token" => as_told(command),
        b"sleep" => {
            tokio::time::sleep(Duration::from_millis(5)).await;
            Ok(tokio::spawn(async { command }).await.unwrap())
        }
        b"hang" => hang(command).await,
        b"block" => {
            std::thread::sleep(Duration::from_millis(1)); // however soon it is cancelled
            block(command).await
        }
        b"panic_later" => panic_later(command).await,
        _ => as_told(command),
    }
}

/// Each item of the caller says what to send.
fn as_told(item: Vec<u8>) -> Answer {
    match &item[..] {
        b"panic" => panic!("a secret"),
        b"error" => Err(RpcError::InternalError("an item".into())),
        b"status" => Err(RpcError::new(Code::Aborted, "the whole\0stream")),
        b"token" => Ok(context().unwrap().get("token").unwrap().into()),
        _ => Ok(item),
    }
}

/// Prints each item's length, and says whether they have ended.
async fn read_upload(mut items: impl futures::Stream<Item = Vec<u8>> + Unpin, name: &str) -> Answer {
    let _life = Life::new(name.as_bytes());
    while let Some(item) = items.next().await {
        println!("{name} has {}", item.len());
        // The cancellation comes between two polls of the items, and so before the abort of the task.
        while item == b"block" && context().unwrap().cancelled().now_or_never().is_none() {
            std::thread::sleep(Duration::from_millis(1));
        }
    }
    println!("{name} is whole");
    Ok(b"whole".into())
}

/// Each method reads its upload in another kind of task.
async fn register_uploads(server: &RpcServer) {
    let inline = |items| async { stream::iter([read_upload(items, "inline").await]) };
    server.register_streaming("inline", inline).await;
    let spawned = |items| async { stream::iter([tokio::spawn(read_upload(items, "spawned")).await.unwrap()]) };
    server.register_streaming("spawned", spawned).await;
    let thread = |items| async {
        let work = || tokio::runtime::Handle::current().block_on(read_upload(items, "thread"));
        stream::iter([rpcnet_app::spawn_blocking(work).await.unwrap()])
    };
    server.register_streaming("thread", thread).await;
    let left_behind = |items| async {
        tokio::spawn(read_upload(items, "left_behind"));
        stream::empty()
    };
    server.register_streaming("left_behind", left_behind).await;
    let watchful = |items: stream::BoxStream<'static, Vec<u8>>| async {
        let cx = context().unwrap();
        tokio::spawn(async move {
            futures::future::select(items.count(), Box::pin(cx.cancelled())).await;
            println!("watchful cleans up");
        });
        stream::iter([Ok(b"begun".into())]).chain(stream::pending())
    };
    server.register_streaming("watchful", watchful).await;
}

#[tokio::main(worker_threads = 2)]
async fn main() -> Result<(), RpcError> {
    let config = RpcConfig::default().with_abort_on_cancel(std::env::args().all(|word| word != "finish"));
    let config = config.with_quick_calls(std::env::args().all(|word| word != "tasks"));
    let drain_ms = std::env::var("DRAIN_MS").map_or(60_000, |text| text.parse().unwrap());
    let mut server = RpcServer::new(config.with_drain_timeout(Duration::from_millis(drain_ms)));
    server.register("same", |params| async move { Ok(params) }).await;
    server.register("context", tell_context).await;
    server.register("panic", |_| -> std::future::Ready<Answer> { panic!("a secret") }).await;
    server.register("panic_later", panic_later).await;
    server.register("quick", quick).await;
    server.register("hang", hang).await;
    server.register("block", block).await;
    server.register("outlive", outlive).await;
    server.register("await_file", await_file).await;
    server.register("old_error", |_| async { Err(RpcError::Timeout) }).await;
    server.register("typed_error", |_| async { Err(RpcError::typed(Code::NotFound, &Some(7u8))) }).await;
    server.register_typed("sum", |(a, b): (u8, u8)| async move { Ok(u16::from(a) + u16::from(b)) }).await;
    server.register_streaming("as_told", |items| async move { items.map(as_told) }).await;
    let greets = |items| async {
        context().unwrap().add_metadata("session", "7").unwrap();
        context().unwrap().send_metadata();
        StreamExt::map(items, as_told)
    };
    server.register_streaming("greets", greets).await;
    let last_fails = |_| async { stream::iter([&b"error"[..], b"one", b"error"]).map(|item| as_told(item.into())) };
    server.register_streaming("last_fails", last_fails).await;
    let endless = |_| async {
        let life = Life::new(b"endless");
        stream::repeat_with(move || Ok(life.0.repeat(1000).into()))
    };
    server.register_streaming("endless", endless).await;
    register_uploads(&server).await;
    let clone = server.clone();
    let add_method = move |name: Vec<u8>| {
        let server = clone.clone();
        async move {
            server.register(&String::from_utf8_lossy(&name), |_| async { Ok(b"added".into()) }).await;
            Ok(name)
        }
    };
    server.register("add_method", add_method).await;
    let endpoint = server.bind()?;
    println!("serving");
    tokio::spawn(async move { server.start(endpoint).await }).await.unwrap()
}
