//! [`Entries`]: the operations of logs and growing sets, and what each read shows.
//!
//! An entry is an element of a set, or an offset of a log. It remains once it was added, so a read that
//! lacks it precedes the operation that adds it. A log has one order: an entry has the same offset in
//! all reads. A read of another order shows what was never written, and no level allows that.
//!
//! If a value was added more than once, or part of a log was never read, it is not always known which
//! operation added an entry. Without a guess, such an entry has no writer: what violates a level
//! then does so in any case. With a guess, each entry has one: a level that holds then does hold.

mod logs;
mod sets;

use danso_checkers_common::brief::malformed;
use danso_checkers_common::index::{OptionIdx, Row, indices};
use danso_checkers_common::index_types;
use danso_checkers_common::limits::CheckError;
use danso_checkers_common::marks;
use danso_checkers_common::objects::{retyped, type_mismatch};
use danso_vocab::{Anomaly, History, Op, Status, Value};
use index_vec::IndexVec;

use super::dependencies::{Cycle, EdgeKinds};
use super::explain::{cycle_anomaly, key_phrase, unwritten_value};
use super::ids::{KeyIdx, OpIdx, ProcessIdx};
use super::object::ObjectKind;

index_types! {
    /// An entry. Those of a log with known offsets have consecutive indices.
    pub(super) struct EntryIdx;
}

/// The offset of a log's entry that follows all those that operations show.
pub(super) const AT_END: u32 = u32::MAX;

/// The operations and entries of all logs or sets of a history; see the [module](self).
pub(super) struct Entries {
    pub(super) ops: IndexVec<OpIdx, EntryOp>,
    pub(super) entries: IndexVec<EntryIdx, Entry>,
    /// The lists of entries that reads show, one after the other.
    shown: Vec<EntryIdx>,
    /// Where the entries of each log begin, and where those of the last one end.
    starts: IndexVec<KeyIdx, EntryIdx>,
    /// The number of logs or sets, and that of processes.
    pub(super) keys: usize,
    pub(super) processes: usize,
    pub(super) is_log: bool,
    /// Why the writers of some entries are not known.
    pub(super) ambiguity: Option<String>,
}

/// An operation that may have taken effect.
#[derive(Clone, Copy, Debug)]
pub(super) struct EntryOp {
    pub(super) row: Row,
    pub(super) process: ProcessIdx,
    pub(super) key: KeyIdx,
    inv: u32,
    res: u32,
    /// The entry that it adds, if it certainly took effect.
    pub(super) adds: OptionIdx<EntryIdx>,
    /// The entries that it shows, as a range of [`Entries::shown`].
    shown: (u32, u32),
    pub(super) lacks: Absent,
}

/// The entries that a read shows to be absent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Absent {
    Nothing,
    /// All elements of the set that it does not show.
    Others,
    /// This element.
    One(EntryIdx),
    /// The entries of a log from this offset on; those [`AT_END`] only if that is certain.
    From {
        offset: u32,
        at_end: bool,
    },
}

/// An element of a set, or an offset of a log.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Entry {
    pub(super) offset: u32,
    /// The operation that added it, if that is known.
    pub(super) writer: OptionIdx<OpIdx>,
    /// In a log: the last entry before it with a known writer.
    pub(super) previous: OptionIdx<EntryIdx>,
}

/// Why there are no [`Entries`].
#[derive(Clone, Debug)]
pub(super) enum EntriesError {
    /// No level allows the history.
    Violated(Box<Anomaly>),
    /// An operation is not understood.
    Undecided(CheckError),
}

impl From<CheckError> for EntriesError {
    fn from(error: CheckError) -> EntriesError {
        EntriesError::Undecided(error)
    }
}

impl EntriesError {
    fn malformed(op: Op<'_>, expected: &str) -> EntriesError {
        malformed(op, expected).into()
    }
}

impl Entries {
    /// The operations of logs or growing sets; see the [module](self) for `guess`.
    ///
    /// # Errors
    /// If a read shows what no operation can have added, or an operation is not understood.
    pub(super) fn new(
        object: ObjectKind,
        history: &History,
        guess: bool,
    ) -> Result<Entries, EntriesError> {
        match object {
            ObjectKind::Log => logs::entries(history, guess),
            _ => sets::entries(history, guess),
        }
    }

    /// The operations with their indices.
    pub(super) fn iter(&self) -> impl Iterator<Item = (OpIdx, &EntryOp)> + Clone {
        indices(self.ops.len()).zip(&self.ops)
    }

    /// The entries that an operation shows. A read of a whole log shows them by offset.
    pub(super) fn shown(&self, read: OpIdx) -> &[EntryIdx] {
        let (from, end) = self.ops[read].shown;
        &self.shown[from as usize..end as usize]
    }

