//! A deserializer whose error is [`ConfigError`]. Those of `serde_json` and `toml` reduce an error to
//! its message, which names Rust's types and would have to be parsed to suggest a key.

use serde::de::value::{MapAccessDeserializer, StrDeserializer};
use serde::de::{
    DeserializeSeed, Deserializer, Error as _, MapAccess, SeqAccess, Unexpected, Visitor,
};
use serde_json::{Map, Value as Json};

use crate::error::{ConfigError, choice};

type Result<T> = std::result::Result<T, ConfigError>;

/// A value of the tree.
#[derive(Clone, Copy)]
pub(crate) struct Node<'t>(pub(crate) &'t Json);

impl<'t> Node<'t> {
    fn mismatch(self, expected: &str) -> ConfigError {
        let got = match self.0 {
            Json::Null => Unexpected::Unit,
            Json::Bool(flag) => Unexpected::Bool(*flag),
            Json::Number(number) => (number.as_i64().map(Unexpected::Signed))
                .or(number.as_u64().map(Unexpected::Unsigned))
                .unwrap_or(Unexpected::Float(number.as_f64().unwrap_or(f64::NAN))),
            Json::String(text) => Unexpected::Str(text),
            Json::Array(_) => Unexpected::Seq,
            Json::Object(_) => Unexpected::Map,
        };
        ConfigError::invalid_type(got, &expected)
    }

    fn unsigned(self, max: u64) -> Result<u64> {
        self.0.as_u64().filter(|number| *number <= max).ok_or_else(|| {
            let end = if max == u64::MAX { String::new() } else { format!(" to {max}") };
            let expected = format!("a number from 0{end}");
            match self.0.as_i64() {
                Some(got) => ConfigError::invalid_value(Unexpected::Signed(got), &&*expected),
                None => self.mismatch(&expected),
            }
        })
    }

    fn entries(self, fields: &'static [&'static str]) -> Result<Entries<'t>> {
        let table: &Map<_, _> = self.0.as_object().ok_or_else(|| self.mismatch("a table"))?;
        Ok(Entries { rest: table.iter(), fields, current: None })
    }
}

impl<'de> Deserializer<'de> for Node<'_> {
    type Error = ConfigError;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        match self.0 {
            Json::Null => visitor.visit_unit(),
            Json::Bool(flag) => visitor.visit_bool(*flag),
            Json::Number(number) => match (number.as_i64(), number.as_u64()) {
                (Some(number), _) => visitor.visit_i64(number),
                (_, Some(number)) => visitor.visit_u64(number),
                _ => self.deserialize_f64(visitor),
            },
            Json::String(text) => visitor.visit_str(text),
            Json::Array(_) => self.deserialize_seq(visitor),
            Json::Object(_) => self.deserialize_map(visitor),
        }
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        visitor.visit_bool(self.0.as_bool().ok_or_else(|| self.mismatch("true or false"))?)
    }

    fn deserialize_u8<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        visitor.visit_u64(self.unsigned(u8::MAX.into())?)
    }

    fn deserialize_u16<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        visitor.visit_u64(self.unsigned(u16::MAX.into())?)
    }

    fn deserialize_u32<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        visitor.visit_u64(self.unsigned(u32::MAX.into())?)
    }

    fn deserialize_u64<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        visitor.visit_u64(self.unsigned(u64::MAX)?)
    }

    fn deserialize_i32<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        self.deserialize_i64(visitor)
    }

    fn deserialize_i64<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        visitor.visit_i64(self.0.as_i64().ok_or_else(|| self.mismatch("an integer"))?)
    }

    fn deserialize_f64<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        visitor.visit_f64(self.0.as_f64().ok_or_else(|| self.mismatch("a number"))?)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        if self.0.is_null() { visitor.visit_none() } else { visitor.visit_some(self) }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, _: &str, visitor: V) -> Result<V::Value> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        let list = self.0.as_array().ok_or_else(|| self.mismatch("a list"))?;
        let mut items = Items { list, read: 0 };
        let value = visitor.visit_seq(&mut items)?;
        if items.read < list.len() {
            return Err(ConfigError::invalid_length(list.len(), &&*items.read.to_string()));
        }
        Ok(value)
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        visitor.visit_map(self.entries(&[])?)
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value> {
        visitor.visit_map(self.entries(fields)?)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value> {
        match self.0 {
            Json::String(word) => visitor.visit_enum(StrDeserializer::new(word)),
            Json::Object(table) if table.len() == 1 => {
                visitor.visit_enum(MapAccessDeserializer::new(self.entries(&[])?))
            }
            _ => Err(self.mismatch(&choice(variants))),
        }
    }

    serde::forward_to_deserialize_any! {
        i8 i16 f32 char str string bytes byte_buf unit unit_struct tuple tuple_struct identifier
        ignored_any
    }
}

/// The items of a list.
struct Items<'t> {
    list: &'t [Json],
    read: usize,
}

impl<'de> SeqAccess<'de> for Items<'_> {
    type Error = ConfigError;

    fn next_element_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>> {
        let position = self.read;
        let Some(item) = self.list.get(position) else { return Ok(None) };
        self.read += 1;
        seed.deserialize(Node(item)).map(Some).map_err(|error| error.at(&position.to_string()))
    }
}

/// The entries of a table.
struct Entries<'t> {
    rest: serde_json::map::Iter<'t>,
    /// The keys that are skipped if they are nil.
    fields: &'static [&'static str],
    current: Option<(&'t String, &'t Json)>,
}

impl<'t> Entries<'t> {
    fn advance(&mut self) -> Option<&'t str> {
        let fields = self.fields;
        self.current = self.rest.find(|(key, it)| !it.is_null() || !fields.contains(&key.as_str()));
        self.current.map(|(key, _)| key.as_str())
    }
}

impl<'de> MapAccess<'de> for Entries<'_> {
    type Error = ConfigError;

    fn next_key_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>> {
        let Some(key) = self.advance() else { return Ok(None) };
        let read = seed.deserialize(StrDeserializer::<ConfigError>::new(key));
        read.map(Some).map_err(|error| error.at(key))
    }

    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value> {
        let (key, value) = self.current.expect("serde reads a key before its value");
        seed.deserialize(Node(value)).map_err(|error| error.at(key))
    }
}
