//! [`PlanSearch`]: asks the strategies for the next run, the required ones and then those of the [`Scheduler`], and tells
//! them what each run showed.
//!
//! A hunt begins with a run without faults, which finds calls and points. Then the *first pass*
//! gives every allowed kind of fault a short turn at each role, and one short run to each strategy
//! for calls, pairs, replicas and recoveries. Tests of findings wait for this pass, unless the hunt is to end
//! at one. A very short budget has no room for the pass. That of a replicated store is long, so crash
//! points get a share of it. Single outages run beside all this.
//!
//! The same seed and corpus give the same first schedule. Later ones also depend on what the runs
//! show. `--guide random` is a baseline: it draws every schedule anew, and tries no points or
//! calls.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::Context;
use danso_record::hunt::Hunt;
use danso_vocab::{Plan, Rng, point};

use crate::choose::required::{Required, RequiredRuns};
use crate::choose::scheduler::{self, Gain, Scheduler, Topology};
use crate::choose::single_outages::SingleOutages;
use crate::choose::strategy::calls::CallSearch;
use crate::choose::strategy::dependencies::DependencyFaults;
use crate::choose::strategy::each_fault::EachFault;
use crate::choose::strategy::pairs::PairSearch;
use crate::choose::strategy::points::Enumeration;
use crate::choose::strategy::random::RandomSearch;
use crate::choose::strategy::replicas::ReplicaSearch;
use crate::choose::strategy::slow_restarts::SlowRestarts;
use crate::choose::strategy::{EndedRun, Request, Strategy};
use crate::experiment::Purpose;
use crate::experiment::chain_kind::ChainKind;
use crate::experiment::coverage::Coverage;
use crate::experiment::purpose::Proposal;
use crate::experiment::run_kind::{CallFaults, RunKind};
use crate::keep::corpus::Corpus;
use crate::keep::focus::PointSet;
use crate::system::HuntedSystem;

/// No run starts in less time than this, unless the verdict depends on it.
pub(crate) const LEAST_TIME: Duration = Duration::from_secs(5);
/// The longest load of one kind of faults in the first pass.
const LONGEST_TURN: Duration = Duration::from_secs(14);
/// The share of crash points in the first pass of a replicated store.
const POINTS_IN_PASS: f64 = 0.25;

/// The source of the plans of a hunt.
pub(crate) struct PlanSearch {
    pub(crate) system: HuntedSystem,
    pub(crate) corpus: Corpus,
    pub(crate) enumeration: Enumeration,
    pub(crate) calls: CallSearch,
    pub(crate) pairs: PairSearch,
    random: RandomSearch,
    each_fault: EachFault,
    replicas: ReplicaSearch,
    slow_restarts: SlowRestarts,
    dependencies: DependencyFaults,
    single_outages: SingleOutages,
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
    pub(crate) required: RequiredRuns,
    /// The kinds that had no run for the first pass.
    impossible: BTreeSet<RunKind>,
    /// Whether any anomaly may be that of a known bug.
    pub(crate) has_known_bugs: bool,
}

