//! The services that nodes can use: `lin-kv`, `seq-kv`, `lww-kv` and `lin-tso`.
//!
//! They run in the controller's memory and receive requests from stand-ins over connections that
//! the controller has opened, which no fault affects. Each guarantees less than the one before, and
//! uses that freedom: `seq-kv` returns past states, `lww-kv` loses writes.

mod kv;

use std::net::SocketAddr;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use danso_sandbox::task;
use danso_vocab::Rng;
use serde_json::{Map, Value as Json, json};
use tokio::io::{AsyncWriteExt, BufReader};
use tokio::net::TcpStream;

use self::kv::{LastWrite, Linear, Sequential};
use super::errors;
use super::lines::next_line;
use super::message::Message;

/// Their names on the network.
pub(super) const NAMES: [&str; 4] = ["lin-kv", "seq-kv", "lww-kv", "lin-tso"];
/// The interval between attempts to connect to a stand-in that is not running.
const RETRY_INTERVAL: Duration = Duration::from_millis(50);

/// All services.
#[derive(Debug, Default)]
pub(super) struct Services {
    linear: Linear,
    sequential: Sequential,
    last_write: LastWrite,
    time: i64,
    rng: Option<Rng>,
}

/// A body.
pub(super) type Body = Map<String, Json>;

impl Services {
    /// The response of the service called `name` to `src`; without the number of the request.
    pub(super) fn answer(&mut self, name: &str, src: &str, body: &Body, seed: u64) -> Json {
        let rng = self.rng.get_or_insert_with(|| Rng::new(seed).split("services"));
        if name == "lin-tso" {
            if body.get("type").and_then(Json::as_str) != Some("ts") {
                return failed(errors::UNSUPPORTED, "lin-tso knows ts only");
            }
            self.time += 1;
            return json!({ "type": "ts_ok", "ts": self.time - 1 });
        }
        let request = match kv::Request::read(body) {
            Ok(request) => request,
            Err(error) => return error,
        };
        match name {
            "lin-kv" => self.linear.answer(&request),
            "seq-kv" => self.sequential.answer(src, &request, rng),
            _ => self.last_write.answer(&request, rng),
        }
    }
}

/// An error's body.
fn failed(code: i64, text: &str) -> Json {
    json!({ "type": "error", "code": code, "text": text })
}

/// Serves the node whose stand-in is at `at`, until the runtime ends.
pub(super) fn serve(services: Arc<Mutex<Services>>, at: SocketAddr, seed: u64) {
    task::spawn(async move {
        loop {
            // The connection ends with the node; the next one at this address is served as well.
            if let Err(error) = serve_connection(&services, at, seed).await {
                tracing::debug!(%at, %error, "services wait for the node");
            }
            tokio::time::sleep(RETRY_INTERVAL).await;
        }
    });
}

async fn serve_connection(
    services: &Mutex<Services>,
    at: SocketAddr,
    seed: u64,
) -> std::io::Result<()> {
    let mut stream = BufReader::new(TcpStream::connect(at).await?);
    stream.get_ref().set_nodelay(true)?;
    stream.write_all(b"services\n").await?;
    let mut line = Vec::new();
    while next_line(&mut stream, &mut line).await? {
        let Ok(message) = Message::read(&line) else { continue };
        let answer = {
            let mut services = services.lock().unwrap_or_else(PoisonError::into_inner);
            services.answer(&message.dest, &message.src, &message.body, seed)
        };
        let mut body = answer.as_object().cloned().unwrap_or_default();
        if let Some(id) = message.body.get("msg_id") {
            body.insert("in_reply_to".to_owned(), id.clone());
        }
        stream.write_all(&Message::line(&message.dest, &message.src, body)).await?;
    }
    Ok(())
}

#[cfg(test)]
mod tests;
