//! examples/kv_client.c on the published crate, with the stubs that its generator makes of kv.rpc.rs.
//! usage: RPCNET_CA=FILE kv-client ADDRESS:PORT get KEY | put KEY VALUE [IF_VERSION] | scan PREFIX [LIMIT]
use futures::{stream, StreamExt};
use kv::{client::KvClient, types::*};
use rpcnet::{RpcConfig, RpcError};
use std::{env, error::Error, fmt::Display, process::ExitCode};

#[allow(warnings, clippy::all)]
mod kv {
    pub mod types {
        include!(concat!(env!("GENERATED"), "/kv/types.rs"));
    }
    pub mod client {
        include!(concat!(env!("GENERATED"), "/kv/client.rs"));
    }
}

/// Returns whether it is an entry.
fn print(answer: Result<Entry, impl Display>) -> bool {
    match &answer {
        Ok(entry) => println!("{}={} v{}", entry.key, entry.value, entry.version),
        Err(why) => println!(
            "error: {}",
            why.to_string().trim_start_matches("Stream error: ")
        ),
    }
    answer.is_ok()
}

async fn scan(client: &KvClient, request: ScanRequest) -> Result<bool, RpcError> {
    let mut items = client.scan(Box::pin(stream::iter([request]))).await?;
    let mut good = true;
    while let Some(item) = items.next().await {
        good &= print(item.map_err(|why| format!("{why:?}")));
    }
    Ok(good)
}

#[tokio::main]
async fn main() -> Result<ExitCode, Box<dyn Error>> {
    let words: Vec<String> = env::args().collect();
    let [_, server, command, key, rest @ ..] = &words[..] else {
        return Ok(ExitCode::from(2));
    };
    let config = RpcConfig::new(env::var("RPCNET_CA")?, "0.0.0.0:0").with_server_name("localhost");
    let client = KvClient::connect(server.parse()?, config).await?;
    let key = key.clone();
    let good = match (command.as_str(), rest) {
        ("get", _) => print(client.get(GetRequest { key }).await),
        ("put", [value, version @ ..]) => {
            let if_version = version.first().map(|text| text.parse()).transpose()?;
            print(
                client
                    .put(PutRequest {
                        key,
                        value: value.clone(),
                        if_version,
                    })
                    .await,
            )
        }
        ("scan", limit) => {
            let limit = limit.first().map_or(Ok(0), |text| text.parse())?;
            scan(&client, ScanRequest { prefix: key, limit }).await?
        }
        _ => return Ok(ExitCode::from(2)),
    };
    Ok(ExitCode::from(u8::from(!good)))
}
