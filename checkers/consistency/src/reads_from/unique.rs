//! The fast path for histories in which no value was written twice, so that the value of a read
//! identifies its write. One pass, O(n).

use danso_checkers_common::index::OptionIdx;
use danso_checkers_common::numbering::{IndexByValue, Numbering, is_small};
use danso_vocab::{History, Status, Value};
use index_vec::IndexVec;
use rustc_hash::FxHashMap;

use super::ReadsFrom;
use crate::execution::{Access, AccessKind, Execution, ImplicitValues, Source};
use crate::ids::{KeyIdx, OpIdx, ProcessIdx};

/// Processes below this number, which most histories have, are looked up in an array.
const DENSE_PROCESSES: usize = 1 << 10;

impl<'h> ReadsFrom<'h> {
    /// The operations of a history; `None` if a value was written twice, or not before it was read,
    /// or if there are other operations than reads and writes.
    pub(crate) fn from_unique_values(
        history: &'h History,
        implicit: ImplicitValues<'h>,
    ) -> Option<ReadsFrom<'h>> {
        let kinds: Vec<AccessKind> = history.fs().map(AccessKind::from_name).collect();
        let count = history.len();
        let mut keys = Numbering::new(count.min(1 << 16));
        let mut writers = IndexByValue::<OpIdx>::new(count);
        let initial = history.value_id(implicit.initial);
        let (mut dense, mut sparse) =
            (vec![OptionIdx::NONE; DENSE_PROCESSES], FxHashMap::default());
        let mut ops = IndexVec::<OpIdx, Access>::with_capacity(count);
        let mut certain = IndexVec::with_capacity(count);
        let (mut processes, mut early) = (0, Vec::new());
        let (mut keyed, mut keyless, mut is_initial_read) = (false, false, false);
        for op in history.ops().filter(|op| op.status() != Status::Fail) {
            let writes = match kinds[usize::from(op.f_id())] {
                AccessKind::Read => false,
                AccessKind::Write => true,
                _ => return None,
            };
            let value = if writes { Some(op.arg_id()) } else { op.ret_id() };
            let Some(value) = value else { continue };
            // It may have a version.
            if !writes && !is_small(value) && history.value(value).map().is_some() {
                return None;
            }
            let key = KeyIdx::from_raw(match op.key_id() {
                Some(key) => {
                    keyed = true;
                    keys.id(history, key)
                }
                None => {
                    keyless = true;
                    keys.value(&Value::Nil)
                }
            });
            let number = op.process().0;
            let process = match dense.get_mut(number as usize) {
                Some(process) => process,
                None => sparse.entry(number).or_default(),
            };
            let process = process.get_or_insert_with(|| {
                processes += 1;
                ProcessIdx::new(processes - 1)
            });
            let at = ops.next_idx();
            let mut read_from = Source::NOTHING;
            let writer = writers.at(value);
            if writes {
                if writer.replace(at).is_some() {
                    return None;
                }
            } else if let Some(write) = writer.get() {
                if ops[write].key != key || Some(value) == initial {
                    return None;
                }
                // A write of unknown outcome took effect if it was read.
                (read_from, ops[write].writes) = (write.into(), true);
            } else if Some(value) == initial {
                (read_from, is_initial_read) = (Source::INITIAL, true);
            } else {
                early.push((at, value));
            }
            let (inv, res, writes) = (op.inv_rank(), op.res_rank(), writes && op.is_ok());
            ops.push(Access { row: op.into(), process, key, read_from, inv, res, writes });
            certain.push(op.is_ok());
        }
        let is_initial_written = initial.is_some_and(|value| writers.at(value).is_some());
        if keyed && keyless || is_initial_read && is_initial_written {
            return None;
        }
        // Reads that began before the write whose value they returned.
        for (read, value) in early {
            let (reader, write) = (ops[read], writers.at(value).get()?);
            let writer = &mut ops[write];
            if writer.key != reader.key
                || writer.inv >= reader.res
                || writer.process == reader.process
            {
                return None;
            }
            writer.writes = true;
            ops[read].read_from = write.into();
        }
        Some(ReadsFrom {
            history,
            all: Execution { ops, keys: keys.len(), processes },
            is_unique: true,
            certain,
            choices: Vec::new(),
            ambiguous: Vec::new(),
            ambiguity: None,
            unwritten: None,
        })
    }
}
