//! The calls of a workload with which a client class is compared before the load.

use std::collections::BTreeMap;

use danso_adapters::client::PYTHON;
use danso_engine::target::ExpectedCall;
use danso_vocab::{Call, Plan, Rng, Step, Value, WorkerInfo};
use danso_workloads::saga;

use crate::plan::parts::Parts;
use crate::plan::workload::WorkloadSource;

/// How many steps of the load are drawn.
const SAMPLED_STEPS: usize = 200;

/// One call of each operation that the run needs. Other clients than classes need none.
pub(super) fn collect(plan: &Plan, parts: &Parts) -> Vec<ExpectedCall> {
    if !plan.target.options.get("client").is_some_and(has_class) {
        return Vec::new();
    }
    let Parts { workload, params, .. } = parts;
    let mut calls = BTreeMap::new();
    for call in sample(parts) {
        calls.entry(call.f).or_insert(Some((call.key.is_some(), call.arg)));
    }
    let mix = params.all().get("mix").and_then(Value::map);
    let is_in_mix =
        |f: &str| mix.is_none_or(|mix| mix.get(f).is_some_and(|it| it.int() != Some(0)));
    for op in workload.ops.iter().filter(|op| !op.is_optional && is_in_mix(&op.f)) {
        calls.entry(op.f.clone()).or_insert_with(|| match &workload.source {
            WorkloadSource::Table(definition) => definition.example_arguments(&op.f),
            WorkloadSource::Saga if op.f == saga::OUTCOME.f => Some((true, Value::Nil)),
            _ => None,
        });
    }
    calls.into_iter().map(|(f, arguments)| ExpectedCall { f, arguments }).collect()
}

/// Whether this client, or that of one of its operations, is a class.
fn has_class(client: &Value) -> bool {
    let ops = client.get("ops").and_then(Value::map).into_iter().flat_map(BTreeMap::values);
    client.get("kind").and_then(Value::str) == Some(PYTHON)
        || ops.filter_map(|op| op.get("client")).any(has_class)
}

/// Calls that need no earlier result. The planner has reported invalid parameters.
fn sample(Parts { workload, params, .. }: &Parts) -> Vec<Call> {
    let (info, mut rng) = (WorkerInfo { worker: 0, workers: 1, nodes: 1 }, Rng::new(0));
    let invoked = |step| if let Step::Invoke(call) = step { Some(call) } else { None };
    let mut calls = match workload.source {
        // Its generators may share state with those of the run.
        WorkloadSource::Supplied => return Vec::new(),
        WorkloadSource::Table(_) => Vec::new(),
        WorkloadSource::Saga => saga::service_reads(params.all()).unwrap_or_default(),
        WorkloadSource::Bundled => {
            let closing = (workload.spec.closing)(params, info).ok();
            // A pause may precede the first call.
            Vec::from_iter(
                closing.and_then(|mut it| (0..2).find_map(|_| invoked(it.next(&mut rng)))),
            )
        }
    };
    if let Ok(mut load) = (workload.spec.generator)(params, info) {
        calls.extend((0..SAMPLED_STEPS).filter_map(|_| invoked(load.next(&mut rng))));
    }
    calls
}
