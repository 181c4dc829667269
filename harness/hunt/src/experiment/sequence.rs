//! [`Sequencer`]: the injections of an experiment. They provoke the point, begin a fault at it, and
//! after a crash reveal the damage: the node becomes part of the only quorum, and is restarted again.
//! They wait for events rather than for times, so they work at any speed of the machine.
//!
//! If `[schedule]` has `keep-quorum`, `exclusive` or an `at-once` below 3, the faults come one
//! after the other, and no failover, catch-up or quorum change is provoked.

mod calls;
mod fault;
mod outages;
mod recovery;
mod replicas;
mod request;

use std::collections::BTreeSet;
use std::time::Duration;

use danso_engine::nemesis::{self, DrawContext};
use danso_engine::target::capabilities::Capabilities;
use danso_runner::common::error::usage;
use danso_runner::plan::parts::Parts;
use danso_runner::plan::spec::{Exclusion, Spec};
use danso_sandbox::network::{self, Choice};
use danso_vocab::point::{CallKind, Point};
use danso_vocab::{Injection, NodeId, Plan, Rng, Value};

pub(crate) use self::recovery::{DependencyFault, RecoveryMoment};
use self::request::FaultRequest;
use super::actions;
use crate::experiment::site::{Experiment, PointAction, Reach, Role, Site, Situation};

/// The part of the label of the fault at the point.
pub(crate) const POINT: &str = "point";
/// The labels of the injections that provoke it: of the first one, and of those of other nodes.
const FIRST: &str = "first";
const OTHERS: &str = "others";
/// The label of the stall that waits for a file to be created.
const OPEN: &str = "open";
/// The labels of the follow-ups of a crash.
const QUORUM: &str = "quorum";
pub(crate) const AGAIN: &str = "again";

/// The operations that are acknowledged between two faults: of a service with one node, of one with
/// several, and after a crash of the first start, when they are most of the load.
const FEW_OPS: i64 = 3;
const CLUSTER_OPS: i64 = 15;
const FIRST_START_OPS: i64 = 40;
/// How long a node is down if no other one has to notice it, and if they only have to notice it.
const NO_OUTAGE: Duration = Duration::from_millis(1);
const SHORT_OUTAGE: Duration = Duration::from_millis(200);
/// How long a quorum serves before it changes.
const SERVICE: Duration = Duration::from_millis(700);
/// How long the others acknowledge operations that a node misses.
const LAG: Duration = Duration::from_millis(1_500);
/// The bounds of the time to replace a leader, where it is measured.
const FAILOVER: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(6));
/// The bounds of the wait for a point.
const ARMED: (Duration, Duration) = (Duration::from_secs(2), Duration::from_secs(20));
/// A load into which every injection fits.
const ANY_LOAD: Duration = Duration::from_secs(3_600);

fn names(nodes: &[NodeId]) -> Value {
    Value::List(nodes.iter().map(|node| node.to_string().into()).collect())
}

/// What the sequences of one run have in common.
#[derive(Default)]
pub(crate) struct ChainContext {
    /// All points that the cluster is known to reach.
    pub(crate) points: Vec<Point>,
    /// Whether follow-ups may be power failures.
    pub(crate) has_disk: bool,
    /// Chooses the node that all brief experiments restart. It soon leads nothing, so no elections
    /// delay them.
    pub(crate) seed: u64,
}

/// Makes sequences for one cluster, within what its test allows.
pub(crate) struct Sequencer {
    capabilities: Capabilities,
    nodes: Vec<NodeId>,
    spared: Vec<NodeId>,
    /// The roles with `use`.
    servers: BTreeSet<String>,
    /// The actions that the test allows at a point.
    pub(crate) actions: Vec<PointAction>,
    /// Those that it allows at a call between services.
    pub(crate) call_actions: Vec<PointAction>,
    /// The kind of fault by which nodes are ended, if the test allows one.
    outage: Option<&'static str>,
    /// All kinds that it allows.
    kinds: Vec<String>,
    /// Whether commands besides the nodes may create their files.
    has_setup: bool,
    pub(crate) crashes_first_start: bool,
    /// The most frequent sync of a single node.
    pub(crate) commit: Option<Site>,
    /// The services that are known to write no files.
    pub(crate) stateless: BTreeSet<String>,
    /// Whether the test allows any faults at the same time.
    pub(crate) overlaps: bool,
    /// Whether it allows two faults of one node at the same time.
    combines: bool,
    /// `schedule.keep-quorum`
    needs_quorum: bool,
    /// The time to replace a leader, if it has been measured.
    pub(crate) failover: Option<Duration>,
    /// `schedule.failover`, which has precedence and no upper bound.
    stated_failover: Option<Duration>,
    /// The timeout of operations.
    timeout: Duration,
}

