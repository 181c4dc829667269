//! Replays the steps that a verdict depends on, on one new Python object that is never copied.
//!
//! The search works on copies of states, and treats equal states as one. A model can notice that,
//! for example by the order of a set. The verdict is then `unknown`.

use std::collections::BTreeMap;

use danso_vocab::{Anomaly, History, Op, Status, Value};

use crate::protocol::{Expected, Line};
use crate::session::{Answer, Edge, Failure, Given, Question, Session, StateId};

/// The number of steps in one request.
const CHUNK: usize = 256;

/// The steps for further paths to a refused step, after the first one.
const MAX_FURTHER_STEPS: usize = 2_000;

/// The number of steps that a message lists.
const MAX_SHOWN: usize = 6;

/// An operation of an order. If the server chose its result and no client received it, the results
/// that it may have had.
pub(super) type Placed<'a> = (Op<'a>, &'a [Value]);

/// Why the model does not follow an order.
pub(super) enum Refusal {
    Result,
    /// It returns nothing here, but the system returned this.
    Void(Question, Value),
}

/// The question about an operation in a state, with this result if the server chooses it.
pub(super) fn question(
    session: &mut Session,
    state: StateId,
    op: Op<'_>,
    result: Option<&Value>,
) -> Question {
    let result = result.filter(|_| session.chooses(op.f()));
    let result = result.map_or(Given::Nothing, |result| Given::Value(session.value(result)));
    Question { state, call: session.call(op.f(), &op.arg()), result }
}

