//! A server and a client of the code that the crate's generator writes: for tests/interop/typed.py, which
//! adds the modules and a line for each service. peer.h is the same in C.
//!
//! usage: peer serve SCRIPT CERT KEY ADDRESS | peer call SCRIPT CERT ADDRESS
//!
//! A line of the script is "METHOD\tREQUEST\tok|err\tANSWER", in JSON. The client sends each request
//! and prints its answer. The server prints each request and gives the answer of the next line.
use futures::{Stream, StreamExt};
use rpcnet::{RpcClient, RpcConfig, RpcServer};
use serde::de::DeserializeOwned;
use std::{collections::VecDeque, fmt::Debug, pin::Pin, sync::Mutex};

type Items<T> = Pin<Box<dyn Stream<Item = T> + Send>>;

static SCRIPT: Mutex<VecDeque<Vec<String>>> = Mutex::new(VecDeque::new());

fn next_line() -> Option<Vec<String>> {
    SCRIPT.lock().unwrap().pop_front()
}

fn value<T: DeserializeOwned>(json: &str) -> T {
    serde_json::from_str(json).expect(json)
}

fn answer<R: DeserializeOwned, E: DeserializeOwned>(request: impl Debug) -> Result<R, E> {
    let line = next_line().unwrap();
    println!("{request:?}");
    if line[2] == "ok" { Ok(value(&line[3])) } else { Err(value(&line[3])) }
}

struct Scripted;

macro_rules! services {
    ($($module:ident $handler:ident $server:ident $client:ident $name:literal [$($method:ident $request:ident $response:ident $error:ident)*])*) => {
        $(#[async_trait::async_trait]
        impl $module::server::$handler for Scripted {
            $(async fn $method(&self, request: $module::$request) -> Result<$module::$response, $module::$error> { answer(request) })*
        })*

        async fn register(config: &RpcConfig, mut all: RpcServer) -> RpcServer {
            $(let mut server = $module::server::$server::new(Scripted, config.clone());
            server.rpc_server = all;
            server.register_all().await;
            all = server.rpc_server;)*
            all
        }

        async fn call(addr: std::net::SocketAddr, config: &RpcConfig) {
            $(let client = $module::client::$client::connect(addr, config.clone()).await.unwrap();
            while SCRIPT.lock().unwrap()[0][0].starts_with(concat!($name, ".")) {
                let line = next_line().unwrap();
                $(if line[0] == concat!($name, ".", stringify!($method)) {
                    match client.$method(value(&line[1])).await {
                        Ok(response) => println!("{response:?}"),
                        Err(rpcnet::RpcError::StreamError(text)) => println!("{text}"),
                        Err(other) => println!("no answer: {other}"),
                    }
                })*
            })*
        }
    };
}

#[async_trait::async_trait]
impl inference::server::InferenceHandler for Scripted {
    async fn generate(
        &self,
        request: Items<inference::InferenceRequest>,
    ) -> Result<Items<Result<inference::InferenceResponse, inference::InferenceError>>, inference::InferenceError> {
        Ok(Box::pin(request.map(answer)))
    }
}

/// The generated client of a stream does not compile, so this one has only the generated types.
async fn call_inference(addr: std::net::SocketAddr, config: RpcConfig) {
    let client = RpcClient::connect(addr, config).await.unwrap();
    let requests = std::iter::from_fn(next_line).map(|line| bincode::serialize(&value::<inference::InferenceRequest>(&line[1])).unwrap());
    let mut items = Box::pin(client.call_streaming("Inference.generate", futures::stream::iter(requests)).await.unwrap());
    while let Some(Ok(bytes)) = items.next().await {
        println!("{:?}", bincode::deserialize::<Result<inference::InferenceResponse, inference::InferenceError>>(&bytes).unwrap());
    }
}

async fn run(args: Vec<String>) {
    let script = std::fs::read_to_string(&args[2]).unwrap();
    SCRIPT.lock().unwrap().extend(script.lines().map(|line| line.split('\t').map(String::from).collect()));
    if args[1] == "call" {
        let (addr, config) = (args[4].parse().unwrap(), RpcConfig::new(&args[3], "0.0.0.0:0").with_server_name("localhost"));
        let config = config.with_default_stream_timeout(std::time::Duration::from_secs(60));
        call(addr, &config).await;
        return call_inference(addr, config).await;
    }
    let config = RpcConfig::new(&args[3], &args[5]).with_key_path(&args[4]);
    let mut server = inference::server::InferenceServer::new(Scripted, config.clone());
    server.rpc_server = register(&config, server.rpc_server).await;
    server.serve().await.unwrap()
}

fn main() {
    tokio::runtime::Runtime::new().unwrap().block_on(run(std::env::args().collect()))
}
