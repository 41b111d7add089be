//! A key-value store, with a stream and an error enum. The store is empty at the start.
use futures::Stream;
use serde::{Deserialize, Serialize};
use std::pin::Pin;

#[derive(Serialize, Deserialize, Debug, Clone)]
pub struct GetRequest {
    pub key: String,
}

#[derive(Serialize, Deserialize, Debug, Clone)]
pub struct PutRequest {
    pub key: String,
    pub value: String,
    /// Write only if the key has this version. A key that does not exist has version 0.
    pub if_version: Option<u64>,
}

#[derive(Serialize, Deserialize, Debug, Clone)]
pub struct ScanRequest {
    pub prefix: String,
    /// The most entries to send. 0 means all.
    #[serde(default)]
    pub limit: u32,
}

#[derive(Serialize, Deserialize, Debug, Clone)]
pub struct Entry {
    pub key: String,
    pub value: String,
    /// How often the key was written.
    pub version: u64,
}

#[derive(Serialize, Deserialize, Debug, Clone)]
pub enum KvError {
    EmptyKey,
    NotFound(String),
    Conflict { expected: u64, found: u64 },
}

#[rpcnet::service]
pub trait Kv {
    /// Returns the entry of a key. Errors: EmptyKey, NotFound with the key.
    async fn get(&self, request: GetRequest) -> Result<Entry, KvError>;

    /// Writes a value, and returns the new entry. Errors: EmptyKey, Conflict.
    async fn put(&self, request: PutRequest) -> Result<Entry, KvError>;

    /// For each request, sends the entries whose keys begin with the prefix, in the order of the
    /// keys' bytes. If there is none, it sends NotFound with the prefix, and the stream goes on.
    async fn scan(
        &self,
        request: Pin<Box<dyn Stream<Item = ScanRequest> + Send>>,
    ) -> Result<Pin<Box<dyn Stream<Item = Result<Entry, KvError>> + Send>>, KvError>;
}
