//! [`MessageFormat`]: the workloads, as messages.
//!
//! An id of `unique-ids` is any JSON value except null.

use std::collections::BTreeMap;

use danso_vocab::error_code::ErrorCode;
use danso_vocab::{Call, Value};

use super::{errors, logs};
use crate::WorkloadAlias;

/// The format of a workload's requests and responses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum MessageFormat {
    Echo,
    UniqueIds,
    Broadcast,
    Set,
    Counter,
    Kv,
    Kafka,
    Txn,
}

/// The workloads that these nodes support: Maelstrom's names, and danso's.
pub(crate) const WORKLOADS: &[WorkloadAlias] = &[
    WorkloadAlias { name: "echo", workload: "echo", params: &[] },
    WorkloadAlias { name: "unique-ids", workload: "unique-ids", params: &[] },
    WorkloadAlias { name: "broadcast", workload: "broadcast", params: &[] },
    WorkloadAlias { name: "g-set", workload: "g-set", params: &[] },
    WorkloadAlias {
        name: "g-counter",
        workload: "crdt-counter",
        params: &[("keys", || Value::Int(1)), ("object", || "g-counter".into())],
    },
    WorkloadAlias {
        name: "pn-counter",
        workload: "crdt-counter",
        params: &[("keys", || Value::Int(1)), ("object", || "pn-counter".into())],
    },
    WorkloadAlias { name: "lin-kv", workload: "register", params: &[] },
    WorkloadAlias { name: "kafka", workload: "kafka", params: &[] },
    WorkloadAlias { name: "txn-list-append", workload: "txn-list-append", params: &[] },
    WorkloadAlias { name: "txn-rw-register", workload: "txn-rw-register", params: &[] },
];

/// The messages of a workload.
///
/// # Errors
/// If there is none of this name.
pub(super) fn find(name: &str) -> Result<MessageFormat, String> {
    Ok(match name {
        "echo" => MessageFormat::Echo,
        "unique-ids" => MessageFormat::UniqueIds,
        "broadcast" => MessageFormat::Broadcast,
        "g-set" => MessageFormat::Set,
        "g-counter" | "pn-counter" => MessageFormat::Counter,
        "lin-kv" => MessageFormat::Kv,
        "kafka" => MessageFormat::Kafka,
        "txn-list-append" | "txn-rw-register" => MessageFormat::Txn,
        _ => {
            let known: Vec<_> = WORKLOADS.iter().map(|spoken| spoken.name).collect();
            return Err(format!("there is no workload `{name}`; there are: {}", known.join(", ")));
        }
    })
}

/// The body of a request, without its number.
pub(super) type Body = BTreeMap<String, Value>;

impl MessageFormat {
    /// The request for a call.
    ///
    /// # Errors
    /// If it cannot be expressed.
    pub(super) fn request(self, call: &Call) -> Result<Body, String> {
        let arg = || call.arg.clone();
        let key = || call.key.clone().unwrap_or_default();
        let say = |kind: &str, fields: &[(&str, Value)]| {
            let mut body: Body =
                fields.iter().map(|(name, value)| ((*name).to_owned(), value.clone())).collect();
            body.insert("type".to_owned(), kind.into());
            Ok(body)
        };
        match (self, &*call.f) {
            (MessageFormat::Echo, "echo") => say("echo", &[("echo", arg())]),
            (MessageFormat::UniqueIds, "generate") => say("generate", &[]),
            (MessageFormat::Broadcast, "broadcast") => say("broadcast", &[("message", arg())]),
            (MessageFormat::Set, "add") => say("add", &[("element", arg())]),
            (MessageFormat::Counter, "add") => say("add", &[("delta", arg())]),
            (MessageFormat::Broadcast | MessageFormat::Set | MessageFormat::Counter, "read") => {
                say("read", &[])
            }
            (MessageFormat::Kv, "read") => say("read", &[("key", number(key()))]),
            (MessageFormat::Kv, "write") => {
                say("write", &[("key", number(key())), ("value", arg())])
            }
            (MessageFormat::Kv, "cas") => match call.arg.pair() {
                // The protocol cannot express "if there is none".
                Some((Value::Nil, _)) | None => Err("unsupported: cas from nil".to_owned()),
                Some((from, to)) => {
                    let fields =
                        [("key", number(key())), ("from", from.clone()), ("to", to.clone())];
                    say("cas", &fields)
                }
            },
            (MessageFormat::Kafka, "send") => {
                say("send", &[("key", logs::to_message(key())), ("msg", arg())])
            }
            (MessageFormat::Kafka, "poll") => say("poll", &[("offsets", logs::to_message(arg()))]),
            (MessageFormat::Kafka, "commit-offsets") => {
                say("commit_offsets", &[("offsets", logs::to_message(arg()))])
            }
            (MessageFormat::Kafka, "list-committed-offsets") => {
                say("list_committed_offsets", &[("keys", logs::to_message(arg()))])
            }
            (MessageFormat::Txn, "txn") => say("txn", &[("txn", arg())]),
            _ => Err(ErrorCode::Unsupported.with(&call.f)),
        }
    }

