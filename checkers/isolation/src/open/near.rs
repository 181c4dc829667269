//! The search for an order of versions around conflicts only.
//!
//! A part of the transactions has a problem of its own, with the same dependencies between them and
//! the same orders of their versions. If a version or a step between two of them is left out, what
//! remains still leads from one to the other. So a part without a solution proves that the whole has
//! none, while a solution must be verified with the rest.

use danso_vocab::Limits;

use super::super::classes::Bound;
use super::super::cycles::Path;
use super::super::graph::{Graph, Kinds};
use super::orders::Orders;
use super::{Index, Link, NONE, Open, Settled, Undecided};

/// The transactions before and after each one of a conflict that are searched first, and at most.
/// Tests need parts of small histories.
pub(super) const RADIUS: u32 = if cfg!(test) { 0 } else { 15 };
pub(super) const GREATEST: u32 = 1 << 12;

/// Smaller histories are searched as a whole.
const SMALL: usize = if cfg!(test) { 2 } else { 500 };

/// The transactions around these walks, with those that they read from and that read from them; `None`
/// if that is most of them, or there are few.
pub(super) fn nodes(
    index: &Index,
    open: &Open,
    graph: &Graph,
    walks: &[Path],
    radius: u32,
) -> Option<Vec<u32>> {
    if graph.len() < SMALL {
        return None;
    }
    let count = graph.len() as u32;
    let mut around = vec![false; count as usize];
    for (node, _) in walks.iter().flatten() {
        let end = node.saturating_add(radius + 1).min(count);
        around[node.saturating_sub(radius) as usize..end as usize].fill(true);
    }
    let mut taken = around.clone();
    for node in (0..count).filter(|node| around[*node as usize]) {
        for (next, kind) in graph.next(node) {
            taken[next as usize] |= kind.has(Kinds::WR);
        }
        for (_, version) in index.reads.of(node) {
            if let Some(version) = version {
                taken[open.versions[*version as usize].writer as usize] = true;
            }
        }
    }
    let nodes: Vec<u32> = (0..count).filter(|node| taken[*node as usize]).collect();
    (nodes.len() * 4 <= taken.len() * 3).then_some(nodes)
}

impl Open {
    /// Changes the order of the versions of some transactions such that they have no cycle of a bound
    /// among themselves; `false` if there is no such order. `seen` gets every cycle on the way.
    pub(super) fn avoid_near(
        &self,
        index: &Index,
        orders: &mut Orders,
        nodes: &[u32],
        bound: Bound,
        limits: &Limits,
        seen: &mut dyn FnMut(Vec<Link>),
    ) -> Result<bool, Undecided> {
        let (part, versions) = self.part(index, orders, nodes);
        let mut found = Orders::new(&part);
        let mut seen = |cycle: Vec<Link>| seen(in_whole(cycle, nodes, &versions));
        if part.avoid(&Index::new(&part), &mut found, bound, limits, &mut seen)?.is_none() {
            return Ok(false);
        }
        for object in 0..part.first.len() as u32 {
            let order: Vec<u32> = found.of(object).iter().map(|v| versions[*v as usize]).collect();
            orders.permute(&order);
        }
        // Pairs with versions outside of the part.
        orders.arrange(self);
        Ok(true)
    }

    /// Cycles of a bound among some transactions, of which each order of versions has one; `None` if
    /// these transactions alone have an order without any. Each comes with its process, in order.
    pub(crate) fn refute_among(
        &self,
        txns: &[(u32, u32)],
        bound: Bound,
        limits: &Limits,
    ) -> Result<Option<Vec<Vec<Link>>>, Undecided> {
        let nodes: Vec<u32> = txns.iter().map(|(_, txn)| *txn).collect();
        let (mut part, versions) = self.part(&Index::new(self), &Orders::new(self), &nodes);
        part.fixed.add_processes(txns.iter().map(|(process, _)| *process).zip(0..));
        let Settled::Unavoidable(cycles) = part.settle(bound, limits)? else { return Ok(None) };
        Ok(Some(cycles.into_iter().map(|cycle| in_whole(cycle, &nodes, &versions)).collect()))
    }

    /// The problem of some transactions, and which of all versions its versions are.
    fn part(&self, index: &Index, orders: &Orders, nodes: &[u32]) -> (Open, Vec<u32>) {
        let spans = self.fixed.spans();
        let mut number = vec![NONE; spans.len()];
        (0..).zip(nodes).for_each(|(at, node)| number[*node as usize] = at);
        let (mut objects, mut count) = (vec![NONE; self.first.len()], 0);
        let mut object = |of: u32| {
            let number = &mut objects[of as usize];
            if *number == NONE {
                *number = count;
                count += 1;
            }
            *number
        };
        let mut part = Open::new(nodes.iter().map(|node| spans[*node as usize]).collect(), 0);
        part.times = nodes.iter().map(|node| index.times[*node as usize]).collect();
        let (mut versions, mut renumbered) = (Vec::new(), vec![NONE; self.versions.len()]);
        let mut firsts = Vec::new();
        for (at, node) in (0..).zip(nodes) {
            for (of, version) in index.writes.of(*node) {
                let of = object(*of);
                match version {
                    Some(version) => {
                        renumbered[*version as usize] =
                            part.version(of, at, orders.place(*version).into());
                        versions.push(*version);
                    }
                    None => firsts.push((of, at)),
                }
            }
        }
        for (at, node) in (0..).zip(nodes) {
            for (of, version) in index.reads.of(*node) {
                let version = version.map(|version| renumbered[version as usize]);
                if version != Some(NONE) {
                    part.read(at, object(*of), version);
                }
            }
        }
        part.first = vec![NONE; count as usize];
        firsts.into_iter().for_each(|(object, writer)| part.first(object, writer));
        let inside = |a: u32, b: u32| a != NONE && b != NONE;
        for (from, to, kind) in self.fixed.iter() {
            let (from, to) = (number[from as usize], number[to as usize]);
            if inside(from, to) {
                part.fixed.add(from, to, kind);
            }
        }
        for (before, after) in &self.given {
            let (before, after) = (renumbered[*before as usize], renumbered[*after as usize]);
            if inside(before, after) {
                part.precede(before, after);
            }
        }
        (part, versions)
    }
}

/// A cycle of a part, with the numbers that its transactions and versions have in the whole.
fn in_whole(cycle: Vec<Link>, nodes: &[u32], versions: &[u32]) -> Vec<Link> {
    let version = |version: u32| versions[version as usize];
    let whole = |link: Link| Link {
        from: nodes[link.from as usize],
        versions: link.versions.map(|(first, last)| (first.map(version), version(last))),
        ..link
    };
    cycle.into_iter().map(whole).collect()
}
