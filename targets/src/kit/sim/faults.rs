//! The faults of a simulation.

use danso_vocab::Rng;

use super::super::Request;

/// A fault.
#[derive(Clone, Debug)]
pub(crate) enum Fault {
    /// Messages on these directed links are lost.
    Partition(Vec<(usize, usize)>),
    /// These nodes lose all data that is not on disk, and restart later.
    Crash(Vec<usize>),
    /// These nodes are paused.
    Pause(Vec<usize>),
    /// This node receives an operator's request, such as a membership change; its answer is ignored.
    Request(usize, Request),
}

/// Draws a fault for a cluster of `n` nodes.
pub(crate) fn draw(n: usize, rng: &mut Rng) -> Fault {
    let mut nodes: Vec<usize> = (0..n).collect();
    rng.shuffle(&mut nodes);
    let minority = (n.div_ceil(2) - 1).max(1);
    let some = |k: usize| nodes[..k].to_vec();
    match rng.below(12) {
        0 => Fault::Partition(between(&nodes[..1], &nodes[1..])),
        1 => Fault::Partition(between(&nodes[..minority], &nodes[minority..])),
        // One direction only: messages from the first node are lost, or messages to it.
        2 => Fault::Partition(nodes[1..].iter().map(|o| (nodes[0], *o)).collect()),
        3 => Fault::Partition(nodes[1..].iter().map(|o| (*o, nodes[0])).collect()),
        // A single link; and a bridge: one node that both sides can still reach.
        4 => Fault::Partition(between(&nodes[..1], &nodes[1..2])),
        5 => Fault::Partition(between(&nodes[1..=minority], &nodes[minority + 1..])),
        6 | 7 => Fault::Crash(some(1)),
        8 => Fault::Crash(some(minority)),
        9 => Fault::Crash(some(n)),
        10 => Fault::Pause(some(1)),
        _ => Fault::Pause(some(minority)),
    }
}

/// All links between two groups, both ways.
pub(crate) fn between(a: &[usize], b: &[usize]) -> Vec<(usize, usize)> {
    let pairs = a.iter().flat_map(|x| b.iter().map(move |y| (*x, *y)));
    pairs.flat_map(|(x, y)| [(x, y), (y, x)]).collect()
}
