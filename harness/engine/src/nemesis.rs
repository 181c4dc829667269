//! Nemeses: kinds of faults. Each draws its faults when a run is planned, injects them, proves that
//! they took effect, and heals them.
//!
//! To add one: a file here, a line in [`NEMESES`], a line in [`fault_kind`] of `record`, and a test
//! that observes its effect from inside a node. `pause.rs` shows a simple one.

mod action;
mod active;
mod after_ops;
mod aim;
mod arg;
mod arrange;
mod auto;
mod byzantine;
mod call;
mod choices;
mod clock;
mod crash_state;
mod custom;
mod damage;
mod error;
mod first_start;
mod flap;
mod hold;
mod idle;
mod kill;
mod lifecycle;
mod limit_watch;
mod limits;
mod links;
mod membership;
mod message;
mod outage;
mod packets;
mod partition;
mod pause;
mod power;
mod quorum;
mod request;
mod resources;
mod restarts;
mod select;
mod sequence;
mod snapshot;
mod spare;
mod storage;
mod style;
mod timing;
mod upgrade;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use danso_record::fault::{AFTER_READY, FAILOVER, OK_RATE};
pub use danso_record::fault::{
    RequiredEffect, after_ready, changes_members, expects_failover, first_start, is_action,
    is_at_first_start, is_shutdown, label, ok_rate, require, set_after_ready,
};
use danso_record::fault_kind;
pub use danso_record::fault_kind::is_outage;
use danso_sandbox::network::{Link, Policy};
use danso_vocab::fault::{args, trigger};
use danso_vocab::{Fault, FaultId, Injection, NodeId, Rng, Schedule, Value};

pub use self::action::check_actions;
use self::active::Inject;
pub use self::active::{Active, Effect};
pub use self::after_ops::after_ops;
pub use self::aim::aim;
pub use self::arg::{Arg, ArgDefault, ArgKind};
use self::args::Args;
pub use self::arrange::{LeftOut, arrange, without_leader};
pub use self::auto::auto;
pub use self::auto::required::load_for_failover;
use self::choices::Choices;
pub(crate) use self::clock::changes_monotonic_clocks;
pub(crate) use self::custom::{custom_commands, undo_entries};
pub use self::custom::{fill_commands, heal_leftover};
pub use self::error::DrawError;
pub use self::first_start::{FIRST_START, set_first_start};
pub(crate) use self::power::has_silent_outage;
pub(crate) use self::power::uses_posix;
pub(crate) use self::request::selecting;
pub use self::sequence::{drop_orphans, drop_unused_labels, link};
pub(crate) use self::spare::{chosen_primaries, spared};
pub use self::spare::{spare, spared_by};
pub use self::storage::ERRORS as DISK_ERRORS;
pub use self::style::{Phases, SETTINGS, Style};
pub use self::timing::ARGS as TIMING;
pub use self::trigger::{AtPoint, Relative, Trigger, When};
use crate::cluster::Cluster;
use crate::target::capabilities::Capabilities;
use crate::target::need::Need;
use crate::target::platform::{ActiveFault, Platform, PlatformFault};

/// How many times a fault is drawn if the platform that injects it does not support the result.
const MAX_REDRAWS: u32 = 50;

