//! Comparison of locks with an oracle, and tests of special cases.

mod exhaustive;
mod fuzz;

use std::collections::BTreeMap;

use danso_checkers_common::index::{Row, indices};
use danso_checkers_common::limits::LimitExceeded;
use danso_vocab::{Call, Checker, Event, History, Model, Outcome, Process, Stop, Time, Value};

use super::super::testing::found;
use super::super::{
    DecideOptions, Decision, NoOrder, Polynomial, Refuted, Subhistory, Unsupported,
};
use super::{Lock, LockKind};
use crate::linearizable;
use crate::linearizable::tests::clients::{self, show};
use crate::linearizable::tests::truth;
use crate::models::{FencedMutex, Mutex, OwnedMutex, ReentrantMutex, RwLock, Semaphore};

/// The results for many histories.
#[derive(Debug, Default)]
struct Tally {
    valid: u64,
    unsupported: u64,
    refuted: BTreeMap<String, u64>,
}

fn decide(lock: Lock, history: &History, witness: bool) -> Decision {
    let rows: Vec<Row> = indices(history.len()).collect();
    lock.decide(&Subhistory { history, rows: &rows }, &DecideOptions { witness, stop: Stop::new() })
}

/// The checker of such locks.
fn checker(lock: Lock) -> Box<dyn Checker> {
    fn with(model: impl Model + 'static, lock: Lock) -> Box<dyn Checker> {
        Box::new(linearizable::Linearizable::new(model).procedure(lock))
    }
    match lock.kind {
        LockKind::Mutex => with(Mutex, lock),
        LockKind::Fenced => with(FencedMutex, lock),
        LockKind::Owned => with(OwnedMutex, lock),
        LockKind::Reentrant => with(ReentrantMutex, lock),
        LockKind::ReadWrite => with(RwLock, lock),
        LockKind::Semaphore(permits) => with(Semaphore::new(permits), lock),
    }
}

/// Compares a decision with the oracle.
fn compare<M: Model + Clone + 'static>(
    model: &M,
    lock: Lock,
    history: &History,
    tally: &mut Tally,
) {
    let rows: Vec<Row> = indices(history.len()).collect();
    let decision = decide(lock, history, true);
    let reported = clients::telling(model, history);
    let why = || format!("{decision:#?}\n{}", show(history));
    match &decision {
        Err(Unsupported(_)) => tally.unsupported += 1,
        Ok(witness) => {
            assert!(clients::linearizable(model, &reported, &rows), "{}", why());
            assert!(clients::replays(model, &reported, witness.as_ref().unwrap()), "{}", why());
            assert_eq!(decide(lock, history, false), Ok(None));
            tally.valid += 1;
        }
        Err(Refuted(_)) => {
            assert!(!clients::linearizable(model, &reported, &rows), "{}", why());
            let (name, core, because) = found(&*checker(lock), history);
            let core: Vec<Row> = core.into_iter().map(Row::new).collect();
            let why = || format!("{name} {core:?} {because} {}", why());
            convinces(model, &reported, &core, &why);
            assert!(because.contains(&core[0].op(&reported).id().to_string()), "{}", why());
            let ops: Vec<_> = history.ops().filter(|op| !model.ignores(op.f())).collect();
            let initial = model.describe(&model.init());
            truth::holds(&truth::Scene { ops: &ops, initial: &initial }, &because)
                .unwrap_or_else(|wrong| panic!("{wrong} {}", why()));
            *tally.refuted.entry(name.clone()).or_default() += 1;
        }
        Err(NoOrder::Limit(_)) => panic!("{}", why()),
    }
}

