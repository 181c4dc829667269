//! Sets that only grow, with reads of all elements.
//!
//! The results of reads must grow from one to the next: that sorts the elements into groups, each
//! added between two results, and those never read last. Each element is added at one instant, and
//! the operations on it alone bound that instant on both sides. In the order of the groups, every
//! element is added as early as its own operations and the groups and reads before it allow: if
//! then none is too late, that is a linearization, else there is none. O(n) plus the lengths of the
//! different results.

mod groups;

use super::super::container::Seen;
use super::super::{Decision, How, NONE, NoOrder, Part, Refuted, Unfit};
use super::parse::{Does, Parsed, Touch};
use groups::Groups;

/// By element: when it can be added.
#[derive(Clone, Copy, Debug)]
struct Window {
    /// Not before this event, because of this operation.
    from: u32,
    because: u32,
    /// Before this event, because of that operation; [`NONE`] if it may never be added.
    upto: u32,
    proof: u32,
    /// The operation that adds it: one that reports the change, else the first; [`NONE`] if there
    /// is none.
    adder: u32,
}

/// When all elements are added.
struct Growth {
    /// By element: the event after which it is added; [`NONE`] if it is not.
    comes: Vec<u32>,
    /// By group: the event after which its last element is added.
    complete: Vec<u32>,
}

pub(super) fn decide(part: &Part<'_>, parsed: &Parsed, how: &How) -> Decision {
    if let Some(touch) = parsed.touches.iter().find(|t| t.does != Does::Sees && !t.to) {
        let (takes, reads) = (part.op(touch.row), part.op(parsed.reads[0].row));
        return Err(Unfit(format!("{takes} removes an element, and {reads} reads all")));
    }
    let conflict = |rows| conflict(part, parsed, rows);
    let groups = groups::groups(part, parsed, &how.stop)?;
    let mut windows = windows(parsed).map_err(conflict)?;
    // Elements in a result must have been added before the read completed.
    for (window, group) in windows.iter_mut().zip(&groups.of) {
        if let Some(read) = groups.first.get(*group as usize).filter(|read| read.res < window.upto)
        {
            (window.upto, window.proof) = (read.res, read.row);
        }
    }
    let growth = grow(parsed, &groups, &windows).map_err(conflict)?;
    Ok(how.witness.then(|| schedule(parsed, &groups, &windows, &growth)))
}

/// These operations, and those that change an element which one of them names or returns.
fn conflict(part: &Part<'_>, parsed: &Parsed, mut rows: Vec<u32>) -> NoOrder {
    rows.retain(|row| *row != NONE);
    let mut known = vec![false; parsed.elements];
    for read in parsed.reads.iter().filter(|read| rows.contains(&read.row)) {
        let elements = groups::list(part, read.element).iter();
        elements.filter_map(|v| parsed.element(v)).for_each(|v| known[v as usize] = true);
    }
    let named = parsed.touches.iter().filter(|touch| rows.contains(&touch.row));
    named.for_each(|touch| known[touch.element as usize] = true);
    let changes = |touch: &&Touch| touch.does != Does::Sees && known[touch.element as usize];
    rows.extend(parsed.touches.iter().filter(changes).map(|touch| touch.row));
    Refuted(rows)
}

/// When each element can be added according to its own operations.
fn windows(parsed: &Parsed) -> Result<Vec<Window>, Vec<u32>> {
    let none = Window { from: 0, because: NONE, upto: NONE, proof: NONE, adder: NONE };
    let mut windows = vec![none; parsed.elements];
    // Chooses, of the operations that may add an element, the one that does.
    for (i, touch) in parsed.touches.iter().enumerate().filter(|(_, t)| t.does != Does::Sees) {
        let window = &mut windows[touch.element as usize];
        let says = |i: u32| parsed.touches.get(i as usize).is_some_and(|t| t.does == Does::Flips);
        match (touch.does, says(window.adder)) {
            (Does::Flips, true) => {
                return Err(vec![touch.row, parsed.touches[window.adder as usize].row]);
            }
            (Does::Flips, false) => window.adder = i as u32,
            _ if window.adder == NONE => window.adder = i as u32,
            _ => {}
        }
    }
    for window in &mut windows {
        if let Some(adder) = parsed.touches.get(window.adder as usize) {
            (window.from, window.because) = (adder.inv, adder.row);
        }
    }
    for touch in &parsed.touches {
        let Touch { does, to, inv, res, row, .. } = *touch;
        let window = &mut windows[touch.element as usize];
        if does == Does::Sees && !to {
            if inv > window.from {
                (window.from, window.because) = (inv, row);
            }
        } else if res < window.upto {
            (window.upto, window.proof) = (res, row);
        }
    }
    Ok(windows)
}

/// Adds every element as early as possible.
fn grow(parsed: &Parsed, groups: &Groups, windows: &[Window]) -> Result<Growth, Vec<u32>> {
    let mut comes = vec![NONE; parsed.elements];
    let mut complete = Vec::with_capacity(groups.first.len());
    let mut latest = vec![Seen { row: NONE, element: NONE, inv: 0, res: NONE }; groups.first.len()];
    for (read, group) in parsed.reads.iter().zip(&groups.of_read) {
        let latest = &mut latest[*group as usize];
        if latest.row == NONE || latest.inv < read.inv {
            *latest = *read;
        }
    }
    // Since when the groups so far are complete and read, and which operations are the reason.
    let (mut since, mut because) = (0, [NONE; 2]);
    for (group, elements) in groups.elements.iter().enumerate() {
        let (start, before) = (since, because);
        for &v in elements {
            let window = &windows[v as usize];
            if window.upto == NONE {
                continue;
            }
            let come = window.from.max(start);
            if window.adder == NONE || window.from >= window.upto {
                return Err(vec![window.proof, window.because]);
            }
            if come >= window.upto {
                return Err(vec![window.proof, before[0], before[1]]);
            }
            comes[v as usize] = come;
            if come > since {
                (since, because) = (come, [window.because, NONE]);
            }
        }
        let Some(first) = groups.first.get(group) else { break };
        if since >= first.res {
            return Err(vec![first.row, because[0], because[1]]);
        }
        complete.push(since);
        if latest[group].inv > since {
            (since, because) = (latest[group].inv, [latest[group].row, NONE]);
        } else if since > start {
            // Later groups come after this element, since this read lacks them.
            because[1] = first.row;
        }
    }
    Ok(Growth { comes, complete })
}

/// The rows in an order in which they can have taken effect.
fn schedule(parsed: &Parsed, groups: &Groups, windows: &[Window], growth: &Growth) -> Vec<u32> {
    // By the event after which they take effect; then by group; then the operations that see an
    // element out, additions, the operations that see it in, reads of all elements.
    let mut steps = Vec::with_capacity(parsed.touches.len() + parsed.reads.len());
    for (i, touch) in parsed.touches.iter().enumerate() {
        let v = touch.element as usize;
        let (comes, group) = (growth.comes[v], groups.of[v]);
        let adds = windows[v].adder == i as u32;
        match touch.does {
            Does::Sees if !touch.to => steps.push((touch.inv, group, 0, touch.row)),
            _ if adds && comes != NONE => steps.push((comes, group, 1, touch.row)),
            Does::MaySet => {}
            _ => steps.push((touch.inv.max(comes), group, 2, touch.row)),
        }
    }
    for (read, group) in parsed.reads.iter().zip(&groups.of_read) {
        let at = read.inv.max(growth.complete[*group as usize]);
        steps.push((at, *group, 3, read.row));
    }
    steps.sort_unstable();
    steps.into_iter().map(|(.., row)| row).collect()
}
