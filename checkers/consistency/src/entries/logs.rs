//! The entries of logs.
//!
//! Results of appends and reads show at which offset an entry is. An append whose offset nothing shows
//! comes after all known entries, unless an offset before that is empty. O(n log n + entries read).

use std::borrow::Cow;

use danso_checkers_common::index::{OptionIdx, indices};
use danso_checkers_common::known::is_blank;
use danso_checkers_common::numbering::Numbering;
use danso_isolation::explain;
use danso_linearizable::models::append_log::offset;
use danso_vocab::{History, Op, Status, Value};
use index_vec::{IndexVec, index_vec};
use rustc_hash::{FxHashMap, FxHashSet};

use super::{AT_END, Absent, Entries, EntriesError, Entry, EntryIdx, EntryOp, never_added};
use crate::execution::read_value;
use crate::ids::{DenseIds, KeyIdx, OpIdx, ValueIdx};

/// An operation of a log.
#[derive(Clone, Copy)]
enum LogOp {
    Append {
        value: ValueIdx,
        offset: Option<u32>,
    },
    /// An append that has one of several offsets.
    AmbiguousAppend,
    /// A read of the whole log: a range of [`Builder::lists`].
    ReadAll {
        from: u32,
        end: u32,
    },
    ReadAt {
        offset: u32,
        value: Option<ValueIdx>,
    },
}

/// The logs while their offsets are determined.
struct Builder<'h> {
    history: &'h History,
    all: Entries,
    ops: IndexVec<OpIdx, LogOp>,
    /// The values of all reads of whole logs.
    lists: Vec<ValueIdx>,
    /// The value of each entry, and the read that showed it first.
    values: IndexVec<EntryIdx, OptionIdx<ValueIdx>>,
    first_reads: IndexVec<EntryIdx, OptionIdx<OpIdx>>,
}

pub(super) fn entries(history: &History, guess: bool) -> Result<Entries, EntriesError> {
    let mut builder = Builder::new(history)?;
    builder.find_lengths()?;
    builder.find_values()?;
    builder.find_writers(guess)?;
    builder.finish()
}

fn is_append(f: &str) -> bool {
    f == "append"
}

impl<'h> Builder<'h> {
    fn new(history: &'h History) -> Result<Builder<'h>, EntriesError> {
        let (mut ids, mut values) = (DenseIds::new(history.len()), Numbering::new(history.len()));
        let (mut entry_ops, mut ops, mut lists) = (IndexVec::new(), IndexVec::new(), Vec::new());
        for op in history.ops().filter(|op| op.status() != Status::Fail) {
            let bad_offset = || EntriesError::malformed(op, "an offset from 0");
            ops.push(match (op.f(), op.ret_id()) {
                ("append", _) => {
                    let offset = op.ret().and_then(|ret| offset(&ret));
                    let offset = offset.map(u32::try_from).transpose().map_err(|_| bad_offset())?;
                    LogOp::Append { value: values.id(history, op.arg_id()).into(), offset }
                }
                ("read", Some(id)) if is_blank(&op.arg()) => {
                    let from = lists.len() as u32;
                    match history.value(id) {
                        Cow::Borrowed(ret) => match read_value(ret) {
                            Value::Nil => {}
                            Value::List(list) => {
                                lists
                                    .extend(list.iter().map(|it| ValueIdx::from(values.value(it))));
                            }
                            _ => return Err(EntriesError::malformed(op, "a list")),
                        },
                        Cow::Owned(ret) if ret.is_nil() => {}
                        Cow::Owned(_) => return Err(EntriesError::malformed(op, "a list")),
                    }
                    LogOp::ReadAll { from, end: lists.len() as u32 }
                }
                ("read", Some(id)) => {
                    let offset = op.arg().int().and_then(|offset| u32::try_from(offset).ok());
                    let offset = offset.ok_or_else(bad_offset)?;
                    let exists = !history.value(id).is_nil();
                    LogOp::ReadAt { offset, value: exists.then(|| values.id(history, id).into()) }
                }
                _ => continue,
            });
            entry_ops.push(EntryOp::new(op, ids.assign(history, op)));
        }
        let (processes, keys) = ids.counts()?;
        let all = Entries {
            ops: entry_ops,
            entries: IndexVec::new(),
            shown: Vec::new(),
            starts: IndexVec::new(),
            keys,
            processes,
            is_log: true,
            ambiguity: None,
        };
        Ok(Builder {
            history,
            all,
            ops,
            lists,
            values: IndexVec::new(),
            first_reads: IndexVec::new(),
        })
    }

    fn op(&self, at: OpIdx) -> Op<'h> {
        self.all.ops[at].row.op(self.history)
    }

