//! The workers' service of the published crate's cluster example: docs/reference/protocol.md.
use serde::{Deserialize, Serialize};

#[derive(Serialize, Deserialize, Debug)]
pub struct InferenceRequest {
    pub connection_id: String,
    pub prompt: String,
}

#[derive(Serialize, Deserialize, Debug)]
pub enum InferenceResponse {
    Connected { worker: String, connection_id: String },
    Token { text: String, sequence: u64 },
    Error { message: String },
    Done,
}

#[derive(Serialize, Deserialize, Debug)]
pub enum InferenceError {
    WorkerFailed(String),
    InvalidRequest(String),
}

#[rpcnet::service]
pub trait Inference {
    async fn generate(
        &self,
        request: Pin<Box<dyn Stream<Item = InferenceRequest> + Send>>,
    ) -> Result<Pin<Box<dyn Stream<Item = Result<InferenceResponse, InferenceError>> + Send>>, InferenceError>;
}
