//! [`Table`]: the keys of a service, a role or a job.

use serde_json::Value as Json;

use crate::ConfigError;

/// A table of settings.
pub(super) type Table = serde_json::Map<String, Json>;

/// Whether a value differs from that of a missing key.
pub(super) fn is_set(value: &Json) -> bool {
    match value {
        Json::Null | Json::Bool(false) => false,
        Json::String(text) => !text.is_empty(),
        Json::Array(items) => !items.is_empty(),
        Json::Object(entries) => !entries.is_empty(),
        _ => true,
    }
}

/// Sets a key, unless the value is empty.
pub(super) fn put(table: &mut Table, key: &str, value: impl Into<Json>) {
    let value = value.into();
    if is_set(&value) {
        table.insert(key.to_owned(), value);
    }
}

/// Names the service in the text too, because the test file need not have a table for it.
pub(super) fn in_service(mut error: ConfigError, name: &str) -> ConfigError {
    error.why = format!("service `{name}`: {}", error.why);
    error.at(name).at("services")
}
