//! Operations and parameters that are off unless a test asks for them.
//!
//! A client need not have such an operation, and a plan stores such a parameter only if it is on.
//! So the test files and plans that do not use them are those of releases that lacked them.

use std::collections::BTreeMap;

use danso_vocab::{OpSpec, ParamSpec, Params, Value, Workload};

/// The operation of key-value workloads that only `mix` turns on.
pub(crate) const DELETE: OpSpec = OpSpec {
    f: "delete",
    about: "only if `mix` has it: remove the value; it succeeds also if there is none",
    reads: false,
};

/// The parameter of key-value workloads for the nodes of the closing phase.
pub(crate) const FINAL_READS: ParamSpec = ParamSpec {
    name: "final-reads",
    about: "`every-node` repeats the final read of each key on each node until it succeeds; \
            `any-node` does not",
    default: || "any-node".into(),
};

/// The parameter of registers that are never overwritten.
pub(crate) const WRITE_ONCE: ParamSpec = ParamSpec {
    name: "write-once",
    about: "every write is to a new key, so that no later write hides a lost one",
    default: || false.into(),
};

const PARAMS: [ParamSpec; 2] = [FINAL_READS, WRITE_ONCE];

/// Whether a workload calls this operation only if its parameter `mix` says so.
pub fn is_optional(workload: &Workload, f: &str) -> bool {
    f == DELETE.f && workload.ops.iter().any(|op| op.f == f && op.about == DELETE.about)
}

/// The parameters that a plan stores.
pub fn stored_params(workload: &Workload, params: &Params) -> BTreeMap<String, Value> {
    let mut stored = params.all().clone();
    for spec in PARAMS {
        let is_ours = workload.params.iter().any(|param| param.about == spec.about);
        if is_ours && *params.get(spec.name) == (spec.default)() {
            stored.remove(spec.name);
        }
    }
    stored
}

/// Whether these stored parameters promise that the closing phase reads everything back.
pub fn promises_final_reads(params: &BTreeMap<String, Value>) -> bool {
    PARAMS.iter().any(|spec| params.get(spec.name).is_some_and(|on| *on != (spec.default)()))
}
