//! The value of bench/run --only serialization: 8 fields, and 60 records of 9 fields.
use serde::{Deserialize, Serialize};

#[derive(Serialize, Deserialize)]
pub enum State {
    Open,
    Held,
    Sold,
}

#[derive(Serialize, Deserialize)]
pub struct Article {
    pub id: u64,
    pub changed: u64,
    pub price: f64,
    pub weight: f64,
    pub stock: u32,
    pub state: State,
    pub parent: Option<u32>,
    pub name: String,
    pub text: String,
}

#[derive(Serialize, Deserialize)]
pub struct Page {
    pub request_id: u128,
    pub number: u32,
    pub last: bool,
    pub title: String,
    pub tags: Vec<String>,
    pub labels: std::collections::BTreeMap<String, String>,
    pub counts: Vec<u32>,
    pub articles: Vec<Article>,
}

#[rpcnet::service]
pub trait Catalog {
    async fn page(&self, request: u32) -> Result<Page, String>;
}
