//! Requests and responses as etcd's tests write them. Only the fields that matter here.

use danso_vocab::Value;
use serde::Deserialize;

#[derive(Deserialize, Default)]
#[serde(rename_all = "PascalCase", default)]
pub(super) struct Request {
    pub(super) r#type: String,
    pub(super) range: Option<Range>,
    pub(super) txn: Option<Txn>,
}

#[derive(Deserialize, Default)]
#[serde(rename_all = "PascalCase", default)]
pub(super) struct Range {
    pub(super) start: String,
    pub(super) end: String,
    pub(super) revision: i64,
}

#[derive(Deserialize, Default)]
#[serde(rename_all = "PascalCase", default)]
pub(super) struct Txn {
    pub(super) conditions: Option<Vec<Condition>>,
    pub(super) operations_on_success: Option<Vec<Operation>>,
    pub(super) operations_on_failure: Option<Vec<Operation>>,
}

#[derive(Deserialize, Default)]
#[serde(rename_all = "PascalCase", default)]
pub(super) struct Condition {
    pub(super) key: String,
    pub(super) expected_revision: i64,
    pub(super) expected_version: i64,
}

#[derive(Deserialize, Default)]
#[serde(rename_all = "PascalCase", default)]
pub(super) struct Operation {
    pub(super) r#type: String,
    pub(super) range: Range,
    pub(super) put: Put,
    pub(super) delete: Delete,
}

#[derive(Deserialize, Default)]
#[serde(rename_all = "PascalCase", default)]
pub(super) struct Put {
    pub(super) key: String,
    pub(super) value: Content,
    #[serde(rename = "LeaseID")]
    pub(super) lease: i64,
}

#[derive(Deserialize, Default)]
#[serde(rename_all = "PascalCase", default)]
pub(super) struct Delete {
    pub(super) key: String,
}

/// A value, or the FNV hash of a long one.
#[derive(Deserialize, Default)]
#[serde(rename_all = "PascalCase", default)]
pub(super) struct Content {
    pub(super) value: String,
    pub(super) hash: u32,
}

#[derive(Deserialize, Default)]
#[serde(rename_all = "PascalCase", default)]
pub(super) struct Response {
    pub(super) txn: Option<TxnResponse>,
    pub(super) range: Option<Answer>,
    pub(super) revision: i64,
    pub(super) error: String,
    pub(super) client_error: String,
    pub(super) partial_response: bool,
    pub(super) persisted: bool,
}

#[derive(Deserialize, Default)]
#[serde(rename_all = "PascalCase", default)]
pub(super) struct TxnResponse {
    pub(super) failure: bool,
    pub(super) results: Option<Vec<Answer>>,
}

#[derive(Deserialize, Default)]
#[serde(rename_all = "PascalCase", default)]
pub(super) struct Answer {
    #[serde(rename = "KVs")]
    pub(super) found: Option<Vec<KeyValue>>,
    pub(super) deleted: i64,
}

#[derive(Deserialize, Default)]
#[serde(rename_all = "PascalCase", default)]
pub(super) struct KeyValue {
    pub(super) key: String,
    pub(super) value: Content,
    pub(super) mod_revision: i64,
}

impl Content {
    pub(super) fn value(&self) -> Value {
        const MAX_PLAIN_BYTES: usize = 20;
        let hash = match self.value.len() {
            MAX_PLAIN_BYTES.. => self.value.bytes().fold(0x811c_9dc5, |hash: u32, byte| {
                (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193)
            }),
            _ => self.hash,
        };
        if hash == 0 { self.value.as_str().into() } else { format!("hash {hash:08x}").into() }
    }
}
