//! `classify`: which classes of cycles a dependency graph contains, each with a shortest one.
//!
//! | class | its edges |
//! | --- | --- |
//! | G0 | only `ww` |
//! | G1c | `ww` and `wr`, at least one `wr` |
//! | G-single | exactly one `rw` |
//! | G-nonadjacent | several `rw`, no two in a row |
//! | G2-item | several `rw`, two of them in a row |
//!
//! A cycle of class `X-process` also has edges of the order of processes, one of class `X-realtime`
//! also real-time order.
//!
//! Existence is decided exactly and, except for G-single, in linear time; what is limited is only the
//! effort to find the shortest cycle. Some facts that make this possible:
//!
//! - A closed walk without two `rw` in a row contains a cycle without two in a row: if it repeats a
//!   node, it is split there into two walks, and only one of them can have got two in a row.
//! - Real-time order needs no edges. Of two steps `a → b`, `c → d` in real-time order, one of
//!   `a → d` and `c → b` is one, too. So a cycle with several such steps contains a shorter one,
//!   down to a single step: some `x` leads to some `y` that completed before `x` was invoked.
//! - A class is implied by those above it in the table, and by the same ones with fewer kinds of
//!   edges: whatever isolation level it rules out, they rule out as well. An implied class that needs
//!   process or real-time order is left out, and so is a G-nonadjacent or G2-item that is not found
//!   quickly. Where nothing implies it, all walks of the kind that is looked for have its class.

#[cfg(test)]
mod tests;

use danso_vocab::Stop;

use super::cycles::{Found, Path, Rule, Search, Walks};
use super::graph::{Graph, Kinds};
use super::reach::{Stopped, connected};

/// A class of cycles, the most severe one first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Class {
    /// Only writes.
    G0,
    /// Writes, and reads of them.
    G1c,
    /// One read of a version that another transaction of the cycle replaced.
    GSingle,
    /// Several such reads, never two in succession.
    GNonadjacent,
    /// Any number of them.
    G2Item,
}

/// The kinds of order that a cycle needs in addition to data.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Order {
    /// None.
    Data,
    /// The order of the transactions of a process.
    Process,
    /// Real-time order.
    Realtime,
}

/// All cycles of this class and of those above it, with this order or less.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Bound {
    /// The least severe class.
    pub class: Class,
    /// The strongest order.
    pub order: Order,
}

const ITEMS: Kinds = Kinds::WW.and(Kinds::WR);
const DATA: Kinds = ITEMS.and(Kinds::RW);
const ALL: Kinds = DATA.and(Kinds::PROCESS);

impl Bound {
    /// All of them, the weakest requirement first.
    pub(crate) fn all() -> impl Iterator<Item = Bound> {
        use Class::{G0, G1c, G2Item, GNonadjacent, GSingle};
        let orders = [Order::Data, Order::Process, Order::Realtime].into_iter();
        orders.flat_map(|order| {
            [G0, G1c, GSingle, GNonadjacent, G2Item].map(|class| Bound { class, order })
        })
    }

    /// The established name of a cycle of this very class and order.
    pub(crate) fn name(self) -> &'static str {
        let names = match self.class {
            Class::G0 => ["G0", "G0-process", "G0-realtime"],
            Class::G1c => ["G1c", "G1c-process", "G1c-realtime"],
            Class::GSingle => ["G-single", "G-single-process", "G-single-realtime"],
            Class::GNonadjacent => {
                ["G-nonadjacent", "G-nonadjacent-process", "G-nonadjacent-realtime"]
            }
            Class::G2Item => ["G2-item", "G2-item-process", "G2-item-realtime"],
        };
        names[self.order as usize]
    }

    /// Whether a cycle of the other bound is one of this bound, too.
    pub(crate) fn covers(self, other: Bound) -> bool {
        other.class <= self.class && other.order <= self.order
    }

    /// What the edges of these cycles have in common.
    pub(crate) fn rule(self) -> Rule {
        match self.class {
            Class::G0 | Class::G1c | Class::G2Item => Rule::Any,
            Class::GSingle => Rule::One,
            Class::GNonadjacent => Rule::Apart,
        }
    }

    /// The walks along which these cycles are found, without steps in real-time order.
    pub(crate) fn walks(self, graph: &Graph) -> Walks<'_> {
        let kinds = match self.class {
            Class::G0 => Kinds::WW,
            Class::G1c => ITEMS,
            Class::GSingle | Class::GNonadjacent | Class::G2Item => DATA,
        };
        let kinds = if self.order == Order::Data { kinds } else { kinds.and(Kinds::PROCESS) };
        Walks::new(graph, kinds, self.rule())
    }
}

