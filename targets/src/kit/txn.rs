//! Transactions as lists of micro-operations: `POST /txn` with
//! `{"ops":[["append",k,v],["w",k,v],["r",k,null]]}`. The result is the same list, with the values
//! that the reads returned.

use std::collections::BTreeMap;

use danso_vocab::{Call, Value};
use serde::{Deserialize, Serialize};

use super::http::{Request, Response};
use super::json;

/// One step of a transaction.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct MicroOp {
    pub(crate) kind: MicroOpKind,
    #[serde(with = "json")]
    key: Value,
    /// The value to append or write, or the value that was read.
    #[serde(with = "json")]
    value: Value,
}

/// The kind of a micro-operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum MicroOpKind {
    /// Appends a value to a list; an absent key is an empty list.
    Append,
    Write,
    Read,
}

impl MicroOp {
    /// The key as text.
    pub(crate) fn key(&self) -> String {
        self.key.to_string()
    }

    /// The value of the key after this operation; `None` if it appends to something that is not a
    /// list.
    pub(crate) fn change(&self, old: Value) -> Option<Value> {
        match (self.kind, old) {
            (MicroOpKind::Read, old) => Some(old),
            (MicroOpKind::Write, _) => Some(self.value.clone()),
            (MicroOpKind::Append, Value::Nil) => Some(Value::List(vec![self.value.clone()])),
            (MicroOpKind::Append, Value::List(mut list)) => {
                list.push(self.value.clone());
                Some(Value::List(list))
            }
            (MicroOpKind::Append, _) => None,
        }
    }
}

/// The results of micro-operations, and the new values of the keys that they change.
pub(crate) type Executed = (Vec<MicroOp>, BTreeMap<String, Value>);

/// Executes micro-operations on the values that `read` returns; `None` if one appends to something
/// that is not a list.
pub(crate) fn execute(ops: &[MicroOp], read: impl Fn(&str) -> Value) -> Option<Executed> {
    let mut changed = BTreeMap::new();
    let mut results = ops.to_vec();
    for op in &mut results {
        let key = op.key();
        let old = changed.get(&key).cloned().unwrap_or_else(|| read(&key));
        if op.kind == MicroOpKind::Read {
            op.value = old;
        } else {
            changed.insert(key, op.change(old)?);
        }
    }
    Some((results, changed))
}

/// Parses the body of `POST /txn`.
///
/// # Errors
/// The response that describes the expected form.
pub(crate) fn parse_request(request: &Request) -> Result<Vec<MicroOp>, Response> {
    let op = |op: &Value| {
        let [kind, key, value] = op.list()? else { return None };
        let kind = match (kind.str()?, value) {
            ("append", Value::Nil) => return None,
            ("append", _) => MicroOpKind::Append,
            ("w", _) => MicroOpKind::Write,
            ("r", _) => MicroOpKind::Read,
            _ => return None,
        };
        Some(MicroOp { kind, key: key.clone(), value: value.clone() })
    };
    let ops = request.field("ops")?.list().and_then(|ops| ops.iter().map(op).collect());
    ops.ok_or_else(|| {
        Response::bad(r#"`ops` must be a list like [["append","x",1],["w","y",2],["r","x",null]]"#)
    })
}

/// The response with these results.
pub(crate) fn response(results: Vec<MicroOp>) -> Response {
    let result = |op: MicroOp| {
        let kind = match op.kind {
            MicroOpKind::Append => "append",
            MicroOpKind::Write => "w",
            MicroOpKind::Read => "r",
        };
        Value::List(vec![kind.into(), op.key, op.value])
    };
    Response::ok(Value::from_entries([(
        "ops",
        Value::List(results.into_iter().map(result).collect()),
    )]))
}

/// The response to a transaction that appends to something that is not a list. It had no effect.
pub(crate) fn not_a_list() -> Response {
    Response::error(409, "not-a-list", true)
}

/// The body of the request for a call of the workloads `txn-…`.
pub(crate) fn body(call: &Call) -> Value {
    Value::from_entries([("ops", call.arg.clone())])
}

/// Whether such a call changes nothing.
pub(crate) fn only_reads(call: &Call) -> bool {
    let reads = |op: &Value| op.list().and_then(|op| op.first()).and_then(Value::str) == Some("r");
    call.arg.list().is_some_and(|ops| ops.iter().all(reads))
}

#[cfg(test)]
mod tests {
    use super::super::http::Method;
    use super::*;

    fn ops(text: &str) -> Result<Vec<MicroOp>, Response> {
        let body: Value = danso_vocab::codec::json::from_str(text).unwrap();
        parse_request(&Request::new(Method::Post, "/txn", body))
    }

    #[test]
    fn later_operations_see_earlier_ones() {
        let ops =
            ops(r#"{"ops":[["r",1,null],["append",1,7],["r",1,null],["w","x",2],["r","x",0]]}"#);
        let read = |key: &str| if key == "1" { Value::from([5]) } else { Value::Nil };
        let (results, changed) = execute(&ops.unwrap(), read).unwrap();
        let text = response(results).body.to_string();
        assert_eq!(text, "{ops: [[r 1 [5]] [append 1 7] [r 1 [5 7]] [w x 2] [r x 2]]}");
        assert_eq!(changed, [("1".into(), [5, 7].into()), ("x".into(), 2.into())].into());
    }

    #[test]
    fn only_lists_can_be_appended_to() {
        let ops = ops(r#"{"ops":[["w",1,3],["append",1,7]]}"#).unwrap();
        assert_eq!(execute(&ops, |_| Value::Nil), None);
    }

    #[test]
    fn other_forms_are_refused() {
        for text in [r#"{"ops":3}"#, r#"{"ops":[["x",1,2]]}"#, r#"{"ops":[["append",1,null]]}"#] {
            assert_eq!(ops(text).unwrap_err().status, 400, "{text}");
        }
    }
}
