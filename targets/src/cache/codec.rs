//! Converts calls to requests for `cache`, and responses to outcomes: as for `raft-kv`, except that reads
//! go through the cache.

use danso_vocab::{Call, Name, Outcome, Value};

use crate::kit::http::Method;
use crate::raft::client::{HttpCall, RequestCodec};
use crate::raft_kv::KvCodec;

/// The operations of the workload `cache`.
#[derive(Default)]
pub(crate) struct CacheCodec(KvCodec);

impl RequestCodec for CacheCodec {
    fn encode(&mut self, call: &Call) -> Result<HttpCall, Name> {
        if call.f == "list" {
            let what = if call.arg.str().is_some() { "prefix" } else { "keys" };
            let body = Some(Value::from_entries([(what, call.arg.clone())]));
            return Ok(HttpCall {
                method: Method::Post,
                path: "/cache".into(),
                body,
                writes: false,
            });
        }
        let asked = self.0.encode(call)?;
        let path = match call.f.as_ref() {
            "read" => asked.path.replacen("/kv/", "/cache/", 1),
            _ => asked.path,
        };
        Ok(HttpCall { path, ..asked })
    }

    fn result(&mut self, call: &Call, status: u16, body: &Value) -> Option<Outcome> {
        match (status, call.f.as_ref()) {
            (200, "list") => body.get("value").cloned().map(Outcome::Ok),
            _ => self.0.result(call, status, body),
        }
    }
}
