//! Whether all databases split a statement into the same tokens.

use super::tokens::{Dialect, Kind, scan};

/// Whether all databases agree with the default [`Dialect`] on where the tokens of `sql` end.
pub(super) fn is_portable(sql: &str) -> bool {
    let mut rest = sql;
    while !rest.is_empty() {
        let (kind, length) = scan(rest.as_bytes(), Dialect::default());
        let Some((text, after)) = rest.split_at_checked(length) else { return false };
        if !is_portable_token(kind, text, after) {
            return false;
        }
        rest = after;
    }
    true
}

/// Whether a literal or a parameter is written with digits.
pub(super) fn is_number(text: &str) -> bool {
    let digits = text.strip_prefix(['.', '$']).unwrap_or(text);
    digits.starts_with(|c: char| c.is_ascii_digit())
}

/// Whether all databases read `text` as PostgreSQL does, if `after` follows it.
fn is_portable_token(kind: Option<Kind>, text: &str, after: &str) -> bool {
    match kind {
        None => is_portable_space(text, after),
        // MySQL has no strings in dollar signs.
        Some(Kind::Value | Kind::Symbol) if text.starts_with('$') && !is_number(text) => false,
        // `#` begins a comment in MySQL, unless it is one of PostgreSQL's operators for JSON.
        Some(Kind::Symbol) => text.match_indices('#').all(|(at, _)| {
            let next = text[at + 1..].chars().chain(after.chars()).next();
            matches!(next, Some('>' | '-'))
        }),
        // `1.into` is two tokens, and `1a.f` a qualified name.
        Some(Kind::Value) if is_number(text) => {
            !text.contains(['.', '+', '-']) || text.parse::<f64>().is_ok()
        }
        Some(Kind::Value | Kind::Word) => match text.find(['\'', '"', '`']) {
            Some(at) => is_portable_quote(&text[at..]),
            None => text.chars().all(|c| c.is_alphanumeric() || matches!(c, '_' | '$' | '?')),
        },
    }
}

/// As [`is_portable_token`], for whitespace or a comment.
fn is_portable_space(text: &str, after: &str) -> bool {
    if let Some(comment) = text.strip_prefix("--") {
        // MySQL requires the space, and only PostgreSQL ends a line at a lone carriage return.
        let ends_line = after.trim_start_matches('\r').chars().next().is_none_or(|c| c == '\n');
        comment.starts_with([' ', '\t']) && ends_line
    } else if let Some(comment) = text.strip_prefix("/*") {
        // MySQL executes `/*! … */`, and only PostgreSQL nests comments.
        comment.ends_with("*/") && !comment.starts_with(['!', 'M']) && !comment.contains("/*")
    } else {
        text.trim().is_empty()
    }
}

/// Whether a string or a quoted name is closed, and has no backslash, which only some servers take
/// for an escape.
fn is_portable_quote(text: &str) -> bool {
    text.matches(&text[..1]).count().is_multiple_of(2) && !text.contains('\\')
}
