//! Finds the writes that each read may show, if values repeat.
//!
//! A candidate wrote the same value to the same register, began before the read ended, and does not
//! follow the read in its process. O(n · w) for n operations and w writes of one value.

use std::borrow::Cow;

use danso_checkers_common::index::{OptionIdx, indices};
use danso_checkers_common::limits::CheckError;
use danso_checkers_common::numbering::Numbering;
use danso_checkers_common::rows::Rows;
use danso_linearizable::models::register::{refused, swap};
use danso_vocab::{History, Op, Status, Value};
use index_vec::{IndexVec, index_vec};

use super::ReadsFrom;
use crate::execution::{Access, AccessKind, Execution, ImplicitValues, Source, read_value};
use crate::ids::{DenseIds, KeyIdx, OpIdx, ValueIdx};

/// The greatest product of the number of executions that are tried and their length.
const MAX_WORK: usize = 1 << 20;

/// The values that an operation reads and writes.
struct Effect {
    reads: Option<ValueIdx>,
    writes: Option<ValueIdx>,
}

impl<'h> ReadsFrom<'h> {
    /// The operations of a history, whether or not a value was written twice.
    ///
    /// # Errors
    /// If it is not clear what they read or wrote.
    pub(crate) fn new(
        history: &'h History,
        implicit: ImplicitValues<'h>,
    ) -> Result<ReadsFrom<'h>, CheckError> {
        ReadsFrom::with_max_work(history, implicit, MAX_WORK)
    }

    /// Like [`ReadsFrom::new`], with another bound than [`MAX_WORK`].
    pub(crate) fn with_max_work(
        history: &'h History,
        implicit: ImplicitValues<'h>,
        max_work: usize,
    ) -> Result<ReadsFrom<'h>, CheckError> {
        let kinds: Vec<AccessKind> = history.fs().map(AccessKind::from_name).collect();
        let count = history.len();
        let (mut values, mut ids) = (Numbering::new(count), DenseIds::new(count));
        let (mut ops, mut certain) =
            (IndexVec::with_capacity(count), IndexVec::with_capacity(count));
        let mut effects = IndexVec::with_capacity(count);
        let initial = ValueIdx::from_raw(values.value(implicit.initial));
        for op in history.ops() {
            let effect = effect(history, op, kinds[usize::from(op.f_id())], implicit, &mut values)?;
            let Some(effect) = effect else { continue };
            let (process, key) = ids.assign(history, op);
            ops.push(Access {
                row: op.into(),
                process,
                key,
                read_from: Source::NOTHING,
                inv: op.inv_rank(),
                res: op.res_rank(),
                writes: effect.writes.is_some(),
            });
            certain.push(op.is_ok());
            effects.push(effect);
        }
        let (processes, keys) = ids.counts()?;
        let mut reads_from = ReadsFrom {
            history,
            all: Execution { ops, keys, processes },
            is_unique: false,
            certain,
            choices: Vec::new(),
            ambiguous: Vec::new(),
            ambiguity: None,
            unwritten: None,
        };
        reads_from.find_candidates(&effects, values.len(), initial, max_work);
        Ok(reads_from)
    }

    fn find_candidates(
        &mut self,
        effects: &IndexVec<OpIdx, Effect>,
        values: usize,
        initial: ValueIdx,
        max_work: usize,
    ) {
        let by_key = Rows::new(self.all.keys, self.all.iter().map(|(at, op)| (op.key, at)));
        // By value: its last write, and the key of that. By write: the previous one of its value.
        let mut last: IndexVec<ValueIdx, (OptionIdx<OpIdx>, KeyIdx)> =
            index_vec![Default::default(); values];
        let mut previous: IndexVec<OpIdx, _> = index_vec![OptionIdx::NONE; effects.len()];
        let (mut executions, mut pending) = (1_usize, Vec::new());
        for key in indices(self.all.keys) {
            for at in by_key.of(key).iter().copied() {
                if let Some(value) = effects[at].writes {
                    let (write, its_key) = std::mem::replace(&mut last[value], (at.into(), key));
                    if its_key == key {
                        previous[at] = write;
                    }
                }
            }
            let reads = |at: &OpIdx| effects[*at].reads.is_some() && self.certain[*at];
            pending.extend(by_key.of(key).iter().copied().filter(reads));
            while let Some(read) = pending.pop() {
                let Some(value) = effects[read].reads else { continue };
                let reader = self.all.ops[read];
                // The first candidate, and the others.
                let mut source = (value == initial).then_some(Source::INITIAL);
                let mut others = Vec::<OpIdx>::new();
                // The last candidate that had ended before the read began.
                let (mut completed, mut is_ambiguous) = (None, false);
                let (latest, its_key) = last[value];
                let latest = latest.get().filter(|_| its_key == key);
                for write in std::iter::successors(latest, |write| previous[*write].get()) {
                    let writer = &mut self.all.ops[write];
                    // Operations of a process that only touch have overlapping ranks.
                    let is_later = write >= read && writer.process == reader.process;
                    if !is_later && writer.inv < reader.res {
                        if completed.is_none() && writer.res < reader.inv {
                            completed = Some(write);
                        }
                        match source {
                            Some(_) => others.push(write),
                            None => source = Some(write.into()),
                        }
                        // A compare-and-set that took effect needs a source, too.
                        let is_cas = effects[write].reads.is_some();
                        if is_cas && !self.certain[write] && !writer.reads() {
                            writer.read_from = Source::IMPOSSIBLE;
                            pending.push(write);
                        }
                    }
                    if let (Some(source), Some(other)) = (source, others.first())
                        && executions.saturating_mul(others.len() + 1) * effects.len() > max_work
                    {
                        is_ambiguous = true;
                        if self.ambiguity.is_none() {
                            self.ambiguity = Some(self.describe_ambiguity(read, source, *other));
                        }
                        if completed.is_some() {
                            break;
                        }
                    }
                }
                let Some(source) = source else {
                    self.note_unwritten(read);
                    continue;
                };
                self.all.ops[read].read_from = source;
                let Some(other) = others.first() else { continue };
                let latest = source.write().unwrap_or(*other).into();
                self.ambiguous.push((read, [completed.map_or(source, Source::from), latest]));
                if !is_ambiguous {
                    let all: Vec<_> =
                        others.into_iter().map(Source::from).chain([source]).collect();
                    executions *= all.len();
                    self.choices.push((read, all));
                }
            }
        }
        self.keep_choices_or_guesses();
    }

    /// Of the certain reads without a candidate, keeps the one that ended first.
    fn note_unwritten(&mut self, read: OpIdx) {
        let first = self.unwritten.map_or(History::NEVER, |at| self.all.ops[at].res);
        if self.certain[read] && self.all.ops[read].res < first {
            self.unwritten = Some(read);
        }
    }

    /// Either all choices are tried, or none.
    fn keep_choices_or_guesses(&mut self) {
        if self.ambiguity.is_none() {
            self.ambiguous.clear();
        }
        for (read, _) in &self.ambiguous {
            self.all.ops[*read].read_from = Source::NOTHING;
            self.choices.clear();
        }
    }

    fn describe_ambiguity(&self, read: OpIdx, one: Source, other: OpIdx) -> String {
        let read = self.op(read);
        let value = read.ret().map(|ret| read_value(&ret).to_string()).unwrap_or_default();
        match one.write() {
            None => format!(
                "{value} is the initial value and was also written ({}), so reads such as {} do not \
                 show which of the two they saw",
                self.op(other).id(),
                read.id()
            ),
            Some(one) => format!(
                "{value} was written twice ({} and {}), so reads such as {} do not show which of the \
                 two they saw",
                self.op(one).id(),
                self.op(other).id(),
                read.id()
            ),
        }
    }
}

