//! examples/kv_client.c on the published crate, with the types that its generator makes of kv.rpc.rs.
//! Its stubs for a stream do not compile, so this file does their work.
//! usage: RPCNET_CA=FILE kv-client ADDRESS:PORT get KEY | put KEY VALUE [IF_VERSION] | scan PREFIX [LIMIT]
use futures::{StreamExt, stream};
use rpcnet::{RpcClient, RpcConfig};
use std::{env, error::Error, fmt::Display, process::ExitCode};
use types::{Entry, GetRequest, KvError, PutRequest, ScanRequest};

#[allow(warnings, clippy::all)]
mod types {
    include!(concat!(env!("GENERATED"), "/kv/types.rs"));
}

/// Whether all answers were entries.
type Outcome = Result<bool, Box<dyn Error>>;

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

async fn call(client: &RpcClient, method: &str, request: impl serde::Serialize) -> Outcome {
    let answer = client.call(method, bincode::serialize(&request)?).await;
    Ok(print(
        answer.and_then(|bytes| Ok(bincode::deserialize(&bytes)?)),
    ))
}

async fn scan(client: &RpcClient, request: ScanRequest) -> Outcome {
    let requests = stream::iter([bincode::serialize(&request)?]);
    let mut items = Box::pin(client.call_streaming("Kv.scan", requests).await?);
    let mut good = true;
    while let Some(bytes) = items.next().await {
        let item: Result<Entry, KvError> =
            bincode::deserialize(&bytes.map_err(|why| format!("{why:?}"))?)?;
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
    let client = RpcClient::connect(server.parse()?, config).await?;
    let key = key.clone();
    let good = match (command.as_str(), rest) {
        ("get", _) => call(&client, "Kv.get", GetRequest { key }).await?,
        ("put", [value, version @ ..]) => {
            let if_version = version.first().map(|text| text.parse()).transpose()?;
            call(
                &client,
                "Kv.put",
                PutRequest {
                    key,
                    value: value.clone(),
                    if_version,
                },
            )
            .await?
        }
        ("scan", limit) => {
            let limit = limit.first().map_or(Ok(0), |text| text.parse())?;
            scan(&client, ScanRequest { prefix: key, limit }).await?
        }
        _ => return Ok(ExitCode::from(2)),
    };
    Ok(ExitCode::from(u8::from(!good)))
}
