//! The groups in which elements were added, derived from reads of all elements.

use danso_checkers_common::index::OptionIdx;
use danso_checkers_common::index_types;
use danso_checkers_common::limits::check_time;
use danso_checkers_common::numbering::stored;
use danso_vocab::{Stop, Value};
use index_vec::{IndexSlice, IndexVec, index_vec};

use super::super::super::container::ElementIdx;
use super::super::super::{NoOrder, Subhistory, Unsupported};
use super::super::parse::{FullRead, SetOps};
use super::conflict;

index_types! {
    /// A group of elements. Groups are numbered in the order in which they were added.
    pub(super) struct GroupIdx;
    /// A position in [`SetOps::reads`].
    struct ReadIdx;
}

/// The results of reads, from the smallest to the largest, and the elements that each adds to the
/// one before.
pub(super) struct Groups {
    /// The group of each element; the one after the last if it was never read.
    pub(super) of_element: IndexVec<ElementIdx, GroupIdx>,
    /// The elements of each group; last those never read.
    pub(super) elements: IndexVec<GroupIdx, Vec<ElementIdx>>,
    /// Of the reads that complete a group, the one that ended first.
    pub(super) first: IndexVec<GroupIdx, FullRead>,
    /// By read: the last group it includes.
    pub(super) of_read: Vec<GroupIdx>,
}

/// Sorts elements into groups.
///
/// # Errors
/// If two reads contradict each other, or one returned an element that no operation added.
pub(super) fn groups(part: &Subhistory<'_>, set: &SetOps, stop: &Stop) -> Result<Groups, NoOrder> {
    let reads = IndexSlice::<ReadIdx, _>::from_slice(&set.reads);
    // Distinct results by value id: the number of elements, the id, the first read with this
    // result.
    let mut results: Vec<(usize, u32, ReadIdx)> = Vec::new();
    let mut order: Vec<ReadIdx> = reads.indices().collect();
    order.sort_by_key(|i| (reads[*i].result, reads[*i].res));
    for i in order {
        let id = reads[i].result;
        if results.last().is_none_or(|(_, last, _)| *last != id) {
            results.push((list(part, id).len(), id, i));
        }
    }
    results.sort_unstable();
    let mut group_of = index_vec![OptionIdx::<GroupIdx>::NONE; set.elements];
    let mut elements: IndexVec<GroupIdx, Vec<ElementIdx>> = IndexVec::new();
    let mut first: IndexVec<GroupIdx, FullRead> = IndexVec::new();
    let mut group_of_id = rustc_hash::FxHashMap::default();
    let mut last_read = index_vec![OptionIdx::<ReadIdx>::NONE; set.elements];
    let mut size = 0;
    for (_, id, i) in results {
        check_time(stop)?;
        let read = reads[i];
        let (mut new, mut known) = (Vec::new(), 0);
        for value in list(part, id) {
            let v = set.element(value).ok_or_else(|| conflict(part, set, vec![read.row]))?;
            if last_read[v].replace(i) == Some(i) {
                return Err(Unsupported(format!(
                    "{} returns an element twice",
                    part.op(read.row).id()
                )));
            }
            match group_of[v].is_none() {
                true => new.push(v),
                false => known += 1,
            }
        }
        if known < size {
            let before = first.last().map_or(read.row, |read| read.row);
            return Err(conflict(part, set, vec![read.row, before]));
        }
        // It has the elements of the previous result, in another order.
        if new.is_empty() && !first.is_empty() {
            let group = first.last_idx();
            group_of_id.insert(id, group);
            if read.res < first[group].res {
                first[group] = read;
            }
            continue;
        }
        let group = first.push(read);
        size += new.len();
        new.iter().for_each(|v| group_of[*v] = group.into());
        elements.push(new);
        group_of_id.insert(id, group);
    }
    let never_read = elements.push(group_of.indices().filter(|v| group_of[*v].is_none()).collect());
    let of_element = group_of.into_iter().map(|group| group.get().unwrap_or(never_read)).collect();
    let of_read = reads.iter().map(|read| group_of_id[&read.result]).collect();
    Ok(Groups { of_element, elements, first, of_read })
}

/// The elements of a result.
pub(super) fn list<'h>(part: &Subhistory<'h>, id: u32) -> &'h [Value] {
    stored(part.history.value(id)).and_then(Value::list).unwrap_or_default()
}
