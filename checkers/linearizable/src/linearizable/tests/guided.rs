//! Compares what runs only on hard objects with the oracle: the guided engine, and the pass that finds
//! overwritten values.

use danso_checkers_common::index::{Row, indices};
use danso_testing::random::{cases, seed};
use danso_vocab::{Call, History, Limits, Model, Rng, Value};

use super::fuzz::{shape, show};
use super::simulate::{self, Behaviour, Shape};
use super::{Reductions, oracle};
use crate::linearizable::object::Object;
use crate::linearizable::object::erased::BoxedModel;
use crate::linearizable::overwritten::{self, Cells};
use crate::linearizable::search::timeline::Timeline;
use crate::linearizable::search::{Budget, Problem, guided};
use crate::linearizable::violation::is_opaque;
use crate::linearizable::witness::replays;
use crate::models::{Kv, MultiRegister};

/// Whether the guided engine finds an order. That must be a linearization.
pub(super) fn finds_order<M: Model + Clone + 'static>(model: &M, history: &History) -> bool {
    let (model, budget) = (&BoxedModel(model.clone()), Budget::new(&Limits::default()));
    let rows: Vec<Row> = indices(history.len()).collect();
    let object = Object::new(history, &rows, model).unwrap();
    let line = Timeline::new(&object, &object.items, true);
    let problem = Problem { object: &object, line: &line, reductions: Reductions::ALL };
    let mut beam =
        guided::beam(model, problem, &object.items, is_opaque(model, &object), &budget).unwrap();
    let Some(end) = beam.run(3_000, u64::MAX, &budget.stop).unwrap() else { return false };
    let order: Vec<Row> =
        end.order.to_vec().iter().map(|at| object.items[at.index()].row).collect();
    assert!(replays(history, &rows, &order, model), "{order:?}\n{}", show(history));
    true
}

type Draw = fn(&mut Rng, &Shape, &mut i64) -> Call;

/// Reads return an earlier state now and then, so that many histories are invalid.
fn fuzz<M: Model + Cells + Clone + 'static>(model: &M, behaviour: Behaviour, draw: Draw) {
    let mut rng = Rng::new(seed(1)).split(model.name());
    // Invalid and valid histories, and how many of them were decided.
    let mut seen = [[0; 2]; 2];
    for _ in 0..cases(4_000) {
        let shape =
            Shape { behaviour, draw, init: Vec::new(), keys: 0, lies: 0, ..shape(&mut rng) };
        let history = simulate::history(&mut rng, &shape);
        let rows: Vec<Row> = indices(history.len()).collect();
        let object = Object::new(&history, &rows, &BoxedModel(model.clone())).unwrap();
        let is_valid = oracle::linearizable(model, &history);
        let found = [overwritten::find(&object, model).is_some(), finds_order(model, &history)];
        assert!(!found[usize::from(!is_valid)], "{found:?}\n{}", show(&history));
        seen[usize::from(is_valid)][0] += 1;
        seen[usize::from(is_valid)][1] += u64::from(found[usize::from(is_valid)]);
    }
    println!("{}: {seen:?}", model.name());
    // Many violations are not reads of overwritten values.
    let [[invalid, refuted], [valid, ordered]] = seen;
    assert!(5 * refuted > invalid && 100 * ordered > 98 * valid, "{seen:?}");
}

/// The updates that a read sees.
fn visible(updates: &[i64]) -> &[i64] {
    &updates[..updates.len() - usize::from(updates.iter().sum::<i64>() % 3 == 1)]
}

#[test]
fn texts_agree_with_the_oracle() {
    // A put is stored as a negative number.
    let behaviour: Behaviour = |updates, call| {
        if let Some(text) = call.arg.str() {
            updates.push(text.parse::<i64>().unwrap() * if call.f == "put" { -1 } else { 1 });
            return Some(Value::Nil);
        }
        let seen = visible(updates);
        let pieces = &seen[seen.iter().rposition(|number| *number < 0).unwrap_or(0)..];
        Some(pieces.iter().map(|number| number.abs().to_string()).collect::<String>().into())
    };
    fuzz(&Kv::new("".into()), behaviour, |rng, _, _| match rng.below(5) {
        0 | 1 => Call::new("get", ()),
        kind => Call::new(if kind == 2 { "put" } else { "append" }, rng.between(1, 12).to_string()),
    });
}

#[test]
fn transactions_agree_with_the_oracle() {
    // A value belongs to the register of its parity.
    let behaviour: Behaviour = |updates, call| {
        let mut seen = visible(updates).to_vec();
        let steps = call.arg.list()?.iter().map(|step| {
            let mut step = step.list().unwrap().to_vec();
            updates.extend(step[2].int());
            seen.extend(step[2].int());
            let last = seen.iter().rfind(|value| Some(*value % 2) == step[1].int());
            step[2] = last.copied().unwrap_or(0).into();
            Value::List(step)
        });
        Some(Value::List(steps.collect()))
    };
    fuzz(&MultiRegister::new(0.into()), behaviour, |rng, _, _| {
        let steps = (0..rng.between(1, 3)).map(|_| {
            let value = rng.below(10) as i64;
            let (f, arg) = if rng.chance(1, 2) { ("r", Value::Nil) } else { ("w", value.into()) };
            Value::List(vec![f.into(), (value % 2).into(), arg])
        });
        Call::new("txn", Value::List(steps.collect()))
    });
}
