//! Compares the container procedures with the oracle, on random and on all small histories.

use std::collections::BTreeMap;

use danso_checkers_common::index::Row;
use danso_testing::random::{cases, seed};
use danso_vocab::{
    Call, Checker, Event, History, Limits, Model, Op, Outcome, Ret, Rng, Status, Unit, Value,
};

use crate::linearizable::Linearizable;
use crate::linearizable::polynomial::testing::found;
use crate::linearizable::polynomial::{
    DecideOptions, Polynomial, Refuted, Subhistory, Unsupported,
};
use crate::linearizable::tests::simulate::{self, Shape};
use crate::linearizable::tests::{oracle, truth};

/// The number of decisions of each kind.
#[derive(Debug, Default)]
pub(in super::super) struct Counts {
    pub(in super::super) valid: u64,
    pub(in super::super) invalid: u64,
    pub(in super::super) unsupported: u64,
    /// Valid without a witness.
    pub(in super::super) silent: u64,
    pub(in super::super) names: BTreeMap<String, u64>,
}

/// Histories of unique elements of a container with this behaviour.
pub(in super::super) fn shape(
    rng: &mut Rng,
    behaviour: simulate::Behaviour,
    draw: fn(&mut Rng, &Shape, &mut i64) -> Call,
) -> Shape {
    Shape {
        behaviour,
        init: Vec::new(),
        draw,
        domain: 1,
        unique: true,
        processes: rng.between(2, 5) as usize,
        ops: rng.between(2, 12) as usize,
        crash: *rng.pick(&[0, 10, 30]).unwrap(),
        keys: 0,
        touch: *rng.pick(&[0, 20, 60]).unwrap(),
        lies: rng.below(4),
    }
}

