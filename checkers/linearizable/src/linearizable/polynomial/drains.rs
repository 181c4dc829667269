//! [`Drains`]: queues from which an operation removes several elements at once.
//!
//! A drain becomes one dequeue for each of its elements, in their order unless another event happens
//! during it. If [`FifoQueue`] refutes that history, the queue is not linearizable. If it finds an
//! order in which no other removal interrupts a drain, that is a linearization. This decides the usual
//! test, which ends with a drain, at the cost of [`FifoQueue`].

#[cfg(test)]
mod tests;

use std::collections::VecDeque;

use danso_checkers_common::derived::{self, DerivedOp};
use danso_checkers_common::index::{Row, indices};
use danso_vocab::{History, Value};
use rustc_hash::FxHashSet;

use super::super::object::parts::merge;
use super::{
    DecideOptions, Decision, FifoQueue, NoOrder, Polynomial, Refuted, Subhistory, Unsupported,
    unsupported,
};
use crate::alphabet::container::{ContainerOp, nothing};

/// How often an order is corrected in which dequeues of unknown result interrupt a drain.
const MAX_CORRECTIONS: usize = 3;

/// Decides [`DrainedQueue`](crate::models::DrainedQueue). It rejects some histories with drains that
/// are concurrent or have no result.
#[derive(Clone, Copy, Debug, Default)]
pub struct Drains;

/// The rank of an event, and a position right after it.
type Instant = (u32, usize);

/// An operation of the queue without drains.
struct Step<'h> {
    /// The operation of which it is all or a part.
    origin: Row,
    f: &'h str,
    inv: Instant,
    end: Option<(Instant, Value)>,
}

impl Polynomial for Drains {
    fn name(&self) -> &'static str {
        "fifo-queue"
    }

    fn decide(&self, part: &Subhistory<'_>, options: &DecideOptions) -> Decision {
        let Some(drain) = part.happened().find(|op| op.f() == "drain") else {
            return FifoQueue.decide(part, options);
        };
        let (mut steps, empty) = expand(part)?;
        let is_complete = part.happened().all(|op| op.f() != "drain" || op.is_ok());
        let rows: Vec<Row> = indices(steps.len()).collect();
        let thorough = DecideOptions { witness: true, ..options.clone() };
        for round in 0..=MAX_CORRECTIONS {
            let history = &history(part, &steps)?;
            let order = match FifoQueue.decide(&Subhistory { history, rows: &rows }, &thorough) {
                Ok(Some(order)) => order,
                Err(Refuted(conflict)) if round == 0 && is_complete => {
                    let origins = conflict.iter().map(|step| steps[step.index()].origin);
                    return Err(Refuted(with_whole_drains(part, origins.collect())));
                }
                limit @ Err(NoOrder::Limit(_)) => return limit,
                _ => break,
            };
            if let Some(order) = contract(part, &mut steps, &order) {
                return Ok(options.witness.then(|| merge(part.history, &[order, empty])));
            }
        }
        Err(unsupported(drain, "may be interleaved with other removals"))
    }
}

/// The steps by invocation, and the drains that took nothing. Those without a result are left out.
fn expand<'h>(part: &Subhistory<'h>) -> Result<(Vec<Step<'h>>, Vec<Row>), NoOrder> {
    let mut ranks: Vec<u32> =
        part.happened().flat_map(|op| [op.inv_rank(), op.res_rank()]).collect();
    ranks.sort_unstable();
    let (mut steps, mut empty) = (Vec::new(), Vec::new());
    for op in part.happened() {
        let (origin, inv, res) = (Row::from(op), op.inv_rank(), op.res_rank());
        if op.f() != "drain" || !op.arg().is_nil() {
            let end = op.ret().map(|ret| ((res, 0), ret.into_owned()));
            steps.push(Step { origin, f: op.f(), inv: (inv, 0), end });
            continue;
        }
        let Some(ret) = op.ret() else { continue };
        let elements = ret.list().filter(|list| !list.iter().any(nothing));
        let elements = elements.ok_or_else(|| unsupported(op, "is not a list of elements"))?;
        empty.extend(elements.is_empty().then_some(origin));
        let is_alone = ranks[ranks.partition_point(|rank| *rank <= inv)] == res;
        for (nth, element) in (1..).zip(elements) {
            let end = Some(((if is_alone { inv } else { res }, 2 * nth + 1), element.clone()));
            steps.push(Step { origin, f: "dequeue", inv: (inv, 2 * nth), end });
        }
    }
    steps.sort_by_key(|step| step.inv);
    Ok((steps, empty))
}

