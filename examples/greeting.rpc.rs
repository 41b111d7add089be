//! The definition of a service. rpcnet-gen makes C of it, and the crate's generator makes Rust.
use serde::{Deserialize, Serialize};

#[derive(Serialize, Deserialize, Debug)]
pub struct GreetRequest {
    pub name: String,
}

#[derive(Serialize, Deserialize, Debug)]
pub struct GreetResponse {
    pub message: String,
}

#[derive(Serialize, Deserialize, Debug)]
pub enum GreetingError {
    EmptyName,
}

#[rpcnet::service]
pub trait Greeting {
    async fn greet(&self, request: GreetRequest) -> Result<GreetResponse, GreetingError>;
}
