//! [`Command`]: the name, the effect and the result of a MongoDB command.

use super::bson::{Document, Value};
use crate::event::Reply;
use crate::name::{bounded, dotted};

const MAX_VERB: usize = 48;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    /// The handshake if it is the first command of a connection, and otherwise a heartbeat.
    Heartbeat,
    Login,
    /// It reads or writes documents. Only these have values, since others may contain passwords.
    Data,
    Other,
}

#[derive(Debug)]
pub(super) struct Command {
    pub(super) name: String,
    pub(super) kind: Kind,
    pub(super) has_effect: bool,
}

impl Command {
    pub(super) fn new(body: &Document<'_>) -> Command {
        let verb = verb(body).unwrap_or("unknown command");
        let (kind, writes) = match verb.to_ascii_lowercase().as_str() {
            "hello" | "ismaster" | "ping" => (Kind::Heartbeat, false),
            "find" | "getmore" | "count" | "distinct" => (Kind::Data, false),
            "aggregate" => (Kind::Data, has_output_stage(body)),
            "insert" | "update" | "delete" | "findandmodify" | "bulkwrite" => (Kind::Data, true),
            "saslstart" | "saslcontinue" | "authenticate" => (Kind::Login, false),
            "buildinfo" | "endsessions" | "killcursors" | "aborttransaction" | "explain" => {
                (Kind::Other, false)
            }
            // An unknown command counts as a write, so that it gets every fault.
            other => (Kind::Other, !other.starts_with("list")),
        };
        let name = match (kind, body.get(if verb == "getMore" { "collection" } else { verb })) {
            (Kind::Heartbeat, _) => "hello".to_owned(),
            (Kind::Data, Some(Value::Text(name))) => bounded(format!("{verb} {}", dotted(name))),
            _ => verb.to_owned(),
        };
        let has_effect = writes && transaction(body).is_none() || verb == "commitTransaction";
        Command { name, kind, has_effect }
    }
}

fn verb<'a>(body: &Document<'a>) -> Option<&'a str> {
    let (key, _) = body.clone().next()?;
    let is_plain = key.iter().all(|byte| byte.is_ascii_alphanumeric() || *byte == b'_');
    std::str::from_utf8(key).ok().filter(|_| is_plain && (1..=MAX_VERB).contains(&key.len()))
}

fn has_output_stage(body: &Document<'_>) -> bool {
    // The cursor follows the pipeline, which may therefore be truncated if there is none.
    let (Some(Value::Document(stages)), Some(_)) = (body.get("pipeline"), body.get("cursor"))
    else {
        return true;
    };
    let Some((_, Value::Document(last))) = stages.last() else { return false };
    last.get("$out").is_some() || last.get("$merge").is_some()
}

/// The session and the number of its transaction. A retryable write has both too, but no
/// `autocommit`.
pub(super) fn transaction<'a>(body: &Document<'a>) -> Option<(&'a [u8], i64)> {
    body.get("autocommit")?;
    let Value::Other(session) = body.get("lsid.id")? else { return None };
    Some((session, body.number("txnNumber")?))
}

/// Appends the values of the documents in `body`, without its options and its metadata.
pub(super) fn push_values(out: &mut Vec<u8>, body: Document<'_>) {
    for (key, value) in body {
        if matches!(value, Value::Document(_))
            && !key.starts_with(b"$")
            && !key.ends_with(b"Concern")
        {
            value.push_to(out, 1);
        }
    }
}

/// Only the code of an error is used, because its message may quote values.
pub(super) fn reply(id: u64, kind: Kind, has_effect: bool, body: Document<'_>) -> Reply {
    let find = |paths: &[&str]| paths.iter().find_map(|path| body.number(path));
    let error = find(&["code", "writeErrors.0.code", "writeConcernError.code"]);
    let status = match error {
        Some(code) => format!("error {code}"),
        None if body.number("ok") == Some(0) => "error".to_owned(),
        None => "ok".to_owned(),
    };
    let is_idle = has_effect && error.is_none() && find(&["n", "lastErrorObject.n"]) == Some(0);
    let mut values = Vec::new();
    if kind == Kind::Data {
        push_values(&mut values, body);
    }
    Reply { id, status, is_idle, values }
}
