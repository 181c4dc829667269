//! No workload passes a store that loses acknowledged writes, unless its guarantee allows that.

use danso_vocab::{Finding, Time, Verdict, Workload};

use self::Defect::{ForgetsAt, Ignores, IgnoresFrom};
use super::defaults;
use super::stores::Store;
use super::stores::coordination::{Elections, Leases, Locks};
use super::stores::messages::{Job, Logs, Queue};
use super::stores::orders::Orders;
use super::stores::transactions::Database;
use super::stores::values::{Bank, Counters, Echo, Ids, Ledger, Lists, Registers, Sets};
use super::stores::watches::Watches;
use crate::simulation::Simulation;
use crate::{WORKLOADS, bank, is_optional, long_fork};

const WORKERS: u32 = 4;
const LOAD_SECONDS: u64 = 4;
const END_OF_LOAD: Time = Time(LOAD_SECONDS * 1_000_000_000);

/// More than the TTL of a lease before the end, since an ignored renewal shows only then.
const DURING_LOAD: Time = Time(END_OF_LOAD.0 / 4);

#[derive(Clone, Copy, Debug, PartialEq)]
enum Defect {
    /// It restarts once, without its data.
    ForgetsAt(Time),
    /// From then on it answers every call as usual, but keeps none of its effects.
    IgnoresFrom(Time),
    /// The same for one operation, all the time.
    Ignores(&'static str),
}

/// The workloads that pass a store with one of these defects, and why.
const EXCEPTIONS: &[(&str, &[Defect], &str)] = &[
    (
        "echo",
        &[
            ForgetsAt(DURING_LOAD),
            ForgetsAt(END_OF_LOAD),
            IgnoresFrom(Time(0)),
            IgnoresFrom(DURING_LOAD),
            Ignores("echo"),
        ],
        "it has no state",
    ),
    (
        "long-fork",
        &[ForgetsAt(DURING_LOAD), ForgetsAt(END_OF_LOAD), IgnoresFrom(DURING_LOAD)],
        "without `consistency`, only long forks are anomalies",
    ),
    (
        "lease",
        &[ForgetsAt(END_OF_LOAD)],
        "a key is promised only for its TTL, which may be over before the closing phase, so \
         that phase reads no key of the load",
    ),
    (
        "queue",
        &[Ignores("dequeue"), Ignores("nack")],
        "the message is delivered again, as at-least-once allows",
    ),
    ("queue", &[Ignores("drain")], "nothing follows the drain that finds no message left"),
    ("batch", &[Ignores("claim")], "several workers may get a task, if its records count once"),
    ("lock", &[Ignores("release")], "the lock is held until its lease expires, by one holder"),
    ("kafka", &[Ignores("commit-offsets")], "a consumer that starts too early misses no message"),
    ("watch", &[Ignores("compact")], "a store may keep more revisions than it must"),
];

fn defects(workload: &Workload) -> impl Iterator<Item = Defect> {
    let writes = workload.ops.iter().filter(|op| !op.reads && !is_optional(workload, op.f));
    let of_all_writes = [
        ForgetsAt(DURING_LOAD),
        ForgetsAt(END_OF_LOAD),
        IgnoresFrom(Time(0)),
        IgnoresFrom(DURING_LOAD),
    ];
    of_all_writes.into_iter().chain(writes.map(|op| Ignores(op.f)))
}

fn run(simulation: &Simulation, fresh: impl Store, mut defect: Option<Defect>) -> Finding {
    let mut store = fresh.clone();
    let (_, finding) = simulation.run(LOAD_SECONDS, &mut |call, node, now| match defect {
        Some(ForgetsAt(time)) if time <= now => {
            (store, defect) = (fresh.clone(), None);
            store.apply(call, node, now)
        }
        Some(IgnoresFrom(time)) if time <= now => store.clone().apply(call, node, now),
        Some(Ignores(f)) if call.f == f => store.clone().apply(call, node, now),
        _ => store.apply(call, node, now),
    });
    finding
}

/// The finding of a workload with default parameters on its store.
fn finding(workload: &'static Workload, defect: Option<Defect>) -> Finding {
    let (params, simulation) = (defaults(workload), &Simulation::new(workload, &[], WORKERS));
    match workload.name {
        "register" | "cache" | "files" => run(simulation, Registers::default(), defect),
        "append" | "set" | "shop" | "broadcast" | "g-set" => {
            run(simulation, Lists::default(), defect)
        }
        "crdt-set" => run(simulation, Sets::default(), defect),
        "counter" | "crdt-counter" => run(simulation, Counters::default(), defect),
        "unique-ids" => run(simulation, Ids::default(), defect),
        "echo" => run(simulation, Echo, defect),
        "bank" => run(simulation, Bank::new(&bank::opening(&params).unwrap()), defect),
        "ledger" => run(simulation, Ledger::default(), defect),
        "txn-list-append" | "txn-rw-register" | "write-skew" | "long-fork" | "phantom" => {
            run(simulation, Database::default(), defect)
        }
        "queue" => run(simulation, Queue::default(), defect),
        "batch" => run(simulation, Job::default(), defect),
        "kafka" => run(simulation, Logs::default(), defect),
        "saga-orders" => run(simulation, Orders::default(), defect),
        "lock" => run(simulation, Locks::default(), defect),
        "leader" => run(simulation, Elections::default(), defect),
        "lease" => {
            run(simulation, Leases::new(params.millis("ttl-ms", 0..=u32::MAX).unwrap()), defect)
        }
        "watch" => run(simulation, Watches::default(), defect),
        name => panic!("the workload {name} needs a store"),
    }
}

#[test]
fn a_correct_store_is_valid() {
    for workload in WORKLOADS {
        let finding = finding(workload, None);
        assert_eq!(finding.verdict, Verdict::Valid, "{}: {}", workload.name, finding.reason);
    }
}

#[test]
fn a_store_that_loses_writes_is_valid_only_by_an_exception() {
    let mut wrong = Vec::new();
    for workload in WORKLOADS {
        for defect in defects(workload) {
            let (name, finding) = (workload.name, finding(workload, Some(defect)));
            let exception = EXCEPTIONS.iter().find(|it| it.0 == name && it.1.contains(&defect));
            match (finding.verdict == Verdict::Valid, exception) {
                (true, None) => wrong.push(format!("{name} passes {defect:?}: {}", finding.reason)),
                (false, Some((.., why))) => {
                    wrong.push(format!("{name} needs no exception for {defect:?}: {why}"));
                }
                _ => {}
            }
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn long_fork_finds_lost_writes_if_it_is_given_a_level() {
    let level = [("consistency", "strict-serializable".into())];
    let simulation = Simulation::new(&long_fork::WORKLOAD, &level, WORKERS);
    let verdict = |defect| run(&simulation, Database::default(), defect).verdict;
    assert_eq!(verdict(None), Verdict::Valid);
    for defect in defects(&long_fork::WORKLOAD) {
        assert_eq!(verdict(Some(defect)), Verdict::Invalid, "{defect:?}");
    }
}
