//! EDN, the notation of Clojure, read form by form without copying.
//!
//! Forms without a counterpart in [`Value`] are converted: keywords, symbols and characters to text
//! (`:ns/x` is `ns/x`), a set to the sorted list of its elements, a tagged literal to the form
//! without its tag, keys of maps to text. A ratio, a decimal or a float becomes an integer if it is
//! exactly one (`1.0E7`, `4/2`, `3N`), and its canonical text otherwise; see
//! `codec/number.rs` of `danso-vocab`.
//!
//! The `edn-*` crates are not used, because a history is read as a stream, in bounded memory, and
//! errors must name their column.

mod number;
mod text;

use std::collections::BTreeMap;

use danso_vocab::Value;
use danso_vocab::reading::{Quota, Token, Tokens, push};

use crate::digits::integer;
use crate::prefix::Prefix;
use crate::{int_list, quota};

/// How deep forms may be nested.
const MAX_DEPTH: u32 = 128;

/// Why no form can be read.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum EdnError {
    /// The bytes end inside the form.
    Incomplete,
    /// The form is malformed.
    Wrong {
        /// The offset.
        at: usize,
        /// What is wrong and how to fix it.
        message: String,
    },
}

type Read<T> = Result<T, EdnError>;

/// A cursor over EDN.
pub(super) struct Edn<'a> {
    text: &'a str,
    bytes: &'a [u8],
    pub(super) at: usize,
    /// Whether no more text follows.
    last: bool,
    depth: u32,
    /// Whether the current form is tagged: objects are printed there in any notation.
    tagged: bool,
    /// The values of the current event.
    pub(super) quota: Quota,
}

impl<'a> Edn<'a> {
    pub(super) fn new(text: &'a str, last: bool) -> Self {
        let quota = quota::new();
        Edn { text, bytes: text.as_bytes(), at: 0, last, depth: 0, tagged: false, quota }
    }

    /// Counts values towards the limit of one event.
    #[inline]
    fn count(&mut self, values: usize) -> Read<()> {
        self.quota.take(values).map_err(|message| EdnError::Wrong { at: self.at, message })
    }

    pub(super) fn wrong<T>(&self, at: usize, message: impl Into<String>) -> Read<T> {
        Err(EdnError::Wrong { at, message: message.into() })
    }

    /// Skips insignificant text: white space, commas, comments, discarded forms. Returns the next
    /// byte, or `None` at the end.
    #[inline(always)]
    pub(super) fn blank(&mut self) -> Read<Option<u8>> {
        while let Some(&byte) = self.bytes.get(self.at) {
            match byte {
                _ if CLASSES[byte as usize] == BLANK => self.at += 1,
                b';' | b'#' => break,
                _ => return Ok(Some(byte)),
            }
        }
        self.blank_or_comment()
    }

    /// Skips a text if it comes next.
    #[inline(always)]
    pub(super) fn skip(&mut self, text: &Prefix) -> bool {
        text.find_at_start(&self.bytes[self.at..]).map(|len| self.at += len).is_some()
    }

    fn blank_or_comment(&mut self) -> Read<Option<u8>> {
        loop {
            let Some(byte) = self.bytes.get(self.at) else {
                return if self.last { Ok(None) } else { Err(EdnError::Incomplete) };
            };
            match CLASSES[*byte as usize] {
                BLANK => self.at += 1,
                _ if *byte == b';' => match memchr::memchr(b'\n', &self.bytes[self.at..]) {
                    Some(end) => self.at += end + 1,
                    None if self.last => self.at = self.bytes.len(),
                    None => return Err(EdnError::Incomplete),
                },
                _ if *byte == b'#' => match self.bytes.get(self.at + 1) {
                    Some(b'_') => {
                        self.at += 2;
                        self.form(&mut Vec::new())?;
                    }
                    None if !self.last => return Err(EdnError::Incomplete),
                    _ => return Ok(Some(*byte)),
                },
                _ => return Ok(Some(*byte)),
            }
        }
    }

    /// Reads one form.
    #[inline(always)]
    pub(super) fn form(&mut self, out: &mut Vec<Token<'a>>) -> Read<()> {
        // Discarded forms nest too, so every form counts.
        if self.depth == MAX_DEPTH {
            return self.wrong(self.at, format!("forms are nested deeper than {MAX_DEPTH}"));
        }
        self.depth += 1;
        self.count(1)?;
        let Some(byte) = self.blank()? else { return Err(EdnError::Incomplete) };
        match byte {
            b'0'..=b'9' | b'+' | b'-' => self.number(out)?,
            b':' => {
                let word = self.word()?;
                let colons = word.bytes().take_while(|byte| *byte == b':').count();
                push(out, || Token::Str(&word[colons..]));
            }
            b'[' => self.list(b']', out)?,
            _ => self.other_form(byte, out)?,
        }
        self.depth -= 1;
        Ok(())
    }

