//! Types of keys that several tables have.

use std::fmt;
use std::marker::PhantomData;
use std::time::Duration;

use danso_vocab::Value;
use danso_vocab::codec::json::FromJson;
use danso_vocab::time::parse_duration;
use schemars::JsonSchema;
use serde::de::value::{MapAccessDeserializer, SeqAccessDeserializer};
use serde::de::{Error, IntoDeserializer, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};

/// A duration with its unit, such as `"1m 30s"`.
#[derive(Clone, Copy, Debug, Default, JsonSchema)]
#[schemars(inline)]
#[non_exhaustive]
pub struct TimeSpan(#[schemars(with = "String")] pub Duration);

impl<'de> Deserialize<'de> for TimeSpan {
    fn deserialize<D: Deserializer<'de>>(value: D) -> Result<TimeSpan, D::Error> {
        value.deserialize_str(TimeSpanVisitor)
    }
}

struct TimeSpanVisitor;

impl Visitor<'_> for TimeSpanVisitor {
    type Value = TimeSpan;

    fn expecting(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("a duration: write 30s, 500ms or 1m 30s, in quotes")
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<TimeSpan, E> {
        parse_duration(text).map(TimeSpan).map_err(E::custom)
    }
}

/// A value of any type; nil by default.
#[derive(Clone, Debug, Default, JsonSchema)]
#[schemars(inline)]
#[non_exhaustive]
pub struct AnyValue(#[schemars(with = "serde_json::Value")] pub Value);

impl<'de> Deserialize<'de> for AnyValue {
    fn deserialize<D: Deserializer<'de>>(value: D) -> Result<AnyValue, D::Error> {
        FromJson::deserialize(value).map(|value| AnyValue(value.0))
    }
}

/// A list, whose only item may be written without brackets. Unlike an untagged enum, it keeps the
/// errors of its items. The schema describes only the list.
#[derive(Clone, Debug, JsonSchema)]
#[schemars(inline)]
#[non_exhaustive]
pub struct OneOrMany<T>(pub Vec<T>);

impl<T> Default for OneOrMany<T> {
    fn default() -> OneOrMany<T> {
        OneOrMany(Vec::new())
    }
}

impl<'de, T: Deserialize<'de>> Deserialize<'de> for OneOrMany<T> {
    fn deserialize<D: Deserializer<'de>>(value: D) -> Result<OneOrMany<T>, D::Error> {
        value.deserialize_any(ListVisitor(PhantomData)).map(OneOrMany)
    }
}

struct ListVisitor<T>(PhantomData<T>);

impl<'de, T: Deserialize<'de>> Visitor<'de> for ListVisitor<T> {
    type Value = Vec<T>;

    fn expecting(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("a list")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, items: A) -> Result<Vec<T>, A::Error> {
        Vec::deserialize(SeqAccessDeserializer::new(items))
    }

    fn visit_map<A: MapAccess<'de>>(self, table: A) -> Result<Vec<T>, A::Error> {
        T::deserialize(MapAccessDeserializer::new(table)).map(|only| vec![only])
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<Vec<T>, E> {
        T::deserialize(text.into_deserializer()).map(|only| vec![only])
    }

    fn visit_i64<E: Error>(self, number: i64) -> Result<Vec<T>, E> {
        T::deserialize(number.into_deserializer()).map(|only| vec![only])
    }

    fn visit_bool<E: Error>(self, flag: bool) -> Result<Vec<T>, E> {
        T::deserialize(flag.into_deserializer()).map(|only| vec![only])
    }

    fn visit_unit<E: Error>(self) -> Result<Vec<T>, E> {
        Ok(Vec::new())
    }
}
