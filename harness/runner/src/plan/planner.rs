//! From the user's request to a [`Plan`]: looks up names and draws every random choice.

mod bundled;
mod custom;
mod declared;
pub mod expect;
mod faults;
mod saga;
mod settings;

use std::collections::BTreeMap;
use std::sync::Arc;

use danso_config::ConfigError;
use danso_engine::nemesis;
use danso_engine::target::Connect;
use danso_engine::target::parts::TargetParts;
use danso_vocab::plan::{
    ChosenSettings, Expect, LoadPlan, Observation, RequestedFaults, Rules, TargetPlan, WorkloadPlan,
};
use danso_vocab::{NodeId, ParamError, Params, Plan, Rng, Value, Workload};
use danso_workloads::WORKLOADS;

pub use self::faults::is_beyond_machine;
use crate::plan::lookup::{self, LookupError};
use crate::plan::spec::{ErrorSubject, Exclusion, Spec, no_such};
use crate::plan::workload::{RunWorkload, WorkloadSource};
use crate::plan::{closing, inspection};

/// The parameter of workloads whose objects or transactions have levels.
const CONSISTENCY_PARAM: &str = "consistency";

/// Parts that the user supplies as code instead of a name.
#[derive(Clone, Default)]
pub struct Overrides {
    /// Its own target.
    pub target: Option<Arc<TargetParts>>,
    /// Its own workload.
    pub workload: Option<&'static Workload>,
    /// Its own client.
    pub connect: Option<Connect>,
}

/// The parts of a run, with complete settings.
struct ResolvedTest {
    target: Arc<TargetParts>,
    nodes: u16,
    options: BTreeMap<String, Value>,
    workload: RunWorkload,
    params: BTreeMap<String, Value>,
    /// The network, if the user does not choose one.
    network: &'static str,
}

/// The workload that is supplied, requested, or the default.
fn choose_workload(
    spec: &Spec,
    own: &Overrides,
    usual: Option<&'static str>,
) -> anyhow::Result<RunWorkload> {
    let about_workload = |e: String| spec.blame(Some(ErrorSubject::Workload), &e);
    if let Some(workload) = own.workload {
        return Ok(RunWorkload::new(workload, WorkloadSource::Supplied));
    }
    let name = spec.workload.as_deref().or(usual).ok_or_else(|| {
        let known: Vec<_> = WORKLOADS.iter().map(|w| w.name).collect();
        about_workload(format!(
            "workload is missing: one of {}, or a table [workload] or [saga] with your own",
            known.join(", ")
        ))
    })?;
    lookup::workload_with(name, &spec.params).map_err(|error| match error {
        LookupError::Table(error) => spec.blame_params(error),
        error => about_workload(error.to_string()),
    })
}

/// Resolves a target that the user supplies.
fn supplied(
    spec: &Spec,
    own: &Overrides,
    target: &Arc<TargetParts>,
) -> anyhow::Result<ResolvedTest> {
    Ok(ResolvedTest {
        target: target.clone(),
        nodes: spec.nodes.unwrap_or(3),
        options: spec.options.clone(),
        workload: choose_workload(spec, own, None)?,
        params: spec.params.clone(),
        network: "auto",
    })
}

/// An error about a parameter of the workload.
fn blame_param(spec: &Spec, workload: &Workload, error: &ParamError) -> anyhow::Error {
    let (name, why) = match error {
        ParamError::NoSuch { name, .. } if name == CONSISTENCY_PARAM => {
            let has_levels =
                |w: &&&Workload| w.params.iter().any(|param| param.name == CONSISTENCY_PARAM);
            let others: Vec<_> = WORKLOADS.iter().filter(has_levels).map(|w| w.name).collect();
            (
                name.as_str(),
                format!("it has no consistency levels; {} have them", others.join(", ")),
            )
        }
        ParamError::NoSuch { name, .. } => {
            let known = workload.params.iter().map(|p| p.name);
            (name.as_str(), no_such("parameter", name, &known.collect::<Vec<_>>()))
        }
        ParamError::Bad { name, .. } => (name.as_str(), error.to_string()),
    };
    spec.blame_params(ConfigError::new(format!("{}: {why}", workload.name)).at(name))
}

/// Draws the plan of `spec` from `seed`.
///
/// # Errors
/// If a name is unknown or a setting is invalid.
pub fn draw(spec: &Spec, seed: u64) -> anyhow::Result<Plan> {
    draw_with(spec, &Overrides::default(), seed)
}

/// Draws the plan of `spec` with the parts that the user supplies.
///
/// # Errors
/// As [`draw`].
pub fn draw_with(spec: &Spec, own: &Overrides, seed: u64) -> anyhow::Result<Plan> {
    let (spec, chosen) = spec.filled();
    let mut plan = draw_filled(&spec, own, seed)?;
    settings::store(chosen, &mut plan);
    Ok(plan)
}

