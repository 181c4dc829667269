//! [`Sequencer`]: the injections of an experiment. They provoke the point, begin a fault at it, and
//! after a crash reveal the damage: the node becomes part of the only quorum, and is restarted again.
//! They wait for events rather than for times, so they work at any speed of the machine.

use std::collections::BTreeMap;
use std::time::Duration;

use danso_engine::nemesis::{self, DrawContext, NEMESES, Request, Style};
use danso_engine::target::capabilities::Capabilities;
use danso_sandbox::network::{self, Choice};
use danso_vocab::point::{CallKind, Point};
use danso_vocab::{Injection, NodeId, Plan, Rng, Value};

use crate::common::error::usage;
use crate::hunt::site::{Experiment, PointAction, Role, Site, Situation};
use crate::plan::parts::Parts;
use crate::plan::spec::{Faults, Spec};

/// The part of the label of the fault at the point.
pub(super) const POINT: &str = "point";
/// The labels of the injections that provoke it: of the first one, and of those of other nodes.
const FIRST: &str = "first";
const OTHERS: &str = "others";
/// The label of the stall that waits for a file to be created.
const OPEN: &str = "open";
/// The labels of the follow-ups of a crash.
const QUORUM: &str = "quorum";
const AGAIN: &str = "again";

/// How long a node is down if nothing has to happen meanwhile.
const SHORT_OUTAGE: Duration = Duration::from_millis(200);
/// How long a quorum serves before it changes.
const SERVICE: Duration = Duration::from_millis(700);
/// How long the others acknowledge operations that a node misses.
const LAG: Duration = Duration::from_millis(1_500);
/// The bounds of the time to replace a leader, where it is measured.
const FAILOVER: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(6));
/// The bounds of a stall. It must outlast the failover, and the leases that began before it.
const STALL: (Duration, Duration) = (Duration::from_millis(1_500), Duration::from_secs(12));
/// How long a call is held before a crash. The other threads need a moment to acknowledge, but many
/// systems also have a thread that saves their state every 100 ms or so.
const HOLDS_MS: [u64; 8] = [10, 15, 20, 20, 30, 30, 60, 200];
/// The bounds of the wait for a point.
const ARMED: (Duration, Duration) = (Duration::from_secs(2), Duration::from_secs(20));
/// A load into which every injection fits.
const ANY_LOAD: Duration = Duration::from_secs(3_600);

/// One injection of a sequence.
struct Step(Request);

impl Step {
    fn new(kind: &str, label: &str, lasts: Duration) -> Step {
        let step = Step(Request { kind: kind.to_owned(), args: BTreeMap::new() });
        step.with("label", label).time("for", lasts).with("at", "0s").with("effect", "optional")
    }

    fn with(mut self, name: &str, value: impl Into<Value>) -> Step {
        self.0.args.insert(name.to_owned(), value.into());
        self
    }

    fn time(self, name: &str, time: Duration) -> Step {
        self.with(name, format!("{}ms", time.as_millis()))
    }

    fn after(self, label: &str, when: &str) -> Step {
        self.with("after", label).with("when", when)
    }

    fn until(self, label: &str, when: &str) -> Step {
        self.with("until", label).with("until-when", when)
    }
}

fn names(nodes: &[NodeId]) -> Value {
    Value::List(nodes.iter().map(|node| node.to_string().into()).collect())
}

/// Makes sequences for one cluster, within what its test allows.
pub(super) struct Sequencer {
    capabilities: Capabilities,
    nodes: Vec<NodeId>,
    spared: Vec<NodeId>,
    /// The actions that the test allows at a point.
    pub(super) actions: Vec<PointAction>,
    /// The kind of fault by which nodes are ended, if the test allows one.
    outage: Option<&'static str>,
    /// Whether the test allows any faults at the same time.
    pub(super) overlaps: bool,
    /// The time to replace a leader, if the user states it or it has been measured.
    pub(super) failover: Option<Duration>,
    /// The timeout of operations.
    timeout: Duration,
}

/// The actions that go with the kinds of faults that a test allows. A stall is a pause of one thread,
/// and a failed call is a disk error.
pub(super) fn allowed_actions(spec: &Spec, kinds: &[String]) -> Vec<PointAction> {
    let has = |names: &[&str]| kinds.iter().any(|kind| names.contains(&kind.as_str()));
    let allows = |action: &PointAction| match action {
        PointAction::Stall => has(&["stall", "pause", "disk-slow"]),
        PointAction::FailCall => {
            has(&["fail-call", "disk-error"]) || spec.faults == Faults::Auto && has(&["kill"])
        }
        action => has(&[action.kind()]),
    };
    PointAction::ALL.into_iter().filter(allows).collect()
}

