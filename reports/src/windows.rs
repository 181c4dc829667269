//! The periods in which faults were active: the background of every plot over time.

use danso_vocab::event::note;
use danso_vocab::point::POINT_MISSED;
use danso_vocab::{FaultId, NodeId, Time};

use crate::{NodeNames, Record, inert};

/// The period in which a fault was active.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Window {
    pub(crate) id: FaultId,
    pub(crate) kind: String,
    pub(crate) nodes: Vec<NodeId>,
    pub(crate) names: NodeNames,
    pub(crate) start: Time,
    /// The end of the run if it was never healed.
    pub(crate) stop: Time,
    pub(crate) healed: bool,
}

impl Window {
    /// `F0 partition n1 n2`.
    pub(crate) fn label(&self) -> String {
        format!("{} {}", self.short(), self.names.join(&self.nodes, " ")).trim_end().to_owned()
    }

    /// `F0 partition`.
    pub(crate) fn short(&self) -> String {
        format!("{} {}", self.id, inert::brief(&self.kind, 24))
    }
}

/// Nodes as a line: `n1 n2`, or `db/n1 web/n2`.
pub(crate) fn nodes(record: &Record<'_>, nodes: &[NodeId]) -> String {
    record.names().join(nodes, " ")
}

/// All windows of a record, by start. They come from the results; if these contain no faults (an
/// interrupted run, a bare history), from the notes in the history.
pub(crate) fn all(record: &Record<'_>) -> Vec<Window> {
    let end = record.history.end();
    let mut windows: Vec<Window> = record
        .results
        .faults
        .iter()
        .filter_map(|fault| {
            let start = fault.start?;
            Some(Window {
                id: fault.id,
                kind: fault.kind.to_string(),
                nodes: fault.nodes.clone(),
                names: record.names(),
                start,
                stop: fault.stop.unwrap_or(end).max(start),
                healed: fault.stop.is_some(),
            })
        })
        .collect();
    if record.results.faults.is_empty() {
        windows = from_notes(record, end);
    }
    windows.sort_by_key(|w| (w.start, w.id));
    windows
}

/// Notes that may name a fault but do not mark its start.
const NO_INJECTION: [&str; 10] = [
    note::HEAL,
    note::FAULT_FAILED,
    note::NODE_UP,
    note::NODE_CRASHED,
    note::NODE_DOWN,
    note::NODE_PAUSED,
    note::NODE_RESUMED,
    note::LEADER,
    note::CLOCK_OFFSET,
    POINT_MISSED,
];

fn from_notes(record: &Record<'_>, end: Time) -> Vec<Window> {
    let mut windows = Vec::<Window>::new();
    for (_, time, what) in record.history.notes() {
        let Some(id) = what.fault else { continue };
        let open = windows.iter_mut().find(|w| w.id == id);
        match (&*what.f, open) {
            (note::HEAL, Some(window)) if !window.healed => {
                window.stop = time.max(window.start);
                window.healed = true;
            }
            (f, _) if NO_INJECTION.contains(&f) => {}
            (_, Some(_)) => {}
            (kind, None) => windows.push(Window {
                id,
                kind: kind.to_owned(),
                nodes: what.nodes.clone(),
                names: record.names(),
                start: time,
                stop: end.max(time),
                healed: false,
            }),
        }
    }
    windows
}

/// Assigns windows to rows so that those in one row do not overlap; at most `max` rows, the last
/// of which may have overlaps.
pub(crate) fn rows(windows: &[Window], max: usize) -> Vec<usize> {
    let mut ends = Vec::<Time>::new();
    let mut rows = Vec::new();
    for window in windows {
        let free = ends.iter().position(|end| *end <= window.start);
        let row = match free {
            Some(row) => row,
            None if ends.len() < max.max(1) => {
                ends.push(Time::ZERO);
                ends.len() - 1
            }
            None => ends.len() - 1,
        };
        ends[row] = ends[row].max(window.stop);
        rows.push(row);
    }
    rows
}

#[cfg(test)]
mod tests {
    use danso_vocab::{Event, History, Note, Results};

    use super::*;

    #[test]
    fn notes_tell_what_results_do_not() {
        let note = |f: &'static str, id| Event::Note(Note::new(f, ()).fault(FaultId(id)));
        let history = History::from_events([
            (Time(5), note("kill", 0)),
            (Time(7), note("partition", 1)),
            (Time(9), note(note::HEAL, 0)),
            (Time(20), Event::Note(Note::new(note::PHASE, "end"))),
        ])
        .unwrap();
        let results = Results::default();
        let record =
            Record { title: "", plan: None, history: &history, results: &results, logs: &[] };
        let windows = all(&record);
        assert_eq!(windows.len(), 2);
        assert_eq!(
            (windows[0].start, windows[0].stop, windows[0].healed),
            (Time(5), Time(9), true)
        );
        assert_eq!((windows[1].stop, windows[1].healed), (Time(20), false));
        assert_eq!(rows(&windows, 4), [0, 1]);
        assert_eq!(rows(&windows, 1), [0, 0]);
    }
}
