//! Performs pairs of operations in place of a load. In each trial one of them is held before a write
//! while the other runs, or both begin together. With the model `serial`, their serial orders run too.

mod cases;
mod observations;
mod scenario;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use danso_checkers::pairs::{Assessment, REPETITIONS, SerialOrders};
use danso_vocab::driver::{Driver, SecondStart, Write};
use danso_vocab::scenario::{PairReport, pair_name};
use danso_vocab::{Rng, WorkerInfo};

use self::cases::{Action, Case};
use self::observations::Observations;
use self::scenario::{Done, Problem, Scenarios};
use super::definition::Definition;
use super::run::Run;
use super::values::Unique;

/// The serial orders of a case, by client. A trial needs the first three if an operation has no effect.
const ORDERS: [&[usize]; 5] = [&[], &[0], &[1], &[0, 1], &[1, 0]];
/// How often a serial order with an error is attempted, and a trial that does not reach its write.
const ATTEMPTS: u32 = 3;
/// How often both operations begin together if danso sees their writes, and if it does not.
const STARTS: (u32, u32) = (2, 12);
/// How often a trial and its serial orders are repeated for one pair.
const MAX_REPETITIONS: usize = 60;

/// Performs the pairs of a run that has so many workers. With the model `serial`, unique numbers have
/// seven digits, so that they are recognized in results, and `salt` decides where they begin.
pub fn perform_pairs(run: &Run, driver: &mut dyn Driver, rng: &Rng, workers: u32, salt: u64) {
    let (definition, began) = (&*run.definition, driver.now());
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
        open: Vec::new(),
        anomalies: 0,
        rng: rng.clone(),
    };
    for (at, pair) in list.pairs.iter().enumerate() {
        let driver = &mut *pairs.scenarios.driver;
        if at > 0 && list.time.is_some_and(|time| driver.now() >= began + time) {
            break;
        }
        let found = if pairs.anomalies > 0 {
            format!(", {} with an anomaly", pairs.anomalies)
        } else {
            String::new()
        };
        driver.progress(format!(
            "pair {} of {}{found}: {}",
            at + 1,
            list.pairs.len(),
            pair_name(pair)
        ));
        let mut work = PairWork {
            report: PairReport { pair: pair.clone(), ..PairReport::default() },
            ..PairWork::default()
        };
        let tried = cases::cases(definition, pair, rng)
            .iter()
            .try_for_each(|case| pairs.try_case(case, list.times, &mut work));
        // What changes slowly, such as a count of all objects, must not pass for the effect of an operation.
        let tried = tried
            .and_then(|()| if definition.is_serial() { pairs.run_serially(&[]) } else { Ok(()) });
        let is_futile = matches!(tried, Err(Problem::OfRun(_)));
        work.record(tried);
        pairs.open.push(work);
        pairs.review();
        if is_futile {
            break;
        }
    }
    while let Some(due) =
        pairs.observations.next_due().filter(|_| !pairs.scenarios.driver.is_stopped())
    {
        pairs.scenarios.driver.wait_until(due);
        pairs.review();
    }
    pairs.scenarios.finish();
}

/// The runs of a serial order.
#[derive(Default)]
struct OrderRuns {
    count: u32,
    observations: Vec<usize>,
    /// The writes that its last operation made each time. Others may be work in the background.
    writes: Vec<Write>,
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

/// A pair that has no report yet.
#[derive(Default)]
struct PairWork {
    report: PairReport,
    /// Its trials, and the serial runs that they need, by the positions of their observations.
    trials: Vec<(usize, TrialPlan)>,
    serial: BTreeSet<usize>,
    repetitions: usize,
}

impl PairWork {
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
    open: Vec<PairWork>,
    anomalies: u32,
    rng: Rng,
}

impl Pairs<'_> {
    fn try_case(&mut self, case: &Case, times: u32, work: &mut PairWork) -> Result<(), Problem> {
        let orders = if self.definition.is_serial() { &ORDERS[..] } else { &ORDERS[1..3] };
        // The runs of an order are apart, so that what changes with time differs between them.
        for count in 1..=2 {
            for order in orders.iter().map(|clients| case.order(clients)) {
                if self.orders.get(&order).is_none_or(|runs| runs.count < count) {
                    self.run_serially(&order)?;
                }
                work.serial.extend(&self.orders[&order].observations);
            }
        }
        for _ in 0..times {
            self.trials(case).into_iter().try_for_each(|plan| self.run_trial(plan, work))?;
        }
        Ok(())
    }

