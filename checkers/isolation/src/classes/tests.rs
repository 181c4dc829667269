//! Compares [`classify`] with an enumeration of all cycles.

use std::collections::BTreeMap;

use danso_testing::assert_coverage;
use danso_testing::random::cases;
use danso_vocab::Rng;

use super::*;
use crate::graph::GraphBuilder;
use crate::ids::{Span, indices};

fn txn(number: u32) -> TxnId {
    TxnId::from_raw(number)
}

fn builder(spans: impl IntoIterator<Item = (u32, u32)>) -> GraphBuilder {
    GraphBuilder::with_spans(spans.into_iter().map(|(inv, res)| Span::new(inv, res)).collect())
}

/// A random graph. Nodes are numbered by invocation, and each process has one open at a time.
fn random(rng: &mut Rng) -> DependencyGraph {
    let nodes = rng.between(2, 6) as u32;
    let processes = rng.between(1, 5) as u32;
    let mut free = vec![0; processes as usize];
    let mut last = vec![None; processes as usize];
    let mut spans = Vec::new();
    let mut sessions = Vec::new();
    let mut now = 0;
    for node in 0..nodes {
        let process = rng.below(u64::from(processes)) as usize;
        now = now.max(free[process]) + 1;
        let end = now * 10 + 1 + rng.below(60) as u32;
        free[process] = end / 10 + 1;
        let closed = rng.chance(9, 10);
        spans.push((now * 10, if closed { end } else { u32::MAX }));
        if let Some(before) = last[process].replace(node) {
            sessions.push((before, node));
        }
    }
    let mut edges = builder(spans);
    let with_sessions = rng.chance(1, 2);
    for (before, node) in sessions.into_iter().filter(|_| with_sessions) {
        edges.add(txn(before), txn(node), EdgeKinds::PROCESS);
    }
    let kinds = [EdgeKinds::WW, EdgeKinds::WR, EdgeKinds::RW];
    let some = rng.between(1, 3);
    for _ in 0..rng.between(1, u64::from(2 * nodes)) {
        let [from, to] = [(), ()].map(|()| rng.below(u64::from(nodes)) as u32);
        edges.add(txn(from), txn(to), kinds[(3 - 1 - rng.below(some)) as usize]);
    }
    edges.finish()
}

/// The class of a cycle with these edges.
fn class_of(steps: &[EdgeKinds]) -> CycleBound {
    let count = |kind| steps.iter().filter(|step| step.intersects(kind)).count();
    let both = |at: usize| {
        steps[at].intersects(EdgeKinds::RW)
            && steps[(at + 1) % steps.len()].intersects(EdgeKinds::RW)
    };
    let class = match count(EdgeKinds::RW) {
        0 if count(EdgeKinds::WR) == 0 => CycleClass::G0,
        0 => CycleClass::G1c,
        1 => CycleClass::GSingle,
        _ if (0..steps.len()).any(both) => CycleClass::G2Item,
        _ => CycleClass::GNonadjacent,
    };
    let order = match (count(EdgeKinds::REALTIME), count(EdgeKinds::PROCESS)) {
        (0, 0) => OrderKind::Data,
        (0, _) => OrderKind::Process,
        _ => OrderKind::Realtime,
    };
    CycleBound { class, order }
}

/// All edges, those of real-time order and the whole order of processes included.
fn all_edges(graph: &DependencyGraph) -> Vec<Vec<(TxnId, EdgeKinds)>> {
    let nodes = graph.nodes();
    let mut all: Vec<Vec<(TxnId, EdgeKinds)>> =
        nodes.clone().map(|n| graph.successors(n).collect()).collect();
    for node in (0..graph.len()).rev().map(TxnId::new) {
        let later: Vec<TxnId> =
            graph.successors(node).filter(|e| e.1 == EdgeKinds::PROCESS).map(|e| e.0).collect();
        for next in later {
            let more: Vec<_> =
                all[next.index()].iter().filter(|e| e.1 == EdgeKinds::PROCESS).copied().collect();
            all[node.index()].extend(more);
        }
    }
    for a in nodes.clone() {
        let after = nodes.clone().filter(|b| graph.precedes(a, *b));
        all[a.index()].extend(after.map(|b| (b, EdgeKinds::REALTIME)));
    }
    all
}

