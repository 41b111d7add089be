//! Serves kv.rpc.rs behind a node, with a code and the fields of each error. docs/guide/rust.md explains it.
use futures::{StreamExt, stream};
use rpcnet_app::{Code, RpcConfig, RpcError, RpcServer};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Mutex;

#[derive(Deserialize)]
struct GetRequest {
    key: String,
}

#[derive(Deserialize)]
struct PutRequest {
    key: String,
    value: String,
    if_version: Option<u64>,
}

#[derive(Deserialize)]
struct ScanRequest {
    prefix: String,
    limit: u32,
}

#[derive(Serialize, Clone)]
struct Entry {
    key: String,
    value: String,
    version: u64,
}

#[derive(Serialize, Debug)]
enum KvError {
    EmptyKey,
    NotFound(String),
    Conflict { expected: u64, found: u64 },
}

impl From<KvError> for RpcError {
    fn from(error: KvError) -> Self {
        let code = match error {
            KvError::EmptyKey => Code::InvalidArgument,
            KvError::NotFound(_) => Code::NotFound,
            KvError::Conflict { .. } => Code::Aborted,
        };
        RpcError::typed(code, &error)
    }
}

static ENTRIES: Mutex<BTreeMap<String, Entry>> = Mutex::new(BTreeMap::new());

fn get(GetRequest { key }: GetRequest) -> Result<Entry, KvError> {
    if key.is_empty() {
        return Err(KvError::EmptyKey);
    }
    ENTRIES.lock().unwrap().get(&key).cloned().ok_or(KvError::NotFound(key))
}

fn put(PutRequest { key, value, if_version }: PutRequest) -> Result<Entry, KvError> {
    if key.is_empty() {
        return Err(KvError::EmptyKey);
    }
    let mut entries = ENTRIES.lock().unwrap();
    let found = entries.get(&key).map_or(0, |entry| entry.version);
    if let Some(expected) = if_version.filter(|&expected| expected != found) {
        return Err(KvError::Conflict { expected, found });
    }
    let entry = Entry { key: key.clone(), value, version: found + 1 };
    entries.insert(key, entry.clone());
    Ok(entry)
}

fn scan(ScanRequest { prefix, limit }: ScanRequest) -> Vec<Result<Entry, KvError>> {
    let entries = ENTRIES.lock().unwrap();
    let matching = entries.range(prefix.clone()..).take_while(|(key, _)| key.starts_with(&prefix));
    let most = if limit == 0 { usize::MAX } else { limit as usize };
    let found: Vec<_> = matching.take(most).map(|(_, entry)| Ok(entry.clone())).collect();
    if found.is_empty() { vec![Err(KvError::NotFound(prefix))] } else { found }
}

/// Answers one item of Kv.scan. A request that cannot be decoded ends the stream.
fn scan_bytes(request: Vec<u8>) -> Vec<Result<Vec<u8>, RpcError>> {
    match bincode::deserialize(&request) {
        Ok(request) => scan(request).iter().map(|item| Ok(bincode::serialize(item)?)).collect(),
        Err(why) => vec![Err(RpcError::new(Code::InvalidArgument, format!("Serialization error: {why}")))],
    }
}

#[tokio::main]
async fn main() -> Result<(), RpcError> {
    let mut server = RpcServer::new(RpcConfig::default());
    server.register_typed("Kv.get", |request| async move { Ok(get(request)?) }).await;
    server.register_typed("Kv.put", |request| async move { Ok(put(request)?) }).await;
    server.register_streaming("Kv.scan", |items| async move { items.map(scan_bytes).flat_map(stream::iter) }).await;
    let endpoint = server.bind()?;
    server.start(endpoint).await
}