impl Sequencer {
    /// For the cluster of `plan`, which was drawn from `spec` and tolerates `kinds`.
    ///
    /// # Errors
    /// If the plan or the settings of schedules are invalid.
    pub(super) fn new(plan: &Plan, spec: &Spec, kinds: &[String]) -> anyhow::Result<Sequencer> {
        let choice: Choice = plan.network.parse().map_err(usage)?;
        let backend = network::choose(choice).map_err(usage)?;
        let capabilities = Capabilities::for_target(backend, &Parts::new(plan)?.target);
        let known: Vec<_> = NEMESES.iter().map(|nemesis| nemesis.kind()).collect();
        let style = Style::parse(&spec.schedule, &known).map_err(usage)?;
        let nodes = NodeId::all(plan.target.nodes());
        let context = DrawContext { nodes: &nodes, capabilities: &capabilities, load: ANY_LOAD };
        let spared = nemesis::spared_by(&style, &context).map_err(usage)?;
        let mut kinds = kinds.to_vec();
        kinds.retain(|kind| style.weights.get(kind) != Some(&0));
        let is_allowed = |kind: &&str| kinds.iter().any(|known| known == kind);
        Ok(Sequencer {
            actions: allowed_actions(spec, &kinds),
            outage: ["kill", "power-failure", "stop"].into_iter().find(is_allowed),
            overlaps: !style.keep_quorum
                && style.at_once.is_none_or(|most| most >= 3)
                && style.exclusive.is_empty(),
            failover: style.failover,
            timeout: plan.load.timeout,
            capabilities,
            nodes,
            spared,
        })
    }

    /// The service of a node; empty if the test has no roles.
    pub(super) fn service_of(&self, node: NodeId) -> &str {
        self.capabilities.roles.of(node).unwrap_or_default()
    }

    /// The nodes of a service that faults may affect.
    pub(super) fn nodes_of(&self, service: &str) -> Vec<NodeId> {
        let nodes = self.nodes.iter().copied().filter(|node| !self.spared.contains(node));
        nodes.filter(|node| self.service_of(*node) == service).collect()
    }

    /// Makes the faults of another schedule spare what this test spares.
    pub(super) fn spare(&self, injections: &mut Vec<Injection>) {
        nemesis::spare(injections, &self.spared);
        nemesis::drop_orphans(injections);
    }

    /// Whether a majority of a service can be chosen at will.
    fn has_quorums(&self, service: &str) -> bool {
        let is_spared = self.spared.iter().any(|node| self.service_of(*node) == service);
        self.overlaps && !is_spared && self.nodes_of(service).len() >= 3
    }

    /// The situations that can be provoked, each with the service that it affects.
    pub(super) fn situations(&self) -> Vec<(Situation, String)> {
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
        self.failover.unwrap_or_default().min(FAILOVER.1).max(least)
    }

    /// The sequence that provokes a situation, without a fault at a point.
    ///
    /// # Errors
    /// If this cluster cannot be in that situation.
    pub(super) fn provoke(
        &self,
        situation: &Situation,
        service: &str,
        rng: &mut Rng,
    ) -> Result<Vec<Injection>, String> {
        let nodes = self.shuffled(service, rng);
        self.draw(self.provocation(situation, &nodes, false), &nodes, rng)
    }

    /// The sequence of an experiment. `points` are all that this cluster is known to reach.
    ///
    /// # Errors
    /// If its faults cannot be injected here.
    pub(super) fn experiment(
        &self,
        experiment: &Experiment,
        points: &[Point],
        rng: &mut Rng,
    ) -> Result<Vec<Injection>, String> {
        let Experiment { site, reach, action, .. } = experiment;
        let nodes = self.shuffled(&site.service, rng);
        let name = |point: &Point| point.distinct_from(points).to_string();
        let mut fault = self.fault(experiment, rng).with("point", name(&site.point));
        let has_follow_ups = action.is_crash() && self.outage.is_some();
        let changes_quorum = has_follow_ups && site.situation == Situation::QuorumChange;
        let mut steps = self.provocation(&site.situation, &nodes, changes_quorum);
        let mut opened = None;
        if let Some(opened_by) = &site.opened_by {
            let open = Step::new("stall", OPEN, Duration::from_millis(1));
            let open = open.with("point", name(opened_by));
            let later = std::mem::replace(&mut fault, open).after(OPEN, "injected");
            opened = Some(later.with("reached-by", "source").time("armed-for", ARMED.0));
        }
        let armed = fault.time("armed-for", armed_for(experiment));
        let label = if opened.is_some() { OPEN } else { POINT };
        match (&site.situation, site.role) {
            (Situation::Load | Situation::Schedule, role) => {
                steps.push(armed.with("reached-by", watched(role, &nodes)));
            }
            // Otherwise the load would reach the point before the action does.
            (Situation::Action(_), _) if reach.is_frequent && opened.is_none() => {
                steps.push(armed.after(FIRST, "injected"));
            }
            (Situation::Action(_), _) => {
                steps = steps.into_iter().map(|action| action.after(label, "armed")).collect();
                steps.insert(0, armed.with("reached-by", names(&nodes)));
            }
            (Situation::Failover, _) => {
                steps.push(armed.after(FIRST, "injected").with("reached-by", "others"));
            }
            (_, Role::Starting) => steps.push(armed.after(FIRST, "injected")),
            (_, _) => steps.push(armed.after(FIRST, "healed").with("reached-by", "others")),
        }
        steps.extend(opened);
        if has_follow_ups
            && nodes.len() == 1
            && reach.is_frequent
            && site.situation == Situation::Load
        {
            // What such a crash loses is a matter of chance, so the second restart is another one.
            let again =
                self.fault(experiment, rng).with("point", name(&site.point)).with("label", AGAIN);
            steps.push(
                again.after(POINT, "ready").time("delay", SERVICE).time("armed-for", ARMED.0),
            );
        } else if has_follow_ups {
            steps.extend(self.follow_ups(site, &nodes));
        }
        self.draw(steps, &nodes, rng)
    }

