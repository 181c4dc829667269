//! Registers: the keys of a key-value bucket, which is a stream that keeps the last message of each
//! subject.
//!
//! With `reads = "direct"`, which is what NATS' own clients do, any replica answers a read from its own
//! copy. With `reads = "leader"` only the leader of the stream does.

use std::io;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use danso_vocab::codec::json;
use danso_vocab::{Call, Outcome, Value};
use schemars::JsonSchema;
use serde::Deserialize;

use super::super::socket::protocol_error;
use super::Shared;
use super::queue::{NO_MESSAGE, NO_RESPONDERS, jetstream_error};
use super::session::{Response, Session};

/// The stream of the bucket, and what the subjects of its keys begin with.
const STREAM: &str = "KV_danso";
const PREFIX: &str = "$KV.danso.";

/// The replicas that answer reads.
#[derive(Clone, Copy, Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(inline)]
pub(super) enum ReadMode {
    Direct,
    Leader,
}

/// Performs a `read` or a `write`.
pub(super) async fn perform(
    shared: &Shared,
    reads: ReadMode,
    replicas: u16,
    session: &mut Session,
    call: &Call,
) -> io::Result<Outcome> {
    let key = call.key.as_ref().map(crate::template::plain).unwrap_or_default();
    if key.is_empty() || key.contains(|c: char| !c.is_ascii_alphanumeric() && c != '_' && c != '-')
    {
        return Ok(Outcome::Fail(format!("`{key}` cannot be part of a subject").into()));
    }
    if let Err(why) = ensure_created(shared, replicas, session).await? {
        return Ok(Outcome::Fail(format!("no-bucket: {why}").into()));
    }
    let outcome = match (&*call.f, reads) {
        ("write", _) => write(session, &key, &call.arg).await,
        ("read", ReadMode::Direct) => {
            let subject = format!("$JS.API.DIRECT.GET.{STREAM}.{PREFIX}{key}");
            let response = session.request(&subject, "").await?;
            Ok(match response.status {
                None => Outcome::Ok(response.value()?),
                Some(404) => Outcome::Ok(Value::Nil),
                Some(status) => Outcome::Info(format!("nats-{status}").into()),
            })
        }
        ("read", ReadMode::Leader) => {
            let wanted = Value::from_entries([("last_by_subj", format!("{PREFIX}{key}").into())]);
            let subject = format!("$JS.API.STREAM.MSG.GET.{STREAM}");
            stored(&session.request(&subject, &json::to_string(&wanted)).await?)
        }
        _ => return Ok(Outcome::Fail("unsupported".into())),
    };
    if !matches!(outcome, Ok(Outcome::Ok(_))) {
        shared.created().remove(STREAM);
    }
    outcome
}

/// Creates the bucket if it does not exist yet, or returns why that is not possible.
async fn ensure_created(
    shared: &Shared,
    replicas: u16,
    session: &mut Session,
) -> io::Result<Result<(), String>> {
    if shared.created().contains(STREAM) {
        return Ok(Ok(()));
    }
    let config = Value::from_entries([
        ("name", Value::from(STREAM)),
        ("subjects", vec![Value::from(format!("{PREFIX}>"))].into()),
        ("max_msgs_per_subject", 1.into()),
        ("allow_direct", true.into()),
        ("storage", shared.storage.into()),
        ("num_replicas", Value::Int(replicas.into())),
    ]);
    let config = shared.stream_config(config);
    let subject = format!("$JS.API.STREAM.CREATE.{STREAM}");
    // Nothing of the operation was sent.
    let Ok(response) = session.request(&subject, &json::to_string(&config)).await else {
        return Ok(Err("no answer".to_owned()));
    };
    if let Some(error) = jetstream_error(&response)? {
        return Ok(Err(error.to_string()));
    }
    shared.created().insert(STREAM.to_owned());
    Ok(Ok(()))
}

async fn write(session: &mut Session, key: &str, value: &Value) -> io::Result<Outcome> {
    let response = session.request(&format!("{PREFIX}{key}"), &json::to_string(value)).await?;
    if response.status == Some(503) {
        return Ok(Outcome::Fail(NO_RESPONDERS.into()));
    }
    Ok(match jetstream_error(&response)? {
        Some(error) => Outcome::Info(error.to_string().into()),
        None => Outcome::Ok(Value::Nil),
    })
}

/// The value in the leader's response.
fn stored(response: &Response) -> io::Result<Outcome> {
    match jetstream_error(response)? {
        None => {}
        Some(error) if error.number == NO_MESSAGE => return Ok(Outcome::Ok(Value::Nil)),
        Some(error) => return Ok(Outcome::Info(error.to_string().into())),
    }
    let response = response.value()?;
    let data = response.get("message").and_then(|message| message.get("data")).and_then(Value::str);
    let data =
        STANDARD.decode(data.unwrap_or_default()).map_err(|_| protocol_error("no base64"))?;
    let text = String::from_utf8(data).map_err(|_| protocol_error("no UTF-8"))?;
    json::from_str(&text)
        .map(Outcome::Ok)
        .map_err(|_| protocol_error("not a value that danso wrote"))
}
