//! Draws the schedule of faults.

use std::collections::BTreeSet;
use std::time::Duration;

use danso_engine::nemesis::{
    self, DrawContext, DrawError, LeftOut, NEMESES, Nemesis, Request, RequiredEffect, Style,
};
use danso_engine::target::capabilities::{Capabilities, Need};
use danso_engine::target::parts::TargetParts;
use danso_record::fault_kind;
use danso_sandbox::network::{self, Ability, Choice, NetworkError};
use danso_vocab::plan::{IdleTime, RequestedFaults};
use danso_vocab::{Injection, NodeId, Rng, Schedule};

use crate::common::error::usage;
use crate::plan::spec::{ErrorSubject, Exclusion, Faults, Spec, no_such};

/// The faults of a plan.
pub(super) struct PlannedFaults {
    pub(super) schedule: Schedule,
    /// What the schedule lacks, and why.
    pub(super) left_out: Vec<String>,
    pub(super) requested: RequestedFaults,
    /// How long the load lasts.
    pub(super) load: Duration,
}

pub(super) fn draw(
    spec: &Spec,
    network: &str,
    nodes: &[NodeId],
    target: &TargetParts,
    rng: &Rng,
) -> anyhow::Result<PlannedFaults> {
    let choice: Choice =
        network.parse().map_err(|e: NetworkError| spec.blame(None, &e.to_string()))?;
    let backend = network::choose(choice).map_err(usage)?;
    let capabilities = spec.capabilities(backend, target);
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
    if spec.rules.idle_time == IdleTime::Skipped {
        let about = Some(ErrorSubject::Setting(vec!["skip-idle".to_owned()]));
        capabilities
            .can_skip_time()
            .map_err(|why| spec.blame(about, &format!("skip-idle: {why}")))?;
    }
    let context = DrawContext { nodes, capabilities: &capabilities, load: spec.time };
    nemesis::check_actions(&context).map_err(|(name, why)| {
        let path = [danso_adapters::ACTIONS, &name, "nodes"].map(str::to_owned);
        spec.blame(Some(ErrorSubject::Setting(path.into())), &why)
    })?;
    let style = spec.style()?;
    let spared = nemesis::spared_by(&style, &context)
        .map_err(|e| spec.blame(Some(ErrorSubject::Schedule), &e.to_string()))?;
    let rng = rng.split("faults");
    let mut planned = match &spec.faults {
        Faults::Auto => generated(spec, &spec.more_faults, style, context, rng),
        Faults::Kinds(names) => generated(spec, names, style, context, rng),
        Faults::Requests(requests) => {
            let requests = requests.iter().map(|request| request.clone().sparing(&spared));
            listed(spec, requests.collect(), &style, &context, &rng)
        }
    }?;
    planned.left_out.extend(left_out_by_platform(&planned.schedule, target));
    planned.requested.unreached_clients = unreached_clients(spec, target, &capabilities);
    if spec.is_hunted {
        planned.requested = RequestedFaults::default();
    }
    Ok(planned)
}

/// Whether a test names a fault for which this machine, or the network that it selects, lacks a mechanism.
pub fn is_beyond_machine(spec: &Spec) -> bool {
    let backend = spec.network.parse().ok().and_then(|choice| network::choose(choice).ok());
    let Some(backend) = backend else { return false };
    let of_kinds = |names: &[String]| -> Vec<Need> {
        let kinds = names.iter().filter_map(|name| nemesis::find(name));
        kinds.flat_map(|kind| kind.needs(&Default::default())).collect()
    };
    let needs = match &spec.faults {
        Faults::Auto => of_kinds(&spec.more_faults),
        Faults::Kinds(names) => of_kinds(names),
        Faults::Requests(requests) => {
            let of = |request: &Request| Some(nemesis::find(&request.kind)?.needs(&request.args));
            requests.iter().filter_map(of).flatten().collect()
        }
    };
    let machine = Capabilities::new(backend, true, Vec::new());
    let is_of_target = |need: &Need| matches!(need, Need::Hook(_) | Need::Actions | Need::Versions);
    needs.into_iter().any(|need| !is_of_target(&need) && machine.have(need).is_err())
}

