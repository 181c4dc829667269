//! [`Outage`]: the only fault of a run, and the plan of that run.

use std::collections::BTreeMap;
use std::time::Duration;

use danso_engine::nemesis::{self, DrawContext, Request};
use danso_judge::plan::closing::given_bound;
use danso_record::hunt::OutageTarget;
use danso_record::planned::required_availability;
use danso_runner::common::error::usage;
use danso_runner::shrink::deadline::{SAGA_RECOVERY, saga_recovery};
use danso_vocab::plan::{IdleTime, Rules};
use danso_vocab::{Injection, NodeId, Plan, Rng, Schedule, Value};

use super::{Clients, DEFAULT_RATE, FixedSettings, HuntedSystem};

/// A partition comes first: it restarts nothing, and the timers of all nodes keep running.
const KINDS: [&str; 3] = ["partition", "pause", "kill"];
/// The bounds of the lengths, unless `[schedule]` has others. The first pass has shorter faults anyway.
const SHORTEST: Duration = Duration::from_secs(2);
const LONGEST: Duration = Duration::from_secs(60);
/// With `skip-idle`, they last up to this part of the deadline.
const DEADLINE_DIVISOR: u64 = 3;
/// The load before an outage, and after it.
const LOAD_BEFORE: Duration = Duration::from_secs(2);
const LOAD_AFTER: Duration = Duration::from_secs(3);
/// The most that is added to the former for a first election.
const MAX_ELECTION: Duration = Duration::from_secs(10);
/// A light load has this part of the usual rate, but at least this many operations a second.
const RATE_DIVISOR: u32 = 10;
const LEAST_RATE: u32 = 20;
/// A load into which every outage fits.
const ANY_LOAD: Duration = Rules::MAX_DEADLINE;

/// See the [module](self).
#[derive(Clone, Debug)]
pub(crate) struct Outage {
    pub(crate) target: OutageTarget,
    pub(crate) injection: Injection,
    /// The load of its run.
    pub(crate) load: Duration,
    /// How long that run may wait for the system after the load.
    pub(crate) deadline: Duration,
}

impl HuntedSystem {
    /// All outages that the first test allows. Those of one node of each role come first, and those
    /// of one target follow each other by length.
    ///
    /// # Errors
    /// If no plan can be drawn.
    pub(crate) fn outages(&self) -> anyhow::Result<Vec<Outage>> {
        if self.is_shared() || self.has_custom_faults(0) {
            return Ok(Vec::new());
        }
        let mut plan = self.default_load(&Rng::new(0))?;
        // That share is meant for a load of which faults take only a part.
        if required_availability(&plan).is_some_and(|share| share < 1.0) {
            return Ok(Vec::new());
        }
        let load_after = if needs_usual_load(&plan) { plan.load.time } else { LOAD_AFTER };
        plan.load.time = ANY_LOAD;
        let deadline = usual_deadline(&plan);
        let longest = match plan.rules.idle_time {
            IdleTime::Avoided => LONGEST,
            IdleTime::Skipped | IdleTime::Awaited => {
                LONGEST.max(Duration::from_secs(deadline.as_secs() / DEADLINE_DIVISOR))
            }
        };
        let lengths = self.outage_lengths(longest)?;
        let mut outages = Vec::new();
        for target in self.outage_targets()? {
            for length in &lengths {
                let drawn = self.draw_outage(&target, *length)?;
                // `[schedule]` may move it into a storm, or leave it out.
                for injection in self.with_faults(0, plan.clone(), drawn)?.schedule.injections {
                    outages.push(Outage {
                        target: target.clone(),
                        load: injection.start.earliest().since_start() + *length + load_after,
                        // A retry that backs off exponentially may come that much later.
                        deadline: deadline + *length * 2,
                        injection,
                    });
                }
            }
        }
        Ok(outages)
    }

    /// The plan of a run with this outage and a light load.
    ///
    /// # Errors
    /// If it cannot be drawn.
    pub(crate) fn plan_outage(&self, outage: &Outage, rng: &Rng) -> anyhow::Result<Plan> {
        let mut plan = self.default_load(rng)?;
        let usual = plan.load.rate.unwrap_or(DEFAULT_RATE);
        let is_light = self.free_rate && !needs_usual_load(&plan);
        let light = (usual / RATE_DIVISOR).max(LEAST_RATE).min(usual);
        plan.load.rate = Some(if is_light { light } else { usual });
        plan.load.time = outage.load;
        plan.schedule = Schedule::new(vec![outage.injection.clone()]);
        extend_deadline(&mut plan, outage);
        Ok(plan)
    }

    fn default_load(&self, rng: &Rng) -> anyhow::Result<Plan> {
        self.draw_load(0, FixedSettings { size: Some(0), values: Some(0) }, Clients::Usual, rng)
    }

