//! The workload `lease` against a store in memory.

use std::collections::BTreeMap;
use std::time::Duration;

use danso_vocab::{Call, Finding, History, NodeId, Outcome, Time, Verdict};

use super::WORKLOAD;
use crate::simulation::Simulation;
use crate::tests::stores::Store;
use crate::tests::stores::coordination::Leases;

/// The seconds during which the first node does not answer.
const OUTAGE: std::ops::Range<f64> = 4.0..10.0;

/// Runs the workload. With `has_stale_leader`, the first node misses the renewals during its outage,
/// and afterwards ends the leases that it knew before. Leases last `factor` times their TTL.
fn run(has_stale_leader: bool, factor: u32) -> (History, Finding) {
    let mut leases = Leases::new(Duration::from_secs(2) * factor);
    // The leases that the first node knows.
    let mut stale = BTreeMap::new();
    let mut store = |call: &Call, node: NodeId, now: Time| {
        if now.secs() < OUTAGE.start {
            stale = leases.expiries.clone();
        } else if OUTAGE.contains(&now.secs()) && node == NodeId(1) {
            return Outcome::Info("timeout".into());
        }
        if has_stale_leader && now.secs() >= OUTAGE.end {
            leases.expiries.retain(|id, _| !stale.contains_key(id));
        }
        leases.apply(call, node, now)
    };
    Simulation::new(&WORKLOAD, &[], 6).run(12, &mut store)
}

#[test]
fn holders_renew_through_other_nodes_and_keep_their_leases() {
    let (history, finding) = run(false, 1);
    assert_eq!(finding.verdict, Verdict::Valid, "{}", finding.reason);
    assert!(finding.stats["expired"] > 0, "{}", finding.reason);
    // The home of the first worker is the node with the outage.
    let of_first =
        history.ops().filter(|op| op.process().0 % 6 == 0 && op.inv_time().secs() < 12.0);
    assert_eq!(of_first.filter(|op| op.f() == "grant").count(), 1);
    let is_move = |op: &danso_vocab::Op<'_>| op.f() == "attach" && op.is_ok();
    let attached: Vec<_> = history.ops().filter(is_move).map(|op| op.key_id()).collect();
    assert!((1..attached.len()).any(|i| attached[..i].contains(&attached[i])), "a key moves");
}

#[test]
fn a_former_leader_that_ends_renewed_leases_is_found() {
    let (_, finding) = run(true, 1);
    assert!(finding.stats["early-expiry"] >= 3, "{}", finding.reason);
}

#[test]
fn leases_that_never_expire_are_not_valid() {
    let (_, finding) = run(false, 100);
    assert_eq!(finding.verdict, Verdict::Unknown, "{}", finding.reason);
    assert!(finding.reason.contains("may never expire"), "{}", finding.reason);
}

#[test]
fn leases_are_used_after_their_end() {
    let (history, _) = run(false, 1);
    let lease = |op: danso_vocab::Op<'_>| op.arg().get("lease").cloned();
    for f in ["renew", "attach"] {
        let mut revokes = history.ops().filter(|op| op.f() == "revoke" && op.is_ok());
        let is_used_elsewhere = revokes.any(|revoke| {
            let mut later = history.ops().skip(revoke.row());
            later.any(|op| op.f() == f && lease(op) == lease(revoke) && op.node() != revoke.node())
        });
        assert!(is_used_elsewhere, "{f}");
    }
    let mut reads = history.ops().filter(|op| op.f() == "read" && op.is_ok());
    assert!(reads.any(|op| op.key().unwrap().to_string().ends_with('b')), "a second key is read");
}
