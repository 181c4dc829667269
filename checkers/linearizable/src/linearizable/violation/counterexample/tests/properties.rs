//! Compares counterexamples with brute force: each is a proof, is minimal, and has a true sentence.
//! `DANSO_FUZZ_CASES` scales the number of histories.

use danso_checkers_common::index::Row;
use danso_checkers_common::testing::Script;
use danso_testing::assert_coverage;
use danso_testing::random::{cases, seed};
use danso_vocab::{Call, Checker, History, Limits, Model, Ret, Rng, Status, Value, Verdict};
use rustc_hash::FxHashSet;

use super::super::super::RecordedObject;
use super::super::super::prober::Prober;
use super::super::{Example, Finder};
use super::models::{CELL, PAYMENTS, Plain, QUEUE, SEAT, SUM};
use crate::linearizable::Linearizable;
use crate::linearizable::object::{Item, NEVER, Object};
use crate::linearizable::tests::oracle;
use crate::linearizable::tests::simulate::{self, Shape};
use crate::shrink::{restrict, shrink};

/// An operation for brute force.
#[derive(Clone)]
struct Plan<'h> {
    item: Item,
    f: &'h str,
    arg: Value,
    ret: Option<Value>,
    required: bool,
}

fn step(model: &Plain, state: &Vec<i64>, op: &Plan<'_>) -> Option<Vec<i64>> {
    model.step(state, op.f, &op.arg, op.ret.as_ref().map_or(Ret::Unknown, Ret::Saw))
}

/// Whether some order of all required operations and any others respects real time and the model.
fn has_order(model: &Plain, start: &[i64], ops: &[Plan<'_>]) -> bool {
    let (mut seen, mut todo) = (FxHashSet::default(), vec![(0_u32, start.to_vec())]);
    while let Some((done, state)) = todo.pop() {
        let is_done = |at: usize| done >> at & 1 == 1;
        if (0..ops.len()).all(|at| is_done(at) || !ops[at].required) {
            return true;
        }
        for (at, op) in ops.iter().enumerate().filter(|(at, _)| !is_done(*at)) {
            let too_late = (0..ops.len()).any(|it| is_done(it) && op.item.res < ops[it].item.inv);
            let next = step(model, &state, op).filter(|_| !too_late).map(|it| (done | 1 << at, it));
            todo.extend(next.filter(|next| seen.insert(next.clone())));
        }
    }
    false
}

/// What was found in one history.
struct Case<'c> {
    model: &'c Plain,
    /// All operations up to the completion of *x*, and the linearization of the others.
    all: Vec<Plan<'c>>,
    path: Vec<Plan<'c>>,
    x: Plan<'c>,
    example: Example,
}

impl<'c> Case<'c> {
    /// The state after these operations of the path.
    fn after(&self, start: Vec<i64>, mut some: impl Iterator<Item = usize>) -> Option<Vec<i64>> {
        some.try_fold(start, |state, at| step(self.model, &state, &self.path[at]))
    }

    fn start(&self) -> Vec<i64> {
        self.after(Vec::new(), 0..self.example.from).unwrap()
    }

    /// What the model expects of *x*: its result, and whether it changes the state.
    fn result(&self, state: &[i64]) -> (Value, bool) {
        let (result, next) = self.model.apply(state, self.x.f, &self.x.arg).unwrap();
        (result, next != state)
    }

    /// Whether the model expects the same of *x* after these operations as after all.
    fn leads_to_x(&self, listed: &[usize]) -> bool {
        let last = self.after(Vec::new(), 0..self.path.len()).unwrap();
        let state = self.after(self.start(), listed.iter().copied());
        state.is_some_and(|state| self.result(&state) == self.result(&last))
    }

    /// Whether these operations and *x* have no order, whatever the others after the cut did.
    fn proves(&self, listed: &[usize], cut: u64) -> bool {
        let mut ops = self.all.clone();
        for op in &mut ops {
            let is_listed = listed.iter().any(|at| self.path[*at].item == op.item);
            op.required &= is_listed || op.item == self.x.item || op.item.res < cut;
        }
        !has_order(self.model, &[], &ops)
    }

