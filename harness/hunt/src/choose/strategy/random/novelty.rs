//! [`Novelty`]: which faults have followed each other so far. Schedules that are drawn at random
//! repeat some combinations again and again before others appear at all.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use danso_vocab::{Injection, Nodes, Plan, Value};

/// The weight of a combination that was not tried.
const UNTRIED_WEIGHT: u64 = 1 << 20;
/// A fault that begins this soon after another one has ended still meets its consequences.
const AFTERMATH: Duration = Duration::from_millis(300);
/// The arguments that decide what a fault does.
const DECISIVE_ARGS: [&str; 2] = ["shape", "mode"];
/// The kinds whose modes count as one fault.
const UNDIVIDED_KINDS: [&str; 3] = ["byzantine", "http", "restart-rolling"];

/// How often each pair of successive faults was planned.
#[derive(Debug, Default)]
pub(super) struct Novelty(BTreeMap<String, u32>);

impl Novelty {
    /// The faults of these plans.
    pub(super) fn new<'a>(plans: impl IntoIterator<Item = &'a Plan>) -> Novelty {
        let mut novelty = Novelty::default();
        plans.into_iter().for_each(|plan| novelty.add(plan));
        novelty
    }

    pub(super) fn add(&mut self, plan: &Plan) {
        for combination in combinations(plan) {
            *self.0.entry(combination).or_default() += 1;
        }
    }

    /// How much a plan has that was seldom tried.
    pub(super) fn score(&self, plan: &Plan) -> u64 {
        let times = |combination| u64::from(self.0.get(combination).copied().unwrap_or_default());
        combinations(plan).iter().map(|combination| UNTRIED_WEIGHT / (1 + times(combination))).sum()
    }
}

/// Pairs of faults of which the second begins during the first or soon after it.
fn combinations(plan: &Plan) -> BTreeSet<String> {
    let faults = &plan.schedule.injections;
    let nodes = usize::from(plan.target.nodes());
    let begin = |injection: &Injection| injection.start.earliest().since_start();
    let mut pairs = BTreeSet::new();
    for (i, first) in faults.iter().enumerate() {
        let end = begin(first) + first.lasts + AFTERMATH;
        let next = faults[i + 1..].iter().filter(|second| begin(second) <= end);
        pairs.extend(next.map(|second| format!("{}, {}", word(first, nodes), word(second, nodes))));
    }
    pairs
}

/// What a fault does, and to which part of the cluster.
fn word(injection: &Injection, nodes: usize) -> String {
    let fault = &injection.fault;
    let affected = match &fault.nodes {
        Nodes::These(these) if these.len() >= nodes => "all",
        Nodes::These(these) if these.len() * 2 > nodes => "majority",
        Nodes::These(_) => "minority",
        role => role.word().unwrap_or_default(),
    };
    let names = if UNDIVIDED_KINDS.contains(&&*fault.kind) { &[][..] } else { &DECISIVE_ARGS };
    let decisive = names.iter().filter_map(|name| fault.args.get(name).and_then(Value::str));
    [&*fault.kind, affected].into_iter().chain(decisive).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use danso_vocab::{Fault, FaultId, NodeId, Schedule, Start, Time};

    use super::*;
    use crate::keep::corpus::tests::plan;

    fn with(faults: &[(&'static str, u16, u64)]) -> Plan {
        let injection = |(kind, node, at): &(&'static str, u16, u64)| Injection {
            id: FaultId(0),
            fault: Fault::new(*kind, Nodes::These(vec![NodeId(*node)]), Value::from_entries([])),
            start: Start::At(Time::from(Duration::from_millis(*at))),
            lasts: Duration::from_millis(500),
        };
        Plan { schedule: Schedule::new(faults.iter().map(injection).collect()), ..plan("a") }
    }

    #[test]
    fn what_was_not_tried_is_new() {
        let first = with(&[("kill", 1, 0), ("pause", 2, 400), ("kill", 3, 2_000)]);
        let novelty = Novelty::new([&first]);
        assert_eq!(novelty.0.len(), 1, "{novelty:?}");
        // The same faults of other nodes are no other combination.
        let same = with(&[("kill", 2, 100), ("pause", 3, 700)]);
        assert_eq!(novelty.score(&same), UNTRIED_WEIGHT / 2);
        let other = with(&[("pause", 1, 0), ("kill", 2, 400)]);
        assert_eq!(novelty.score(&other), UNTRIED_WEIGHT);
        assert_eq!(novelty.score(&with(&[("loss", 1, 0)])), 0);
    }
}
