//! Workload `txn-rw-register`: transactions that write registers and read them.
//!
//! A micro-operation is `[w key value]` or `[r key nil]`. Each value is written once. A read shows only
//! the last write, not those before it. Lists reveal more: use `txn-list-append` for systems that can
//! append. `txns` describes keys and values.

use danso_vocab::{OpSpec, ParamSpec, Params, Value, Workload};

use crate::end_of_run::EndOfRun;
use crate::txns::{
    self, ANOMALIES, CONSISTENCY, KEY_DIST, KEYS, LENGTH, MIN_LENGTH, REGISTERS, ReadAll,
    TxnGenerator, WRITES_PER_KEY,
};
use crate::used_keys::KeyPlace;

/// The workload.
pub const WORKLOAD: Workload = Workload {
    name: "txn-rw-register",
    about: "anomalies of isolation: transactions that write registers and read them",
    ops: &[OpSpec {
        f: "txn",
        about: "[[w k v] [r k nil] …], the result contains the values read",
        reads: false,
    }],
    params: PARAMS,
    generator: |params, info| {
        txns::checker(REGISTERS, params)?;
        Ok(Box::new(TxnGenerator::new(params, info, txns::read, txns::write)?))
    },
    closing: |_, info| Ok(Box::new(ReadAll::new(info, txns::read))),
    checkers: |params| txns::checker(REGISTERS, params).into_iter().collect(),
};

pub(crate) fn end_of_run(_: &Params) -> EndOfRun {
    EndOfRun { keys: Some(KeyPlace::MicroOperations), ..EndOfRun::of_transactions() }
}

const PARAMS: &[ParamSpec] = &[
    CONSISTENCY,
    ANOMALIES,
    ParamSpec {
        name: "linearizable-keys",
        about: "whether each key is linearizable: its versions follow real time",
        default: || Value::Bool(false),
    },
    ParamSpec {
        name: "sequential-keys",
        about: "whether each key is sequentially consistent",
        default: || Value::Bool(false),
    },
    ParamSpec {
        name: "wfr-keys",
        about: "whether a transaction that reads a key and then writes it installs a later version",
        default: || Value::Bool(false),
    },
    KEYS,
    KEY_DIST,
    MIN_LENGTH,
    LENGTH,
    WRITES_PER_KEY,
];
