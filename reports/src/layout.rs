//! Containers that sections, figures and plots share.

use maud::{Html, html};

/// Content wider than a phone: it scrolls separately, by touch and by keyboard.
pub(crate) fn scroller(label: &str, content: &Html) -> Html {
    html! { div .scroller tabindex="0" role="group" aria-label=(label) { (content) } }
}

/// A table of names and values.
pub(crate) fn pairs(rows: &[(String, String)]) -> Html {
    html! {
        dl .pairs {
            @for (name, value) in rows {
                div { dt { (name) } dd { (value) } }
            }
        }
    }
}

/// An inert text whose pairs of backticks mark code.
pub(crate) fn with_code(text: &str) -> Html {
    let is_paired = text.matches('`').count().is_multiple_of(2);
    html! {
        @for (at, part) in text.split(|c| c == '`' && is_paired).enumerate() {
            @if at % 2 == 1 { code { (part) } } @else { (part) }
        }
    }
}
