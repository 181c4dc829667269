//! What clients could do while faults were active.

use danso_record::{Record, inert};
use danso_vocab::words::{number, seconds_or_millis};
use maud::{Html, html};

use crate::availability::{AccessStats, Availability, ClientGroup, FaultAvailability, measure};
use crate::label::percent;
use crate::layout::scroller;
use crate::link;

/// The maximum number of faults that are described one by one.
const MAX_FAULTS: usize = 100;

pub(crate) fn render(record: &Record<'_>) -> Option<Html> {
    let measured = measure(record)?;
    let dated = |group: &ClientGroup| group.reads.dated > 0;
    let ages = measured.fault_free.iter().any(dated)
        || measured.kinds.values().any(|kind| dated(&kind.affected) || dated(&kind.others));
    Some(html! {
        p .none {
            "Measured at the clients. A client counts for the node that it contacts first, even if it then \
             tries others. A pause is a period in which clients waited and none got an answer."
            @if ages { " A value is 3 s old if an acknowledged write had replaced it 3 s before the read began." }
        }
        details {
            summary { "Totals by kind of fault" }
            (scroller("Availability by kind of fault", &kinds(&measured)))
        }
        ol .served {
            @for fault in measured.faults.iter().take(MAX_FAULTS) { (one(record, fault)) }
        }
        @if measured.faults.len() > MAX_FAULTS {
            p .none { (measured.faults.len() - MAX_FAULTS) " more faults are included only in the totals." }
        }
    })
}

fn head(first: &Html) -> Html {
    html! {
        thead { tr {
            (first)
            th .num { "reads answered" } th .num { "median" } th .num { "longest pause" } th .num { "oldest value" }
            th .num { "writes answered" } th .num { "median" } th .num { "longest pause" }
        } }
    }
}

fn kinds(measured: &Availability) -> Html {
    html! {
        table {
            (head(&html! { th { "active fault" } th { "clients of" } }))
            tbody {
                @if let Some(group) = &measured.fault_free {
                    tr { th scope="row" { "none" } td { "all nodes" } (cells(group)) }
                }
                @for (name, kind) in &measured.kinds {
                    @let times = if kind.faults > 1 { format!(" × {}", kind.faults) } else { String::new() };
                    @for (whose, group) in [("affected nodes", &kind.affected), ("other nodes", &kind.others)] {
                        @if !group.is_empty() {
                            tr { th scope="row" { (inert::clip(name, 40)) (times) } td { (whose) } (cells(group)) }
                        }
                    }
                }
            }
        }
    }
}

fn one(record: &Record<'_>, fault: &FaultAvailability) -> Html {
    let window = &fault.window;
    let table = html! {
        table {
            (head(&html! { th { "clients of" } }))
            tbody { @for (node, group) in &fault.nodes { tr { th scope="row" { (window.names.name(*node)) } (cells(group)) } } }
        }
    };
    html! {
        li {
            (link::span(record, window.start, window.stop, window.id.to_string())) " " (fault.sentence)
            @if !fault.nodes.is_empty() {
                details {
                    summary { "By node, " (seconds_or_millis(window.stop - window.start)) " from " (window.start) }
                    (scroller(&format!("Availability during {}", window.id), &table))
                }
            }
        }
    }
}

fn cells(group: &ClientGroup) -> Html {
    let share = |access: &AccessStats| match access.total() {
        0 => html! { "–" },
        total => html! { (percent(access.answered, total)) small { " of " (number(total)) } },
    };
    let time = |access: &AccessStats| match access.median {
        Some(median) => seconds_or_millis(median),
        None => "–".to_owned(),
    };
    let pause = |access: &AccessStats| match access.total() {
        0 => "–".to_owned(),
        _ => seconds_or_millis(access.pause),
    };
    let ClientGroup { reads, writes } = group;
    html! {
        td .num { (share(reads)) } td .num { (time(reads)) } td .num { (pause(reads)) }
        td .num {
            @match (reads.dated, reads.stale) {
                (0, _) => "–",
                (_, 0) => "current",
                (_, stale) => { (seconds_or_millis(reads.oldest)) small { " · " (number(stale)) " stale" } }
            }
        }
        td .num { (share(writes)) } td .num { (time(writes)) } td .num { (pause(writes)) }
    }
}
