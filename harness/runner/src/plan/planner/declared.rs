//! Builds a target that the test file describes, and verifies that its client supports the workload.

mod routes;

use std::collections::BTreeMap;

use danso_adapters::{DeclaredTarget, Settings, TargetKind, WorkloadAlias};
use danso_vocab::{Params, Rng, Step, Value, Workload};
use danso_workloads::queue;

use super::{Overrides, ResolvedTest, choose_workload, custom};
use crate::plan::lookup;
use crate::plan::spec::{ErrorSubject, Spec, no_such};
use crate::plan::workload::RunWorkload;

/// Resolves a target that the test file describes.
pub(super) fn resolve(
    spec: &Spec,
    own: &Overrides,
    kind: &'static TargetKind,
) -> anyhow::Result<ResolvedTest> {
    let about_workload = |e: String| spec.blame(Some(ErrorSubject::Workload), &e);
    let (mut options, mut params) = (spec.options.clone(), spec.params.clone());
    if own.connect.is_some() {
        let rust = || Value::from_entries([("kind", danso_adapters::client::RUST.into())]);
        options.entry("client".to_owned()).or_insert_with(rust);
    }
    let spoken = danso_adapters::workload_aliases(kind.name);
    let workload = if spoken.is_empty() || own.workload.is_some() {
        None
    } else {
        let known: Vec<_> = spoken.iter().map(|s| s.name).collect();
        let called = spec.workload.as_deref().ok_or_else(|| {
            about_workload(format!("workload is missing: one of {}", known.join(", ")))
        })?;
        let found = spoken.iter().find(|s| s.name == called);
        let found = found.ok_or_else(|| about_workload(no_such("workload", called, &known)))?;
        apply_alias(found, &mut params).map_err(about_workload)?;
        options.insert("workload".to_owned(), called.into());
        Some(lookup::workload(found.workload).map_err(|e| about_workload(e.to_string()))?)
    };
    let built = (kind.build)(&options, spec.nodes);
    let built = built.map_err(|m| spec.report(&m))?;
    danso_adapters::compose::record_roles(kind, &built, &mut options);
    // Clients in a network of danso's own could not reach it.
    if kind.network == "none" && !["auto", "none"].contains(&spec.network.as_str()) {
        let about = ErrorSubject::Setting(vec!["network".to_owned()]);
        let why = format!(
            "danso has no part in the network of a target of kind {}: leave --network {} out",
            kind.name, spec.network
        );
        return Err(spec.blame(Some(about), &why));
    }
    let workload = workload.map_or_else(|| choose_workload(spec, own, None), Ok)?;
    let name = workload.spec.name;
    if own.connect.is_none() {
        validate_client(spec, own, &built, &options, &workload, &mut params)?;
    }
    // Keys that the server chooses are new, and it must get them back unchanged.
    let is_chosen = workload.creation().is_some()
        || name == danso_workloads::saga::NAME && super::saga::has_server_ids(spec);
    if is_chosen
        && danso_judge::plan::saga::RUNNING_KINDS.contains(&kind.name)
        && let Some(Value::Map(client)) = options.get_mut("client")
        && client.insert("prefix".to_owned(), false.into()) == Some(true.into())
    {
        let about = ErrorSubject::Setting(["client", "prefix"].map(str::to_owned).into());
        return Err(spec.blame(Some(about), "the server chooses the keys: remove prefix"));
    }
    let (target, nodes) = (built.target, built.nodes);
    Ok(ResolvedTest { target, nodes, options, workload, params, network: kind.network })
}

