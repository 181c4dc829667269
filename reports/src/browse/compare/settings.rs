//! Differences between the plans.

use std::collections::{BTreeMap, BTreeSet};

use danso_vocab::Value;
use danso_vocab::words::stopwatch;
use danso_vocab::{Plan, Start};

use super::Comparison;
use super::rows::ComparisonRow;

/// Whether the injections of the plans are compared.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Injections {
    Listed,
    Omitted,
}

/// The settings in which the plans differ.
///
/// # Errors
/// If a plan cannot be read: the reason.
pub(super) fn differences(
    about: &Comparison<'_>,
    injections: Injections,
) -> Result<Vec<ComparisonRow>, String> {
    let [one, other] = &about.sides;
    let [one, other] = [one.plan.as_ref(), other.plan.as_ref()];
    let [one, other] = [one?, other?].map(|plan| settings(plan, injections));
    let names: BTreeSet<&String> = one.keys().chain(other.keys()).collect();
    let differ = names.into_iter().filter(|name| one.get(*name) != other.get(*name));
    let row = |name: &String| ComparisonRow {
        name: name.clone(),
        cells: [one.get(name).cloned(), other.get(name).cloned()],
    };
    Ok(differ.map(row).collect())
}

/// A plan as names and values, without the seeds of workers and nodes: they are drawn from the
/// plan's seed and add no information.
fn settings(plan: &Plan, injections: Injections) -> BTreeMap<String, String> {
    let mut out = BTreeMap::new();
    let mut put = |name: &str, value: String| drop(out.insert(name.to_owned(), value));
    let (load, expect) = (&plan.load, &plan.expect);
    put("name", plan.name.clone());
    put("seed", plan.seed.to_string());
    put("nodes", plan.target.nodes().to_string());
    put("target", plan.target.name.clone());
    put("workload", plan.workload.name.clone());
    put("network", plan.network.clone());
    put("ip", if plan.ipv6 { "v6" } else { "v4" }.to_owned());
    put("skip-idle", plan.rules.idle_time.value().to_string());
    put("load.processes", load.workers().to_string());
    put("load.rate", load.rate.map_or_else(|| "full speed".to_owned(), |r| r.to_string()));
    put("load.time", stopwatch(load.time));
    put("load.timeout", format!("{:?}", load.timeout));
    put("load.resilience", format!("{:?}", load.resilience));
    put("left out", plan.left_out.join("; "));
    put("expect.verdict", expect.verdict.word().to_owned());
    put("expect.anomalies", expect.anomalies.join(", "));
    put("expect.ok-rate", expect.ok_rate.to_string());
    put("expect.min-ops", expect.min_ops.to_string());
    put("expect.deadline", format!("{:?}", plan.rules.deadline));
    put("expect.logs-lack", plan.inspection.logs_lack.join(", "));
    put("expect.assertions", plan.inspection.assertions.to_string());
    put("expect.refusals", plan.inspection.refusals.as_deref().unwrap_or_default().join(", "));
    put(
        "expect.waive",
        plan.inspection.written_waivers().map(|all| all.to_string()).unwrap_or_default(),
    );
    put("check", Value::List(plan.inspection.checks.clone()).to_string());
    let options = plan.target.options.iter().map(|(name, value)| ("options", name, value));
    let settings = plan.settings.choice.iter().map(|(name, value)| ("settings", name, value));
    let params = plan.workload.params.iter().map(|(name, value)| ("params", name, value));
    for (kind, name, value) in options.chain(settings).chain(params) {
        put(&format!("{kind}.{name}"), value.to_string());
    }
    if injections == Injections::Omitted {
        return out;
    }
    for injection in &plan.schedule.injections {
        let (fault, lasts) = (&injection.fault, stopwatch(injection.lasts));
        let when = match &injection.start {
            Start::At(time) => format!("at {:.3} s", time.0 as f64 / 1e9),
            Start::OnLog { text, delay, .. } => format!("{delay:?} after a node logs {text:?}"),
        };
        let args = Value::Map(fault.all_args());
        let what = format!("{} of {} {when} for {lasts}: {args}", fault.kind, fault.nodes);
        put(&format!("fault {:04}", injection.id.0), what);
    }
    out
}
