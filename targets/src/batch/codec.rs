//! Converts calls to requests for `batch`, and responses to outcomes.
//!
//! | response | outcome |
//! | --- | --- |
//! | 200 | `ok` |
//! | 409 `superseded` | `fail`: sessions give every attempt the first one's result |

use danso_engine::target::refusal::refused;
use danso_vocab::{Call, Name, Outcome, Value};

use crate::kit::http::{Method, part};
use crate::raft::client::{HttpCall, RequestCodec};

/// The operations of the workload `batch`.
#[derive(Default)]
pub(crate) struct BatchCodec;

impl RequestCodec for BatchCodec {
    fn encode(&mut self, call: &Call) -> Result<HttpCall, Name> {
        let change = |method, path, body| HttpCall { method, path, body: Some(body), writes: true };
        Ok(match call.f.as_ref() {
            "add" => {
                let body = Value::from_entries([("record", call.arg.clone())]);
                change(Method::Post, "/records".to_owned(), body)
            }
            "claim" => change(Method::Post, "/tasks".to_owned(), call.arg.clone()),
            "finish" => {
                let task = call.arg.get("task").ok_or("bad-value")?;
                change(Method::Put, format!("/tasks/{}", part(task)), call.arg.clone())
            }
            "read" => HttpCall {
                method: Method::Get,
                path: "/result".to_owned(),
                body: None,
                writes: false,
            },
            _ => return Err("unsupported".into()),
        })
    }

    fn result(&mut self, call: &Call, status: u16, body: &Value) -> Option<Outcome> {
        match (status, call.f.as_ref()) {
            (200, "add" | "finish") => Some(Outcome::Ok(Value::Nil)),
            (200, "read") => Some(Outcome::Ok(body.get("records")?.clone())),
            (200, _) => (!body.is_nil()).then(|| Outcome::Ok(body.clone())),
            (409, _) if body.get("error").and_then(Value::str) == Some("superseded") => {
                Some(refused("superseded"))
            }
            _ => None,
        }
    }
}
