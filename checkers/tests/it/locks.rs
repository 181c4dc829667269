//! Recorded histories of locks: Knossos' etcd lock, and one of etcd whose clients were paused.

use danso_checkers::linearizable::polynomial::{
    DecideOptions, Decision, Lock, Polynomial, Refuted, Subhistory,
};
use danso_checkers::models::Mutex;
use danso_checkers::{find, linearizable};
use danso_testing::histories;
use danso_vocab::{
    Call, Event, History, HistoryBuilder, Limits, Outcome, Process, Time, Value, Verdict,
};

/// Parses flat lines, in EDN or JSON, as far as a lock requires: process, operation and outcome.
fn parse(text: &str) -> History {
    let mut builder = HistoryBuilder::new();
    builder.untimed();
    for line in text.lines() {
        let plain = line.replace(['{', '}', '[', ']', '"', ',', ':'], " ");
        let words: Vec<&str> = plain.split_whitespace().collect();
        let get = |key: &str| words.iter().position(|w| *w == key).map(|i| words[i + 1]);
        let (Some(kind), Some(f), Some(process)) = (get("type"), get("f"), get("process")) else {
            continue;
        };
        // Operations of the nemesis are skipped.
        let Ok(process) = process.parse().map(Process) else { continue };
        let outcome = match kind {
            "invoke" => {
                let call = Call::new(f.to_owned(), ());
                builder.push(Time::ZERO, Event::Invoke { process, node: None, call }).unwrap();
                continue;
            }
            "ok" => Outcome::Ok(Value::Nil),
            "fail" => Outcome::Fail("fail".into()),
            _ => Outcome::Info("info".into()),
        };
        builder.complete(Time::ZERO, process, Some(f), outcome).unwrap();
    }
    builder.finish()
}

fn decide(history: &History) -> Decision {
    let rows: Vec<_> = history.ops().map(Into::into).collect();
    Lock::mutex().decide(&Subhistory { history, rows: &rows }, &DecideOptions::default())
}

fn double_grant(history: &History) {
    let mutex = find("mutex").unwrap().starting(Value::Nil).ok().unwrap();
    let finding = mutex.check(history, &Limits::default());
    println!("{}", finding.reason);
    assert_eq!(finding.anomalies[0].name, "double-grant");
}

#[test]
fn the_lock_of_etcd_is_none() {
    let Some(folder) = histories::external("knossos/mutex") else { return };
    let history = parse(&std::fs::read_to_string(folder.join("bad/etcd.edn")).unwrap());
    assert!(matches!(decide(&history), Err(Refuted(_))));
    double_grant(&history);
    let finding = linearizable(Mutex).check(&history, &Limits::default());
    println!("{}", finding.reason);
    assert_eq!(finding.verdict, Verdict::Invalid);
}

#[test]
fn a_paused_client_loses_its_lock() {
    let folder = histories::own("real");
    for (name, healthy) in [("etcd_lock_healthy", true), ("etcd_lock_pauseclient", false)] {
        let path = folder.join(name).with_extension("jsonl.zst");
        let history = super::load(&path);
        match decide(&history) {
            Ok(_) if healthy => {}
            Err(Refuted(_)) if !healthy => double_grant(&history),
            other => panic!("{name}: {other:?}"),
        }
    }
}