/// Why the generated resets that the test asks for cannot reach its client programs.
fn unreached_clients(
    spec: &Spec,
    target: &TargetParts,
    capabilities: &Capabilities,
) -> Option<String> {
    let has_resets = match &spec.faults {
        Faults::Auto => true,
        Faults::Kinds(names) => names.iter().any(|name| name == fault_kind::RESET),
        Faults::Requests(_) => false,
    };
    if !has_resets || !target.has_client_programs() || spec.excludes(Exclusion::Clients) {
        None
    } else if capabilities.aims_at_clients {
        capabilities.have(Need::Link(Ability::Reset)).err().map(|why| why.reason)
    } else {
        Some("danso does not start the nodes on this machine".to_owned())
    }
}

/// Faults whose times danso chooses: of the kinds with these names, and those of `auto`.
fn generated(
    spec: &Spec,
    names: &[String],
    mut style: Style,
    mut context: DrawContext<'_>,
    mut rng: Rng,
) -> anyhow::Result<PlannedFaults> {
    let is_auto = spec.faults == Faults::Auto;
    let fits = |nemesis: &Nemesis| nemesis::available(nemesis, &Default::default(), &context);
    let mut left_out = Vec::new();
    let mut kinds = Vec::new();
    for nemesis in NEMESES.iter().filter(|nemesis| is_auto && nemesis.chosen_by_auto()) {
        match fits(nemesis) {
            Ok(()) => kinds.push(*nemesis),
            // Most targets cannot change their members. The advice is for those who ask for that.
            Err(DrawError::Unavailable { kind: kind @ fault_kind::MEMBERSHIP, cause }) => {
                left_out.push(format!("{kind}: {}", cause.reason));
            }
            Err(reason) => left_out.push(reason.to_string()),
        }
    }
    for nemesis in named(spec, names, &fits)? {
        if !spec.is_hunted && !style.swarm && style.weights.get(nemesis.kind()) != Some(&0) {
            style.required.push(nemesis.kind());
        }
        if !is_auto || kinds.iter().all(|kind| kind.kind() != nemesis.kind()) {
            kinds.push(nemesis);
        }
    }
    if spec.has_default_time {
        let needed = nemesis::load_for_failover(&style, kinds.iter().map(|kind| kind.kind()));
        context.load = context.load.max(needed.unwrap_or_default());
    }
    let drawn = nemesis::auto(&kinds, &style, &context, &mut rng);
    let schedule = mark_drawn(drawn.map_err(|e| spec.blame(None, &e.to_string()))?, names);
    let load = context.load;
    if !kinds.is_empty() && schedule.injections.is_empty() {
        if is_auto {
            left_out.push(format!("all faults: none fits into a load of {load:?}"));
        } else if !style.keep_quorum || style.required.is_empty() {
            return Err(usage(format!(
                "a load of {load:?} is too short for any fault: lengthen --time or say --faults none"
            )));
        }
    }
    let requested = compare(&schedule, &style, load);
    left_out.extend(requested.unmet.clone());
    Ok(PlannedFaults { schedule, left_out, requested, load })
}

