//! Converts calls to requests for `shop`, and responses to outcomes. Passes the token of the client's
//! last order or list to every query; the client repeats a query while the read model is behind.

use danso_vocab::{Call, Name, Outcome, Value};

use crate::kit::http::Method;
use crate::raft::client::{HttpCall, RequestCodec};

/// The operations of the workload `shop`.
#[derive(Default)]
pub(crate) struct ShopCodec {
    token: i64,
}

impl RequestCodec for ShopCodec {
    fn encode(&mut self, call: &Call) -> Result<HttpCall, Name> {
        match call.f.as_ref() {
            "add" => Ok(HttpCall {
                method: Method::Post,
                path: "/orders".to_owned(),
                body: Some(Value::from_entries([("order", call.arg.clone())])),
                writes: true,
            }),
            "read" => {
                let path = format!("/orders?token={}", self.token);
                Ok(HttpCall { method: Method::Get, path, body: None, writes: false })
            }
            _ => Err("unsupported".into()),
        }
    }

    fn result(&mut self, call: &Call, status: u16, body: &Value) -> Option<Outcome> {
        if status != 200 {
            return None;
        }
        self.token = self.token.max(body.get("token")?.int()?);
        Some(Outcome::Ok(if call.f == "add" { Value::Nil } else { body.get("orders")?.clone() }))
    }
}