/// Which rows can be removed from a core together, computed independently by the test.
pub(in super::super) type Units = fn(&[Op<'_>]) -> Vec<Vec<Row>>;

/// A model, its procedure, and the units of its counterexamples.
pub(in super::super) struct Subject<M, P> {
    pub(in super::super) model: M,
    pub(in super::super) procedure: P,
    pub(in super::super) units: Units,
}

impl<M: Model + Clone + 'static, P: Polynomial + Clone + 'static> Subject<M, P> {
    /// Decides many random histories of a shape.
    pub(in super::super) fn fuzz(&self, name: &str, shape: impl Fn(&mut Rng) -> Shape) -> Counts {
        let mut rng = Rng::new(seed(1)).split(name);
        let mut counts = Counts::default();
        for case in 0..cases(4_000) {
            let shape = shape(&mut rng);
            let mut events = simulate::events(&mut rng, &shape);
            for _ in 0..rng.below(shape.lies.min(2) + 1) {
                lie(&mut rng, &mut events);
            }
            if !shape.unique {
                merge_values(&mut rng, &mut events);
            }
            if case % 8 == 0 {
                events = pad(events);
            }
            let history = simulate::stamped(&mut rng, &shape, events);
            self.check(&format!("{name} case {case}"), &history, &mut counts);
        }
        println!("{name}: {counts:?}");
        assert!(counts.valid > 0 && counts.invalid > 0, "{name} sees one verdict only");
        counts
    }

    /// Decides one history and compares with the oracle.
    pub(in super::super) fn check(&self, name: &str, history: &History, counts: &mut Counts) {
        let ops: Vec<Op<'_>> = history.ops().filter(|op| op.f() != PADDING).collect();
        let rows: Vec<Row> = ops.iter().copied().map(Row::from).collect();
        let part = Subhistory { history, rows: &rows };
        let show = || format!("{name}\n{}", show_history(history));
        let quick = self.procedure.decide(&part, &DecideOptions::default());
        let thorough = self
            .procedure
            .decide(&part, &DecideOptions { witness: true, ..DecideOptions::default() });
        match (&quick, thorough) {
            (Err(Unsupported(_)), Err(Unsupported(_))) => counts.unsupported += 1,
            (Ok(None), Ok(order)) => {
                counts.valid += 1;
                assert!(oracle::object(&self.model, &ops), "wrongly valid: {}", show());
                let Some(order) = order else {
                    counts.silent += 1;
                    return;
                };
                if let Err(what) = replays(&self.model, history, &ops, &order) {
                    panic!("{what}: {order:?} {}", show());
                }
            }
            (Err(Refuted(hint)), Err(Refuted(again))) => {
                counts.invalid += 1;
                assert_eq!(*hint, again);
                assert!(!oracle::object(&self.model, &ops), "wrongly invalid: {}", show());
                let chosen: Vec<Op<'_>> =
                    ops.iter().filter(|op| hint.contains(&Row::from(**op))).copied().collect();
                assert!(!oracle::object(&self.model, &chosen), "{hint:?} is valid: {}", show());
                if ops.len() == history.len() {
                    self.explained(history, counts);
                }
            }
            (quick, thorough) => panic!("{quick:?}, but {thorough:?}: {}", show()),
        }
    }

    /// Tests the anomalies of a refuted history.
    fn explained(&self, history: &History, counts: &mut Counts) {
        let checker = Linearizable::new(self.model.clone()).procedure(self.procedure.clone());
        let finding = checker.check(history, &Limits::default());
        let show = || format!("{finding:#?} {}", show_history(history));
        // The first stale read may be another case than the most stale one.
        assert!((1..=2).contains(&finding.anomalies.len()), "{}", show());
        for anomaly in &finding.anomalies {
            *counts.names.entry(anomaly.name.to_string()).or_default() += 1;
            let ops: Vec<Op<'_>> = history.ops().collect();
            let happened = |id| history.op(id).filter(|op| op.status() != Status::Fail);
            let core = anomaly.ops.iter().filter_map(|id| happened(*id).map(Row::from));
            self.convinces(&ops, &core.collect::<Vec<Row>>(), &show);
            if let Err(what) = truth::of_anomaly(&self.model, history, anomaly) {
                panic!("{what} {}", show());
            }
        }
    }

    /// A core is not linearizable, even with all operations of unknown outcome; and it is minimal.
    fn convinces(&self, ops: &[Op<'_>], rows: &[Row], show: &dyn Fn() -> String) {
        let of = |rows: &[Row]| -> Vec<Op<'_>> {
            ops.iter().filter(|op| rows.contains(&Row::from(**op))).copied().collect()
        };
        let core = of(rows);
        assert!(core.len() == rows.len() && !core.is_empty(), "rows twice: {}", show());
        assert!(core.iter().all(|op| op.status() != Status::Fail), "failed: {}", show());
        assert!(!oracle::object(&self.model, &core), "it is linearizable: {}", show());
        let crashed = ops.iter().filter(|op| op.status() == Status::Info && op.arg().is_nil());
        let all: Vec<Row> = rows.iter().copied().chain(crashed.copied().map(Row::from)).collect();
        assert!(!oracle::object(&self.model, &of(&all)), "more could explain it: {}", show());
        for unit in (self.units)(&core) {
            let rest: Vec<Row> = rows.iter().filter(|r| !unit.contains(r)).copied().collect();
            let rest = of(&rest);
            // Operations that completed after the operation to blame may themselves need later
            // ones.
            let end = core.iter().find(|op| Row::from(**op) == rows[0]).map(|op| op.res_rank());
            // An observer may show that an operation of unknown outcome happened, which undid
            // another one: without it, that one would explain everything.
            let others = ops.iter().filter(|op| op.status() != Status::Fail);
            let others = others.filter(|op| !unit.contains(&Row::from(**op)));
            let others: Vec<Op<'_>> = others.copied().collect();
            let needed = oracle::object(&self.model, &rest)
                || end.is_some_and(|end| {
                    oracle::upto(&self.model, &rest, end) || oracle::upto(&self.model, &others, end)
                });
            assert!(needed, "{unit:?} is not needed: {}", show());
        }
    }
}

/// The units: an element with all operations on it; an answer that the container is empty; a peek.
pub(in super::super) fn units(ops: &[Op<'_>]) -> Vec<Vec<Row>> {
    let mut elements = BTreeMap::<Value, Vec<Row>>::new();
    let mut units = Vec::new();
    for op in ops {
        let (arg, ret) = (op.arg().into_owned(), op.ret());
        let unit = crate::models::words::unit(
            word(op.f()),
            &arg,
            match &ret {
                Some(ret) => Ret::Saw(ret),
                None => Ret::Unknown,
            },
        );
        let row = Row::from(*op);
        match unit {
            Unit::Of(element) => elements.entry(element.clone()).or_default().push(row),
            Unit::Observer => units.push(vec![row]),
            Unit::Fixed => {}
        }
        if word(op.f()) == Some(crate::models::words::ContainerOp::Peek) && unit != Unit::Observer {
            units.push(vec![row]);
        }
    }
    units.extend(elements.into_values());
    units
}

fn word(f: &str) -> Option<crate::models::words::ContainerOp> {
    crate::models::FifoQueue
        .word(f)
        .or(crate::models::Stack.word(f))
        .or(crate::models::PriorityQueue::min().word(f))
        .or(crate::models::Bag::word(f))
}

/// Whether these rows, in this order, are a linearization.
fn replays<M: Model + Clone + 'static>(
    model: &M,
    history: &History,
    ops: &[Op<'_>],
    order: &[Row],
) -> Result<(), String> {
    let mut state = model.init();
    let mut latest = 0;
    let mut done = vec![false; history.len()];
    for row in order {
        let op = row.op(history);
        if op.status() == Status::Fail || std::mem::replace(&mut done[row.index()], true) {
            return Err(format!("{op} happens twice or failed"));
        }
        if op.res_rank() < latest {
            return Err(format!("{op} had ended before one before it began"));
        }
        latest = latest.max(op.inv_rank());
        let ret = op.ret();
        let saw = ret.as_deref().map_or(Ret::Unknown, Ret::Saw);
        state = model
            .step(&state, op.f(), &op.arg(), saw)
            .ok_or_else(|| format!("{op} is not possible in {state:?}"))?;
    }
    match ops.iter().find(|op| op.is_ok() && !done[op.row()]) {
        Some(op) => Err(format!("{op} is missing")),
        None => Ok(()),
    }
}

/// Makes different elements equal.
fn merge_values(rng: &mut Rng, events: &mut [Event]) {
    let (width, count) = (rng.between(1, 3) as i64, rng.between(2, 4) as i64);
    for event in events {
        if let Event::Invoke { call: Call { arg: Value::Int(value), .. }, .. }
        | Event::Complete { outcome: Outcome::Ok(Value::Int(value)), .. } = event
        {
            *value = *value / width % count;
        }
    }
}

/// The name of operations that do not belong to the object.
const PADDING: &str = "padding";

/// These events among so many other operations that their ranks are far apart.
fn pad(events: Vec<Event>) -> Vec<Event> {
    let process = danso_vocab::Process(1_000);
    let begin = || Event::Invoke { process, node: None, call: Call::new(PADDING, ()) };
    let end = || Event::Complete { process, outcome: Outcome::Ok(Value::Nil) };
    let padded = |event| {
        let others = (0..16).flat_map(move |_| [begin(), end()]);
        others.chain([event])
    };
    events.into_iter().flat_map(padded).collect()
}

/// Falsifies an answer: it reports an empty container, an element, or the result of another answer.
fn lie(rng: &mut Rng, events: &mut [Event]) {
    let answers: Vec<usize> = (0..events.len()).filter(|i| answer(events, *i)).collect();
    let (Some(&at), Some(&from)) = (rng.pick(&answers), rng.pick(&answers)) else { return };
    let other = match &events[from] {
        Event::Complete { outcome: Outcome::Ok(value), .. } => value.clone(),
        _ => Value::Nil,
    };
    let lie = match rng.below(8) {
        0 => Value::Nil,
        1 => "empty".into(),
        2 => Value::Int(100 + rng.below(6) as i64),
        _ => other,
    };
    if let Event::Complete { outcome: Outcome::Ok(Value::List(list)), .. } = &mut events[at] {
        let v = Value::Int(rng.below(4) as i64);
        match list.iter().position(|w| *w == v) {
            Some(at) => drop(list.remove(at)),
            None => list.push(v),
        }
        return;
    }
    if let Event::Complete { outcome: Outcome::Ok(value), .. } = &mut events[at] {
        let truth = std::mem::replace(value, lie);
        // Usually the two results are exchanged.
        if let Event::Complete { outcome: Outcome::Ok(value), .. } = &mut events[from]
            && rng.chance(2, 3)
        {
            *value = truth;
        }
    }
}

/// Whether this event completes an operation without an argument.
fn answer(events: &[Event], at: usize) -> bool {
    let Event::Complete { process, outcome: Outcome::Ok(_) } = &events[at] else { return false };
    let begun = events[..at].iter().rev().find_map(|event| match event {
        Event::Invoke { process: p, call, .. } if p == process => Some(call),
        _ => None,
    });
    begun.is_some_and(|call: &Call| call.arg.is_nil())
}

/// A possible operation of a small history: its call, and its result if known.
pub(in super::super) type Kind = (Call, Option<Value>);

impl<M: Model + Clone + 'static, P: Polynomial + Clone + 'static> Subject<M, P> {
    /// Decides all histories with this number of operations of these kinds.
    pub(in super::super) fn exhaust(&self, ops: usize, kinds: &[Kind]) -> Counts {
        let mut counts = Counts::default();
        let mut order = Vec::new();
        self.exhaust_from(ops, kinds, &mut order, &mut counts);
        println!("{ops} operations: {counts:?}");
        counts
    }

    fn exhaust_from(
        &self,
        ops: usize,
        kinds: &[Kind],
        order: &mut Vec<(usize, bool)>,
        counts: &mut Counts,
    ) {
        if order.len() == 2 * ops {
            for choice in 0..kinds.len().pow(ops as u32) {
                let kind = |op: usize| &kinds[choice / kinds.len().pow(op as u32) % kinds.len()];
                self.check("exhaustive", &small(order, kind), counts);
            }
            return;
        }
        let begun = order.iter().filter(|(_, begins)| *begins).count();
        let next = (0..begun).filter(|op| !order.contains(&(*op, false))).map(|op| (op, false));
        let mut next: Vec<(usize, bool)> = next.collect();
        next.extend((begun < ops).then_some((begun, true)));
        for event in next {
            order.push(event);
            self.exhaust_from(ops, kinds, order, counts);
            order.pop();
        }
    }
}

fn small<'k>(order: &[(usize, bool)], kind: impl Fn(usize) -> &'k Kind) -> History {
    let mut builder = danso_vocab::HistoryBuilder::new();
    builder.untimed();
    for (op, begins) in order {
        let (process, (call, ret)) = (danso_vocab::Process(*op as u32), kind(*op));
        let time = danso_vocab::Time::ZERO;
        if *begins {
            let event = Event::Invoke { process, node: None, call: call.clone() };
            builder.push(time, event).unwrap();
        } else if let Some(ret) = ret {
            builder.complete(time, process, None, Outcome::Ok(ret.clone())).unwrap();
        }
    }
    builder.finish()
}

fn show_history(history: &History) -> String {
    let line = |op: Op<'_>| format!("  [{}, {}] {op}\n", op.inv_rank(), op.res_rank() as i32);
    history.ops().filter(|op| op.f() != PADDING).map(line).collect()
}

/// Operations given as their first and last event, name, argument and result.
pub(in super::super) fn timed(ops: &[(u32, u32, &'static str, Value, Value)]) -> History {
    let mut builder = danso_vocab::HistoryBuilder::new();
    builder.untimed();
    let mut events: Vec<(u32, usize)> = Vec::new();
    for (i, (inv, res, ..)) in ops.iter().enumerate() {
        events.extend([(*inv, i), (*res, i)]);
    }
    events.sort_unstable();
    for (at, i) in events {
        let (inv, _, f, arg, ret) = &ops[i];
        let process = danso_vocab::Process(i as u32);
        let time = danso_vocab::Time::ZERO;
        let call = Call::new(*f, arg.clone());
        match at == *inv {
            true => builder.push(time, Event::Invoke { process, node: None, call }).unwrap(),
            false if ret.str() == Some("info") => {}
            false => builder.complete(time, process, None, Outcome::Ok(ret.clone())).unwrap(),
        }
    }
    builder.finish()
}

/// The only anomaly of a history, by the bundled checker with this name: its name, the rows of its
/// operations and its sentence.
pub(in super::super) fn refuted(model: &str, history: &History) -> (String, Vec<usize>, String) {
    found(&*crate::models::testing::checker(model), history)
}