    /// The error for operations that no order of a log's entries explains.
    fn violation(&self, name: &'static str, ops: &[OpIdx], because: String) -> EntriesError {
        let ops: Vec<Op<'_>> = ops.iter().map(|at| self.op(*at)).collect();
        let key = ops.first().and_then(|op| op.key());
        EntriesError::Violated(Box::new(explain::anomaly(name, key.as_deref(), &ops, because)))
    }

    /// The first operation that appends a value to a log.
    fn find_append(&self, key: KeyIdx, value: ValueIdx) -> Option<OpIdx> {
        indices::<OpIdx>(self.ops.len()).find(|at| {
            matches!(self.ops[*at], LogOp::Append { value: appended, .. } if appended == value)
                && self.all.ops[*at].key == key
        })
    }

    /// Finds how many offsets of each log are known, and creates their entries.
    fn find_lengths(&mut self) -> Result<(), EntriesError> {
        // The greatest length that an operation shows, and that operation.
        let mut longest: IndexVec<KeyIdx, _> = index_vec![(0, OpIdx::default()); self.all.keys];
        let mut appends: IndexVec<KeyIdx, u32> = index_vec![0; self.all.keys];
        for (at, op) in self.all.iter() {
            let length = match self.ops[at] {
                LogOp::Append { offset, .. } => {
                    appends[op.key] += 1;
                    offset.map_or(0, |offset| offset.saturating_add(1))
                }
                LogOp::ReadAll { from, end } => end - from,
                LogOp::ReadAt { offset, value: Some(_) } => offset.saturating_add(1),
                LogOp::ReadAt { value: None, .. } | LogOp::AmbiguousAppend => 0,
            };
            if length > longest[op.key].0 {
                longest[op.key] = (length, at);
            }
        }
        for ((length, at), appends) in longest.into_iter().zip(appends) {
            if length > appends {
                return Err(self.too_long(at, length, appends));
            }
            self.all.starts.push(self.all.entries.next_idx());
            self.all.entries.extend((0..length).map(|offset| Entry { offset, ..Entry::default() }));
        }
        self.all.starts.push(self.all.entries.next_idx());
        let count = self.all.entries.len();
        self.all.shown = indices(count).collect();
        self.values = index_vec![OptionIdx::NONE; count];
        self.first_reads = index_vec![OptionIdx::NONE; count];
        Ok(())
    }

    /// The error for an operation that shows more entries than were appended.
    fn too_long(&self, at: OpIdx, length: u32, appends: u32) -> EntriesError {
        let is_unknown = |value| self.find_append(self.all.ops[at].key, value).is_none();
        if let Some(offset) = (0..length).find(|it| self.value_at(at, *it).is_some_and(is_unknown))
        {
            return never_added(self.history, self.op(at), &self.shown_at(at, offset), is_append);
        }
        let mut because = format!(
            "{} shows that the log had {length} entries, but only {appends} operations appended one",
            self.op(at).id()
        );
        let mut seen = FxHashSet::default();
        let mut values = (0..length).map_while(|offset| Some((offset, self.value_at(at, offset)?)));
        if let Some((offset, _)) = values.find(|(_, value)| !seen.insert(*value)) {
            because += &format!("; it shows {} more than once", self.shown_at(at, offset));
        }
        self.violation("thin-air", &[at], because)
    }

    /// The index of the value that a read shows at an offset.
    fn value_at(&self, read: OpIdx, offset: u32) -> Option<ValueIdx> {
        match self.ops[read] {
            LogOp::ReadAll { from, end } => {
                self.lists[from as usize..end as usize].get(offset as usize).copied()
            }
            LogOp::ReadAt { offset: at, value } => value.filter(|_| at == offset),
            _ => None,
        }
    }

    /// The value that a read shows at an offset.
    fn shown_at(&self, read: OpIdx, offset: u32) -> Value {
        let ret = self.op(read).ret().unwrap_or_default();
        match self.ops[read] {
            LogOp::ReadAll { .. } => {
                let list = read_value(&ret).list().unwrap_or_default();
                list.get(offset as usize).cloned().unwrap_or_default()
            }
            _ => ret.into_owned(),
        }
    }

