//! [`Replay`]: sequential consistency of any object with a sequential specification: whether one order
//! of all operations explains their results. The order respects session order, but not real time.
//!
//! `search.rs` has the algorithm. If it gives up on a long history, short windows of the history are
//! searched instead: a violation in a window, with all that its operations need, is one of the whole.

mod search;

use std::borrow::Cow;

use danso_checkers_common::index::{Row, indices};
use danso_checkers_common::limits::{CheckError, LimitExceeded};
use danso_linearizable::models::{
    Bag, CasRegister, Counter, DrainedQueue, FifoQueue, Kv, LinSet, PriorityQueue, Stack,
};
use danso_vocab::{Access, AnyOf, History, Limits, Model, Op, Ret, Status, Unit, Value};
use rustc_hash::FxHashMap;

use super::counterexample::{Candidate, GroupIdx, Prerequisites};
use search::search;

/// A sequential specification, without the type of its states.
pub(super) trait Replay: Send + Sync {
    /// Whether an order explains the results of the operations in these rows.
    ///
    /// # Errors
    /// If the search reaches a limit.
    fn explains(
        &self,
        history: &History,
        rows: &[Row],
        limits: &Limits,
    ) -> Result<bool, LimitExceeded>;

    /// Which of these operations need which others, if the rest is to have an order whenever the
    /// whole has one.
    fn prerequisites(&self, history: &History, rows: &[Row]) -> Prerequisites;

    /// Whether the object has this operation.
    fn knows(&self, op: Op<'_>) -> bool;
}

/// The objects of a checker of linearizability; none if it has another specification.
pub(super) fn replay(model: &str, initial: &Value) -> Option<Box<dyn Replay>> {
    Some(match model {
        "register" | "cas-register" => Box::new(Specification(CasRegister::new(initial.clone()))),
        "kv" => Box::new(Specification(Kv::new(initial.clone()))),
        "counter" => Box::new(Specification(Counter::new(initial.int().unwrap_or_default()))),
        "lin-set" => Box::new(Specification(LinSet)),
        "fifo-queue" => Box::new(Specification(FifoQueue)),
        "drained-queue" => Box::new(Specification(AnyOf(DrainedQueue))),
        "priority-queue" => Box::new(Specification(PriorityQueue::min())),
        "max-priority-queue" => Box::new(Specification(PriorityQueue::max())),
        "stack" => Box::new(Specification(Stack)),
        "bag" => Box::new(Specification(AnyOf(Bag))),
        _ => return None,
    })
}

struct Specification<M>(M);

/// What is known of an operation's result.
fn result(ret: Option<&Value>) -> Ret<'_> {
    ret.map_or(Ret::Unknown, Ret::Saw)
}

impl<M: Model> Replay for Specification<M> {
    fn explains(
        &self,
        history: &History,
        rows: &[Row],
        limits: &Limits,
    ) -> Result<bool, LimitExceeded> {
        search(&self.0, history, rows, limits)
    }

    fn prerequisites(&self, history: &History, rows: &[Row]) -> Prerequisites {
        let ops: Vec<Operation<'_>> =
            rows.iter().map(|row| Operation::new(history, *row)).collect();
        match ops.iter().map(|operation| operation.access(&self.0)).collect::<Option<Vec<_>>>() {
            Some(accesses) => register_prerequisites(&ops, &accesses),
            None => element_prerequisites(
                &ops,
                ops.iter().map(|operation| operation.unit(&self.0)).collect(),
            ),
        }
    }

    fn knows(&self, op: Op<'_>) -> bool {
        let init = self.0.init();
        op.status() == Status::Fail || self.0.step(&init, op.f(), &op.arg(), Ret::Unknown).is_some()
    }
}

/// An operation with its argument and result.
struct Operation<'h> {
    op: Op<'h>,
    arg: Cow<'h, Value>,
    ret: Option<Cow<'h, Value>>,
}

impl<'h> Operation<'h> {
    fn new(history: &'h History, row: Row) -> Operation<'h> {
        let op = row.op(history);
        Operation { op, arg: op.arg(), ret: op.ret() }
    }

    fn unit(&self, model: &impl Model) -> Unit<'_> {
        model.unit(self.op.f(), &self.arg, result(self.ret.as_deref()))
    }

    /// What it does to a register: nothing if it is a read without a result. None if the object is
    /// no register.
    fn access(&self, model: &impl Model) -> Option<Option<Access<'_>>> {
        if !self.op.is_ok() && model.is_read(self.op.f()) {
            return Some(None);
        }
        model.access(self.op.f(), &self.arg, result(self.ret.as_deref())).map(Some)
    }
}