    /// The nodes of a service in random order: the first one is the one that restarts.
    fn shuffled(&self, service: &str, rng: &mut Rng) -> Vec<NodeId> {
        let mut nodes = self.nodes_of(service);
        rng.shuffle(&mut nodes);
        nodes
    }

    fn outage(&self, label: &str, lasts: Duration) -> Step {
        Step::new(self.outage.unwrap_or("kill"), label, lasts)
    }

    /// With `changes_quorum`, the nodes that are away return when the follow-ups need them.
    fn provocation(
        &self,
        situation: &Situation,
        nodes: &[NodeId],
        changes_quorum: bool,
    ) -> Vec<Step> {
        let subject = names(&nodes[..nodes.len().min(1)]);
        let first = |lasts| self.outage(FIRST, lasts).with("nodes", subject.clone());
        let lag = self.capabilities.failure_timeout.map_or(LAG, |known| known.min(LAG));
        let others = self.outage(OTHERS, SHORT_OUTAGE).after(FIRST, "injected");
        let instead = nodes.first().map(ToString::to_string).unwrap_or_default();
        match situation {
            Situation::Load | Situation::Schedule => Vec::new(),
            Situation::Action(name) => {
                let action = self.capabilities.actions.iter().find(|action| action.name == *name);
                let lasts = action.map_or(SERVICE, |action| action.lasts.min(LAG));
                vec![Step::new("action", FIRST, lasts).with("name", name.as_str())]
            }
            Situation::Failover => {
                let leader = self.outage(FIRST, self.failover() * 2).with("nodes", "primaries");
                vec![leader.with("primary", Value::Int(1)).with("without-leader", instead)]
            }
            Situation::Restart if nodes.len() == 1 => vec![first(SHORT_OUTAGE)],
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

    /// The fault of an experiment, without its point.
    fn fault(&self, experiment: &Experiment, rng: &mut Rng) -> Step {
        let Experiment { site, action, nth, .. } = experiment;
        let step = |lasts| Step::new(action.kind(), POINT, lasts).with("nth", nth.cast_signed());
        let hold = Duration::from_millis(rng.pick(&HOLDS_MS).copied().unwrap_or_default());
        match action {
            PointAction::HoldThenKill => step(SHORT_OUTAGE).time("hold", hold),
            PointAction::PowerFailure if rng.chance(2, 3) => step(SHORT_OUTAGE).time("hold", hold),
            PointAction::Kill | PointAction::PowerFailure => step(SHORT_OUTAGE),
            PointAction::Stall => {
                let timeout = self.capabilities.failure_timeout.unwrap_or(self.timeout);
                step((self.failover().max(timeout) * 4).clamp(STALL.0, STALL.1))
            }
            PointAction::FailCall => {
                let allocates = matches!(
                    site.point.call(),
                    CallKind::Create | CallKind::Write | CallKind::Mkdir | CallKind::Fallocate
                );
                let errno = if allocates && rng.chance(1, 2) { "ENOSPC" } else { "EIO" };
                step(LAG).with("errno", errno)
            }
        }
    }

    /// What follows a crash. The second restart shows what the first one seemed to repair.
    fn follow_ups(&self, site: &Site, nodes: &[NodeId]) -> Vec<Step> {
        let again = self.outage(AGAIN, SHORT_OUTAGE).after(POINT, "ready").time("delay", SERVICE);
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
        steps: Vec<Step>,
        nodes: &[NodeId],
        rng: &mut Rng,
    ) -> Result<Vec<Injection>, String> {
        let (all, capabilities) = (&self.nodes, &self.capabilities);
        let context = DrawContext { nodes: all, capabilities, load: ANY_LOAD };
        let outside: Vec<NodeId> = all.iter().copied().filter(|n| !nodes.contains(n)).collect();
        let mut sequence = Vec::new();
        for Step(request) in steps {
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
