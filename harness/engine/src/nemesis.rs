//! Nemeses: kinds of faults. Each draws its faults when a run is planned, injects them, proves that
//! they took effect, and heals them.
//!
//! To add one: a file here, a line in [`NEMESES`], a test that observes its effect from inside a
//! node. `pause.rs` shows a simple one.

mod active;
mod aim;
mod args;
mod arrange;
mod auto;
mod byzantine;
mod choices;
mod clock;
mod custom;
mod damage;
mod ends;
mod flap;
mod idle;
mod kill;
mod limits;
mod links;
mod membership;
mod outage;
mod packets;
mod partition;
mod pause;
mod power;
mod quorum;
mod required;
mod restarts;
mod select;
mod snapshot;
mod starve;
mod storage;
mod style;
mod timing;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use danso_vocab::{Fault, FaultId, Injection, NodeId, Rng, Schedule, Value};

use crate::capabilities::Capabilities;
use crate::cluster::Cluster;
use crate::need::Need;
use crate::network::{Link, Policy};
use crate::platform::{InForce, Platform, PlatformFault};

pub use self::active::{Active, Effect};
pub use self::aim::aim;
pub use self::arrange::{arrange, without_leader};
pub use self::auto::auto;
pub use self::custom::fill_commands;
pub use self::required::RequiredEffect;
pub use self::storage::ERRORS as DISK_ERRORS;
pub use self::style::{Phases, SETTINGS, Style};
pub use self::timing::ARGS as TIMING;

use self::active::Inject;
use self::args::Args;
use self::choices::Choices;

/// How many times a fault is drawn if the platform that injects it does not support the result.
const REDRAWS: u32 = 50;

/// An argument of a fault: its name and meaning.
pub type Arg = (&'static str, &'static str);

