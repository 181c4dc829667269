//! Every checker that accounts for operations, and its verdict on histories with unknown
//! operations.

use danso_checkers_common::testing::{events_of, history};
use danso_vocab::{
    Call, Checker, Event, Finding, History, Limits, Outcome, Process, Time, Value, Verdict,
};

use crate::list_append::ListAppend;
use crate::registry::testing::{checker, wholes};
use danso_invariants::accounting::{Echo, Set, SetFull};
use danso_invariants::delivery::{Guarantee, delivery};

/// A completed operation: its call and its result.
type Done = (Call, Value);

fn map<const N: usize>(entries: [(&str, Value); N]) -> Value {
    Value::from_entries(entries)
}

fn list(values: impl IntoIterator<Item = Value>) -> Value {
    Value::List(values.into_iter().collect())
}

fn steps<const N: usize>(steps: [(&str, i64, Value); N]) -> Value {
    list(steps.map(|(f, key, value)| list([f.into(), key.into(), value])))
}

fn did(f: &'static str, arg: impl Into<Value>, ret: impl Into<Value>) -> Done {
    (Call::new(f, arg), ret.into())
}

/// Operations one after the other, each by a client of its own.
fn row(ops: impl IntoIterator<Item = Done>) -> History {
    let mut events = Vec::new();
    for (n, (call, ret)) in ops.into_iter().enumerate() {
        let process = Process(n as u32);
        events.push(Event::Invoke { process, node: None, call });
        events.push(Event::Complete { process, outcome: Outcome::Ok(ret) });
    }
    history((1..).map(Time).zip(events).collect())
}