    /// Reads one of the less frequent forms, which begins with this byte.
    fn other_form(&mut self, byte: u8, out: &mut Vec<Token<'a>>) -> Read<()> {
        match byte {
            b'"' => out.push(self.string()?),
            b'(' => self.list(b')', out)?,
            b'{' => out.push(Token::Owned(self.map()?)),
            b'\\' => out.push(self.character()?),
            b'#' => self.tagged(out)?,
            b'^' => {
                self.at += 1;
                self.form(&mut Vec::new())?;
                self.form(out)?;
            }
            b']' | b')' | b'}' => {
                return self.wrong(
                    self.at,
                    format!("`{}` closes nothing: a value is missing before it", byte as char),
                );
            }
            _ => out.push(match self.word()? {
                "nil" => Token::Nil,
                "true" => Token::Bool(true),
                "false" => Token::Bool(false),
                symbol => Token::Str(symbol),
            }),
        }
        Ok(())
    }

    /// The bytes up to the next delimiter.
    #[inline(always)]
    pub(super) fn word(&mut self) -> Read<&'a str> {
        let rest = &self.bytes[self.at..];
        let end = match rest.iter().position(|b| delimits(*b)) {
            Some(end) => end,
            None if self.last => rest.len(),
            None => return Err(EdnError::Incomplete),
        };
        let word = self.slice(self.at, self.at + end);
        if word.is_empty() {
            return self.wrong(self.at, "a value was expected here");
        }
        self.at += end;
        Ok(word)
    }

    /// The text between two places next to ASCII.
    fn slice(&self, from: usize, to: usize) -> &'a str {
        self.text.get(from..to).unwrap_or_default()
    }

    #[inline(always)]
    fn number(&mut self, out: &mut Vec<Token<'a>>) -> Read<()> {
        // Almost all numbers are small integers.
        let rest = &self.bytes[self.at..];
        match integer(rest).filter(|(_, len)| rest.get(*len).is_some_and(|byte| delimits(*byte))) {
            Some((int, len)) => {
                self.at += len;
                push(out, || Token::Int(int));
            }
            None => out.push(self.other_number()?),
        }
        Ok(())
    }

    fn other_number(&mut self) -> Read<Token<'a>> {
        let at = self.at;
        let word = self.word()?;
        match number::read(word) {
            Err(_) if self.tagged => Ok(Token::Str(word)),
            read => read.map_err(|message| EdnError::Wrong { at, message }),
        }
    }

    fn list(&mut self, close: u8, out: &mut Vec<Token<'a>>) -> Read<()> {
        self.at += 1;
        if let Some((text, len)) = int_list::list(&self.text[self.at..], b' ', close) {
            self.count(len as usize)?;
            out.push(Token::Ints { text, len });
            self.at += text.len() + 1;
            return Ok(());
        }
        let head = out.len();
        push(out, || Token::Nil);
        let (mut len, ended) = self.integers(close, out);
        self.count(len as usize)?;
        if !ended {
            self.rest_until(close, |edn| {
                len += 1;
                edn.form(out)
            })?;
        }
        let span = (out.len() - head - 1) as u32;
        out[head] = Token::List { len, span };
        Ok(())
    }

    /// Reads the integers that a list begins with, up to the first one that is not followed by a
    /// space or `close`. Returns their number and whether the list ends after them.
    #[inline]
    fn integers(&mut self, close: u8, out: &mut Vec<Token<'a>>) -> (u32, bool) {
        let mut count = 0;
        while count as usize <= quota::MAX_VALUES {
            let rest = &self.bytes[self.at..];
            let Some((int, len)) = integer(rest) else { return (count, false) };
            let ended = match rest.get(len) {
                Some(b' ') => false,
                Some(byte) if *byte == close => true,
                _ => return (count, false),
            };
            push(out, || Token::Int(int));
            count += 1;
            self.at += len + 1;
            if ended {
                return (count, true);
            }
        }
        (count, false)
    }

    /// Reads elements with `each`, from the opening bracket to `close`.
    fn until(&mut self, close: u8, each: impl FnMut(&mut Self) -> Read<()>) -> Read<()> {
        self.at += 1;
        self.rest_until(close, each)
    }

    /// Reads elements with `each` up to `close`.
    fn rest_until(&mut self, close: u8, mut each: impl FnMut(&mut Self) -> Read<()>) -> Read<()> {
        loop {
            match self.blank()? {
                None => return Err(EdnError::Incomplete),
                Some(byte) if byte == close => {
                    self.at += 1;
                    return Ok(());
                }
                Some(byte @ (b']' | b')' | b'}')) => {
                    return self.wrong(
                        self.at,
                        format!("`{}` stands where `{}` must", byte as char, close as char),
                    );
                }
                Some(_) => each(self)?,
            }
        }
    }

    fn map(&mut self) -> Read<Value> {
        self.count(Quota::MAP_WEIGHT)?;
        let mut map = BTreeMap::new();
        let mut form = Vec::new();
        self.until(b'}', |edn| {
            let at = edn.at;
            form.clear();
            edn.form(&mut form)?;
            let key = match Tokens(&form).value() {
                Value::Str(text) => text,
                other => other.to_string(),
            };
            form.clear();
            edn.form(&mut form)?;
            if map.contains_key(&key) {
                return edn
                    .wrong(at, format!("the key `{key}` is here twice: keys are read as text"));
            }
            map.insert(key, Tokens(&form).value());
            Ok(())
        })?;
        Ok(Value::Map(map))
    }

    /// What follows `#`.
    fn tagged(&mut self, out: &mut Vec<Token<'a>>) -> Read<()> {
        match self.bytes.get(self.at + 1) {
            None => Err(EdnError::Incomplete),
            Some(b'{') => {
                self.at += 1;
                let mut elements = Vec::new();
                let mut form = Vec::new();
                self.until(b'}', |edn| {
                    form.clear();
                    edn.form(&mut form)?;
                    elements.push(Tokens(&form).value());
                    Ok(())
                })?;
                // Equal sets become equal lists, in whatever order they were printed.
                elements.sort();
                elements.dedup();
                out.push(Token::Owned(Value::List(elements)));
                Ok(())
            }
            Some(b'"') => {
                self.at += 1;
                out.push(self.string()?);
                Ok(())
            }
            // Infinity and the like.
            Some(b'#') => {
                out.push(Token::Str(self.word()?));
                Ok(())
            }
            // A variable: `#'ns/name`.
            Some(b'\'') => {
                self.at += 2;
                out.push(Token::Str(self.word()?));
                Ok(())
            }
            Some(b'<') => self.printed(out),
            Some(_) => {
                self.tag()?;
                let outer = std::mem::replace(&mut self.tagged, true);
                let read = self.form(out);
                self.tagged = outer;
                read
            }
        }
    }

    /// Reads an object as old versions of Clojure print it: `#<Atom@5d1a: 3>`.
    fn printed(&mut self, out: &mut Vec<Token<'a>>) -> Read<()> {
        let start = self.at + 1;
        let (mut depth, mut last) = (0u32, b' ');
        for (at, byte) in self.bytes.iter().enumerate().skip(start) {
            match byte {
                b'<' => depth += 1,
                // Not the arrow of a function's name.
                b'>' if !matches!(last, b'-' | b'=') => depth -= 1,
                _ => {}
            }
            last = *byte;
            if depth == 0 {
                self.at = at + 1;
                out.push(Token::Str(self.slice(start, self.at)));
                return Ok(());
            }
        }
        Err(EdnError::Incomplete)
    }

    /// Skips a tag: `#inst`.
    pub(super) fn tag(&mut self) -> Read<()> {
        let at = self.at;
        self.at += 1;
        match self.word() {
            Err(EdnError::Wrong { .. }) => self.wrong(at, "`#` needs a tag after it"),
            other => other.map(drop),
        }
    }
}

/// Part of a word.
const WORD: u8 = 0;
/// White space, or a comma.
const BLANK: u8 = 1;
/// Ends a word and is significant.
const MARK: u8 = 2;

const CLASSES: [u8; 256] = {
    let mut classes = [WORD; 256];
    let (blanks, marks) = (b"\t\n\x0b\x0c\r\x1c\x1d\x1e\x1f ,", b"\";()[]{}");
    let mut i = 0;
    while i < blanks.len() {
        classes[blanks[i] as usize] = BLANK;
        i += 1;
    }
    i = 0;
    while i < marks.len() {
        classes[marks[i] as usize] = MARK;
        i += 1;
    }
    classes
};

/// Whether a byte ends a word.
#[inline]
fn delimits(byte: u8) -> bool {
    CLASSES[byte as usize] != WORD
}

#[cfg(test)]
pub(crate) use tests::print;

#[cfg(test)]
mod tests;