    /// The entries that an operation shows; of a log only the last one, which implies the others.
    pub(super) fn last_shown(&self, read: OpIdx) -> &[EntryIdx] {
        let shown = self.shown(read);
        if self.is_log { &shown[shown.len().saturating_sub(1)..] } else { shown }
    }

    /// The entries of a log that have an offset, in its order.
    fn log(&self, key: KeyIdx) -> impl DoubleEndedIterator<Item = EntryIdx> + Clone + use<> {
        (self.starts[key].raw()..self.starts[key + 1].raw()).map(EntryIdx::from_raw)
    }

    /// The first known operation that added an entry to a log at this offset or later.
    pub(super) fn first_writer_from(&self, key: KeyIdx, offset: u32) -> Option<OpIdx> {
        let log = &self.entries.raw[self.starts[key].index()..self.starts[key + 1].index()];
        log.get(offset as usize..)?.iter().find_map(|entry| entry.writer.get())
    }

    /// The writer of the last entry before this one that has a known writer.
    pub(super) fn previous_writer(&self, entry: EntryIdx) -> Option<OpIdx> {
        self.entries[self.entries[entry].previous.get()?].writer.get()
    }

    /// The last known operation that a read of this entry follows: its writer, or that of an earlier
    /// entry.
    pub(super) fn nearest_writer(&self, entry: EntryIdx) -> Option<OpIdx> {
        self.entries[entry].writer.get().or_else(|| self.previous_writer(entry))
    }

    /// Whether an operation can have added what a read shows.
    fn can_be_seen(&self, add: OpIdx, read: OpIdx) -> bool {
        let (writer, reader) = (&self.ops[add], &self.ops[read]);
        // Operations of a process that only touch have overlapping ranks.
        writer.inv < reader.res && !(writer.process == reader.process && add >= read)
    }

    /// The anomaly of operations that must precede each other.
    pub(super) fn anomaly(&self, name: &'static str, history: &History, cycle: &Cycle) -> Anomaly {
        let op = |at: OpIdx| self.ops[at].row.op(history);
        let verb = if self.is_log { "appended" } else { "added" };
        let update = |at: OpIdx| format!("{verb} {}{}", op(at).arg(), key_phrase("to", op(at)));
        let reason = |from: OpIdx, to: OpIdx, kind| {
            let (a, b) = (op(from).id(), op(to).id());
            match kind {
                EdgeKinds::WR => format!("{a} {}, and {b} saw it", update(from)),
                EdgeKinds::RW if self.ops[to].adds.is_none() => {
                    format!("{a} lacks an entry that {b} saw")
                }
                EdgeKinds::RW => {
                    let value = op(to).arg();
                    format!("{a} did not see {value}, so it precedes {b}, which {}", update(to))
                }
                _ => format!("{a} {} before {b} {verb} {}", update(from), op(to).arg()),
            }
        };
        let mut anomaly = cycle_anomaly(name, cycle, &op, &reason);
        // The last read that lacks an entry is the wrong one, or else the last operation.
        let edges = cycle.iter().zip(cycle.iter().cycle().skip(1));
        let last =
            edges.max_by_key(|((from, kind), _)| (*kind == EdgeKinds::RW, self.ops[*from].res));
        anomaly.evidence.extend(last.map(|(&(from, kind), &(to, _))| {
            let label = match kind {
                EdgeKinds::RW if self.ops[to].adds.is_none() => {
                    format!("lacks an entry that {} saw", op(to).id())
                }
                EdgeKinds::RW => format!("lacks {}", op(to).arg()),
                _ => "fits no order of the others".to_owned(),
            };
            marks::wrong(op(from), label)
        }));
        anomaly
    }
}

impl EntryOp {
    fn new(op: Op<'_>, (process, key): (ProcessIdx, KeyIdx)) -> EntryOp {
        EntryOp {
            row: op.into(),
            process,
            key,
            inv: op.inv_rank(),
            res: op.res_rank(),
            adds: OptionIdx::NONE,
            shown: (0, 0),
            lacks: Absent::Nothing,
        }
    }
}

/// The error for a read that shows a value that no operation can have added. `adds` selects the
/// operations that add values.
fn never_added(
    history: &History,
    read: Op<'_>,
    value: &Value,
    adds: fn(&str) -> bool,
) -> EntriesError {
    let of_object = || history.ops().filter(|op| op.key_id() == read.key_id() && adds(op.f()));
    let with = |value: &Value| of_object().filter(|op| *op.arg() == *value).collect::<Vec<_>>();
    if let Some(retyped) = retyped(value).filter(|retyped| !with(retyped).is_empty()) {
        return CheckError::Input(type_mismatch(read, value, &retyped)).into();
    }
    let all = with(value);
    let add = all.iter().find(|op| op.status() != Status::Fail).or(all.first()).copied();
    let anomaly = unwritten_value(read, value, add, ["added", "operation that adds it"]);
    EntriesError::Violated(Box::new(anomaly))
}
