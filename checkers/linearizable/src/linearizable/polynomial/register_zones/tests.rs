//! Comparison with the oracle, on random and on all small histories, and tests of special cases.

use danso_checkers_common::index::{Row, indices};
use danso_checkers_common::limits::LimitExceeded;
use danso_testing::random::exhaustive_ops;
use danso_vocab::{Call, Event, History, Model, Op, Outcome, Process, Rng, Time, Value};

use super::super::testing::{Kind, Tally, Trial, every_of};
use super::super::{DecideOptions, Decision, NoOrder, Polynomial, Subhistory, Unsupported};
use super::RegisterZones;
use crate::linearizable::tests::simulate::{self, Shape};
use crate::models::{CasRegister, Register};

fn trial(procedure: &RegisterZones, initial: Value) -> Trial<CasRegister, RegisterZones> {
    let units = |_: &[Op<'_>]| Vec::new();
    Trial { model: CasRegister::new(initial), procedure: procedure.clone(), units }
}

/// State of the simulated register: empty for nil.
fn behave(state: &mut Vec<i64>, call: &Call) -> Option<Value> {
    let now = state.first().map_or(Value::Nil, |v| Value::Int(*v));
    match &*call.f {
        "read" => return Some(now),
        "write" => *state = call.arg.int().into_iter().collect(),
        "delete" => state.clear(),
        _ => {
            let (old, new) = call.arg.pair()?;
            if now != *old {
                return None;
            }
            *state = new.int().into_iter().collect();
        }
    }
    Some(Value::Nil)
}

fn strict(state: &mut Vec<i64>, call: &Call) -> Option<Value> {
    behave(state, call).or_else(|| Some("mismatch".into()))
}

fn draw(rng: &mut Rng, _: &Shape, fresh: &mut i64) -> Call {
    *fresh += 1;
    let old = *fresh - 1 - rng.below(4) as i64;
    let old = if old <= 100 { Value::Int(0) } else { Value::Int(old) };
    match rng.below(16) {
        0..=6 => {
            *fresh -= 1;
            Call::new("read", ())
        }
        7..=9 => Call::new("write", *fresh),
        10 if rng.chance(1, 8) => Call::new("delete", ()),
        11 if rng.chance(1, 2) => Call::new("cas", [old.clone(), old]),
        _ => Call::new("cas", [old, Value::Int(*fresh)]),
    }
}

fn shape(rng: &mut Rng) -> Shape {
    Shape {
        behaviour: behave,
        init: vec![0],
        draw,
        domain: 3,
        unique: true,
        processes: rng.between(2, 5) as usize,
        ops: rng.between(2, 12) as usize,
        crash: *rng.pick(&[0, 10, 30, 50]).unwrap(),
        keys: 0,
        touch: *rng.pick(&[0, 20, 60]).unwrap(),
        lies: rng.below(7),
    }
}

#[test]
fn agrees_with_the_oracle() {
    let procedure = RegisterZones::cas_register(0.into());
    let draw = |rng: &mut Rng| {
        let shape = shape(rng);
        simulate::history(rng, &shape)
    };
    let tally = trial(&procedure, 0.into()).fuzz("register-zones", 8_000, draw);
    tally.shows_both();
    assert!(tally.unsupported * 10 < tally.valid + tally.refuted, "{tally:?}");
}

#[test]
fn agrees_with_the_oracle_on_refusals() {
    let procedure = RegisterZones::cas_register(0.into());
    let draw = |rng: &mut Rng| {
        let shape = Shape { behaviour: strict, ..shape(rng) };
        simulate::history(rng, &shape)
    };
    let tally = trial(&procedure, 0.into()).fuzz("register-zones refusals", 6_000, draw);
    tally.shows_both();
    assert!(tally.unsupported * 5 < tally.valid + tally.refuted, "{tally:?}");
}

#[test]
fn agrees_with_the_search_on_longer_histories() {
    let procedure = RegisterZones::cas_register(0.into());
    trial(&procedure, 0.into()).longer("register-zones longer", 200, |rng| {
        let shape = Shape {
            ops: rng.between(50, 300) as usize,
            processes: rng.between(3, 20) as usize,
            crash: *rng.pick(&[0, 5, 20]).unwrap(),
            lies: rng.below(3),
            ..shape(rng)
        };
        simulate::history(rng, &shape)
    });
}

/// All small histories with unique values. `DANSO_EXHAUSTIVE_OPS` sets the number of operations.
#[test]
fn every_small_history() {
    let ops = exhaustive_ops(3);
    let procedure = RegisterZones::cas_register(0.into());
    let (tried, mut tally) = (trial(&procedure, 0.into()), Tally::default());
    let mut kinds: Vec<Kind> = Vec::new();
    for a in 0..4_i64 {
        kinds.push((Call::new("read", ()), Some(a.into())));
        if a > 0 {
            kinds.push((Call::new("write", a), Some(Value::Nil)));
            kinds.push((Call::new("write", a), None));
        }
        for b in (1..4).filter(|b| *b != a) {
            kinds.push((Call::new("cas", [a, b]), Some(Value::Nil)));
            kinds.push((Call::new("cas", [a, b]), None));
        }
        kinds.push((Call::new("cas", [a, 9]), Some("mismatch".into())));
    }
    let together = |picked: &[&Kind]| {
        let left = |(call, ret): &Kind| match call.arg.pair() {
            Some((_, new)) if *ret != Some("mismatch".into()) => new.int(),
            Some(_) => None,
            None => call.arg.int(),
        };
        let most = |(call, ret): &Kind| {
            let said = call.arg.pair().map_or(call.arg.int(), |(a, b)| a.max(b).int());
            said.or(ret.as_ref().and_then(Value::int)).filter(|v| *v != 9).unwrap_or(0)
        };
        let mut seen = 1;
        picked.iter().enumerate().all(|(i, kind)| {
            // Histories with repeated values are unsupported, and they are the majority.
            let value = left(kind);
            let again = value.is_some() && picked[..i].iter().any(|other| left(other) == value);
            // Values are interchangeable, so the third is not used before the second.
            let in_turn = most(kind) <= 1 + seen;
            seen = seen.max(most(kind));
            in_turn && !again
        })
    };
    every_of(ops, &kinds, together, |history| tried.one(history, &mut tally));
    println!("{ops} operations: {tally:?}");
    assert!(tally.valid > 0 && tally.refuted > 0);
}

/// `history(&["0 write 1", "1 read", "1 -> 1", "0 info"])`
fn history(lines: &[(u32, &str, Value)]) -> History {
    let event = |(process, word, value): &(u32, &str, Value)| {
        let process = Process(*process);
        match *word {
            "ok" => Event::Complete { process, outcome: Outcome::Ok(value.clone()) },
            "info" => Event::Complete { process, outcome: Outcome::Info("timeout".into()) },
            "fail" => Event::Complete { process, outcome: Outcome::Fail("refused".into()) },
            f => {
                Event::Invoke { process, node: None, call: Call::new(f.to_owned(), value.clone()) }
            }
        }
    };
    History::from_events((1..).map(Time).zip(lines.iter().map(event))).unwrap()
}

fn decide(procedure: &RegisterZones, history: &History) -> Decision {
    let rows: Vec<Row> = indices(history.len()).collect();
    procedure.decide(&Subhistory { history, rows: &rows }, &DecideOptions::default())
}

/// The anomaly that users see.
fn anomaly(history: &History) -> danso_vocab::Anomaly {
    let checker = crate::models::cas_register(0.into());
    let finding = checker.check(history, &danso_vocab::Limits::default());
    assert!(finding.stats.contains_key("by-register-zones"), "{finding:#?}");
    finding.anomalies.into_iter().next().unwrap()
}

const NIL: Value = Value::Nil;

#[test]
fn conflicts_have_names() {
    let swap = |process, old: i64, new: i64| (process, "cas", Value::from([old, new]));
    let done = |process| (process, "ok", NIL);
    let circle = history(&[swap(0, 1, 2), swap(1, 2, 1), done(0), done(1)]);
    assert_eq!(anomaly(&circle).name, "thin-air");
    let unknown =
        history(&[swap(0, 7, 8), (0, "info", NIL), (1, "read", NIL), (1, "ok", 8.into())]);
    let found = anomaly(&unknown);
    assert_eq!((&*found.name, found.ops.len()), ("thin-air", 2));
    let twice = history(&[swap(0, 0, 1), swap(1, 0, 2), done(0), done(1)]);
    assert_eq!(anomaly(&twice).name, "lost-update");
    let refused = history(&[swap(0, 0, 1), (0, "ok", "mismatch".into())]);
    assert_eq!(anomaly(&refused).name, "wrong-refusal");
}

#[test]
fn unfit_is_said_with_the_reason() {
    let twice =
        history(&[(0, "write", 1.into()), (0, "ok", NIL), (0, "write", 1.into()), (0, "ok", NIL)]);
    let initial = history(&[(0, "write", 0.into()), (0, "ok", NIL)]);
    let foreign = history(&[(0, "enqueue", 0.into()), (0, "ok", NIL)]);
    let swap = history(&[(0, "cas", [0, 1].into()), (0, "ok", NIL)]);
    let odd = history(&[(0, "cas", 1.into()), (0, "ok", NIL)]);
    for history in [&twice, &initial, &foreign, &odd] {
        let decision = decide(&RegisterZones::cas_register(0.into()), history);
        assert!(matches!(decision, Err(Unsupported(_))), "{decision:?}");
    }
    assert!(matches!(decide(&RegisterZones::register(0.into()), &swap), Err(Unsupported(_))));
}

#[test]
fn empty_and_stopped() {
    let (procedure, options) =
        (RegisterZones::register(NIL), DecideOptions { witness: true, ..DecideOptions::default() });
    let history = History::default();
    let part = Subhistory { history: &history, rows: &[] };
    assert_eq!(procedure.decide(&part, &options), Ok(Some(vec![])));
    let one = self::history(&[(0, "write", 1.into()), (0, "ok", NIL)]);
    options.stop.trip();
    assert_eq!(
        procedure.decide(&Subhistory { history: &one, rows: &[Row::new(0)] }, &options),
        Err(NoOrder::Limit(LimitExceeded::Time))
    );
}

#[test]
fn a_long_chain_of_swaps_is_not_shown_in_full() {
    let mut lines = Vec::new();
    for i in 0..500 {
        lines.push((0, "cas", [i, i + 1].into()));
        lines.push((0, "ok", NIL));
    }
    lines.extend([(1, "read", NIL), (1, "ok", 400.into())]);
    let found = anomaly(&history(&lines));
    assert!(found.ops.len() <= 60 && found.because.contains("(#1000)"), "{found:#?}");
}

#[test]
fn versions_and_plain_values_mix() {
    let versioned = Value::from_entries([("value", 1.into()), ("version", 5.into())]);
    let history = history(&[
        (0, "write", 1.into()),
        (0, "ok", Value::from_entries([("version", 5.into())])),
        (1, "read", NIL),
        (1, "ok", versioned),
        (1, "read", NIL),
        (1, "ok", 0.into()),
    ]);
    assert_eq!(anomaly(&history).name, "stale-read");
    let model = Register::new(0.into());
    let ops: Vec<Op<'_>> = history.ops().take(2).collect();
    assert!(crate::linearizable::tests::oracle::object(&model, &ops));
    assert_eq!(model.name(), "register");
}
