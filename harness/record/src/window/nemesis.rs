//! The faults in the history of another tool, by the names that Jepsen's nemeses give their operations.

use danso_vocab::{FaultId, Time};

use super::Window;
use crate::node_names::NodeNames;
use crate::timeline::ListedEvent;
use crate::{fault_kind, inert};

/// The most faults that are in force at once. Histories without events that end faults have more.
const MAX_OPEN: usize = 16;

/// What an operation of a nemesis does.
enum Change<'n> {
    Begins(&'n str),
    /// It ends the faults that have this text in their kind.
    Ends(&'n str),
    Nothing,
}

/// `start` restarts the nodes if the history has kills, and otherwise begins a fault without a name.
fn change(name: &str, has_kills: bool) -> Change<'_> {
    match name.split_once(['-', '_']).unwrap_or((name, "")) {
        ("start" | "restart", "" | "node" | "nodes" | "all") if has_kills => {
            Change::Ends(fault_kind::KILL)
        }
        ("start", "") => Change::Begins("nemesis"),
        ("start", kind) => Change::Begins(kind),
        ("resume", _) => Change::Ends(fault_kind::PAUSE),
        ("stop" | "heal" | "reset" | "recover" | "end", kind) => Change::Ends(kind),
        ("check", _) => Change::Nothing,
        _ => Change::Begins(name),
    }
}

/// The faults of a history that ends at `end`. A nemesis usually records the invocation of an operation
/// and its completion, so a fault lasts from the first event of its beginning to the last of its end.
pub(crate) fn from_nemesis(events: &[ListedEvent<'_>], end: Time) -> Vec<Window> {
    let has_kills = events.iter().any(|event| event.name.starts_with("kill"));
    let (mut windows, mut open) = (Vec::<Window>::new(), Vec::<usize>::new());
    for operation in events.chunk_by(|a, b| a.name == b.name).flat_map(|same| same.chunks(2)) {
        let (first, last) = (&operation[0], &operation[operation.len() - 1]);
        match change(first.name, has_kills) {
            Change::Begins(kind) if first.what.is_none() => {
                open.drain(..open.len().saturating_sub(MAX_OPEN));
                open.push(windows.len());
                windows.push(Window {
                    id: FaultId(windows.len() as u32),
                    kind: kind.to_owned(),
                    nodes: last.nodes.to_vec(),
                    names: NodeNames::default(),
                    start: first.time,
                    stop: end.max(first.time),
                    healed: false,
                    had_no_effect: false,
                    remark: if last.details.is_nil() {
                        String::new()
                    } else {
                        inert::brief(last.details, 60)
                    },
                });
            }
            Change::Ends(kind) => open.retain(|position| {
                let fault = &mut windows[*position];
                if fault.kind.contains(kind) {
                    (fault.stop, fault.healed) = (last.time.max(fault.start), true);
                }
                !fault.healed
            }),
            Change::Begins(_) | Change::Nothing => {}
        }
    }
    windows
}

#[cfg(test)]
mod tests {
    use danso_vocab::{Event, History, Note};

    use super::*;
    use crate::timeline::Timeline;

    #[test]
    fn each_fault_ends_with_its_own_event() {
        for (names, faults) in [
            ("start start stop stop", "nemesis 0 3"),
            (
                "start-partition kill pause start resume stop-partition",
                "partition 0 5, kill 1 3, pause 2 4",
            ),
            ("bump-clock check-offsets reset-clock partition", "bump-clock 0 2, partition 3 9"),
            ("partition promote heal", "partition 0 2, promote 1 2"),
        ] {
            let notes = names.split(' ').map(|name| Event::Note(Note::new(name, ())));
            let history = History::from_events((0..).map(Time).zip(notes)).unwrap();
            let windows = from_nemesis(&Timeline::new(&history).listing, Time(9));
            let words =
                windows.iter().map(|it| format!("{} {} {}", it.kind, it.start.0, it.stop.0));
            assert_eq!(words.collect::<Vec<_>>().join(", "), faults);
        }
    }
}
