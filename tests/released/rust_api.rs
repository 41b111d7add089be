//! Uses all that releases of the crate rpcnet-app have offered. It passes if it compiles. Only add to it.
use futures_core::Stream;
use rpcnet_app::{Code, Context, Endpoint, RpcConfig, RpcError, RpcServer, Trace, context};
use std::fmt::{Debug, Display};
use std::time::{Duration, Instant};
use std::{error::Error, future::ready, hash::Hash, io, net::SocketAddr, path::PathBuf, pin::Pin};

fn config() -> RpcConfig {
    RpcConfig::default()
        .with_socket("a")
        .with_socket(PathBuf::new())
        .with_name("a")
        .with_name(String::new())
        .with_max_calls(1u32)
        .with_wait_for_node(Duration::ZERO)
        .with_drain_timeout(Duration::ZERO)
        .with_abort_on_cancel(true)
        .with_quick_calls(true)
}

async fn server() -> Result<(), RpcError> {
    let mut server = RpcServer::new(config());
    let _: (&RpcConfig, &Option<PathBuf>) = (&server.config, &server.socket_addr);
    let () = server.register("a", handler).await;
    let () = server.register_idempotent("b", handler).await;
    let () = server
        .register_typed::<u8, String, _, _>("c", |_| ready(Ok(String::new())))
        .await;
    let streams = |_: Pin<Box<dyn Stream<Item = Vec<u8>> + Send>>| {
        ready(futures::stream::iter([Ok(vec![0u8])]))
    };
    let () = server.register_streaming("d", streams).await;
    let (first, second): (Endpoint, Endpoint) = (server.bind()?, server.bind()?);
    server.start(first).await?;
    server.start_until(second, ready(1)).await
}

async fn handler(params: Vec<u8>) -> Result<Vec<u8>, RpcError> {
    let call: Context = context().ok_or(RpcError::Timeout)?;
    let _: (Option<SocketAddr>, &Vec<String>) = (call.caller, &call.caller_names);
    let _: &Vec<(String, Vec<u8>)> = &call.metadata;
    let _: (Option<Trace>, &String, Option<Instant>) =
        (call.trace, &call.trace_state, call.deadline);
    let _: (Option<&[u8]>, Option<Duration>, bool) =
        (call.get("a"), call.time_left(), call.is_cancelled());
    call.add_metadata("a", "b")?;
    call.add_metadata("a", &params)?;
    let () = call.send_metadata();
    let () = call.cancelled().await;
    Ok(params)
}

fn errors() -> Vec<impl Error + Send + Sync + From<io::Error> + From<bincode::Error>> {
    vec![
        RpcError::new(Code::Unknown, "a"),
        RpcError::typed(Code::Unknown, &1u8),
        RpcError::Status {
            code: Code::Unknown,
            text: String::new(),
            details: vec![0u8],
        },
        RpcError::ConnectionError(String::new()),
        RpcError::StreamError(String::new()),
        RpcError::TlsError(String::new()),
        RpcError::SerializationError(Box::new(bincode::ErrorKind::SizeLimit)),
        RpcError::UnknownMethod(String::new()),
        RpcError::ConfigError(String::new()),
        RpcError::IoError(io::Error::other("a")),
        RpcError::InternalError(String::new()),
        RpcError::InvalidToken,
        RpcError::MigrationRejected,
    ]
}

/// Programs may match all codes without a wildcard, and may cast them.
macro_rules! codes {
    ($($name:ident $number:literal)*) => {
        const _: () = match Code::Unknown {
            $(Code::$name)|* => assert!($(Code::$name as u32 == $number)&&*),
        };
    };
}
codes! {
    Cancelled 1 Unknown 2 InvalidArgument 3 DeadlineExceeded 4 NotFound 5 AlreadyExists 6 PermissionDenied 7
    ResourceExhausted 8 FailedPrecondition 9 Aborted 10 OutOfRange 11 Unimplemented 12 Internal 13 Unavailable 14
    DataLoss 15 Unauthenticated 16
}

fn values() -> (
    impl Copy + Debug + Eq + Hash,
    impl Copy + Debug + Eq + Display,
) {
    (
        Code::Unknown,
        Trace {
            trace_id: [0u8; 16],
            span_id: [0u8; 8],
            flags: 0u8,
        },
    )
}

fn shared() -> (
    impl Clone + Debug + Send + Sync,
    impl Clone + Send + Sync,
    impl Send,
) {
    ((config(), context()), RpcServer::new(config()), server())
}

fn main() {
    let _ = (errors, values, shared);
}
