//! How a backup processes the messages of the primary.
//!
//! Messages may arrive late and twice. Messages of an earlier view are rejected before they reach
//! this module; messages of the current view never remove what an earlier message of this view has
//! added.

use super::log::{Entry, Log, Position, Store};
use super::message::Record;

/// Either the log matches the primary's up to this index, or entries before the message are
/// missing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum AppendResult {
    Matched(u64),
    Gap,
}

/// Appends entries that follow `prev`. Entries they replace came from a former primary and were not
/// acknowledged.
pub(super) fn append(
    log: &mut Log,
    prev: Position,
    entries: Vec<Entry>,
    records: &mut Vec<Record>,
) -> AppendResult {
    if !log.has(prev) {
        return AppendResult::Gap;
    }
    let matched = prev.index + entries.len() as u64;
    for entry in entries {
        if log.has(entry.at) {
            continue;
        }
        if entry.at.index <= log.store.at.index {
            // The replaced entry was already applied here, which is possible only without `sync`.
            // The registers are therefore wrong, too.
            return AppendResult::Gap;
        }
        records.push(Record::Entry(entry.clone()));
        log.put(entry);
    }
    AppendResult::Matched(matched)
}

/// Replaces the log by the whole state of the primary of view `view`: registers, and the entries
/// after them.
pub(super) fn replace(
    log: &mut Log,
    view: u64,
    store: Store,
    entries: Vec<Entry>,
    records: &mut Vec<Record>,
) -> u64 {
    let end = entries.last().map_or(store.at, |e| e.at);
    // An entry of this view can only have come from this primary, together with all entries before
    // it.
    let stale = log.last().view == view && end.index <= log.last().index;
    if stale || log.has(end) {
        return end.index;
    }
    records.push(Record::State(store.clone(), entries.clone()));
    *log = Log::new(store, entries);
    end.index
}

#[cfg(test)]
mod tests {
    use danso_vocab::Value;

    use super::*;
    use crate::kit::register::Action;

    fn entry(view: u64, index: u64) -> Entry {
        let action = Action::Write(Value::Int(index as i64));
        Entry { at: Position { view, index }, key: "k".into(), action }
    }

    #[test]
    fn what_was_never_acknowledged_gives_way() {
        let (mut log, mut records) = (Log::default(), Vec::new());
        let start = Position::default();
        let old = vec![entry(1, 1), entry(1, 2), entry(1, 3)];
        assert_eq!(append(&mut log, start, old.clone(), &mut records), AppendResult::Matched(3));
        log.apply(1);
        // The next primary has only the first two entries.
        let prev = Position { view: 1, index: 2 };
        let new = vec![entry(2, 3)];
        assert_eq!(append(&mut log, prev, new, &mut records), AppendResult::Matched(3));
        assert_eq!((log.last(), records.len()), (Position { view: 2, index: 3 }, 4));
        // Repeating the message changes nothing, and neither does an earlier message that arrives
        // late.
        assert_eq!(
            append(&mut log, start, old[..2].to_vec(), &mut records),
            AppendResult::Matched(2)
        );
        assert_eq!((log.last(), records.len()), (Position { view: 2, index: 3 }, 4));
        let state = replace(&mut log, 2, Store::default(), old[..2].to_vec(), &mut records);
        assert_eq!((state, log.last().index), (2, 3));
        let prev = Position { view: 2, index: 7 };
        assert_eq!(append(&mut log, prev, Vec::new(), &mut records), AppendResult::Gap);
        // The entry is already applied: only the whole state can correct it.
        assert_eq!(append(&mut log, start, vec![entry(3, 1)], &mut records), AppendResult::Gap);
        replace(&mut log, 3, Store::default(), vec![entry(3, 1)], &mut records);
        assert_eq!(log.last(), Position { view: 3, index: 1 });
    }
}
