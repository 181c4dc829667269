//! The client of `service.py` in Rust.

use std::net::SocketAddr;

use danso::prelude::*;
use danso::target::report_outage;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

const PORT: u16 = 8080;

pub(super) struct Seats(SocketAddr);

impl Seats {
    pub(super) fn new(nodes: &[Member], _: NodeId, _: Process) -> Seats {
        Seats(nodes[0].reached_from(Party::Clients, PORT))
    }
}

impl Client for Seats {
    fn invoke<'a>(&'a mut self, call: &'a Call) -> Fut<'a, Outcome> {
        Box::pin(async move {
            let outage = |error: String| {
                report_outage();
                error.into()
            };
            let stream = match TcpStream::connect(self.0).await {
                Ok(stream) => stream,
                Err(error) => return Outcome::Fail(outage(error.to_string())),
            };
            let response = match exchange(stream, call).await {
                Ok(response) => response,
                Err(error) => return Outcome::Info(outage(error.to_string())),
            };
            match (response.split(' ').nth(1), response.split_once("\r\n\r\n")) {
                (Some("200"), Some((_, body))) => match serde_json::from_str(body) {
                    Ok(serde_json::Value::String(text)) => Outcome::Ok(text.into()),
                    Ok(other) => Outcome::Ok(other.as_i64().unwrap().into()),
                    Err(error) => Outcome::Info(format!("bad-response: {error}").into()),
                },
                (Some("303"), _) => Outcome::Info("redirected".into()),
                (status, _) => Outcome::Info(outage(format!("status {status:?}"))),
            }
        })
    }
}

async fn exchange(mut stream: TcpStream, call: &Call) -> std::io::Result<String> {
    let key = call.key.as_ref().unwrap();
    let seat = key.str().map_or_else(|| key.to_string(), str::to_owned);
    let request = match call.arg.int() {
        Some(user) => format!("POST /seats/{seat}/{}/{user}", call.f),
        None => format!("GET /seats/{seat}"),
    };
    stream.write_all(format!("{request} HTTP/1.0\r\n\r\n").as_bytes()).await?;
    let mut response = String::new();
    stream.read_to_string(&mut response).await?;
    Ok(response)
}
