//! [`PlanSearch`]: proposes the plans of runs. With guidance, schedules are drawn such that they
//! combine faults that were seldom combined. The more runs there were, the more schedules are
//! derived from one that showed new coverage: at first nearly every run does.
//! Every second run of a system that danso does not know well loses its leader for long.
//! The [`Scheduler`] divides the time among these runs and those of the other strategies.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use danso_engine::nemesis;
use danso_vocab::stored::RunOptions;
use danso_vocab::{Injection, Plan, Rng, Schedule, point};

use super::corpus::Corpus;
use super::coverage::Coverage;
use super::mutate::{MutationInput, mutate};
use super::novelty::Novelty;
use super::points::{CallSearch, Enumeration, Observation, Purpose, replicas};
use super::scheduler::{Offer, Scheduler, Strategy};
use super::system::HuntedSystem;

/// How many schedules are drawn for one that is used.
const CANDIDATES: u32 = 8;
/// After this many runs two of three schedules are derived from earlier ones, before that fewer.
const WARM_UP_RUNS: u32 = 40;
/// The relevance of crash points: in bundled targets, whose few points are soon tried; and on a single
/// node that can lose power, where most of what can go wrong depends on a point.
const BUNDLED_RELEVANCE: f64 = 1.0 / 12.0;
const STORAGE_RELEVANCE: f64 = 3.0;
/// The load of the run without faults.
const CALM_LOAD: Duration = Duration::from_secs(3);

/// The source of the plans of a hunt.
pub(super) struct PlanSearch {
    pub(super) system: HuntedSystem,
    pub(super) corpus: Corpus,
    pub(super) enumeration: Enumeration,
    pub(super) calls: CallSearch,
    novelty: Novelty,
    guided: bool,
    rng: Rng,
    /// The number of the next run, counted from the first one of the corpus.
    next: u32,
    proposed: usize,
    /// The number of times that a strategy was asked for a run.
    asked: u32,
    pub(super) scheduler: Scheduler,
    /// The times that the cluster took to serve again after faults, in order of length.
    recoveries: Vec<Duration>,
    /// For each test the anomalies that it has shown, each with the number of runs that showed it
    /// without a fault at a point.
    anomalies: BTreeMap<String, BTreeMap<String, u32>>,
    /// The modes whose first anomaly may have ended a run before others could show.
    cut_short: Vec<usize>,
}

/// The plan of a run.
pub(super) struct Proposal {
    pub(super) plan: Plan,
    /// Whether the history can be checked during the run.
    pub(super) live: bool,
    pub(super) purpose: Purpose,
}

impl PlanSearch {
    pub(super) fn new(
        system: HuntedSystem,
        mut corpus: Corpus,
        guided: bool,
        seed: u64,
    ) -> PlanSearch {
        corpus.crash_points.begin_hunt();
        let next = corpus.runs;
        let novelty = Novelty::new(corpus.kept.iter().map(|kept| &kept.plan));
        PlanSearch {
            enumeration: Enumeration::new(&system, guided),
            calls: CallSearch::new(&system, guided),
            system,
            corpus,
            novelty,
            guided,
            rng: Rng::new(seed),
            next,
            proposed: 0,
            asked: 0,
            scheduler: Scheduler::default(),
            recoveries: Vec::new(),
            anomalies: BTreeMap::new(),
            cut_short: Vec::new(),
        }
    }

    /// The next run; `left` is the rest of the budget.
    ///
    /// # Errors
    /// If none can be drawn.
    pub(super) fn next_run(&mut self, left: Duration) -> anyhow::Result<Proposal> {
        let mut run = None;
        if let Some(mode) = self.cut_short.pop() {
            let rng = self.rng.split(&format!("again-{mode}"));
            run = Some((self.system.draw(mode, false, &rng)?, Purpose::default()));
        }
        let order = match self.scheduler.is_new() {
            true => vec![Strategy::NoFaults],
            false => self.scheduler.order(|strategy| self.offer(strategy)),
        };
        for strategy in order.into_iter().take_while(|it| *it != Strategy::Random) {
            if run.is_none() {
                run = self.ask(strategy, left)?;
            }
        }
        let mut proposal = match run {
            Some((plan, purpose)) => Proposal { live: self.is_live(&plan), plan, purpose },
            None => self.propose()?,
        };
        self.scheduler.begin(proposal.purpose.strategy);
        let has_points = self.enumeration.unavailable.is_none() || self.calls.unavailable.is_none();
        // Faults at calls record these anyway, and nodes are faster without the other points.
        if has_points && !proposal.purpose.is_at_calls() {
            point::record(&mut proposal.plan);
        }
        Ok(proposal)
    }

