//! Removes what differs between the statements that one line of an application sends.

use super::tokens::{Kind, Token};

/// The name of all statements that change a schema. A migration has hundreds, and sends each once.
pub(super) const DDL: &str = "DDL";
/// The maximum number of tokens of a repeated clause. It keeps the time linear.
const MAX_CLAUSE: usize = 128;
/// Keywords that end a branch of a `CASE`, an operand of `OR`, or a row of a `UNION ALL`.
const CLAUSE_ENDS: [&str; 11] =
    ["WHEN", "ELSE", "END", "OR", "UNION", "GROUP", "ORDER", "LIMIT", "FOR", "ON", "RETURNING"];
/// Tokens that continue the name of a type.
const TYPE_PARTS: [&str; 7] = ["(", "[", ".", "PRECISION", "VARYING", "WITH", "WITHOUT"];

/// Whether the text of a statement, or the label of a write, belongs to [`DDL`].
pub(super) fn is_ddl(text: &str) -> bool {
    let verb = text.split(' ').next().unwrap_or_default();
    let verbs = ["CREATE", "ALTER", "DROP", "RENAME", "COMMENT", "GRANT", "REVOKE"];
    verbs.iter().any(|known| verb.eq_ignore_ascii_case(known))
}

/// The same tokens for all values, and for batches of any size.
pub(super) fn generalize<'a>(tokens: &[Token<'a>]) -> Vec<Token<'a>> {
    without_repetitions(&with_plain_values(tokens))
}

fn with_plain_values<'a>(mut tokens: &[Token<'a>]) -> Vec<Token<'a>> {
    let mut out: Vec<Token<'a>> = Vec::with_capacity(tokens.len());
    while let Some(mut token) = tokens.split_off_first().copied() {
        if token.is_any(&["TRUE", "FALSE", "NULL"])
            && !out.last().is_some_and(|last| last.is_any(&["IS", "NOT", "."]))
        {
            (token.kind, token.text) = (Kind::Value, "?");
        }
        // Drivers add a cast to a literal, as in `'…'::date`, but not to the NULL in its place.
        while token.kind == Kind::Value
            && !token.source.starts_with('$')
            && let [cast, _, rest @ ..] = tokens
            && cast.is("::")
            && !rest.first().is_some_and(|next| next.is_any(&TYPE_PARTS))
        {
            tokens = rest;
        }
        // Drivers write an array that has only NULLs as a string.
        if token.is("]")
            && let Some(start) = start_of_array(&out)
        {
            out.truncate(start);
            (token.kind, token.text) = (Kind::Value, "?");
        }
        out.push(token);
    }
    out
}

/// The position of `ARRAY`, if `tokens` end with `(ARRAY[` and values.
fn start_of_array(tokens: &[Token<'_>]) -> Option<usize> {
    let bracket = tokens.iter().rposition(|token| token.kind != Kind::Value && !token.is(","))?;
    let [.., open, word, last] = &tokens[..=bracket] else { return None };
    (open.is("(") && word.is("ARRAY") && last.is("[")).then(|| bracket - 1)
}

/// Leaves out each clause that equals the one before it.
fn without_repetitions<'a>(mut tokens: &[Token<'a>]) -> Vec<Token<'a>> {
    let mut out: Vec<Token<'a>> = Vec::with_capacity(tokens.len());
    while let Some(token) = tokens.first() {
        let length = repetition(&out, tokens).unwrap_or_else(|| {
            out.push(*token);
            1
        });
        tokens = &tokens[length..];
    }
    out
}

/// The length of the clause that starts `rest`, with its separator, if `before` ends with the same.
fn repetition(before: &[Token<'_>], rest: &[Token<'_>]) -> Option<usize> {
    let start = match rest {
        [word, ..] if word.is("WHEN") => 0,
        [word, ..] if word.is("OR") => 1,
        [word, next, ..] if word.is("UNION") && next.is("ALL") => 2,
        _ => return None,
    };
    let mut depth = 0;
    let is_inside = |token: &&Token<'_>| {
        depth += token.nesting();
        depth > 0 || depth == 0 && !token.is_any(&CLAUSE_ENDS)
    };
    let end = 1 + rest[1..].iter().take(MAX_CLAUSE).take_while(is_inside).count();
    let clause = rest.get(start..end)?;
    let previous = &before[before.len().checked_sub(clause.len())?..];
    previous.iter().zip(clause).all(|(a, b)| a.text == b.text).then_some(end)
}
