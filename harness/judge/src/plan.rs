//! What a run and its judge must derive from a plan in the same way.

pub mod closing;
pub mod pairs;
pub mod saga;

use std::collections::BTreeSet;

use danso_liveness::Obligations;
use danso_vocab::{History, Name, Params, Plan, Value};
use danso_workloads::custom;
use danso_workloads::end_of_run::EndOfRun;

/// What the workload of a plan declares about the end of its run.
pub fn end_of_run(plan: &Plan) -> EndOfRun {
    danso_workloads::end_of_run(&plan.workload.name, &params(plan))
}

/// The stored parameters of its workload.
pub(crate) fn params(plan: &Plan) -> Params {
    Params::stored(plan.workload.params.clone())
}

/// What the system of a plan must show after each fault.
pub fn obligations(plan: &Plan) -> Obligations {
    let EndOfRun { retries_keys, mixed_kind, .. } = end_of_run(plan);
    let mut obligations = Obligations::new(plan);
    (obligations.retries_keys, obligations.mixed_kind) = (retries_keys, mixed_kind);
    obligations
}

/// A kind of operation of a workload.
#[derive(Clone)]
pub struct Operation {
    /// Its name.
    pub f: Name,
    /// Whether it has no effect.
    pub reads: bool,
    /// Whether it is called only if a parameter asks for it.
    pub is_optional: bool,
    /// What must happen before it can be called, in words.
    pub precondition: Option<String>,
}

/// The entries of `[workload.ops]`, including those of weight 0.
pub(crate) fn declared(plan: &Plan) -> impl Iterator<Item = Operation> {
    let entries = plan.workload.params.get("ops").and_then(Value::map).into_iter().flatten();
    entries.map(|(f, entry)| Operation {
        f: f.clone().into(),
        reads: entry.get("reads") == Some(&true.into()),
        is_optional: false,
        precondition: None,
    })
}

/// The names of the operations without an effect.
pub(crate) fn reads(plan: &Plan) -> BTreeSet<Name> {
    let bundled = danso_workloads::find(&plan.workload.name).into_iter().flat_map(|it| it.ops);
    let bundled = bundled.filter(|op| op.reads).map(|op| Name::Borrowed(op.f));
    bundled.chain(declared(plan).filter(|op| op.reads).map(|op| op.f)).collect()
}

/// These operations, and those of weight 0 that a client has chosen.
pub(crate) fn with_chosen(
    ops: &[Operation],
    history: &History,
    plan: Option<&Plan>,
) -> Vec<Operation> {
    let chosen = plan
        .into_iter()
        .flat_map(declared)
        .filter(|it| ops.iter().all(|op| op.f != it.f) && history.ops().any(|op| op.f() == it.f));
    ops.iter().cloned().chain(chosen).collect()
}

impl Operation {
    /// An operation that can always be called.
    pub const fn new(f: &'static str, reads: bool) -> Operation {
        Operation { f: Name::Borrowed(f), reads, is_optional: false, precondition: None }
    }
}

/// The operations in the plan's mix; `None` if it has no mix.
pub fn asked_for(plan: &Plan) -> Option<BTreeSet<&str>> {
    let mix = plan.workload.params.get("mix")?.map()?;
    Some(mix.iter().filter(|(_, w)| w.int() != Some(0)).map(|(f, _)| f.as_str()).collect())
}

/// The point that an injection waits for, as its test names it.
pub fn point_of(injection: &danso_vocab::Injection) -> Option<String> {
    Some(injection.fault.trigger.point.clone()?.point)
}

/// The table of a test file that describes the workload called `name`, and is its parameters; `None`
/// for a bundled workload.
pub fn table_of(name: &str) -> Option<&'static str> {
    match name {
        custom::NAME => Some("workload"),
        danso_workloads::saga::NAME => Some("saga"),
        _ => None,
    }
}