/// Verifies that `[client]` supports the workload. `params` leave out the optional operations that it lacks.
pub(super) fn validate_client(
    spec: &Spec,
    own: &Overrides,
    built: &DeclaredTarget,
    options: &Settings,
    workload: &RunWorkload,
    params: &mut Settings,
) -> anyhow::Result<()> {
    let name = workload.spec.name;
    let asked = |f: &str| match spec.params.get("mix").and_then(Value::map) {
        Some(mix) => mix.get(f).is_some_and(|weight| weight.int() != Some(0)),
        None => workload.required().contains(&f),
    };
    let supported_ops = built.supported_ops.as_ref();
    if let Some(supported_ops) = supported_ops.filter(|_| workload.is_custom()) {
        custom::validate_client(spec, workload, supported_ops)?;
    } else if let Some(supported_ops) = supported_ops {
        let ops = workload.names();
        let operations = supported_ops.iter().filter(|s| !s.contains(':'));
        if let Some(odd) = operations.clone().find(|s| ops.clone().all(|op| op != **s)) {
            let path = ["client", "ops", odd].map(str::to_owned);
            let known: Vec<_> = ops.clone().collect();
            let why = no_such("operation", odd, &known);
            return Err(
                spec.blame(Some(ErrorSubject::Setting(path.into())), &format!("{name}: {why}"))
            );
        }
        let mut missing: Vec<&str> =
            ops.filter(|op| !supported_ops.iter().any(|s| s == op)).collect();
        if own.workload.is_none() && name == queue::WORKLOAD.name {
            missing.retain(|f| !queue::leave_out(f, params));
        }
        if let Some(op) = missing.iter().find(|op| asked(op)) {
            let about = ErrorSubject::Setting(["client", "ops"].map(str::to_owned).into());
            return Err(spec.blame(Some(about), &missing_op(workload.spec, params, op, &missing)));
        }
        if let Some(entry) = missing_entry(workload.spec, params, supported_ops) {
            let about = ErrorSubject::Setting(["client", "ops", "txn"].map(str::to_owned).into());
            let why = format!("{entry} is missing, which the workload {name} uses");
            return Err(spec.blame(Some(about), &why));
        }
    }
    routes::validate(spec, options, workload, params)
}

/// The error for a client that lacks these operations, of which the test asks for `first`.
fn missing_op(
    workload: &Workload,
    params: &BTreeMap<String, Value>,
    first: &str,
    missing: &[&str],
) -> String {
    let without = |ops: &[&str]| danso_workloads::mix_without(workload, params, ops);
    let name = workload.name;
    if let Some(Value::Map(mix)) = without(missing) {
        let weights: Vec<String> =
            mix.iter().map(|(f, weight)| format!("{f} = {weight}")).collect();
        return format!(
            "there is no `{first}`, which the workload {name} asks for: say how to {first}, or \
             leave it out with params.mix = {{ {} }}",
            weights.join(", ")
        );
    }
    let op = missing.iter().find(|op| without(&[op]).is_none()).unwrap_or(&first);
    format!("there is no `{op}`, which the workload {name} needs: say how to {op}")
}

/// The entry of `[client.ops.txn]` for a micro-operation of this workload, if the client has only
/// others.
fn missing_entry(
    workload: &Workload,
    params: &BTreeMap<String, Value>,
    supported_ops: &[String],
) -> Option<String> {
    let entries: Vec<&str> = supported_ops.iter().filter_map(|s| s.strip_prefix("txn:")).collect();
    let params = Params::complete(workload.params, params).ok().filter(|_| !entries.is_empty())?;
    let info = danso_vocab::WorkerInfo { worker: 0, workers: 1, nodes: 1 };
    let mut load = (workload.generator)(&params, info).ok()?;
    let mut rng = Rng::new(0);
    let mops = (0..50).flat_map(|_| match load.next(&mut rng) {
        Step::Invoke(call) => danso_adapters::client::entries(&call),
        _ => Vec::new(),
    });
    mops.into_iter().find(|entry| !entries.contains(&entry.as_str()))
}

/// Gives a workload that is an alias the parameters that belong to the alias.
///
/// # Errors
/// If other values are requested.
fn apply_alias(spoken: &WorkloadAlias, params: &mut BTreeMap<String, Value>) -> Result<(), String> {
    for (name, value) in spoken.params {
        match params.insert((*name).to_owned(), value()) {
            Some(given) if given != value() => {
                let (of, value) = (spoken.name, value());
                return Err(format!("{of} has params.{name} = {value}, not {given}: leave it out"));
            }
            _ => {}
        }
    }
    Ok(())
}
