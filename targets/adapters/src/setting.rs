//! Settings that can be written in more than one way.

use schemars::JsonSchema;
use serde::Deserialize;

/// A text, for which a number or boolean can be written without quotes.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(from = "Scalar")]
// The reader of test files converts fractions in `env` to text.
#[schemars(inline, !from, extend("type" = ["string", "number", "boolean"]))]
pub(crate) struct Text(pub(crate) String);

#[derive(Deserialize)]
#[serde(untagged, expecting = "expected a string, a number or a boolean")]
enum Scalar {
    Text(String),
    Number(i64),
    Bool(bool),
}

impl From<Scalar> for Text {
    fn from(scalar: Scalar) -> Text {
        Text(match scalar {
            Scalar::Text(text) => text,
            Scalar::Number(number) => number.to_string(),
            Scalar::Bool(flag) => flag.to_string(),
        })
    }
}

/// One string, or a list of them.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(untagged, expecting = "expected a string or a list of strings")]
#[schemars(inline)]
pub(crate) enum Strings {
    One(String),
    List(Vec<String>),
}

impl Default for Strings {
    fn default() -> Strings {
        Strings::List(Vec::new())
    }
}

impl Strings {
    pub(crate) fn as_slice(&self) -> &[String] {
        match self {
            Strings::One(one) => std::slice::from_ref(one),
            Strings::List(list) => list,
        }
    }
}
