//! Workload `txn-list-append`: transactions that append to lists and read them.
//!
//! A micro-operation is `[append key value]` or `[r key nil]`. No value is appended twice, so every
//! read shows which appends came before it, and in which order. `txns` describes keys and values.

use danso_vocab::{OpSpec, ParamSpec, Params, Workload};

use crate::end_of_run::EndOfRun;
use crate::txns::{
    self, ANOMALIES, CONSISTENCY, KEY_DIST, KEYS, LENGTH, LISTS, MIN_LENGTH, ReadAll, TxnGenerator,
    WRITES_PER_KEY,
};
use crate::used_keys::KeyPlace;

/// The workload.
pub const WORKLOAD: Workload = Workload {
    name: "txn-list-append",
    about: "anomalies of isolation: transactions that append to lists and read them",
    ops: &[OpSpec {
        f: "txn",
        about: "[[append k v] [r k nil] …], the result contains the lists read",
        reads: false,
    }],
    params: PARAMS,
    generator: |params, info| {
        txns::checker(LISTS, params)?;
        Ok(Box::new(TxnGenerator::new(params, info, txns::read, txns::append)?))
    },
    closing: |_, info| Ok(Box::new(ReadAll::new(info, txns::read))),
    checkers: |params| txns::checker(LISTS, params).into_iter().collect(),
};

pub(crate) fn end_of_run(_: &Params) -> EndOfRun {
    EndOfRun { keys: Some(KeyPlace::MicroOperations), ..EndOfRun::of_transactions() }
}

const PARAMS: &[ParamSpec] =
    &[CONSISTENCY, ANOMALIES, KEYS, KEY_DIST, MIN_LENGTH, LENGTH, WRITES_PER_KEY];