/// For each check a valid history, and operations with a known name but an unexpected form.
fn known(check: &str) -> (History, Vec<Done>) {
    let five = || Value::from([5]);
    let read = |ret: Value| did("read", (), ret);
    match check {
        "set" | "set-full" | "g-set" => (
            row([did("add", 5, ()), read(five()), read(five())]),
            vec![did("add", (), ()), read(7.into()), did("remove", 5, ())],
        ),
        "or-set" => (
            row([did("add", 5, ()), read(five()), read(five())]),
            vec![did("add", (), ()), read(7.into())],
        ),
        "total-queue" => (
            row([did("enqueue", 5, ()), did("drain", (), five())]),
            vec![did("enqueue", (), ()), did("drain", (), 7)],
        ),
        "kafka" => {
            let at = || map([("k", 0.into())]);
            let shown = map([("k", list([[0, 5].into()]))]);
            let send = (Call::new("send", 5).on("k"), 0.into());
            let odd = vec![did("send", 6, 1), did("poll", at(), 7), did("commit-offsets", 7, ())];
            (row([send, did("poll", at(), shown)]), odd)
        }
        "bank" | "bank-negative-balances" => {
            let transfer = map([("from", "a".into()), ("to", "b".into()), ("amount", 5.into())]);
            let balances = |a: Value| map([("a", a), ("b", 15.into())]);
            (
                row([did("transfer", transfer, ()), read(balances(5.into()))]),
                vec![did("transfer", ["a", "b"], ()), read(balances("5".into()))],
            )
        }
        "long-fork" => {
            let write = |key| did("write", steps([("w", key, 1.into())]), ());
            let both = |value: Value| steps([("r", 1, value.clone()), ("r", 2, value)]);
            (
                row([write(1), write(2), did("read", both(Value::Nil), both(1.into()))]),
                vec![did("write", 7, ()), did("read", both(Value::Nil), 7)],
            )
        }
        "list-append" => {
            let append = || steps([("append", 1, 5.into())]);
            let read = |list: Value| steps([("r", 1, list)]);
            (
                row([did("txn", append(), append()), did("txn", read(Value::Nil), read(five()))]),
                vec![did("txn", 7, 7), did("txn", steps([("append", 1, 6.into())]), 7)],
            )
        }
        "rw-register" => {
            let write = || steps([("w", 1, 5.into())]);
            let read = |value: Value| steps([("r", 1, value)]);
            (
                row([did("txn", write(), write()), did("txn", read(Value::Nil), read(5.into()))]),
                vec![did("txn", 7, 7), did("txn", steps([("w", 1, 6.into())]), 7)],
            )
        }
        "closed-predicate" => {
            let insert = || steps([("insert", 1, 5.into())]);
            let search =
                |rows: Value| list([list(["rp".into(), list(["=".into(), 5.into()]), rows])]);
            let found = did("txn", search(Value::Nil), search(map([("1", 5.into())])));
            (
                row([did("txn", insert(), insert()), found]),
                vec![did("txn", 7, 7), did("txn", steps([("insert", 2, 6.into())]), 7)],
            )
        }
        "saga-orders" => {
            let odd = vec![did("order", 7, ()), did("journal", "payment", 7)];
            let entry = |kind: &str, what: [(&str, Value); 1]| {
                let [(name, value)] = what;
                map([("saga", "s1".into()), ("kind", kind.into()), (name, value)])
            };
            let decider = list([
                entry("begin", [("by", "client".into())]),
                entry("decide", [("outcome", "abort".into())]),
                entry("end", [("outcome", "aborted".into())]),
            ]);
            let order =
                did("order", map([("saga", "s1".into())]), map([("outcome", "aborted".into())]));
            let empty = ["inventory", "payment", "shipping"].map(|service| {
                did("journal", map([("service", service.into()), ("from", 0.into())]), list([]))
            });
            let [inventory, payment, shipping] = empty;
            let read = did("journal", "coordinator", decider);
            (row([order, read.clone(), inventory, payment, shipping, read]), odd)
        }
        "eventual-register" | "last-write-register" => {
            (row([did("write", 5, ()), read(5.into()), read(5.into())]), vec![did("cas", 7, ())])
        }
        "g-counter" | "pn-counter" => (
            row([did("add", 5, ()), read(5.into()), read(5.into())]),
            vec![did("add", "five", ()), read("five".into())],
        ),
        "lock" => {
            (row([did("acquire", (), map([("token", 1.into())]))]), vec![did("acquire", (), "yes")])
        }
        "leader" => {
            let leads = map([("term", 1.into()), ("leader", "a".into())]);
            (row([did("campaign", (), leads)]), vec![did("leader", (), "a")])
        }
        "watch" => {
            let id = || map([("id", 1.into())]);
            let events = map([("events", list([list([2.into(), "k".into(), 5.into()])]))]);
            let put = (Call::new("put", 5).on("k"), 2.into());
            (
                of_one_process([did("watch", id(), 1), put, did("poll", id(), list([events]))]),
                vec![
                    did("put", 6, 3),
                    did("poll", id(), 7),
                    did("watch", id(), ()),
                    read(7.into()),
                ],
            )
        }
        "lease" => {
            let on_key = |(call, ret): Done| (call.on("k"), ret);
            let grant = did("grant", map([("ttl-ms", 1_000.into())]), 1);
            let attach = did("attach", map([("lease", 1.into()), ("value", 5.into())]), ());
            (
                row([grant, on_key(attach), on_key(read(5.into()))]),
                vec![did("grant", 7, 2), did("renew", map([("lease", 1.into())]), ())],
            )
        }
        "hash-chain" => {
            let blocks = || {
                let block = [
                    ("hash", "a".into()),
                    ("parent", "".into()),
                    ("spends", list([[5, 1].into()])),
                ];
                list([map(block)])
            };
            (
                row([did("spend", [5, 1], 1), did("read", (), blocks())]),
                vec![did("spend", 7, 1), did("read", (), 7)],
            )
        }
        other => panic!("write down a valid history of `{other}`, and operations of another form"),
    }
}

/// A history in which one process performs these operations.
fn of_one_process<const N: usize>(ops: [Done; N]) -> History {
    let process = Process(0);
    let events = ops.into_iter().flat_map(|(call, ret)| {
        let outcome = Outcome::Ok(ret);
        [Event::Invoke { process, node: None, call }, Event::Complete { process, outcome }]
    });
    history((1..).map(Time).zip(events).collect::<Vec<_>>())
}

