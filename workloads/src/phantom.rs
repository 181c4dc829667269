//! Workload `phantom`: transactions that insert rows and find rows by their value.
//!
//! A micro-operation is `[insert key value]`, which inserts a new row, or `[rp [= value] nil]`, which
//! reads all rows with a value. Locks on rows do not prevent others from inserting rows that a
//! transaction has searched for: only a serializable system must. `txns` describes how workers stay on
//! the same values; there the values are the keys.

use danso_vocab::{OpSpec, ParamSpec, Params, Value, Workload};

use crate::end_of_run::EndOfRun;
use crate::txns::{
    self, CONSISTENCY, KEY_DIST, KEYS, LENGTH, MIN_LENGTH, ReadAll, TxnGenerator, WRITES_PER_KEY,
};

/// The workload.
pub const WORKLOAD: Workload = Workload {
    name: "phantom",
    about: "phantoms: transactions that insert rows, and search for rows by their value",
    ops: &[OpSpec {
        f: "txn",
        about: "[[insert k v] [rp [= v] nil] …], the result contains the rows found",
        reads: false,
    }],
    params: PARAMS,
    generator: |params, info| {
        txns::checker("closed-predicate", params)?;
        Ok(Box::new(TxnGenerator::new(params, info, read, insert)?))
    },
    closing: |_, info| Ok(Box::new(ReadAll::new(info, read))),
    checkers: |params| txns::checker("closed-predicate", params).into_iter().collect(),
};

pub(crate) fn end_of_run(_: &Params) -> EndOfRun {
    EndOfRun::of_transactions()
}

const PARAMS: &[ParamSpec] = &[CONSISTENCY, KEYS, KEY_DIST, MIN_LENGTH, LENGTH, WRITES_PER_KEY];

/// Reads all rows with this value.
fn read(value: i64) -> Value {
    Value::List(vec!["rp".into(), vec![Value::from("="), value.into()].into(), Value::Nil])
}

/// Inserts a row whose key contains `number`.
fn insert(value: i64, number: i64) -> Value {
    Value::List(vec!["insert".into(), format!("k{number}").into(), value.into()])
}
