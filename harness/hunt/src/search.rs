//! [`PlanSearch`]: asks the strategies for the next run, in the order of the [`Scheduler`], and tells
//! them what each run showed.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::Context;
use danso_vocab::{Plan, Rng, Schedule, point};

use super::corpus::Corpus;
use super::coverage::Coverage;
use super::experiment::{Observation, Purpose};
use super::scheduler::{CallFaults, Gain, Scheduler, Strategy, Topology};
use super::strategy::calls::CallSearch;
use super::strategy::pairs::PairSearch;
use super::strategy::points::Enumeration;
use super::strategy::random::RandomSearch;
use super::strategy::replicas;
use super::system::HuntedSystem;

/// The load of the run without faults.
const CALM_LOAD: Duration = Duration::from_secs(3);

/// The source of the plans of a hunt.
pub(crate) struct PlanSearch {
    pub(crate) system: HuntedSystem,
    pub(crate) corpus: Corpus,
    pub(crate) enumeration: Enumeration,
    pub(crate) calls: CallSearch,
    pub(crate) pairs: PairSearch,
    random: RandomSearch,
    guided: bool,
    rng: Rng,
    /// The number of times that a strategy was asked for a run.
    asked: u32,
    pub(crate) scheduler: Scheduler,
    /// The times that the cluster took to serve again after faults, in order of length.
    recoveries: Vec<Duration>,
    /// For each test the anomalies that it has shown, each with the number of runs that showed it
    /// without a fault at a point.
    anomalies: BTreeMap<String, BTreeMap<String, u32>>,
    /// The modes whose first anomaly may have ended a run before others could show.
    cut_short: Vec<usize>,
    /// The faults whose last run had a bug at one call, which may have hidden those at others.
    hidden: BTreeSet<CallFaults>,
    /// Whether any anomaly may be that of a known bug.
    pub(crate) has_known_bugs: bool,
    /// Whether the verdict waits for a fault at a call that writes.
    pub(crate) lacks_writing_call: bool,
}

/// The plan of a run.
pub(crate) struct Proposal {
    pub(crate) plan: Plan,
    /// Whether the history can be checked during the run.
    pub(crate) live: bool,
    pub(crate) purpose: Purpose,
}

impl PlanSearch {
    pub(crate) fn new(
        system: HuntedSystem,
        mut corpus: Corpus,
        guided: bool,
        seed: u64,
    ) -> PlanSearch {
        corpus.crash_points.begin_hunt();
        let (mut pairs, mut seed) = (PairSearch::new(&system, guided), seed);
        if let Some(shard) = corpus.crash_points.focus.shard {
            pairs.divide(shard);
            // All shards may have been given one seed.
            seed = Rng::new(seed).split(&format!("shard-{}", shard.index)).seed();
        }
        PlanSearch {
            random: RandomSearch::new(&corpus, guided, seed),
            rng: Rng::new(seed).split(&format!("after-{}", corpus.runs)),
            enumeration: Enumeration::new(&system, guided),
            pairs,
            calls: CallSearch::new(&system, guided),
            system,
            corpus,
            guided,
            asked: 0,
            scheduler: Scheduler::default(),
            recoveries: Vec::new(),
            anomalies: BTreeMap::new(),
            cut_short: Vec::new(),
            hidden: BTreeSet::new(),
            has_known_bugs: false,
            lacks_writing_call: false,
        }
    }

    /// The next run; `left` is the rest of the budget.
    ///
    /// # Errors
    /// If none can be drawn.
    pub(crate) fn next_run(&mut self, left: Duration) -> anyhow::Result<Proposal> {
        let mut run = None;
        if let Some(mode) = self.cut_short.pop() {
            let rng = self.rng.split(&format!("again-{mode}"));
            run = Some((self.system.draw(mode, false, &rng)?, Purpose::default()));
        }
        for strategy in self.scheduler.order(self.topology(), |it| self.gain(it)) {
            let is_at_points = matches!(strategy, Strategy::Calls(_) | Strategy::Points(_));
            if run.is_none()
                && is_at_points
                && self.corpus.crash_points.focus.are_known_due(self.scheduler.runs(strategy))
            {
                self.corpus.crash_points.focus.is_at_known = true;
                run = self.ask(strategy, left)?;
                self.corpus.crash_points.focus.is_at_known = false;
            }
            if run.is_none() {
                run = self.ask(strategy, left)?;
            }
        }
        let (plan, purpose) = run.context("no strategy has a run")?;
        let mut proposal = Proposal { live: self.is_live(&plan), plan, purpose };
        self.scheduler.begin(proposal.purpose.strategy);
        self.hidden.retain(|it| Strategy::Calls(*it) != proposal.purpose.strategy);
        // Pairs and faults at calls record the calls anyway, and nodes are faster without the other points.
        if self.system.can_record()
            && !proposal.purpose.is_at_calls()
            && !proposal.purpose.has_pairs()
        {
            point::record(&mut proposal.plan);
        }
        Ok(proposal)
    }

    /// Whether a run of this plan is to end at its first violation. One that is known would hide
    /// the others.
    pub(crate) fn is_live(&self, plan: &Plan) -> bool {
        let is_possible = self.system.mode_of(plan).is_some_and(|mode| self.system.live(mode));
        is_possible
            && !self.has_known_bugs
            && danso_judge::plan::pairs::list(plan).is_none()
            && self.anomalies.get(&plan.name).is_none_or(BTreeMap::is_empty)
    }

    /// A run of this strategy has shown a bug at this point. If that is a call, the others are tried
    /// again without it.
    pub(crate) fn separate(&mut self, strategy: Strategy, point: &point::Point) {
        if let Strategy::Calls(faults) = strategy
            && self.corpus.crash_points.focus.add_known(point, Some(faults))
        {
            self.hidden.insert(faults);
        }
    }

