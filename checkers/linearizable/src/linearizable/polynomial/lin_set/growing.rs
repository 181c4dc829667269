//! Sets that only grow, with reads of all elements.
//!
//! The results of reads must grow from one to the next: that sorts the elements into groups, each
//! added between two results, and those never read last. Each element is added at one instant, and
//! the operations on it alone bound that instant on both sides. In the order of the groups, every
//! element is added as early as its own operations and the groups and reads before it allow: if
//! then none is too late, that is a linearization, else there is none. O(n) plus the lengths of the
//! different results.

mod groups;

use danso_checkers_common::index::{OptionIdx, Row};
use index_vec::{IndexVec, index_vec};

use super::super::container::ElementIdx;
use super::super::container::ranks::Rank;
use super::super::{DecideOptions, Decision, NoOrder, Refuted, Subhistory, Unsupported};
use super::parse::{Effect, ElementOp, FullRead, OpIdx, SetOps};
use groups::{GroupIdx, Groups};

/// When an element can be added.
#[derive(Clone, Copy, Debug)]
struct Window {
    /// Not before this event, because of this operation.
    from: Rank,
    because: OptionIdx<Row>,
    /// Before this event, because of that operation; [`Rank::NEVER`] if it may never be added.
    upto: Rank,
    proof: OptionIdx<Row>,
    /// The operation that adds it, if there is one: one that reports the change, else the first.
    adder: OptionIdx<OpIdx>,
}

type Windows = IndexVec<ElementIdx, Window>;

/// When all elements are added.
struct Growth {
    /// The event after which the element is added; [`Rank::NEVER`] if it is not.
    comes: IndexVec<ElementIdx, Rank>,
    /// The event after which the last element of the group is added.
    complete: IndexVec<GroupIdx, Rank>,
}

pub(super) fn decide(part: &Subhistory<'_>, set: &SetOps, options: &DecideOptions) -> Decision {
    if let Some(op) = set.ops.iter().find(|t| t.effect != Effect::Sees && !t.to) {
        let (takes, reads) = (part.op(op.row), part.op(set.reads[0].row));
        return Err(Unsupported(format!("{takes} removes an element, and {reads} reads all")));
    }
    let conflict = |rows| conflict(part, set, rows);
    let groups = groups::groups(part, set, &options.stop)?;
    let mut windows = windows(set).map_err(conflict)?;
    // Elements in a result must have been added before the read completed.
    for (window, group) in windows.iter_mut().zip(&groups.of_element) {
        if let Some(read) = groups.first.get(*group).filter(|read| read.res < window.upto) {
            (window.upto, window.proof) = (read.res, read.row.into());
        }
    }
    let growth = grow(set, &groups, &windows).map_err(conflict)?;
    Ok(options.witness.then(|| schedule(set, &groups, &windows, &growth)))
}

/// These operations, and those that change an element which one of them names or returns.
fn conflict(part: &Subhistory<'_>, set: &SetOps, mut rows: Vec<Row>) -> NoOrder {
    let mut known = index_vec![false; set.elements];
    for read in set.reads.iter().filter(|read| rows.contains(&read.row)) {
        let elements = groups::list(part, read.result).iter();
        elements.filter_map(|v| set.element(v)).for_each(|v| known[v] = true);
    }
    let named = set.ops.iter().filter(|op| rows.contains(&op.row));
    named.for_each(|op| known[op.element] = true);
    let changes = |op: &&ElementOp| op.effect != Effect::Sees && known[op.element];
    rows.extend(set.ops.iter().filter(changes).map(|op| op.row));
    Refuted(rows)
}

