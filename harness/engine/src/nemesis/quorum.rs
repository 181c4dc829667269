//! Whether a majority of the nodes runs and is connected while certain faults are active.
//!
//! This is the vertex cover problem: the nodes that a majority can spare must cover all cut links.
//! It is decided by a bounded search tree, which branches on a node of maximum degree. Each step
//! keeps the answer; the cost is exponential in the number of spare nodes, so it is limited by
//! [`MAX_BRANCHES`].
//!
//! The nodes of all roles count together, and a rolling restart takes one of them.

use std::collections::{BTreeMap, BTreeSet};

use danso_vocab::{Fault, NodeId, Nodes, Value};

use super::Impairs;

/// Nodes, each with those from which it is cut off in any direction.
type Cuts = BTreeMap<NodeId, BTreeSet<NodeId>>;

/// The maximum number of branches of the search. More are needed only for elaborate lists of
/// links in large clusters; then the majority counts as lost.
const MAX_BRANCHES: u32 = 20_000;

/// Whether some majority of `nodes` is left in which all nodes run and reach each other, whichever
/// nodes the faults' roles resolve to.
pub(super) fn left<'a>(
    nodes: &[NodeId],
    faults: impl Iterator<Item = (&'a Fault, Impairs)>,
) -> bool {
    let (mut up, mut unknown) = (nodes.iter().copied().collect::<BTreeSet<_>>(), 0);
    let mut links = BTreeSet::new();
    for (fault, impairs) in faults {
        match (impairs, &fault.nodes) {
            (Impairs::Nothing, _) => {}
            (Impairs::OneAtATime, _) => unknown += 1,
            (Impairs::Links, Nodes::These(_)) => {
                let cut = fault.args.get("cut").and_then(Value::list).unwrap_or_default();
                links.extend(cut.iter().filter_map(ends));
            }
            (_, Nodes::These(hit)) => up.retain(|node| !hit.contains(node)),
            (_, Nodes::Followers) => unknown += nodes.len().saturating_sub(1),
            (_, Nodes::Primaries | Nodes::Follower | Nodes::Winner | Nodes::Speaker) => {
                unknown += 1;
            }
        }
    }
    // Majorities overlap: some node belongs to every largest group, and a role may resolve to it.
    // So each role may cost one node, and the next role another one.
    let Some(spare) = up.len().checked_sub(nodes.len() / 2 + 1 + unknown) else { return false };
    let mut cuts = Cuts::new();
    for (a, b) in links {
        if up.contains(&a) && up.contains(&b) {
            cuts.entry(a).or_default().insert(b);
            cuts.entry(b).or_default().insert(a);
        }
    }
    connected_without(spare, cuts, &mut MAX_BRANCHES.clone())
}

/// The nodes at the ends of a link; `None` if one end is the clients.
fn ends(link: &Value) -> Option<(NodeId, NodeId)> {
    let (from, to) = link.pair()?;
    Some((from.str()?.parse().ok()?, to.str()?.parse().ok()?))
}

/// Whether it suffices to leave out `spare` nodes so that no cut is left between the others.
fn connected_without(mut spare: usize, mut cuts: Cuts, trials: &mut u32) -> bool {
    loop {
        cuts.retain(|_, others| !others.is_empty());
        let Some((node, others)) = cuts.iter().max_by_key(|(_, others)| others.len()) else {
            return true;
        };
        let (node, others) = (*node, others.clone());
        let ends: usize = cuts.values().map(BTreeSet::len).sum();
        if ends > 2 * spare * others.len() {
            return false;
        }
        // Of a node with one cut and the other end of that cut, the other end may be left out.
        let single = cuts.values().find(|others| others.len() == 1);
        let out = if let Some(other) = single.and_then(BTreeSet::first) {
            *other
        } else {
            // Either this node is left out, or all from which it is cut off. If no node has more
            // than two cuts, they form rings, and any node of a ring may be left out.
            if others.len() > 2 && others.len() <= spare {
                let Some(left) = trials.checked_sub(1) else { return false };
                *trials = left;
                let mut rest = cuts.clone();
                others.iter().for_each(|other| leave_out(*other, &mut rest));
                if connected_without(spare - others.len(), rest, trials) {
                    return true;
                }
            }
            node
        };
        leave_out(out, &mut cuts);
        spare -= 1;
    }
}

fn leave_out(node: NodeId, cuts: &mut Cuts) {
    cuts.remove(&node);
    for others in cuts.values_mut() {
        others.remove(&node);
    }
}

#[cfg(test)]
mod tests {
    use danso_vocab::Rng;

    use super::*;
    use crate::nemesis::tests::plan;

    fn fault(nodes: Nodes, cut: &[[&str; 2]]) -> Fault {
        let cut = cut.iter().map(|[a, b]| [*a, *b].into()).collect();
        Fault::new("x", nodes, Value::from_entries([("cut", Value::List(cut))]))
    }

    fn holds(count: u16, faults: &[(Fault, Impairs)]) -> bool {
        left(&NodeId::all(count), faults.iter().map(|(f, i)| (f, *i)))
    }

    fn these(nodes: &[u16]) -> Nodes {
        Nodes::These(nodes.iter().copied().map(NodeId).collect())
    }