/// The core is refuted on its own, and no longer if any unit is removed.
fn convinces<M: Model + Clone + 'static>(
    model: &M,
    reported: &History,
    core: &[Row],
    why: &dyn Fn() -> String,
) {
    assert!(!clients::linearizable(model, reported, core), "{}", why());
    let op = |row: Row| row.op(reported);
    let refused = |row: Row| op(row).ret().as_deref() == Some(&Value::Bool(false));
    for &row in core {
        // A hold is removed as a whole: the operations that follow in the same process, up to its
        // release.
        let takes = !op(row).f().contains("release") && !refused(row);
        let belongs = |other: &Row| {
            *other == row || takes && *other > row && op(*other).process() == op(row).process()
        };
        let crashed = takes && !op(row).is_ok();
        let rest: Vec<Row> = core.iter().copied().filter(|other| !belongs(other)).collect();
        let alone = op(row).f().contains("release") && rest.len() + 1 < core.len().max(2);
        if takes && !crashed || refused(row) || alone {
            assert!(clients::linearizable(model, reported, &rest), "without {row:?} {}", why());
        }
    }
}

fn history(events: Vec<(u32, &'static str, Value)>) -> History {
    let event = |(process, f, value): (u32, &'static str, Value)| {
        let process = Process(process);
        match f {
            "ok" => Event::Complete { process, outcome: Outcome::Ok(value) },
            "info" => Event::Complete { process, outcome: Outcome::Info("timeout".into()) },
            f => Event::Invoke { process, node: None, call: Call::new(f, value) },
        }
    };
    History::from_events((1..).map(Time).zip(events.into_iter().map(event))).unwrap()
}

const NIL: Value = Value::Nil;

fn name(lock: Lock, history: &History) -> String {
    match decide(lock, history, true) {
        Err(Refuted(_)) => found(&*checker(lock), history).0,
        Ok(_) => "valid".to_owned(),
        Err(Unsupported(reason)) => format!("unsupported: {reason}"),
        Err(NoOrder::Limit(_)) => "undecided".to_owned(),
    }
}

#[test]
fn two_holders_at_once_are_named() {
    let h = history(vec![
        (0, "acquire", NIL),
        (0, "ok", NIL),
        (1, "acquire", NIL),
        (1, "ok", NIL),
        (0, "release", NIL),
        (0, "ok", NIL),
    ]);
    let (anomaly, rows, because) = found(&*checker(Lock::mutex()), &h);
    assert_eq!((&*anomaly, rows), ("double-grant", vec![1, 0]));
    assert_eq!(
        because,
        "p1's acquire (#2) succeeded although p0's acquire (#0) had succeeded and was not released \
         before"
    );
    assert_eq!(name(Lock::semaphore(2), &h), "valid");
    assert_eq!(name(Lock::semaphore(1), &h), "double-grant");
    assert_eq!(name(Lock::reentrant(), &h), "double-grant");
}

#[test]
fn a_release_that_is_open_may_have_been_done() {
    let h = history(vec![
        (0, "acquire", NIL),
        (0, "ok", NIL),
        (0, "release", NIL),
        (0, "info", NIL),
        (1, "acquire", NIL),
        (1, "ok", NIL),
        (2, "try-lock", NIL),
        (2, "ok", false.into()),
        (1, "add", 7.into()),
        (1, "ok", NIL),
    ]);
    assert_eq!(name(Lock::mutex(), &h), "valid");
}

#[test]
fn who_releases_anothers_lock_is_unfit_or_wrong() {
    let h = history(vec![(0, "acquire", NIL), (0, "ok", NIL), (1, "release", NIL), (1, "ok", NIL)]);
    assert!(name(Lock::mutex(), &h).starts_with("unsupported: #2 p1 release -> nil releases what"));
    assert_eq!(name(Lock::reentrant(), &h), "release-without-hold");
    assert_eq!(name(Lock::owned(), &h), "release-without-hold");
}

#[test]
fn what_anothers_release_might_excuse_is_only_what_follows() {
    let with = |release_first: bool| {
        let release = [(2, "release", NIL), (2, "info", NIL)];
        let mut events = vec![(0, "acquire", NIL), (0, "ok", NIL)];
        if release_first {
            events.extend(release.clone());
        }
        events.extend([(1, "acquire", NIL), (1, "ok", NIL)]);
        if !release_first {
            events.extend(release);
        }
        events.extend([(0, "release", NIL), (0, "ok", NIL)]);
        history(events)
    };
    assert!(name(Lock::mutex(), &with(true)).starts_with("unsupported: #2 p2 release"));
    assert_eq!(name(Lock::mutex(), &with(false)), "double-grant");
    // This does not affect locks with owners.
    assert_eq!(name(Lock::owned(), &with(true)), "double-grant");
}

#[test]
fn a_crashed_acquire_excuses_only_the_last_refusal() {
    let with = |last: (u32, &'static str, Value)| {
        history(vec![
            (0, "acquire", NIL),
            (0, "info", NIL),
            (1, "acquire", NIL),
            (1, "ok", false.into()),
            (2, "acquire", NIL),
            last,
        ])
    };
    assert_eq!(name(Lock::mutex(), &with((2, "info", NIL))), "valid");
    assert_eq!(name(Lock::mutex(), &with((2, "ok", false.into()))), "valid");
    assert_eq!(name(Lock::mutex(), &with((2, "ok", NIL))), "refused-while-free");
}

#[test]
fn readers_between_keep_a_writer_from_excusing_a_refusal() {
    let with = |readers: bool| {
        let mut events = vec![
            (0, "acquire-read", NIL),
            (0, "info", NIL),
            (1, "try-write-lock", NIL),
            (2, "acquire-write", NIL),
            (1, "ok", false.into()),
        ];
        if readers {
            events.extend([(3, "acquire-read", NIL), (3, "ok", NIL)]);
            events.extend([(3, "release-read", NIL), (3, "ok", NIL)]);
        }
        events.push((2, "ok", NIL));
        history(events)
    };
    assert_eq!(name(Lock::read_write(), &with(false)), "valid");
    let (_, rows, because) = found(&*checker(Lock::read_write()), &with(true));
    assert_eq!(rows, [1, 0, 2, 3, 4]);
    assert_eq!(because, "p1's try-write-lock (#2) was refused although the lock was free");
    compare(&RwLock, Lock::read_write(), &with(true), &mut Tally::default());
}

#[test]
fn tokens_are_compared_in_the_order_of_holds() {
    let with = |first: i64, second: i64| {
        history(vec![
            (0, "acquire", NIL),
            (1, "acquire", NIL),
            (0, "ok", first.into()),
            (0, "release", NIL),
            (1, "ok", Value::from_entries([("token", second.into())])),
            (0, "ok", NIL),
        ])
    };
    assert_eq!(name(Lock::fenced(), &with(1, 2)), "valid");
    assert_eq!(name(Lock::fenced(), &with(2, 2)), "fencing-token-not-monotonic");
    assert_eq!(name(Lock::fenced(), &with(2, 1)), "fencing-token-not-monotonic");
    assert_eq!(name(Lock::mutex(), &with(2, 1)), "valid");
}

#[test]
fn an_owner_must_leave_as_often_as_it_came() {
    let with = |releases: usize| {
        let mut events = vec![(0, "lock", NIL), (0, "ok", NIL), (0, "lock", NIL), (0, "ok", NIL)];
        for _ in 0..releases {
            events.extend([(0, "unlock", NIL), (0, "ok", NIL)]);
        }
        events.extend([(1, "lock", NIL), (1, "ok", NIL)]);
        history(events)
    };
    assert_eq!(name(Lock::reentrant(), &with(1)), "double-grant");
    assert_eq!(name(Lock::reentrant(), &with(2)), "valid");
    assert_eq!(name(Lock::reentrant(), &with(3)), "release-without-hold");
    assert_eq!(name(Lock::mutex(), &with(2)), "double-grant");
}

#[test]
fn it_stops_when_asked() {
    let stop = Stop::new();
    stop.trip();
    let h = history(vec![(0, "acquire", NIL), (0, "ok", NIL)]);
    let decision = Lock::mutex().decide(
        &Subhistory { history: &h, rows: &[Row::new(0)] },
        &DecideOptions { witness: false, stop },
    );
    assert_eq!(decision, Err(NoOrder::Limit(LimitExceeded::Time)));
}
