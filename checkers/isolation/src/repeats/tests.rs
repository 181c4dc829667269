use danso_checkers_common::testing::{events_of, show};
use danso_testing::random::{cases, seed};
use danso_vocab::{Checker, Event, History, Limits, Outcome, Rng, Value, Verdict};

use crate::RwRegister;
use crate::oracle::stores::{StoreConfig, random};
use crate::oracle::tests::shape;
use crate::oracle::{OracleLevel, SmallHistory, TimeOrder, replay};
use crate::proof::PROVABLE_LEVELS;
use crate::tests::{checker, script, untied};

/// The history with few different values. Registers begin with 0, which may be one of their two. A list
/// gets an element at most four times, since the search can try all orders of equal appends.
fn with_few_values(history: &History, lists: bool, least: i64) -> History {
    let merge = |old: i64| least + old % 2 + if lists { (old - 1) / 8 * 2 } else { 0 };
    let change = |value: &mut Value| *value = value.int().map_or(0, merge).into();
    let mut events = events_of(history);
    for (_, event) in &mut events {
        let txn = match event {
            Event::Invoke { call, .. } => &mut call.arg,
            Event::Complete { outcome: Outcome::Ok(ret), .. } => ret,
            _ => continue,
        };
        let Value::List(steps) = txn else { continue };
        for step in steps {
            let Value::List(step) = step else { continue };
            match &mut step[2] {
                Value::List(elements) => elements.iter_mut().for_each(change),
                Value::Nil if lists => {}
                value => change(value),
            }
        }
    }
    History::from_events(events).unwrap()
}

/// Brute force runs the transactions, and so knows nothing of writers.
#[test]
fn verdicts_and_proofs_agree_with_brute_force() {
    let mut rng = Rng::new(seed(7));
    // By verdict: the histories with ambiguous reads, and those of them with a proof.
    let mut seen = [[0; 2]; 2];
    for _ in 0..cases(6_000) {
        let (shape, kind) = (shape(&mut rng), StoreConfig::random(&mut rng));
        let kind = StoreConfig { level: kind.level.max(OracleLevel::Causal), ..kind };
        let history = untied(&random(&mut rng, shape, kind));
        let history = with_few_values(&history, kind.lists, rng.below(2) as i64);
        let (snapshots, time) = (rng.below(2) as usize, rng.below(3) as usize);
        let (level, small) = (PROVABLE_LEVELS[snapshots][time], SmallHistory::new(&history));
        let small = if kind.lists { small } else { small.beginning_with(&0.into()) };
        let truth =
            [replay::serializable, replay::snapshot][snapshots](&small, TimeOrder::ALL[time]);
        let params = [("consistency", level.into()), ("initial", 0.into())];
        let checker = checker(Some(kind.lists), &params[..if kind.lists { 1 } else { 2 }]);
        let finding = checker.check(&history, &Limits::default());
        let show = || format!("{level} {truth} {finding:#?}\n{}", show(&history));
        if finding.verdict == Verdict::Unknown {
            assert!(truth && finding.reason.contains("nothing was tested"), "{}", show());
            continue;
        }
        assert_eq!(finding.verdict == Verdict::Valid, truth, "{}", show());
        let certifier = checker.txn_certifier().unwrap();
        let proof = certifier.prove_finding(&history, &finding, &Limits::default());
        match &proof {
            Ok(proof) => {
                assert_eq!(certifier.verify(&history, proof).unwrap().verdict, finding.verdict)
            }
            Err(why) => assert!(!truth && (snapshots == 1 || !kind.lists), "{why} {}", show()),
        }
        if finding.stats.contains_key("ambiguous-reads") && !kind.lists {
            seen[usize::from(truth)][0] += 1;
            seen[usize::from(truth)][1] += u64::from(proof.is_ok());
        }
    }
    println!("{seen:?}");
    assert!(seen.iter().all(|[all, proved]| 10 * proved > 9 * all), "{seen:?}");
}

#[test]
fn each_possible_writer_is_a_case() {
    let (one, two) = (("ok", "[[:w :x 1]]"), ("ok", "[[:w :x 2]]"));
    let (checker, read) = (RwRegister::default(), ("ok", "[[:r :x 1]]"));
    let history = script(&[one, one, two, read]);
    let finding = checker.check(&history, &Limits::default());
    assert_eq!(finding.anomalies[0].ops.len(), 4);
    let text = finding.anomalies[0].lines().concat();
    for writer in ["T0", "T2"] {
        assert!(text.contains(&format!("if T6 read key x as 1 from {writer}")), "{text}");
    }
    // The proof says nothing about a further writer.
    let certifier = checker.txn_certifier().unwrap();
    let proof = certifier.prove(&history, &Limits::default()).unwrap();
    assert!(certifier.verify(&script(&[one, one, two, read, one]), &proof).is_err());
}

#[test]
fn many_equal_appends_without_concurrency_are_decided_and_proved() {
    let read =
        |count: usize| format!("[[:append :x 1] [:r :x [{}]] [:append :x 1]]", "1 ".repeat(count));
    let checker = checker(Some(true), &[]);
    for (shown, verdict) in [
        (21, Verdict::Valid),
        (3, Verdict::Invalid),
        (19, Verdict::Invalid),
        (23, Verdict::Invalid),
        (50, Verdict::Invalid),
    ] {
        let (middle, last) = (read(shown), read(43));
        let appends = [("ok", "[[:append :x 1] [:append :x 1]]"); 10];
        let history =
            script(&[&appends[..], &[("ok", &middle)], &appends, &[("ok", &last)]].concat());
        let finding = checker.check(&history, &Limits::default());
        assert_eq!(finding.verdict, verdict, "{shown}: {}", finding.reason);
        let proof = checker.txn_certifier().unwrap().prove(&history, &Limits::default());
        assert_eq!(proof.unwrap().verdict(), verdict, "{shown}");
    }
}