    /// The result in a response, if it is not an error.
    ///
    /// # Errors
    /// If it is not a response to this call: the reason.
    pub(super) fn answer(self, call: &Call, body: &Value) -> Result<Value, String> {
        let field = |name: &str| body.get(name).cloned().ok_or_else(|| format!("no `{name}`"));
        let checked = |name: &str, fits: fn(&Value) -> bool| {
            field(name).and_then(|value| match fits(&value) {
                true => Ok(value),
                false => Err(format!("invalid `{name}`: {}", brief(&value))),
            })
        };
        let is_list = |value: &Value| value.list().is_some();
        let is_int = |value: &Value| value.int().is_some();
        match (self, &*call.f) {
            (MessageFormat::Echo, _) => field("echo"),
            (MessageFormat::UniqueIds, _) => checked("id", |id| !id.is_nil()),
            (MessageFormat::Broadcast, "read") => checked("messages", is_list),
            (MessageFormat::Set, "read") => checked("value", is_list),
            (MessageFormat::Counter, "read") => checked("value", is_int),
            (MessageFormat::Kv, "read") => field("value"),
            (MessageFormat::Kafka, "send") => checked("offset", is_int),
            (MessageFormat::Kafka, "poll") => {
                checked("msgs", is_polled).and_then(logs::from_message)
            }
            (MessageFormat::Kafka, "list-committed-offsets") => checked("offsets", |offsets| {
                offsets.map().is_some_and(|all| all.values().all(|offset| offset.int().is_some()))
            })
            .and_then(logs::from_message),
            (MessageFormat::Txn, _) => checked("txn", is_list),
            _ => Ok(Value::Nil),
        }
    }

    /// The result in an error that is one, too: a read of a missing key has a definite result.
    pub(super) fn value_from(self, call: &Call, error: &Value) -> Option<Value> {
        let no_key = self == MessageFormat::Kv && call.f == "read";
        (no_key && errors::code(error) == Some(errors::NO_KEY)).then_some(Value::Nil)
    }
}

/// `{key: [[offset, message] …]}`.
fn is_polled(value: &Value) -> bool {
    let pair = |pair: &Value| pair.pair().is_some_and(|(offset, _)| offset.int().is_some());
    value.map().is_some_and(|keys| {
        keys.values().all(|all| all.list().is_some_and(|list| list.iter().all(pair)))
    })
}

/// A register's key in the form that these nodes expect: a number.
fn number(key: Value) -> Value {
    let digits = key.str().and_then(|text| text.strip_prefix('k')).and_then(|n| n.parse().ok());
    digits.map_or(key, Value::Int)
}

fn brief(value: &Value) -> String {
    value.to_string().chars().take(60).collect()
}

#[cfg(test)]
mod tests {
    use danso_vocab::codec::json;

    use super::*;

    fn to_message(format: MessageFormat, call: Call) -> Result<String, String> {
        format.request(&call).map(|body| json::to_string(&Value::Map(body)))
    }

