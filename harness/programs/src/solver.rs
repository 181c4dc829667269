//! [`Solver`]: the driver's symbolic execution of one key (`driver/ids/`), and the replay of its answers.

use std::collections::{BTreeMap, BTreeSet};
use std::mem::discriminant;

use danso_checkers::linearizable::ANY_VALUE;
use danso_vocab::{History, Op, Status, Value};

use crate::protocol::{Expected, Line};
use crate::replay::{self, Placed, Refusal};
use crate::session::{Answer, Edge, Failure, Question, Session};

/// The number of results of each form that show the driver what an operation returns.
const SAMPLES: usize = 3;

/// How a solver has ended.
pub(super) enum Solved<'h> {
    Valid,
    /// No order explains this operation.
    Refuted {
        op: Op<'h>,
        /// `None` if no order could be replayed up to the operation.
        closest: Option<Closest<'h>>,
        /// Whether a summary of states refuted it, and not the search of exact states.
        by_summary: bool,
    },
    /// There is an order, but the model returns nothing where the system returned this.
    Void(Question, Value),
    Undecided,
}

/// The order that comes closest to explaining an operation.
pub(super) struct Closest<'h> {
    pub(super) before: Vec<Op<'h>>,
    /// The results that it gives to operations of unknown outcome.
    pub(super) assumed: Vec<Value>,
    pub(super) expected: Vec<Value>,
    pub(super) state: String,
}

/// See the [module](self).
pub(super) struct Solver<'h> {
    number: usize,
    ops: Vec<Op<'h>>,
    samples: &'h Value,
    has_begun: bool,
    /// What prevents a refutation; it continues "the model …".
    pub(super) cause: String,
}

/// Some results of each of the `chosen` operations, with all their types and sets of fields.
pub(super) fn samples(history: &History, chosen: &BTreeSet<String>) -> Value {
    let of = |f: &String| {
        let mut by_form = BTreeMap::<String, BTreeSet<Value>>::new();
        for result in history.ops().filter(|op| op.f() == f).filter_map(Op::ret) {
            let fields = result.map().into_iter().flatten().map(|(k, v)| (k, discriminant(v)));
            let form = format!("{:?}", (discriminant(&*result), Vec::from_iter(fields)));
            let alike = by_form.entry(form).or_default();
            if alike.len() < SAMPLES {
                alike.insert(result.into_owned());
            }
        }
        (f.clone(), Value::List(by_form.into_values().flatten().collect()))
    };
    Value::Map(chosen.iter().map(of).collect())
}

