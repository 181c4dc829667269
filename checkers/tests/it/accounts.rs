//! Recorded histories of sets and counters must have the verdicts that their index lists.

use danso_checkers::{find, models};
use danso_testing::histories;
use danso_vocab::{Finding, History, Limits, Value, Verdict};

/// A history of the folder `real`.
fn recorded(name: &str) -> History {
    super::load(&histories::own("real").join(format!("{name}.jsonl.zst")))
}

fn check(what: &str, history: &History) -> Finding {
    let checker = find(what).unwrap().starting(Value::Nil).unwrap();
    checker.check(history, &Limits::default())
}

#[test]
fn sets_lost_what_their_index_says() {
    for (name, acknowledged, lost) in [
        ("redis_sentinel_set_0", 9_244, 2_971),
        ("redis_sentinel_wait1_set_0", 5_793, 0),
        ("redis_single_kill_aof_no", 300, 300),
        ("redis_single_kill_aof_yes", 300, 0),
        ("pg_async_failover_partition_0", 1_840, 936),
        ("etcd_lock_healthy", 40, 0),
        ("etcd_lock_pauseclient", 86, 4),
    ] {
        let history = recorded(name);
        for what in ["set", "set-full"] {
            let finding = check(what, &history);
            println!("{name}: {what}: {}: {}", finding.verdict, finding.reason);
            let stat = |name: &str| finding.stats.get(name).copied().unwrap_or(0);
            assert_eq!((stat("acknowledged"), stat("lost")), (acknowledged, lost), "{name}");
            let verdict = if lost > 0 { Verdict::Invalid } else { Verdict::Valid };
            assert_eq!(finding.verdict, verdict, "{name}");
            assert!(finding.anomalies.iter().all(|a| a.name == "lost-element"), "{name}");
        }
    }
    // The only final read is of one replica, and the reason must say so.
    let history = recorded("pg_async_failover_partition_0");
    let finding = check("set", &history);
    assert!(finding.reason.contains("the final read of n2"), "{}", finding.reason);
}

#[test]
fn counters_lost_what_their_index_says() {
    let counter = models::counter(0);
    for (name, verdict) in
        [("redis_counter_rmw", Verdict::Invalid), ("redis_counter_watch", Verdict::Valid)]
    {
        let history = recorded(name);
        let finding = counter.check(&history, &Limits::default());
        println!("{name}: {}: {}", finding.verdict, finding.reason);
        assert_eq!(finding.verdict, verdict, "{name}");
    }
}
