//! The transactions that an anomaly names are invalid on their own.

use danso_checkers_common::testing::Shape;
use danso_testing::assert_coverage;
use danso_vocab::certificate::TxnProof;
use danso_vocab::evidence::{Evidence, Mark};
use danso_vocab::{Anomaly, Event, Figure, Op, OpId, Outcome};

use super::*;

/// The history of some transactions. What others wrote is removed from the lists that these read, and
/// their reads of registers that others wrote are left out.
fn only(history: &History, ids: &[OpId]) -> History {
    let is_kept = |op: &Op<'_>| ids.contains(&op.id());
    let others = history.ops().filter(|op| !is_kept(op));
    let steps = others.flat_map(|op| op.arg().list().unwrap().to_vec());
    let steps = steps.map(|step| step.list().unwrap().to_vec());
    let gone: Vec<_> = steps.filter(|step| step[0].str() != Some("r")).collect();
    let is_gone = |key: &Value, value: &Value| gone.iter().any(|w| (&w[1], &w[2]) == (key, value));
    let mut events = Vec::new();
    for op in history.ops().filter(is_kept) {
        let mut steps = op.ret().unwrap_or_else(|| op.arg()).list().unwrap().to_vec();
        steps.retain_mut(|step| {
            let Value::List(step) = step else { unreachable!("a step is a list") };
            let [_, key, value] = &mut step[..] else { unreachable!("a step has three parts") };
            if let Value::List(list) = value {
                list.retain(|element| !is_gone(key, element));
            }
            !is_gone(key, value)
        });
        let (process, steps) = (op.process(), Value::List(steps));
        let call = danso_vocab::Call::new("txn", steps.clone());
        events.push((op.inv_rank(), Event::Invoke { process, node: None, call }));
        let (rank, outcome) = match op.status() {
            danso_vocab::Status::Ok => (op.res_rank(), Outcome::Ok(steps)),
            danso_vocab::Status::Fail => (op.inv_rank(), Outcome::Fail("no".into())),
            danso_vocab::Status::Info => continue,
        };
        events.push((rank, Event::Complete { process, outcome }));
    }
    events.sort_by_key(|(rank, _)| *rank);
    History::from_events((0..).map(Time).zip(events.into_iter().map(|(_, event)| event))).unwrap()
}

/// A random history without equal timestamps, with more transactions than one anomaly needs.
fn longer(rng: &mut Rng, kind: StoreConfig) -> History {
    let shape = Shape { ops: rng.between(4, 14) as u32, processes: 4, ..shape(rng) };
    untied(&random(rng, shape, kind))
}

fn cases_of(anomaly: &Anomaly) -> usize {
    anomaly.lines().iter().filter(|line| line.starts_with("case ")).count()
}

#[test]
fn the_named_transactions_violate_the_level_by_brute_force() {
    let (mut rng, mut seen) = (Rng::new(seed(14)), BTreeMap::<String, u32>::new());
    let mut with_cases = 0;
    for _ in 0..cases(6_000) {
        let kind = StoreConfig { keys: 3, steps: 4, ..StoreConfig::random(&mut rng) };
        let history = longer(&mut rng, kind);
        let (name, level, order) = *rng.pick(&DECIDED).unwrap();
        let checker = checker(Some(kind.lists), &[("consistency", name.into())]);
        let finding = checker.check(&history, &Limits::default());
        if kind.lists {
            truth::hold(truth::LISTS, &history, &finding);
        }
        for anomaly in finding.anomalies.iter().filter(|anomaly| anomaly.ops.len() <= 8) {
            let part = only(&history, &anomaly.ops);
            let mut small = SmallHistory::new(&part);
            small.lists = kind.lists;
            let holds = axioms::holds(&small, level, order);
            assert!(!holds, "{name} {anomaly:#?}\n{}\n{}", show(&history), show(&part));
            *seen.entry(anomaly.name.to_string()).or_default() += 1;
            with_cases += u32::from(cases_of(anomaly) > 1);
        }
        // A certificate needs no other transactions.
        if finding.verdict == Verdict::Invalid {
            let certifier = checker.txn_certifier().unwrap();
            let proof = certifier.prove_finding(&history, &finding, &Limits::default());
            let proof = proof.unwrap_or_else(|why| panic!("{name}: {why}\n{}", show(&history)));
            let names_all = |a: &Anomaly| proof.contradiction().iter().all(|id| a.ops.contains(id));
            assert!(finding.anomalies.iter().any(names_all), "{proof:?}\n{}", show(&history));
        }
    }
    println!("{seen:#?}, {with_cases} with several cases");
    assert_coverage!(seen.len() > 20 && with_cases > 40, "{seen:?} {with_cases}");
}