impl<'h> Solver<'h> {
    /// The solver for the history of one key. Those of one check have different numbers.
    pub(super) fn new(number: usize, history: &'h History, samples: &'h Value) -> Solver<'h> {
        let ops = history.ops().filter(|op| op.status() != Status::Fail).collect();
        Solver { number, ops, samples, has_begun: false, cause: String::new() }
    }

    fn request(&self, session: &mut Session, more: &[(&str, Value)]) -> Result<Value, Failure> {
        let number = [("solver", Value::Int(self.number as i64))];
        let fields = number.iter().chain(more).map(|(name, it)| ((*name).to_owned(), it.clone()));
        let line = session.json(&Value::Map(fields.collect())) + "\n";
        match session.request(&line, "with unknown results")? {
            Line::Solver(answer) => Ok(answer),
            _ => Err(session.misunderstood()),
        }
    }

    /// Continues for a fraction of a second.
    pub(super) fn advance(&mut self, session: &mut Session) -> Result<Option<Solved<'h>>, Failure> {
        let answer = match std::mem::replace(&mut self.has_begun, true) {
            true => self.request(session, &[])?,
            false => {
                let ops = Value::List(self.ops.iter().copied().map(fields).collect());
                self.request(session, &[("ops", ops), ("samples", self.samples.clone())])?
            }
        };
        if let Some(cause) = answer.get("cause").and_then(Value::str) {
            self.cause = danso_reports::inert_line(cause, 200);
            session.check_memory()?;
        }
        if let Some(order) = answer.get("order").and_then(|order| self.order(order)) {
            if !self.is_linearization(&order) {
                return Err(session.misunderstood());
            }
            return match replay::follow(session, &order)? {
                Ok((path, _)) => replay::compare(session, &[path]).map(|()| Some(Solved::Valid)),
                Err(Refusal::Void(question, seen)) => Ok(Some(Solved::Void(question, seen))),
                Err(Refusal::Result) => Ok(None),
            };
        }
        match answer.get("refuted").and_then(|number| self.op(number)) {
            Some(op) => self.refuted(session, op, &answer).map(Some),
            None => Ok(answer.get("undecided").map(|_| Solved::Undecided)),
        }
    }

    /// Frees its memory in the driver.
    pub(super) fn end(&self, session: &mut Session) -> Result<(), Failure> {
        self.request(session, &[("end", true.into())]).map(|_| ())
    }

    fn op(&self, number: &Value) -> Option<Op<'h>> {
        self.ops.get(usize::try_from(number.int()?).ok()?).copied()
    }

    fn order<'a>(&self, order: &'a Value) -> Option<Vec<(Op<'h>, &'a [Value])>> {
        let step = |step: &'a Value| {
            let (number, result) = step.list()?.split_first()?;
            Some((self.op(number)?, result))
        };
        order.list()?.iter().map(step).collect()
    }

    /// Whether an order has every operation that succeeded, none twice, and agrees with real time.
    fn is_linearization(&self, order: &[Placed<'_>]) -> bool {
        let (mut rows, mut begun) = (BTreeSet::new(), 0);
        let is_allowed = order.iter().all(|(op, _)| {
            begun = begun.max(op.inv_rank());
            rows.insert(op.row()) && op.res_rank() >= begun
        });
        is_allowed && self.ops.iter().all(|op| !op.is_ok() || rows.contains(&op.row()))
    }

    /// Replays the closest order with its ids, and then the operation that it does not explain.
    fn refuted(
        &mut self,
        session: &mut Session,
        op: Op<'h>,
        refutation: &Value,
    ) -> Result<Solved<'h>, Failure> {
        let by_summary = refutation.get("by_summary").and_then(Value::bool) == Some(true);
        let Some(order) = refutation.get("closest").and_then(|order| self.order(order)) else {
            return Ok(Solved::Refuted { op, closest: None, by_summary });
        };
        let Ok((mut path, state)) = replay::follow(session, &order)? else {
            return Ok(Solved::Refuted { op, closest: None, by_summary });
        };
        let seen = op.ret().unwrap_or_default();
        let question = replay::question(session, state, op, Some(&seen));
        let answer = session.ask(question)?;
        if let Answer::Error(_) = *answer {
            let message = session.error(question);
            return Err(Failure::Broken(session.with_output(&message)));
        }
        let expected: Vec<&Expected> = answer.outcomes().iter().map(|it| &it.0).collect();
        if expected.iter().any(|it| it.allows(&seen)) {
            self.cause = format!("allows the result of {} only if they are known", op.id());
            return Ok(Solved::Undecided);
        }
        path.extend(expected.first().map(|_| Edge { question, outcome: 0 }));
        replay::compare(session, &[path])?;
        let closest = Closest {
            before: order.iter().map(|it| it.0).collect(),
            assumed: order.iter().flat_map(|it| it.1).cloned().collect(),
            expected: expected.iter().map(|it| it.example(&ANY_VALUE.into())).collect(),
            state: session.describe(state),
        };
        Ok(Solved::Refuted { op, closest: Some(closest), by_summary })
    }
}

fn fields(op: Op<'_>) -> Value {
    let rank = |rank: u32| Value::Int(rank.into());
    let mut fields = vec![
        ("f", op.f().into()),
        ("value", op.arg().into_owned()),
        ("invoked", rank(op.inv_rank())),
    ];
    if let Some(seen) = op.ret().filter(|_| op.is_ok()) {
        fields.extend([("seen", seen.into_owned()), ("completed", rank(op.res_rank()))]);
    }
    Value::Map(fields.into_iter().map(|(name, value)| (name.to_owned(), value)).collect())
}
