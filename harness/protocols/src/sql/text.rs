//! Writes tokens as a name, which is the same for all values and for lists of any length.

use std::ops::Range;

use super::tokens::{Kind, Token};

/// The numbers of tokens of a select list that is left out, so that the name has room for the table.
/// ORMs list every column. The upper bound keeps the time for nested queries linear.
const LONG_LIST: Range<usize> = 16..2_000;

/// The text of one statement.
pub(super) fn text(tokens: &[Token<'_>]) -> String {
    let mut out = String::with_capacity(128);
    let mut previous: Option<&Token<'_>> = None;
    let mut depth = 0;
    // The depths of the open lists, of which only the first element is written.
    let mut lists: Vec<List> = Vec::new();
    let mut at = 0;
    while let Some(token) = tokens.get(at) {
        let rest = &tokens[at + 1..];
        at += 1;
        match lists.last() {
            Some(&List::Elements(level)) if level == depth && token.is(",") => {
                at += until_close(rest);
                continue;
            }
            Some(&List::Rows(level)) if level == depth && !token.is("(") => {
                if token.is(",") && rest.first().is_some_and(|next| next.is("(")) {
                    at += 2 + until_close(&rest[1..]);
                    continue;
                }
                lists.pop();
            }
            _ => {}
        }
        depth += token.nesting();
        lists.pop_if(|list| matches!(list, List::Elements(at) | List::Rows(at) if *at > depth));
        if token.is("VALUES") && rest.first().is_some_and(|next| next.is("(")) {
            lists.push(List::Rows(depth));
        } else if token.nesting() > 0
            && previous.is_some_and(|previous| previous.is_any(&["IN", "ARRAY"]))
            && rest.iter().take(4).find(|next| next.nesting() <= 0).is_some_and(is_value)
        {
            lists.push(List::Elements(depth));
        }
        if previous.is_some_and(|previous| has_space(previous, token)) {
            out.push(' ');
        }
        // Drivers write NULL for an absent value, in any column of a row.
        let starts_element = previous.is_some_and(|previous| previous.is_any(&["(", "[", ","]));
        match token.kind {
            Kind::Word if starts_element && token.is("NULL") => out.push('?'),
            Kind::Word => push_identifier(&mut out, token.text),
            Kind::Value | Kind::Symbol => out.push_str(token.text),
        }
        if token.is("SELECT")
            && let Some(length) = long_select_list(rest)
        {
            out.push_str(" …");
            at += length;
        }
        previous = Some(token);
    }
    out
}

/// The number of tokens before the `FROM` of this query, if they are many.
fn long_select_list(tokens: &[Token<'_>]) -> Option<usize> {
    let mut depth = 0;
    let end = tokens.iter().take(LONG_LIST.end).position(|token| {
        depth += token.nesting();
        depth < 0 || depth == 0 && token.is_any(&["FROM", "SELECT"])
    })?;
    (tokens[end].is("FROM") && LONG_LIST.contains(&end)).then_some(end)
}

/// A list, with the depth of its commas.
#[derive(Clone, Copy)]
enum List {
    Elements(isize),
    Rows(isize),
}

fn is_value(token: &Token<'_>) -> bool {
    token.kind == Kind::Value || token.is_any(&["NULL", "TRUE", "FALSE"])
}

/// The number of tokens before the one that closes the current parenthesis or bracket.
fn until_close(tokens: &[Token<'_>]) -> usize {
    let mut depth = 0;
    let is_inside = |token: &&Token<'_>| {
        depth += token.nesting();
        depth >= 0
    };
    tokens.iter().take_while(is_inside).count()
}

fn has_space(previous: &Token<'_>, token: &Token<'_>) -> bool {
    match (previous.text, token.text) {
        ("(" | "[" | "." | "::", _) | (_, ")" | "]" | "," | "." | "::" | "[") => false,
        (_, "(") if previous.kind == Kind::Word => token.is_spaced,
        _ => true,
    }
}

/// Appends `text` with `#` for the parts that look generated, as in `tmp_8231`, but not `sha256`.
pub(super) fn push_identifier(out: &mut String, text: &str) {
    if text.bytes().all(|byte| byte.is_ascii_alphabetic() || byte == b'_') {
        return out.push_str(text);
    }
    for piece in text.split_inclusive(|c: char| !c.is_alphanumeric()) {
        let part = piece.trim_end_matches(|c: char| !c.is_alphanumeric());
        let digits = part.bytes().filter(u8::is_ascii_digit).count();
        let is_hex = part.len() >= 4 && part.bytes().all(|byte| byte.is_ascii_hexdigit());
        let is_generated = digits >= 4 || digits > 0 && (digits == part.len() || is_hex);
        out.push_str(if is_generated { "#" } else { part });
        let is_unprintable = |c: char| c.is_control() || c.is_whitespace() && c != ' ';
        out.extend(piece[part.len()..].chars().map(|c| if is_unprintable(c) { '?' } else { c }));
    }
}