/// Draws the plan of a request whose settings are filled in.
fn draw_filled(spec: &Spec, own: &Overrides, seed: u64) -> anyhow::Result<Plan> {
    let is_saga =
        own.workload.is_none() && spec.workload.as_deref() == Some(danso_workloads::saga::NAME);
    let completed = is_saga.then(|| saga::complete(spec)).transpose()?;
    let spec = completed.as_ref().unwrap_or(spec);
    let rng = Rng::new(seed);
    let kind = danso_adapters::find(&spec.target).filter(|_| spec.declared);
    let resolved = match (&own.target, kind) {
        (Some(target), _) => supplied(spec, own, target)?,
        (None, Some(kind)) => declared::resolve(spec, own, kind)?,
        (None, None) => bundled::resolve(spec, own)?,
    };
    let ResolvedTest { target, nodes: count, options, workload, mut params, network } = resolved;
    if is_saga {
        saga::validate_roles(spec, &options)?;
    }
    if workload.is_custom() {
        params = custom::resolve_model(spec, params)?;
    }
    let (workload, clients) = (workload.spec, custom::clients(spec)?);
    let given = params;
    let params =
        Params::complete(workload.params, &given).map_err(|e| blame_param(spec, workload, &e))?;
    let mut stored = danso_workloads::stored_params(workload, &params);
    if own.workload.is_none() {
        closing::omit_default_bound(workload.name, &given, &mut stored);
    }
    let info = danso_vocab::WorkerInfo { worker: 0, workers: spec.processes, nodes: count };
    for generator in [workload.generator, workload.closing] {
        let made = generator(&params, info);
        made.map_err(|e| blame_param(spec, workload, &e))?;
    }
    let expect = Expect {
        verdict: spec.verdict,
        anomalies: spec.anomalies.clone(),
        ok_rate: spec.ok_rate,
        min_ops: spec.min_ops,
    };
    let expect = match own.workload {
        // Checkers outside of danso need not list their anomalies.
        Some(_) => expect,
        None => expect::resolve(expect, workload, &params).map_err(|(i, why)| {
            let path = ["expect", "anomaly", &i.to_string()].map(str::to_owned);
            spec.blame(Some(ErrorSubject::Setting(path.into())), &why)
        })?,
    };
    let nodes = NodeId::all(count);
    let network = if spec.network == "auto" { network } else { spec.network.as_str() };
    let faults::PlannedFaults { mut schedule, left_out, requested, load } =
        faults::draw(spec, network, &nodes, &target, &rng)?;
    // Only a target that the file describes knows its folder.
    if let Some(dir) = spec.dir().filter(|_| !spec.declared) {
        let value = |name: &str| (name == "dir").then(|| dir.clone());
        for injection in &mut schedule.injections {
            nemesis::fill_commands(&mut injection.fault, value)
                .map_err(|why| spec.blame(None, &why))?;
        }
    }
    if let Some(rate) = spec.fault_ok_rate {
        schedule.injections.iter_mut().for_each(|i| nemesis::require(&mut i.fault, rate));
    }
    let seeds = node_seeds(&rng, count);
    let names_points = schedule.injections.iter().any(|it| it.fault.trigger.point.is_some());
    let plan = Plan {
        name: spec.name.clone(),
        seed,
        target: TargetPlan { name: spec.target.clone(), options, seeds },
        workload: WorkloadPlan { name: workload.name.to_owned(), params: stored },
        load: LoadPlan {
            rate: spec.rate,
            time: load,
            timeout: spec.timeout,
            resilience: spec.resilience.clone(),
            streams: (0..clients).map(|w| rng.split(&format!("worker-{w}")).seed()).collect(),
        },
        network: network.to_owned(),
        ipv6: spec.ipv6,
        schedule,
        left_out,
        expect,
        rules: Rules {
            failover: spec.style()?.failover,
            excludes_half_open: spec.excludes(Exclusion::HalfOpen),
            ..spec.rules
        },
        requested: RequestedFaults { names_points, ..requested },
        inspection: spec.inspection_request(),
        settings: ChosenSettings::default(),
        records_points: false,
        observations: Observation::all(),
    };
    inspection::build(&plan, &target).map_err(|m| spec.report(&m))?;
    Ok(plan)
}

/// The seed of each of `count` nodes.
pub(crate) fn node_seeds(rng: &Rng, count: u16) -> Vec<u64> {
    NodeId::all(count).iter().map(|n| rng.split(&format!("node-{n}")).seed()).collect()
}

/// The given seed, or else a random one.
///
/// # Errors
/// If the machine has no randomness.
pub fn seed_or_random(given: Option<u64>) -> anyhow::Result<u64> {
    if let Some(seed) = given {
        return Ok(seed);
    }
    // Short enough to read aloud; 2^32 values are enough to distinguish runs.
    getrandom::u32().map(u64::from).map_err(|e| anyhow::anyhow!("no seed can be drawn: {e}"))
}