/// The history whose rows are these steps.
fn history(part: &Subhistory<'_>, steps: &[Step<'_>]) -> Result<History, NoOrder> {
    let ops = steps.iter().map(|Step { origin, f, inv, end }| DerivedOp {
        f,
        arg: part.op(*origin).arg().into_owned(),
        inv: *inv,
        end: end.clone(),
    });
    derived::history(ops).map_err(|error| Unsupported(error.to_string()))
}

/// The operations in the order of their last steps, if no drain is interrupted. Otherwise each
/// dequeue of unknown result that interrupts one gets its element as a result, before that drain.
fn contract(part: &Subhistory<'_>, steps: &mut [Step<'_>], order: &[Row]) -> Option<Vec<Row>> {
    let (mut queue, mut rows, mut is_atomic) = (VecDeque::new(), Vec::new(), true);
    // The drain in progress, and the number of elements that it has taken.
    let (mut drain, mut taken) = (None::<Row>, 0);
    for step in order {
        let step = &mut steps[step.index()];
        let (op, word) = (part.op(step.origin), ContainerOp::parse_queue(step.f)?);
        let element = if word == ContainerOp::Remove { queue.pop_front() } else { None };
        if word == ContainerOp::Insert {
            queue.push_back(op.arg().into_owned());
        } else if let Some(drain) = drain.filter(|drain| *drain != step.origin) {
            let before = (part.op(drain).inv_rank(), 0);
            let is_movable = step.end.is_none() && step.inv < before;
            step.end = Some((before, element.filter(|_| is_movable)?));
            is_atomic = false;
        } else if op.f() == "drain" {
            let ret = op.ret()?;
            is_atomic &= ret.list()?.get(taken) == element.as_ref();
            (drain, taken) = (Some(step.origin), taken + 1);
            if taken < ret.list()?.len() {
                continue;
            }
            (drain, taken) = (None, 0);
        }
        rows.push(step.origin);
    }
    is_atomic.then_some(rows)
}

/// A conflict with all operations on the other elements of its drains.
fn with_whole_drains(part: &Subhistory<'_>, mut rows: Vec<Row>) -> Vec<Row> {
    let values = |row: Row| {
        let op = part.op(row);
        let value = if op.arg().is_nil() { op.ret().unwrap_or_default() } else { op.arg() };
        match value.into_owned() {
            Value::List(elements) if op.f() == "drain" => elements,
            value => Vec::from_iter(Some(value).filter(|value| !nothing(value))),
        }
    };
    let mut seen = FxHashSet::default();
    rows.retain(|row| seen.insert(*row));
    let (mut named, mut done) = (FxHashSet::default(), 0);
    while done < rows.len() {
        named.extend(rows[done..].iter().flat_map(|row| values(*row)));
        done = rows.len();
        let touches = |row: &Row| values(*row).iter().any(|value| named.contains(value));
        rows.extend(part.happened().map(Row::from).filter(|row| touches(row) && seen.insert(*row)));
    }
    let crashed = part
        .happened()
        .filter(|op| !op.is_ok() && ContainerOp::parse_queue(op.f()) == Some(ContainerOp::Remove));
    rows.extend(crashed.map(Row::from).take(done).filter(|row| seen.insert(*row)));
    rows
}