impl Sequencer {
    /// For the cluster of `plan`, which was drawn from `spec` and tolerates `kinds`.
    ///
    /// # Errors
    /// If the plan or the settings of schedules are invalid.
    pub(crate) fn new(plan: &Plan, spec: &Spec, kinds: &[String]) -> anyhow::Result<Sequencer> {
        let choice: Choice = plan.network.parse().map_err(usage)?;
        let backend = network::choose(choice).map_err(usage)?;
        let capabilities = spec.capabilities(backend, &Parts::new(plan)?.target);
        let style = spec.style()?;
        let nodes = NodeId::all(plan.target.nodes());
        let context = DrawContext { nodes: &nodes, capabilities: &capabilities, load: ANY_LOAD };
        let spared = nemesis::spared_by(&style, &context).map_err(usage)?;
        let mut kinds = kinds.to_vec();
        kinds.retain(|kind| style.weights.get(kind) != Some(&0));
        let is_allowed = |kind: &&str| kinds.iter().any(|known| known == kind);
        let mut actions = actions::allowed(spec, &kinds);
        actions.retain(|action| actions::is_supported(*action, &capabilities));
        Ok(Sequencer {
            actions,
            call_actions: actions::allowed_at_calls(spec, &kinds),
            has_setup: plan.target.options.contains_key("setup")
                || !capabilities.roles.names().is_empty(),
            crashes_first_start: !spec.excludes(Exclusion::FirstStart),
            commit: None,
            servers: crate::experiment::servers::roles(&plan.target.options),
            stateless: BTreeSet::new(),
            outage: ["kill", "power-failure", "stop"].into_iter().find(is_allowed),
            overlaps: !style.keep_quorum
                && style.at_once.is_none_or(|most| most >= 3)
                && style.exclusive.is_empty(),
            combines: style.at_once != Some(1) && style.exclusive.is_empty(),
            needs_quorum: style.keep_quorum,
            failover: style.measured_failover,
            stated_failover: style.failover,
            timeout: plan.load.timeout,
            capabilities,
            nodes,
            spared,
            kinds,
        })
    }

    fn allows(&self, kind: &str) -> bool {
        self.kinds.iter().any(|known| known == kind)
    }

    /// The service of a node; empty if the test has no roles.
    pub(crate) fn service_of(&self, node: NodeId) -> &str {
        self.capabilities.roles.of(node).unwrap_or_default()
    }

    /// The nodes of a service at whose points faults may begin.
    pub(crate) fn nodes_of(&self, service: &str) -> Vec<NodeId> {
        let nodes = self.nodes.iter().copied().filter(|node| !self.spared.contains(node));
        nodes
            .filter(|node| self.service_of(*node) == service && !self.servers.contains(service))
            .collect()
    }

    /// Makes the faults of another schedule spare what this test spares.
    pub(crate) fn spare(&self, injections: &mut Vec<Injection>) {
        nemesis::spare(injections, &self.spared);
        nemesis::drop_orphans(injections);
    }

    /// Whether a majority of a service can be chosen at will.
    pub(crate) fn has_quorums(&self, service: &str) -> bool {
        let is_spared = self.spared.iter().any(|node| self.service_of(*node) == service);
        self.overlaps && !is_spared && self.nodes_of(service).len() >= 3
    }

    /// The situations that can be provoked, each with the service that it affects.
    pub(crate) fn situations(&self) -> Vec<(Situation, String)> {
        let action = |name: &String| (Situation::Action(name.clone()), String::new());
        let mut all: Vec<_> = self.capabilities.actions.iter().map(|a| action(&a.name)).collect();
        let mut services: Vec<&str> = self.nodes.iter().map(|n| self.service_of(*n)).collect();
        services.dedup();
        for service in services.into_iter().filter(|_| self.outage.is_some()) {
            let count = self.nodes_of(service).len();
            let possible = [
                (Situation::Failover, count > 1 && self.overlaps),
                (Situation::Restart, count > 0),
                (Situation::QuorumChange, self.has_quorums(service)),
                (Situation::CatchUp, self.has_quorums(service)),
            ];
            let possible = possible.into_iter().filter(|(_, is_possible)| *is_possible);
            all.extend(possible.map(|(situation, _)| (situation, service.to_owned())));
        }
        all
    }

    fn failover(&self) -> Duration {
        let least = self.capabilities.failure_timeout.unwrap_or(FAILOVER.0);
        let measured = self.failover.unwrap_or_default().min(FAILOVER.1);
        self.stated_failover.unwrap_or(measured).max(least)
    }