    /// Finds the value at each offset.
    fn find_values(&mut self) -> Result<(), EntriesError> {
        for at in indices::<OpIdx>(self.ops.len()) {
            let op = &mut self.all.ops[at];
            let start = self.all.starts[op.key];
            let offsets = match self.ops[at] {
                LogOp::ReadAll { from, end } => {
                    op.lacks = Absent::From { offset: end - from, at_end: true };
                    0..end - from
                }
                LogOp::ReadAt { offset, value: Some(_) } => offset..offset + 1,
                LogOp::ReadAt { offset, value: None } => {
                    op.lacks = Absent::From { offset, at_end: false };
                    continue;
                }
                LogOp::Append { .. } | LogOp::AmbiguousAppend => continue,
            };
            op.shown = (start.raw() + offsets.start, start.raw() + offsets.end);
            for offset in offsets {
                let entry = start + offset as usize;
                let value = OptionIdx::from(self.value_at(at, offset));
                match self.first_reads[entry].get() {
                    None => (self.values[entry], self.first_reads[entry]) = (value, at.into()),
                    Some(read) if self.values[entry] != value => {
                        let (one, other) = (self.op(read).id(), self.op(at).id());
                        let because =
                            format!("{one} and {other} show different entries at offset {offset}");
                        return Err(self.violation("conflicting-order", &[read, at], because));
                    }
                    Some(_) => {}
                }
            }
        }
        Ok(())
    }

    /// Finds the append of each entry.
    fn find_writers(&mut self, guess: bool) -> Result<(), EntriesError> {
        // Appends that do not report their offset, by log and value.
        let mut unplaced = FxHashMap::<(KeyIdx, ValueIdx), Vec<OpIdx>>::default();
        for at in indices::<OpIdx>(self.ops.len()) {
            let LogOp::Append { value, offset } = self.ops[at] else { continue };
            let key = self.all.ops[at].key;
            let Some(offset) = offset else {
                unplaced.entry((key, value)).or_default().push(at);
                continue;
            };
            let entry = self.all.starts[key] + offset as usize;
            let other_read = self.first_reads[entry].get().filter(|_| self.values[entry] != value);
            if let Some(other) = self.all.entries[entry].writer.get().or(other_read) {
                let because = format!(
                    "{} returned offset {offset}, but {} has another entry there",
                    self.op(at).id(),
                    self.op(other).id()
                );
                return Err(self.violation("conflicting-order", &[other, at], because));
            }
            self.set_writer(entry, at);
        }
        // Entries that were read and have no writer yet, by log and value.
        let mut unclaimed = FxHashMap::<(KeyIdx, ValueIdx), Vec<EntryIdx>>::default();
        for key in indices(self.all.keys) {
            for entry in self.all.log(key).filter(|entry| !self.has_writer(*entry)) {
                if let Some(value) = self.values[entry].get() {
                    unclaimed.entry((key, value)).or_default().push(entry);
                }
            }
        }
        let mut unclaimed: Vec<_> = unclaimed.into_iter().collect();
        unclaimed.sort_unstable();
        // The number of appends that may have any offset.
        let mut spare: IndexVec<KeyIdx, usize> = index_vec![0; self.all.keys];
        for ((key, value), entries) in unclaimed {
            let appends = unplaced.get(&(key, value)).map_or(&[][..], |appends| appends);
            if let Some(entry) = entries.get(appends.len()) {
                return Err(self.surplus(key, *entry, value));
            }
            if guess || appends.len() == 1 {
                entries.iter().zip(appends).for_each(|(entry, at)| self.set_writer(*entry, *at));
            } else {
                let (one, other) = (self.op(appends[0]), self.op(appends[1]));
                self.all.ambiguity.get_or_insert_with(|| {
                    format!(
                        "{} was appended twice ({} and {}), so reads do not show which of the two they saw",
                        one.arg(),
                        one.id(),
                        other.id()
                    )
                });
                spare[key] += appends.len() - entries.len();
                appends.iter().for_each(|at| self.ops[*at] = LogOp::AmbiguousAppend);
            }
        }
        self.fill_gaps(guess, &spare)
    }

    fn has_writer(&self, entry: EntryIdx) -> bool {
        self.all.entries[entry].writer.is_some()
    }

    fn set_writer(&mut self, entry: EntryIdx, append: OpIdx) {
        self.all.ops[append].adds = entry.into();
        self.all.entries[entry].writer = append.into();
    }

    /// The error for an entry that was read and that no append explains.
    fn surplus(&self, key: KeyIdx, entry: EntryIdx, value: ValueIdx) -> EntriesError {
        let read = self.first_reads[entry].get().expect("only a read gives an entry its value");
        let offset = self.all.entries[entry].offset;
        let shown = self.shown_at(read, offset);
        let Some(append) = self.find_append(key, value) else {
            return never_added(self.history, self.op(read), &shown, is_append);
        };
        let (read_id, append_id) = (self.op(read).id(), self.op(append).id());
        let because = format!(
            "{read_id} shows {shown} at offset {offset}, but {append_id} appended it elsewhere"
        );
        self.violation("conflicting-order", &[read, append], because)
    }

