//! From the user's request to a [`Plan`]: looks up names and draws every random choice.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use danso_adapters::{Kind, WorkloadAlias};
use danso_engine::capabilities::{Capabilities, Need};
use danso_engine::nemesis::{self, DrawContext, NEMESES, Nemesis, RequiredEffect, Style};
use danso_engine::network::{self, Ability, Choice, NetworkError};
use danso_engine::target::{Connect, Target};
use danso_targets::{TARGETS, TargetSpec};
use danso_vocab::plan::{Expect, LoadPlan, TargetPlan, WorkloadPlan};
use danso_vocab::{
    NodeId, ParamError, ParamSpec, Params, Plan, Rng, Schedule, Step, Value, Workload,
};
use danso_workloads::WORKLOADS;

use crate::boxed;
use crate::exit::usage;
use crate::judge::expectation;
use crate::manual::pages;
use crate::spec::{About, Faults, Spec, no_such, targets};

/// The parameter of workloads whose objects or transactions have levels.
const LEVELS: &str = "consistency";

/// Parts that the user supplies as code instead of a name.
#[derive(Clone, Default)]
pub(crate) struct Overrides {
    pub(crate) target: Option<Arc<dyn Target>>,
    pub(crate) workload: Option<&'static Workload>,
    pub(crate) connect: Option<Connect>,
}

/// The page of the manual about test files.
const MANUAL: &str = "testing-your-system";

/// The target called `name`.
pub(crate) fn target(name: &str) -> Result<&'static TargetSpec, String> {
    TARGETS.iter().find(|t| t.name == name).ok_or_else(|| {
        if danso_adapters::find(name).is_some() {
            let page = if pages().iter().any(|page| page.topic == name) { name } else { MANUAL };
            return format!(
                "a target of the kind `{name}` needs a test file that describes it; `danso new \
                 target my-system` writes one, and `danso help {page}` explains it"
            );
        }
        let names = targets();
        let names: Vec<_> = names.iter().map(String::as_str).collect();
        no_such("target", name, &names)
    })
}

/// The recipe of a plan's target.
///
/// # Errors
/// If there is no such target, or its options are invalid.
pub(crate) fn recipe(plan: &TargetPlan) -> Result<Arc<dyn Target>, String> {
    if let Some(kind) = danso_adapters::find(&plan.name) {
        if let Some(dir) = plan.options.get("dir").and_then(Value::str) {
            boxed::restore(Path::new(dir))?;
        }
        let mut settings = plan.options.clone();
        let seeds = plan.seeds.iter().map(|seed| Value::Int(seed.cast_signed())).collect();
        settings.insert(danso_adapters::SEEDS.to_owned(), Value::List(seeds));
        let declared = (kind.build)(&settings, Some(plan.nodes()));
        return declared.map(|d| d.target).map_err(|mistake| mistake.to_string());
    }
    (target(&plan.name)?.build)(&plan.options)
}

/// The workload called `name`.
pub(crate) fn workload(name: &str) -> Result<&'static Workload, String> {
    let names: Vec<_> = WORKLOADS.iter().map(|w| w.name).collect();
    let found = WORKLOADS.iter().copied().find(|w| w.name == name);
    found.ok_or_else(|| no_such("workload", name, &names))
}

/// The parts of a run, with complete settings.
struct ResolvedTest {
    target: Arc<dyn Target>,
    nodes: u16,
    options: BTreeMap<String, Value>,
    workload: &'static Workload,
    params: BTreeMap<String, Value>,
    /// The network, if the user does not choose one.
    network: &'static str,
}

/// The workload that is supplied, requested, or the default.
fn chosen(
    spec: &Spec,
    own: &Overrides,
    usual: Option<&'static str>,
) -> anyhow::Result<&'static Workload> {
    let about_workload = |e: String| spec.blame(Some(About::Workload), &e);
    if let Some(workload) = own.workload {
        return Ok(workload);
    }
    let name = spec.workload.as_deref().or(usual).ok_or_else(|| {
        let known: Vec<_> = WORKLOADS.iter().map(|w| w.name).collect();
        about_workload(format!("workload is missing: one of {}", known.join(", ")))
    })?;
    workload(name).map_err(about_workload)
}