    /// The sequence that provokes a situation, without a fault at a point.
    ///
    /// # Errors
    /// If this cluster cannot be in that situation.
    pub(crate) fn provoke(
        &self,
        situation: &Situation,
        service: &str,
        rng: &mut Rng,
    ) -> Result<Vec<Injection>, String> {
        let nodes = self.shuffled(service, rng);
        self.draw(self.provocation(situation, &nodes, false), &nodes, rng)
    }

    /// The sequence of one fault with its default arguments at a service; `None` if that is impossible, or
    /// if a server need not survive it.
    pub(crate) fn single_fault(
        &self,
        kind: &str,
        service: &str,
        lasts: Duration,
        rng: &mut Rng,
    ) -> Option<Vec<Injection>> {
        let mut nodes = self.nodes.clone();
        nodes.retain(|node| self.service_of(*node) == service && !self.spared.contains(node));
        let is_harmful = self.servers.contains(service) && nemesis::find(kind)?.may_crash_nodes();
        if nodes.is_empty() || is_harmful || !self.allows(kind) {
            return None;
        }
        let mut step = self.step(kind, FIRST, lasts).after_ops(FEW_OPS);
        // Any other replica would restore what one has not synced.
        if kind == PointAction::PowerFailure.kind() && self.overlaps {
            step = step.with("nodes", names(&nodes)).after_ops(CLUSTER_OPS);
        }
        self.draw(vec![step], &nodes, rng).ok()
    }

    /// The sequence of an experiment.
    ///
    /// # Errors
    /// If its faults cannot be injected here.
    pub(crate) fn experiment(
        &self,
        experiment: &Experiment,
        chain: &ChainContext,
        rng: &mut Rng,
    ) -> Result<Vec<Injection>, String> {
        let Experiment { site, is_brief, .. } = experiment;
        let order = if *is_brief { chain.seed } else { rng.bits() };
        let nodes = self.shuffled(&site.service, &mut Rng::new(order));
        let point = site.point.distinct_from(&chain.points).to_string();
        let ops = if nodes.len() == 1 || *is_brief { FEW_OPS } else { CLUSTER_OPS };
        let mut steps = match &site.situation {
            Situation::FirstStart(process) => {
                let fault = self.fault(experiment, rng).with("point", point);
                let fault = fault.with("first-start", &**process).with("reached-by", names(&nodes));
                let again = self.after_first_start().after(POINT, "ready");
                return self.draw(vec![fault, again.after_ops(FIRST_START_OPS)], &nodes, rng);
            }
            _ => self.until_fault(experiment, &nodes, chain, rng),
        };
        steps.extend(self.follow_ups(experiment, &nodes, chain, ops));
        if site.situation != Situation::Schedule {
            let root = steps.remove(0).after_ops(ops);
            steps.insert(0, root);
        }
        self.draw(steps, &nodes, rng)
    }

    /// The steps that provoke the point of an experiment, and its fault.
    fn until_fault(
        &self,
        experiment: &Experiment,
        nodes: &[NodeId],
        chain: &ChainContext,
        rng: &mut Rng,
    ) -> Vec<FaultRequest> {
        let Experiment { site, reach, action, is_brief, .. } = experiment;
        let name = |point: &Point| point.distinct_from(&chain.points).to_string();
        let mut fault = self.fault(experiment, rng).with("point", name(&site.point));
        let subject = names(&nodes[..1]);
        let mut steps = match &site.situation {
            Situation::Recovery(action, point) => {
                let site = Site { point: point.clone(), ..site.clone() };
                let crash = self.fault(&Experiment::new(site, Reach::default(), *action), rng);
                let crash = crash.with("label", FIRST).with("point", name(point));
                vec![crash.with("reached-by", subject.clone()).time("armed-for", ARMED.0)]
            }
            // A kill at any time would leave other unsynced writes in each repetition.
            Situation::Restart if nodes.len() == 1 && action.is_power_failure() => {
                vec![self.step(action.kind(), FIRST, NO_OUTAGE).with("nodes", subject.clone())]
            }
            Situation::Restart if *is_brief && experiment.turn == 0 => {
                vec![self.outage(FIRST, SHORT_OUTAGE).with("nodes", subject.clone())]
            }
            situation => self.provocation(situation, nodes, action.is_crash() && !is_brief),
        };
        let mut opened = None;
        if let Some(opened_by) = &site.opened_by {
            let open = FaultRequest::new("stall", OPEN, Duration::from_millis(1));
            let open = open.with("point", name(opened_by));
            let later = std::mem::replace(&mut fault, open).after(OPEN, "injected");
            opened = Some(later.with("reached-by", "source").time("armed-for", ARMED.0));
        }
        let armed = fault.time("armed-for", armed_for(experiment));
        let label = if opened.is_some() { OPEN } else { POINT };
        match (&site.situation, site.role) {
            (Situation::Load, Role::Follower) if *is_brief => {
                steps.push(armed.with("reached-by", subject));
            }
            (Situation::Load | Situation::Schedule, role) => {
                steps.push(armed.with("reached-by", watched(role, nodes)));
            }
            // Otherwise the load would reach the point before the action does.
            (Situation::Action(_), _) if reach.is_frequent && opened.is_none() => {
                steps.push(armed.after(FIRST, "injected"));
            }
            (Situation::Action(_), _) => {
                steps = steps.into_iter().map(|action| action.after(label, "armed")).collect();
                steps.insert(0, armed.with("reached-by", names(nodes)));
            }
            (Situation::Failover, _) => {
                steps.push(armed.after(FIRST, "injected").with("reached-by", "others"));
            }
            (_, Role::Starting) => steps.push(armed.after(FIRST, "injected")),
            (_, _) => steps.push(armed.after(FIRST, "healed").with("reached-by", "others")),
        }
        steps.extend(opened);
        steps
    }

