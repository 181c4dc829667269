//! Converts calls to requests for `files`, and responses to outcomes.
//!
//! | response | outcome |
//! | --- | --- |
//! | 200; 404 `absent` of a read | `ok` |
//! | 409 `superseded` | `fail`: sessions give every attempt the first one's result |

use danso_engine::target::refusal::refused;
use danso_vocab::{Call, Name, Outcome, Value};

use crate::kit::http::{Method, part};
use crate::raft::client::{HttpCall, RequestCodec};

/// The operations of the workload `files`.
#[derive(Default)]
pub(crate) struct FilesCodec;

impl RequestCodec for FilesCodec {
    fn encode(&mut self, call: &Call) -> Result<HttpCall, Name> {
        let path = format!("/files/{}", part(call.key.as_ref().ok_or("bad-key")?));
        match call.f.as_ref() {
            "read" => Ok(HttpCall { method: Method::Get, path, body: None, writes: false }),
            "write" => {
                let body = Some(Value::from_entries([("records", call.arg.clone())]));
                Ok(HttpCall { method: Method::Put, path, body, writes: true })
            }
            _ => Err("unsupported".into()),
        }
    }

    fn result(&mut self, call: &Call, status: u16, body: &Value) -> Option<Outcome> {
        let error = body.get("error").and_then(Value::str);
        match (status, call.f.as_ref(), error) {
            (200, "read", _) => Some(Outcome::Ok(body.get("records")?.clone())),
            (200, ..) => Some(Outcome::Ok(Value::Nil)),
            (404, "read", Some("absent")) => Some(Outcome::Ok(Value::Nil)),
            (409, "write", Some("superseded")) => Some(refused("superseded")),
            _ => None,
        }
    }
}