/// Resolves a target that the user supplies.
fn brought(spec: &Spec, own: &Overrides, target: &Arc<dyn Target>) -> anyhow::Result<ResolvedTest> {
    Ok(ResolvedTest {
        target: target.clone(),
        nodes: spec.nodes.unwrap_or(3),
        options: spec.options.clone(),
        workload: chosen(spec, own, None)?,
        params: spec.params.clone(),
        network: "auto",
    })
}

/// Resolves a bundled target.
fn bundled(spec: &Spec, own: &Overrides) -> anyhow::Result<ResolvedTest> {
    let target = target(&spec.target).map_err(|e| spec.blame(Some(About::Target), &e))?;
    let about_target = |e: String| spec.blame(Some(About::Target), &e);
    let nodes = spec.nodes.unwrap_or(target.nodes[0]);
    if !target.nodes.contains(&nodes) {
        let sizes: Vec<_> = target.nodes.iter().map(u16::to_string).collect();
        return Err(about_target(format!(
            "{} runs with {} nodes, not with {nodes}",
            target.name,
            sizes.join(", ")
        )));
    }
    let about_workload = |e: String| spec.blame(Some(About::Workload), &e);
    let workload = chosen(spec, own, Some(target.workloads[0]))?;
    // A supplied workload or client is taken to fit the target.
    let vouched = own.workload.is_some() || own.connect.is_some();
    if !vouched && !target.workloads.contains(&workload.name) {
        let (target, known) = (target.name, target.workloads.join(", "));
        return Err(about_workload(format!(
            "{target} does not support the workload `{}`; it supports {known}",
            workload.name
        )));
    }
    let (mut options, mut params) = (spec.options.clone(), spec.params.clone());
    for (_, name, value) in target.params.iter().filter(|(of, ..)| *of == workload.name) {
        let (given, name) = match name.strip_prefix("options.") {
            Some(option) => (&mut options, option),
            None => (&mut params, *name),
        };
        given.entry(name.to_owned()).or_insert_with(value);
    }
    agree(target.options, workload.params, &mut options, &mut params).map_err(about_target)?;
    let options = Params::complete(target.options, &options)
        .map_err(|e| about_target(format!("{}: {e}", target.name)))?;
    let recipe = (target.build)(options.all()).map_err(about_target)?;
    let options = options.all().clone();
    Ok(ResolvedTest { target: recipe, nodes, options, workload, params, network: "auto" })
}

