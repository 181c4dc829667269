//! Settings that can be written in more than one way.

use serde::Deserialize;

/// A text, for which a number or boolean can be written without quotes.
#[derive(Clone, Debug, Deserialize)]
#[serde(from = "Scalar")]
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
#[derive(Debug, Deserialize)]
#[serde(untagged, expecting = "expected a string or a list of strings")]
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
