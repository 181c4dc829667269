//! The operations that show an anomaly of one element of a set.
//!
//! An element comes and goes, so two operations that contradict each other need others that changed
//! it: one found the element there, which had been added, and the other did not, so it had been
//! removed again. With these changes each of the two is possible, but not both.

use danso_checkers_common::index::Row;

use super::super::object::{Item, ValueIdx};
use super::items_of;
use super::prober::Prober;

/// The number of operations tried for each change, the latest first.
const MAX_TRIED_OPS: usize = 8;

/// *x*, the operation in the row `other` that contradicts it, and the fewest changes with which each
/// of the two is possible without the other one. `None` if it takes more than two.
pub(super) fn shown(prober: &mut Prober<'_>, x: &Item, other: Row) -> Option<Vec<Item>> {
    let object = prober.object;
    let changes = |row: Row| -> Vec<Option<Row>> {
        let item = items_of(object, &[row]);
        let needed = item.first().and_then(|item| object.needs(item));
        let leaves = |item: &&Item| {
            item.inv < x.res
                && item.row != x.row
                && item.row != other
                && needed.is_some()
                && object.leaves(item) == needed
        };
        let latest = object.items.iter().rev().filter(leaves).take(MAX_TRIED_OPS);
        std::iter::once(None).chain(latest.map(|item| Some(item.row))).collect()
    };
    let (for_x, for_other) = (changes(x.row), changes(other));
    for more in 0..=2 {
        for a in &for_x {
            for b in for_other.iter().filter(|b| b.is_none() || *b != a) {
                let mut rows = vec![x.row, other];
                rows.extend(a.iter().chain(b));
                if rows.len() != 2 + more {
                    continue;
                }
                let core = items_of(object, &rows);
                let is_refuted = prober.refuted(&core);
                let is_needed = |row| !prober.refuted(&without(&core, row));
                if is_refuted && [x.row, other].into_iter().all(is_needed) {
                    return Some(core);
                }
            }
        }
    }
    None
}

/// This core with further changes that make each of its observations necessary, the one in the row
/// `x` included. The core alone proves the anomaly, but an observation may be in it only because it
/// shows that a change outside had been undone.
pub(super) fn completed(
    prober: &mut Prober<'_>,
    all: &[Item],
    mut core: Vec<Item>,
    x: Row,
) -> Vec<Item> {
    let leaves = |item: &Item| prober.object.leaves(item);
    let changes: Vec<(Item, Option<ValueIdx>)> =
        all.iter().map(|item| (*item, leaves(item))).collect();
    let changes = || changes.iter().rev().filter(|(_, value)| value.is_some());
    let mut idle = idle_in(prober, &core, x);
    while idle > 0 {
        let more = changes().find_map(|(change, _)| {
            let at = core.binary_search_by_key(&change.row, |item| item.row).err()?;
            let mut more = core.clone();
            more.insert(at, *change);
            let fewer = prober.refuted(&more).then(|| idle_in(prober, &more, x))?;
            (fewer < idle).then_some((more, fewer))
        });
        let Some(more) = more else { break };
        (core, idle) = more;
    }
    // Of several operations of unknown outcome that may have made the same change, one is enough.
    for (change, value) in changes().filter(|(change, _)| !change.is_required()) {
        let fewer = without(&core, change.row);
        let mut others = changes().filter(|(_, other)| other == value);
        if fewer.len() < core.len()
            && others.any(|(other, _)| fewer.contains(other))
            && prober.refuted(&fewer)
            && idle_in(prober, &fewer, x) <= idle
        {
            core = fewer;
        }
    }
    core
}

/// The number of observations without which these operations are refuted as well.
fn idle_in(prober: &mut Prober<'_>, items: &[Item], x: Row) -> usize {
    let classes = &prober.object.classes;
    let observes = |item: &&Item| item.row == x || classes[item.class].observer;
    let observations = items.iter().filter(observes);
    observations.filter(|item| prober.refuted(&without(items, item.row))).count()
}

/// The items in other rows than this one.
pub(super) fn without(items: &[Item], row: Row) -> Vec<Item> {
    items.iter().filter(|item| item.row != row).copied().collect()
}