/// Resolves a target that the test file describes.
fn declared(spec: &Spec, own: &Overrides, kind: &'static Kind) -> anyhow::Result<ResolvedTest> {
    let about_workload = |e: String| spec.blame(Some(About::Workload), &e);
    let (mut options, mut params) = (spec.options.clone(), spec.params.clone());
    if own.connect.is_some() {
        let rust = || Value::from_entries([("kind", danso_adapters::client::RUST.into())]);
        options.entry("client".to_owned()).or_insert_with(rust);
    }
    let spoken = danso_adapters::spoken(kind.name);
    let workload = if spoken.is_empty() || own.workload.is_some() {
        None
    } else {
        let known: Vec<_> = spoken.iter().map(|s| s.name).collect();
        let called = spec.workload.as_deref().ok_or_else(|| {
            about_workload(format!("workload is missing: one of {}", known.join(", ")))
        })?;
        let found = spoken.iter().find(|s| s.name == called);
        let found = found.ok_or_else(|| about_workload(no_such("workload", called, &known)))?;
        settle(found, &mut params).map_err(about_workload)?;
        options.insert("workload".to_owned(), called.into());
        Some(workload(found.workload).map_err(about_workload)?)
    };
    let built = (kind.build)(&options, spec.nodes);
    let built = built.map_err(|m| spec.blame(Some(About::Setting(m.at)), &m.why))?;
    // Clients in a network of danso's own could not reach it.
    if kind.network == "none" && !["auto", "none"].contains(&spec.network.as_str()) {
        let about = About::Setting(vec!["network".to_owned()]);
        let why = format!(
            "danso has no part in the network of a target of kind {}: leave --network {} out",
            kind.name, spec.network
        );
        return Err(spec.blame(Some(about), &why));
    }
    let workload = workload.map_or_else(|| chosen(spec, own, None), Ok)?;
    let name = workload.name;
    let asked = |f: &str| match spec.params.get("mix").and_then(Value::map) {
        Some(mix) => mix.get(f).is_some_and(|weight| weight.int() != Some(0)),
        None => true,
    };
    if let Some(speaks) = built.speaks.as_ref().filter(|_| own.connect.is_none()) {
        let ops = workload.ops.iter().map(|op| op.f);
        let operations = speaks.iter().filter(|s| !s.contains(':'));
        if let Some(odd) = operations.clone().find(|s| ops.clone().all(|op| op != **s)) {
            let path = ["client", "ops", odd].map(str::to_owned);
            let known: Vec<_> = ops.clone().collect();
            let why = no_such("operation", odd, &known);
            return Err(spec.blame(Some(About::Setting(path.into())), &format!("{name}: {why}")));
        }
        let missing: Vec<&str> = ops.filter(|op| !speaks.iter().any(|s| s == op)).collect();
        if let Some(op) = missing.iter().find(|op| asked(op)) {
            let about = About::Setting(["client", "ops"].map(str::to_owned).into());
            return Err(spec.blame(Some(about), &missing_op(workload, &params, op, &missing)));
        }
        if let Some(entry) = missing_entry(workload, &params, speaks) {
            let about = About::Setting(["client", "ops", "txn"].map(str::to_owned).into());
            let why = format!("{entry} is missing, which the workload {name} uses");
            return Err(spec.blame(Some(about), &why));
        }
    }
    let (target, nodes) = (built.target, built.nodes);
    Ok(ResolvedTest { target, nodes, options, workload, params, network: kind.network })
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
    speaks: &[String],
) -> Option<String> {
    let entries: Vec<&str> = speaks.iter().filter_map(|s| s.strip_prefix("txn:")).collect();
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

/// An error about a parameter of the workload.
fn blame_param(spec: &Spec, workload: &Workload, error: &ParamError) -> anyhow::Error {
    let (name, why) = match error {
        ParamError::NoSuch { name, .. } if name == LEVELS => {
            let has_levels = |w: &&&Workload| w.params.iter().any(|param| param.name == LEVELS);
            let others: Vec<_> = WORKLOADS.iter().filter(has_levels).map(|w| w.name).collect();
            (name, format!("it has no consistency levels; {} have them", others.join(", ")))
        }
        ParamError::NoSuch { name, .. } => {
            let known: Vec<_> = workload.params.iter().map(|p| p.name).collect();
            (name, no_such("parameter", name, &known))
        }
        ParamError::Bad { name, .. } => (name, error.to_string()),
    };
    let about = About::Setting(vec!["params".to_owned(), name.clone()]);
    spec.blame(Some(about), &format!("{}: {why}", workload.name))
}

/// Gives a workload that is an alias the parameters that belong to the alias.
///
/// # Errors
/// If other values are requested.
fn settle(spoken: &WorkloadAlias, params: &mut BTreeMap<String, Value>) -> Result<(), String> {
    for (name, value) in spoken.params {
        match params.insert((*name).to_owned(), value()) {
            Some(given) if given != value() => {
                let (of, value) = (spoken.name, value());
                return Err(format!("{of} has params.{name} = {value}, not {given}: leave it out"));
            }
            _ => {}
        }
    }
    for (name, value) in spoken.usual {
        params.entry((*name).to_owned()).or_insert_with(value);
    }
    Ok(())
}

/// Draws the plan of `spec` from `seed`.
///
/// # Errors
/// If a name is unknown or a setting is invalid.
pub(crate) fn draw(spec: &Spec, seed: u64) -> anyhow::Result<Plan> {
    draw_with(spec, &Overrides::default(), seed)
}

/// Draws the plan of `spec` with the parts that the user supplies.
///
/// # Errors
/// As [`draw`].
pub(crate) fn draw_with(spec: &Spec, own: &Overrides, seed: u64) -> anyhow::Result<Plan> {
    let rng = Rng::new(seed);
    let kind = danso_adapters::find(&spec.target).filter(|_| spec.declared);
    let cast = match (&own.target, kind) {
        (Some(target), _) => brought(spec, own, target)?,
        (None, Some(kind)) => declared(spec, own, kind)?,
        (None, None) => bundled(spec, own)?,
    };
    let ResolvedTest { target, nodes: count, options, workload, params, network } = cast;
    let params =
        Params::complete(workload.params, &params).map_err(|e| blame_param(spec, workload, &e))?;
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
        None => expectation::resolve(expect, workload, &params).map_err(|(i, why)| {
            let path = ["expect", "anomaly", &i.to_string()].map(str::to_owned);
            spec.blame(Some(About::Setting(path.into())), &why)
        })?,
    };
    let nodes = NodeId::all(count);
    let network = if spec.network == "auto" { network } else { spec.network.as_str() };
    let (mut schedule, left_out) = faults(spec, network, &nodes, &*target, &rng)?;
    // Only a target that the file describes knows its folder.
    if let Some(dir) = spec.dir().filter(|_| !spec.declared) {
        let value = |name: &str| (name == "dir").then(|| dir.clone());
        schedule.injections.iter_mut().for_each(|i| nemesis::fill_commands(&mut i.fault, value));
    }
    if let Some(rate) = spec.fault_ok_rate {
        schedule.injections.iter_mut().for_each(|i| nemesis::require(&mut i.fault, rate));
    }
    Ok(Plan {
        name: spec.name.clone(),
        seed,
        target: TargetPlan {
            name: spec.target.clone(),
            options,
            seeds: nodes.iter().map(|n| rng.split(&format!("node-{n}")).seed()).collect(),
        },
        workload: WorkloadPlan { name: workload.name.to_owned(), params: params.all().clone() },
        load: LoadPlan {
            rate: spec.rate,
            time: spec.time,
            timeout: spec.timeout,
            resilience: spec.resilience.clone(),
            streams: (0..spec.processes)
                .map(|w| rng.split(&format!("worker-{w}")).seed())
                .collect(),
        },
        network: network.to_owned(),
        ipv6: spec.ipv6,
        schedule,
        left_out,
        expect,
    })
}

