//! Performs pairs of operations in place of a load. In each trial one of them is held at a call
//! while the other runs, or both begin together. With the model `serial`, their serial orders run too.
//!
//! Holding a write shows most races, so a first pass does that for each pair. The other trials follow for
//! the pairs that have no impossible state yet.
//!
//! The two clients use different nodes if their role has several. Without `creates`, each scenario
//! gets a new key. Pairs leave out operations of weight 0. The serial runs stay in the history, so a
//! later check needs neither the application nor its client.
//!
//! | stage | where |
//! | --- | --- |
//! | choosing | this module decides which scenario comes next, and which to repeat; `cases.rs` combines the arguments, and `holds.rs` orders the holds |
//! | performing | `run/driver.rs` of `danso_engine` has two workers, and holds a call. Each object gets a note (`danso_vocab::scenario`) |
//! | judging | `pairs` of `danso_checkers` makes a model of each pair's serial scenarios; `pairs.rs` of `danso_judge` requires all pairs |
//! | explanation | `calls/trial.rs` and `explanation/trial.rs` of `danso_judge` |
//!
//! This module acts through `danso_vocab::driver::Driver`, so its tests use a simulated service. A run
//! whose scenarios have no `clock` keeps the rules of its release.

mod cases;
mod holds;
mod observations;
mod scenario;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use danso_checkers::pairs::{Assessment, REPETITIONS, SerialOrders, TrialResult};
use danso_vocab::driver::{Driver, SecondStart, TracedCall};
use danso_vocab::point::Point;
use danso_vocab::scenario::{Pair, PairReport, pair_name};
use danso_vocab::words::counted;
use danso_vocab::{Property, Rng, WorkerInfo, warning};

use self::cases::{Action, Case};
use self::holds::{Hold, Holds};
use self::observations::Observations;
use self::scenario::{Done, Problem, Scenarios};
use super::creation::short;
use super::definition::Definition;
use super::pair_list::PairList;
use super::run::Run;
use super::values::Unique;

/// The serial orders of a case, by client. A trial needs the first three if an operation has no effect.
const ORDERS: [&[usize]; 5] = [&[], &[0], &[1], &[0, 1], &[1, 0]];
/// How often a serial order with an error is attempted, and a trial that does not reach its call.
const ATTEMPTS: u32 = 3;
/// How often both operations begin together in a case. More than two cases share twice as many, but each
/// gets the second number.
const STARTS: (usize, usize) = (12, 4);
/// How often a trial and its serial orders are repeated for one case.
const MAX_REPETITIONS: usize = 60;

/// Performs the pairs of a run that has so many workers. With the model `serial`, unique numbers have
/// seven digits, so that they are recognized in results, and `salt` decides where they begin.
pub fn perform_pairs(run: &Run, driver: &mut dyn Driver, rng: &Rng, workers: u32, salt: u64) {
    let definition = &*run.definition;
    let Some(list) = definition.pairs() else { return };
    let unique = match definition.is_serial() {
        true => Unique::starting(Rng::new(salt).between(1_000_000, 9_000_000).cast_signed()),
        false => Unique::new(WorkerInfo { worker: 0, workers, nodes: 1 }),
    };
    let mut pairs = Pairs {
        definition,
        scenarios: Scenarios::new(run, driver, rng.clone(), unique),
        observations: Observations::new(definition.settle),
        orders: BTreeMap::new(),
        due: list.pairs.iter().map(PairWork::new).collect(),
        open: Vec::new(),
        anomalous: Vec::new(),
        repeated_writes: Vec::new(),
        list,
        rng: rng.clone(),
    };
    pairs.perform();
    pairs.warn();
    pairs.scenarios.finish();
}

/// The runs of a serial order.
#[derive(Default)]
struct OrderRuns {
    count: u32,
    observations: Vec<usize>,
    /// How often it made each writing call, at most.
    writes: BTreeMap<Point, u32>,
    /// The calls that its last operation made in any run.
    calls: Vec<TracedCall>,
    /// The shortest duration of that operation.
    took: Duration,
}

