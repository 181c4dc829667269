//! A fast path for registers whose values repeat: whether each register is linearizable on its own, if
//! that needs no search.
//!
//! Linearizability is a local property (Herlihy and Wing 1990): the whole history is then linearizable,
//! and so satisfies all levels. Most systems behave that way most of the time. O(n log n).

use danso_checkers_common::index::{Row, indices};
use danso_checkers_common::numbering::Numbering;
use danso_checkers_common::rows::Rows;
use danso_linearizable::linearizable::polynomial::{
    DecideOptions, Polynomial, RegisterZones, Subhistory,
};
use danso_vocab::{History, Stop};

use super::execution::{AccessKind, ImplicitValues};

/// Whether all registers are linearizable; `false` also if that is not known.
pub(super) fn is_linearizable(
    history: &History,
    implicit: ImplicitValues<'_>,
    stop: &Stop,
) -> bool {
    let is_known = |f: &str| AccessKind::NAMES.contains(&f);
    let keyed = history.ops().filter(|op| op.key_id().is_some()).count();
    let is_partly_keyed = keyed != 0 && keyed != history.len();
    if !implicit.deleted.is_nil() || is_partly_keyed || !history.fs().all(is_known) {
        return false;
    }
    let mut keys = Numbering::new(history.len().min(1 << 16));
    let key = |op: danso_vocab::Op<'_>| op.key_id().map_or(0, |key| keys.id(history, key));
    let of: Vec<u32> = history.ops().map(key).collect();
    let rows = Rows::new(keys.len().max(1), of.iter().copied().zip(indices::<Row>(history.len())));
    let zones = RegisterZones::cas_register(implicit.initial.clone());
    let options = DecideOptions { witness: false, stop: stop.clone() };
    (0..keys.len().max(1) as u32).all(|key| {
        let part = Subhistory { history, rows: rows.of(key) };
        zones.decide(&part, &options).is_ok()
    })
}