fn faults(
    spec: &Spec,
    network: &str,
    nodes: &[NodeId],
    target: &dyn Target,
    rng: &Rng,
) -> anyhow::Result<(Schedule, Vec<String>)> {
    let choice: Choice =
        network.parse().map_err(|e: NetworkError| spec.blame(None, &e.to_string()))?;
    let backend = network::choose(choice).map_err(|e| usage(e.to_string()))?;
    let capabilities = Capabilities::for_target(backend, target);
    if (choice == Choice::Hosts) != target.hosts().is_some() {
        let why = match choice {
            Choice::Hosts => "network hosts: this target's nodes are on this machine",
            _ => "the nodes are on other machines: leave --network out",
        };
        return Err(spec.blame(None, why));
    }
    if spec.ipv6 {
        capabilities
            .have(Need::Link(Ability::Ipv6))
            .map_err(|e| spec.blame(None, &format!("ip = v6: {e}")))?;
    }
    let context = DrawContext { nodes, capabilities: &capabilities, load: spec.time };
    let known: Vec<_> = NEMESES.iter().map(|n| n.kind()).collect();
    let style = Style::parse(&spec.schedule, &known)
        .map_err(|e| spec.blame(Some(About::Schedule), &e.to_string()))?;
    let fits =
        |n: &Nemesis| nemesis::available(n, &Default::default(), &context).map_err(String::from);
    let mut rng = rng.split("faults");
    match &spec.faults {
        Faults::Auto => {
            let mut left_out = Vec::new();
            let mut kinds = Vec::new();
            for nemesis in NEMESES.iter().filter(|n| n.chosen_by_auto()) {
                match fits(nemesis) {
                    Ok(()) => kinds.push(*nemesis),
                    Err(reason) => left_out.push(reason),
                }
            }
            for nemesis in named(spec, &spec.more_faults, &fits)? {
                if kinds.iter().all(|kind| kind.kind() != nemesis.kind()) {
                    kinds.push(nemesis);
                }
            }
            let drawn = nemesis::auto(&kinds, &style, &context, &mut rng);
            let drawn = drawn.map_err(|e| spec.blame(None, &e.to_string()))?;
            Ok((mark_drawn(drawn, &spec.more_faults), left_out))
        }
        Faults::Kinds(names) => {
            let kinds = named(spec, names, &fits)?;
            let drawn = nemesis::auto(&kinds, &style, &context, &mut rng).map_err(usage)?;
            if !kinds.is_empty() && drawn.injections.is_empty() {
                return Err(usage(format!(
                    "a load of {:?} is too short for any fault: lengthen --time or say --faults none",
                    spec.time
                )));
            }
            Ok((mark_drawn(drawn, names), Vec::new()))
        }
        Faults::Requests(requests) => {
            let mut injections = Vec::new();
            for (i, request) in requests.iter().enumerate() {
                let blame = |e: String| spec.blame(Some(About::Fault(i)), &e);
                if nemesis::find(&request.kind).is_none() {
                    return Err(blame(no_such("fault", &request.kind, &known)));
                }
                let mut rng = rng.split(&i.to_string());
                injections.extend(
                    nemesis::draw(request, &context, &mut rng).map_err(|e| blame(e.into()))?,
                );
            }
            Ok(nemesis::arrange(injections, &style, &context))
        }
    }
}

