//! Links to the large timeline, wherever an operation or a time is mentioned.
//!
//! The page's script handles them; without it they lead to the timeline's section.

use danso_record::Record;
use danso_vocab::{OpId, Time};
use maud::{Html, ToHtml, html};

/// The anchor of the large timeline.
pub(crate) const TIMELINE: &str = "#timeline";

/// Whether the page has a timeline to link to.
pub(crate) fn has_timeline(record: &Record<'_>) -> bool {
    !record.history.is_empty()
}

/// An operation, shown as `content`. Only a known one is a link.
pub(crate) fn op(record: &Record<'_>, id: OpId, content: impl ToHtml) -> Html {
    match record.history.op(id) {
        Some(_) => html! { a href=(TIMELINE) data-op=(id.0) { (content) } },
        None => html! { (content) },
    }
}

/// A span of the run, shown as `content`.
pub(crate) fn span(record: &Record<'_>, from: Time, to: Time, content: impl ToHtml) -> Html {
    if !has_timeline(record) {
        return html! { (content) };
    }
    html! { a href=(TIMELINE) data-from=(from.0) data-to=(to.0) { (content) } }
}

/// A text that refers to operations by their ids, `#812`, and to transactions as `T812`: those become
/// links. The text must already be inert.
pub(crate) fn prose(record: &Record<'_>, text: &str) -> Html {
    html! {
        @for token in tokens(text) {
            @match token {
                Token::Text(words) => (crate::layout::with_code(words)),
                Token::Op(words, id) => (op(record, id, words)),
                // Elsewhere `T1` may be a value, or a step of a saga.
                Token::Transaction(words, id) if is_transaction(record, id) => (op(record, id, words)),
                Token::Transaction(words, _) => (words),
            }
        }
    }
}

fn is_transaction(record: &Record<'_>, id: OpId) -> bool {
    record.history.op(id).is_some_and(|op| op.f() == "txn" || op.arg_micro_ops().is_some())
}

/// A part of a text.
#[derive(Debug, PartialEq, Eq)]
enum Token<'t> {
    Text(&'t str),
    Op(&'t str, OpId),
    Transaction(&'t str, OpId),
}

fn tokens(text: &str) -> Vec<Token<'_>> {
    let mut tokens = Vec::new();
    let mut from = 0;
    let mut is_quoted = false;
    for (at, prefix) in text.match_indices(['#', 'T', '"']) {
        // Text in quotes is a value.
        if prefix == "\"" {
            let backslashes = text[..at].bytes().rev().take_while(|byte| *byte == b'\\').count();
            is_quoted ^= backslashes % 2 == 0;
            continue;
        }
        let digits = text[at + 1..].bytes().take_while(u8::is_ascii_digit).count();
        let to = at + 1 + digits;
        // `a#1` and `#1x` are not ids of operations.
        let alone = !text[..at].ends_with(char::is_alphanumeric)
            && !text[to..].starts_with(char::is_alphanumeric);
        let Ok(id) = text[at + 1..to].parse() else { continue };
        if alone && !is_quoted {
            tokens.push(Token::Text(&text[from..at]));
            let token = if prefix == "T" { Token::Transaction } else { Token::Op };
            tokens.push(token(&text[at..to], OpId(id)));
            from = to;
        }
    }
    tokens.push(Token::Text(&text[from..]));
    tokens.retain(|token| *token != Token::Text(""));
    tokens
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_of_operations_are_distinguished_from_other_text() {
        assert_eq!(
            tokens("read #12, not a#3, #4x or #; #99999999999 (#5)"),
            [
                Token::Text("read "),
                Token::Op("#12", OpId(12)),
                Token::Text(", not a#3, #4x or #; #99999999999 ("),
                Token::Op("#5", OpId(5)),
                Token::Text(")"),
            ]
        );
        assert_eq!(tokens("#7"), [Token::Op("#7", OpId(7))]);
        assert_eq!(tokens(""), []);
        assert_eq!(tokens(r##""#1 \" T2" #3"##)[1..], [Token::Op("#3", OpId(3))]);
        assert_eq!(
            tokens("T5 precedes TXN1 and T11"),
            [
                Token::Transaction("T5", OpId(5)),
                Token::Text(" precedes TXN1 and "),
                Token::Transaction("T11", OpId(11)),
            ]
        );
    }
}