/// A kind of fault.
pub struct Nemesis {
    kind: &'static str,
    about: &'static str,
    args: &'static [Arg],
    /// What it needs with these arguments.
    needs: fn(Args<'_>) -> Vec<Need>,
    impairs: fn(Args<'_>) -> Impairs,
    chosen_by_auto: bool,
    may_crash_nodes: bool,
    /// The default of its argument `nodes`; `None` if `read` selects the nodes.
    nodes: Option<&'static str>,
    /// Reads its arguments; see [`choices`].
    read: fn(&mut Choices<'_>) -> Result<Inject, String>,
}

impl Nemesis {
    /// A fault of processes that danso starts, which a correct system is expected to tolerate. It
    /// affects one node unless its arguments select others.
    const fn new(
        kind: &'static str,
        about: &'static str,
        args: &'static [Arg],
        read: fn(&mut Choices<'_>) -> Result<Inject, String>,
    ) -> Nemesis {
        Nemesis {
            kind,
            about,
            args,
            needs: |_| vec![Need::Processes],
            impairs: |_| Impairs::Nodes,
            chosen_by_auto: true,
            may_crash_nodes: false,
            nodes: Some("one"),
            read,
        }
    }

    /// Its name: what happens.
    pub fn kind(&self) -> &'static str {
        self.kind
    }

    /// A description of its effect, in one line.
    pub fn about(&self) -> &'static str {
        self.about
    }

    /// Its arguments, in addition to those of timing.
    pub fn args(&self) -> &'static [Arg] {
        self.args
    }

    /// Whether a correct system is expected to tolerate the fault, and almost any traffic is
    /// affected by it: only such faults are chosen automatically.
    pub fn chosen_by_auto(&self) -> bool {
        self.chosen_by_auto
    }

    /// Whether the affected nodes may terminate on their own without this being a finding.
    pub fn may_crash_nodes(&self) -> bool {
        self.may_crash_nodes
    }

    /// What it needs from machine, network and target with these arguments, either requested or
    /// drawn.
    pub fn needs(&self, args: &BTreeMap<String, Value>) -> Vec<Need> {
        (self.needs)(Args(args))
    }

    /// What it removes from the quorum while it is active.
    pub fn impairs(&self, fault: &Fault) -> Impairs {
        (self.impairs)(Args(fault.args.map().unwrap_or(&BTreeMap::new())))
    }

    /// Makes all random choices.
    ///
    /// # Errors
    /// If the arguments are invalid for this cluster: one line, with the fix.
    pub fn draw(
        &self,
        args: &BTreeMap<String, Value>,
        context: &DrawContext<'_>,
        rng: &mut Rng,
    ) -> Result<Fault, String> {
        let mut fault = self.draw_once(args, context, rng)?;
        let platform = context.capabilities.platform.as_ref();
        let Some(platform) = platform.filter(|_| !self.needs(args).is_empty()) else {
            return Ok(fault);
        };
        for _ in 0..REDRAWS {
            let drawn = fault.args.map().cloned().unwrap_or_default();
            if platform.can(self.kind, &drawn).is_ok() {
                return Ok(fault);
            }
            fault = self.draw_once(args, context, rng)?;
        }
        let drawn = fault.args.map().cloned().unwrap_or_default();
        platform.can(self.kind, &drawn).map_err(|unavailable| unavailable.to_string())?;
        Ok(fault)
    }

    fn draw_once(
        &self,
        args: &BTreeMap<String, Value>,
        context: &DrawContext<'_>,
        rng: &mut Rng,
    ) -> Result<Fault, String> {
        let mut choices = Choices::planning(args, context, rng);
        if let Some(default) = self.nodes {
            choices.select(default)?;
        }
        drop((self.read)(&mut choices)?);
        Ok(choices.fault(self.kind))
    }

    /// Injects the fault into `nodes`, to which the fault's own `nodes` was resolved.
    ///
    /// # Errors
    /// If it could not be injected. Then no effect of it remains.
    pub async fn inject(
        &self,
        cluster: &Arc<Cluster>,
        fault: &Fault,
        nodes: Vec<NodeId>,
    ) -> Result<Active, String> {
        let inject = {
            let (args, members) = (fault.args.map().cloned().unwrap_or_default(), cluster.nodes());
            // Nothing is drawn: the plan has all arguments.
            let mut rng = Rng::new(0);
            (self.read)(&mut Choices::planned(&args, &members, &nodes, &mut rng))?
        };
        inject(cluster.clone(), nodes).await
    }

    /// Has `platform` inject the fault, which is to last this long.
    ///
    /// # Errors
    /// If it could not be injected. Then no effect of it remains.
    pub async fn inject_by(
        &self,
        platform: &dyn Platform,
        fault: &Fault,
        nodes: Vec<NodeId>,
        members: &[NodeId],
        lasts: Duration,
    ) -> Result<Active, String> {
        let args = fault.args.map().cloned().unwrap_or_default();
        let (links, policy) = self.links(&args, &nodes, members)?;
        let kind = self.kind.to_owned();
        let fault = PlatformFault { kind, args, nodes: nodes.clone(), links, policy, lasts };
        let InForce { detail, heal } = platform.inject(fault).await?;
        Ok(Active::new(nodes, detail, async move {
            let (observed, words) = heal.await?;
            Ok(Effect { observed, words })
        }))
    }

    /// The links that a planned fault of these nodes affects, and how; none if it is not a fault of
    /// links.
    fn links(
        &self,
        args: &BTreeMap<String, Value>,
        nodes: &[NodeId],
        members: &[NodeId],
    ) -> Result<(Vec<Link>, Policy), String> {
        // Nothing is drawn: the plan has all arguments.
        let mut rng = Rng::new(0);
        let mut choices = Choices::planned(args, members, nodes, &mut rng);
        drop((self.read)(&mut choices)?);
        let links = choices.links.map(|(links, policy)| (links(nodes, members), policy));
        Ok(links.unwrap_or_default())
    }
}

/// The conditions for which faults are drawn.
#[derive(Clone, Copy, Debug)]
pub struct DrawContext<'a> {
    /// The members.
    pub nodes: &'a [NodeId],
    /// The capabilities of machine, network and target.
    pub capabilities: &'a Capabilities,
    /// How long the load lasts.
    pub load: Duration,
}

/// What a fault removes from the quorum.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Impairs {
    /// Nothing: nodes become slower at most.
    Nothing,
    /// The nodes it affects.
    Nodes,
    /// The links it lists as `cut`.
    Links,
}

/// All nemeses.
pub static NEMESES: &[&Nemesis] = &[
    &partition::PARTITION,
    &flap::FLAP,
    &packets::DELAY,
    &packets::LOSS,
    &packets::DUPLICATE,
    &packets::REORDER,
    &packets::CORRUPT,
    &packets::BANDWIDTH,
    &packets::BLACKHOLE,
    &packets::RESET,
    &packets::HOLD,
    &packets::SLOW_CLOSE,
    &packets::HTTP,
    &kill::KILL,
    &kill::STOP,
    &restarts::ROLLING,
    &restarts::CRASH_LOOP,
    &restarts::ON_START,
    &restarts::SLOW,
    &pause::PAUSE,
    &power::POWER_FAILURE,
    &power::FSYNC_LIE,
    &storage::ERROR,
    &storage::FULL,
    &storage::SLOW,
    &storage::READ_ONLY,
    &storage::CORRUPTION,
    &damage::FLIP,
    &damage::TRUNCATE,
    &snapshot::SNAPSHOT_RESTORE,
    &clock::CLOCK,
    &starve::CPU,
    &starve::MEMORY,
    &limits::FILES,
    &limits::FILE_SIZE,
    &membership::MEMBERSHIP,
    &byzantine::BYZANTINE,
    &custom::CUSTOM,
];

