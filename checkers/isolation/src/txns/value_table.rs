//! [`ValueTable`]: the [`ValueId`] of each value of each key.

use danso_checkers_common::index::OptionIdx;
use danso_vocab::History;
use danso_vocab::history::MicroOpKind;
use index_vec::{IndexVec, index_vec};
use rustc_hash::FxHashMap;

use crate::ids::{KeyId, ValueId};

/// A table by key and by the id of a value in the history. The values of a key are mostly integers
/// within a narrow range, so each key has an array for such a range; all other values cost a hash.
pub(super) struct ValueTable {
    ranges: IndexVec<KeyId, DenseRange>,
    dense: Vec<OptionIdx<ValueId>>,
    sparse: FxHashMap<(KeyId, u32), OptionIdx<ValueId>>,
}

/// The ids in the history of the values of a key. Those of integers are consecutive.
#[derive(Clone, Copy)]
struct DenseRange {
    min: u32,
    max: u32,
    count: u32,
    /// The position of `min` in the table.
    start: u32,
}

/// A range can have this many times as many values as are used.
const MAX_SPARSENESS: u64 = 16;

impl ValueTable {
    /// A table for the values that are appended, written or read, or in the longest lists.
    pub(super) fn new(history: &History, longest: &IndexVec<KeyId, &[u32]>) -> ValueTable {
        let unused = DenseRange { min: u32::MAX, max: 0, count: 0, start: 0 };
        let mut ranges = index_vec![unused; longest.len()];
        let mut include = |key: KeyId, id: u32| {
            let range = &mut ranges[key];
            range.min = range.min.min(id);
            range.max = range.max.max(id);
            range.count += 1;
        };
        for op in history.ops() {
            for mop in op.arg_micro_ops().into_iter().flatten() {
                if let MicroOpKind::Append(id) | MicroOpKind::Write(id) = mop.kind {
                    include(KeyId::from_raw(mop.key), id);
                }
            }
        }
        for (key, list) in longest.iter_enumerated() {
            list.iter().for_each(|id| include(key, *id));
        }
        let mut next = 0;
        for range in &mut ranges {
            let width = u64::from(range.max.saturating_sub(range.min)) + 1;
            let end = u32::try_from(u64::from(next) + width).ok();
            match end.filter(|_| width <= MAX_SPARSENESS * u64::from(range.count)) {
                Some(end) => (range.start, next) = (next, end),
                // No value is in an empty range.
                None => (range.min, range.max) = (1, 0),
            }
        }
        let dense = vec![OptionIdx::NONE; next as usize];
        ValueTable { ranges, dense, sparse: FxHashMap::default() }
    }

    /// The entry of the value with this id in the history.
    #[inline]
    pub(super) fn entry(&mut self, key: KeyId, id: u32) -> &mut OptionIdx<ValueId> {
        let range = self.ranges[key];
        if range.min <= id && id <= range.max {
            &mut self.dense[(range.start + id - range.min) as usize]
        } else {
            self.sparse.entry((key, id)).or_insert(OptionIdx::NONE)
        }
    }
}
