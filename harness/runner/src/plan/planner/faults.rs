//! Draws the schedule of faults.

use std::collections::BTreeSet;

use danso_engine::nemesis::{
    self, DrawContext, DrawError, NEMESES, Nemesis, RequiredEffect, Style,
};
use danso_engine::target::capabilities::{Capabilities, Need};
use danso_engine::target::parts::TargetParts;
use danso_sandbox::network::{self, Ability, Choice, NetworkError};
use danso_vocab::compact::CompactCollect;
use danso_vocab::{NodeId, Rng, Schedule};

use crate::common::error::usage;
use crate::plan::spec::{ErrorSubject, Faults, Spec, no_such};

/// The schedule, and the reasons why kinds of faults were left out of it.
pub(super) fn draw(
    spec: &Spec,
    network: &str,
    nodes: &[NodeId],
    target: &TargetParts,
    rng: &Rng,
) -> anyhow::Result<(Schedule, Vec<String>)> {
    let choice: Choice =
        network.parse().map_err(|e: NetworkError| spec.blame(None, &e.to_string()))?;
    let backend = network::choose(choice).map_err(usage)?;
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
    nemesis::check_actions(&context).map_err(|(name, why)| {
        let path = [danso_adapters::ACTIONS, &name, "nodes"].map(str::to_owned);
        spec.blame(Some(ErrorSubject::Setting(path.into())), &why)
    })?;
    let known: Vec<_> = NEMESES.iter().map(|n| n.kind()).collect();
    let style = Style::parse(&spec.schedule, &known)
        .map_err(|e| spec.blame(Some(ErrorSubject::Schedule), &e.to_string()))?;
    let spared = nemesis::spared_by(&style, &context)
        .map_err(|e| spec.blame(Some(ErrorSubject::Schedule), &e.to_string()))?;
    let fits = |n: &Nemesis| nemesis::available(n, &Default::default(), &context);
    let mut rng = rng.split("faults");
    match &spec.faults {
        Faults::Auto => {
            let mut left_out = Vec::new();
            let mut kinds = Vec::new();
            for nemesis in NEMESES.iter().filter(|n| n.chosen_by_auto()) {
                match fits(nemesis) {
                    Ok(()) => kinds.push(*nemesis),
                    Err(reason) => left_out.push(reason.to_string()),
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
                let blame = |e: String| spec.blame(Some(ErrorSubject::Fault(i)), &e);
                if nemesis::find(&request.kind).is_none() {
                    return Err(blame(no_such("fault", &request.kind, &known)));
                }
                let mut rng = rng.split(&i.to_string());
                let request = request.clone().sparing(&spared);
                injections.push(
                    nemesis::draw(&request, &context, &mut rng)
                        .map_err(|e| blame(e.to_string()))?,
                );
            }
            let injections = nemesis::link(injections)
                .map_err(|(i, why)| spec.blame(Some(ErrorSubject::Fault(i)), &why))?;
            Ok(nemesis::arrange(injections, &style, &context))
        }
    }
}

/// What the target's platform leaves out of the scheduled faults, and why.
pub(super) fn left_out_by_platform(schedule: &Schedule, target: &TargetParts) -> Vec<String> {
    let Some(platform) = target.platform() else { return Vec::new() };
    let kinds: BTreeSet<&str> = schedule.injections.iter().map(|i| &*i.fault.kind).collect_set();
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
