//! Compares every combination of reductions with the oracle. `DANSO_FUZZ_CASES` scales the number
//! of histories, `DANSO_FUZZ_SEED` sets the seed.

use std::borrow::Cow;
use std::collections::BTreeMap;

use danso_testing::random::{cases, seed};
use danso_vocab::{Anomaly, Checker, History, Limits, Model, Op, Rng, Value, Verdict};

use super::objects::{self, Counter, Queue};
use super::simulate::{self, Shape};
use super::{Linearizable, Reductions, figures, oracle, search_verdict, truth};
use crate::models::CasRegister;

fn fuzz<M: Model + Clone + 'static>(name: &str, model: M, shape: impl Fn(&mut Rng) -> Shape) {
    let mut rng = Rng::new(seed(1)).split(name);
    let (mut valid, mut invalid, mut drawn) = (0_u64, 0_u64, 0_u64);
    let mut names = BTreeMap::<String, u64>::new();
    for case in 0..cases(4_000) {
        let shape = shape(&mut rng);
        let history = simulate::history(&mut rng, &shape);
        if history.ops().all(|op| !op.is_ok()) {
            continue;
        }
        let want = if oracle::linearizable(&model, &history) {
            valid += 1;
            Verdict::Valid
        } else {
            invalid += 1;
            Verdict::Invalid
        };
        let some = reductions(rng.bits());
        for reductions in [Reductions::NONE, some] {
            let got = search_verdict(model.clone(), &history, reductions);
            assert_eq!(got, want, "{name} case {case} with {reductions:?}\n{}", show(&history));
        }
        let finding = Linearizable::new(model.clone()).check(&history, &Limits::default());
        assert_eq!(finding.verdict, want, "{name} case {case}\n{}", show(&history));
        for anomaly in finding.anomalies {
            convinces(&model, &history, &anomaly);
            drawn += u64::from(figures::hold(&model, &history, &anomaly) > 0);
            if let Err(why) = truth::of_anomaly(&model, &history, &anomaly) {
                panic!("{name} case {case}: {why}\n{anomaly:#?}\n{}", show(&history));
            }
            *names.entry(anomaly.name.into_owned()).or_default() += 1;
        }
    }
    println!("{name}: {valid} valid, {invalid} invalid {names:?}, {drawn} drawn");
    assert_eq!(drawn, names.values().sum::<u64>(), "{name}: something small is not drawn");
    assert!(valid > 0 && invalid > 0, "{name}: a test that sees one verdict only shows nothing");
}

/// The value that an operation of a register leaves if it takes effect, and the one it needs.
pub(super) fn touch(op: Op<'_>) -> (Option<Value>, Option<Value>) {
    let refused = op.ret().as_deref().and_then(Value::str) == Some("mismatch");
    match (op.f(), op.arg().pair()) {
        ("write" | "put", _) => (Some(op.arg().into_owned()), None),
        ("delete", _) => (Some(Value::Nil), None),
        ("read" | "get", _) => (None, op.ret().map(Cow::into_owned)),
        ("cas", Some((old, new))) if !refused && old != new => {
            (Some(new.clone()), Some(old.clone()))
        }
        ("cas", Some((old, new))) if !refused && old == new && op.is_ok() => {
            (None, Some(old.clone()))
        }
        _ => (None, None),
    }
}

/// The operations of an anomaly belong to its key and are not linearizable on their own, from the
/// state in which it begins.
fn convinces<M: Model + Clone + 'static>(model: &M, history: &History, anomaly: &Anomaly) {
    let ops: Vec<Op<'_>> = anomaly
        .ops
        .iter()
        .map(|id| history.op(*id).unwrap_or_else(|| panic!("{id} of {anomaly:?} does not exist")))
        .collect();
    assert!(ops.iter().all(|op| op.key().as_deref() == anomaly.key.as_ref()), "{anomaly:?}");
    let alone = oracle::from(model, &ops, oracle::start(model, history, anomaly).0);
    assert!(!alone, "{anomaly:#?} is linearizable on its own\n{}", show(history));
}

/// The number of switches in [`Reductions`].
pub(super) const REDUCTIONS: u64 = 10;

