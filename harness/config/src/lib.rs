//! Reads the tables of test files and plans into types that derive `Deserialize` and `JsonSchema`,
//! so that one definition gives the parser, the schema and the reference.
//!
//! Every mistake is a [`ConfigError`] with the path of its key. The caller that has read the file
//! turns that path into a line and a column.

mod deserializer;
mod error;
mod fields;
#[cfg(test)]
mod tests;

use danso_vocab::Value;
use danso_vocab::codec::json::AsJson;
use serde::de::DeserializeOwned;
use serde_json::{Value as Json, json};

pub use self::error::{ConfigError, ConfigErrorKind};
pub use self::fields::{AnyValue, OneOrMany, TimeSpan};

/// Reads settings as a plan stores them. A nil value is a key that is not given.
///
/// # Errors
/// If one is missing, unknown or of another type: which, and the most similar known one.
pub fn parse<T: DeserializeOwned>(settings: &Value) -> Result<T, ConfigError> {
    parse_tree(&json!(AsJson(settings)))
}

/// Reads the content of a file, which may also have fractions.
///
/// # Errors
/// As [`parse`].
pub fn parse_tree<T: DeserializeOwned>(tree: &Json) -> Result<T, ConfigError> {
    T::deserialize(deserializer::Node(tree))
}