/// A trial that can be repeated.
#[derive(Clone)]
struct TrialPlan {
    case: Case,
    /// The client that begins.
    first: usize,
    start: SecondStart,
}

/// Which trials of a pair have been performed.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Extent {
    #[default]
    None,
    /// Those that hold a write, in its first case.
    Writes,
    All,
}

/// The work on a pair.
#[derive(Default)]
struct PairWork {
    report: PairReport,
    extent: Extent,
    /// Its trials, and the serial runs that they need, by the positions of their observations.
    trials: Vec<(usize, TrialPlan)>,
    serial: BTreeSet<usize>,
    repetitions: BTreeMap<[Action; 2], usize>,
    holds: Holds,
    /// The number of trials that made each writing call more often than any serial order.
    repeated_writes: BTreeMap<Point, usize>,
    has_equal_arguments: bool,
    has_outdated_orders: bool,
    is_reported: bool,
}

impl PairWork {
    fn new(pair: &Pair) -> PairWork {
        let report = PairReport { pair: pair.clone(), ..PairReport::default() };
        PairWork { report, ..PairWork::default() }
    }

    fn record(&mut self, result: Result<(), Problem>) {
        if let Err(Problem::OfPair(why) | Problem::OfRun(why)) = result {
            self.report.problem = Some(why);
        }
    }

    fn observations(&self) -> impl Iterator<Item = usize> {
        self.trials.iter().map(|(at, _)| *at).chain(self.serial.iter().copied())
    }
}

struct Pairs<'a> {
    definition: &'a Definition,
    scenarios: Scenarios<'a>,
    observations: Observations,
    orders: BTreeMap<Vec<Action>, OrderRuns>,
    /// The pairs that need further trials, and those that wait to be judged.
    due: VecDeque<PairWork>,
    open: Vec<PairWork>,
    /// The pairs with an anomaly.
    anomalous: Vec<PairWork>,
    /// The writing calls that trials made more often than any serial order, in words.
    repeated_writes: Vec<(Point, String)>,
    list: &'a PairList,
    rng: Rng,
}