/// All operations on an element go or none. If the effect of some operation is not limited to
/// one, all changes have to stay.
fn element_prerequisites(ops: &[Operation<'_>], units: Vec<Unit<'_>>) -> Prerequisites {
    let mut prerequisites = Prerequisites::new(ops.len());
    let mut elements = FxHashMap::<(Option<u32>, &Value), GroupIdx>::default();
    for ((at, operation), unit) in indices(ops.len()).zip(ops).zip(&units) {
        match unit {
            Unit::Observer => {}
            Unit::Of(value) => {
                let key = (operation.op.key_id(), *value);
                let group =
                    *elements.entry(key).or_insert_with(|| prerequisites.add_group(Vec::new()));
                prerequisites.add_member(group, at);
                prerequisites.require(at, group);
            }
            Unit::Fixed => prerequisites.pin(at),
        }
    }
    if prerequisites.has_pinned() {
        let changes = indices(ops.len()).zip(units).filter(|(_, unit)| *unit != Unit::Observer);
        changes.for_each(|(at, _)| prerequisites.pin(at));
    }
    prerequisites
}

/// An operation on a register needs all writes of the value that it finds. If it only shows which
/// value is not there, it needs all writes.
fn register_prerequisites(ops: &[Operation<'_>], accesses: &[Option<Access<'_>>]) -> Prerequisites {
    let mut prerequisites = Prerequisites::new(ops.len());
    let (mut writes, mut all) = (FxHashMap::default(), FxHashMap::default());
    let accesses = || {
        let all = indices(ops.len()).zip(ops).zip(accesses);
        all.filter_map(|((at, operation), access)| Some((at, operation.op.key_id(), (*access)?)))
    };
    for (at, key, access) in accesses() {
        let changes = access.needs() != access.leaves();
        if let Some(value) = access.leaves().filter(|_| changes) {
            let of_value =
                *writes.entry((key, value)).or_insert_with(|| prerequisites.add_group(Vec::new()));
            let of_key = *all.entry(key).or_insert_with(|| prerequisites.add_group(Vec::new()));
            prerequisites.add_member(of_value, at);
            prerequisites.add_member(of_key, at);
        }
    }
    for (at, key, access) in accesses() {
        let group = match access {
            Access::Misses(_) => all.get(&key),
            _ => access.needs().and_then(|value| writes.get(&(key, value))),
        };
        group.into_iter().for_each(|group| prerequisites.require(at, *group));
    }
    prerequisites
}

/// The number of consecutive operations in a window.
const WINDOW: usize = 16;

/// The greatest number of operations in a window together with those that they need.
const MAX_WINDOW: usize = 40;

/// Operations whose results no order explains; none if one does.
///
/// # Errors
/// If an operation is not understood, or the search reaches a limit.
pub(super) fn find_violation(
    replay: &dyn Replay,
    history: &History,
    limits: &Limits,
) -> Result<Option<Vec<Row>>, CheckError> {
    if let Some(op) = history.ops().find(|op| !replay.knows(*op)) {
        return Err(CheckError::Input(format!("`{op}` is not an operation of this object")));
    }
    let all: Vec<Row> =
        history.ops().filter(|op| op.status() != Status::Fail).map(Row::from).collect();
    let is_keyed = |row: &Row| row.op(history).key_id().is_some();
    if all.iter().any(is_keyed) && !all.iter().all(is_keyed) {
        return Err(CheckError::Input("only some operations name a key".to_owned()));
    }
    let mut objects = FxHashMap::<Option<u32>, Vec<Row>>::default();
    for row in &all {
        objects.entry(row.op(history).key_id()).or_default().push(*row);
    }
    let mut objects: Vec<Vec<Row>> = objects.into_values().collect();
    objects.sort_unstable();
    let mut exceeded = None;
    // What one object shows on its own is found faster.
    let whole = (objects.len() > 1).then_some(&all);
    for rows in objects.iter().chain(whole) {
        match replay.explains(history, rows, limits) {
            Ok(true) => {}
            Ok(false) => return Ok(Some(minimal_counterexample(replay, history, rows, limits))),
            Err(limit) => {
                exceeded = Some(limit.into());
                if let Some(part) = violating_window(replay, history, rows, limits) {
                    return Ok(Some(minimal_counterexample(replay, history, &part, limits)));
                }
            }
        }
    }
    exceeded.map_or(Ok(None), Err)
}

/// A part of a long history that no order explains, if there is one with a few neighbours and what
/// they need.
fn violating_window(
    replay: &dyn Replay,
    history: &History,
    rows: &[Row],
    limits: &Limits,
) -> Option<Vec<Row>> {
    let prerequisites = replay.prerequisites(history, rows);
    if prerequisites.has_pinned() {
        return None;
    }
    let all: Vec<Candidate> = indices(rows.len()).collect();
    let starts = (0..all.len()).step_by(WINDOW / 2).take_while(|_| !limits.stop.is_tripped());
    starts.into_iter().find_map(|from| {
        let part = prerequisites.closure(&all[from..all.len().min(from + WINDOW)], MAX_WINDOW)?;
        let part: Vec<Row> = part.iter().map(|at| rows[at.index()]).collect();
        (replay.explains(history, &part, limits) == Ok(false)).then_some(part)
    })
}

/// As few of these operations as possible whose results no order explains.
fn minimal_counterexample(
    replay: &dyn Replay,
    history: &History,
    rows: &[Row],
    limits: &Limits,
) -> Vec<Row> {
    let prerequisites = replay.prerequisites(history, rows);
    prerequisites.minimize(rows, &limits.stop, &mut |rows| {
        replay.explains(history, rows, limits) == Ok(false)
    })
}
