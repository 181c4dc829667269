//! Splits SQL into tokens, without its comments and the contents of its literals.
//!
//! It uses no crate, because it must accept any statement, even a truncated one, in microseconds.

use memchr::{memchr, memchr2, memmem};

/// The rules that depend on the server.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Dialect {
    /// Whether a backslash escapes the next character in every string.
    pub(crate) backslash_escapes: bool,
    /// Whether double quotes enclose strings instead of identifiers.
    pub(crate) double_quoted_strings: bool,
    /// Whether comments, variables and implicit commits are those of MySQL and MariaDB.
    pub(crate) is_mysql: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    /// A keyword or an identifier, which may be quoted.
    Word,
    /// A literal or a parameter. Its text is `?`.
    Value,
    /// An operator or punctuation.
    Symbol,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Token<'a> {
    pub(super) kind: Kind,
    pub(super) text: &'a str,
    /// The text as it was written, which must not become part of a name.
    pub(super) source: &'a str,
    /// Whether whitespace or a comment precedes it.
    pub(super) is_spaced: bool,
}

impl Token<'_> {
    pub(super) fn is(&self, text: &str) -> bool {
        self.text.eq_ignore_ascii_case(text)
    }

    pub(super) fn is_any(&self, texts: &[&str]) -> bool {
        texts.iter().any(|text| self.is(text))
    }

    /// The change of the depth of parentheses and brackets.
    pub(super) fn nesting(&self) -> isize {
        match self.text {
            "(" | "[" => 1,
            ")" | "]" => -1,
            _ => 0,
        }
    }
}

/// Keywords after which a sign belongs to the number.
const BEFORE_VALUE: [&str; 12] = [
    "SELECT", "WHERE", "AND", "OR", "BETWEEN", "WHEN", "THEN", "ELSE", "LIMIT", "OFFSET", "BY",
    "DEFAULT",
];

/// The character sets that MySQL's drivers write before a string.
const INTRODUCERS: [&str; 5] = ["_binary", "_latin1", "_utf8", "_utf8mb3", "_utf8mb4"];

pub(super) fn tokens(text: &str, dialect: Dialect) -> Vec<Token<'_>> {
    let scan = if dialect.is_mysql { scan_mysql } else { scan };
    let mut tokens = Vec::with_capacity(32);
    let (mut rest, mut is_spaced) = (text, false);
    while !rest.is_empty() {
        let (kind, length) = scan(rest.as_bytes(), dialect);
        // Tokens end next to an ASCII character or at the end, so this always succeeds.
        let (text, after) = rest.split_at_checked(length).unwrap_or(("?", ""));
        match kind {
            Some(Kind::Value) => {
                remove_sign(&mut tokens);
                tokens.pop_if(|last| dialect.is_mysql && last.is_any(&INTRODUCERS));
                tokens.push(Token { kind: Kind::Value, text: "?", source: text, is_spaced });
            }
            Some(kind) => tokens.push(Token { kind, text, source: text, is_spaced }),
            None => {}
        }
        (rest, is_spaced) = (after, kind.is_none());
    }
    tokens
}

fn remove_sign(tokens: &mut Vec<Token<'_>>) {
    if let [.., before, sign] = tokens.as_slice()
        && sign.is("-")
        && (before.kind == Kind::Symbol && before.nesting() >= 0 || before.is_any(&BEFORE_VALUE))
    {
        tokens.pop();
    }
}

/// The kind and the length of the first token; whitespace and comments have no kind.
pub(super) fn scan(bytes: &[u8], dialect: Dialect) -> (Option<Kind>, usize) {
    let value = |length| (Some(Kind::Value), length);
    match bytes {
        [] | [0..=b' ' | 0x7f, ..] => (None, 1),
        [b'-', b'-', ..] => (None, memchr2(b'\n', b'\r', bytes).unwrap_or(bytes.len())),
        [b'/', b'*', ..] => (None, comment(bytes)),
        [b'\'', ..] => value(quoted(bytes, dialect.backslash_escapes)),
        [b'e' | b'E', b'\'', ..] => value(1 + quoted(&bytes[1..], true)),
        [b'b' | b'B' | b'x' | b'X' | b'n' | b'N', b'\'', ..] => {
            value(1 + quoted(&bytes[1..], dialect.backslash_escapes))
        }
        [b'"' | b'`', ..] => (Some(Kind::Word), quoted(bytes, false)),
        [b'0'..=b'9', ..] | [b'.' | b'$', b'0'..=b'9', ..] => value(number(bytes)),
        [b'$', ..] => dollar_quoted(bytes).map_or((Some(Kind::Symbol), 1), value),
        [b'?', ..] => value(1),
        [b':', b':', ..] => (Some(Kind::Symbol), 2),
        [byte, ..] if is_word(*byte) => {
            let length = bytes.iter().take_while(|byte| is_word(**byte) || **byte == b'$').count();
            (Some(Kind::Word), length)
        }
        _ => (Some(Kind::Symbol), operator(bytes)),
    }
}

