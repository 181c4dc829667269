//! [`Replay`]: the writes of one key in the order of their invocations. It shows what the results of the
//! model mean, which no search of orders has to find out then.

use std::collections::BTreeSet;
use std::sync::Arc;

use danso_vocab::{Op, OpId, Value};

use super::object::Object;
use crate::session::{Answer, Failure, Given, Question, Session, StateId};

/// A replica that refuses a write is taken to have the initial state, or one of so many before that write.
const MAX_LAG: usize = 32;

/// See the [module](self).
pub(super) struct Replay<'a, 'h> {
    session: &'a mut Session,
    object: &'a Object<'h>,
    /// The state before each write, and the last one.
    states: Vec<StateId>,
    answers: Vec<Arc<Answer>>,
}

pub(super) fn ask(
    session: &mut Session,
    state: StateId,
    op: Op<'_>,
) -> Result<Arc<Answer>, Failure> {
    let call = session.call(op.f(), &op.arg());
    session.ask(Question { state, call, result: Given::Nothing })
}

/// The states that can follow if an operation has this result.
pub(super) fn next_states(
    session: &mut Session,
    state: StateId,
    op: Op<'_>,
    seen: &Value,
) -> Result<Vec<StateId>, Failure> {
    let (call, result) = (session.call(op.f(), &op.arg()), session.given(Some(seen)));
    let answer = session.ask(Question { state, call, result })?;
    Ok(answer.outcomes().iter().filter(|it| it.0.allows(seen)).map(|it| it.1).collect())
}

impl<'a, 'h> Replay<'a, 'h> {
    pub(super) fn new(session: &'a mut Session, object: &'a Object<'h>) -> Result<Self, Failure> {
        let mut replay = Replay { session, object, states: vec![0], answers: Vec::new() };
        let mut state = 0;
        for write in &object.writes {
            let answer = ask(replay.session, state, *write)?;
            state = answer.outcomes().first().map_or(state, |(_, next)| *next);
            replay.states.push(state);
            replay.answers.push(answer);
        }
        Ok(replay)
    }

    /// The writes with a result that the model gives only where it changes nothing, such as "missing".
    pub(super) fn refused(&mut self) -> Result<BTreeSet<OpId>, Failure> {
        let mut refused = BTreeSet::new();
        for (at, write) in self.object.writes.iter().enumerate().filter(|(_, op)| op.is_ok()) {
            let result = write.ret().unwrap_or_default();
            if self.reports_change(write.f(), &result)? {
                continue;
            }
            let mut refusals = Vec::new();
            for &state in [0].iter().chain(&self.states[at.saturating_sub(MAX_LAG)..=at + 1]) {
                let fitting = next_states(self.session, state, *write, &result)?;
                refusals.extend(fitting.into_iter().map(|next| next == state));
            }
            if !refusals.is_empty() && !refusals.contains(&false) {
                refused.insert(write.id());
            }
        }
        Ok(refused)
    }

    fn reports_change(&mut self, f: &str, result: &Value) -> Result<bool, Failure> {
        for (write, state) in
            self.object.writes.iter().zip(&self.states).filter(|(write, _)| write.f() == f)
        {
            if next_states(self.session, *state, *write, result)?.iter().any(|next| next != state) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Two final reads that show different states: they are the same call, the model has one definite
    /// result for it after each write, and theirs differ by more than the order of lists.
    pub(super) fn divergence(&mut self) -> Result<Option<[Op<'h>; 2]>, Failure> {
        if self.answers.iter().any(|answer| answer.outcomes().len() != 1) {
            return Ok(None);
        }
        let result = |op: &Op<'_>| sorted(op.ret().unwrap_or_default().into_owned());
        let mut reads = self.object.reads.clone();
        reads.sort_by_key(|op| (op.f_id(), op.arg_id()));
        for same in reads.chunk_by(|a, b| a.f_id() == b.f_id() && a.arg_id() == b.arg_id()) {
            let Some(other) = same.iter().find(|op| result(op) != result(&same[0])) else {
                continue;
            };
            let mut pair = [*other, same[0]];
            let mut is_definite = true;
            for &state in &self.states {
                let answer = ask(self.session, state, *other)?;
                let [(expected, _)] = answer.outcomes() else {
                    is_definite = false;
                    break;
                };
                is_definite &= expected.is_definite();
                // The read that is shown as wrong is not the one that the latest state explains.
                if expected.allows(&pair[0].ret().unwrap_or_default()) {
                    pair.reverse();
                }
            }
            if is_definite {
                return Ok(Some(pair));
            }
        }
        Ok(None)
    }
}

fn sorted(value: Value) -> Value {
    match value {
        Value::List(items) => {
            let mut items: Vec<_> = items.into_iter().map(sorted).collect();
            items.sort();
            Value::List(items)
        }
        Value::Map(entries) => {
            Value::Map(entries.into_iter().map(|(key, it)| (key, sorted(it))).collect())
        }
        scalar => scalar,
    }
}