    #[test]
    fn a_minority_may_be_down_and_no_more() {
        let down = |nodes: &[u16]| (fault(these(nodes), &[]), Impairs::Nodes);
        assert!(holds(3, &[]));
        let rolling = || (fault(these(&[1, 2, 3]), &[]), Impairs::OneAtATime);
        assert!(holds(3, &[rolling()]));
        assert!(!holds(3, &[rolling(), down(&[1])]));
        assert!(holds(3, &[down(&[1])]));
        assert!(!holds(3, &[down(&[1]), down(&[2])]));
        assert!(holds(3, &[down(&[1]), down(&[1])]));
        assert!(holds(5, &[down(&[1, 2])]));
        assert!(!holds(5, &[down(&[1, 2]), (fault(Nodes::Primaries, &[]), Impairs::Nodes)]));
        assert!(!holds(3, &[(fault(Nodes::Followers, &[]), Impairs::Nodes)]));
        assert!(holds(3, &[(fault(these(&[1, 2, 3]), &[]), Impairs::Nothing)]));
    }

    #[test]
    fn a_cut_leaves_a_majority_or_does_not() {
        let cut = |links: &[[&str; 2]]| (fault(these(&[1]), links), Impairs::Links);
        let alone = cut(&[["n1", "n2"], ["n2", "n1"], ["n1", "n3"], ["n3", "n1"]]);
        assert!(holds(3, std::slice::from_ref(&alone)));
        assert!(!holds(3, &[alone.clone(), (fault(these(&[2]), &[]), Impairs::Nodes)]));
        assert!(holds(3, &[alone.clone(), (fault(these(&[1]), &[]), Impairs::Nodes)]));
        let ring = cut(&[["n1", "n2"], ["n2", "n3"], ["n3", "n1"]]);
        assert!(!holds(3, &[ring]), "nobody hears another both ways");
        let bridge = cut(&[["n1", "n3"], ["n3", "n1"]]);
        assert!(holds(3, &[bridge]), "n2 with either of them");
        assert!(!holds(3, &[alone, (fault(Nodes::Primaries, &[]), Impairs::Nodes)]));
    }

    /// The definition, literally: for all nodes that roles may resolve to, some majority is left.
    fn by_definition(count: u16, down: u32, unknown: u32, cuts: &[(u16, u16)]) -> bool {
        let all = (1_u32 << count) - 1;
        let intact = |group: u32| {
            let has = |node: u16| group & (1 << node) != 0;
            cuts.iter().all(|(a, b)| !(has(*a) && has(*b)))
        };
        let majority = |alive: u32| {
            (0..=all).any(|group| {
                group & !alive == 0 && group.count_ones() > u32::from(count) / 2 && intact(group)
            })
        };
        let mut lost = (0..=all).filter(|lost| lost.count_ones() == unknown.min(u32::from(count)));
        lost.all(|lost| majority(all & !down & !lost))
    }

    #[test]
    fn the_answer_is_that_of_the_definition() {
        let mut rng = Rng::new(3);
        let mut answers = [0; 2];
        for _ in 0..6_000 {
            let count = rng.between(1, 8) as u16;
            let density = rng.between(0, 4);
            let pairs = (0..count).flat_map(|a| (0..a).map(move |b| (a, b)));
            let cuts: Vec<_> = pairs.filter(|_| rng.chance(density, 10)).collect();
            let down: Vec<u16> = (0..count).filter(|_| rng.chance(1, 10)).collect();
            let unknown = rng.below(10).saturating_sub(6) as usize;
            let name = |node: u16| NodeId(node + 1).to_string();
            let links: Vec<_> = cuts.iter().map(|(a, b)| [name(*a), name(*b)].into()).collect();
            let args = Value::from_entries([("cut", Value::List(links))]);
            let cut = Fault::new("x", these(&[1]), args);
            let hit: Vec<u16> = down.iter().map(|node| node + 1).collect();
            let mut faults = vec![(cut, Impairs::Links), (fault(these(&hit), &[]), Impairs::Nodes)];
            faults.resize(2 + unknown, (fault(Nodes::Primaries, &[]), Impairs::Nodes));
            let down = down.iter().fold(0, |all, node| all | 1 << node);
            let expected = by_definition(count, down, unknown as u32, &cuts);
            assert_eq!(holds(count, &faults), expected, "{count} nodes, {faults:?}");
            answers[usize::from(expected)] += 1;
        }
        assert!(answers.iter().all(|n| *n > 1_000), "{answers:?}");
    }

    #[test]
    fn large_clusters_are_decided_at_once() {
        let down = |nodes: &[u16]| (fault(these(nodes), &[]), Impairs::Nodes);
        let nodes: Vec<u16> = (1..=50).collect();
        assert!(holds(101, &[down(&nodes)]));
        assert!(!holds(101, &[down(&nodes), (fault(Nodes::Primaries, &[]), Impairs::Nodes)]));
        for (shape, left) in [("halves", true), ("majorities-ring", false), ("majority", true)] {
            let cut = plan("partition", &[("shape", shape.into())], 101, 1).unwrap();
            assert_eq!(holds(101, &[(cut, Impairs::Links)]), left, "{shape}");
        }
        // As many cuts as possible that cannot be decided one after the other.
        let mut rng = Rng::new(1);
        let name = |rng: &mut Rng| NodeId(rng.between(1, 101) as u16).to_string();
        let links = (0..160).map(|_| [name(&mut rng), name(&mut rng)].into()).collect();
        let args = Value::from_entries([("cut", Value::List(links))]);
        let cut = Fault::new("x", these(&[1]), args);
        holds(101, &[(cut, Impairs::Links)]);
    }
}