    /// The nodes of a service in random order: the first one is the one that restarts.
    fn shuffled(&self, service: &str, rng: &mut Rng) -> Vec<NodeId> {
        let mut nodes = self.nodes_of(service);
        rng.shuffle(&mut nodes);
        nodes
    }

    fn outage(&self, label: &str, lasts: Duration) -> FaultRequest {
        self.step(self.outage.unwrap_or("kill"), label, lasts)
    }

    fn step(&self, kind: &str, label: &str, lasts: Duration) -> FaultRequest {
        let step = FaultRequest::new(kind, label, lasts);
        // The clients of a single node would only wait for their timeouts.
        let is_noticed = self.nodes.len() == 1 && kind == PointAction::PowerFailure.kind();
        if is_noticed { step.with("silent", false) } else { step }
    }

    /// With `changes_quorum`, the nodes that are away return when the follow-ups need them.
    fn provocation(
        &self,
        situation: &Situation,
        nodes: &[NodeId],
        changes_quorum: bool,
    ) -> Vec<FaultRequest> {
        let subject = names(&nodes[..nodes.len().min(1)]);
        let first = |lasts| self.outage(FIRST, lasts).with("nodes", subject.clone());
        let lag = self.capabilities.failure_timeout.map_or(LAG, |known| known.min(LAG));
        let others = self.outage(OTHERS, SHORT_OUTAGE).after(FIRST, "injected");
        let instead = nodes.first().map(ToString::to_string).unwrap_or_default();
        match situation {
            Situation::Load
            | Situation::Schedule
            | Situation::Recovery(..)
            | Situation::FirstStart(_) => Vec::new(),
            Situation::Action(name) => {
                let action = self.capabilities.actions.iter().find(|action| action.name == *name);
                let lasts = action.map_or(SERVICE, |action| action.lasts.min(LAG));
                vec![FaultRequest::new("action", FIRST, lasts).with("name", name.as_str())]
            }
            Situation::Failover => {
                let leader = self.outage(FIRST, self.failover() * 2).with("nodes", "primaries");
                vec![leader.with("primary", Value::Int(1)).with("without-leader", instead)]
            }
            Situation::Restart if nodes.len() == 1 => vec![first(NO_OUTAGE)],
            Situation::Restart => vec![first(lag)],
            Situation::CatchUp => {
                let follower =
                    first(SHORT_OUTAGE).with("nodes", "follower").with("without-leader", instead);
                let others = others.with("nodes", "others").time("delay", lag * 2);
                vec![follower.until(OTHERS, "ready"), others]
            }
            Situation::QuorumChange => {
                // The first node may have been the leader.
                let away = others
                    .with("nodes", names(&nodes[1..=minority(nodes)]))
                    .time("delay", self.failover() + lag / 2);
                let away = match changes_quorum {
                    true => away.until(QUORUM, "injected"),
                    false => away.until(FIRST, "ready").time("for", SERVICE),
                };
                vec![first(SERVICE).until(OTHERS, "injected"), away]
            }
        }
    }