/// The values that an operation reads and writes; `None` if it does neither.
fn effect<'h>(
    history: &'h History,
    op: Op<'h>,
    kind: AccessKind,
    implicit: ImplicitValues<'h>,
    values: &mut Numbering<'h>,
) -> Result<Option<Effect>, CheckError> {
    if op.status() == Status::Fail {
        return Ok(None);
    }
    let (reads, writes) = match kind {
        AccessKind::Read => {
            let Some(id) = op.ret_id() else { return Ok(None) };
            let value = match history.value(id) {
                Cow::Borrowed(ret @ Value::Map(_)) => values.value(read_value(ret)),
                _ => values.id(history, id),
            };
            (Some(value), None)
        }
        AccessKind::Write => (None, Some(values.id(history, op.arg_id()))),
        AccessKind::Delete => (None, Some(values.value(implicit.deleted))),
        AccessKind::Cas => {
            if op.ret().is_some_and(|ret| refused(&ret)) {
                return Err(CheckError::Input(format!(
                    "{} shows only which value the register did not have; record a refused \
                     compare-and-set as failed",
                    op.id()
                )));
            }
            let Cow::Borrowed(arg) = history.value(op.arg_id()) else { return Ok(None) };
            let Some((old, new)) = swap(arg) else { return Ok(None) };
            (Some(values.value(old)), Some(values.value(new)))
        }
        AccessKind::Other => return Ok(None),
    };
    let (reads, writes) = (reads.map(ValueIdx::from_raw), writes.map(ValueIdx::from_raw));
    Ok(Some(Effect { reads, writes }))
}