/// Edges followed to find a shortest cycle of one class, before any cycle is good enough: at least this
/// number, and at least this many times all edges.
const EFFORT: u64 = 1 << 20;
const TIMES: u64 = 4;

/// Cycles of which the shortest one is good enough then.
const SOME: usize = 8;

/// A cycle of dependencies.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Cycle {
    pub(crate) bound: Bound,
    /// Each transaction with the kind of the edge to the next one; after the last one comes the
    /// first one.
    pub(crate) steps: Path,
}

/// Every class of cycles that `graph` contains and that no other implies, each with a shortest cycle;
/// the most severe first.
///
/// # Errors
/// If `stop` was tripped.
pub(crate) fn classify(graph: &Graph, stop: &Stop) -> Result<Vec<Cycle>, Stopped> {
    let nodes = suspects(graph);
    if nodes.is_empty() {
        return Ok(Vec::new());
    }
    let part = graph.part(&nodes);
    let mut judge = Judge { part: &part, stop, found: Vec::new() };
    for bound in Bound::all() {
        if stop.is_tripped() {
            return Err(Stopped);
        }
        if bound.order > Order::Data && judge.is_implied(bound) {
            continue;
        }
        let steps = match bound.order {
            Order::Realtime => judge.across_time(bound),
            _ => judge.closed(bound)?,
        };
        judge.found.extend(steps.map(|steps| Cycle { bound, steps }));
    }
    let mut found = judge.found;
    for cycle in &mut found {
        cycle.steps.retain(|(_, kind)| *kind != Kinds::PASS);
        cycle.steps.iter_mut().for_each(|(node, _)| *node = nodes[*node as usize]);
    }
    found.sort_by_key(|cycle| cycle.bound);
    Ok(found)
}

/// An order in which the transactions may have committed, where a snapshot of the data explains
/// their reads: a transaction with a greater number committed before one with a smaller number.
pub(crate) fn commits(graph: &Graph) -> Vec<u32> {
    let walks = Walks::new(graph, ALL, Rule::Apart);
    let components = walks.components();
    (0..graph.len() as u32).map(|node| components.of[walks.state(node, 1) as usize]).collect()
}

/// The nodes on cycles of any class.
fn suspects(graph: &Graph) -> Vec<u32> {
    let walks = Walks::new(graph, ALL, Rule::Any);
    let components = walks.components();
    let count = components.sizes.len();
    // The earliest completion that a component leads to, and the latest invocation that leads to it.
    let (mut end, mut begin) = (vec![u32::MAX; count], vec![0; count]);
    let of = |node: u32| components.of[node as usize] as usize;
    for node in &components.order {
        let here = of(*node);
        begin[here] = graph.inv(*node).max(begin[here]);
        end[here] = graph.res(*node).min(end[here]);
        for (next, _) in walks.next(*node) {
            end[here] = end[here].min(end[of(next)]);
        }
    }
    for node in components.order.iter().rev() {
        let here = begin[of(*node)];
        for (next, _) in walks.next(*node) {
            begin[of(next)] = here.max(begin[of(next)]);
        }
    }
    let on_cycle = |node: &u32| components.on_cycle(*node) || end[of(*node)] < begin[of(*node)];
    (0..graph.len() as u32).filter(on_cycle).collect()
}

/// Looks for one class after the other.
struct Judge<'g> {
    part: &'g Graph,
    stop: &'g Stop,
    found: Vec<Cycle>,
}

