//! Arranges the periods of faults, which are the background of every plot over time.

use danso_record::{Record, Window};
use danso_vocab::{NodeId, Time};

/// Nodes as a line: `n1 n2`, or `db/n1 web/n2`.
pub(crate) fn nodes(record: &Record<'_>, nodes: &[NodeId]) -> String {
    record.names().join(nodes, " ")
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
    use danso_record::Judgement;
    use danso_vocab::event::note;
    use danso_vocab::{Event, FaultId, History, Note};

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
        let judgement = Judgement::default();
        let record = Record::new("", None, &history, &judgement);
        let windows = record.windows;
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
