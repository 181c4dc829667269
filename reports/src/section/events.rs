//! All events other than operations, in order.

use danso_record::{Record, inert};
use maud::{Html, html};

use crate::layout::scroller;
use crate::windows::nodes;

/// The maximum number of rows; the history has all events.
const MAX_EVENTS: usize = 500;
/// The number of rows above which the list is folded.
const MAX_EXPANDED_EVENTS: usize = 30;

pub(crate) fn render(record: &Record<'_>) -> Option<Html> {
    let events = &record.timeline.listing;
    let total = events.len();
    if total == 0 {
        return None;
    }
    let table = html! {
        table {
            thead { tr { th .num { "index" } th .num { "time" } th { "event" } th { "fault" } th { "nodes" } th { "details" } } }
            tbody {
                @for event in events.iter().take(MAX_EVENTS) {
                    tr {
                        td .num { (event.index) }
                        td .num { (event.time) }
                        th scope="row" { (inert::clip(event.name, 60)) }
                        td { @if let Some(id) = event.fault { (id) } }
                        td { (nodes(record, event.nodes)) }
                        td .prose { @if !event.details.is_nil() { (inert::clip(event.details, 240)) } }
                    }
                }
            }
        }
        @if total > MAX_EVENTS { p .none { "… and " (total - MAX_EVENTS) " more in the history." } }
    };
    let table = scroller("Events", &table);
    Some(match total {
        0..=MAX_EXPANDED_EVENTS => table,
        _ => html! { details { summary { "All " (total) " events" } (table) } },
    })
}
