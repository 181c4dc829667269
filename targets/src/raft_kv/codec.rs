//! Converts calls to requests for `raft-kv`, and responses to outcomes.
//!
//! | response | outcome |
//! | --- | --- |
//! | 200; 404 `absent` of a read | `ok` |
//! | 409 `mismatch`, `not-a-list` | `fail`: sessions give every attempt the first one's result |

use danso_vocab::{Call, Name, Outcome, Value};

use crate::kit::http::{Method, part};
use crate::kit::txn;
use crate::raft::client::{HttpCall, RequestCodec};

/// The operations of the workloads `register` and `txn-…`.
#[derive(Default)]
pub(crate) struct KvCodec;

impl RequestCodec for KvCodec {
    fn encode(&mut self, call: &Call) -> Result<HttpCall, Name> {
        // A workload with a single object does not name it.
        let key = call.key.as_ref().map_or_else(|| "register".to_owned(), part);
        let path = format!("/kv/{key}");
        Ok(match call.f.as_ref() {
            "read" => HttpCall { method: Method::Get, path, body: None, writes: false },
            "write" => {
                let body = Some(Value::from_entries([("value", call.arg.clone())]));
                HttpCall { method: Method::Put, path, body, writes: true }
            }
            "cas" => {
                let (old, new) = call.arg.pair().ok_or("bad-value")?;
                let body = Some(Value::from_entries([("old", old.clone()), ("new", new.clone())]));
                HttpCall { method: Method::Post, path: path + "/cas", body, writes: true }
            }
            "delete" => HttpCall { method: Method::Delete, path, body: None, writes: true },
            "txn" => {
                let (path, body) = ("/txn".to_owned(), Some(txn::body(call)));
                HttpCall { method: Method::Post, path, body, writes: true }
            }
            _ => return Err("unsupported".into()),
        })
    }

    fn result(&mut self, call: &Call, status: u16, body: &Value) -> Option<Outcome> {
        let error = body.get("error").and_then(Value::str);
        match (status, &*call.f) {
            (200, "read") => body.get("value").cloned().map(Outcome::Ok),
            (404, "read") if error == Some("absent") => Some(Outcome::Ok(Value::Nil)),
            (200, "txn") => body.get("ops").cloned().map(Outcome::Ok),
            (200, _) => Some(Outcome::Ok(Value::Nil)),
            (409, f) if f != "read" => {
                let refused = error.filter(|e| ["mismatch", "not-a-list"].contains(e));
                refused.map(|e| Outcome::Fail(e.to_owned().into()))
            }
            _ => None,
        }
    }
}
