//! Tests of the checker `lease`: each anomaly by hand, and random histories in `random`.

mod oracle;
mod random;

use std::time::Duration;

use danso_checkers_common::testing::history;
use danso_vocab::{
    Call, Checker, Event, Finding, Limits, NodeId, Outcome, Process, Time, Value, Verdict,
};

use super::Lease;

const MS: u64 = 1_000_000;

/// The times of an operation in ms, its call and its outcome.
type Timed = (u64, u64, Call, Outcome);

fn call(f: &'static str, lease: i64) -> Call {
    let arg = match f {
        "grant" => Value::from_entries([("ttl-ms", 1_000.into())]),
        "attach" => Value::from_entries([("lease", lease.into()), ("value", lease.into())]),
        "read" => Value::Nil,
        _ => Value::from_entries([("lease", lease.into())]),
    };
    Call::new(f, arg).on("k")
}

fn ok(begin: u64, end: u64, f: &'static str, lease: i64, ret: impl Into<Value>) -> Timed {
    (begin, end, call(f, lease), Outcome::Ok(ret.into()))
}

fn info(begin: u64, f: &'static str, lease: i64) -> Timed {
    (begin, begin + 1, call(f, lease), Outcome::Info("timeout".into()))
}

fn read(begin: u64, end: u64, ret: impl Into<Value>) -> Timed {
    ok(begin, end, "read", 0, ret)
}

/// Checks these operations, after a key was attached to lease 1, which has a TTL of 1 s.
fn check_with(checker: Lease, ops: Vec<Timed>) -> Finding {
    check_on(checker, ops, &|_| None)
}

/// The same with the node of each call.
fn check_on(checker: Lease, ops: Vec<Timed>, node: &dyn Fn(&Call) -> Option<NodeId>) -> Finding {
    let first = [ok(0, 10, "grant", 0, 1), ok(20, 30, "attach", 1, ()), read(40, 50, 1)];
    let mut events = Vec::new();
    for (process, (begin, end, call, outcome)) in
        (0..).map(Process).zip(first.into_iter().chain(ops))
    {
        events.push((Time(begin * MS), Event::Invoke { process, node: node(&call), call }));
        events.push((Time(end * MS), Event::Complete { process, outcome }));
    }
    events.sort_by_key(|(time, _)| *time);
    checker.check(&history(events), &Limits::default())
}

fn names(ops: Vec<Timed>) -> Vec<String> {
    let finding = check_with(Lease::default(), ops);
    assert_ne!(finding.verdict, Verdict::Unknown, "{}", finding.reason);
    finding.anomalies.iter().map(|anomaly| anomaly.name.to_string()).collect()
}

#[test]
fn a_lease_lives_from_the_invocation_of_its_last_acknowledged_renewal() {
    let renew = || ok(500, 900, "renew", 1, true);
    let finding = check_with(Lease::default(), vec![renew(), read(1_400, 1_490, ())]);
    assert_eq!(
        finding.reason,
        "p4's read (#8) found no key at 1.490 s, but the lease of k had to live until 1.500 s: its \
         TTL is 1.000 s, and p3's renew (#6) began at 0.500 s and succeeded"
    );
    // A slow read, a renewal of unknown outcome and a tolerance each allow it.
    assert!(names(vec![renew(), read(1_400, 1_510, ())]).is_empty());
    assert!(names(vec![info(500, "renew", 1), read(1_400, 1_490, ())]).is_empty());
    let tolerant = Lease::new(Duration::from_millis(20));
    assert_eq!(check_with(tolerant, vec![renew(), read(1_400, 1_490, ())]).verdict, Verdict::Valid);
}

#[test]
fn a_revocation_may_take_effect_once_it_has_begun() {
    assert!(names(vec![info(100, "revoke", 1), read(200, 210, 1), read(300, 310, ())]).is_empty());
    assert_eq!(names(vec![read(100, 110, ()), info(200, "revoke", 1)]), ["early-expiry"]);
}

#[test]
fn a_key_that_has_moved_outlives_its_former_lease() {
    let moved = |attach| {
        vec![ok(100, 110, "grant", 0, 2), attach, ok(200, 210, "revoke", 1, ()), read(300, 310, ())]
    };
    assert_eq!(names(moved(ok(120, 130, "attach", 2, ()))), ["early-expiry"]);
    assert!(names(moved(info(120, "attach", 2))).is_empty());
}