    /// The trials of a case whose operations have run alone.
    fn trials(&mut self, case: &Case) -> Vec<TrialPlan> {
        let alone = [0, 1].map(|client| &self.orders[&case.order(&[client])]);
        let plan = |first, start| TrialPlan { case: case.clone(), first, start };
        let mut plans = Vec::new();
        for first in 0..if case.is_symmetric() { 1 } else { 2 } {
            let (writes, usual) = (alone[first].writes.iter().cloned(), alone[1 - first].took);
            plans.extend(writes.map(|write| plan(first, SecondStart::AtWrite { write, usual })));
        }
        for number in 0..if plans.is_empty() { STARTS.1 } else { STARTS.0 } {
            // In half of them, the second operation begins at a random moment of the first.
            let first = number as usize % 2;
            let delay = if number % 4 < 2 { 0 } else { self.rng.below(100) as u32 };
            plans.push(plan(first, SecondStart::After(alone[first].took * delay / 100)));
        }
        plans
    }

    /// Keeps the results of a scenario, if the model is `serial`. Returns the position of its observation.
    fn observe(&mut self, done: Done) -> Option<usize> {
        let at = self
            .definition
            .is_serial()
            .then(|| self.observations.add(done, self.scenarios.driver.now()));
        self.observations.read_due(self.scenarios.driver);
        at
    }

    fn run_serially(&mut self, order: &[Action]) -> Result<(), Problem> {
        let mut why = String::new();
        for attempt in 1..=ATTEMPTS {
            let mut done = self.scenarios.perform(order, None)?;
            let (mut writes, mut took) = (std::mem::take(&mut done.writes), done.took);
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
            if runs.count > 0 {
                writes.retain(|write| runs.writes.contains(write));
                took = took.min(runs.took);
            }
            (runs.count, runs.writes, runs.took) = (runs.count + 1, writes, took);
            runs.observations.extend(at);
            return Ok(());
        }
        Err(if order.is_empty() { Problem::OfRun(why) } else { Problem::OfPair(why) })
    }

    fn run_trial(&mut self, plan: TrialPlan, work: &mut PairWork) -> Result<(), Problem> {
        for attempt in 1..=ATTEMPTS {
            let done = self
                .scenarios
                .perform(&plan.case.order(&[plan.first, 1 - plan.first]), Some(&plan.start))?;
            let is_held = done.scenario.trial.as_ref().is_some_and(|it| it.held.is_some());
            work.trials.extend(self.observe(done).map(|at| (at, plan.clone())));
            match &plan.start {
                SecondStart::AtWrite { write, .. } if !is_held => {
                    work.report
                        .missed
                        .extend((attempt == ATTEMPTS).then(|| write.point.to_string()));
                }
                _ => break,
            }
        }
        Ok(())
    }

    /// Judges the pairs whose objects are stable. Each gets its report, or more runs.
    fn review(&mut self) {
        self.observations.read_due(self.scenarios.driver);
        for mut work in std::mem::take(&mut self.open) {
            let is_stable = |this: &Self, work: &PairWork| {
                !work.observations().any(|at| this.observations.is_pending(at))
            };
            if is_stable(self, &work)
                && let Some(assessment) = self.assess(&work)
            {
                if assessment.doubt.is_none() {
                    self.anomalies += 1;
                } else if work.repetitions < MAX_REPETITIONS {
                    let repeated = self.repeat(assessment.worst, &mut work);
                    work.record(repeated);
                }
            }
            match is_stable(self, &work) {
                true => self.scenarios.driver.note(work.report.to_note()),
                false => self.open.push(work),
            }
        }
    }

    /// What the checker will say about a pair, if it has a mismatch.
    fn assess(&self, work: &PairWork) -> Option<Assessment> {
        let (all, allowed) = (&self.observations.all, &self.definition.serial.as_ref()?.allowed);
        let trials: Vec<_> = work.trials.iter().map(|(at, _)| &all[*at]).collect();
        let assess = |orders: SerialOrders<'_>| {
            orders.assess(&trials, allowed).filter(|it| it.mismatches > 0)
        };
        // Its own orders usually explain all trials, and take much less time to learn.
        assess(SerialOrders::new(work.serial.iter().map(|at| &all[*at])))?;
        let stable = (0..all.len()).filter(|at| !self.observations.is_pending(*at));
        assess(SerialOrders::new(stable.map(|at| &all[at])))
    }

    /// Repeats the trial with this number and its serial orders, in turns.
    fn repeat(&mut self, trial: usize, work: &mut PairWork) -> Result<(), Problem> {
        let ((at, plan), is_first) = (work.trials[trial].clone(), work.repetitions == 0);
        // The runs without an operation keep their results, which show what changes slowly.
        let earlier = work
            .observations()
            .filter(|at| is_first && !self.observations.all[*at].scenario.steps.is_empty());
        let earlier: Vec<usize> = earlier.collect();
        let orders =
            if self.observations.all[at].is_accepted() { &ORDERS[3..] } else { &ORDERS[..] };
        let count = REPETITIONS.max(work.repetitions / 2);
        work.repetitions += count;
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
