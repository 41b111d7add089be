//! Answers `echo` on the crate's QUIC library alone: no dispatch, no handlers, no serde. Shows the
//! cost that the crate itself adds.
use s2n_quic::{provider::limits::Limits, stream::BidirectionalStream, Server};
use std::{fmt::Display, path::Path};

fn text(e: impl Display) -> String {
    e.to_string()
}

/// The id and the parameters of a complete unary request; None while bytes are missing.
fn request(octets: &[u8]) -> Option<(&[u8], &[u8])> {
    let number = |at: usize| Some(u64::from_le_bytes(octets.get(at..at + 8)?.try_into().ok()?) as usize);
    let params = number(8)?.checked_add(24)?;
    let end = number(params - 8)?.checked_add(params)?;
    Some((&octets[..8], octets.get(params..end)?))
}

async fn answer(mut stream: BidirectionalStream) -> Option<()> {
    let mut received = Vec::new();
    loop {
        received.extend_from_slice(&stream.receive().await.ok()??);
        if let Some((id, params)) = request(&received) {
            let length = (params.len() as u64).to_le_bytes();
            let reply = [id, &[1], &length, params, &[0]].concat();
            return stream.send(reply.into()).await.ok(); // dropping the stream sends the FIN
        }
    }
}

/// Serves until it is stopped, with the crate's limits.
pub async fn serve(cert: &Path, key: &Path, addr: &str) -> Result<(), String> {
    let limits = Limits::new()
        .with_max_open_remote_bidirectional_streams(10_000)
        .and_then(|l| l.with_data_window(16 << 20))
        .map_err(text)?;
    let builder = Server::builder().with_tls((cert, key)).map_err(text)?.with_limits(limits).map_err(text)?;
    let mut server = builder.with_io(addr).map_err(text)?.start().map_err(text)?;
    println!("listening on {addr}");
    while let Some(mut connection) = server.accept().await {
        tokio::spawn(async move {
            while let Ok(Some(stream)) = connection.accept_bidirectional_stream().await {
                tokio::spawn(answer(stream));
            }
        });
    }
    Ok(())
}
