//! Checks `[client.ops]` against the workload where the client cannot: that its operations exist,
//! and that the roles to which calls go do.

use std::collections::BTreeMap;

use danso_adapters::client::check_role;
use danso_vocab::{Params, Rng, Step, Value, WorkerInfo};

use crate::plan::spec::{ErrorSubject, Spec, no_such};
use crate::plan::workload::{RunWorkload, WorkloadSource};

/// How many steps of the workload are tried.
const SAMPLED_STEPS: usize = 200;

/// Fails if an operation of the client is unknown, or a call of the workload would go to an unknown
/// role.
pub(super) fn validate(
    spec: &Spec,
    options: &BTreeMap<String, Value>,
    workload: &RunWorkload,
    params: &BTreeMap<String, Value>,
) -> anyhow::Result<()> {
    let ops = options.get("client").and_then(|client| client.get("ops")?.map());
    let Some(ops) = ops else { return Ok(()) };
    let known: Vec<_> = workload.names().collect();
    // An entry of `[workload.ops]` with the weight 0 is not among the operations.
    let is_declared = |f: &str| params.get("ops").and_then(|ops| ops.get(f)).is_some();
    if let Some(odd) = ops.keys().find(|f| !known.contains(&f.as_str()) && !is_declared(f)) {
        let path = ErrorSubject::Setting(["client", "ops", odd].map(str::to_owned).into());
        return Err(spec.blame(Some(path), &no_such("operation", odd, &known)));
    }
    if !ops.values().any(|op| op.get("role").or(op.get("client")).is_some()) {
        return Ok(());
    }
    let info = WorkerInfo { worker: 0, workers: 1, nodes: 1 };
    // Invalid parameters are reported later.
    let params = Params::complete(workload.spec.params, params).ok();
    let Some(load) = params.and_then(|params| (workload.spec.generator)(&params, info).ok()) else {
        return Ok(());
    };
    let mut rng = Rng::new(0);
    let mut loads = vec![load];
    // Without results, the load never gets beyond its creations.
    if let (WorkloadSource::Table(table), Some(_)) = (&workload.source, workload.creation()) {
        loads.push(danso_workloads::custom::Run::new(table.without_creation()).load(info));
    }
    for mut load in loads {
        for _ in 0..SAMPLED_STEPS {
            if let Step::Invoke(call) = load.next(&mut rng) {
                let checked = check_role(options, &call);
                checked.map_err(|error| spec.report(&error))?;
            }
        }
    }
    Ok(())
}