/// An edge that a cycle of a class must contain.
#[derive(Clone, Copy)]
struct Anchor {
    from: u32,
    to: u32,
    kind: Kinds,
}

impl Judge<'_> {
    /// Whether a cycle was found that rules out whatever this class rules out.
    fn is_implied(&self, bound: Bound) -> bool {
        self.found.iter().any(|cycle| bound.covers(cycle.bound))
    }

    /// The edges of one kind that fit.
    fn anchors(&self, kind: Kinds, fits: impl Fn(u32, u32) -> bool) -> Vec<Anchor> {
        let from = 0..self.part.len() as u32;
        let edges = from
            .flat_map(|from| self.part.next(from).map(move |(to, kind)| Anchor { from, to, kind }));
        edges.filter(|edge| edge.kind.has(kind) && fits(edge.from, edge.to)).collect()
    }

    /// A cycle of this class without real-time order.
    fn closed(&self, bound: Bound) -> Result<Option<Path>, Stopped> {
        let Bound { class, order } = bound;
        let more = if order == Order::Data { Kinds::default() } else { Kinds::PROCESS };
        let walks = |class| Bound { class, order }.walks(self.part);
        let plain = match class {
            Class::G0 => walks(Class::G0),
            Class::G1c | Class::GSingle => walks(Class::G1c),
            Class::GNonadjacent | Class::G2Item => walks(Class::G2Item),
        };
        let kind = match (class, order) {
            (Class::G0 | Class::G1c, Order::Process) => Kinds::PROCESS,
            (Class::G0, _) => Kinds::WW,
            (Class::G1c, _) => Kinds::WR,
            _ => Kinds::RW,
        };
        // Cycles of these classes have no two `rw` in a row.
        let is_apart = matches!(class, Class::GSingle | Class::GNonadjacent);
        let around = if is_apart { walks(Class::GNonadjacent) } else { plain };
        let components = around.components();
        let anchors = self.anchors(kind, |from, to| {
            components.same(around.state(from, 0), around.state(to, u32::from(is_apart)))
        });
        if anchors.is_empty() {
            return Ok(None);
        }
        // The walk from the end of the anchor back to its beginning.
        let (back, start, end) = match class {
            Class::G0 | Class::G1c | Class::GSingle => (plain, 0, 0),
            Class::GNonadjacent => (Walks::new(self.part, DATA.and(more), Rule::ApartTwice), 1, 2),
            Class::G2Item => (Walks::new(self.part, DATA.and(more), Rule::Last), 1, 1),
        };
        let starts: Vec<u32> = anchors.iter().map(|a| back.state(a.to, start)).collect();
        let accept = |at: usize, state| state == back.state(anchors[at].from, end);
        let close = |at: usize, path: Path| {
            let Anchor { from, kind, .. } = anchors[at];
            [(from, kind)].into_iter().chain(path).collect::<Path>()
        };
        match shortest(back, &starts, accept) {
            Shortest::Path(at, path, _) => {
                let cycle = close(at, path);
                return Ok(is_simple(&cycle).then(|| without_detours(&cycle)));
            }
            Shortest::Nothing => return Ok(None),
            Shortest::Tired => {}
        }
        let some: Vec<usize> = match class {
            Class::GSingle => {
                let pairs: Vec<_> = anchors.iter().map(|a| (a.to, a.from)).collect();
                connected(plain, &pairs, self.stop)?.into_iter().collect()
            }
            Class::GNonadjacent | Class::G2Item if self.is_implied(bound) => Vec::new(),
            _ => (0..anchors.len()).step_by(anchors.len().div_ceil(SOME)).collect(),
        };
        // All cycles of `plain` have the class, unless two `rw` must not follow each other.
        let (back, start, end) =
            if class == Class::GNonadjacent { (back, start, end) } else { (plain, 0, 0) };
        let (mut search, mut best) = (Search::new(back), None::<Path>);
        for at in some {
            let Anchor { from, to, .. } = anchors[at];
            let (goal, limit) = (back.state(from, end), best.as_ref().map(|cycle| cycle.len() - 2));
            let found =
                search.path(back.state(to, start), limit.unwrap_or(usize::MAX), |s| s == goal);
            if let Found::Path(path, _) = found {
                best = Some(close(at, path));
            }
        }
        Ok(best.map(|cycle| without_detours(&split(cycle))))
    }

    /// A cycle of this class with one step in real-time order. Nothing implies the class, so the
    /// walks that it allows form no cycles without that step.
    fn across_time(&self, bound: Bound) -> Option<Path> {
        let walks = bound.walks(self.part);
        let end = walks.ends(&walks.components());
        let starts: Vec<u32> = (0..self.part.len() as u32)
            .map(|node| walks.state(node, 0))
            .filter(|state| end[*state as usize] < self.part.inv(walks.node(*state)))
            .collect();
        let accept =
            |at: usize, state: u32| self.part.precedes(walks.node(state), walks.node(starts[at]));
        let (mut path, last) = match shortest(walks, &starts, accept) {
            Shortest::Path(_, path, last) => (path, last),
            Shortest::Nothing => return None,
            Shortest::Tired => {
                let found = Search::new(walks).path(starts[0], usize::MAX, |s| accept(0, s));
                let Found::Path(path, last) = found else { return None };
                (path, last)
            }
        };
        path.push((walks.node(last), Kinds::REALTIME));
        Some(without_detours(&path))
    }
}