impl PlanSearch {
    pub(crate) fn new(
        mut system: HuntedSystem,
        mut corpus: Corpus,
        guided: bool,
        seed: u64,
        budget: Duration,
    ) -> PlanSearch {
        system.budget = budget;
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
            each_fault: EachFault::new(&system, &mut Rng::new(seed).split("each-fault")),
            replicas: ReplicaSearch::default(),
            slow_restarts: SlowRestarts::default(),
            dependencies: DependencyFaults::default(),
            single_outages: SingleOutages::default(),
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
            required: RequiredRuns::default(),
            impossible: BTreeSet::new(),
            has_known_bugs: false,
        }
    }

    /// Adds the single outages that the test allows.
    ///
    /// # Errors
    /// If no plan can be drawn.
    pub(crate) fn add_single_outages(&mut self) -> anyhow::Result<()> {
        if self.guided && !self.pairs.is_only_strategy {
            self.single_outages = SingleOutages::new(&self.system)?;
        }
        Ok(())
    }

    /// The next single outage that ends within `left`, and is planned to take at most `allowance`. None
    /// begins before another run has shown that the cluster starts, or while crash points are overdue.
    ///
    /// # Errors
    /// If no plan can be drawn.
    pub(crate) fn next_single_outage(
        &mut self,
        left: Duration,
        allowance: Duration,
    ) -> anyhow::Result<Option<Proposal>> {
        if self.system.start().is_zero()
            || !self.system.has_time_for_pass()
            || self.are_points_overdue(left)
        {
            return Ok(None);
        }
        let PlanSearch { single_outages, system, corpus, rng, .. } = self;
        let run = single_outages.propose((left, allowance), system, corpus, rng)?;
        let Some((plan, purpose)) = run else { return Ok(None) };
        self.scheduler.begin(purpose.kind);
        Ok(Some(Proposal { live: self.is_live(&plan), plan, purpose }))
    }

    /// The next run; `left` is the rest of the budget.
    ///
    /// # Errors
    /// If none can be drawn.
    pub(crate) fn next_run(&mut self, left: Duration) -> anyhow::Result<Proposal> {
        let is_late = left <= LEAST_TIME && self.required.decides_verdict();
        self.update_first_pass();
        let mut run = self.points_in_pass(left)?;
        if run.is_none() && self.are_points_overdue(left) {
            run = self.ask(self.next_at_points(), left.min(LONGEST_TURN))?;
        }
        while run.is_none()
            && let Some(required) = self.required.pop(is_late)
        {
            run = match required {
                Required::Repetition(proposal) => return Ok(*proposal),
                Required::WholeRun(mode) => {
                    let rng = self.rng.split(&format!("again-{mode}"));
                    Some((self.system.draw(mode, false, &rng)?, Purpose::default()))
                }
                Required::FirstPass(kind) => {
                    let run = self.ask(kind, self.time_in_pass(kind, left))?;
                    self.impossible.extend(run.is_none().then_some(kind));
                    run
                }
                Required::OtherCalls(kind) => self.ask(kind, left)?,
                Required::WritingCall => {
                    let mut order =
                        self.scheduler.order(self.topology(), |it| self.gain(it)).into_iter();
                    let kind = order.find(|kind| {
                        self.calls.hits_writing_calls(*kind, &self.corpus.crash_points)
                    });
                    kind.map_or(Ok(None), |kind| self.ask(kind, left))?
                }
            };
        }
        for strategy in self.scheduler.order(self.topology(), |it| self.gain(it)) {
            let is_at_points = matches!(strategy, RunKind::Calls(_) | RunKind::Points(_));
            if run.is_none()
                && is_at_points
                && self.corpus.crash_points.focus.are_known_due(self.scheduler.runs(strategy))
            {
                run = self.ask_at(PointSet::WithKnownBugs, strategy, left)?;
            }
            if run.is_none() {
                run = self.ask(strategy, left)?;
            }
        }
        let (plan, purpose) = run.context("no strategy has a run")?;
        let mut proposal = Proposal { live: self.is_live(&plan), plan, purpose };
        self.scheduler.begin(proposal.purpose.kind);
        if proposal.purpose.is_at_calls() {
            self.required.set_writing_call(false);
        }
        // Pairs and faults at calls record the calls anyway, and nodes are faster without the other points.
        if self.system.can_record()
            && !proposal.purpose.is_at_calls()
            && !proposal.purpose.has_pairs()
        {
            proposal.plan.records_points = true;
        }
        Ok(proposal)
    }

    /// A survey or a chain of crash points, if these are behind their share of the first pass. The
    /// turns of all faults still come before them, since the verdict may need those.
    fn points_in_pass(&mut self, left: Duration) -> anyhow::Result<Option<(Plan, Purpose)>> {
        let is_at_points = |kind| matches!(kind, RunKind::Survey | RunKind::Points(_));
        let (chain, time) = (RunKind::Points(ChainKind::Crashes), left / 3);
        // A survey alone tries no point.
        let lacks_chain = self.scheduler.runs(chain) == 0;
        let is_due = self.topology() == Topology::Replicas
            && !self.corpus.crash_points.is_empty()
            && time >= LONGEST_TURN
            && self.required.next_of_first_pass().is_some_and(|kind| kind != RunKind::EachFault)
            && (lacks_chain || self.scheduler.has_had_less(POINTS_IN_PASS, is_at_points));
        if !is_due {
            return Ok(None);
        }
        let kind = self.next_at_points();
        if self.gain(kind).is_some() { self.ask(kind, time) } else { Ok(None) }
    }

    /// A chain of crash points, or the survey that it needs.
    fn next_at_points(&self) -> RunKind {
        let has_survey = self.scheduler.runs(RunKind::Survey) > 0;
        if has_survey { RunKind::Points(ChainKind::Crashes) } else { RunKind::Survey }
    }

    /// Whether half of the budget is spent without a chain of crash points, which the verdict needs. The
    /// turns of all faults still come before it.
    fn are_points_overdue(&self, left: Duration) -> bool {
        let chain = RunKind::Points(ChainKind::Crashes);
        left > LEAST_TIME
            && left <= self.system.budget / 2
            && self.scheduler.runs(chain) == 0
            && !self.corpus.crash_points.is_empty()
            && self.required.next_of_first_pass() != Some(RunKind::EachFault)
            && self.gain(chain).is_some()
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
    pub(crate) fn separate(&mut self, strategy: RunKind, point: &point::Point) {
        if let RunKind::Calls(faults) = strategy
            && self.corpus.crash_points.focus.add_known(point, Some(faults))
        {
            self.required.push(Required::OtherCalls(strategy));
        }
    }

    /// The number of runs that cannot make a hunt valid.
    pub(crate) fn runs_without_faults(&self) -> usize {
        self.scheduler.runs(RunKind::NoFaults)
    }

    fn topology(&self) -> Topology {
        match () {
            () if self.system.is_single() => Topology::SingleNode,
            () if self.calls.are_between_roles => Topology::Services,
            () => Topology::Replicas,
        }
    }

    fn strategies(&self) -> [&dyn Strategy; 8] {
        [
            &self.random,
            &self.each_fault,
            &self.pairs,
            &self.enumeration,
            &self.calls,
            &self.replicas,
            &self.slow_restarts,
            &self.dependencies,
        ]
    }

    fn strategies_mut(&mut self) -> ([&mut dyn Strategy; 8], &HuntedSystem, &mut Corpus) {
        let PlanSearch {
            random,
            each_fault,
            pairs,
            enumeration,
            calls,
            replicas,
            slow_restarts,
            dependencies,
            system,
            corpus,
            ..
        } = self;
        (
            [random, each_fault, pairs, enumeration, calls, replicas, slow_restarts, dependencies],
            system,
            corpus,
        )
    }

    /// What the next run of a kind would gain, if this hunt has such runs.
    fn gain(&self, kind: RunKind) -> Option<Gain> {
        let applies = match self.pairs.is_only_strategy {
            true => kind == RunKind::Pairs,
            false => self.guided || kind == RunKind::Random,
        };
        let mut strategies = self.strategies().into_iter().filter(|_| applies);
        strategies
            .find_map(|it| it.gain(kind, self.scheduler.runs(kind), &self.system, &self.corpus))
    }

    /// Faults at messages come early, since their findings name a call; and then the faults that the test
    /// names, since the verdict needs them.
    fn update_first_pass(&mut self) {
        let mut kinds: Vec<_> = scheduler::kinds().map(|(kind, _)| kind).collect();
        kinds.retain(|kind| {
            !self.impossible.contains(kind) && self.gain(*kind) == Some(Gain::Required)
        });
        kinds.sort_by_key(|kind| match kind {
            RunKind::NoFaults => 0,
            RunKind::Calls(_) if self.topology() == Topology::Replicas => 5,
            RunKind::Outages | RunKind::SlowRestart | RunKind::DependencyFault => 4,
            RunKind::Calls(CallFaults::Messages | CallFaults::Polls | CallFaults::AtKnownBugs) => 1,
            RunKind::EachFault
                if !self.system.named.is_empty() && self.scheduler.runs(*kind) == 0 =>
            {
                2
            }
            _ => 3,
        });
        self.required.set_first_pass(kinds);
    }

    /// The load of a run of the first pass, which is to take about half of the time that is `left`.
    fn time_in_pass(&self, kind: RunKind, left: Duration) -> Duration {
        let share = left / 2 / (self.required.first_pass().count() as u32 + 1);
        match kind {
            _ if self.system.kinds.is_empty()
                || self.pairs.is_only_strategy
                || !self.system.has_time_for_pass() =>
            {
                left
            }
            // Several kinds of faults share these runs.
            RunKind::EachFault => left / 2,
            RunKind::Calls(CallFaults::Mixed) => left / 3,
            RunKind::Calls(CallFaults::Messages | CallFaults::AtKnownBugs) => {
                share.max(left / 4).min(LONGEST_TURN)
            }
            _ => share.clamp(LEAST_TIME, LONGEST_TURN),
        }
    }

    /// Requires a run at a call that writes, unless one at calls is running.
    pub(crate) fn require_writing_call(&mut self, is_needed: bool) {
        let is_running = self.scheduler.running().any(|kind| matches!(kind, RunKind::Calls(_)));
        self.required.set_writing_call(is_needed && !is_running);
    }

    /// Adds what was tried to the results, and about how long the rest would take at that pace.
    pub(crate) fn report(&self, hunt: &mut Hunt) {
        self.strategies().iter().for_each(|it| it.report(&self.system, &self.corpus, hunt));
        hunt.strategies = self.scheduler.times();
        let is_untried = |kind: RunKind| {
            self.scheduler.runs(kind) == 0
                && self.gain(kind).is_some()
                && ReplicaSearch::has_run(kind, &self.system, &self.corpus)
        };
        // Drawing plans takes time, so this waits for the end.
        let untried = Vec::from_iter(scheduler::kinds().filter(|it| hunt.over && is_untried(it.0)));
        hunt.untried_strategies = untried.iter().map(|(_, name)| (*name).to_owned()).collect();

        let time_for = |is_counted: fn(RunKind) -> bool, tried: usize, untried: usize| {
            let pace = self.scheduler.time(is_counted).checked_div(tried as u32);
            let work = pace.unwrap_or(LEAST_TIME) * untried as u32;
            Scheduler::time_for(work, self.topology(), |it| self.gain(it), is_counted)
        };
        let tried_actions = hunt.calls.points.iter().map(|call| call.tried_actions()).sum();
        let at_calls = time_for(
            |kind| matches!(kind, RunKind::Calls(_)),
            tried_actions,
            hunt.calls.untried_pairs(),
        );
        let at_points = time_for(
            |kind| matches!(kind, RunKind::Survey | RunKind::Points(_)),
            hunt.crash_points.tried(),
            hunt.crash_points.pending(),
        );
        let all = self.scheduler.time(|kind| kind != RunKind::SingleOutage);
        let outages = self.scheduler.runs(RunKind::SingleOutage) as u32;
        let ended = hunt.lifetimes.total().saturating_sub(outages);
        let run = all.checked_div(ended).unwrap_or(LEAST_TIME);
        let runs = self.required.first_pass().count().max(untried.len());
        let rest = at_calls.max(at_points) + run * runs as u32;
        // Several clusters may run at once.
        hunt.rest = rest.mul_f64(hunt.took.div_duration_f64(all).min(1.0));
        self.single_outages.report(&self.system, hunt);
    }

    /// The next run of a kind; `None` if there is none now.
    fn ask(&mut self, kind: RunKind, time: Duration) -> anyhow::Result<Option<(Plan, Purpose)>> {
        self.ask_at(PointSet::WithoutBugs, kind, time)
    }

    fn ask_at(
        &mut self,
        points: PointSet,
        kind: RunKind,
        time: Duration,
    ) -> anyhow::Result<Option<(Plan, Purpose)>> {
        let rng = self.rng.split(&format!("points-{}", self.asked));
        let runs = self.scheduler.runs(kind);
        self.asked += 1;
        let (strategies, system, corpus) = self.strategies_mut();
        let mut request = Request { kind, runs, time, points, system, corpus, rng };
        let run = strategies
            .into_iter()
            .find_map(|it| it.propose(&mut request).transpose())
            .transpose()?;
        Ok(run.map(|(plan, purpose)| (plan, Purpose { kind, ..purpose })))
    }

    /// Tells all strategies what a run showed.
    ///
    /// # Errors
    /// If its plan is invalid.
    pub(crate) fn learn(&mut self, run: EndedRun<'_>) -> anyhow::Result<()> {
        let EndedRun { plan, purpose, anomalies, .. } = run;
        let mut caused = anomalies.clone();
        if !purpose.is_repetition {
            self.scheduler.end(purpose.kind, run.took);
            self.system.starts_in(run.observed.start_time());
            if run.is_valid || !self.is_live(plan) {
                self.system.has_waited(plan, run.took);
            }
        }
        if !anomalies.is_empty() && !purpose.has_pairs() {
            if let Some(mode) = self.system.mode_of(plan).filter(|_| self.is_live(plan)) {
                self.required.push(Required::WholeRun(mode));
            }
            let known = self.anomalies.entry(plan.name.clone()).or_default();
            // An anomaly that keeps occurring anyway says nothing about a point.
            caused.retain(|name| known.get(name).is_none_or(|runs| *runs < 2));
            for name in anomalies {
                *known.entry(name.clone()).or_default() += u32::from(!purpose.has_experiments());
            }
        }
        self.single_outages.learn(&run, &mut self.corpus);
        let (strategies, system, corpus) = self.strategies_mut();
        for strategy in strategies {
            strategy.learn(&EndedRun { anomalies: &caused, ..run }, system, corpus)?;
        }
        self.update_first_pass();
        Ok(())
    }

    /// Adds what a run showed. Returns the number of new coverage points.
    pub(crate) fn learn_coverage(
        &mut self,
        plan: &Plan,
        purpose: &Purpose,
        observed: Coverage,
    ) -> usize {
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

    use super::*;
    use crate::keep::corpus::tests::observed;

    fn search(seed: u64, guided: bool) -> PlanSearch {
        let args = TestOptions {
            test: "raft-kv".to_owned(),
            // Available on every machine.
            faults: Some("kill,pause,stop".to_owned()),
            ..TestOptions::default()
        };
        PlanSearch::new(
            HuntedSystem::new(&args).unwrap(),
            Corpus::default(),
            guided,
            seed,
            Duration::MAX,
        )
    }

    /// The plans of some runs, each of which shows something new.
    fn plans(search: &mut PlanSearch) -> Vec<Plan> {
        let one = |i: usize| {
            let plan = search.random.next_plan(&search.system, &mut search.corpus).unwrap();
            search.learn_coverage(&plan, &Purpose::default(), observed(&[&format!("event {i}")]));
            plan
        };
        (0..12).map(one).collect()
    }

    #[test]
    fn unknown_systems_lose_their_leader_for_long() {
        let file = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/examples/kv.toml");
        let args = TestOptions { test: file.to_owned(), ..TestOptions::default() };
        let kinds = TestOptions { faults: Some("kill,pause".to_owned()), ..args };
        let mut search = PlanSearch::new(
            HuntedSystem::new(&kinds).unwrap(),
            Corpus::default(),
            true,
            7,
            Duration::MAX,
        );
        let plans: Vec<Plan> = (0..8)
            .map(|_| search.random.next_plan(&search.system, &mut search.corpus).unwrap())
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
        let mut later = PlanSearch::new(system.unwrap(), earlier.corpus, true, 7, Duration::MAX);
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
            search.random.next_plan(&search.system, &mut search.corpus).unwrap()
        };
        assert_eq!(again(&one.corpus), again(&same.corpus));
        assert!(!first.contains(&again(&one.corpus)));
    }
}