/// The classes of all cycles, each with the length of a shortest one.
fn every_cycle(edges: &[Vec<(TxnId, EdgeKinds)>]) -> BTreeMap<CycleBound, usize> {
    fn extend(
        edges: &[Vec<(TxnId, EdgeKinds)>],
        path: &mut Vec<TxnId>,
        kinds: &mut Vec<EdgeKinds>,
        found: &mut BTreeMap<CycleBound, usize>,
    ) {
        let (first, last) = (path[0], path[path.len() - 1]);
        for (to, kind) in &edges[last.index()] {
            kinds.push(*kind);
            if *to == first {
                let least = found.entry(class_of(kinds)).or_insert(usize::MAX);
                *least = kinds.len().min(*least);
            } else if *to > first && !path.contains(to) {
                path.push(*to);
                extend(edges, path, kinds, found);
                path.pop();
            }
            kinds.pop();
        }
    }
    let mut found = BTreeMap::new();
    for first in indices(edges.len()) {
        extend(edges, &mut vec![first], &mut Vec::new(), &mut found);
    }
    found
}

#[test]
fn classes_are_those_of_all_cycles() {
    let mut seen = BTreeMap::<&str, u32>::new();
    for seed in 0..cases(10_000) {
        let graph = random(&mut Rng::new(seed));
        let edges = all_edges(&graph);
        let truth = every_cycle(&edges);
        let found = classify(&graph, &Stop::default()).unwrap();
        let context = || format!("seed {seed}: {edges:?}\n{truth:?}\n{found:?}");
        let implied =
            |bound: CycleBound| found.iter().any(|c| c.bound != bound && bound.covers(c.bound));
        for cycle in &found {
            *seen.entry(cycle.bound.name()).or_default() += 1;
            let kinds: Vec<EdgeKinds> = cycle.steps.iter().map(|(_, kind)| *kind).collect();
            assert_eq!(class_of(&kinds), cycle.bound, "{}", context());
            assert!(is_simple(&cycle.steps), "{}", context());
            for (at, (node, kind)) in cycle.steps.iter().enumerate() {
                let next = cycle.steps[(at + 1) % cycle.steps.len()].0;
                assert!(edges[node.index()].contains(&(next, *kind)), "{}", context());
            }
            // Steps of a process count one by one while the shortest cycle is looked for.
            let sessions = kinds.iter().any(|kind| kind.intersects(EdgeKinds::PROCESS));
            let exact = !sessions && !implied(cycle.bound);
            let least = truth[&cycle.bound];
            assert!(!exact || cycle.steps.len() == least, "{}", context());
        }
        for bound in truth.keys() {
            let is_found = found.iter().any(|c| c.bound == *bound);
            let exact = bound.order == OrderKind::Data && bound.class <= CycleClass::GSingle;
            assert!(is_found || !exact && implied(*bound), "{}", context());
        }
    }
    assert_coverage!(seen.len() >= 14, "the rarest one has its own test: {seen:?}");
}

#[test]
fn real_time_may_separate_two_reads_of_old_versions() {
    let mut edges = builder([(8, 9), (0, 9), (0, 9), (0, 5)]);
    edges.add(txn(0), txn(1), EdgeKinds::RW);
    edges.add(txn(1), txn(2), EdgeKinds::WR);
    edges.add(txn(2), txn(3), EdgeKinds::RW);
    assert_eq!(lengths(edges), [("G-nonadjacent-realtime", 4)]);
}

/// The classes found, each with the length of its cycle.
fn lengths(edges: GraphBuilder) -> Vec<(&'static str, usize)> {
    let found = classify(&edges.finish(), &Stop::default()).unwrap();
    found.iter().map(|cycle| (cycle.bound.name(), cycle.steps.len())).collect()
}

#[test]
fn long_cycles_in_a_large_component_are_classified() {
    let nodes = 6_000;
    let empty = || builder((0..nodes).map(|n| (2 * n, u32::MAX)));
    // Of all `rw`, only the last one is on a cycle without another: it closes the long chain.
    let mut edges = empty();
    for node in 1..nodes {
        edges.add(txn(node - 1), txn(node), EdgeKinds::WW);
        edges.add(txn(node - 1), txn(node), EdgeKinds::RW);
    }
    edges.add(txn(nodes - 1), txn(0), EdgeKinds::RW);
    assert_eq!(lengths(edges), [("G-single", nodes as usize)]);
    // Rings of 40 transactions, joined in a larger ring.
    let mut edges = empty();
    for node in 0..nodes {
        edges.add(
            txn(node),
            txn(if node % 40 == 39 { node - 39 } else { node + 1 }),
            EdgeKinds::RW,
        );
        edges.add(txn(node), txn((node + 40) % nodes), EdgeKinds::RW);
    }
    assert_eq!(lengths(edges), [("G2-item", 40)]);
}

#[test]
fn it_stops_when_asked() {
    let mut edges = builder([(0, 1), (2, 3)]);
    edges.add(txn(0), txn(1), EdgeKinds::WW);
    edges.add(txn(1), txn(0), EdgeKinds::WW);
    let stop = Stop::default();
    stop.trip();
    assert!(classify(&edges.finish(), &stop).is_err());
}