/// Compares a generated schedule with what its style requires.
fn compare(schedule: &Schedule, style: &Style, load: Duration) -> RequestedFaults {
    let kinds = || schedule.injections.iter().map(|injection| &*injection.fault.kind);
    let mut requested = RequestedFaults::default();
    for kind in style.required.iter().filter(|kind| kinds().all(|drawn| drawn != **kind)) {
        let remedy = if style.keep_quorum {
            " and leaves a majority of all nodes: add nodes, or remove schedule.keep-quorum"
        } else {
            ": raise load.time"
        };
        requested.unmet.push(format!("no {kind} fits into a load of {load:?}{remedy}"));
    }
    if let Some((failover, needed)) = style.failover.zip(nemesis::load_for_failover(style, kinds()))
    {
        let outlasts = |it: &Injection| nemesis::is_outage(&it.fault.kind) && it.lasts > failover;
        if schedule.injections.iter().any(outlasts) {
            requested.failover = Some(failover);
        } else {
            let storm = if style.phases.is_some() { " and schedule.storm" } else { "" };
            requested.unmet.push(format!(
                "no outage that outlasts schedule.failover = {failover:?} fits into a load of \
                 {load:?}: set load.time{storm} to {needed:?}"
            ));
        }
    }
    requested
}

/// The faults that the test lists.
fn listed(
    spec: &Spec,
    requests: Vec<Request>,
    style: &Style,
    context: &DrawContext<'_>,
    rng: &Rng,
) -> anyhow::Result<PlannedFaults> {
    let blame = |i: usize, why: String| spec.blame(Some(ErrorSubject::Fault(i)), &why);
    let mut drawn = Vec::new();
    for (i, request) in requests.iter().enumerate() {
        if nemesis::find(&request.kind).is_none() {
            let known: Vec<_> = NEMESES.iter().map(|n| n.kind()).collect();
            return Err(blame(i, no_such("fault", &request.kind, &known)));
        }
        let injections = nemesis::draw(request, context, &mut rng.split(&i.to_string()));
        drawn.push(injections.map_err(|error| blame(i, error.to_string()))?);
    }
    let injections = nemesis::link(drawn.clone()).map_err(|(i, why)| blame(i, why))?;
    let (schedule, left_out) = nemesis::arrange(injections, style, context);
    let unmet = drawn.iter().filter_map(|of_request| unmet(of_request, &left_out)).collect();
    Ok(PlannedFaults {
        schedule,
        left_out: left_out.iter().map(LeftOut::to_string).collect(),
        requested: RequestedFaults { unmet, ..RequestedFaults::default() },
        load: context.load,
    })
}

/// Why none of the injections of a request can happen, unless one can or they are optional.
fn unmet(injections: &[Injection], left_out: &[LeftOut]) -> Option<String> {
    // Linking may have changed their arguments.
    let find = |own: &Injection| {
        left_out.iter().find(|LeftOut { injection: other, .. }| {
            own.start == other.start
                && own.lasts == other.lasts
                && own.fault.kind == other.fault.kind
                && own.fault.nodes == other.fault.nodes
        })
    };
    let first = injections.first()?;
    if RequiredEffect::from_fault(&first.fault) == RequiredEffect::Optional
        || injections.iter().any(|injection| find(injection).is_none())
    {
        return None;
    }
    Some(format!(
        "{}; change the fault or [schedule], or give it effect = \"optional\"",
        find(first)?
    ))
}

/// What the target's platform leaves out of the scheduled faults, and why.
fn left_out_by_platform(schedule: &Schedule, target: &TargetParts) -> Vec<String> {
    let Some(platform) = target.platform() else { return Vec::new() };
    let kinds: BTreeSet<&str> = schedule.injections.iter().map(|i| &*i.fault.kind).collect();
    kinds.into_iter().filter_map(|kind| platform.left_out(kind)).collect()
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
    fits: &dyn Fn(&Nemesis) -> Result<(), DrawError>,
) -> anyhow::Result<Vec<&'static Nemesis>> {
    let known: Vec<_> = NEMESES.iter().map(|n| n.kind()).collect();
    let find = |name: &String| {
        let nemesis = nemesis::find(name);
        let nemesis = nemesis.ok_or_else(|| spec.blame_kinds(&no_such("fault", name, &known)))?;
        fits(nemesis).map_err(|e| spec.blame_kinds(&e.to_string()))?;
        Ok(nemesis)
    };
    names.iter().map(find).collect()
}
