//! The log: the output of all nodes, their starts and ends, and the faults, in the order of time.

use danso_record::notes::NodeNote;
use danso_record::{Record, inert};
use danso_vocab::Time;
use danso_vocab::words::counted;
use maud::{Html, html};

/// The most faults, and the most events of nodes.
const MAX_EVENTS: usize = 500;
const MAX_LINE_CHARS: usize = 400;
/// The most bytes of a log without times.
const MAX_TAIL_BYTES: usize = 64 << 10;

struct Entry {
    time: Time,
    source: String,
    text: String,
    /// Whether it is from danso, and not from a node.
    is_event: bool,
}

fn entries(record: &Record<'_>) -> Vec<Entry> {
    let names = record.names();
    let mut entries = Vec::new();
    let mut add_event =
        |time, source, text| entries.push(Entry { time, source, text, is_event: true });
    let is_explained =
        |id: u32| record.judgement.explanations.iter().any(|it| it.faults.contains(&id));
    for (_, fault) in record
        .windows
        .iter()
        .enumerate()
        .filter(|(at, it)| *at < MAX_EVENTS || is_explained(it.id.0))
    {
        add_event(fault.start, "fault".to_owned(), format!("{} begins", fault.label()));
        if fault.healed {
            add_event(fault.stop, "fault".to_owned(), format!("{} has healed", fault.label()));
        }
    }
    for event in record.timeline.nodes.events.iter().take(MAX_EVENTS) {
        let text = match event.what {
            NodeNote::Up => "starts".to_owned(),
            NodeNote::Down(how) => format!("is ended by danso: {how}"),
            NodeNote::Crashed(exit) | NodeNote::Exited(exit) | NodeNote::StartedTooEarly(exit) => {
                format!("ends with {}", exit.status)
            }
            _ => continue,
        };
        add_event(event.time, names.join(event.nodes, " "), text);
    }
    entries.extend(record.log().into_iter().map(|(node, it)| Entry {
        time: it.time,
        source: names.name(node),
        text: it.without_time().to_owned(),
        is_event: false,
    }));
    entries.sort_by_key(|entry| entry.time);
    entries
}

pub(crate) fn render(record: &Record<'_>) -> Option<Html> {
    let entries = entries(record);
    if entries.is_empty() && record.logs.is_empty() {
        return None;
    }
    let omitted: usize = record.logs.iter().map(|log| log.omitted).sum();
    Some(html! {
        div #merged-log {
            // The page's script makes it visible.
            input type="search" aria-label="Filter the log" placeholder="Filter the log: n2 leader -heartbeat" hidden;
            ol tabindex="0" aria-label="Log" {
                @for Entry { time, source, text, is_event } in &entries {
                    li class=[is_event.then_some("event")] data-time=(time.0) {
                        time { (time) } " " b { (source) } " " (inert::clip(text, MAX_LINE_CHARS))
                    }
                }
            }
            @if omitted > 0 {
                small { "Without " (counted(omitted, "line")) " further from the anomalies, faults and starts. The run folder has all." }
            }
        }
        @if record.timeline.nodes.events.len().max(record.windows.len()) > MAX_EVENTS {
            p .none { "Only the first " (MAX_EVENTS) " faults and events of nodes are listed." }
        }
        @if record.logs.iter().any(|log| log.own_clock && log.around.is_some()) {
            p .none { "The times of the lines are their timestamps, which come from the node's own clock." }
        }
        @for log in record.logs.iter().filter(|log| log.around.is_none() && !log.tail.trim().is_empty()) {
            h3 { "The last lines in " (inert::clip(&log.name, 60)) " of " (record.names().name(log.node)) ", whose times are unknown" }
            pre .tail tabindex="0" { (inert::block(&log.tail, MAX_TAIL_BYTES)) }
        }
    })
}