/// The nemesis called `kind`.
pub fn find(kind: &str) -> Option<&'static Nemesis> {
    NEMESES.iter().copied().find(|n| n.kind() == kind)
}

/// Whether any fault of `schedule` has this need.
pub fn needed(schedule: &Schedule, need: Need) -> bool {
    schedule.injections.iter().any(|injection| {
        let args = injection.fault.args.map().cloned().unwrap_or_default();
        find(&injection.fault.kind).is_some_and(|n| n.needs(&args).contains(&need))
    })
}

/// Checks whether a nemesis can be used here with these arguments.
///
/// # Errors
/// What is missing and the fix, in one line.
pub fn available(
    nemesis: &Nemesis,
    args: &BTreeMap<String, Value>,
    context: &DrawContext<'_>,
) -> Result<(), String> {
    let kind = nemesis.kind();
    let needs = nemesis.needs(args);
    if needs.iter().any(|need| matches!(need, Need::Link(_))) && context.nodes.len() < 2 {
        return Err(format!("{kind} needs at least 2 nodes"));
    }
    let platform = context.capabilities.platform.as_ref();
    if let Some(platform) = platform.filter(|_| !needs.is_empty()) {
        return platform.can(kind, args).map_err(|unavailable| format!("{kind}: {unavailable}"));
    }
    for need in needs {
        context.capabilities.have(need).map_err(|unavailable| format!("{kind}: {unavailable}"))?;
    }
    Ok(())
}

/// One `[[fault]]` of a test: a kind with arguments.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Request {
    /// The nemesis.
    pub kind: String,
    /// Its arguments and timing.
    pub args: BTreeMap<String, Value>,
}

/// Draws the injections of one request.
///
/// # Errors
/// One line: an unknown argument, a window that does not fit, an invalid selection.
pub fn draw(
    request: &Request,
    context: &DrawContext<'_>,
    rng: &mut Rng,
) -> Result<Vec<Injection>, String> {
    let nemesis = find(&request.kind).ok_or_else(|| unknown_kind(&request.kind))?;
    let known = nemesis.args().iter().chain(timing::ARGS).map(|(name, _)| *name);
    if let Some(arg) = request.args.keys().find(|a| known.clone().all(|k| k != *a)) {
        let known: Vec<_> = known.collect();
        return Err(format!(
            "{} has no argument `{arg}`; it has: {}",
            request.kind,
            known.join(", ")
        ));
    }
    available(nemesis, &request.args, context)?;
    let windows = timing::windows(&request.args, context.load, rng)
        .map_err(|e| format!("{}: {e}", request.kind))?;
    let rate = Args(&request.args).share(timing::OK_RATE);
    let rate = rate.map_err(|e| format!("{}: {e}", request.kind))?;
    let required = RequiredEffect::from_args(&request.args);
    let required = required.map_err(|e| format!("{}: {e}", request.kind))?;
    let instead = request.args.get(arrange::WITHOUT_LEADER);
    let instead = instead.map(|node| select::node(node, context.nodes)).transpose();
    let instead = instead.map_err(|e| format!("{}: {e}", request.kind))?;
    let mut injections = Vec::with_capacity(windows.len());
    for (start, lasts) in windows {
        let mut fault = nemesis
            .draw(&request.args, context, rng)
            .map_err(|e| format!("{}: {e}", request.kind))?;
        if let Some(rate) = rate {
            require(&mut fault, rate);
        }
        required.store(&mut fault);
        if let (Some(node), Value::Map(args)) = (&instead, &mut fault.args) {
            args.insert(arrange::WITHOUT_LEADER.to_owned(), node.to_string().into());
        }
        injections.push(Injection { id: FaultId(0), fault, start, lasts });
    }
    Ok(injections)
}

/// Requires that this share of the operations begun during `fault` succeed during it, unless it
/// requires a share already.
pub fn require(fault: &mut Fault, share: f64) {
    if let Value::Map(args) = &mut fault.args {
        let percent = args::percent((share * 10_000.0).round() as u64);
        args.entry(timing::OK_RATE.to_owned()).or_insert(percent);
    }
}

/// The share of the operations begun during `fault` that must succeed during it, if any is
/// required.
pub fn ok_rate(fault: &Fault) -> Option<f64> {
    Args(fault.args.map()?).share(timing::OK_RATE).ok()?
}

/// The error message for an unknown kind, with the list of known kinds.
pub fn unknown_kind(kind: &str) -> String {
    let known: Vec<_> = NEMESES.iter().map(|n| n.kind()).collect();
    danso_vocab::suggest::no_such("fault", kind, &known)
}

#[cfg(test)]
mod tests;