    /// Decides what is known of appends whose offset nothing shows. `spare` has, for each log, how many
    /// others may have any offset.
    fn fill_gaps(
        &mut self,
        guess: bool,
        spare: &IndexVec<KeyIdx, usize>,
    ) -> Result<(), EntriesError> {
        let mut unplaced: IndexVec<KeyIdx, _> = index_vec![Vec::new(); self.all.keys];
        for (at, op) in self.all.iter() {
            if matches!(self.ops[at], LogOp::Append { .. }) && op.adds.is_none() {
                unplaced[op.key].push(at);
            }
        }
        // How many entries of each log are known without a gap.
        let mut known_prefix = IndexVec::<KeyIdx, u32>::with_capacity(unplaced.len());
        for (key, unplaced) in unplaced.iter_enumerated() {
            let is_gap = |it: &EntryIdx| !self.has_writer(*it) && self.first_reads[*it].is_none();
            let gaps: Vec<EntryIdx> = self.all.log(key).filter(is_gap).collect();
            if gaps.len() > unplaced.len() + spare[key] {
                return Err(self.hole(self.all.starts[key + 1] - 1, gaps[gaps.len() - 1]));
            }
            let mut unplaced = unplaced.iter().copied();
            for gap in gaps.iter().copied() {
                if !guess {
                    let offset = self.all.entries[gap].offset;
                    self.all.ambiguity.get_or_insert_with(|| {
                        format!("no operation shows which entry is at offset {offset} of the log")
                    });
                } else if let Some(append) = unplaced.next() {
                    self.set_writer(gap, append);
                }
            }
            let gap = gaps.first().copied().filter(|_| !guess);
            known_prefix
                .push((gap.unwrap_or(self.all.starts[key + 1]) - self.all.starts[key]).raw());
            let last = self.all.log(key).rev().find(|entry| self.has_writer(*entry));
            let previous = last.filter(|_| gap.is_none()).into();
            for append in unplaced.filter(|at| self.op(*at).is_ok()).collect::<Vec<_>>() {
                let entry = Entry { offset: AT_END, previous, ..Entry::default() };
                let entry = self.all.entries.push(entry);
                self.set_writer(entry, append);
            }
        }
        self.resolve_empty_reads(guess, &known_prefix);
        Ok(())
    }

    /// The error for a log with an entry, `gap`, that no operation can have added.
    fn hole(&self, last: EntryIdx, gap: EntryIdx) -> EntriesError {
        let at = self.all.entries[last].writer.get().or(self.first_reads[last].get());
        let at = at.expect("a log ends with an entry that an operation shows");
        let because = format!(
            "{} shows a later entry of the log, but no operation can have added the one at offset {}",
            self.op(at).id(),
            self.all.entries[gap].offset
        );
        self.violation("thin-air", &[at], because)
    }

    /// Decides whether reads that found nothing at an offset lack the entries without one. Those come
    /// after all others, so they do if everything before that offset is known.
    fn resolve_empty_reads(&mut self, guess: bool, known_prefix: &IndexVec<KeyIdx, u32>) {
        let mut has_more: IndexVec<KeyIdx, _> = index_vec![false; known_prefix.len()];
        let at_end = self.all.entries.iter().filter(|entry| entry.offset == AT_END);
        for writer in at_end.filter_map(|entry| entry.writer.get()) {
            has_more[self.all.ops[writer].key] = true;
        }
        for op in &mut self.all.ops {
            let Absent::From { offset, at_end } = &mut op.lacks else { continue };
            *at_end |= guess || *offset <= known_prefix[op.key];
            if !*at_end && has_more[op.key] {
                self.all.ambiguity.get_or_insert_with(|| {
                    format!(
                        "no operation shows which entries come before offset {offset} of the log"
                    )
                });
            }
        }
    }

    /// Links the entries of each log, and verifies that each was appended before it was read.
    fn finish(mut self) -> Result<Entries, EntriesError> {
        for key in indices(self.all.keys) {
            let mut previous = OptionIdx::NONE;
            for entry in self.all.log(key) {
                self.all.entries[entry].previous = previous;
                if self.has_writer(entry) {
                    previous = entry.into();
                }
            }
        }
        for read in indices(self.ops.len()) {
            for entry in self.all.shown(read) {
                if let Some(writer) = self.all.entries[*entry].writer.get()
                    && !self.all.can_be_seen(writer, read)
                {
                    let value = self.op(writer).arg().into_owned();
                    return Err(never_added(self.history, self.op(read), &value, is_append));
                }
            }
        }
        Ok(self.all)
    }
}
