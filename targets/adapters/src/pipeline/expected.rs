//! [`Expected`]: the operand of a conversion, and its comparison with a response.
//!
//! A mismatch is recorded as `fail`, which claims that nothing happened. So a difference that more
//! likely comes from the test file, such as one of types, is a bad response instead.

use std::mem::discriminant;

use danso_vocab::Value;
use danso_vocab::codec::json;
use danso_vocab::error_code::ErrorCode;
use danso_vocab::words::brief;

use super::{Parse, ReadError, Values, literal};
use crate::template::{Part, Template};

/// The maximum number of characters of a value in a message.
const MAX_SHOWN_CHARS: usize = 60;

/// A value as written in a conversion: JSON or text, with names.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Expected(Template);

impl Expected {
    pub(super) fn new(text: &str, parse: Parse<'_>) -> Result<Expected, String> {
        parse(text).map(Expected)
    }

    /// Whether it is an integer, or depends on names.
    pub(super) fn may_be_int(&self) -> bool {
        let constant = || self.value(&|_| Ok(Value::Nil)).is_ok_and(|value| value.int().is_some());
        self.0.names().next().is_some() || constant()
    }

    /// Its value. A name on its own keeps the type of its value.
    pub(super) fn value(&self, values: Values<'_>) -> Result<Value, ReadError> {
        match self.0.parts.as_slice() {
            [Part::Name(name, filters)] if filters.is_empty() => values(name),
            _ => self.0.fill(None, values).map(|text| literal(&text)),
        }
        .map_err(ReadError::BadResponse)
    }

    /// Fails unless `got` is this value.
    pub(super) fn check(&self, got: &Value, values: Values<'_>) -> Result<(), ReadError> {
        let expected = self.value(values)?;
        if *got == expected || expected.str().is_some_and(|text| is_same_number(text, got)) {
            return Ok(());
        }
        let (shown_expected, shown_got) = (shown(&expected), shown(got));
        if let Some((expected, got)) = different_types(&expected, got) {
            let ((expected_type, step), (got_type, _)) = (type_of(expected), type_of(got));
            return Err(ReadError::BadResponse(format!(
                "expected {}, {expected_type}, but got {}, {got_type}: put `{step}` before the \
                 comparison",
                shown(expected),
                shown(got)
            )));
        }
        if expected.str().zip(got.str()).is_some_and(|(one, other)| one.trim() == other.trim()) {
            return Err(ReadError::BadResponse(format!(
                "expected {shown_expected}, but got {shown_got}, which differs only in white \
                 space: expect it with its quotes"
            )));
        }
        Err(ReadError::Mismatch(
            ErrorCode::Mismatch
                .with(format_args!("expected {shown_expected}, got {shown_got}"))
                .into(),
        ))
    }

    /// Fails if `got` is less than this value.
    pub(super) fn check_at_least(&self, got: i64, values: Values<'_>) -> Result<(), ReadError> {
        match self.value(values)? {
            Value::Int(least) if got >= least => Ok(()),
            Value::Int(least) => Err(ReadError::Mismatch(
                ErrorCode::Mismatch
                    .with(format_args!("expected at least {least}, got {got}"))
                    .into(),
            )),
            other => {
                Err(ReadError::BadResponse(format!("at-least {}: not an integer", shown(&other))))
            }
        }
    }
}

/// Whether `text` is a fraction such as 1.50, and `got` what the conversion `json` makes of it.
fn is_same_number(text: &str, got: &Value) -> bool {
    let is_fraction = text.contains(['.', 'e', 'E']) && text.parse::<f64>().is_ok();
    is_fraction && json::from_str(text).is_ok_and(|number| number == *got)
}

/// The first pair of corresponding parts whose types differ. Nil is a value of every type.
fn different_types<'a>(one: &'a Value, other: &'a Value) -> Option<(&'a Value, &'a Value)> {
    match (one, other) {
        (Value::Nil, _) | (_, Value::Nil) => None,
        (Value::List(one), Value::List(other)) => {
            one.iter().zip(other).find_map(|(one, other)| different_types(one, other))
        }
        (Value::Map(one), Value::Map(other)) => {
            one.iter().find_map(|(name, one)| different_types(one, other.get(name)?))
        }
        _ => (discriminant(one) != discriminant(other)).then_some((one, other)),
    }
}

/// The name of a value's type, and the conversion that leads to it.
fn type_of(value: &Value) -> (&'static str, &'static str) {
    match value {
        Value::Nil => ("nil", "nil"),
        Value::Bool(_) => ("a boolean", "bool"),
        Value::Int(_) => ("an integer", "int"),
        Value::Str(_) => ("a text", "text"),
        Value::List(_) => ("a list", "json"),
        Value::Map(_) => ("a map", "json"),
    }
}

/// The beginning of a value, with quotes around text.
fn shown(value: &Value) -> String {
    let text = if value.is_nil() { "nil".to_owned() } else { json::to_string(value) };
    brief(text, MAX_SHOWN_CHARS)
}