#[test]
fn an_attach_of_unknown_outcome_has_happened_once_a_read_shows_it() {
    let moved = |more: Vec<Timed>| {
        names(
            [ok(100, 110, "grant", 0, 2), info(120, "attach", 2)].into_iter().chain(more).collect(),
        )
    };
    let (shown, revoke) = (|| read(200, 210, 2), || ok(220, 230, "revoke", 1, ()));
    assert_eq!(moved(vec![shown(), revoke(), read(300, 310, ())]), ["early-expiry"]);
    assert_eq!(moved(vec![shown(), read(300, 310, 1)]), ["stale-read"]);
    assert_eq!(moved(vec![shown(), read(2_000, 2_010, ()), read(2_100, 2_110, 2)]), ["stale-read"]);
    // It may take effect late, and a read does not say which of two attempts it shows.
    assert!(moved(vec![revoke(), read(300, 310, ()), read(400, 410, 2)]).is_empty());
    assert!(moved(vec![read(200, 400, 2), read(300, 310, 1)]).is_empty());
    let retried = vec![
        ok(100, 110, "grant", 0, 2),
        info(120, "attach", 2),
        info(130, "attach", 2),
        shown(),
        read(2_000, 2_010, ()),
        read(2_100, 2_110, 2),
    ];
    assert_eq!(check_with(Lease::default(), retried).verdict, Verdict::Unknown);
}

#[test]
fn each_anomaly_has_its_name() {
    for (ops, name) in [
        (vec![read(2_000, 2_010, ()), ok(2_100, 2_110, "renew", 1, 1)], "early-expiry"),
        (vec![ok(100, 110, "renew", 1, 0)], "renewal-refused"),
        (vec![ok(100, 110, "revoke", 1, ()), read(200, 210, 1)], "key-outlived-lease"),
        (vec![read(2_000, 2_010, ()), read(2_100, 2_110, 1)], "stale-read"),
        (vec![read(100, 110, 7)], "unexpected-value"),
        (
            vec![ok(100, 110, "revoke", 1, ()), ok(120, 130, "renew", 1, true)],
            "ended-lease-accepted",
        ),
        (
            vec![ok(100, 110, "revoke", 1, ()), ok(120, 130, "attach", 1, ())],
            "ended-lease-accepted",
        ),
        (vec![read(2_000, 2_010, ()), ok(2_100, 2_110, "attach", 1, ())], "ended-lease-accepted"),
        (vec![ok(2_000, 2_010, "renew", 1, false), read(2_100, 2_110, 1)], "key-outlived-lease"),
        (vec![ok(100, 110, "grant", 0, 1)], "duplicate-id"),
    ] {
        assert_eq!(names(ops), [name]);
    }
}

#[test]
fn what_cannot_be_decided_is_unknown() {
    for (ops, reason) in [
        (vec![read(12_000, 12_010, 1)], "may never expire"),
        (vec![ok(100, 110, "renew", 9, true)], "which no grant returned"),
        (vec![read(100, 110, "1")], "as text"),
    ] {
        let finding = check_with(Lease::default(), ops);
        assert_eq!(finding.verdict, Verdict::Unknown);
        assert!(finding.reason.contains(reason), "{}", finding.reason);
    }
    assert!(names(vec![read(12_000, 12_010, 1), read(13_000, 13_010, ())]).is_empty());
    let unread = check_with(Lease::new(Duration::from_millis(990)), Vec::new());
    assert_eq!(unread.reason, "no key was read while its lease had to be alive");
}

#[test]
fn the_keys_of_a_lease_end_together() {
    let other = |(begin, end, call, outcome): Timed| (begin, end, call.on("other"), outcome);
    let with = |read_at| {
        let attach = other(ok(100, 110, "attach", 1, ()));
        names(vec![attach, read(2_000, 2_010, ()), other(read(read_at, 2_500, 1))])
    };
    assert_eq!(with(2_020), ["key-outlived-lease"]);
    assert!(with(2_005).is_empty());
}

#[test]
fn the_id_of_a_lease_that_has_ended_may_be_used_again() {
    let again = vec![
        ok(100, 110, "revoke", 1, ()),
        ok(120, 130, "grant", 0, 1),
        ok(140, 150, "renew", 1, true),
    ];
    let reason = check_with(Lease::default(), again).reason;
    assert!(
        reason.starts_with("1 read found its key while 2 leases with 1 renewal had"),
        "{reason}"
    );
}

#[test]
fn another_node_may_renew_a_revoked_lease_for_one_ttl() {
    let with = |f, at, elsewhere: &str| {
        let ops = vec![ok(100, 110, "revoke", 1, ()), ok(at, at + 10, f, 1, true)];
        check_on(Lease::default(), ops, &|call| Some(NodeId(1 + u16::from(call.f == elsewhere))))
    };
    assert!(with("renew", 120, "revoke").reason.contains("tolerated: 1 renewal within one TTL"));
    for finding in
        [with("renew", 1_200, "revoke"), with("renew", 120, "grant"), with("attach", 120, "revoke")]
    {
        assert_eq!(finding.anomalies[0].name, "ended-lease-accepted");
    }
}