impl Pairs<'_> {
    fn perform(&mut self) {
        let end = self.list.time.map(|time| self.scenarios.driver.now() + time);
        let mut is_over = false;
        while !is_over && let Some(work) = self.due.pop_front() {
            let is_futile = !self.try_pair(work);
            self.review();
            is_over = is_futile || end.is_some_and(|end| self.scenarios.driver.now() >= end);
            if is_over || self.due.is_empty() {
                self.complete();
                // Later pairs may have shown that a field varies. An anomaly in it then needs more repetitions.
                self.open.append(&mut self.anomalous);
                self.complete();
            }
        }
        for work in self.anomalous.iter().filter(|work| !work.is_reported) {
            self.scenarios.driver.note(work.report.to_note());
        }
    }

    /// Performs its next trials. Returns whether the run can go on.
    fn try_pair(&mut self, mut work: PairWork) -> bool {
        let is_serial = self.definition.is_serial();
        // A run with a time limit must complete each pair that it begins.
        let has_two_passes = is_serial && self.list.time.is_none() && self.list.pairs.len() > 1;
        work.extent = if has_two_passes && work.extent == Extent::None {
            Extent::Writes
        } else {
            Extent::All
        };
        work.repetitions.clear();
        self.show_progress(&work);
        let cases = cases::cases(self.definition, &work.report.pair, &self.scenarios.choices);
        let count = if work.extent == Extent::All { cases.len() } else { 1 };
        let tried = cases
            .iter()
            .take(count)
            .try_for_each(|case| self.try_case(case, cases.len(), &mut work));
        // What changes slowly, such as a count of all objects, must not pass for the effect of an operation.
        let tried = tried.and_then(|()| if is_serial { self.run_serially(&[]) } else { Ok(()) });
        let can_go_on = !matches!(tried, Err(Problem::OfRun(_)));
        work.record(tried);
        self.open.push(work);
        can_go_on
    }

    fn show_progress(&mut self, work: &PairWork) {
        let (all, pair) = (&self.list.pairs, &work.report.pair);
        let number = 1 + all.iter().take_while(|other| *other != pair).count();
        let pass = if work.extent == Extent::Writes { "first pass, " } else { "" };
        let found = match self.anomalous.len() {
            0 => String::new(),
            count => format!("; {count} had an anomaly so far"),
        };
        self.scenarios.driver.progress(format!(
            "{pass}pair {number} of {}: {}{found}",
            all.len(),
            pair_name(pair)
        ));
    }

    fn try_case(&mut self, case: &Case, cases: usize, work: &mut PairWork) -> Result<(), Problem> {
        let orders = if self.definition.is_serial() { &ORDERS[..] } else { &ORDERS[1..3] };
        // What objects share may have changed since the first pass.
        if std::mem::take(&mut work.has_outdated_orders) {
            ORDERS[3..].iter().try_for_each(|clients| self.run_serially(&case.order(clients)))?;
        }
        // The runs of an order are apart, so that what changes with time differs between them.
        for count in 1..=2 {
            for order in orders.iter().map(|clients| case.order(clients)) {
                if self.orders.get(&order).is_none_or(|runs| runs.count < count) {
                    self.run_serially(&order)?;
                }
                work.serial.extend(&self.orders[&order].observations);
            }
        }
        let calls = [0, 1].map(|client| &*self.orders[&case.order(&[client])].calls);
        if work.extent == Extent::Writes {
            let holds = work.holds.choose_writes(case, calls);
            return self
                .trials(case, 0, &holds)
                .into_iter()
                .try_for_each(|plan| self.run_trial(plan, work));
        }
        let starts = (2 * STARTS.0).div_ceil(cases).clamp(STARTS.1, STARTS.0);
        let (holds, left) = work.holds.choose(case, calls, (!self.list.all_holds).then_some(cases));
        work.report.holds_left += left as u64;
        for time in 0..self.list.times {
            let holds = if time == 0 { &work.holds.without_first_pass(&holds) } else { &holds };
            self.trials(case, starts, holds)
                .into_iter()
                .try_for_each(|plan| self.run_trial(plan, work))?;
            for order in
                orders.iter().skip(3).filter(|_| time > 0).map(|clients| case.order(clients))
            {
                self.run_serially(&order)?;
                work.serial.extend(&self.orders[&order].observations);
            }
        }
        Ok(())
    }

    /// The trials of a case whose operations have run alone.
    fn trials(&mut self, case: &Case, starts: usize, holds: &[Hold]) -> Vec<TrialPlan> {
        let alone = [0, 1].map(|client| &self.orders[&case.order(&[client])]);
        let plan = |first, start| TrialPlan { case: case.clone(), first, start };
        let mut plans = Vec::new();
        for Hold { client, call, message, .. } in holds.iter().cloned() {
            plans.push(plan(
                client,
                SecondStart::AtCall { call, message, usual: alone[1 - client].took },
            ));
        }
        for number in 0..starts {
            // In half of them, the second operation begins at a random moment of the first.
            let first = number % 2;
            let delay = if number % 4 < 2 { 0 } else { self.rng.below(100) as u32 };
            plans.push(plan(first, SecondStart::After(alone[first].took * delay / 100)));
        }
        plans
    }

    /// Keeps the results of a scenario, if the model is `serial`. Returns the position of its observation.
    fn observe(&mut self, done: Done) -> Option<usize> {
        let at = self
            .definition
            .serial
            .as_ref()
            .map(|test| self.observations.add(done, test, self.scenarios.driver.now()));
        self.observations.read_due(self.scenarios.driver);
        at
    }

    fn run_serially(&mut self, order: &[Action]) -> Result<(), Problem> {
        let mut why = String::new();
        for attempt in 1..=ATTEMPTS {
            let mut done = self.scenarios.perform(order, None, false)?;
            let (writes, mut calls, took) =
                (std::mem::take(&mut done.writes), std::mem::take(&mut done.calls), done.took);
            let at = self.observe(done);
            if let Some(run) = at.map(|at| &self.observations.all[at]) {
                let error = run
                    .error()
                    .filter(|_| attempt < ATTEMPTS || !run.is_answered())
                    .map(|error| format!("in the serial order [{}], {error}", run.describe()));
                if let Some(error) = error.or(run.failed_read().filter(|_| order.is_empty())) {
                    why = error;
                    continue;
                }
            }
            let runs = self.orders.entry(order.to_vec()).or_default();
            runs.took = if runs.count > 0 { took.min(runs.took) } else { took };
            runs.count += 1;
            calls.retain(|call| !runs.calls.contains(call));
            runs.calls.extend(calls);
            for (point, count) in writes {
                let most = runs.writes.entry(point).or_default();
                *most = count.max(*most);
            }
            runs.observations.extend(at);
            return Ok(());
        }
        Err(if order.is_empty() { Problem::OfRun(why) } else { Problem::OfPair(why) })
    }

    fn run_trial(&mut self, plan: TrialPlan, work: &mut PairWork) -> Result<(), Problem> {
        for attempt in 1..=ATTEMPTS {
            let done = self.scenarios.perform(
                &plan.case.order(&[plan.first, 1 - plan.first]),
                Some(&plan.start),
                !work.repetitions.is_empty(),
            )?;
            self.inspect(&plan.case, &done, work);
            let is_held = done.scenario.trial.as_ref().is_some_and(|it| it.held.is_some());
            work.trials.extend(self.observe(done).map(|at| (at, plan.clone())));
            match &plan.start {
                SecondStart::AtCall { call, .. } if !is_held => {
                    work.report
                        .missed
                        .extend((attempt == ATTEMPTS).then(|| call.point.to_string()));
                }
                _ => break,
            }
        }
        Ok(())
    }

    /// Notes what is odd about a trial, whatever its results.
    fn inspect(&mut self, case: &Case, done: &Done, work: &mut PairWork) {
        if let [.., (one, _), (other, _)] = &done.steps[..]
            && one == other
            && !case.is_symmetric()
            && !std::mem::replace(&mut work.has_equal_arguments, true)
        {
            let text = format!(
                "two arguments of {} should differ, but both were {}: change its `value`",
                one.f,
                short(&one.arg)
            );
            self.scenarios.driver.note(warning::note(&text));
        }
        for (point, count) in done.writes.iter().filter(|_| self.definition.is_serial()) {
            let serial = ORDERS
                .iter()
                .filter_map(|clients| self.orders[&case.order(clients)].writes.get(point));
            if Some(count) > serial.max() {
                *work.repeated_writes.entry(point.clone()).or_default() += 1;
            }
        }
    }

    /// Reviews the pairs until none is open.
    fn complete(&mut self) {
        self.review();
        while let Some(due) =
            self.observations.next_due().filter(|_| !self.scenarios.driver.is_stopped())
        {
            self.scenarios.driver.wait_until(due);
            self.review();
        }
    }

    fn warn(&mut self) {
        let Some(test) = &self.definition.serial else { return };
        for text in test.warnings(&self.observations.all) {
            self.scenarios.driver.note(warning::note(&text));
        }
        for (point, trials) in &self.repeated_writes {
            let reads = test.closing_reads.join(" or ");
            let reason = format!(
                "{trials} made this call more often than any serial order: let {reads} return its effect"
            );
            self.scenarios
                .driver
                .note(Property::RepeatedCalls.unchecked(reason).of(point.to_string()).note());
        }
    }

    /// Judges the pairs whose objects are stable. Each gets its report, or more runs.
    fn review(&mut self) {
        self.observations.read_due(self.scenarios.driver);
        for mut work in std::mem::take(&mut self.open) {
            let is_stable = |this: &Self, work: &PairWork| {
                !work.observations().any(|at| this.observations.is_pending(at))
            };
            let assessment = is_stable(self, &work).then(|| self.assess(&work)).flatten();
            if let Some(Assessment { doubt: Some(_), worst, needs_partial_orders, .. }) = assessment
                && work.repetitions.get(&work.trials[worst].1.case.actions) < Some(&MAX_REPETITIONS)
            {
                let orders = if needs_partial_orders { &ORDERS[..] } else { &ORDERS[3..] };
                let repeated = self.repeat(worst, orders, &mut work);
                work.record(repeated);
            }
            match is_stable(self, &work) {
                true => self.close(work, assessment.filter(|it| it.doubt.is_none())),
                false => self.open.push(work),
            }
        }
    }

    fn close(&mut self, mut work: PairWork, anomaly: Option<Assessment>) {
        let has_impossible_state = anomaly
            .as_ref()
            .is_some_and(|it| it.trial_results[it.worst] == TrialResult::ImpossibleState);
        let has_trials_left = work.extent == Extent::Writes && work.report.problem.is_none();
        if has_trials_left && !has_impossible_state {
            work.has_outdated_orders = true;
            return self.due.push_back(work);
        }
        if !has_trials_left && !std::mem::replace(&mut work.is_reported, true) {
            self.scenarios.driver.note(work.report.to_note());
        }
        // An impossible state says more, but an impossible reply may be harmless.
        if !has_impossible_state {
            for (point, trials) in std::mem::take(&mut work.repeated_writes) {
                let (trials, pair) = (counted(trials, "trial"), pair_name(&work.report.pair));
                self.repeated_writes.push((point, format!("{trials} of {pair}")));
            }
        }
        self.anomalous.extend(anomaly.map(|_| work));
    }

    /// What the checker will say about a pair, if it has a mismatch.
    fn assess(&self, work: &PairWork) -> Option<Assessment> {
        let (all, allowed) = (&self.observations.all, &self.definition.serial.as_ref()?.allowed);
        let trials: Vec<_> = work.trials.iter().map(|(at, _)| &all[*at]).collect();
        let assess = |orders: SerialOrders<'_>| {
            orders
                .of_pair(&trials)
                .unwrap_or(orders)
                .assess(&trials, allowed)
                .filter(|it| it.mismatches > 0)
        };
        // Its own orders usually explain all trials, and take much less time to learn.
        assess(SerialOrders::new(work.serial.iter().map(|at| &all[*at])))?;
        let stable = (0..all.len()).filter(|at| !self.observations.is_pending(*at));
        assess(SerialOrders::new(stable.map(|at| &all[at])))
    }

    /// Repeats the trial with this number and these serial orders, in turns.
    fn repeat(
        &mut self,
        trial: usize,
        orders: &[&[usize]],
        work: &mut PairWork,
    ) -> Result<(), Problem> {
        let (plan, is_first) = (work.trials[trial].1.clone(), work.repetitions.is_empty());
        // The runs without an operation keep their results, which show what changes slowly.
        let earlier = work
            .observations()
            .filter(|at| is_first && !self.observations.all[*at].scenario.steps.is_empty());
        let earlier: Vec<usize> = earlier.collect();
        let repetitions = work.repetitions.entry(plan.case.actions).or_default();
        let count = REPETITIONS.max(*repetitions / 2);
        *repetitions += count;
        for _ in 0..count {
            self.run_trial(plan.clone(), work)?;
            for order in orders.iter().map(|clients| plan.case.order(clients)) {
                self.run_serially(&order)?;
                work.serial.extend(&self.orders[&order].observations);
            }
        }
        self.run_serially(&[])?;
        // Slow work may have ended since these were read.
        earlier
            .into_iter()
            .for_each(|at| self.observations.read_later(at, self.scenarios.driver.now()));
        Ok(())
    }
}