#[test]
fn with_assumptions_and_for_lost_updates_the_named_transactions_are_invalid_too() {
    let (mut rng, mut seen) = (Rng::new(seed(15)), BTreeMap::<String, u32>::new());
    for _ in 0..cases(4_000) {
        let kind = StoreConfig { keys: 2, steps: 3, ..StoreConfig::random(&mut rng) };
        let history = longer(&mut rng, kind);
        let levels = ["strong-session-cursor-stability", "causal", "serializable"];
        let mut params = vec![("consistency", Value::from(*rng.pick(&levels).unwrap()))];
        for name in ["linearizable-keys", "sequential-keys", "wfr-keys"] {
            params.extend((!kind.lists && rng.chance(1, 3)).then_some((name, true.into())));
        }
        let checker = checker(Some(kind.lists), &params);
        for anomaly in checker.check(&history, &Limits::default()).anomalies {
            let part = only(&history, &anomaly.ops);
            let verdict = checker.check(&part, &Limits::default()).verdict;
            let show = || format!("{params:?} {anomaly:#?}\n{}\n{}", show(&history), show(&part));
            assert_eq!(verdict, Verdict::Invalid, "{}", show());
            *seen.entry(anomaly.name.to_string()).or_default() += 1;
        }
    }
    for name in ["cyclic-versions", "lost-update", "lost-update-process", "G0"] {
        assert_coverage!(seen.contains_key(name), "{name}: {seen:?}");
    }
}

#[test]
fn explanations_label_transactions_and_keys() {
    let explained = |lists: Option<bool>, txns: [&str; 2]| {
        let history = script(&txns.map(|txn| ("ok", txn)));
        checker(lists, &[]).check(&history, &Limits::default()).anomalies.remove(0)
    };
    let stale = explained(Some(true), ["[[:append 5 7]]", "[[:r 5 []]]"]);
    let read = "T2 read key 5 as [], so it precedes T0, which appended 7 to key 5";
    let time = "T0 completed before T2 was invoked";
    assert_eq!(stale.because, format!("T2 and T0 must each precede the other: {read}; {time}"));
    let lines = [format!("T2 → T0 (rw): {read}"), format!("T0 → T2 (rt): {time}")];
    let mark = Mark::wrong(OpId(2), "misses a write of T0");
    assert_eq!(
        stale.evidence,
        [lines.map(Evidence::Reasoning).as_slice(), &[mark.into()]].concat()
    );
    let Some(Figure::Graph(graph)) = stale.figure else { panic!("no graph") };
    let labels: Vec<_> = graph.vertices.iter().map(|v| (v.words.as_str(), v.op)).collect();
    let wanted = [("T2: read key 5 as []", 2), ("T0: append 7 to key 5", 0)];
    assert_eq!(labels, wanted.map(|(label, id)| (label, Some(OpId(id)))));
    for (lists, txns, step) in [
        (
            Some(false),
            ["[[:w 5 7]]", "[[:r 5 nil]]"],
            "T2 read key 5 as nil, its initial value, so it precedes T0, which set key 5 to 7",
        ),
        (
            Some(false),
            ["[[:r 5 7]]", "[[:w 5 7]]"],
            "T2 set key 5 to 7, so it precedes T0, which read that value",
        ),
        (
            None,
            ["[[:insert 5 7]]", "[[:rp [:= 7] {}]]"],
            "T2 searched for rows with value 7 and did not find row 5, so it saw the initial state \
             and precedes T0, which wrote row 5",
        ),
    ] {
        let because = explained(lists, txns).because;
        assert!(because.contains(step), "{because}");
    }
}

#[test]
fn a_transaction_is_listed_once() {
    let history = script(&[("ok", "[[:w :x 1]]"), ("ok", "[[:r :x nil]]")]);
    let checker = checker(Some(false), &[("linearizable-keys", true.into())]);
    let anomaly = checker.check(&history, &Limits::default()).anomalies.remove(0);
    assert_eq!((&*anomaly.name, anomaly.ops), ("cyclic-versions", vec![OpId(0), OpId(2)]));
}

#[test]
fn each_order_of_versions_is_a_case() {
    // The operations on x alone are serializable.
    let history = script(&[
        ("ok", "[[:w :x 1] [:w :y 1]]"),
        ("ok", "[[:w :x 2] [:w :z 1]]"),
        ("ok", "[[:r :x 1] [:w :x 3] [:r :z nil]]"),
        ("ok", "[[:r :x 2] [:w :x 4] [:r :y nil]]"),
    ]);
    let checker = checker(Some(false), &[("consistency", "serializable".into())]);
    let finding = checker.check(&history, &Limits::default());
    let anomaly = &finding.anomalies[0];
    let text = anomaly.lines().join("\n");
    for part in ["case 1: if T", "case 2: if T", "read key y as nil", "read key z as nil", "would"]
    {
        assert!(text.contains(part), "{part}\n{text}");
    }
    let proof = checker.txn_certifier().unwrap().prove(&history, &Limits::default());
    let Ok(TxnProof::Cycles(cycles)) = proof else { panic!("{proof:?}") };
    assert_eq!((cycles.len(), anomaly.ops.len()), (cases_of(anomaly), 4));
}

#[test]
fn a_cycle_has_only_the_reads_and_writes_that_form_it() {
    let txns = [
        "[[:r 1 []] [:append 2 5] [:r 5 []] [:append 5 7]]",
        "[[:append 3 1] [:r 1 []] [:r 5 []] [:append 4 2]]",
    ];
    let history = script(&txns.map(|txn| ("ok", txn)));
    let mut finding = checker(Some(true), &[]).check(&history, &Limits::default());
    let Some(Figure::Graph(graph)) = finding.anomalies.remove(0).figure else { panic!("no graph") };
    let labels: Vec<_> = graph.vertices.iter().map(|vertex| vertex.words.as_str()).collect();
    assert_eq!(labels, ["T2: read key 5 as []", "T0: append 7 to key 5"]);
}
