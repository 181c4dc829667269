//! Compares the engines for models without hints with the oracle, and tries them on busy services.

use std::sync::atomic::{AtomicBool, Ordering};

use danso_checkers_common::index::{Row, indices};
use danso_testing::random::{cases, seed};
use danso_vocab::{Call, Ret, Rng};

use super::fuzz::{shape, show};
use super::simulate::{self, Behaviour, Shape};
use super::*;
use crate::linearizable::object::Object;
use crate::linearizable::object::erased::BoxedModel;
use crate::linearizable::search::Budget;
use crate::linearizable::search::effort::Effort;
use crate::linearizable::search::machine::StateMachine;
use crate::linearizable::search::sweep::{Sweep, Swept};
use crate::linearizable::violation::counterexample::tests::models::{
    CELL, PAYMENTS, Plain, QUEUE, SEAT, SUM,
};
use crate::linearizable::witness::replays;

/// A token bucket: a refill changes some states, and leaves another as it is.
const BUCKET: Plain = Plain {
    behaviour: |used, call| match call.arg.int().map(|count| count.clamp(0, 9) as usize) {
        Some(count) if used.len() + count > 6 => Some((-1).into()),
        Some(count) => {
            used.resize(used.len() + count, 0);
            Some((used.len() as i64).into())
        }
        None => {
            used.truncate(used.len().saturating_sub(3));
            Some(Value::Nil)
        }
    },
    draw: |rng, _, _| match rng.below(3) {
        0 => Call::new("refill", ()),
        count => Call::new("take", count as i64),
    },
    lists: true,
};

/// A queue whose claimed jobs are negative, until they are finished or return to its end.
const JOBS: Plain = Plain {
    behaviour: |jobs, call| {
        let Some(job) = call.arg.int() else {
            let Some(at) = jobs.iter().position(|job| *job > 0) else { return Some(Value::Nil) };
            let job = jobs[at];
            jobs[at] = -job;
            jobs[..=at].sort_unstable();
            return Some(job.into());
        };
        let was_claimed = jobs.extract_if(.., |it| *it == -job).count() > 0;
        jobs.extend((call.f == "submit" || call.f == "expire" && was_claimed).then_some(job));
        Some(was_claimed.into())
    },
    draw: |rng, _, fresh| match rng.below(10) {
        0..3 => {
            *fresh += 1;
            Call::new("submit", *fresh)
        }
        3..7 => Call::new("claim", ()),
        kind => {
            Call::new(if kind == 7 { "expire" } else { "finish" }, *fresh - rng.below(6) as i64)
        }
    },
    lists: true,
};

fn shape_of(model: &Plain, rng: &mut Rng) -> Shape {
    Shape { behaviour: model.behaviour, draw: model.draw, init: Vec::new(), keys: 0, ..shape(rng) }
}

/// Whether the exact frontier decides a history, and whether a window refutes it. Both must be right.
fn sweep(model: &Plain, history: &History, is_valid: bool, rng: &mut Rng) -> [bool; 2] {
    let (erased, budget) = (&BoxedModel(*model), Budget::new(&Limits::default()));
    let (rows, ops): (Vec<Row>, Vec<_>) =
        (indices(history.len()).collect(), history.ops().collect());
    let object = Object::new(history, &rows, erased).unwrap();
    let mut machine = StateMachine::new(erased, &object.classes);
    let (effort, mut sweep) = (&mut Effort::new(&mut machine, &budget), Sweep::new(&object.items));
    let end = object.items.iter().filter(|it| it.is_required()).map(|it| it.res).max();
    let by_window = sweep.windows(end.unwrap_or(0), 20_000, effort);
    let rank = |at: usize| object.op(&object.items[at]).res_rank();
    assert!(
        by_window.is_none_or(|x| !oracle::upto(model, &ops, rank(x.index()))),
        "{}",
        show(history)
    );
    // It is interrupted at random points.
    let swept = (0..100_000).find_map(|_| sweep.resume(rng.between(1, 40), effort));
    match &swept {
        Some(Swept::Ordered(order)) => {
            let order: Vec<Row> = order.iter().map(|at| object.items[at.index()].row).collect();
            assert!(is_valid && replays(history, &rows, &order, erased), "{}", show(history));
        }
        Some(Swept::Refuted(x, order)) => {
            assert!(!is_valid && !oracle::upto(model, &ops, rank(x.index())), "{}", show(history));
            let is_first = oracle::upto(model, &ops, rank(x.index()) - 1);
            assert!(is_first || order.is_none(), "{}", show(history));
        }
        None => {}
    }
    [swept.is_some(), by_window.is_some()]
}

