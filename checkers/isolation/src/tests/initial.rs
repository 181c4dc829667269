//! Registers and rows that begin with other values than nil.

use danso_testing::assert_coverage;
use danso_vocab::{Event, Outcome, codec};

use super::*;

/// The history in which reads of nil return the initial value of their key instead.
fn beginning_with(history: &History, initial: impl Fn(i64) -> Value) -> History {
    let mut events = events_of(history);
    for (_, event) in &mut events {
        let Event::Complete { outcome: Outcome::Ok(Value::List(steps)), .. } = event else {
            continue;
        };
        for step in steps {
            if let Value::List(step) = step
                && step[2].is_nil()
            {
                step[2] = initial(step[1].int().unwrap());
            }
        }
    }
    History::from_events(events).unwrap()
}

#[test]
fn initial_values_take_the_place_of_nil() {
    let (mut rng, mut proofs) = (Rng::new(seed(16)), [0; 2]);
    let by_key = codec::json::from_str(r#"{"0": "a", "1": [7]}"#).unwrap();
    for _ in 0..cases(1_500) {
        let (shape, kind) =
            (shape(&mut rng), StoreConfig { lists: false, ..StoreConfig::random(&mut rng) });
        let plain = untied(&random(&mut rng, shape, kind));
        let initial = if rng.chance(1, 2) { Value::Int(0) } else { by_key.clone() };
        let history = beginning_with(&plain, |key| match initial.map() {
            Some(values) => values.get(&key.to_string()).cloned().unwrap_or_default(),
            None => initial.clone(),
        });
        for lists in [Some(false), None] {
            let given = checker(lists, &[("initial", initial.clone())]);
            let (finding, levels) = given.check_levels(&history, &Limits::default());
            let (wanted, same) = checker(lists, &[]).check_levels(&plain, &Limits::default());
            assert_eq!((finding.verdict, levels), (wanted.verdict, same), "{}", show(&history));
            if let Some(certifier) = given.txn_certifier()
                && finding.verdict != Verdict::Unknown
            {
                let proof = certifier.prove(&history, &Limits::default()).unwrap();
                assert_eq!(certifier.params()["initial"], initial);
                proofs[usize::from(proof.verdict() == Verdict::Valid)] += 1;
            }
        }
    }
    assert_coverage!(proofs.iter().all(|count| *count > 50), "{proofs:?}");
}

fn from_zero(txns: &[(&str, &str)]) -> Finding {
    checker(Some(false), &[("initial", 0.into())]).check(&script(txns), &Limits::default())
}

#[test]
fn nil_is_then_a_value_like_any_other() {
    let finding = from_zero(&[("ok", "[[:r :x nil]]")]);
    assert_eq!(finding.anomalies[0].name, "invented-value");
    let finding = from_zero(&[("ok", "[[:r :x 0] [:w :x nil]]"), ("ok", "[[:r :x nil]]")]);
    assert_eq!(finding.verdict, Verdict::Valid, "{}", finding.reason);
}

#[test]
fn the_initial_value_may_be_written_again() {
    let (one, stale) = (("ok", "[[:w :x 1]]"), ("ok", "[[:r :x 0]]"));
    let finding = from_zero(&[one, ("ok", "[[:w :x 0]]"), stale]);
    assert_eq!(finding.verdict, Verdict::Valid, "{}", finding.reason);
    assert_eq!(from_zero(&[("ok", "[[:w :x 0]]"), one, stale]).verdict, Verdict::Invalid);
    assert_eq!(from_zero(&[one, ("fail", "[[:w :x 0]]"), stale]).verdict, Verdict::Invalid);
    let own = ("ok", "[[:r :x 1] [:w :x 0] [:r :x 0]]");
    assert_eq!(from_zero(&[one, own]).verdict, Verdict::Valid);
}

#[test]
fn reads_of_one_unwritten_value_point_to_the_option() {
    for (first, second, hint) in [
        ("[[:r :x 0]]", "[[:r :y 0]]", "pass --initial 0"),
        ("[[:r :x \"\"]]", "[[:r :x \"\"]]", "pass --initial='\"\"'"),
        ("[[:r :x 0]]", "[[:r :y 5]]", "pass them as a map"),
        ("[[:r :x 0]]", "[[:r :y nil]]", "pass them as a map"),
        ("[[:r :x 0]]", "[[:r :x 5]]", ""),
        ("[[:r :x 0]]", "[[:r :x nil]]", ""),
    ] {
        for lists in [Some(false), None] {
            let history = script(&[("ok", first), ("ok", second)]);
            let finding = checker(lists, &[]).check(&history, &Limits::default());
            let mut lines = finding.anomalies[0].lines();
            lines.retain(|line| !line.starts_with("mark: "));
            let text = lines.concat();
            assert!(text.contains(hint) && text.is_empty() == hint.is_empty(), "{second}: {text}");
        }
    }
}