    /// Whether a run of this plan is to end at its first violation. One that is known would hide
    /// the others.
    pub(super) fn is_live(&self, plan: &Plan) -> bool {
        let is_possible = self.system.mode_of(plan).is_some_and(|mode| self.system.live(mode));
        is_possible && self.anomalies.get(&plan.name).is_none_or(BTreeMap::is_empty)
    }

    /// What a strategy has to offer, if it applies to this hunt.
    fn offer(&self, strategy: Strategy) -> Option<Offer> {
        let (system, runs) = (&self.system, self.scheduler.runs(strategy));
        let (has_untried, relevance) = match strategy {
            Strategy::NoFaults => return None,
            Strategy::Calls(faults) => {
                return self.calls.offer((faults, runs), &self.corpus.crash_points);
            }
            // The time of a survey pays only with the experiments that follow it.
            Strategy::CrashPoints
                if self.enumeration.awaits_first_chain() && !system.has_services() =>
            {
                (true, f64::INFINITY)
            }
            Strategy::CrashPoints if system.is_bundled() => (true, BUNDLED_RELEVANCE),
            Strategy::CrashPoints
                if system.is_single() && system.kinds.contains("power-failure") =>
            {
                (true, STORAGE_RELEVANCE)
            }
            Strategy::CrashPoints => (!self.enumeration.is_thorough(), 1.0),
            Strategy::Random => (self.proposed < system.modes(), 1.0),
            _ if !self.guided || system.is_bundled() => return None,
            Strategy::Rotation => (runs < 2 * replicas::STYLES, 1.0),
            Strategy::SlowActions => (runs < 2 * system.modes(), 1.0),
        };
        Some(Offer { has_untried, relevance })
    }

    /// The next run of a strategy besides random schedules; `None` if it has none now.
    fn ask(
        &mut self,
        strategy: Strategy,
        left: Duration,
    ) -> anyhow::Result<Option<(Plan, Purpose)>> {
        let rng = &mut self.rng.split(&format!("points-{}-{}", self.next, self.asked));
        self.asked += 1;
        let (system, runs) = (&self.system, self.scheduler.runs(strategy));
        let alone = |plan| (plan, Purpose::default());
        let run = match strategy {
            Strategy::NoFaults
                if self.guided && system.has_services() && left > system.load() * 2 =>
            {
                let mut plan = system.draw(0, true, rng)?;
                (plan.schedule, plan.load.time) =
                    (Schedule::new(Vec::new()), CALM_LOAD.min(plan.load.time));
                Some(alone(plan))
            }
            Strategy::NoFaults | Strategy::Random => None,
            Strategy::Calls(faults) => self.calls.propose(
                (faults, runs),
                system,
                &mut self.corpus.crash_points,
                left,
                rng,
            )?,
            Strategy::CrashPoints => {
                self.enumeration.propose(system, &mut self.corpus, left, rng)?
            }
            Strategy::Rotation => {
                replicas::rotation(system, &self.corpus.crash_points, runs, left, rng)?.map(alone)
            }
            Strategy::SlowActions => replicas::slow_actions(system, runs, left, rng)?.map(alone),
        };
        Ok(run.map(|(plan, mut purpose)| {
            purpose.strategy = strategy;
            (plan, purpose)
        }))
    }

    /// The plan of the next run with a schedule of timed faults. It depends on the seed and the
    /// corpus only.
    ///
    /// # Errors
    /// If none can be drawn.
    fn propose(&mut self) -> anyhow::Result<Proposal> {
        // The label is that of the first release: another one would change the plans.
        let rng = self.rng.split(&format!("lifetime-{}", self.next));
        let modes = self.system.modes();
        let (mode, first) = (self.proposed % modes, self.proposed < modes);
        self.next += 1;
        self.proposed += 1;
        let mut fresh = self.system.draw(mode, first, &rng)?;
        if self.guided && !first {
            for i in 1..CANDIDATES {
                let other = self.system.draw(mode, first, &rng.split(&format!("draw-{i}")))?;
                if self.novelty.score(&other) > self.novelty.score(&fresh) {
                    fresh = other;
                }
            }
        }
        // The first round of all modes has been proposed.
        let round = (self.proposed - 1) / modes;
        let absent = match round % 2 {
            1 => {
                let mut rng = rng.split("absence");
                self.system.without_leader(mode, round / 2, &fresh, &mut rng)?
            }
            _ => None,
        };
        let mut plan = match absent {
            Some(plan) => {
                let faults = [plan.schedule.injections.clone(), split_actions(&fresh).0].concat();
                self.system.with_faults(mode, plan, faults)?
            }
            None => self.derived(mode, first, fresh, &rng)?,
        };
        let mut rng = rng.split("rate");
        if !first && !self.system.is_bundled() && rng.chance(2, 3) {
            plan.load.rate = plan.load.rate.min(self.system.low_rate(mode, &mut rng));
        }
        // The disk that power failures need makes all file operations of the run slower.
        let mut others = plan.schedule.injections.clone();
        others.retain(|injection| &*injection.fault.kind != "power-failure");
        let has_faults = others.iter().any(|injection| !nemesis::is_action(&injection.fault));
        if !first && !self.system.is_bundled() && has_faults && rng.chance(1, 2) {
            plan.schedule = Schedule::new(others);
        }
        // Without points, no experiment tears writes.
        let tears = !first && self.enumeration.unavailable.is_some() && rng.chance(1, 2);
        if (first || tears) && !self.system.is_bundled() {
            plan = self.system.with_power_failure(mode, plan, tears, &mut rng)?;
        }
        if !first {
            self.system.hold_connections(mode, &mut plan, &mut rng);
        }
        self.system.protect_servers(mode, &mut plan);
        self.novelty.add(&plan);
        Ok(Proposal { live: self.is_live(&plan), plan, purpose: Purpose::default() })
    }

