//! All events other than operations, in order.

use danso_vocab::event::note;
use danso_vocab::point::POINTS;
use danso_vocab::scenario::Scenario;
use maud::{Markup, html};

use crate::layout::scroller;
use crate::windows::nodes;
use crate::{Record, inert};

/// The maximum number of rows; the history has all events.
const MAX_EVENTS: usize = 500;
/// The number of rows above which the list is folded.
const MAX_EXPANDED_EVENTS: usize = 30;

pub(crate) fn render(record: &Record<'_>) -> Option<Markup> {
    // Clock readings are shown as a plot and points as a table, not in this list.
    let is_listed = |name: &str| ![note::CLOCK_OFFSET, POINTS, Scenario::NOTE].contains(&name);
    let events = || record.history.notes().filter(move |(_, _, n)| is_listed(&n.f));
    let total = events().count();
    if total == 0 {
        return None;
    }
    let table = html! {
        table {
            thead { tr { th .num { "index" } th .num { "time" } th { "event" } th { "fault" } th { "nodes" } th { "details" } } }
            tbody {
                @for (index, time, note) in events().take(MAX_EVENTS) {
                    tr {
                        td .num { (index) }
                        td .num { (time) }
                        th scope="row" { (inert::clip(&note.f, 60)) }
                        td { @if let Some(id) = note.fault { (id) } }
                        td { (nodes(record, &note.nodes)) }
                        td .prose { @if !note.value.is_nil() { (inert::clip(&note.value, 240)) } }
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
