//! The requests and responses of etcd's JSON gateway.
//!
//! They follow the JSON mapping of Protocol Buffers: bytes are base64, 64-bit integers are strings,
//! and a field with its default value is left out.

use std::collections::BTreeMap;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use danso_vocab::codec::json;
use danso_vocab::{Outcome, Value};

use crate::pipeline::{ReadError, at, short};
use crate::template::plain;

/// The maximum number of bytes of a response.
pub(super) const MAX_RESPONSE: usize = 16 << 20;

/// The keys of the workload in etcd: those with a prefix.
#[derive(Clone)]
pub(super) struct Keys {
    prefix: String,
    /// The first key after all that have the prefix.
    end: Vec<u8>,
}

impl Keys {
    /// `None` if the prefix is empty.
    pub(super) fn new(prefix: String) -> Option<Keys> {
        let mut end = prefix.clone().into_bytes();
        // No byte of UTF-8 is 255.
        *end.last_mut()? += 1;
        Some(Keys { prefix, end })
    }

    /// The fields of a request that select one key, or all.
    pub(super) fn range(&self, key: Option<&Value>) -> String {
        let first =
            STANDARD.encode(format!("{}{}", self.prefix, key.map(plain).unwrap_or_default()));
        match key {
            Some(_) => format!(r#""key":"{first}""#),
            None => format!(r#""key":"{first}","range_end":"{}""#, STANDARD.encode(&self.end)),
        }
    }

    /// A `PutRequest`.
    pub(super) fn put(&self, key: &Value, value: &Value) -> String {
        let value = STANDARD.encode(json::to_string(value));
        format!(r#"{{{},"value":"{value}"}}"#, self.range(Some(key)))
    }

    /// A `TxnRequest` that puts these values, and deletes the keys whose value is nil.
    pub(super) fn batch(&self, changes: &[(&Value, &Value)]) -> String {
        let request = |&(key, value): &(&Value, &Value)| match value {
            Value::Nil => format!(r#"{{"request_delete_range":{{{}}}}}"#, self.range(Some(key))),
            _ => format!(r#"{{"request_put":{}}}"#, self.put(key, value)),
        };
        format!(r#"{{"success":[{}]}}"#, changes.iter().map(request).collect::<Vec<_>>().join(","))
    }

    /// A `WatchRequest` for the events from this revision on, or for those after the current one.
    pub(super) fn watch(&self, key: Option<&Value>, from: Option<i64>) -> String {
        let (range, from) = (self.range(key), from.unwrap_or_default());
        let options = r#""prev_kv":true,"progress_notify":true"#;
        format!(r#"{{"create_request":{{{range},"start_revision":{from},{options}}}}}"#)
    }

    /// The result of `read` in a `RangeResponse`.
    pub(super) fn values(&self, response: &Value) -> Result<Value, Outcome> {
        let mut values = BTreeMap::new();
        for pair in list(response, "kvs")? {
            let entry = vec![value(pair)?, Value::Int(int(pair, "mod_revision")?)];
            values.insert(self.key(pair)?, Value::List(entry));
        }
        let revision = Value::Int(revision(response)?);
        Ok(Value::from_entries([("revision", revision), ("values", Value::Map(values))]))
    }

    /// The entry in the result of `poll` for a `WatchResponse`. `None` if it cancels the watch for
    /// another reason than a compaction.
    pub(super) fn notification(&self, response: &Value) -> Result<Option<Value>, Outcome> {
        let (events, compacted) = (list(response, "events")?, int(response, "compact_revision")?);
        let entry = if !events.is_empty() {
            let events = events.iter().map(|event| self.event(event));
            ("events", Value::List(events.collect::<Result<_, _>>()?))
        } else if compacted != 0 {
            ("compacted", Value::Int(compacted))
        } else if is_set(response, "canceled") {
            return Ok(None);
        } else {
            ("progress", Value::Int(revision(response)?))
        };
        Ok(Some(Value::from_entries([entry])))
    }

    /// Revision, key, value or nil, and the previous value if the event has one.
    fn event(&self, event: &Value) -> Result<Value, Outcome> {
        let pair = event.get("kv").ok_or_else(|| lacks(event, "kv"))?;
        let deleted = event.get("type").and_then(Value::str) == Some("DELETE");
        let new = if deleted { Value::Nil } else { value(pair)? };
        let mut fields = vec![Value::Int(int(pair, "mod_revision")?), self.key(pair)?.into(), new];
        if let Some(previous) = event.get("prev_kv").filter(|previous| !previous.is_nil()) {
            fields.push(value(previous)?);
        }
        Ok(Value::List(fields))
    }

    /// The key of a `KeyValue`, without the prefix. A key without it stays whole, for the checker
    /// to report.
    fn key(&self, pair: &Value) -> Result<String, Outcome> {
        let key = text(pair, "key")?;
        Ok(key.strip_prefix(&self.prefix).unwrap_or(&key).to_owned())
    }
}

/// The revision in the header of a response.
pub(super) fn revision(response: &Value) -> Result<i64, Outcome> {
    match response.get("header").map(|header| int(header, "revision")).transpose()? {
        None | Some(0) => Err(lacks(response, "revision")),
        Some(revision) => Ok(revision),
    }
}

/// The result of `delete` in a `DeleteRangeResponse`.
pub(super) fn deletion(response: &Value) -> Result<Value, Outcome> {
    let revision = Value::Int(revision(response)?);
    Ok(if int(response, "deleted")? == 0 { Value::Nil } else { revision })
}

/// The result of `batch` in a `TxnResponse`.
pub(super) fn batch(response: &Value, changes: &[(&Value, &Value)]) -> Result<Value, Outcome> {
    let responses = list(response, "responses")?;
    if responses.len() != changes.len() {
        return Err(lacks(response, "response for each change"));
    }
    let mut deleted = Vec::new();
    for (&(key, _), part) in changes.iter().zip(responses).filter(|((_, new), _)| new.is_nil()) {
        let deletion = part.get("response_delete_range");
        if int(deletion.ok_or_else(|| lacks(part, "response_delete_range"))?, "deleted")? != 0 {
            deleted.push(key.clone());
        }
    }
    let revision = Value::Int(revision(response)?);
    Ok(Value::from_entries([("revision", revision), ("deleted", Value::List(deleted))]))
}

/// The response in a line of a stream, unless the line is the error that ends the stream.
pub(super) fn streamed(line: &[u8]) -> Result<Value, Outcome> {
    let line = json::from_str(&String::from_utf8_lossy(line));
    let line = line.map_err(|error| bad_response(&error.to_string()))?;
    match (line.get("result"), at(&line, ["error", "message"].into_iter())) {
        (Some(response), _) => Ok(response.clone()),
        (None, Some(why)) => Err(Outcome::Fail(format!("watch-ended: {}", short(why)).into())),
        (None, None) => Err(lacks(&line, "result")),
    }
}

/// Whether a boolean field is true.
pub(super) fn is_set(message: &Value, field: &str) -> bool {
    message.get(field) == Some(&Value::Bool(true))
}

pub(super) fn bad_response(why: &str) -> Outcome {
    ReadError::BadResponse(why.to_owned()).outcome()
}

fn lacks(message: &Value, what: &str) -> Outcome {
    bad_response(&format!("{} has no valid {what}", short(message)))
}

/// The value of a `KeyValue`. One that no client has written stays text, for the checker to report.
fn value(pair: &Value) -> Result<Value, Outcome> {
    let text = text(pair, "value")?;
    Ok(json::from_str(&text).unwrap_or(Value::Str(text)))
}

fn text(message: &Value, field: &str) -> Result<String, Outcome> {
    let encoded = message.get(field).map_or(Some(""), Value::str);
    let bytes = encoded.and_then(|encoded| STANDARD.decode(encoded).ok());
    Ok(String::from_utf8_lossy(&bytes.ok_or_else(|| lacks(message, field))?).into_owned())
}

fn int(message: &Value, field: &str) -> Result<i64, Outcome> {
    let Some(number) = message.get(field) else { return Ok(0) };
    number.int().or_else(|| number.str()?.parse().ok()).ok_or_else(|| lacks(message, field))
}

fn list<'a>(message: &'a Value, field: &str) -> Result<&'a [Value], Outcome> {
    message.get(field).map_or(Some(&[][..]), Value::list).ok_or_else(|| lacks(message, field))
}
