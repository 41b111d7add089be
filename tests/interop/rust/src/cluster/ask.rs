//! Sends requests to a director, one for each line of standard input.
use super::{
    commands::{lines, params, reply},
    messages::{GetWorkerRequest, GetWorkerResponse, GET_WORKER},
    options::Options,
    say,
};
use rpcnet::{RpcClient, RpcError};
use serde_json::{json, Value};
use std::{net::SocketAddr, time::Duration};
use tokio::time::timeout;

/// Limit for a new connection, and for an answer.
fn patience() -> Duration {
    Duration::from_secs(if crate::timed() { 5 } else { 30 })
}

pub async fn connect(o: &Options, to: SocketAddr) -> Result<RpcClient, String> {
    match timeout(patience(), RpcClient::connect(to, o.rpc(&to))).await {
        Ok(client) => client.map_err(|e| e.to_string()),
        Err(_) => Err(format!("no connection to {to} within {:?}", patience())),
    }
}

pub async fn get_worker(
    c: &RpcClient,
    connection_id: Option<String>,
    prompt: &str,
) -> Result<GetWorkerResponse, String> {
    let request = GetWorkerRequest { connection_id, prompt: prompt.to_string() };
    let params = bincode::serialize(&request).map_err(|e| e.to_string())?;
    let answer = timeout(patience(), c.call(GET_WORKER, params)).await.map_err(|_| "no answer".to_string())?;
    bincode::deserialize(&answer.map_err(|e| e.to_string())?).map_err(|e| e.to_string())
}

async fn execute(c: &RpcClient, words: &[&str]) -> Result<Value, String> {
    match words {
        ["get_worker", rest @ ..] => {
            let r = get_worker(c, rest.first().map(|id| id.to_string()), "a prompt").await?;
            Ok(json!({ "success": r.success, "worker_addr": r.worker_addr, "worker_label": r.worker_label,
                       "connection_id": r.connection_id, "message": r.message }))
        }
        ["call", method, word] => {
            let result: Result<Vec<u8>, RpcError> = c.call(method, params(word)?).await;
            result.map(|bytes| String::from_utf8_lossy(&bytes).into()).map_err(|e| e.to_string())
        }
        _ => Err(format!("no command {}", words.join(" "))),
    }
}

pub async fn run(o: Options) -> Result<(), String> {
    let director = o.director.ok_or("no director")?;
    let mut lines = lines();
    let mut client = None;
    say("ready", json!({}));
    while let Some(line) = lines.recv().await {
        let words: Vec<_> = line.split_whitespace().collect();
        let result = match &client {
            Some(c) => execute(c, &words).await,
            None => match connect(&o, director).await {
                Ok(c) => execute(client.insert(c), &words).await,
                Err(why) => Err(why),
            },
        };
        // The connection may be broken, so the next command makes a new connection.
        if result.is_err() {
            client = None;
        }
        reply(words.first().unwrap_or(&""), result);
    }
    Ok(())
}
