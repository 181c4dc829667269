//! Histories of checkers without removal rules shrink to a few operations with the same anomaly.

use std::path::Path;

use danso_checkers::find;
use danso_checkers::shrink::{restrict, shrink_any, shrink_to_part};
use danso_import::history::{Options, read};
use danso_vocab::{Call, Event, History, Limits, Outcome, Process, Time, Value, Verdict};

/// Shrinks a history and returns the number of operations left.
fn shrunk(history: &History, model: &str) -> usize {
    let checker = find(model).unwrap().starting(Value::Nil).ok().unwrap();
    let found = checker.check(history, &Limits::default());
    assert_eq!(found.verdict, Verdict::Invalid, "{model}: {}", found.reason);
    let small = shrink_any(history, &*checker, &Limits::default());
    let small = small.unwrap_or_else(|why| panic!("{model}: {why:?}"));
    let part = restrict(history, &small.rows, small.upto).unwrap();
    let again = checker.check(&part.history, &Limits::default());
    assert!(again.anomalies.iter().any(|a| a.name == small.anomaly.name), "{model}: {again:#?}");
    for anomaly in &again.anomalies {
        assert!(found.anomalies.iter().any(|it| it.because == anomaly.because), "{anomaly:#?}");
    }
    assert_eq!(small.each.len(), small.rows.len());
    small.rows.len()
}

fn example(name: &str) -> History {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/examples/histories");
    read(std::fs::File::open(folder.join(name)).unwrap(), &Options::default()).unwrap().history
}

#[test]
fn examples_shrink() {
    for (file, model) in [("bank.edn", "bank"), ("write-skew.edn", "list-append")] {
        let history = example(file);
        let left = shrunk(&history, model);
        assert!(left <= history.len() && left <= 4, "{model}: {left} of {}", history.len());
    }
}

/// One of a hundred acknowledged elements is missing in the end. Without their additions, the other
/// elements would be unexpected.
#[test]
fn a_lost_element_is_left_with_the_read_that_lacks_it() {
    let process = Process(0);
    let call = |call| Event::Invoke { process, node: None, call };
    let done = |ret| Event::Complete { process, outcome: Outcome::Ok(ret) };
    let adds = (0..100).flat_map(|i: i64| {
        [
            call(Call::new("add", i)),
            done(Value::Nil),
            call(Call::new("read", ())),
            done(Vec::from_iter(0..=i).into()),
        ]
    });
    let seen: Vec<i64> = (0..100).filter(|i| *i != 57).collect();
    let events = adds.chain([call(Call::new("read", ())), done(seen.into())]);
    let history = History::from_events((1..).map(Time).zip(events)).unwrap();
    assert_eq!(shrunk(&history, "set"), 101);
}

#[test]
fn elements_leave_the_reads_together_with_their_updates() {
    let process = Process(0);
    let op = |call, ret| {
        let outcome = Outcome::Ok(ret);
        [Event::Invoke { process, node: None, call }, Event::Complete { process, outcome }]
    };
    let sets = ["set", "set-full", "g-set", "or-set"].map(|model| (model, "add", "read"));
    for (model, add, read) in sets.into_iter().chain([("total-queue", "enqueue", "drain")]) {
        let adds = (0..1000).flat_map(|i: i64| op(Call::new(add, i), Value::Nil));
        let seen: Vec<i64> = (0..1000).filter(|i| i % 100 != 57).collect();
        let events = adds.chain(op(Call::new(read, ()), seen.into()));
        let history = History::from_events((1..).map(Time).zip(events)).unwrap();
        let checker = find(model).unwrap().starting(Value::Nil).ok().unwrap();
        let (small, part) = shrink_to_part(&history, &*checker, &Limits::default()).unwrap();
        assert_eq!((small.rows.len(), small.rows[0] % 100), (2, 57), "{model}");
        let found = checker.check(&part.history, &Limits::default()).anomalies;
        assert_eq!((found.len(), &found[0].name), (1, &small.anomaly.name), "{model}");
    }
}

/// Each transaction reads what the one before it appended, and the last one misses an append.
#[test]
fn transactions_that_are_kept_for_their_writes_need_no_further_ones() {
    let line = |kind: &str, steps: &str| {
        format!("{{:process 0, :type :{kind}, :f :txn, :value [{steps}]}}\n")
    };
    let txn = |key: i64| {
        let (next, shown) = (key + 1, if key % 50 == 0 { "[]" } else { "[100]" });
        let steps = |shown: &str| format!("[:r {key} {shown}] [:append {next} 100]");
        line("invoke", &steps("nil")) + &line("ok", &steps(shown))
    };
    let text: String = (0..=50).map(txn).collect();
    let history = read(text.as_bytes(), &Options::default()).unwrap().history;
    let checker = find("list-append").unwrap().starting(Value::Nil).ok().unwrap();
    let (small, part) = shrink_to_part(&history, &*checker, &Limits::default()).unwrap();
    assert_eq!(small.rows, [48, 49, 50]);
    let [whole, part] = [&history, &part.history].map(|it| {
        let found = checker.check(it, &Limits::default()).anomalies.into_iter();
        found.map(|anomaly| (anomaly.name, anomaly.because)).collect::<Vec<_>>()
    });
    assert_eq!(part, whole);
}