    /// What reveals the damage, after `ops` operations. A second restart shows what the first one
    /// seemed to repair, or what the memory of a node hides after a failed call. A power failure also
    /// shows what a recovery has not synced.
    fn follow_ups(
        &self,
        experiment: &Experiment,
        nodes: &[NodeId],
        chain: &ChainContext,
        ops: i64,
    ) -> Vec<FaultRequest> {
        let Experiment { site, action, is_brief, .. } = experiment;
        let is_needless = match nodes.len() {
            // The next experiment restarts the node.
            1 => action.is_power_failure() || self.stateless.contains(&site.service),
            _ => *is_brief,
        };
        if is_needless || self.outage.is_none() || !(action.is_crash() || action.is_failed_call()) {
            return Vec::new();
        }
        let lasts = if nodes.len() == 1 { NO_OUTAGE } else { SHORT_OUTAGE };
        let loses_power = chain.has_disk
            && self.actions.contains(&PointAction::PowerFailure)
            && !self.stateless.contains(&site.service);
        let again = match loses_power {
            true => self.step(PointAction::PowerFailure.kind(), AGAIN, lasts),
            false => self.outage(AGAIN, lasts),
        };
        // The next write to a dropped page, or the next compaction, would repair it.
        let is_transient =
            *action == PointAction::FailedFsync && !experiment.turn.is_multiple_of(2);
        let commit = self.commit.as_ref().filter(|_| loses_power);
        if action.is_failed_call() && !(is_transient && commit.is_some()) {
            return vec![again.after(POINT, "ready").after_ops(ops * 2)];
        }
        if let Some(Site { point, .. }) = commit {
            // The most writes are unsynced there.
            let point = point.distinct_from(&chain.points).to_string();
            let again = again.with("point", point).time("armed-for", ARMED.0 * 2);
            // The next commit would repeat the sync that the kill has prevented.
            let is_urgent = (&site.situation, site.point.call())
                == (&Situation::Load, CallKind::Fsync)
                && experiment.turn.is_multiple_of(2);
            return vec![match is_urgent {
                true => again.after(POINT, "injected"),
                false if is_transient => again.after(POINT, "injected").after_ops(1),
                false => again.after(POINT, "ready").after_ops(ops),
            }];
        }
        let again = again.after(POINT, "ready").after_ops(ops);
        let quorum = self.outage(QUORUM, SERVICE).with("nodes", "outside-quorum");
        if !self.has_quorums(&site.service) {
            let one_by_one = quorum.after(AGAIN, "ready").time("for", self.failover() + SERVICE);
            let is_possible = nodes.len() >= 3 && site.situation != Situation::Schedule;
            return [again].into_iter().chain(is_possible.then_some(one_by_one)).collect();
        }
        let quorum = quorum.after(POINT, "injected").until(POINT, "ready");
        match site.situation {
            // Those that know what the node was sent before its crash.
            Situation::QuorumChange => {
                vec![quorum.with("nodes", names(&nodes[nodes.len() - minority(nodes)..])), again]
            }
            _ => vec![quorum, again],
        }
    }

    /// Draws the steps, which affect only `nodes` unless they are actions.
    fn draw(
        &self,
        steps: Vec<FaultRequest>,
        nodes: &[NodeId],
        rng: &mut Rng,
    ) -> Result<Vec<Injection>, String> {
        let (all, capabilities) = (&self.nodes, &self.capabilities);
        let context = DrawContext { nodes: all, capabilities, load: ANY_LOAD };
        let outside: Vec<NodeId> = all.iter().copied().filter(|n| !nodes.contains(n)).collect();
        let mut sequence = Vec::new();
        for FaultRequest(request) in steps {
            let spared = if request.kind == "action" { &self.spared } else { &outside };
            let drawn = nemesis::draw(&request.sparing(spared), &context, rng);
            sequence.extend(drawn.map_err(|error| error.to_string())?);
        }
        Ok(sequence)
    }
}

/// The most nodes that a majority can do without.
fn minority(nodes: &[NodeId]) -> usize {
    nodes.len().saturating_sub(1) / 2
}

/// The selector of the nodes in a role.
fn watched(role: Role, nodes: &[NodeId]) -> Value {
    match role {
        Role::Leader => "primaries".into(),
        Role::Follower => "followers".into(),
        Role::Starting | Role::Peer | Role::Any => names(nodes),
    }
}

/// How long an experiment waits for its point.
fn armed_for(experiment: &Experiment) -> Duration {
    let Experiment { site, reach, nth, .. } = experiment;
    match site.situation {
        Situation::Schedule => reach.wait,
        Situation::Load => (reach.wait * 2 * (*nth).min(8) as u32).clamp(ARMED.0, ARMED.1 / 2),
        _ => (reach.wait * 3 + ARMED.0).min(ARMED.1),
    }
}