/// A copy of a history with one more operation, either at its end or at its beginning with all others
/// later.
fn with(base: &History, first: bool, (call, ret): Done, status: &str) -> History {
    let outcome = match status {
        "ok" => Outcome::Ok(ret),
        "fail" => Outcome::Fail("refused".into()),
        _ => Outcome::Info("timeout".into()),
    };
    let process = Process(9_000);
    let more = [Event::Invoke { process, node: None, call }, Event::Complete { process, outcome }];
    let mut events: Vec<(Time, Event)> =
        events_of(base).into_iter().map(|(time, event)| (Time(time.0 + 10), event)).collect();
    match first {
        true => drop(events.splice(..0, [1, 2].map(Time).into_iter().zip(more))),
        false => events.extend([1, 2].map(|n| Time(base.end().0 + 10 + n)).into_iter().zip(more)),
    }
    history(events)
}

fn check(checker: &dyn Checker, history: &History) -> Finding {
    checker.check(history, &Limits::default())
}

/// Asserts that `checker` returns unknown for `base` with an unknown operation, and gives the
/// reason.
fn asks(checker: &dyn Checker, base: &History, valid: Verdict) {
    let name = checker.name();
    let plain = check(checker, base);
    assert_eq!(plain.verdict, valid, "{name}: {}", plain.reason);
    for arg in [Value::Nil, 7.into(), map([("token", 7.into())])] {
        let other = || did("frobnicate", arg.clone(), ());
        for first in [true, false] {
            for status in ["ok", "info"] {
                let finding = check(checker, &with(base, first, other(), status));
                assert_eq!(finding.verdict, Verdict::Unknown, "{name}: {}", finding.reason);
                let says = |what: &str| {
                    assert!(finding.reason.contains(what), "{name}: {}", finding.reason);
                };
                says("unknown operation `frobnicate`");
                says("--as frobnicate=");
            }
            // A failed operation did not happen.
            let finding = check(checker, &with(base, first, other(), "fail"));
            assert_eq!(finding.verdict, valid, "{name}: {}", finding.reason);
        }
    }
}

#[test]
fn no_checker_is_sure_of_a_history_with_unknown_operations() {
    for (name, checker) in wholes() {
        asks(&*checker, &known(name).0, Verdict::Valid);
    }
    for guarantee in [Guarantee::AtMostOnce, Guarantee::AtLeastOnce, Guarantee::ExactlyOnce] {
        asks(&delivery(guarantee), &known("total-queue").0, Verdict::Valid);
    }
    asks(&SetFull::new().linearizable(), &known("set").0, Verdict::Valid);
    asks(&Echo, &row([did("echo", 5, 5)]), Verdict::Valid);
    let append = || steps([("append", 1, 5.into())]);
    asks(&ListAppend, &row([did("txn", append(), append())]), Verdict::Unknown);
}

#[test]
fn operations_of_another_form_are_named() {
    for (name, checker) in wholes() {
        let (base, odd) = known(name);
        for (call, ret) in odd {
            let f = call.f.to_string();
            let finding = check(&*checker, &with(&base, false, (call.clone(), ret.clone()), "ok"));
            let context = format!("{name}: {call:?} -> {ret}: {}", finding.reason);
            assert_eq!(finding.verdict, Verdict::Unknown, "{context}");
            assert!(finding.reason.contains(&f), "{context}");
            let failed = check(&*checker, &with(&base, false, (call, ret), "fail"));
            assert_eq!(failed.verdict, Verdict::Valid, "{context}: {}", failed.reason);
        }
    }
}

#[test]
fn another_name_is_neither_loss_nor_invention() {
    let says = |checker: &dyn Checker, ops: Vec<Done>, hint: &str| {
        let finding = check(checker, &row(ops));
        assert_eq!(finding.verdict, Verdict::Unknown, "{}", finding.reason);
        assert!(finding.reason.contains(hint), "{}", finding.reason);
        assert!(finding.anomalies.is_empty());
    };
    let queue = delivery(Guarantee::AtLeastOnce);
    says(&queue, vec![did("publish", 7, ()), did("dequeue", (), 7)], "--as publish=enqueue");
    says(
        &queue,
        vec![did("enqueue", 7, ()), did("fetch", (), 7), did("drain", (), [0; 0])],
        "--as fetch=dequeue",
    );
    says(&Set, vec![did("put", 7, ()), did("read", (), [7])], "--as put=add");
    says(
        &Set,
        vec![did("put", 7, ()), did("put", 8, ()), did("post", 9, ())],
        "`post` (#4), `put` (#0 and 1 more)",
    );
    // Names with only one possible meaning are known.
    for add in ["add", "insert", "broadcast"] {
        let ops = [did(add, 7, ()), did("read", (), [7])];
        for checker in [&Set as &dyn Checker, &SetFull::new()] {
            assert_eq!(check(checker, &row(ops.clone())).verdict, Verdict::Valid, "{add}");
        }
    }
}