/// Records that danso chose the times of these faults, so that not each of them has to take effect.
fn mark_drawn(mut schedule: Schedule, named: &[String]) -> Schedule {
    let named: Vec<_> = named.iter().filter_map(|name| nemesis::find(name)).collect();
    for injection in &mut schedule.injections {
        let is_named = named.iter().any(|nemesis| nemesis.kind() == injection.fault.kind);
        let required = if is_named { RequiredEffect::Some } else { RequiredEffect::Optional };
        required.store(&mut injection.fault);
    }
    schedule
}

/// The kinds of faults that the user requests by name.
///
/// # Errors
/// If one is unknown or not available here.
fn named(
    spec: &Spec,
    names: &[String],
    fits: &dyn Fn(&Nemesis) -> Result<(), String>,
) -> anyhow::Result<Vec<&'static Nemesis>> {
    let known: Vec<_> = NEMESES.iter().map(|n| n.kind()).collect();
    let find = |name: &String| {
        let nemesis = nemesis::find(name);
        let nemesis = nemesis.ok_or_else(|| spec.blame_kinds(&no_such("fault", name, &known)))?;
        fits(nemesis).map_err(|e| spec.blame_kinds(&e))?;
        Ok(nemesis)
    };
    names.iter().map(find).collect()
}

/// Settings that target and workload share must be equal, or a system would be checked against
/// settings that it never received: a setting given to one of them applies to both.
///
/// # Errors
/// If they are given different values.
fn agree(
    options: &[ParamSpec],
    params: &[ParamSpec],
    reported: &mut BTreeMap<String, Value>,
    asked: &mut BTreeMap<String, Value>,
) -> Result<(), String> {
    for name in options.iter().map(|o| o.name).filter(|o| params.iter().any(|p| p.name == *o)) {
        match (reported.get(name).cloned(), asked.get(name).cloned()) {
            (None, None) => {}
            (Some(value), None) => drop(asked.insert(name.to_owned(), value)),
            (None, Some(value)) => drop(reported.insert(name.to_owned(), value)),
            (Some(one), Some(other)) if one == other => {}
            (Some(one), Some(other)) => {
                return Err(format!(
                    "options.{name} is {one}, but params.{name} is {other}: give one of them"
                ));
            }
        }
    }
    Ok(())
}

/// A seed for runs without a given one.
///
/// # Errors
/// If the machine has no randomness.
pub(crate) fn fresh_seed() -> anyhow::Result<u64> {
    // Short enough to read aloud; 2^32 values are enough to distinguish runs.
    getrandom::u32().map(u64::from).map_err(|e| anyhow::anyhow!("no seed can be drawn: {e}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_parameter_of_one_holds_for_both() {
        const SPECS: &[ParamSpec] =
            &[ParamSpec { name: "total", about: "", default: || Value::Nil }];
        let given = |total: i64| BTreeMap::from([("total".to_owned(), Value::Int(total))]);
        let none = BTreeMap::new();
        for (reported, asked) in [(given(7), none.clone()), (none, given(7)), (given(7), given(7))]
        {
            let (mut reported, mut asked) = (reported, asked);
            agree(SPECS, SPECS, &mut reported, &mut asked).unwrap();
            assert_eq!((reported, asked), (given(7), given(7)));
        }
        assert!(agree(SPECS, SPECS, &mut given(7), &mut given(8)).is_err());
        let mut reported = given(7);
        agree(SPECS, &[], &mut reported, &mut BTreeMap::new()).unwrap();
    }
}
