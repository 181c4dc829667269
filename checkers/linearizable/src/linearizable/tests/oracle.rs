//! An obviously correct and slow checker: it tries every order.

use super::super::object::argument;
use danso_vocab::{Anomaly, History, Model, Op, Ret, Status};
use rustc_hash::FxHashSet;

/// Whether every object of `history` is linearizable.
pub(in crate::linearizable) fn linearizable<M: Model + Clone + 'static>(
    model: &M,
    history: &History,
) -> bool {
    let keys: FxHashSet<Option<u32>> = history.ops().map(|op| op.key_id()).collect();
    keys.iter().all(|key| {
        let ops: Vec<Op<'_>> =
            history.ops().filter(|op| op.key_id() == *key && !model.ignores(op.f())).collect();
        object(model, &ops)
    })
}

/// Whether these operations of one object are linearizable.
pub(in crate::linearizable) fn object<M: Model + Clone + 'static>(
    model: &M,
    ops: &[Op<'_>],
) -> bool {
    upto(model, ops, History::NEVER)
}

/// Whether these operations are linearizable if those that complete after the event of rank `end` may
/// never take effect.
pub(in crate::linearizable) fn upto<M: Model + Clone + 'static>(
    model: &M,
    ops: &[Op<'_>],
    end: u32,
) -> bool {
    assert!(ops.len() <= 64, "that would take for ever");
    extend(model, (ops, end), 0, model.init(), &mut FxHashSet::default())
}

/// Whether these operations are linearizable from this state.
pub(super) fn from<M: Model + Clone + 'static>(model: &M, ops: &[Op<'_>], state: M::State) -> bool {
    extend(model, (ops, History::NEVER), 0, state, &mut FxHashSet::default())
}

/// The state in which the orders of an anomaly begin, and whether the anomaly names it. Some order
/// of the operations of its object must reach it.
pub(super) fn start<M: Model + Clone + 'static>(
    model: &M,
    history: &History,
    anomaly: &Anomaly,
) -> (M::State, bool) {
    let lines = anomaly.lines();
    let line = lines.first();
    let Some(named) =
        line.and_then(|it| it.strip_prefix("before the first listed operation, the state can be "))
    else {
        return (model.init(), false);
    };
    let of_key = |op: &Op<'_>| op.key().as_deref() == anomaly.key.as_ref();
    let (ops, mut seen) = (history.ops().filter(of_key).collect::<Vec<_>>(), FxHashSet::default());
    assert!(!extend(model, (&ops, History::NEVER), 0, model.init(), &mut seen));
    let state = seen.into_iter().map(|(_, state)| state).find(|it| model.describe(it) == named);
    (state.unwrap_or_else(|| panic!("no order leaves {named}")), true)
}

/// Whether a linearization of the operations in the set `done` that leads to `state` extends to one
/// of all operations that took effect.
fn extend<M: Model + Clone + 'static>(
    model: &M,
    (ops, last): (&[Op<'_>], u32),
    done: u64,
    state: M::State,
    seen: &mut FxHashSet<(u64, M::State)>,
) -> bool {
    let todo = |i: &usize| done >> i & 1 == 0 && ops[*i].status() != Status::Fail;
    let must = |i: &usize| ops[*i].is_ok() && ops[*i].res_rank() <= last;
    let Some(end) = (0..ops.len()).filter(todo).filter(must).map(|i| ops[i].res_rank()).min()
    else {
        return true;
    };
    if !seen.insert((done, state.clone())) {
        return false;
    }
    (0..ops.len()).filter(todo).filter(|i| ops[*i].inv_rank() < end).any(|i| {
        let ret = ops[i].ret();
        let ret = ret.as_deref().map_or(Ret::Unknown, Ret::Saw);
        let next = model.step(&state, ops[i].f(), &argument(ops[i], model), ret);
        next.is_some_and(|next| extend(model, (ops, last), done | 1 << i, next, seen))
    })
}