/// A kind of fault.
pub struct Nemesis {
    kind: &'static str,
    about: &'static str,
    args: &'static [Arg],
    /// What it needs with these arguments.
    needs: fn(Args<'_>) -> Vec<Need>,
    impairs: fn(Args<'_>) -> Impairs,
    chosen_by_auto: bool,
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

    /// Its argument with this name, or that of timing.
    pub fn arg(&self, name: &str) -> Option<&'static Arg> {
        self.args.iter().chain(timing::ARGS).find(|arg| arg.name == name)
    }

    /// Whether the platform of a target injects it. danso itself runs the user's commands.
    pub(crate) fn needs_platform(&self, args: &BTreeMap<String, Value>) -> bool {
        self.needs(args).iter().any(|need| *need != Need::Actions)
    }

    /// Whether a correct system is expected to tolerate the fault, and almost any traffic is
    /// affected by it: only such faults are chosen automatically.
    pub fn chosen_by_auto(&self) -> bool {
        self.chosen_by_auto
    }

    /// Whether the affected nodes may terminate on their own without this being a finding.
    pub fn may_crash_nodes(&self) -> bool {
        fault_kind::may_crash_nodes(self.kind)
    }

    /// What it needs from machine, network and target with these arguments, either requested or
    /// drawn.
    pub fn needs(&self, args: &BTreeMap<String, Value>) -> Vec<Need> {
        (self.needs)(Args(args))
    }

    /// What it removes from the quorum while it is active.
    pub fn impairs(&self, fault: &Fault) -> Impairs {
        (self.impairs)(Args(&fault.all_args()))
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
        let Some(platform) = platform.filter(|_| self.needs_platform(args)) else {
            return Ok(fault);
        };
        for _ in 0..MAX_REDRAWS {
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
        let mut choices = Choices::planning(args, context, rng)?;
        if let Some(default) = self.nodes {
            choices.select(default)?;
        }
        drop((self.read)(&mut choices)?);
        let (nodes, args) = choices.finish();
        Ok(Fault::new(self.kind, nodes, Value::Map(args)))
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
            let (args, members) = (fault.all_args(), cluster.nodes());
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
        let args = fault.all_args();
        let (links, policy) = self.links(&args, &nodes, members)?;
        let kind = self.kind.to_owned();
        let fault = PlatformFault { kind, args, nodes: nodes.clone(), links, policy, lasts };
        let ActiveFault { detail, heal } = platform.inject(fault).await?;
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
    /// Those nodes, but only one at a time.
    OneAtATime,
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
    &hold::HOLD,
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
    &call::STALL,
    &call::FAIL_CALL,
    &message::LOSE_REQUEST,
    &message::LOSE_REPLY,
    &message::DELIVER_LATE,
    &message::CLOSE_AFTER_REPLY,
    &damage::FLIP,
    &damage::TRUNCATE,
    &snapshot::SNAPSHOT_RESTORE,
    &clock::CLOCK,
    &resources::CPU,
    &resources::MEMORY,
    &limits::FILES,
    &limits::FILE_SIZE,
    &membership::MEMBERSHIP,
    &byzantine::BYZANTINE,
    &upgrade::UPGRADE,
    &action::ACTION,
    &custom::CUSTOM,
];

/// The nemesis called `kind`.
pub fn find(kind: &str) -> Option<&'static Nemesis> {
    NEMESES.iter().copied().find(|n| n.kind() == kind)
}

/// The kinds that only a test file makes possible, as far as it does: `action` and `upgrade`.
pub fn declared_kinds(capabilities: &Capabilities) -> Vec<&'static str> {
    let actions = (!capabilities.actions.is_empty()).then_some(action::ACTION.kind);
    let upgrades = (capabilities.versions.len() > 1).then_some(upgrade::UPGRADE.kind);
    actions.into_iter().chain(upgrades).collect()
}

/// Whether any fault of `schedule` has this need.
pub fn needed(schedule: &Schedule, need: Need) -> bool {
    needs_any(schedule, |it| *it == need)
}

/// Whether a fault of this schedule has such a need.
pub(crate) fn needs_any(schedule: &Schedule, is_such: impl Fn(&Need) -> bool) -> bool {
    schedule.injections.iter().any(|injection| {
        let args = injection.fault.all_args();
        find(&injection.fault.kind).is_some_and(|n| n.needs(&args).iter().any(&is_such))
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
) -> Result<(), DrawError> {
    let kind = nemesis.kind();
    let is_at_request = call::is_at_request(Args(args));
    if nemesis.message().is_some() && !is_at_request {
        return Err(DrawError::InvalidArg { kind, message: message::NO_REQUEST.to_owned() });
    } else if is_at_request && kind == call::FAIL_CALL.kind {
        let message = "it fails only system calls: use lose-request or lose-reply".to_owned();
        return Err(DrawError::InvalidArg { kind, message });
    } else if args.contains_key(trigger::POINT) {
        let mut needs = call::point_needs(Args(args)).into_iter();
        let points = needs.try_for_each(|need| context.capabilities.have(need));
        points.map_err(|cause| DrawError::Unavailable { kind, cause })?;
    } else if nemesis.needs_point() {
        return Err(DrawError::InvalidArg { kind, message: call::NO_POINT.to_owned() });
    }
    let needs = nemesis.needs(args);
    let capabilities = context.capabilities;
    let has_links =
        context.nodes.len() > 1 || links::reaches_clients(kind, Args(args), capabilities);
    if needs.iter().any(|need| matches!(need, Need::Link(_))) && !has_links {
        return Err(DrawError::TooFewNodes { kind });
    }
    let supported = match capabilities.platform.as_ref().filter(|_| nemesis.needs_platform(args)) {
        Some(platform) => platform.can(kind, args),
        None => needs.into_iter().try_for_each(|need| capabilities.have(need)),
    };
    supported.map_err(|cause| DrawError::Unavailable { kind, cause })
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
) -> Result<Vec<Injection>, DrawError> {
    let nemesis = find(&request.kind).ok_or_else(|| unknown_kind_error(&request.kind))?;
    let kind = nemesis.kind;
    if let Some(name) = request.args.keys().find(|name| nemesis.arg(name).is_none()) {
        let known = nemesis.args.iter().chain(timing::ARGS).map(|arg| arg.name).collect();
        return Err(DrawError::UnknownArg { kind, name: name.clone(), known });
    }
    let invalid = |message| DrawError::InvalidArg { kind, message };
    let trigger = Trigger::from_request(&request.args).map_err(invalid)?;
    let process = first_start::read(kind, &request.args).map_err(invalid)?;
    available(nemesis, &request.args, context)?;
    let mut windows = timing::windows(&request.args, context.load, rng).map_err(invalid)?;
    if let Some(lasts) = message::default_length(kind, &request.args) {
        windows.iter_mut().for_each(|window| window.1 = lasts);
    }
    let rate = Args(&request.args).share(OK_RATE).map_err(invalid)?;
    let required = RequiredEffect::from_args(&request.args).map_err(invalid)?;
    let failover = Args(&request.args).flag(FAILOVER).map_err(invalid)?;
    let serves = Args(&request.args).duration(AFTER_READY).map_err(invalid)?;
    let instead = request.args.get(arrange::WITHOUT_LEADER);
    let pool = select::Pool::new(context.nodes, &context.capabilities.roles);
    let instead = instead.map(|name| pool.single(name)).transpose();
    let instead = instead.map_err(invalid)?;
    let mut injections = Vec::with_capacity(windows.len());
    for (start, lasts) in windows {
        let fault = request::draw_fault(nemesis, &request.args, &trigger, context, rng);
        let mut fault = fault.map_err(invalid)?;
        if let Some(rate) = rate {
            require(&mut fault, rate);
        }
        required.store(&mut fault);
        after_ops::store(&request.args, &mut fault).map_err(invalid)?;
        if let (true, Value::Map(args)) = (failover, &mut fault.args) {
            args.insert(FAILOVER.to_owned(), true.into());
        }
        set_after_ready(&mut fault, serves);
        set_first_start(&mut fault, process);
        if let (Some(node), Value::Map(args)) = (&instead, &mut fault.args) {
            args.insert(arrange::WITHOUT_LEADER.to_owned(), node.to_string().into());
        }
        injections.push(Injection { id: FaultId(0), fault, start, lasts });
    }
    request::complete_times(&mut injections, &request.args);
    Ok(injections)
}

/// The error message for an unknown kind, with the list of known kinds.
pub fn unknown_kind(kind: &str) -> String {
    unknown_kind_error(kind).to_string()
}

fn unknown_kind_error(kind: &str) -> DrawError {
    let known = NEMESES.iter().map(|nemesis| nemesis.kind).collect();
    DrawError::UnknownKind { kind: kind.to_owned(), known }
}

#[cfg(test)]
mod tests;
