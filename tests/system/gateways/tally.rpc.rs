//! A typed method with a stream of requests and one response.
use futures::Stream;
use serde::{Deserialize, Serialize};
use std::pin::Pin;

#[derive(Serialize, Deserialize, Debug, Clone)]
pub struct Amount {
    pub value: i64,
}

#[derive(Serialize, Deserialize, Debug, Clone)]
pub enum TallyError {
    Negative(i64),
}

#[rpcnet::service]
pub trait Tally {
    async fn sum(
        &self,
        request: Pin<Box<dyn Stream<Item = Amount> + Send>>,
    ) -> Result<Amount, TallyError>;
}
