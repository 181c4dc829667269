//! Workload `files`: clients replace files and read them as a whole.
//!
//! A file is a list of records, and no list is written twice. So files are registers whose values
//! are lists: every reader gets exactly what was written last, complete.

use danso_checkers::models::cas_register;
use danso_vocab::{Call, OpSpec, ParamSpec, Params, Value, Workload};

use crate::cache::UniqueWrites;
use crate::end_of_run::EndOfRun;
use crate::optional::{DELETE, FINAL_READS};
use crate::rounds::{self, KEY_DIST};

/// The workload.
pub const WORKLOAD: Workload = Workload {
    name: "files",
    about: "incomplete files, and files that differ between readers",
    ops: OPS,
    params: PARAMS,
    generator: |params, info| Ok(Box::new(UniqueWrites::new(params, info, OPS, content)?)),
    closing: rounds::final_reads,
    checkers: |_| vec![cas_register(Value::Nil)],
};

pub(crate) fn end_of_run(_: &Params) -> EndOfRun {
    EndOfRun::default().with_replaced_keys()
}

/// The greatest number of records in a file.
const MAX_RECORDS: i64 = 12;

/// The call that replaces a file by its n-th content.
fn content(n: i64) -> Call {
    let records = n * 100..n * 100 + 1 + n % MAX_RECORDS;
    Call::new("write", Value::List(records.map(Value::Int).collect()))
}

const OPS: &[OpSpec] = &[
    OpSpec { f: "read", about: "[record …]; nil if there is no such file", reads: true },
    OpSpec { f: "write", about: "[record …]: replace the file", reads: false },
    DELETE,
];

const PARAMS: &[ParamSpec] = &[
    ParamSpec { name: "keys", about: "files in use at a time", default: || 6.into() },
    ParamSpec {
        name: "ops-per-key",
        about: "operations on a file before it is replaced by a new one; 0 for never",
        default: || 300.into(),
    },
    KEY_DIST,
    ParamSpec {
        name: "mix",
        about: "how often to read, write and delete, relative to each other",
        default: || Value::from_entries([("read", 2.into()), ("write", 1.into())]),
    },
    FINAL_READS,
];
