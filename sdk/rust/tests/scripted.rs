//! The service that tests/system/scripted/journal.py describes. A task of its own reads the items of a stream, so the
//! abort of the handler's task does not hide how they end.
use futures::{Stream, StreamExt, stream};
use rpcnet_app::{Code, Context, RpcConfig, RpcError, RpcServer, context};
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, SystemTime};
use tokio::{sync::mpsc, time::sleep};

type Answer = Result<Vec<u8>, RpcError>;

struct Run {
    cx: Context,
    number: u32,
    ended: &'static str,
}

impl Run {
    fn begin(method: &str) -> Self {
        static COUNT: AtomicU32 = AtomicU32::new(1);
        let run = Run { cx: context().unwrap(), number: COUNT.fetch_add(1, Ordering::Relaxed), ended: "cancelled" };
        let _ = run.cx.add_metadata("by", format!("{}/{}", std::env::args().nth(1).unwrap(), run.number));
        let left_ms = run.cx.time_left().map_or(-1, |left| left.as_millis() as i64);
        let names: String = run.cx.caller_names.iter().flat_map(|name| [name, ","]).collect();
        let names = if names.is_empty() { "-" } else { &names };
        run.journal("began", &format!(" {method} {left_ms} {} {names}", run.cx.caller.unwrap()));
        run
    }

    fn told(&self, key: &str) -> &str {
        std::str::from_utf8(self.cx.get(key).unwrap_or(b"?")).unwrap()
    }

    fn journal(&self, kind: &str, rest: &str) {
        let now = SystemTime::UNIX_EPOCH.elapsed().unwrap().as_secs_f64();
        println!("{now:.3} {kind} {} {}{rest}", self.told("id"), self.number);
    }

    fn got(&self, item: &[u8]) {
        let (mut a, mut b) = (1, 0);
        for &byte in item {
            a = (a + u32::from(byte)) % 65521;
            b = (b + a) % 65521;
        }
        self.journal("item", &format!(" {}:{:08x}", item.len(), (b << 16) | a));
    }

    async fn work(mut self) -> Result<(), RpcError> {
        self.journal("whole", "");
        sleep(Duration::from_millis(self.told("work").parse().unwrap())).await;
        while self.told("then") == "wait" && !std::path::Path::new(&format!("{}.go", self.told("id"))).exists() {
            sleep(Duration::from_millis(5)).await;
        }
        if self.told("then") == "fail" {
            self.ended = "failed";
            return Err(RpcError::new(Code::Aborted, "as ordered"));
        }
        self.ended = "answered";
        Ok(())
    }
}

impl Drop for Run {
    fn drop(&mut self) {
        self.journal("ended", &format!(" {}", self.ended));
    }
}

async fn unary(method: String, request: Vec<u8>) -> Answer {
    let run = Run::begin(&method);
    run.got(&request);
    run.work().await.map(|()| request)
}

async fn streaming(
    method: String,
    mut items: impl Stream<Item = Vec<u8>> + Unpin + Send + 'static,
) -> impl Stream<Item = Answer> {
    let (run, (sender, mut answers)) = (Run::begin(&method), mpsc::channel(1));
    let cx = run.cx.clone();
    let serve = async move {
        while let Some(item) = items.next().await {
            run.got(&item);
            let _ = sender.send(Ok(item)).await;
        }
        if let Err(error) = run.work().await {
            let _ = sender.send(Err(error)).await;
        }
    };
    tokio::spawn(async move {
        tokio::select! { biased; () = serve => (), () = cx.cancelled() => () }
    });
    stream::poll_fn(move |waker| answers.poll_recv(waker))
}

#[tokio::main(worker_threads = 1)]
async fn main() -> Result<(), RpcError> {
    let words: Vec<String> = std::env::args().collect();
    let [_, _, places, once, again, stream] = &words[..] else { panic!("five arguments are needed") };
    let config = RpcConfig::default().with_concurrency(places.parse().unwrap());
    let mut server = RpcServer::new(config.with_drain_timeout(Duration::from_secs(600)));
    let names = [once, again, stream].map(String::clone);
    let [once_name, again_name, stream_name] = names;
    server.register(once, move |request| unary(once_name.clone(), request)).await;
    server.register_idempotent(again, move |request| unary(again_name.clone(), request)).await;
    server.register_streaming(stream, move |items| streaming(stream_name.clone(), items)).await;
    let endpoint = server.bind()?;
    server.start(endpoint).await
}
