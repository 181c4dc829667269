//! Registers: the keys of a key-value bucket, which is a stream that keeps the last message of each
//! subject.
//!
//! With `reads = "direct"`, which is what NATS' own clients do, any replica answers a read from its own
//! copy. With `reads = "leader"` only the leader of the stream does.

use std::io;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use danso_engine::target::refusal;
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

/// The errors of a write whose key does not have the expected revision.
const WRONG_REVISION: [i64; 2] = [10_071, 10_164];
/// Why a `cas` fails: it has read another value, or a write came after its read. The latter may have
/// written the same value, so it is not a mismatch.
const MISMATCH: &str = "mismatch";
const OVERTAKEN: &str = "declined: another write came first";

/// The replicas that answer reads.
#[derive(Clone, Copy, Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(inline)]
pub(super) enum ReadMode {
    Direct,
    Leader,
}

/// Performs an operation of the workload `register`.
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
    let outcome = match (&*call.f, call.arg.pair()) {
        ("write", _) => publish(session, &key, None, &json::to_string(&call.arg)).await,
        ("delete", _) => publish(session, &key, Some("KV-Operation: DEL"), "").await,
        ("read", _) => Ok(match read(session, &key, reads).await? {
            Ok(entry) => Outcome::Ok(entry.value),
            Err(why) => Outcome::Info(why.into()),
        }),
        ("cas", Some((old, new))) => compare_and_set(session, &key, reads, old, new).await,
        _ => return Ok(Outcome::Fail("unsupported".into())),
    };
    let has_bucket = match &outcome {
        Ok(Outcome::Ok(_)) => true,
        Ok(Outcome::Fail(why)) => [MISMATCH, OVERTAKEN].contains(&&**why),
        Ok(Outcome::Info(_)) | Err(_) => false,
    };
    if !has_bucket {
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

async fn publish(
    session: &mut Session,
    key: &str,
    header: Option<&str>,
    body: &str,
) -> io::Result<Outcome> {
    let response = session.request_with(&format!("{PREFIX}{key}"), header, body).await?;
    if response.status == Some(503) {
        return Ok(Outcome::Fail(NO_RESPONDERS.into()));
    }
    Ok(match jetstream_error(&response)? {
        Some(error) if WRONG_REVISION.contains(&error.number) => refusal::refused(OVERTAKEN),
        Some(error) => Outcome::Info(error.to_string().into()),
        None => Outcome::Ok(Value::Nil),
    })
}

/// Reads the key, and writes it on the condition that it still has that revision.
async fn compare_and_set(
    session: &mut Session,
    key: &str,
    reads: ReadMode,
    old: &Value,
    new: &Value,
) -> io::Result<Outcome> {
    let entry = match read(session, key, reads).await? {
        Ok(entry) => entry,
        Err(why) => return Ok(Outcome::Fail(why.into())),
    };
    if entry.value != *old {
        return Ok(Outcome::Fail(MISMATCH.into()));
    }
    let revision = entry.revision.ok_or_else(|| protocol_error("a value without a revision"))?;
    let condition = format!("Nats-Expected-Last-Subject-Sequence: {revision}");
    publish(session, key, Some(&condition), &json::to_string(new)).await
}

/// The last message of a key.
struct Entry {
    value: Value,
    revision: Option<i64>,
}

impl Entry {
    const NONE: Entry = Entry { value: Value::Nil, revision: Some(0) };

    /// Only the marker of a deletion has no data.
    fn new(data: &[u8], revision: Option<i64>) -> io::Result<Entry> {
        let value = if data.is_empty() { Ok(Value::Nil) } else { json::from_slice(data) };
        let value = value.map_err(|_| protocol_error("not a value that danso wrote"))?;
        Ok(Entry { value, revision })
    }
}

/// The entry of a key, or the error of the server.
async fn read(
    session: &mut Session,
    key: &str,
    reads: ReadMode,
) -> io::Result<Result<Entry, String>> {
    match reads {
        ReadMode::Direct => {
            let subject = format!("$JS.API.DIRECT.GET.{STREAM}.{PREFIX}{key}");
            let response = session.request(&subject, "").await?;
            let revision = response.header("Nats-Sequence").and_then(|it| it.parse().ok());
            Ok(match response.status {
                None => Ok(Entry::new(&response.body, revision)?),
                Some(404) => Ok(Entry::NONE),
                Some(status) => Err(format!("nats-{status}")),
            })
        }
        ReadMode::Leader => {
            let wanted = Value::from_entries([("last_by_subj", format!("{PREFIX}{key}").into())]);
            let subject = format!("$JS.API.STREAM.MSG.GET.{STREAM}");
            stored(&session.request(&subject, &json::to_string(&wanted)).await?)
        }
    }
}

/// The entry in the leader's response.
fn stored(response: &Response) -> io::Result<Result<Entry, String>> {
    match jetstream_error(response)? {
        None => {}
        Some(error) if error.number == NO_MESSAGE => return Ok(Ok(Entry::NONE)),
        Some(error) => return Ok(Err(error.to_string())),
    }
    let response = response.value()?;
    let message = response.get("message").ok_or_else(|| protocol_error("no message"))?;
    let data = message.get("data").and_then(Value::str).unwrap_or_default();
    let data = STANDARD.decode(data).map_err(|_| protocol_error("no base64"))?;
    Entry::new(&data, message.get("seq").and_then(Value::int)).map(Ok)
}
