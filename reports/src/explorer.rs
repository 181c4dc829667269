//! The large timeline: every operation of a run, with zoom and filters.
//!
//! The page's script draws it from data in the page: columns of small numbers and tables of texts
//! ([`data`]). Up to [`MAX_OPS`] operations are all included; of a longer history, the relevant ones
//! and an even sample of the rest ([`choice`]), and the page reports that.

mod choice;
mod column;
mod data;
mod embed;
pub(crate) mod lanes;
mod table;

use danso_record::Record;
use maud::{Html, html};

/// The maximum number of operations in a page.
pub(crate) const MAX_OPS: usize = 200_000;

/// The content for readers without scripts, and the element in which the script draws.
pub(crate) fn render(record: &Record<'_>) -> Option<Html> {
    if record.history.is_empty() {
        return None;
    }
    Some(html! {
        noscript {
            p .none { "Zooming and filtering need JavaScript. The rest of this page works without it." }
        }
        div #explorer {}
    })
}

/// The data for the script, in an element that the data cannot terminate; `None` if there is
/// nothing to draw.
pub(crate) fn data(record: &Record<'_>) -> Option<Html> {
    if record.history.is_empty() {
        return None;
    }
    let json = embed::escape(&data::json(record, MAX_OPS));
    Some(
        html! { script #danso-data type="application/json" { (Html::from_already_escaped(json)) } },
    )
}