/// When each element can be added according to its own operations.
fn windows(set: &SetOps) -> Result<Windows, Vec<Row>> {
    let (none, adder) = (OptionIdx::NONE, OptionIdx::NONE);
    let any = Window { from: Rank::FIRST, because: none, upto: Rank::NEVER, proof: none, adder };
    let mut windows: Windows = index_vec![any; set.elements];
    // Chooses, of the operations that may add an element, the one that does.
    for (i, op) in set.ops.iter_enumerated().filter(|(_, t)| t.effect != Effect::Sees) {
        let window = &mut windows[op.element];
        match (op.effect, window.adder.get().map(|adder| &set.ops[adder])) {
            (Effect::Flips, Some(other)) if other.effect == Effect::Flips => {
                return Err(vec![op.row, other.row]);
            }
            (Effect::Flips, _) | (_, None) => window.adder = i.into(),
            _ => {}
        }
    }
    for window in &mut windows {
        if let Some(adder) = window.adder.get().map(|adder| &set.ops[adder]) {
            (window.from, window.because) = (adder.inv, adder.row.into());
        }
    }
    for op in &set.ops {
        let ElementOp { effect, to, inv, res, row, .. } = *op;
        let window = &mut windows[op.element];
        if effect == Effect::Sees && !to {
            if inv > window.from {
                (window.from, window.because) = (inv, row.into());
            }
        } else if res < window.upto {
            (window.upto, window.proof) = (res, row.into());
        }
    }
    Ok(windows)
}

/// Adds every element as early as possible.
fn grow(set: &SetOps, groups: &Groups, windows: &Windows) -> Result<Growth, Vec<Row>> {
    let rows = |rows: &[OptionIdx<Row>]| rows.iter().filter_map(|row| row.get()).collect();
    let mut comes = index_vec![Rank::NEVER; set.elements];
    let mut complete = IndexVec::with_capacity(groups.first.len());
    // Of the reads that complete a group, the one that began last.
    let mut latest: IndexVec<GroupIdx, FullRead> = groups.first.clone();
    for (read, group) in set.reads.iter().zip(&groups.of_read) {
        if latest[*group].inv < read.inv {
            latest[*group] = *read;
        }
    }
    // Since when the groups so far are complete and read, and which operations are the reason.
    let (mut since, mut because) = (Rank::FIRST, [OptionIdx::NONE; 2]);
    for (group, elements) in groups.elements.iter_enumerated() {
        let (start, before) = (since, because);
        for &v in elements {
            let window = &windows[v];
            if window.upto == Rank::NEVER {
                continue;
            }
            let come = window.from.max(start);
            if window.adder.is_none() || window.from >= window.upto {
                return Err(rows(&[window.proof, window.because]));
            }
            if come >= window.upto {
                return Err(rows(&[window.proof, before[0], before[1]]));
            }
            comes[v] = come;
            if come > since {
                (since, because) = (come, [window.because, OptionIdx::NONE]);
            }
        }
        let Some(first) = groups.first.get(group) else { break };
        if since >= first.res {
            return Err(rows(&[first.row.into(), because[0], because[1]]));
        }
        complete.push(since);
        if latest[group].inv > since {
            (since, because) = (latest[group].inv, [latest[group].row.into(), OptionIdx::NONE]);
        } else if since > start {
            // Later groups come after this element, since this read lacks them.
            because[1] = first.row.into();
        }
    }
    Ok(Growth { comes, complete })
}

/// The rows in an order in which they can have taken effect.
fn schedule(set: &SetOps, groups: &Groups, windows: &Windows, growth: &Growth) -> Vec<Row> {
    // By the event after which they take effect; then by group; then the operations that see an
    // element out, additions, the operations that see it in, reads of all elements.
    let mut steps = Vec::with_capacity(set.ops.len() + set.reads.len());
    for (i, op) in set.ops.iter_enumerated() {
        let v = op.element;
        let (comes, group) = (growth.comes[v], groups.of_element[v]);
        let adds = windows[v].adder == i;
        match op.effect {
            Effect::Sees if !op.to => steps.push((op.inv, group, 0, op.row)),
            _ if adds && comes != Rank::NEVER => steps.push((comes, group, 1, op.row)),
            Effect::MaySet => {}
            _ => steps.push((op.inv.max(comes), group, 2, op.row)),
        }
    }
    for (read, group) in set.reads.iter().zip(&groups.of_read) {
        let at = read.inv.max(growth.complete[*group]);
        steps.push((at, *group, 3, read.row));
    }
    steps.sort_unstable();
    steps.into_iter().map(|(.., row)| row).collect()
}