    /// The plan with a schedule derived from earlier ones, or the same plan.
    fn derived(
        &mut self,
        mode: usize,
        first: bool,
        fresh: Plan,
        rng: &Rng,
    ) -> anyhow::Result<Plan> {
        let mut rng = rng.split("schedule");
        let known = u64::from(self.corpus.runs.min(WARM_UP_RUNS));
        let derived = self.guided && !first && rng.chance(2 * known, 3 * u64::from(WARM_UP_RUNS));
        let derived = derived && !self.system.has_custom_faults(mode);
        let parent = derived.then(|| self.corpus.pick(&fresh, &mut rng)).flatten();
        let Some(parent) = parent else { return Ok(fresh) };
        let earlier = &self.corpus.kept[parent].plan;
        // Its coverage may depend on its settings.
        let mut plan = match RunOptions::from_plan(earlier).settings.choice.is_empty() {
            true => fresh,
            false => self.system.draw_like(mode, earlier, &rng.split("like"))?,
        };
        let faults = self.derive(parent, &plan, &mut rng);
        let load = &self.corpus.kept[parent].plan.load;
        if rng.chance(1, 2) && load.rate.is_some() {
            // The same clients as well: some coverage points need their number and rate.
            plan.load.rate = load.rate;
            // As the planner draws them, so that a test file can express the plan.
            let streams = Rng::new(plan.seed);
            let seed = |i: usize| streams.split(&format!("worker-{i}")).seed();
            plan.load.streams = (0..load.streams.len()).map(seed).collect();
        }
        self.system.with_faults(mode, plan, faults)
    }

    fn derive(&mut self, parent: usize, fresh: &Plan, rng: &mut Rng) -> Vec<Injection> {
        let other = self.corpus.pick(fresh, rng).unwrap_or(parent);
        self.corpus.kept[parent].used += 1;
        let kept = &self.corpus.kept;
        let (actions, drawn) = split_actions(fresh);
        let input = MutationInput {
            parent: &split_actions(&kept[parent].plan).1,
            other: &split_actions(&kept[other].plan).1,
            fresh: &drawn,
            moments: &kept[parent].moments,
            texts: &kept[parent].texts,
            load: fresh.load.time,
            nodes: fresh.target.nodes(),
        };
        let mut faults = mutate(&input, rng);
        // The corpus may be that of a test which allowed more.
        let mode = self.system.mode_of(fresh).unwrap_or_default();
        let kinds = self.system.kinds_of(mode, fresh.target.nodes());
        let is_allowed = |kind: &str| {
            kinds.iter().any(|it| it == kind) || drawn.iter().any(|it| it.fault.kind == kind)
        };
        faults.retain(|injection| is_allowed(&injection.fault.kind));
        nemesis::drop_orphans(&mut faults);
        [if faults.is_empty() { drawn } else { faults }, actions].concat()
    }

    /// Adds what a run of this length showed about points, and the names of its anomalies.
    ///
    /// # Errors
    /// If its plan is invalid.
    pub(super) fn learn_points(
        &mut self,
        run: (&Plan, &Purpose),
        observed: &Observation,
        anomalies: &BTreeSet<String>,
        took: Duration,
    ) -> anyhow::Result<()> {
        self.scheduler.end(run.1.strategy, took);
        if !anomalies.is_empty() && self.is_live(run.0) {
            self.cut_short.extend(self.system.mode_of(run.0));
        }
        let known = self.anomalies.entry(run.0.name.clone()).or_default();
        let mut caused = anomalies.clone();
        // An anomaly that keeps occurring anyway says nothing about a point.
        caused.retain(|name| known.get(name).is_none_or(|runs| *runs < 2));
        for name in anomalies {
            *known.entry(name.clone()).or_default() += u32::from(!run.1.has_experiments());
        }
        self.enumeration.learn(&mut self.corpus.crash_points, run, observed, &caused, took);
        self.calls.learn(&self.system, &mut self.corpus.crash_points, run.0, observed)
    }

