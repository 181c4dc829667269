//! The rows of a saga and the faults as a table.

use danso_record::{Record, inert};
use danso_vocab::evidence::{RowResult, SagaRow};
use maud::{Html, html};

use super::{Entry, Event, SagaView, class};
use crate::layout::scroller;
use crate::link;

pub(super) fn render(record: &Record<'_>, view: &SagaView, number: usize) -> Html {
    let has = |text: fn(&SagaRow) -> &str| {
        view.entries.iter().filter_map(Entry::row).any(|row| !text(row).is_empty())
    };
    let (has_services, has_amounts) = (has(|row| &row.service), has(|row| &row.amounts));
    let fault = |entry: &Entry, at: usize, verb: &str| {
        let fault = &view.faults[at];
        html! {
            tr .injection {
                th .num scope="row" { (entry.when()) }
                td colspan=(4 + usize::from(has_services) + usize::from(has_amounts)) {
                    (link::span(record, fault.start, fault.stop, fault.label())) " " (verb)
                }
            }
        }
    };
    let row = |entry: &Entry, row: &SagaRow| {
        let (when, stamp) =
            (entry.when(), (!row.time.is_empty()).then(|| inert::clip(&row.time, 40)));
        html! {
            tr .anomaly[entry.is_marked()] {
                th .num scope="row" title=[stamp] { @if when.is_empty() { "–" } @else { (when) } }
                @if has_services { td { (inert::clip(&row.service, 60)) } }
                td .value { (inert::clip(&row.step, 80)) }
                td {
                    @if let Some(class) = class(row.result) { span .key.(class) {} }
                    (row.result.word())
                    @if row.result == RowResult::Failed { small { " may have taken effect" } }
                }
                @if has_amounts { td .value { (inert::clip(&row.amounts, 160)) } }
                td .how { (link::prose(record, &inert::clip(&row.place, 200))) }
                td { b { (inert::clip(&row.problem, 80)) } }
            }
        }
    };
    let table = html! {
        table .ops.saga {
            thead { tr {
                th .num { "time" }
                @if has_services { th { "service" } }
                th { "step" } th { "result" }
                @if has_amounts { th { "amounts" } }
                th { "place" } th { "problem" }
            } }
            tbody {
                @for entry in &view.entries {
                    @match &entry.event {
                        Event::Row(own) => (row(entry, own)),
                        Event::Begins(at) => (fault(entry, *at, "began")),
                        Event::Heals(at) => (fault(entry, *at, "healed")),
                    }
                }
            }
        }
    };
    html! {
        (scroller(&format!("The rows of the saga of anomaly {number}"), &table))
        @if view.is_timed {
            p .none {
                "The services' timestamps are shown as seconds of the run, so a wrong clock shifts them."
                @if !view.faults.is_empty() && view.entries.iter().any(|entry| entry.time.is_none()) {
                    " A row without a time may belong on either side of a fault."
                }
            }
        } @else if !view.faults.is_empty() {
            p .none {
                "The rows have no timestamps within the run, so the faults near the start of the saga are listed last."
            }
        }
    }
}
