//! [`Parser`]: JSON text to [`Value`]s. serde_json passes numbers on as floats, which rounds them,
//! and rejects large exponents and unpaired surrogates; here it only decodes escapes and words errors.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt;

use serde::de::{Deserializer, IgnoredAny, Visitor};

use crate::Value;
use crate::codec::number;
use crate::codec::quota::Quota;

/// How deep lists and maps may be nested.
const MAX_DEPTH: u32 = 128;

/// Why parsing stopped at [`Parser::at`].
#[doc(hidden)]
#[derive(Debug)]
pub enum JsonError {
    /// The text is not JSON.
    Syntax,
    /// It is rejected with this message.
    Other(String),
}

impl JsonError {
    /// The error of serde_json for the whole text if it has one, which is more precise; else a message.
    pub fn explain(self, bytes: &[u8]) -> Result<serde_json::Error, String> {
        match self {
            JsonError::Other(message) => Err(message),
            JsonError::Syntax => match serde_json::from_slice::<IgnoredAny>(bytes) {
                Err(error) => Ok(error),
                Ok(_) => Err("this is not JSON".to_owned()),
            },
        }
    }
}

#[doc(hidden)]
pub type Parsed<T> = Result<T, JsonError>;

/// A cursor over JSON.
#[doc(hidden)]
pub struct Parser<'a> {
    bytes: &'a [u8],
    pub at: usize,
    depth: u32,
    quota: Quota,
    /// Whether strings that are not UTF-8 are read with replacement characters.
    pub is_lossy: bool,
    /// Makes a value of the canonical text of a number that is not a 64-bit integer.
    pub(super) fraction: fn(String) -> Value,
}

impl<'a> Parser<'a> {
    pub(super) fn new(bytes: &'a [u8]) -> Self {
        Parser::with_quota(bytes, Quota::new(Quota::MAX_VALUES))
    }

    /// A cursor at the first byte, which reads as many values as `quota` allows.
    pub fn with_quota(bytes: &'a [u8], quota: Quota) -> Self {
        Parser { bytes, at: 0, depth: 0, quota, is_lossy: false, fraction: Value::Str }
    }

    /// Skips white space; returns the next byte.
    pub fn peek(&mut self) -> Option<u8> {
        while let Some(b' ' | b'\t' | b'\n' | b'\r') = self.bytes.get(self.at) {
            self.at += 1;
        }
        self.bytes.get(self.at).copied()
    }

    /// Requires that nothing follows.
    pub fn end(&mut self) -> Parsed<()> {
        self.peek().map_or(Ok(()), |_| Err(JsonError::Syntax))
    }

    /// Reads one value.
    pub fn value(&mut self) -> Parsed<Value> {
        self.quota.take(1).map_err(JsonError::Other)?;
        match self.peek().ok_or(JsonError::Syntax)? {
            b'n' => self.literal(b"null", Value::Nil),
            b't' => self.literal(b"true", Value::Bool(true)),
            b'f' => self.literal(b"false", Value::Bool(false)),
            b'"' => Ok(Value::Str(self.string()?.into_owned())),
            b'[' => {
                let mut list = Vec::new();
                self.elements(b']', &mut |parser| parser.value().map(|value| list.push(value)))?;
                Ok(Value::List(list))
            }
            b'{' => {
                self.quota.take(Quota::MAP_WEIGHT).map_err(JsonError::Other)?;
                let mut map = BTreeMap::new();
                self.entries(|parser, name| {
                    map.insert(name.into_owned(), parser.value()?);
                    Ok(())
                })?;
                Ok(Value::Map(map))
            }
            _ => {
                let text = self.number()?;
                match text.parse().map(Value::Int).ok().or_else(|| number::decimal(text)) {
                    Some(Value::Str(text)) => Ok((self.fraction)(text)),
                    value => value.ok_or(JsonError::Syntax),
                }
            }
        }
    }

    /// Reads the object at the cursor. `each` gets the names, and reads the values.
    pub fn entries(
        &mut self,
        mut each: impl FnMut(&mut Self, Cow<'a, str>) -> Parsed<()>,
    ) -> Parsed<()> {
        self.elements(b'}', &mut |parser| {
            parser.quota.take(1).map_err(JsonError::Other)?;
            let name = parser.string()?;
            parser.expect(b':')?;
            each(parser, name)
        })
    }

    /// Reads elements with `each`, from the opening bracket to `close`.
    fn elements(&mut self, close: u8, each: &mut dyn FnMut(&mut Self) -> Parsed<()>) -> Parsed<()> {
        self.depth += 1;
        if self.depth >= MAX_DEPTH {
            return Err(JsonError::Other(format!(
                "values are nested deeper than {}",
                MAX_DEPTH - 1
            )));
        }
        self.at += 1;
        if self.peek() != Some(close) {
            each(self)?;
            while self.expect(b',').is_ok() {
                each(self)?;
            }
        }
        self.depth -= 1;
        self.expect(close)
    }

    #[inline]
    fn expect(&mut self, byte: u8) -> Parsed<()> {
        if self.peek() != Some(byte) {
            return Err(JsonError::Syntax);
        }
        self.at += 1;
        Ok(())
    }

    fn literal(&mut self, word: &[u8], value: Value) -> Parsed<Value> {
        if !self.bytes[self.at..].starts_with(word) {
            return Err(JsonError::Syntax);
        }
        self.at += word.len();
        Ok(value)
    }

    /// Reads the number at the cursor, as it is written.
    pub fn number(&mut self) -> Parsed<&'a str> {
        let start = self.at;
        self.skip(b"-");
        if !self.skip(b"0") {
            self.digits()?;
        }
        if self.skip(b".") {
            self.digits()?;
        }
        if self.skip(b"eE") {
            self.skip(b"+-");
            self.digits()?;
        }
        std::str::from_utf8(&self.bytes[start..self.at]).map_err(|_| JsonError::Syntax)
    }