#[test]
fn frontiers_and_guided_orders_agree_with_the_oracle() {
    let mut rng = Rng::new(seed(1)).split("sweep");
    let [mut all, mut valid, mut decided, mut by_window, mut ordered] = [0_u64; 5];
    let models = [BUCKET, JOBS, CELL, PAYMENTS, QUEUE, SEAT, SUM];
    for model in models.iter().cycle().take(cases(4_000) as usize) {
        let shape = shape_of(model, &mut rng);
        let history = simulate::history(&mut rng, &shape);
        let is_valid = oracle::linearizable(model, &history);
        let [exact, window] = sweep(model, &history, is_valid, &mut rng).map(u64::from);
        (all, valid) = (all + 1, valid + u64::from(is_valid));
        (decided, by_window) = (decided + exact, by_window + window);
        ordered += u64::from(guided::finds_order(model, &history));
    }
    println!(
        "{all} histories, {valid} valid, {decided} swept, {by_window} by a window, {ordered} guided"
    );
    assert!(10 * valid > all && 10 * (all - valid) > all && 2 * by_window > all - valid);
    assert!(100 * decided >= 99 * all && 100 * ordered >= 98 * valid);
}

/// The events of 300 operations of a correct service.
fn busy(model: &Plain, processes: usize, seed: u64) -> Vec<Event> {
    let rng = &mut Rng::new(seed);
    let shape = Shape { processes, ops: 300, crash: 5, lies: 0, ..shape_of(model, rng) };
    simulate::events(rng, &shape)
}

#[test]
fn a_busy_job_queue_is_ordered() {
    for seed in 0..4 {
        let limits = Limits { states: 200_000, ..Limits::default() };
        let finding = Linearizable::new(JOBS).check(&history(busy(&JOBS, 10, seed)), &limits);
        assert_eq!(finding.verdict, Verdict::Valid, "seed {seed}: {}", finding.reason);
    }
}

#[test]
fn a_window_refutes_a_busy_object_with_few_states() {
    let mut events = busy(&BUCKET, 20, 1);
    events.extend([call(9_999, "take", 2), ok(9_999, 1)]);
    let limits = Limits { states: 1_000_000, ..Limits::default() };
    let finding = Linearizable::new(BUCKET).check(&history(events), &limits);
    assert_eq!(finding.verdict, Verdict::Invalid, "{}", finding.reason);
    assert!(finding.reason.starts_with("p9999's take 2 "), "{}", finding.reason);
}

/// A model that fails in states with more than this number of elements.
struct Bounded(Plain, usize, AtomicBool);

impl Model for Bounded {
    type State = Vec<i64>;

    fn name(&self) -> &'static str {
        "bounded"
    }

    fn init(&self) -> Vec<i64> {
        Vec::new()
    }

    fn step(&self, state: &Vec<i64>, f: &str, arg: &Value, ret: Ret<'_>) -> Option<Vec<i64>> {
        assert!(state.len() <= self.1, "the history excludes {state:?}");
        self.0.step(state, f, arg, ret)
    }

    fn is_certain(&self, state: &Vec<i64>, _: &str, _: &Value, _: Ret<'_>) -> bool {
        self.2.fetch_or(state.len() > self.1, Ordering::Relaxed);
        state.len() <= self.1
    }
}

#[test]
fn a_coarse_frontier_gives_up_before_the_model_fails() {
    let behaviour: Behaviour = |count, _| {
        count.push(0);
        Some(Value::Nil)
    };
    let model = BoxedModel(Bounded(Plain { behaviour, ..SUM }, 2, false.into()));
    let history = history([call(0, "add", 1), call(1, "add", 2), ok(0, ()), ok(1, ())]);
    let object = Object::new(&history, &Vec::from_iter(indices(2)), &model).unwrap();
    let (mut machine, budget) =
        (StateMachine::new(&model, &object.classes), Budget::new(&Limits::default()));
    let effort = &mut Effort::new(&mut machine, &budget);
    assert_eq!(Sweep::new(&object.items).windows(object.items[1].res, 1_000, effort), None);
    assert!(model.0.2.load(Ordering::Relaxed));
}
