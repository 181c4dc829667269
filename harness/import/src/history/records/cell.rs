//! [`Cell`]: the content of one field of a record.

use std::borrow::Cow;

use danso_vocab::codec::json;
use danso_vocab::reading::{Datum, Token, Tokens};

use crate::history::fields::words::is_rounded;

/// The content of a field, not yet parsed.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) enum Cell<'a> {
    /// The record does not have the field.
    #[default]
    Absent,
    /// The field is empty.
    Empty,
    /// A JSON value as written in the file.
    Json(&'a str),
    /// Text without quotes or escapes.
    Text(&'a str),
}

impl<'a> Cell<'a> {
    /// A cell of a table: JSON where it parses, else text; nil if it is empty.
    ///
    /// # Errors
    /// If a spreadsheet has rounded it, or a separator has cut it.
    pub(super) fn from_table(text: &'a str) -> Result<Cell<'a>, String> {
        let text = text.trim();
        match text.as_bytes() {
            [] => return Ok(Cell::Empty),
            b"TRUE" | b"True" => return Ok(Cell::Json("true")),
            b"FALSE" | b"False" => return Ok(Cell::Json("false")),
            [b'[', rest @ ..] | [b'{', rest @ ..] if !matches!(rest, [.., b']' | b'}']) => {
                return Err(format!(
                    "`{}` is a part of a JSON value: put cells that contain separators in quotes",
                    brief(text)
                ));
            }
            _ => {}
        }
        if is_rounded(text) {
            return Err(format!(
                "`{text}` is a rounded number: format the column as a number without decimals, or as text, and export the file again"
            ));
        }
        let json = match text.as_bytes()[0] {
            _ if simple(text).is_some() => true,
            // One that is too large is rejected when it is used.
            b'[' | b'{' => serde_json::from_str::<serde::de::IgnoredAny>(text).is_ok(),
            b'"' => json::from_str(text).is_ok(),
            // `1e5` is more likely a hexadecimal id than a number.
            b'-' | b'0'..=b'9' => {
                let id = text.contains(['e', 'E']) && !text.contains(['.', '-']);
                !id && json::from_str(text).is_ok()
            }
            _ => false,
        };
        Ok(if json { Cell::Json(text) } else { Cell::Text(text) })
    }

    /// Whether it is what Go writes for a field that was not set: `""`, `0` or `false`.
    pub(super) fn is_zero(self) -> bool {
        matches!(self, Cell::Json("\"\"" | "0" | "false"))
    }

    /// Whether it is nil or zero.
    pub(super) fn is_blank(self) -> bool {
        self.is_nil() || self.is_zero()
    }

    /// Whether it is a list or a map.
    pub(super) fn is_compound(self) -> bool {
        matches!(self, Cell::Json(raw) if raw.starts_with(['[', '{']))
    }

    /// Whether there is no value.
    pub(super) fn is_nil(self) -> bool {
        matches!(self, Cell::Absent | Cell::Empty | Cell::Json("null"))
    }

    /// The text, or any other content as text; `None` if the field is empty.
    pub(super) fn text(self) -> Option<Cow<'a, str>> {
        match self {
            _ if self.is_nil() => None,
            Cell::Text(text) => Some(text.into()),
            Cell::Json(raw) => match simple(raw) {
                Some(Token::Str(text)) => Some(text.into()),
                _ if raw.starts_with('"') => serde_json::from_str::<String>(raw)
                    .map_or(Some(raw.into()), |text| Some(text.into())),
                _ => Some(raw.into()),
            },
            Cell::Absent | Cell::Empty => None,
        }
    }

    /// The JSON object in this field.
    pub(super) fn object(self) -> Option<&'a str> {
        match self {
            Cell::Json(raw) if raw.starts_with('{') => Some(raw),
            _ => None,
        }
    }

    /// Passes the value to `take`.
    ///
    /// # Errors
    /// If it is not JSON, or too large.
    pub(super) fn value<T>(self, take: impl FnOnce(Datum<'_, '_>) -> T) -> Result<T, String> {
        let lent = |token| Datum::Lent(Tokens(std::slice::from_ref(token)));
        Ok(match self {
            Cell::Absent | Cell::Empty => take(Datum::Lent(Tokens::NIL)),
            Cell::Text(text) => take(lent(&Token::Str(text))),
            Cell::Json(raw) => match simple(raw) {
                Some(token) => take(lent(&token)),
                None => {
                    let error = |error| danso_vocab::codec::ReadError::json(&error).message;
                    take(Datum::Given(json::from_str(raw).map_err(error)?))
                }
            },
        })
    }
}

/// Values that need no parser.
fn simple(raw: &str) -> Option<Token<'_>> {
    match raw.as_bytes() {
        b"null" => Some(Token::Nil),
        b"true" => Some(Token::Bool(true)),
        b"false" => Some(Token::Bool(false)),
        [b'"', text @ .., b'"'] => text
            .iter()
            .all(|b| !matches!(b, b'"' | b'\\' | 0..0x20))
            .then(|| Token::Str(&raw[1..raw.len() - 1])),
        [b'0'] => Some(Token::Int(0)),
        [b'1'..=b'9', rest @ ..] if rest.len() < 18 && rest.iter().all(u8::is_ascii_digit) => {
            raw.parse().ok().map(Token::Int)
        }
        _ => None,
    }
}

/// The beginning of text that may be long.
pub(super) fn brief(text: &str) -> String {
    const MAX_SHOWN: usize = 60;
    danso_vocab::words::brief(text, MAX_SHOWN)
}

#[cfg(test)]
mod tests {
    use super::*;
    use danso_vocab::Value;

    fn value(text: &str) -> Result<Value, String> {
        Cell::from_table(text)?.value(|datum| datum.value())
    }

    #[test]
    fn cells_are_json_where_they_parse_and_else_text() {
        let cases: [(&str, Value); 17] = [
            ("", Value::Nil),
            ("  ", Value::Nil),
            ("null", Value::Nil),
            ("7", 7.into()),
            ("-7", (-7).into()),
            (" 7 ", 7.into()),
            ("1.0", 1.into()),
            ("1.5", "1.5".into()),
            ("007", "007".into()),
            ("1E5", "1E5".into()),
            ("TRUE", true.into()),
            ("False", false.into()),
            ("false", false.into()),
            ("[1, 2]", [1, 2].into()),
            ("\"7\"", "7".into()),
            ("hello", "hello".into()),
            ("99999999999999999999", "99999999999999999999".into()),
        ];
        for (text, wanted) in cases {
            assert_eq!(value(text), Ok(wanted), "{text}");
        }
        assert!(value("1.23457E+17").unwrap_err().contains("rounded"));
        assert!(value("[1").unwrap_err().contains("quotes"));
    }
}