    #[test]
    fn requests_are_as_the_protocol_has_them() {
        let cases = [
            (MessageFormat::Echo, Call::new("echo", "hi"), r#"{"echo":"hi","type":"echo"}"#),
            (MessageFormat::UniqueIds, Call::new("generate", ()), r#"{"type":"generate"}"#),
            (
                MessageFormat::Broadcast,
                Call::new("broadcast", 3),
                r#"{"message":3,"type":"broadcast"}"#,
            ),
            (MessageFormat::Set, Call::new("add", 3), r#"{"element":3,"type":"add"}"#),
            (
                MessageFormat::Counter,
                Call::new("add", -3).on("counter-0"),
                r#"{"delta":-3,"type":"add"}"#,
            ),
            (MessageFormat::Counter, Call::new("read", ()).on("counter-0"), r#"{"type":"read"}"#),
            (MessageFormat::Kv, Call::new("read", ()).on("k3"), r#"{"key":3,"type":"read"}"#),
            (
                MessageFormat::Kv,
                Call::new("write", 7).on("k3"),
                r#"{"key":3,"type":"write","value":7}"#,
            ),
            (
                MessageFormat::Kv,
                Call::new("cas", [7, 8]).on("k3"),
                r#"{"from":7,"key":3,"to":8,"type":"cas"}"#,
            ),
            (
                MessageFormat::Kafka,
                Call::new("send", 9).on("log-1"),
                r#"{"key":"1","msg":9,"type":"send"}"#,
            ),
            (
                MessageFormat::Kafka,
                Call::new("poll", Value::from_entries([("log-1", 4.into())])),
                r#"{"offsets":{"1":4},"type":"poll"}"#,
            ),
            (
                MessageFormat::Kafka,
                Call::new("commit-offsets", Value::from_entries([("log-1", 4.into())])),
                r#"{"offsets":{"1":4},"type":"commit_offsets"}"#,
            ),
            (
                MessageFormat::Kafka,
                Call::new("list-committed-offsets", ["log-1"]),
                r#"{"keys":["1"],"type":"list_committed_offsets"}"#,
            ),
        ];
        for (format, call, want) in cases {
            assert_eq!(to_message(format, call).unwrap(), want);
        }
        let nothing = Value::List(vec![Value::Nil, 3.into()]);
        assert!(to_message(MessageFormat::Kv, Call::new("cas", nothing).on("k1")).is_err());
        assert!(to_message(MessageFormat::Echo, Call::new("read", ())).is_err());
    }

    #[test]
    fn answers_that_make_no_sense_are_none() {
        let of = |format: MessageFormat, f: &'static str, body: &str| {
            format.answer(&Call::new(f, ()), &json::from_str(body).unwrap())
        };
        assert_eq!(of(MessageFormat::Broadcast, "read", r#"{"messages":[1]}"#), Ok([1].into()));
        assert!(of(MessageFormat::Broadcast, "read", r#"{"value":[1]}"#).is_err());
        assert!(of(MessageFormat::Counter, "read", r#"{"value":"1"}"#).is_err());
        assert!(of(MessageFormat::UniqueIds, "generate", r#"{"id":null}"#).is_err());
        assert!(of(MessageFormat::Kafka, "poll", r#"{"msgs":{"k":[[0,5],[1,6]]}}"#).is_ok());
        assert!(of(MessageFormat::Kafka, "poll", r#"{"msgs":{"k":[[0,5],[1]]}}"#).is_err());
        assert!(of(MessageFormat::Kafka, "poll", r#"{"msgs":[]}"#).is_err());
        assert_eq!(of(MessageFormat::Kv, "read", r#"{"value":null}"#), Ok(Value::Nil));
    }

    #[test]
    fn a_key_that_is_not_there_is_an_answer_to_a_read_only() {
        let error = Value::from_entries([("code", 20.into())]);
        let reported =
            |f: &'static str| MessageFormat::Kv.value_from(&Call::new(f, ()).on("k1"), &error);
        assert_eq!((reported("read"), reported("cas")), (Some(Value::Nil), None));
        let other = Value::from_entries([("code", 11.into())]);
        assert_eq!(MessageFormat::Kv.value_from(&Call::new("read", ()), &other), None);
    }

    #[test]
    fn every_workload_spoken_has_words() {
        assert!(WORKLOADS.iter().all(|spoken| find(spoken.name).is_ok()));
        assert!(find("lin-vk").is_err());
    }
}
