//! [`Value`] as JSON: nil is `null`, all other values have the same notation.
//!
//! A number that equals a 64-bit integer is read as that integer (`2.0` is `2`), any other as
//! canonical text (`1.50` and `15e-1` are `"1.5"`).

pub(crate) mod parse;

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt;

use serde::de::{self, Deserialize, Deserializer, MapAccess, SeqAccess, Visitor};
use serde::ser::{Serialize, SerializeMap, SerializeSeq, Serializer};

use super::number;
use crate::Value;
use parse::Parser;

/// A value to be written.
pub struct AsJson<'a>(pub &'a Value);

impl Serialize for AsJson<'_> {
    fn serialize<S: Serializer>(&self, out: S) -> Result<S::Ok, S::Error> {
        match self.0 {
            Value::Nil => out.serialize_unit(),
            Value::Bool(b) => out.serialize_bool(*b),
            Value::Int(i) => out.serialize_i64(*i),
            Value::Str(s) => out.serialize_str(s),
            Value::List(l) => {
                let mut seq = out.serialize_seq(Some(l.len()))?;
                for v in l {
                    seq.serialize_element(&AsJson(v))?;
                }
                seq.end()
            }
            Value::Map(m) => {
                let mut map = out.serialize_map(Some(m.len()))?;
                for (k, v) in m {
                    map.serialize_entry(k, &AsJson(v))?;
                }
                map.end()
            }
        }
    }
}

/// A value that was read by serde, which rounds fractions to floats; [`from_str`] keeps all digits.
#[derive(Debug, Default)]
pub struct FromJson(pub Value);

impl<'de> Deserialize<'de> for FromJson {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        from.deserialize_any(InVisitor)
    }
}

impl Serialize for Value {
    fn serialize<S: Serializer>(&self, out: S) -> Result<S::Ok, S::Error> {
        AsJson(self).serialize(out)
    }
}

impl<'de> Deserialize<'de> for Value {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        FromJson::deserialize(from).map(|read| read.0)
    }
}

struct InVisitor;

impl<'de> Visitor<'de> for InVisitor {
    type Value = FromJson;

    fn expecting(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("null, a boolean, a number, text, a list or a map")
    }

    fn visit_unit<E>(self) -> Result<FromJson, E> {
        Ok(FromJson(Value::Nil))
    }

    fn visit_none<E>(self) -> Result<FromJson, E> {
        Ok(FromJson(Value::Nil))
    }

    fn visit_bool<E>(self, b: bool) -> Result<FromJson, E> {
        Ok(FromJson(Value::Bool(b)))
    }

    fn visit_i64<E>(self, i: i64) -> Result<FromJson, E> {
        Ok(FromJson(Value::Int(i)))
    }

    fn visit_u64<E>(self, u: u64) -> Result<FromJson, E> {
        Ok(FromJson(i64::try_from(u).map_or_else(|_| Value::Str(u.to_string()), Value::Int)))
    }

    fn visit_f64<E>(self, f: f64) -> Result<FromJson, E> {
        let text = format!("{f:e}");
        Ok(FromJson(number::decimal(&text).unwrap_or(Value::Str(text))))
    }

    fn visit_str<E>(self, s: &str) -> Result<FromJson, E> {
        Ok(FromJson(Value::Str(s.to_owned())))
    }

    fn visit_string<E>(self, s: String) -> Result<FromJson, E> {
        Ok(FromJson(Value::Str(s)))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut seq: A) -> Result<FromJson, A::Error> {
        let mut list = Vec::with_capacity(seq.size_hint().unwrap_or(0).min(64));
        while let Some(FromJson(v)) = seq.next_element()? {
            list.push(v);
        }
        Ok(FromJson(Value::List(list)))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<FromJson, A::Error> {
        let mut map = BTreeMap::new();
        while let Some((k, FromJson(v))) = entries.next_entry::<Cow<'de, str>, FromJson>()? {
            map.insert(k.into_owned(), v);
        }
        Ok(FromJson(Value::Map(map)))
    }
}

/// Writes a map of values.
pub(super) fn out_map(map: &BTreeMap<String, Value>) -> BTreeMap<&str, AsJson<'_>> {
    map.iter().map(|(k, v)| (k.as_str(), AsJson(v))).collect()
}

/// Reads a map of values.
pub(super) fn in_map(map: BTreeMap<String, FromJson>) -> BTreeMap<String, Value> {
    map.into_iter().map(|(k, v)| (k, v.0)).collect()
}

/// A value as JSON text.
pub fn to_string(value: &Value) -> String {
    serde_json::to_string(&AsJson(value)).unwrap_or_default()
}

/// A value from JSON text.
///
/// # Errors
/// If it is not JSON, is nested 128 deep, or has millions of values.
pub fn from_str(text: &str) -> Result<Value, serde_json::Error> {
    from_slice(text.as_bytes())
}

/// A value from the bytes of JSON text.
///
/// # Errors
/// As [`from_str`], and if they are not UTF-8.
pub fn from_slice(bytes: &[u8]) -> Result<Value, serde_json::Error> {
    from_slice_with(bytes, Value::Str)
}

/// Reads like [`from_slice`], but `fraction` makes the values of numbers that are not 64-bit
/// integers, from their canonical text.
///
/// # Errors
/// As [`from_slice`].
pub fn from_slice_with(
    bytes: &[u8],
    fraction: fn(String) -> Value,
) -> Result<Value, serde_json::Error> {
    let mut parser = Parser::new(bytes);
    parser.fraction = fraction;
    let value = parser.value().and_then(|value| parser.end().map(|()| value));
    value.map_err(|failure| failure.explain(bytes).unwrap_or_else(de::Error::custom))
}

/// The value of a decimal number such as `-1.50` or `1e3`, as in JSON. `None` for other text.
pub fn number(text: &str) -> Option<Value> {
    number::decimal(text)
}