    /// Zero if neither the test nor its target states one.
    fn stated_failover(&self) -> anyhow::Result<Duration> {
        let known = self.modes[0].sizes[0].capabilities.failure_timeout;
        Ok(self.spec(0).style()?.failover.or(known).unwrap_or_default())
    }

    /// They begin above the failover, and double.
    fn outage_lengths(&self, longest: Duration) -> anyhow::Result<Vec<Duration>> {
        let (style, failover) = (self.spec(0).style()?, self.stated_failover()?);
        let above_failover = Duration::from_secs((failover * 5 / 4).as_secs() + 1).max(SHORTEST);
        let (first, mut last) = match style.lasts {
            Some((least, most)) => (above_failover.max(least), longest.max(least).min(most)),
            None => (above_failover, longest.max(above_failover)),
        };
        if let Some(phases) = style.phases {
            last = last.min(phases.storm);
        }
        let doubled = std::iter::successors(Some(first), |length| Some(*length * 2));
        let is_distinct = |length: &Duration| *length * 5 / 4 < last;
        Ok(doubled.take_while(is_distinct).chain([last]).collect())
    }

    fn outage_targets(&self) -> anyhow::Result<Vec<OutageTarget>> {
        let weights = self.spec(0).style()?.weights;
        let size = &self.modes[0].sizes[0];
        let mut roles = size.capabilities.roles.names();
        roles.extend(roles.is_empty().then_some(""));
        let is_allowed = |kind: &&str| {
            size.kinds.iter().any(|known| known == kind) && weights.get(*kind) != Some(&0)
        };
        let mut targets = Vec::new();
        for (all_nodes, least_nodes) in [(false, 1), (true, 2)] {
            for kind in KINDS.into_iter().filter(is_allowed) {
                let roles = roles.iter().filter(|it| self.unspared_nodes(it).len() >= least_nodes);
                targets.extend(roles.map(|role| OutageTarget {
                    kind: kind.to_owned(),
                    role: (*role).to_owned(),
                    all_nodes,
                }));
            }
        }
        Ok(targets)
    }

    /// Those of a role; it is empty if the test has no roles.
    fn unspared_nodes(&self, role: &str) -> Vec<NodeId> {
        let size = &self.modes[0].sizes[0];
        let mut nodes = NodeId::all(size.nodes);
        nodes.retain(|node| {
            size.capabilities.roles.of(*node).unwrap_or_default() == role
                && !size.spared.contains(node)
        });
        nodes
    }

    fn draw_outage(
        &self,
        target: &OutageTarget,
        length: Duration,
    ) -> anyhow::Result<Vec<Injection>> {
        let size = &self.modes[0].sizes[0];
        let (all, own) = (NodeId::all(size.nodes), self.unspared_nodes(&target.role));
        // Nodes may be ready before they have a leader, and only what has worked is tried again later.
        let start = LOAD_BEFORE + (self.stated_failover()? * 2).min(MAX_ELECTION);
        let mut args =
            BTreeMap::from([("at".to_owned(), time(start)), ("for".to_owned(), time(length))]);
        let mut spared = size.spared.clone();
        if target.all_nodes || own.len() == 1 {
            let names = own.iter().map(|node| node.to_string().into());
            args.insert("nodes".to_owned(), Value::List(names.collect()));
        } else {
            args.insert("nodes".to_owned(), "primaries".into());
            args.insert("primary".to_owned(), Value::Int(1));
            args.insert("without-leader".to_owned(), own[0].to_string().into());
            spared = all.iter().copied().filter(|node| !own.contains(node)).collect();
        }
        let request = Request { kind: target.kind.clone(), args }.sparing(&spared);
        let context = DrawContext { nodes: &all, capabilities: &size.capabilities, load: ANY_LOAD };
        nemesis::draw(&request, &context, &mut Rng::new(0)).map_err(usage)
    }
}

fn time(time: Duration) -> Value {
    format!("{}ms", time.as_millis()).into()
}

/// Whether a light load would have fewer operations than the test requires.
fn needs_usual_load(plan: &Plan) -> bool {
    plan.expect.min_ops > 1
}

/// The longest time that a test gives its system after healing.
fn usual_deadline(plan: &Plan) -> Duration {
    let deadline = plan.rules.deadline;
    let bound = given_bound(plan).map(|(_, time)| time);
    bound.into_iter().chain(saga_recovery(plan)).fold(deadline, Duration::max)
}

/// Gives a plan the deadline of its outage, also in place of a fixed bound on late effects.
fn extend_deadline(plan: &mut Plan, outage: &Outage) {
    if let Some(recovery) = saga_recovery(plan) {
        let extended = recovery + outage.injection.lasts * 2;
        plan.workload.params.insert(SAGA_RECOVERY.to_owned(), time(extended));
    }
    if let Some((bound, _)) = given_bound(plan) {
        plan.workload.params.remove(bound);
    }
    plan.rules.deadline = outage.deadline.min(Rules::MAX_DEADLINE);
}
