//! Replays a linearization: short, slow and independent of the search, so that the search need not
//! be trusted when it accepts a history.

use danso_vocab::{History, Op, Ret, Status};

use super::object::argument;
use super::object::erased::Erased;
use super::{AT_ONCE, fetch};

/// How far apart neighbours of an order usually are in the history, at most.
const NEAR: usize = 32;

/// Whether `order` is a linearization of the operations in these rows, which ascend: it contains
/// every operation that took effect exactly once, none that failed, none of unknown outcome twice,
/// and no operation after one that began after its completion, and the model accepts it.
pub(super) fn replays(history: &History, rows: &[u32], order: &[u32], model: &Erased) -> bool {
    let op = |row: &u32| history.row(*row as usize);
    // Mostly near the operation before it.
    let mut last = 0_usize;
    let mut place = |row: &u32| {
        let from = last.saturating_sub(NEAR);
        let near = &rows[from..rows.len().min(last + NEAR)];
        let found = near.binary_search(row).map(|place| from + place);
        let found = found.or_else(|_| rows.binary_search(row));
        last = found.unwrap_or(last);
        found.ok()
    };
    let mut seen = vec![false; rows.len()];
    let (mut begun, mut allowed) = (0, true);
    let order = order.chunks(AT_ONCE).flat_map(|rows| {
        fetch(history, rows);
        rows
    });
    let mut ops = order.map(|row| {
        let op = op(row);
        let again = place(row).is_none_or(|place| std::mem::replace(&mut seen[place], true));
        allowed &= !again && op.status() != Status::Fail && op.res_rank() >= begun;
        begun = begun.max(op.inv_rank());
        op
    });
    model.accepts(&mut ops)
        && allowed
        && rows.iter().zip(seen).all(|(row, seen)| seen || may_be_missing(op(row), model))
}

/// Whether an operation need not have taken effect, and is one of the model's.
fn may_be_missing(op: Op<'_>, model: &Erased) -> bool {
    match op.status() {
        Status::Ok => false,
        Status::Fail => true,
        Status::Info => {
            let known = || model.changes_init(op.f(), &argument(op, model), Ret::Unknown);
            model.is_read(op.f()) || known().is_some()
        }
    }
}
