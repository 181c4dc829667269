//! Containers that sections, figures and plots share.

use maud::{Markup, html};

/// Content wider than a phone: it scrolls separately, by touch and by keyboard.
pub(crate) fn scroller(label: &str, content: &Markup) -> Markup {
    html! { div .scroller tabindex="0" role="region" aria-label=(label) { (content) } }
}

/// A table of names and values.
pub(crate) fn pairs(rows: &[(String, String)]) -> Markup {
    html! {
        dl .pairs {
            @for (name, value) in rows {
                div { dt { (name) } dd { (value) } }
            }
        }
    }
}