/// The result of looking for a shortest path from any of several states.
enum Shortest {
    /// Which state it begins with, the path, and the state in which it ends.
    Path(usize, Path, u32),
    /// There is no path.
    Nothing,
    /// The effort was not enough.
    Tired,
}

/// Looks for a shortest path from any of `starts` to a state that `accept` allows for that start.
fn shortest(walks: Walks<'_>, starts: &[u32], accept: impl Fn(usize, u32) -> bool) -> Shortest {
    let mut search = Search::new(walks);
    let effort = EFFORT.max(walks.graph.size() as u64 * TIMES);
    let mut open: Vec<usize> = (0..starts.len()).collect();
    let mut limit = 0;
    while !open.is_empty() {
        limit += 1;
        let mut left = Vec::new();
        for at in open {
            match search.path(starts[at], limit, |state| accept(at, state)) {
                Found::Path(path, last) => return Shortest::Path(at, path, last),
                Found::Cut => left.push(at),
                Found::Nothing => {}
            }
            if search.work > effort {
                return Shortest::Tired;
            }
        }
        open = left;
    }
    Shortest::Nothing
}

fn is_simple(cycle: &Path) -> bool {
    let mut nodes: Vec<u32> = cycle.iter().map(|(node, _)| *node).collect();
    nodes.sort_unstable();
    nodes.windows(2).all(|pair| pair[0] != pair[1])
}

/// Whether no two `rw` follow each other.
fn is_apart(cycle: &[(u32, Kinds)]) -> bool {
    let edges = cycle.iter().map(|(_, kind)| *kind).filter(|kind| *kind != Kinds::PASS);
    let next = edges.clone().cycle().skip(1);
    edges.zip(next).all(|(a, b)| !(a.has(Kinds::RW) && b.has(Kinds::RW)))
}

/// A cycle without repeated nodes from a closed walk without two `rw` in a row.
fn split(mut walk: Path) -> Path {
    loop {
        let mut last = rustc_hash::FxHashMap::default();
        let again = walk
            .iter()
            .enumerate()
            .find_map(|(at, (node, _))| last.insert(*node, at).map(|before| before..at));
        let Some(loops) = again else { return walk };
        let inner: Path = walk.drain(loops).collect();
        if is_apart(&inner) {
            walk = inner;
        }
    }
}

/// The order of a process is transitive, so of several of its steps in a row one is enough.
fn without_detours(cycle: &Path) -> Path {
    let before = cycle.iter().cycle().skip(cycle.len() - 1);
    let needed = |((_, kind), (_, before)): &(&(u32, Kinds), &(u32, Kinds))| {
        !(kind.has(Kinds::PROCESS) && before.has(Kinds::PROCESS))
    };
    cycle.iter().zip(before).filter(needed).map(|(step, _)| *step).collect()
}