/// The outcomes with which the model follows an order, and the last state.
pub(super) fn follow(
    session: &mut Session,
    order: &[Placed<'_>],
) -> Result<Result<(Vec<Edge>, StateId), Refusal>, Failure> {
    // Each edge that was taken, with the position of the one before it.
    let mut links: Vec<(Edge, Option<usize>)> = Vec::new();
    let mut reached = BTreeMap::from([(0, None)]);
    for &(op, guesses) in order {
        let seen = op.ret();
        let results: Vec<Option<&Value>> = match seen.as_deref() {
            None if session.chooses(op.f()) => guesses.iter().map(Some).collect(),
            seen => vec![seen],
        };
        let (mut next, mut refusal) = (BTreeMap::new(), Refusal::Result);
        for (&state, &before) in &reached {
            for &result in &results {
                let question = question(session, state, op, result);
                let answer = session.ask(question)?;
                for (outcome, (expected, after)) in (0..).zip(answer.outcomes()) {
                    let is_void = *expected == Expected::Void;
                    match result {
                        Some(seen) if is_void && !expected.allows(seen) && *seen != *op.arg() => {
                            refusal = Refusal::Void(question, seen.clone());
                        }
                        Some(seen) if !is_void && !expected.allows(seen) => {}
                        _ => {
                            next.entry(*after).or_insert_with(|| {
                                links.push((Edge { question, outcome }, before));
                                Some(links.len() - 1)
                            });
                        }
                    }
                }
            }
        }
        match next.is_empty() {
            true if op.is_ok() => return Ok(Err(refusal)),
            // It did not happen.
            true => {}
            false => reached = next,
        }
    }
    let (state, last) = reached.pop_first().unwrap_or_default();
    let mut path: Vec<Edge> =
        std::iter::successors(last, |at| links[*at].1).map(|at| links[at].0).collect();
    path.reverse();
    Ok(Ok((path, state)))
}

/// Replays the orders that a search has found, given by their rows.
///
/// # Errors
/// If a result differs.
pub(super) fn orders(
    session: &mut Session,
    history: &History,
    orders: &[Vec<u32>],
    guesses: &[Value],
) -> Result<(), Failure> {
    let mut paths = Vec::new();
    for rows in orders {
        let order: Vec<Placed<'_>> =
            rows.iter().map(|row| (history.row(*row as usize), guesses)).collect();
        let Ok((path, _)) = follow(session, &order)? else {
            let why = "danso found an order that the model does not follow: this is a defect of \
                       danso, please report it";
            return Err(Failure::Broken(why.to_owned()));
        };
        paths.push(path);
    }
    compare(session, &paths)
}

/// Replays paths to the step that an anomaly blames: the operations of its key in the order of their
/// completions, their other orders, and the ways in which the search reached the states that refuse it.
///
/// # Errors
/// If a result differs.
pub(super) fn refusal(
    session: &mut Session,
    history: &History,
    anomaly: &Anomaly,
) -> Result<(), Failure> {
    let Some(blamed) = anomaly.ops.first().and_then(|id| history.op(*id)) else { return Ok(()) };
    let mut paths = vec![by_completion(session, history, blamed)?];
    paths.extend(refused_orders(session, history, blamed));
    let asked = question(session, 0, blamed, blamed.ret().as_deref());
    let mut steps = 0;
    for state in (0..session.size().1 as StateId).rev() {
        let question = Question { state, ..asked };
        let outcomes = session.known(question).map_or(0, |answer| answer.outcomes().len());
        if outcomes == 0 || !session.is_first_replay(question) {
            continue;
        }
        let first = session.path_to(state);
        let last = |outcome| [Edge { question, outcome }];
        let ends = (0..outcomes as u32).map(|outcome| [&first[..], &last(outcome)].concat());
        // Each of these reaches one state of the first path in another way.
        let detours = (0..=first.len()).rev().flat_map(|at| {
            let (session, rest) = (&*session, &first[at..]);
            let others = session.detours_to(rest.first().map_or(state, |it| it.question.state));
            others.map(move |path| [&path[..], rest, &last(0)].concat())
        });
        for path in ends.chain(detours) {
            steps += path.len();
            paths.push(path);
            if steps > MAX_FURTHER_STEPS {
                break;
            }
        }
        if steps > MAX_FURTHER_STEPS {
            break;
        }
    }
    compare(session, &paths)
}

/// The orders of a key's operations until `last` that end with a refused step, as far as the search has
/// asked for their steps. For a short history these are all, also those that share a state.
fn refused_orders(session: &mut Session, history: &History, last: Op<'_>) -> Vec<Vec<Edge>> {
    let is_before = |op: &Op<'_>| op.key_id() == last.key_id() && op.inv_rank() < last.res_rank();
    let ops = history.ops().filter(|op| op.status() != Status::Fail && is_before(op));
    let ops: Vec<Op<'_>> = ops.take(u64::BITS as usize).collect();
    let (mut paths, mut steps) = (Vec::new(), 0);
    let mut pending = vec![(Vec::new(), 0, 0_u64)];
    while let Some((path, state, done)) = pending.pop().filter(|_| steps < MAX_FURTHER_STEPS) {
        let left = || ops.iter().enumerate().filter(|(at, _)| done >> at & 1 == 0);
        let due = left().map(|(_, op)| op.res_rank()).min().unwrap_or(0);
        for (at, &op) in left().filter(|(_, op)| op.inv_rank() < due) {
            let seen = op.ret();
            let question = question(session, state, op, seen.as_deref());
            let outcomes = session.known(question).map(Answer::outcomes).unwrap_or_default();
            for (outcome, (expected, next)) in (0..).zip(outcomes) {
                let longer = [&path[..], &[Edge { question, outcome }]].concat();
                if *expected == Expected::Void || seen.as_ref().is_none_or(|it| expected.allows(it))
                {
                    steps += 1;
                    pending.push((longer, *next, done | 1 << at));
                } else {
                    steps += longer.len();
                    paths.push(longer);
                }
            }
        }
    }
    paths
}

/// The path through the operations that succeeded on a key until `last`, whatever their results.
fn by_completion(
    session: &mut Session,
    history: &History,
    last: Op<'_>,
) -> Result<Vec<Edge>, Failure> {
    let is_before = |op: &Op<'_>| op.key_id() == last.key_id() && op.res_rank() <= last.res_rank();
    let mut ops: Vec<Op<'_>> = history.ops().filter(|op| op.is_ok() && is_before(op)).collect();
    ops.sort_by_key(|op| op.res_rank());
    let (mut path, mut state) = (Vec::new(), 0);
    for op in ops {
        let seen = op.ret().unwrap_or_default();
        let question = question(session, state, op, Some(&seen));
        let answer = match session.ask(question) {
            Err(Failure::Memory | Failure::Time) => break,
            answer => answer?,
        };
        let outcome = answer.outcomes().iter().position(|it| it.0.allows(&seen)).unwrap_or(0);
        if let Some((_, next)) = answer.outcomes().get(outcome) {
            path.push(Edge { question, outcome: outcome as u32 });
            state = *next;
        }
    }
    Ok(path)
}

/// Runs each path on a new object, and compares the results with those of the search.
///
/// # Errors
/// If one differs.
pub(super) fn compare(session: &mut Session, paths: &[Vec<Edge>]) -> Result<(), Failure> {
    // A step is the beginning of a path; the empty one creates the object.
    let steps: Vec<&[Edge]> =
        paths.iter().flat_map(|path| (0..=path.len()).map(|len| &path[..len])).collect();
    for chunk in steps.chunks(CHUNK) {
        let json = |step: &&[Edge]| match step.last() {
            Some(it) => format!(r#"{{{},"outcome":{}}}"#, session.fields(it.question), it.outcome),
            None => "null".to_owned(),
        };
        let line =
            format!("{{\"replay\":[{}]}}\n", Vec::from_iter(chunk.iter().map(json)).join(","));
        let Line::Outcomes(results, _) = session.request(&line, "in a replay")? else {
            return Err(session.misunderstood());
        };
        for ((edge, before), got) in chunk.iter().filter_map(|it| it.split_last()).zip(results) {
            let answer = session.ask(edge.question)?;
            let expected = &answer.outcomes()[edge.outcome as usize].0;
            if got.shown.is_some() || got.result != *expected {
                // Chance and time are the more common causes, and have their own message.
                session.audit(1)?;
                let got = got.shown.unwrap_or_else(|| format!("returns {}", shown(&got.result)));
                return Err(Failure::Broken(difference(session, before, *edge, expected, &got)));
            }
        }
    }
    Ok(())
}

fn shown(result: &Expected) -> String {
    danso_reports::inert_line(&result.example(&"any".into()).to_string(), 200)
}

fn difference(
    session: &Session,
    before: &[Edge],
    edge: Edge,
    expected: &Expected,
    got: &str,
) -> String {
    let hidden = before.len().saturating_sub(MAX_SHOWN);
    let steps = before[hidden..].iter().map(|edge| session.step(edge.question));
    let steps: Vec<String> =
        (hidden > 0).then(|| "…".to_owned()).into_iter().chain(steps).collect();
    let after =
        if steps.is_empty() { String::new() } else { format!("after {}, ", steps.join(", ")) };
    format!(
        "the model {} depends on more than the values in its state: {after}{} {} on one object, but \
         returns {} on a copy with equal values; use `sorted` or `choose` in place of the order of \
         a set, compare values with `==`, and keep all state in attributes",
        session.name(),
        session.step(edge.question),
        danso_reports::inert_line(got, 200),
        shown(expected),
    )
}