#[test]
fn what_holds_whatever_was_done_is_invalid() {
    let set = SetFull::new();
    let other = || did("frobnicate", 7, ());
    let names = |ops: Vec<Done>| {
        let finding = check(&set, &row(ops));
        assert_eq!(finding.verdict == Verdict::Invalid, !finding.anomalies.is_empty());
        let counted = |name: &str| finding.stats.get(name).copied().unwrap_or(0);
        assert!(finding.anomalies.iter().all(|a| counted(&a.name) > 0), "{finding:?}");
        finding.anomalies.iter().map(|a| a.name.to_string()).collect::<Vec<_>>()
    };
    // A read can show what the operation added only after it has begun.
    let read = |values: &[i64]| did("read", (), values.to_vec());
    assert_eq!(names(vec![did("add", 1, ()), read(&[1, 7]), other()]), ["unexpected-element"]);
    assert!(names(vec![did("add", 1, ()), other(), read(&[1, 7])]).is_empty());
    // The unknown operation may have removed 1.
    assert!(names(vec![did("add", 1, ()), other(), read(&[])]).is_empty());
    assert!(names(vec![did("add", 1, ()), read(&[]), other()]).is_empty());
    // No operation makes a set contain an element twice.
    assert_eq!(names(vec![did("add", 1, ()), other(), read(&[1, 1])]), ["duplicate-element"]);
    let queue = delivery(Guarantee::ExactlyOnce);
    let twice = || vec![did("enqueue", 1, ()), did("dequeue", (), 1), did("dequeue", (), 1)];
    let late = check(&queue, &row(twice().into_iter().chain([did("publish", 1, ())])));
    assert_eq!((late.verdict, &*late.anomalies[0].name), (Verdict::Invalid, "duplicate-delivery"));
    assert!(late.reason.contains("unknown operation `publish`"), "{}", late.reason);
    let early = check(&queue, &row([did("publish", 1, ())].into_iter().chain(twice())));
    assert_eq!(early.verdict, Verdict::Unknown);
}

#[test]
fn a_lock_beside_a_set_is_ignored_unless_it_carries_values() {
    let guarded = |arg: Value, ret: Value| {
        let acquire = did("acquire", arg, ret);
        check(&Set, &row([acquire, did("add", 5, ()), did("read", (), [5])]))
    };
    let finding = guarded(Value::Nil, map([("token", 1.into())]));
    assert_eq!(finding.verdict, Verdict::Valid);
    assert!(finding.reason.contains("operations that this checker ignores: 1 acquire"));
    assert_eq!(guarded(7.into(), Value::Nil).verdict, Verdict::Unknown);
    assert_eq!(guarded(Value::Nil, 7.into()).verdict, Verdict::Unknown);
}

#[test]
fn numbers_read_back_as_text_are_a_mistake_of_the_recording() {
    let text = || Value::from(["5"]);
    for (checker, ops) in [
        (&Set as &dyn Checker, vec![did("add", 5, ()), did("read", (), text())]),
        (&SetFull::new(), vec![did("add", "5", ()), did("read", (), [5])]),
        (&delivery(Guarantee::AtLeastOnce), vec![did("enqueue", 5, ()), did("drain", (), text())]),
        (&delivery(Guarantee::AtLeastOnce), vec![did("enqueue", 5, ()), did("dequeue", (), [5])]),
    ] {
        let finding = check(checker, &row(ops));
        assert_eq!(finding.verdict, Verdict::Unknown, "{}", finding.reason);
        assert!(finding.reason.contains("record"), "{}", finding.reason);
    }
    for (name, read) in [("eventual-register", Value::from("5")), ("g-set", text())] {
        let write = if name == "g-set" { "add" } else { "write" };
        let ops = [did(write, 5, ()), did("read", (), read.clone()), did("read", (), read)];
        let finding = check(&*checker(name), &row(ops));
        assert_eq!(finding.verdict, Verdict::Unknown, "{}", finding.reason);
        assert!(finding.reason.contains("record both"), "{}", finding.reason);
    }
}