    /// Whether the history would be linearizable so far if *x* had returned this.
    fn would_explain(&self, result: &str) -> bool {
        let words = ["held", "taken", "confirm", "cancel", "not yours", "charged", "duplicate"];
        let mut values = (0..200).map(Value::Int).chain(words.map(Value::from)).chain([Value::Nil]);
        let result = values.find(|value| value.to_string() == result);
        let mut ops = self.all.clone();
        let x = ops.iter_mut().find(|op| op.item == self.x.item).unwrap();
        x.ret.clone_from(&result);
        result.is_some() && has_order(self.model, &[], &ops)
    }

    /// Returns whether the listed operations are a proof from the first of them on.
    fn check(&self, finder: &mut Finder<'_, '_>, sentence: &str) -> Result<bool, &'static str> {
        let Example { listed, cut, .. } = &self.example;
        let ensure = |so: bool, why_not| if so { Ok(()) } else { Err(why_not) };
        ensure(self.proves(listed, *cut), "not a proof")?;
        ensure(self.leads_to_x(listed), "the model expects something else after them")?;
        let mut ops: Vec<Plan<'c>> = listed.iter().map(|at| self.path[*at].clone()).collect();
        ensure(has_order(self.model, &self.start(), &ops), "wrong even without x")?;
        ops.push(self.x.clone());
        ensure(!has_order(self.model, &self.start(), &ops), "linearizable")?;
        let origin = finder.origin.clone();
        for gone in listed.iter().filter(|at| !origin.contains(at)).filter(|_| self.model.lists) {
            let fewer: Vec<usize> = listed.iter().copied().filter(|at| at != gone).collect();
            if self.leads_to_x(&fewer) && self.proves(&fewer, *cut) {
                // Only the limit of states may prevent that proof.
                let start = finder.start_of_proof(*cut).unwrap();
                finder.effort.allow(u64::MAX);
                ensure(finder.proves(&start, &fewer).is_err(), "not minimal")?;
            }
        }
        let (sentence, others) =
            sentence.split_once("; other orders allow results such as ").unwrap_or((sentence, ""));
        let others = others.replace(" or ", ", ");
        let mut others = others.split(", ").filter(|result| !result.is_empty());
        ensure(others.all(|result| self.would_explain(result)), "no order allows that")?;
        let (sentence, state) = sentence.rsplit_once(" the state ").ok_or("no state")?;
        let state = state.trim_start_matches("is ");
        let listed_state = self.after(self.start(), listed.iter().copied()).unwrap();
        let last = self.after(Vec::new(), 0..self.path.len()).unwrap();
        ensure([listed_state, last].iter().any(|it| format!("{it:?}") == state), "another state")?;
        match sentence.split_once("expects ") {
            Some((_, rest)) => {
                let rest = rest.trim_start_matches("another result, such as ");
                let result = rest.split(": ").next().unwrap().trim_end_matches(':');
                ensure(self.would_explain(result), "another result is expected")?;
            }
            None => ensure(!self.model.lists, "no expected result")?,
        }
        let first = ops.iter().filter(|op| op.required).map(|op| op.item.inv).min();
        Ok(self.proves(listed, first.unwrap_or(NEVER)))
    }
}

fn show(history: &History) -> String {
    history.ops().map(|op| format!("[{}, {}] {op}\n", op.inv_rank(), op.res_rank())).collect()
}

/// Checks the counterexample of a refuted history; returns what [`Case::check`] does.
fn check_counterexample(model: &Plain, history: &History) -> bool {
    let (checker, limits) = (Linearizable::new(*model), Limits::default());
    let (erased, rows) =
        (&*checker.decider.model, history.ops().map(Row::from).collect::<Vec<_>>());
    let object = Object::new(history, &rows, erased).unwrap();
    let whole = RecordedObject { model: erased, history, rows: &rows, chosen: false };
    let budget = checker.decider.object_checker(&limits, 1, false).budget();
    let mut prober = Prober::new(whole, &object, budget);
    let prefix = prober.shortest_bad_prefix(0);
    let x = *prefix.iter().filter(|it| it.is_required()).max_by_key(|it| it.res).unwrap();
    let mut finder = Finder::new(&mut prober, &prefix, x).unwrap();
    let example = finder.find();
    let anomaly = finder.anomaly(&example, "non-linearizable");
    let plan = |item: &Item| {
        let (class, required) = (object.class(item), item.is_required());
        Plan { item: *item, f: class.f, arg: class.arg.clone(), ret: class.ret.clone(), required }
    };
    let (all, path) = (prefix.iter().map(plan), finder.path.items.iter().map(plan));
    let case = Case { model, all: all.collect(), path: path.collect(), x: plan(&x), example };
    let checked = case.check(&mut finder, &anomaly.because);
    checked
        .unwrap_or_else(|why| panic!("{why}: {:?} {anomaly:#?}\n{}", case.example, show(history)))
}

