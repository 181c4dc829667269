//! The workload `watch` against a store in memory.

use std::collections::BTreeSet;

use danso_vocab::{Finding, History, Outcome, Value, Verdict};

use super::WORKLOAD;
use crate::simulation::Simulation;
use crate::tests::stores::Store;
use crate::tests::stores::watches::{Bug, Watches};

fn run(mut store: Watches, given: &[(&str, Value)], workers: u32) -> (History, Finding) {
    Simulation::new(&WORKLOAD, given, workers).run(5, &mut |call, node, now| {
        let outcome = store.apply(call, node, now);
        assert!(matches!(outcome, Outcome::Ok(_)), "{call} is not on the node of its watch");
        outcome
    })
}

#[test]
fn a_correct_store_is_valid_and_is_watched_in_every_way() {
    for workers in [1, 2, 8] {
        let (history, finding) = run(Watches::default(), &[], workers);
        assert_eq!(finding.verdict, Verdict::Valid, "{workers}: {}", finding.reason);
        assert!(finding.stats["compacted"] > 0, "{workers}");
        assert_eq!(history.fs().count(), WORKLOAD.ops.len(), "{workers}");
        let watches = || history.ops().filter(|op| op.f() == "watch" && op.process().0 <= 1);
        assert_eq!(watches().filter_map(|op| op.node()).collect::<BTreeSet<_>>().len(), 3);
        assert!(watches().any(|op| op.key().is_some()) && watches().any(|op| op.key().is_none()));
        let starts = watches().map(|op| {
            let (from, current) = (op.arg().get("from")?.int()?, op.ret()?.int()?);
            Some(from > current + 1)
        });
        assert!(workers == 1 || starts.collect::<BTreeSet<_>>().len() == 3, "now, past and future");
    }
}

#[test]
fn the_oldest_revision_is_watched_with_and_without_polls() {
    let mix = ["put", "delete", "compact", "watch"].map(|f| (f, Value::Int(1)));
    for (is_stateless, given) in [(false, vec![]), (true, vec![("mix", Value::from_entries(mix))])]
    {
        let (_, finding) = run(Watches::new(Bug::None, is_stateless), &given, 4);
        assert_eq!(finding.verdict, Verdict::Valid, "{}", finding.reason);
        let (_, finding) = run(Watches::new(Bug::Tombstone, is_stateless), &given, 4);
        assert!(finding.stats["missing-event"] > 3, "{}", finding.reason);
    }
}

#[test]
fn a_node_whose_watches_are_silent_is_not_valid() {
    let (_, finding) = run(Watches::new(Bug::Silent, false), &[], 4);
    assert_eq!(finding.verdict, Verdict::Unknown, "{}", finding.reason);
    assert!(finding.reason.contains("on n3 never reached revision"), "{}", finding.reason);
}