/// As [`scan`], with the tokens that differ in MySQL.
fn scan_mysql(bytes: &[u8], dialect: Dialect) -> (Option<Kind>, usize) {
    match bytes {
        [b'#', ..] | [b'-', b'-'] | [b'-', b'-', 0..=b' ', ..] => {
            (None, memchr(b'\n', bytes).unwrap_or(bytes.len()))
        }
        [b'-', b'-', ..] => (Some(Kind::Symbol), 1),
        [b'/', b'*', rest @ ..] => {
            (None, memmem::find(rest, b"*/").map_or(bytes.len(), |at| at + 4))
        }
        [b'"', ..] if dialect.double_quoted_strings => {
            (Some(Kind::Value), quoted(bytes, dialect.backslash_escapes))
        }
        [b'@' | b'$' | b'e' | b'E', ..] => {
            let is_part = |byte: &&u8| is_word(**byte) || b"@$".contains(byte);
            (Some(Kind::Word), bytes.iter().take_while(is_part).count())
        }
        [b':', b'=', ..] => (Some(Kind::Symbol), 2),
        _ => match scan(bytes, dialect) {
            (kind @ Some(Kind::Symbol), length) => {
                (kind, memchr2(b'#', b'@', &bytes[..length]).unwrap_or(length))
            }
            other => other,
        },
    }
}

fn is_word(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || byte == b'_' || !byte.is_ascii()
}

/// Comments can be nested.
fn comment(bytes: &[u8]) -> usize {
    let (mut at, mut depth) = (2, 1);
    while depth > 0 && at < bytes.len() {
        (at, depth) = match bytes[at..] {
            [b'/', b'*', ..] => (at + 2, depth + 1),
            [b'*', b'/', ..] => (at + 2, depth - 1),
            _ => (at + 1, depth),
        };
    }
    at
}

fn quoted(bytes: &[u8], backslash_escapes: bool) -> usize {
    let quote = bytes[0];
    let escape = if backslash_escapes { b'\\' } else { quote };
    let mut at = 1;
    while let Some(found) = bytes.get(at..).and_then(|rest| memchr2(quote, escape, rest)) {
        at += found;
        if bytes[at] == quote && bytes.get(at + 1) != Some(&quote) {
            return at + 1;
        }
        at += 2;
    }
    bytes.len()
}

fn dollar_quoted(bytes: &[u8]) -> Option<usize> {
    let end = 1 + bytes[1..].iter().take_while(|byte| is_word(**byte)).count();
    let (tag, rest) = bytes.split_at_checked(end + 1).filter(|(tag, _)| tag.ends_with(b"$"))?;
    Some(memmem::find(rest, tag).map_or(bytes.len(), |at| at + 2 * tag.len()))
}

fn number(bytes: &[u8]) -> usize {
    let continues = |pair: &&[u8]| match pair {
        [b'e' | b'E', b'+' | b'-'] => true,
        _ => pair[1].is_ascii_alphanumeric() || matches!(pair[1], b'.' | b'_'),
    };
    1 + bytes.windows(2).take_while(continues).count()
}

/// A minus ends an operator, because it starts a number or a comment.
fn operator(bytes: &[u8]) -> usize {
    let is_part = |byte: &u8| b"+*<>=~!@#%^&|".contains(byte);
    if bytes[0] != b'-' && !is_part(&bytes[0]) {
        return 1;
    }
    1 + bytes[1..].iter().take_while(|byte| is_part(byte)).count()
}