pub(super) fn reductions(bits: u64) -> Reductions {
    let bit = |i: u64| bits >> i & 1 == 1;
    Reductions {
        eager_observers: bit(0),
        twins: bit(1),
        unobserved: bit(2),
        pools: bit(3),
        evidence: bit(4),
        needed_values: bit(5),
        blind_writes: bit(6),
        lazy_unknowns: bit(7),
        dominance: bit(8),
        unlimited_uses: bit(9),
    }
}

pub(super) fn show(history: &History) -> String {
    let line = |op: danso_vocab::Op<'_>| {
        let end = if op.is_ok() { op.res_rank().to_string() } else { "∞".to_owned() };
        format!("  [{:>2}, {end:>2}] {op}\n", op.inv_rank())
    };
    history.ops().map(line).collect()
}

pub(super) fn shape(rng: &mut Rng) -> Shape {
    Shape {
        behaviour: objects::register,
        init: Vec::new(),
        draw: objects::register_call,
        domain: rng.between(1, 3),
        unique: rng.chance(1, 3),
        processes: rng.between(2, 5) as usize,
        ops: rng.between(2, 11) as usize,
        crash: *rng.pick(&[0, 10, 30]).unwrap(),
        keys: *rng.pick(&[0, 0, 1, 2]).unwrap(),
        touch: *rng.pick(&[0, 20, 60]).unwrap(),
        lies: rng.below(9),
    }
}

#[test]
fn registers() {
    fuzz("register", CasRegister::default(), shape);
}

/// The search begins without counting uses, and then has to count them.
#[test]
fn registers_with_many_unknowns() {
    let unknown = |rng: &mut Rng| Shape {
        crash: *rng.pick(&[40, 60]).unwrap(),
        domain: rng.between(2, 4),
        unique: false,
        ops: rng.between(8, 16) as usize,
        processes: rng.between(3, 7) as usize,
        keys: 0,
        draw: objects::swap_call,
        lies: rng.below(3),
        ..shape(rng)
    };
    fuzz("unknowns", CasRegister::default(), unknown);
}

#[test]
fn registers_that_observe_mismatches() {
    let strict = |rng: &mut Rng| Shape { behaviour: objects::strict_register, ..shape(rng) };
    fuzz("strict", CasRegister::new(1.into()), |rng| Shape { init: vec![1], ..strict(rng) });
}

#[test]
fn queues() {
    let queue = |rng: &mut Rng| Shape {
        behaviour: objects::queue,
        draw: objects::queue_call,
        ..shape(rng)
    };
    fuzz("queue", Queue, queue);
}

#[test]
fn counters() {
    let counter = |rng: &mut Rng| Shape {
        behaviour: objects::counter,
        draw: objects::counter_call,
        init: vec![0],
        ..shape(rng)
    };
    fuzz("counter", Counter, counter);
}

/// Too long for the oracle, but long enough that a value is needed before it is written again.
#[test]
fn keeping_needed_values_changes_only_the_effort() {
    let mut rng = Rng::new(seed(1)).split("needed values");
    let limits = Limits { states: 200_000, threads: 1, ..Limits::default() };
    let (mut states, mut verdicts) = ([0, 0], BTreeMap::new());
    for case in 0..cases(4_000) / 10 {
        let (domain, processes) = (rng.between(3, 6), rng.between(6, 20) as usize);
        let crash = *rng.pick(&[0, 3, 10]).unwrap();
        let small = Shape { unique: false, keys: 0, ..shape(&mut rng) };
        let history =
            simulate::history(&mut rng, &Shape { domain, processes, ops: 200, crash, ..small });
        let [with, without] = [true, false].map(|needed_values| {
            let reductions = Reductions { needed_values, ..Reductions::ALL };
            Linearizable::search_only(CasRegister::default(), reductions).check(&history, &limits)
        });
        if with.verdict != Verdict::Unknown && without.verdict != Verdict::Unknown {
            assert_eq!(with.verdict, without.verdict, "case {case}\n{}", show(&history));
            *verdicts.entry(with.verdict).or_insert(0) += 1;
            states = [states[0] + with.stats["states"], states[1] + without.stats["states"]];
        }
        assert!(!with.reason.contains("defect"), "case {case}: {}", with.reason);
    }
    println!("{verdicts:?}, {states:?} states");
    assert_eq!(verdicts.len(), 2, "a test that sees one verdict only shows nothing");
    assert!(5 * states[0] < 4 * states[1], "{states:?}");
}