/// The shrunk history is refuted by the same operation and not before, and a certificate holds.
fn check_uses(model: &Plain, history: &History) {
    let (checker, limits) = (Linearizable::new(*model), Limits::default());
    let finding = checker.check(history, &limits);
    assert_eq!(finding.verdict, Verdict::Invalid, "{}\n{}", finding.reason, show(history));
    let blamed = history.op(finding.anomalies[0].ops[0]).unwrap().res_rank();
    let all: Vec<_> = history.ops().collect();
    let is_first = oracle::upto(model, &all, blamed - 1) && !oracle::upto(model, &all, blamed);
    assert!(is_first, "{finding:#?}\n{}", show(history));
    let small = shrink(history, &checker, &limits).unwrap();
    let part = restrict(history, &small.rows, small.upto).unwrap().history;
    let shown = || format!("{small:#?}\n{}", show(history));
    assert!(!oracle::linearizable(model, &part), "{}", shown());
    assert_eq!(small.anomaly.ops[0], finding.anomalies[0].ops[0], "{}", shown());
    let (ops, end) = (part.ops().collect::<Vec<_>>(), part.op(small.anomaly.ops[0]).unwrap());
    assert!(oracle::upto(model, &ops, end.res_rank() - 1), "{}", shown());
    let certifier = checker.certifier().unwrap();
    let proof = certifier.prove(history, &limits).unwrap();
    assert_eq!(certifier.verify(history, &proof).unwrap().verdict, Verdict::Invalid);
}

#[test]
fn a_shrunk_history_keeps_a_later_result_that_it_needs() {
    let (take, put) = (|| Call::new("take", ()), |value: i64| Call::new("put", value));
    let history = Script::default()
        .begin(2, 0, take())
        .begin(0, 0, put(101))
        .op(1, 0, put(102), Status::Ok, ())
        .end(0, Status::Ok, Value::Nil)
        .begin(0, 0, take())
        .op(3, 0, Call::new("peek", ()), Status::Ok, 101)
        .begin(3, 0, put(103))
        .op(1, 0, take(), Status::Ok, 102)
        .end(3, Status::Ok, Value::Nil)
        .end(0, Status::Ok, Value::Int(102))
        .end(2, Status::Ok, Value::Nil)
        .history();
    check_uses(&QUEUE, &history);
}

fn fuzz(name: &str, model: Plain) {
    let mut rng = Rng::new(seed(1)).split(name);
    let (mut invalid, mut from_first) = (0, 0);
    for _ in 0..cases(2_000) / 2 {
        let model = Plain { lists: rng.chance(3, 4), ..model };
        let shape = Shape {
            behaviour: model.behaviour,
            init: Vec::new(),
            draw: model.draw,
            domain: 3,
            unique: false,
            processes: rng.between(1, 4) as usize,
            ops: rng.between(2, 12) as usize,
            crash: *rng.pick(&[0, 0, 15]).unwrap(),
            keys: 0,
            touch: *rng.pick(&[0, 20]).unwrap(),
            lies: 6,
        };
        let history = simulate::history(&mut rng, &shape);
        if !oracle::linearizable(&model, &history) {
            invalid += 1;
            from_first += u64::from(check_counterexample(&model, &history));
            check_uses(&model, &history);
        }
    }
    println!("{name}: {invalid} invalid, {from_first} proved from their first operation on");
    assert_coverage!(
        invalid >= 20 && from_first * 100 >= invalid * 97,
        "{from_first} of {invalid}"
    );
}

#[test]
fn seats() {
    fuzz("seat", SEAT);
}

#[test]
fn cells() {
    fuzz("cell", CELL);
}

#[test]
fn sums() {
    fuzz("sum", SUM);
}

#[test]
fn queues() {
    fuzz("queue", QUEUE);
}

#[test]
fn payments() {
    fuzz("payments", PAYMENTS);
}