    /// Skips the next byte if it is one of these.
    fn skip(&mut self, any: &[u8]) -> bool {
        let found = self.bytes.get(self.at).is_some_and(|byte| any.contains(byte));
        self.at += usize::from(found);
        found
    }

    fn digits(&mut self) -> Parsed<()> {
        let count = self.bytes[self.at..].iter().take_while(|b| b.is_ascii_digit()).count();
        self.at += count;
        if count > 0 { Ok(()) } else { Err(JsonError::Syntax) }
    }

    fn string(&mut self) -> Parsed<Cow<'a, str>> {
        self.expect(b'"')?;
        let (start, mut escaped) = (self.at, false);
        loop {
            let rest = self.bytes.get(self.at..).unwrap_or_default();
            let end = rest.iter().position(|b| matches!(b, b'"' | b'\\' | 0..0x20));
            self.at += end.ok_or(JsonError::Syntax)?;
            match self.bytes[self.at] {
                b'"' => break,
                b'\\' => (self.at, escaped) = (self.at + 2, true),
                _ => return Err(JsonError::Syntax),
            }
        }
        let text = std::str::from_utf8(&self.bytes[start..self.at]);
        self.at += 1;
        match text {
            Ok(text) if !escaped => return Ok(text.into()),
            Err(error) if !self.is_lossy => {
                self.at = start + error.valid_up_to();
                return Err(JsonError::Other("this is not UTF-8: convert the file".to_owned()));
            }
            _ => {}
        }
        let mut quoted = serde_json::Deserializer::from_slice(&self.bytes[start - 1..self.at]);
        quoted.deserialize_bytes(Lossy).map(Cow::Owned).map_err(|_| JsonError::Syntax)
    }
}

/// Reads a string as bytes, which may contain unpaired surrogates, and replaces those.
struct Lossy;

impl Visitor<'_> for Lossy {
    type Value = String;

    fn expecting(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("text")
    }

    fn visit_bytes<E>(self, bytes: &[u8]) -> Result<String, E> {
        Ok(String::from_utf8_lossy(bytes).into_owned())
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::codec::json::{FromJson, from_str, to_string};

    #[test]
    fn any_json_text_is_read() {
        let wanted: [Value; 7] = [
            "1.5".into(),
            2.into(),
            0.into(),
            "18446744073709551616".into(),
            "0.12345678901234567890123".into(),
            "-1e400".into(),
            9_007_199_254_740_993.into(),
        ];
        let text = "[1.50, 2.0, -0, 18446744073709551616, 0.12345678901234567890123, -1E+400,
                     9007199254740993.0]";
        assert_eq!(from_str(text).unwrap(), wanted.into());
        assert!(from_str(r#""a\ud800b""#).unwrap().str().unwrap().starts_with("a\u{fffd}"));
        assert_eq!(from_str(r#""\ud83d\ude00\n""#).unwrap(), "😀\n".into());
    }

    #[test]
    fn limits_are_named() {
        let message = |text: String| from_str(&text).unwrap_err().to_string();
        assert!(message("[".repeat(100_000)).contains("nested deeper"));
        assert!(message(format!("[{}1]", "1,".repeat(Quota::MAX_VALUES))).contains("more than"));
        assert!(message("[1,\n}".to_owned()).contains("line 2 column 1"));
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(4000))]

        #[test]
        fn it_agrees_with_serde_json(
            value in crate::strategies::values(),
            edits in proptest::collection::vec((any::<usize>(), 0..19usize), 0..3),
        ) {
            let mut text: Vec<char> = to_string(&value).chars().collect();
            prop_assert_eq!(from_str(&String::from_iter(&text)).ok(), Some(value));
            for (at, with) in edits {
                let at = at % text.len();
                text[at] = char::from(b"{}[]:,\"\\ 01-+.enu\t\x0c"[with]);
            }
            let text = String::from_iter(text);
            let ours = from_str(&text).ok();
            prop_assert_eq!(ours.is_some(), serde_json::from_str::<IgnoredAny>(&text).is_ok());
            // Floats have 15 exact digits.
            let short = text.split(|c: char| !c.is_ascii_digit()).all(|digits| digits.len() < 3);
            if let (Ok(FromJson(theirs)), true) = (serde_json::from_str(&text), short && !text.contains('e')) {
                prop_assert_eq!(ours, Some(theirs));
            }
        }
    }
}
