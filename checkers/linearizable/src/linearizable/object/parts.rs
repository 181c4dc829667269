//! Splitting one object into independent parts.
//!
//! If a specification is the conjunction of one specification per part, a history is
//! linearizable exactly if its restriction to each part is (P-compositionality, Horn and Kroening
//! 2015). Operations on several parts tie these together; one on all leaves nothing to split.
//! The parts are the connected components of these ties, found by union-find in nearly linear time.

use std::borrow::Cow;

use danso_checkers_common::index::{OptionIdx, Row};
use danso_checkers_common::index_types;
use danso_checkers_common::numbering::Values;
use danso_vocab::{History, Parts, Ret, Status};
use index_vec::IndexVec;
use petgraph::unionfind::UnionFind;
use rustc_hash::FxHashMap;

use super::erased::ErasedModel;
use super::{argument, signature};

index_types! {
    /// A part that the model names, numbered in order of appearance.
    struct PartIdx;
}

/// The rows of each independent part, by first appearance; one part with all rows if it cannot be
/// split.
pub(crate) fn split(history: &History, rows: &[Row], model: &ErasedModel) -> Vec<Vec<Row>> {
    let mut ids = Values::default();
    let mut tied = UnionFind::<u32>::new_empty();
    let mut of_row = Vec::with_capacity(rows.len());
    let mut known = FxHashMap::default();
    let by_process = model.by_process();
    for op in history.ops_in(rows) {
        let group = *known.entry(signature(op, by_process)).or_insert_with(|| {
            let (arg, ret) = (argument(op, model), op.ret().map(Cow::into_owned));
            let saw = ret.as_ref().map_or(Ret::Unknown, Ret::Saw);
            let Parts::Of(parts) = model.parts(op.f(), &arg, saw) else { return None };
            let parts: Vec<u32> = parts.into_iter().map(|part| ids.id(part)).collect();
            while tied.len() < ids.len() {
                tied.new_set();
            }
            let (&first, others) = parts.split_first()?;
            // Failed operations did not take effect and tie nothing together.
            if op.status() != Status::Fail {
                others.iter().for_each(|other| _ = tied.union(first, *other));
            }
            Some(PartIdx::from_raw(first))
        });
        if group.is_none() && op.status() != Status::Fail {
            return vec![rows.to_vec()];
        }
        of_row.push(OptionIdx::<PartIdx>::from(group));
    }
    let component = IndexVec::<PartIdx, u32>::from_vec(tied.into_labeling());
    let mut positions = FxHashMap::default();
    let mut groups: Vec<Vec<Row>> = Vec::new();
    for (&row, part) in rows.iter().zip(of_row) {
        let Some(part) = part.get() else { continue };
        let at = *positions.entry(component[part]).or_insert_with(|| {
            groups.push(Vec::new());
            groups.len() - 1
        });
        groups[at].push(row);
    }
    groups
}

/// Merges the linearizations of independent parts into one: every operation takes effect at the
/// earliest instant that the order of its part allows. Takes and returns rows.
pub(crate) fn merge(history: &History, orders: &[Vec<Row>]) -> Vec<Row> {
    let mut timed = Vec::with_capacity(orders.iter().map(Vec::len).sum());
    for (part, order) in orders.iter().enumerate() {
        let mut instant = 0;
        for &row in order {
            instant = row.op(history).inv_rank().max(instant);
            timed.push((instant, part, row));
        }
    }
    // Stable, so that each part keeps its order.
    timed.sort_by_key(|(instant, part, _)| (*instant, *part));
    timed.into_iter().map(|(_, _, row)| row).collect()
}
