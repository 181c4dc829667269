//! Replays a linearization: short, slow and independent of the search, so that the search need not
//! be trusted when it accepts a history.

use danso_checkers_common::index::Row;
use danso_vocab::{History, Op, Status};

use super::object::argument;
use super::object::erased::ErasedModel;

/// How far apart neighbours of an order usually are in the history, at most.
const WINDOW: usize = 8;

/// Whether `order` is a linearization of the operations in these rows, which ascend: it contains
/// every operation that took effect exactly once, none that failed, none of unknown outcome twice,
/// and no operation after one that began after its completion, and the model accepts it.
pub(super) fn replays(history: &History, rows: &[Row], order: &[Row], model: &ErasedModel) -> bool {
    let mut seen = vec![false; rows.len()];
    let (mut begun, mut last, mut allowed) = (0, 0, true);
    let mut ops = history.ops_in(order).inspect(|op| {
        let place = position(rows, Row::from(*op), last);
        last = place.unwrap_or(last);
        let again = place.is_none_or(|place| std::mem::replace(&mut seen[place], true));
        allowed &= !again && op.status() != Status::Fail && op.res_rank() >= begun;
        begun = begun.max(op.inv_rank());
    });
    let accepted = model.accepts(&mut ops);
    drop(ops);
    let missing: Vec<Row> = rows.iter().zip(seen).filter(|it| !it.1).map(|it| *it.0).collect();
    accepted && allowed && history.ops_in(&missing).all(|op| may_be_missing(op, model))
}

/// The position of a row among these, which is mostly near that of the operation before it.
fn position(rows: &[Row], row: Row, before: usize) -> Option<usize> {
    let from = before.saturating_sub(WINDOW);
    let near = rows[from..].first_chunk::<{ 2 * WINDOW }>();
    let guess = near.map(|near| near.iter().map(|it| u32::from(*it < row)).sum::<u32>());
    let guess = guess.map(|less| from + less as usize).filter(|at| rows.get(*at) == Some(&row));
    guess.or_else(|| rows.binary_search(&row).ok())
}

/// Whether an operation need not have taken effect, and is one of the model's.
fn may_be_missing(op: Op<'_>, model: &ErasedModel) -> bool {
    match op.status() {
        Status::Ok => false,
        Status::Fail => true,
        Status::Info => model.is_read(op.f()) || model.knows(op.f(), &argument(op, model)),
    }
}