    /// Adds what a run showed. Returns the number of new coverage points.
    pub(super) fn learn(&mut self, plan: &Plan, observed: Coverage) -> usize {
        if let Some(time) = observed.recovery {
            self.system.recovers_in(time);
            self.recoveries.insert(self.recoveries.partition_point(|known| *known < time), time);
            self.enumeration.recovery = self.recoveries[(self.recoveries.len() - 1) / 2];
        }
        self.corpus.learn(plan, observed)
    }
}

/// The administrative actions of a plan, and its faults.
fn split_actions(plan: &Plan) -> (Vec<Injection>, Vec<Injection>) {
    plan.schedule.injections.iter().cloned().partition(|i| nemesis::is_action(&i.fault))
}

#[cfg(test)]
mod tests {
    use danso_vocab::Nodes;

    use super::super::corpus::tests::observed;
    use super::*;
    use crate::plan::options::TestOptions;

    fn search(seed: u64, guided: bool) -> PlanSearch {
        let args = TestOptions {
            test: "raft-kv".to_owned(),
            // Available on every machine.
            faults: Some("kill,pause,stop".to_owned()),
            ..TestOptions::default()
        };
        PlanSearch::new(HuntedSystem::new(&args).unwrap(), Corpus::default(), guided, seed)
    }

    /// The plans of some runs, each of which shows something new.
    fn plans(search: &mut PlanSearch) -> Vec<Plan> {
        let one = |i: usize| {
            let plan = search.propose().unwrap().plan;
            search.learn(&plan, observed(&[&format!("event {i}")]));
            plan
        };
        (0..12).map(one).collect()
    }

    #[test]
    fn unknown_systems_lose_their_leader_for_long() {
        let file = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/examples/kv.toml");
        let args = TestOptions { test: file.to_owned(), ..TestOptions::default() };
        let kinds = TestOptions { faults: Some("kill,pause".to_owned()), ..args };
        let mut search =
            PlanSearch::new(HuntedSystem::new(&kinds).unwrap(), Corpus::default(), true, 7);
        let plans: Vec<Plan> = (0..8).map(|_| search.propose().unwrap().plan).collect();
        let long = |plan: &Plan| {
            let least = (plan.load.time * 2 / 5).min(plan.load.timeout / 2);
            let faults = &plan.schedule.injections;
            let of_leader = |i: &Injection| i.fault.nodes == Nodes::Primaries && i.lasts >= least;
            !faults.is_empty() && faults.iter().all(of_leader)
        };
        let long = plans.iter().enumerate().filter(|(_, plan)| long(plan));
        let kinds = long.map(|(i, plan)| (i, &*plan.schedule.injections[0].fault.kind));
        let kinds: Vec<(usize, &str)> = kinds.collect();
        assert_eq!(kinds, [(1, "pause"), (3, "kill"), (5, "pause"), (7, "kill")]);
    }

    #[test]
    fn a_corpus_brings_back_no_fault_that_the_test_forbids() {
        let mut earlier = search(7, true);
        plans(&mut earlier);
        earlier.corpus.runs = WARM_UP_RUNS;
        let (test, faults) = ("raft-kv".to_owned(), Some("pause".to_owned()));
        let system = HuntedSystem::new(&TestOptions { test, faults, ..TestOptions::default() });
        let mut later = PlanSearch::new(system.unwrap(), earlier.corpus, true, 7);
        for injection in plans(&mut later).iter().flat_map(|plan| &plan.schedule.injections) {
            assert_eq!(injection.fault.kind, "pause");
        }
        assert!(later.corpus.kept.iter().any(|kept| kept.used > 0));
    }

    #[test]
    fn seed_and_corpus_decide_the_plans() {
        let (mut one, mut same) = (search(7, true), search(7, true));
        let first = plans(&mut one);
        assert_eq!(first, plans(&mut same));
        assert_ne!(first, plans(&mut search(8, true)));
        assert_ne!(first, plans(&mut search(7, false)));
        assert!(first.iter().all(|plan| !plan.schedule.injections.is_empty()));
        // A later hunt with the same corpus continues, and does not repeat the first one.
        let again = |corpus: &Corpus| {
            let mut search = search(7, true);
            search.next = corpus.runs;
            search.corpus = corpus.clone();
            search.propose().unwrap().plan
        };
        assert_eq!(again(&one.corpus), again(&same.corpus));
        assert!(!first.contains(&again(&one.corpus)));
    }
}
