//! A hard key does not keep the others from being decided.

use std::sync::atomic::{AtomicU64, Ordering};

use danso_vocab::certificate::{Certifier, Proof};
use danso_vocab::{Call, Ret, Stop};

use super::*;

/// An object whose state depends on the order of all additions. The time is up after some steps.
struct Digest {
    steps_left: AtomicU64,
    stop: Stop,
}

impl Model for Digest {
    type State = i64;

    fn name(&self) -> &'static str {
        "digest"
    }

    fn init(&self) -> i64 {
        0
    }

    fn step(&self, state: &i64, _: &str, arg: &Value, ret: Ret<'_>) -> Option<i64> {
        if self.steps_left.fetch_sub(1, Ordering::Relaxed) == 0 {
            self.stop.trip();
        }
        match arg.int() {
            Some(added) => Some((state * 31 + added) % (1 << 50)),
            None => [Ret::Unknown, Ret::Saw(&Value::Int(*state))].contains(&ret).then_some(*state),
        }
    }
}

fn checker(steps: u64) -> (Linearizable<Digest>, Limits) {
    let limits = Limits::default();
    (Linearizable::new(Digest { steps_left: steps.into(), stop: limits.stop.clone() }), limits)
}

/// For each key, this many concurrent additions and then a read with this result.
fn keys(all: &[(u32, i64)]) -> History {
    history(all.iter().zip(0_i64..).flat_map(|(&(adds, read), key)| {
        let call = move |process, f: &'static str, arg| {
            let call = Call { f: f.into(), key: Some(key.into()), arg };
            Event::Invoke { process: Process(process), node: None, call }
        };
        let begun = (1..=adds).map(move |p| call(p, "add", i64::from(p).into()));
        begun.chain((1..=adds).map(|p| ok(p, ()))).chain([call(0, "read", Value::Nil), ok(0, read)])
    }))
}

const HARD: (u32, i64) = (20, -1);

#[test]
fn a_violation_after_hard_keys_is_found_and_proved() {
    let history = keys(&[HARD, HARD, (3, -1)]);
    let (checking, limits) = checker(800_000);
    let finding = checking.check(&history, &limits);
    assert_eq!(finding.anomalies[0].key, Some(2.into()), "{}", finding.reason);
    let (proving, limits) = checker(800_000);
    assert!(matches!(proving.prove(&history, &limits), Ok(Proof::Invalid(_))));
}

#[test]
fn exactly_the_hard_keys_are_named() {
    let (checker, limits) = checker(900_000);
    let reason = checker.check(&keys(&[HARD, (1, 1), HARD, (1, 1), HARD]), &limits).reason;
    let names = |(first, others)| {
        reason.starts_with(&format!("key {first}: linearizable up to operation #"))
            && reason.ends_with(&format!("; keys {others} are also undecided"))
    };
    assert!([(0, "2 and 4"), (2, "0 and 4"), (4, "0 and 2")].into_iter().any(names), "{reason}");
    assert!(reason.contains("(20 of 21 responses)"), "{reason}");
}
