//! The fast path for one JSON object. It supports the notation of almost all events and returns
//! whether it succeeded; the slow path reads the rest.
//!
//! serde_json is not used, because this reads into reused tokens without allocating, and keeps the
//! digits of numbers.

use danso_vocab::reading::{Token, push};

use crate::digits::{integer, unquoted};
use crate::history::row::{Field, Row};
use crate::int_list;
use crate::quota;

/// Lists nested deeper take the slow path.
const MAX_DEPTH: u32 = 16;

/// Reads an event. Returns false if the fast path does not support it; then the content of `row` is
/// unspecified.
#[inline]
pub(super) fn object<'a>(text: &'a str, row: &mut Row<'a>) -> bool {
    row.clear();
    more(text, row)
}

/// Reads an event into a row without fields, and leaves the tokens of earlier ones in place.
#[inline]
pub(super) fn more<'a>(text: &'a str, row: &mut Row<'a>) -> bool {
    // Every value takes two bytes, so this text cannot have too many. The slow path counts them.
    text.len() <= 2 * quota::MAX_VALUES
        && Scan { text, bytes: text.as_bytes(), at: 0 }.object(row).is_some()
}

struct Scan<'a> {
    text: &'a str,
    bytes: &'a [u8],
    at: usize,
}

impl<'a> Scan<'a> {
    #[inline]
    fn object(&mut self, row: &mut Row<'a>) -> Option<()> {
        self.expect(b'{')?;
        for place in 0.. {
            let start = row.tokens.len();
            let field = self.field(row, place)?;
            self.value(&mut row.tokens, 0)?;
            match field {
                Some(field) if !row.set(field, start) => return None,
                Some(_) => {}
                None => row.add_other(start),
            }
            match self.next()? {
                b',' => {}
                b'}' => break,
                _ => return None,
            }
        }
        self.bytes[self.at..]
            .iter()
            .all(|b| matches!(b, b' ' | b'\t' | b'\n' | b'\r'))
            .then_some(())
    }

    /// The name of the field at this place, and its colon. An unknown name becomes a token.
    #[inline]
    fn field(&mut self, row: &mut Row<'a>, place: usize) -> Option<Option<Field>> {
        if self.bytes.get(self.at) == Some(&b' ') {
            self.at += 1;
        }
        if let Some(&Some(likely)) = row.habit.get(place)
            && let Some(len) = likely.json_key().find_at_start(&self.bytes[self.at..])
        {
            self.at += len;
            return Some(Some(likely));
        }
        self.other_field(row, place)
    }

    /// Reads the name of a field at a place where the previous event has another one.
    #[cold]
    fn other_field(&mut self, row: &mut Row<'a>, place: usize) -> Option<Option<Field>> {
        self.expect(b'"')?;
        let name = self.string()?;
        let field = Field::from_name(name.as_bytes());
        if field.is_none() {
            row.tokens.push(Token::Str(name));
        }
        self.expect(b':')?;
        if let Some(habit) = row.habit.get_mut(place) {
            *habit = field;
        }
        Some(field)
    }

    /// The next byte that is not a blank, consumed.
    #[inline]
    fn next(&mut self) -> Option<u8> {
        loop {
            let byte = *self.bytes.get(self.at)?;
            self.at += 1;
            if !matches!(byte, b' ' | b'\t' | b'\n' | b'\r') {
                return Some(byte);
            }
        }
    }

    #[inline]
    fn expect(&mut self, byte: u8) -> Option<()> {
        (self.next()? == byte).then_some(())
    }

    /// Text without escapes, after its opening quote.
    #[inline(always)]
    fn string(&mut self) -> Option<&'a str> {
        let rest = &self.bytes[self.at..];
        // Most words are short.
        let short = rest.first_chunk().map(|word| unquoted(u64::from_le_bytes(*word)));
        let end = match short {
            Some(end @ 0..8) => end,
            _ => rest.iter().position(|b| matches!(b, b'"' | b'\\' | 0..0x20))?,
        };
        let text = self.text.get(self.at..self.at + end)?;
        self.at += end + 1;
        (rest[end] == b'"').then_some(text)
    }

    #[inline(always)]
    fn value(&mut self, out: &mut Vec<Token<'a>>, depth: u32) -> Option<()> {
        match self.next()? {
            b'"' => {
                let text = self.string()?;
                push(out, || Token::Str(text));
            }
            first @ (b'-' | b'0'..=b'9') => {
                let negative = first == b'-';
                self.at -= usize::from(!negative);
                let int = self.digits()?;
                // Minus zero is a float.
                (int != 0 || !negative).then_some(())?;
                push(out, || Token::Int(if negative { -int } else { int }));
            }
            b'n' => self.literal(b"ull").then(|| push(out, || Token::Nil))?,
            b't' => self.literal(b"rue").then(|| out.push(Token::Bool(true)))?,
            b'f' => self.literal(b"alse").then(|| out.push(Token::Bool(false)))?,
            b'[' if depth < MAX_DEPTH => return self.list(out, depth),
            _ => return None,
        }
        Some(())
    }

    fn list(&mut self, out: &mut Vec<Token<'a>>, depth: u32) -> Option<()> {
        if let Some((text, len)) = int_list::list(&self.text[self.at..], b',', b']') {
            out.push(Token::Ints { text, len });
            self.at += text.len() + 1;
            return Some(());
        }
        let head = out.len();
        push(out, || Token::Nil);
        let (mut len, ended) = self.integers(out);
        if !ended && (len > 0 || self.next()? != b']') {
            self.at -= usize::from(len == 0);
            loop {
                self.value(out, depth + 1)?;
                len += 1;
                match self.next()? {
                    b',' => {}
                    b']' => break,
                    _ => return None,
                }
            }
        }
        let span = (out.len() - head - 1) as u32;
        out[head] = Token::List { len, span };
        Some(())
    }

    /// Reads the integers that a list begins with. Returns their number and whether the list ends
    /// after them. Most lists contain nothing else and no spaces.
    #[inline]
    fn integers(&mut self, out: &mut Vec<Token<'a>>) -> (u32, bool) {
        let mut count = 0;
        loop {
            let rest = &self.bytes[self.at..];
            let Some((int, len)) = integer(rest) else { return (count, false) };
            let ended = match rest.get(len) {
                Some(b',') => false,
                Some(b']') => true,
                _ => return (count, false),
            };
            push(out, || Token::Int(int));
            count += 1;
            self.at += len + 1;
            if ended {
                return (count, true);
            }
        }
    }

    #[inline]
    fn literal<const N: usize>(&mut self, rest: &[u8; N]) -> bool {
        self.at += N;
        self.bytes[self.at - N..].first_chunk() == Some(rest)
    }

    /// A number of up to 18 digits, with no leading zero, sign, fraction or exponent.
    #[inline(always)]
    fn digits(&mut self) -> Option<i64> {
        let rest = &self.bytes[self.at..];
        let (int, len) = integer(rest)?;
        if let Some(b'.' | b'e' | b'E') = rest.get(len) {
            return None;
        }
        self.at += len;
        Some(int)
    }
}
