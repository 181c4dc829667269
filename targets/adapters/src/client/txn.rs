//! Transactions, `[client.ops.txn]`: a request for each kind of micro-operation.
//!
//! Workloads of transactions call `txn` with a list of micro-operations. The result is the same
//! list, with the values that were read. A client that has no entry for one of them does not send
//! the transaction.
//!
//! | entry | micro-operation | result |
//! | --- | --- | --- |
//! | `read` | `[r key nil]` | a value, or a list |
//! | `read-where` | `[rp [= value] nil]` | the rows with this value: a map from their keys to it |
//! | `append` | `[append key value]` | |
//! | `write` | `[w key value]` | |
//! | `insert` | `[insert key value]` | |
//!
//! An entry `txn` with `send` or `steps` is an operation like any other: the whole transaction is
//! its `{value}`.

use danso_vocab::error_code::ErrorCode;
use danso_vocab::{Call, Value};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};

use crate::ConfigError;

/// The operation.
pub(super) const TXN: &str = "txn";

/// The entries and their micro-operations.
const ENTRIES: &[(&str, &str)] = &[
    ("read", "r"),
    ("read-where", "rp"),
    ("append", "append"),
    ("write", "w"),
    ("insert", "insert"),
];

/// Whether an entry reads.
pub(super) fn reads(entry: &str) -> bool {
    entry.starts_with("read")
}

/// The operations of a client with these entries: `txn`, and `txn:append` for an entry `append`.
pub(super) fn supported_ops<'a>(entries: impl Iterator<Item = &'a &'static str>) -> Vec<String> {
    let entries = entries.map(|entry| format!("{TXN}:{entry}"));
    std::iter::once(TXN.to_owned()).chain(entries).collect()
}

/// The settings of a client without its transactions, and `[client.ops.txn]`, if it describes
/// micro-operations.
pub(super) fn split(client: &Value) -> (Value, Option<Value>) {
    let mut client = client.clone();
    let mut txn = None;
    if let Value::Map(settings) = &mut client
        && let Some(Value::Map(ops)) = settings.get_mut("ops")
        && ops.get(TXN).is_some_and(|op| op.get("send").is_none() && op.get("steps").is_none())
    {
        txn = ops.remove(TXN);
    }
    (client, txn)
}

/// The schema of `[client.ops]`: each operation has one of the `forms`, and `txn` may also describe
/// micro-operations as a `T`. `example` is one of `txn`.
pub(super) fn operations_schema<T: JsonSchema>(
    forms: Vec<Schema>,
    example: serde_json::Value,
    generator: &mut SchemaGenerator,
) -> Schema {
    let txn_forms = [&forms[..], &[generator.subschema_for::<T>()]].concat();
    json_schema!({
        "type": "object",
        "properties": {
            TXN: {
                "description": "Transactions: an entry for each kind of micro-operation, or one \
                    request whose `{value}` is the whole transaction.",
                "anyOf": txn_forms,
                "examples": [example],
            },
        },
        "additionalProperties": { "anyOf": forms },
    })
}

/// The error if a test file describes no micro-operation.
pub(super) fn missing(example: &str) -> ConfigError {
    ConfigError::new(format!(
        "no micro-operation: add those that the workload uses, as in read = {{ send = \"{example}\" }}"
    ))
}

/// The micro-operations of a transaction, each as a call with the name of its entry.
///
/// # Errors
/// If one is invalid.
pub(super) fn calls(txn: &Call) -> Result<Vec<Call>, String> {
    let strange = |part: &Value| ErrorCode::Unsupported.with(part);
    let mops = txn.arg.list().ok_or_else(|| strange(&txn.arg))?;
    let call = |mop: &Value| {
        let [f, key, value] = mop.list()? else { return None };
        let (entry, _) = ENTRIES.iter().find(|(_, mop)| f.str() == Some(*mop))?;
        Some(match (*entry, key.list()) {
            ("read-where", Some([equal, value])) if equal.str() == Some("=") => {
                Call::new(*entry, value.clone())
            }
            ("read-where", _) => return None,
            _ => Call::new(*entry, value.clone()).on(key.clone()),
        })
    };
    mops.iter().map(|mop| call(mop).ok_or_else(|| strange(mop))).collect()
}

/// The result of a transaction, given those of its micro-operations.
pub(super) fn answer(txn: &Call, results: Vec<Value>) -> Value {
    let mops = txn.arg.list().unwrap_or_default().iter().zip(results);
    let answered = mops.map(|(mop, result)| match mop.list() {
        Some([f, key, _]) if matches!(f.str(), Some("r" | "rp")) => {
            Value::List(vec![f.clone(), key.clone(), result])
        }
        _ => mop.clone(),
    });
    Value::List(answered.collect())
}

#[cfg(test)]
mod tests {
    use danso_vocab::codec::json;

    use super::*;

    fn txn(mops: &str) -> Call {
        Call::new(TXN, json::from_str(mops).unwrap())
    }

    #[test]
    fn micro_operations_are_calls() {
        let all = txn(
            r#"[["r",1,null],["append",1,5],["w","x",6],["insert","k7",2],["rp",["=",2],null]]"#,
        );
        let output: Vec<String> = calls(&all).unwrap().iter().map(ToString::to_string).collect();
        assert_eq!(output, ["read 1", "append 1 5", "write x 6", "insert k7 2", "read-where 2"]);
        let results = [
            [5].into(),
            Value::Nil,
            Value::Nil,
            Value::Nil,
            Value::from_entries([("k7", 2.into())]),
        ];
        assert_eq!(
            json::to_string(&answer(&all, results.into())),
            r#"[["r",1,[5]],["append",1,5],["w","x",6],["insert","k7",2],["rp",["=",2],{"k7":2}]]"#
        );
        for odd in ["7", "[7]", r#"[["cas",1,2]]"#, r#"[["r",1]]"#, r#"[["rp",["mod",2,1],null]]"#]
        {
            assert!(calls(&txn(odd)).unwrap_err().starts_with("unsupported: "), "{odd}");
        }
    }

    #[test]
    fn a_whole_transaction_may_be_one_request() {
        let client = |txn: &str| json::from_str(&format!(r#"{{"ops":{{"txn":{txn}}}}}"#)).unwrap();
        assert_eq!(split(&client(r#"{"send":"x"}"#)), (client(r#"{"send":"x"}"#), None));
        let (rest, txn) = split(&client(r#"{"read":{"send":"x"}}"#));
        assert_eq!(rest, json::from_str(r#"{"ops":{}}"#).unwrap());
        assert!(txn.is_some_and(|txn| txn.get("read").is_some()));
        assert_eq!(split(&Value::Nil), (Value::Nil, None));
    }
}
