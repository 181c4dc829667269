//! `connected`: whether one of many pairs of nodes is connected by a path.
//!
//! Nodes are numbered in topological order, early transactions first. A path between two nodes uses
//! only nodes between them in this order, which are few since dependencies rarely reach far back in
//! time. One pass over such a range answers `PAIRS` questions at once: each node has a set of the
//! starting points that reach it.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use danso_checkers_common::rows::Rows;
use danso_vocab::Stop;

use super::cycles::{Components, Walks};

/// Pairs that are answered together.
const PAIRS: usize = 256;

/// The first pair `(from, to)` found for which one of these walks leads from one node to the other;
/// `Err` if `stop` was tripped. All sequences of edges must be allowed.
pub(crate) fn connected(
    walks: Walks<'_>,
    pairs: &[(u32, u32)],
    stop: &Stop,
) -> Result<Option<usize>, Stopped> {
    let components = walks.components();
    if let Some(pair) = pairs.iter().position(|(from, to)| components.same(*from, *to)) {
        return Ok(Some(pair));
    }
    let (place, nodes) = arrange(walks, &components);
    let place_of = |node: u32| place[components.of[node as usize] as usize];
    let mut open: Vec<(u32, u32, u32)> = (0..)
        .zip(pairs)
        .map(|(pair, (from, to))| (place_of(*from), place_of(*to), pair))
        .filter(|(from, to, _)| from < to)
        .collect();
    // Pairs with ranges of similar length share a pass, so that few long ones do not slow down all.
    open.sort_by_key(|(from, to, _)| ((to - from).ilog2(), *from));
    let mut reached = vec![[0_u64; PAIRS / 64]; nodes.len()];
    for group in open.chunks(PAIRS) {
        if stop.is_tripped() {
            return Err(Stopped);
        }
        let first = group.iter().map(|(from, ..)| *from).min().unwrap_or(0) as usize;
        let last = group.iter().map(|(_, to, _)| *to).max().unwrap_or(0) as usize;
        for (bit, (from, ..)) in group.iter().enumerate() {
            reached[*from as usize][bit / 64] |= 1 << (bit % 64);
        }
        for at in first..=last {
            let from_here = reached[at];
            if from_here == [0; PAIRS / 64] {
                continue;
            }
            for node in nodes.of(at as u32) {
                for (next, _) in walks.next(*node) {
                    let next = place_of(next) as usize;
                    if next <= last {
                        reached[next]
                            .iter_mut()
                            .zip(from_here)
                            .for_each(|(set, more)| *set |= more);
                    }
                }
            }
        }
        let hit = |(bit, (_, to, _)): &(usize, &(u32, u32, u32))| {
            reached[*to as usize][bit / 64] >> (bit % 64) & 1 == 1
        };
        if let Some((_, (.., pair))) = group.iter().enumerate().find(hit) {
            return Ok(Some(*pair as usize));
        }
        reached[first..=last].fill([0; PAIRS / 64]);
    }
    Ok(None)
}

/// The caller must give up.
#[derive(Debug)]
pub struct Stopped;

/// A topological order of components in which early transactions come first: the place of each
/// component, and the nodes at each place.
fn arrange(walks: Walks<'_>, components: &Components) -> (Vec<u32>, Rows) {
    let (of, count) = (&components.of, components.sizes.len());
    let members = Rows::new(count, of.iter().copied().zip(0..));
    let (mut before, mut time) = (vec![0_u32; count], vec![u32::MAX; count]);
    for (node, here) in (0..).zip(of) {
        time[*here as usize] = time[*here as usize].min(walks.graph.inv(node));
        for (next, _) in walks.next(node) {
            before[of[next as usize] as usize] += u32::from(of[next as usize] != *here);
        }
    }
    let ready = (0..count as u32).filter(|component| before[*component as usize] == 0);
    let mut ready: BinaryHeap<_> = ready.map(|c| Reverse((time[c as usize], c))).collect();
    let (mut place, mut nodes) = (vec![0; count], Rows::default());
    while let Some(Reverse((_, component))) = ready.pop() {
        place[component as usize] = nodes.len() as u32;
        for node in members.of(component) {
            nodes.push(*node);
            for (next, _) in walks.next(*node) {
                let next = of[next as usize];
                if next != component {
                    before[next as usize] -= 1;
                    if before[next as usize] == 0 {
                        ready.push(Reverse((time[next as usize], next)));
                    }
                }
            }
        }
        nodes.end();
    }
    (place, nodes)
}