    /// Whether the hunt has only pairs, and each of them has an anomaly.
    pub(crate) fn is_exhausted(&self) -> bool {
        self.pairs.is_only_strategy && self.pairs.gain().is_none()
    }

    /// The number of runs that cannot make a hunt valid.
    pub(crate) fn runs_without_faults(&self) -> usize {
        self.scheduler.runs(Strategy::NoFaults)
    }

    /// Whether the next run is to try calls that write, however small their share is.
    pub(crate) fn needs_run_at_calls(&self) -> bool {
        self.lacks_writing_call && self.scheduler.may_require_calls()
    }

    fn topology(&self) -> Topology {
        match () {
            () if self.system.is_single() => Topology::SingleNode,
            () if self.calls.are_between_roles => Topology::Services,
            () => Topology::Replicas,
        }
    }

    /// What the next run of a strategy would gain, if the strategy applies to this hunt.
    fn gain(&self, strategy: Strategy) -> Option<Gain> {
        let (system, runs) = (&self.system, self.scheduler.runs(strategy));
        Some(Gain::untried_if(match strategy {
            Strategy::Pairs => return self.pairs.gain(),
            _ if self.pairs.is_only_strategy => return None,
            Strategy::Random => self.random.is_growing,
            _ if !self.guided => return None,
            Strategy::NoFaults => return self.scheduler.is_new().then_some(Gain::Required),
            Strategy::Calls(faults) => {
                let gain = self.calls.gain(
                    (faults, runs),
                    &self.corpus.crash_points,
                    self.needs_run_at_calls(),
                )?;
                return Some(if self.hidden.contains(&faults) { Gain::Required } else { gain });
            }
            Strategy::Rotation => runs < 2 * replicas::STYLES,
            Strategy::SlowActions => runs < replicas::STYLES,
            _ if !self.enumeration.applies(&self.corpus.crash_points) => return None,
            Strategy::Survey => self.enumeration.has_unsurveyed(system, &self.corpus),
            Strategy::Points(kind) => self.enumeration.has_untried(kind),
            Strategy::Replay => true,
        }))
    }

    /// The next run of a strategy; `None` if it has none now.
    fn ask(
        &mut self,
        strategy: Strategy,
        left: Duration,
    ) -> anyhow::Result<Option<(Plan, Purpose)>> {
        let rng = &mut self.rng.split(&format!("points-{}", self.asked));
        self.asked += 1;
        let (system, runs) = (&self.system, self.scheduler.runs(strategy));
        let alone = |plan| (plan, Purpose::default());
        let run = match strategy {
            Strategy::NoFaults if system.can_record() && left > (system.load() + CALM_LOAD) * 2 => {
                self.random.varies_at_once = true;
                let mut plan = system.draw(0, true, rng)?;
                (plan.schedule, plan.load.time) =
                    (Schedule::new(Vec::new()), CALM_LOAD.min(plan.load.time));
                Some(alone(plan))
            }
            Strategy::NoFaults => None,
            Strategy::Pairs => self.pairs.propose(system, left, rng)?.map(alone),
            Strategy::Random => Some(alone(self.random.propose(system, &mut self.corpus)?)),
            Strategy::Calls(faults) => self.calls.propose(
                (faults, runs),
                system,
                &mut self.corpus.crash_points,
                left,
                rng,
            )?,
            Strategy::Survey => self.enumeration.survey(system, &self.corpus, left, rng)?,
            Strategy::Points(kind) => self.enumeration.chain(
                (kind, runs),
                system,
                &mut self.corpus.crash_points,
                left,
                rng,
            )?,
            Strategy::Replay => self.enumeration.replay(system, &mut self.corpus, rng)?,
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

    /// Adds what a run of this length showed about points, and the names of its anomalies.
    ///
    /// # Errors
    /// If its plan is invalid.
    pub(crate) fn learn_points(
        &mut self,
        run: (&Plan, &Purpose),
        observed: &Observation,
        anomalies: &BTreeSet<String>,
        took: Duration,
    ) -> anyhow::Result<()> {
        self.scheduler.end(run.1.strategy, took);
        self.system.starts_in(observed.start_time());
        // Its calls say nothing about their rates under load.
        if run.1.has_pairs() {
            return Ok(());
        }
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
    pub(crate) fn learn(&mut self, plan: &Plan, purpose: &Purpose, observed: Coverage) -> usize {
        if purpose.has_pairs() {
            return 0;
        }
        if let Some(time) = observed.recovery {
            self.system.recovers_in(time);
            self.recoveries.insert(self.recoveries.partition_point(|known| *known < time), time);
            self.enumeration.recovery = self.recoveries[(self.recoveries.len() - 1) / 2];
        }
        let new = self.corpus.learn(plan, observed);
        if purpose.is_random() {
            self.random.is_growing = new > 0;
        }
        new
    }
}

#[cfg(test)]
mod tests {
    use danso_runner::plan::options::TestOptions;
    use danso_vocab::{Injection, Nodes};

    use super::super::corpus::tests::observed;
    use super::*;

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
            let plan = search.random.propose(&search.system, &mut search.corpus).unwrap();
            search.learn(&plan, &Purpose::default(), observed(&[&format!("event {i}")]));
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
        let plans: Vec<Plan> = (0..8)
            .map(|_| search.random.propose(&search.system, &mut search.corpus).unwrap())
            .collect();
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
        earlier.corpus.runs = 100;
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
            search.random = RandomSearch::new(corpus, true, 7);
            search.corpus = corpus.clone();
            search.random.propose(&search.system, &mut search.corpus).unwrap()
        };
        assert_eq!(again(&one.corpus), again(&same.corpus));
        assert!(!first.contains(&again(&one.corpus)));
    }
}
