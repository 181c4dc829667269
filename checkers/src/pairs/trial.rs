//! Judges one trial: the serial orders become a model, and the search for a linearization decides.
//!
//! A successful reply without an effect is an impossible reply if its fields are not those of any
//! serial call with an effect. A status 500 that only trials have is the usual symptom of
//! get-or-create, and needs the stricter of the two significance levels.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use danso_vocab::{
    AnyOf, Call, Event, History, Limits, Nondeterministic, Outcome, Process, Ret, Time, Value,
    Verdict,
};

use super::observation::{Observation, Reply, Step};
use super::orders::{ROOT, SerialOrders};
use crate::linearizable::linearizable;

/// How often the serial orders must have run again before a mismatch is an anomaly.
pub const REPETITIONS: usize = 3;
/// How many trials of its pair must not match. Trials and serial runs alternate, so each halves the
/// chance that a random result has occurred only in trials.
const MISMATCHES: usize = 3;
const MISMATCHES_AT_VARYING_PATHS: usize = 14;
/// Dated runs have many more trials than serial runs, so they need a significance level instead.
const LEVEL: f64 = 0.02;
const LEVEL_AT_VARYING_PATHS: f64 = 1e-4;
const TOO_MANY_REQUESTS: i64 = 429;

/// The probability that so many random results all fall on trials, and none on a serial run (Fisher's exact test).
fn chance(mismatches: usize, trials: usize, serial: usize) -> f64 {
    (0..mismatches).map(|at| (trials - at) as f64 / (trials + serial - at) as f64).product()
}

/// What the serial orders say about the trials of a pair.
pub struct Assessment {
    /// One for each trial.
    pub trial_results: Vec<TrialResult>,
    /// The position of the first of the most serious trials.
    pub worst: usize,
    /// The number of trials that no order explains.
    pub mismatches: usize,
    /// Why these are not an anomaly yet.
    pub doubt: Option<String>,
    /// Whether an operation of the worst trial may have had no effect.
    pub needs_partial_orders: bool,
}

/// What the serial orders say about a trial, from the least serious.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum TrialResult {
    /// One of them has its replies and its state.
    Explained,
    /// It has other replies, of operations that may have any.
    Allowed,
    /// Why it cannot be judged.
    Undecided(String),
    /// One explains it, apart from a status 500 that never occurred serially.
    ServerError,
    /// One has its state, but with other replies.
    ImpossibleReply,
    /// None has its state.
    ImpossibleState,
}

impl TrialResult {
    /// Whether no serial order explains the trial.
    pub fn is_mismatch(&self) -> bool {
        *self >= TrialResult::ServerError
    }
}

/// The model of one trial. A state is a node of the serial orders, and an argument is the position of
/// an operation in the trial. The closing reads come last, as one operation.
struct Transitions(BTreeMap<(usize, i64), Vec<usize>>);

impl Nondeterministic for Transitions {
    type State = usize;

    fn name(&self) -> &'static str {
        "serial"
    }

    fn init(&self) -> Vec<usize> {
        vec![ROOT]
    }

    fn steps(&self, node: &usize, _: &str, position: &Value, ret: Ret<'_>) -> Vec<usize> {
        let next = position.int().and_then(|position| self.0.get(&(*node, position)));
        next.into_iter().flatten().copied().chain((ret == Ret::Unknown).then_some(*node)).collect()
    }
}

/// The history of so many steps, of which the last two overlap, and of the reads after them.
fn history(steps: usize) -> History {
    let process = |at: usize| Process(at as u32);
    let invoke =
        |at| Event::Invoke { process: process(at), node: None, call: Call::new("step", at as i64) };
    let complete = |at| Event::Complete { process: process(at), outcome: Outcome::Ok(Value::Nil) };
    let mut events: Vec<_> = (0..=steps).flat_map(|at| [invoke(at), complete(at)]).collect();
    events.swap(2 * steps - 3, 2 * steps - 2);
    History::from_events((1..).map(Time).zip(events)).expect("each process has one operation")
}

impl SerialOrders<'_> {
    /// Judges a trial. The operations in `allowed` may have impossible replies.
    fn judge(&self, trial: &Observation, allowed: &BTreeSet<String>) -> TrialResult {
        let is_damaged = trial.is_dated()
            && trial.unreadable().is_some()
            && self.runs.iter().all(|run| run.unreadable().is_none());
        if let Some(why) = trial.unread().filter(|_| !is_damaged).or_else(|| self.missing(trial)) {
            return TrialResult::Undecided(why);
        }
        let errors = trial
            .steps
            .iter()
            .rev()
            .take(2)
            .filter(|step| trial.is_dated() && self.is_new_error(step));
        let of_error = |step: &Step| {
            if allowed.contains(&*step.call.f) {
                TrialResult::Allowed
            } else {
                TrialResult::ServerError
            }
        };
        let least = errors.map(of_error).max().unwrap_or(TrialResult::Explained);
        for trial_result in
            [TrialResult::Explained, TrialResult::Allowed, TrialResult::ImpossibleReply]
        {
            let is_compared = |step: &Step| match trial_result {
                TrialResult::Explained => true,
                TrialResult::Allowed => !allowed.contains(&*step.call.f),
                _ => false,
            };
            let checker = linearizable(AnyOf(self.transitions(trial, &is_compared)));
            let finding = checker.check(&history(trial.steps.len()), &Limits::default());
            match finding.verdict {
                Verdict::Valid => return trial_result.max(least),
                Verdict::Unknown => return TrialResult::Undecided(finding.reason),
                Verdict::Invalid => {}
            }
        }
        TrialResult::ImpossibleState
    }

    /// A serial order that the trial needs, and that has not run twice.
    fn missing(&self, trial: &Observation) -> Option<String> {
        let Some(setup) = trial.steps.len().checked_sub(2) else {
            return Some("a trial has fewer than two operations".to_owned());
        };
        let orders = trial.both_orders();
        let mut parts =
            orders.iter().flat_map(|order| (setup..=order.len()).map(|end| &order[..end]));
        parts.find_map(|order| {
            let steps = order.iter().map(|at| &trial.steps[*at]);
            let runs: usize = self
                .ways(steps.clone())
                .iter()
                .map(|way| self.nodes[way[order.len()]].runs.len())
                .sum();
            let names = Vec::from_iter(steps.map(|step| &*step.call.f)).join(", ");
            (runs < 2).then(|| format!("the serial order [{names}] was not completed twice"))
        })
    }

    /// Judges the trials of one pair; `None` if there are none.
    pub fn assess(
        &self,
        trials: &[&Observation],
        allowed: &BTreeSet<String>,
    ) -> Option<Assessment> {
        let trial_results: Vec<_> = trials.iter().map(|trial| self.judge(trial, allowed)).collect();
        let is_held =
            |at: usize| trials[at].scenario.trial.as_ref().is_some_and(|it| it.held.is_some());
        let worst = (0..trials.len()).rev().max_by_key(|at| (&trial_results[*at], is_held(*at)))?;
        let (trial, mismatches) =
            (trials[worst], trial_results.iter().filter(|it| it.is_mismatch()).count());
        let doubt = match () {
            () if mismatches == 0 => None,
            () if self.repetitions(trial) < REPETITIONS => {
                Some("the serial orders were not repeated".to_owned())
            }
            () if let Some(step) = self.rate_limited(trial) => Some(format!(
                "the serial runs refused {} even when it came first: turn off any rate limit",
                step.call.f
            )),
            () => (!self.is_significant(trials, &trial_results, self.may_be_chance(trial))).then(
                || {
                    format!(
                        "only in {mismatches} of {} trials, so it may be a rare serial result",
                        trials.len()
                    )
                },
            ),
        };
        let needs_partial_orders = mismatches > 0 && self.candidates(trial).len() > 2;
        Some(Assessment { trial_results, worst, mismatches, doubt, needs_partial_orders })
    }

    /// An accepted operation of a trial that the order which begins with it has refused so far, for a
    /// reason outside the object: it has been accepted in the same state, or the status says so.
    fn rate_limited<'t>(&self, trial: &'t Observation) -> Option<&'t Step> {
        let setup = trial.steps.len() - 2;
        let accepts = |node: &usize| self.nodes[*node].step.is_some_and(Step::is_accepted);
        let is_limited = |node: &usize| {
            self.nodes[*node]
                .step
                .is_some_and(|it| matches!(it.reply, Reply::Refused(Some(TOO_MANY_REQUESTS))))
        };
        trial.both_orders().iter().filter(|_| trial.is_dated()).find_map(|order| {
            let first = &trial.steps[order[setup]];
            let ways = self.ways(order.iter().map(|at| &trial.steps[*at]));
            let mut replies = ways.iter().flat_map(|way| self.after(way[setup], first));
            let accepted = ways.iter().filter(|way| accepts(&way[setup + 1]));
            let times = accepted
                .flat_map(|way| &self.nodes[way[order.len()]].runs)
                .filter_map(|run| run.scenario.read);
            // A few runs right after a limit has ended do not show which fields change with time.
            let is_learnt = times.clone().min().zip(times.max()).is_some_and(|(from, to)| {
                Some(from) < trial.scenario.read || Time(to) - Time(from) > Duration::from_secs(1)
            });
            (first.is_accepted() && !is_learnt && replies.any(|it| accepts(&it) || is_limited(&it)))
                .then_some(first)
        })
    }

    /// Whether the mismatches are too many to be results that the serial runs lack by chance.
    fn is_significant(
        &self,
        trials: &[&Observation],
        trial_results: &[TrialResult],
        is_at_varying_paths: bool,
    ) -> bool {
        let mismatches = trial_results.iter().filter(|it| it.is_mismatch()).count();
        if !trials[0].is_dated() {
            return mismatches
                >= if is_at_varying_paths { MISMATCHES_AT_VARYING_PATHS } else { MISMATCHES };
        }
        let serial = self
            .runs
            .iter()
            .filter(|run| trials.iter().any(|it| it.steps.len() == run.steps.len()))
            .count();
        let repeated = trials
            .iter()
            .zip(trial_results)
            .filter(|(it, _)| it.scenario.trial.as_ref().is_some_and(|it| it.is_repetition));
        let (again, repetitions) =
            (repeated.clone().filter(|(_, it)| it.is_mismatch()).count(), repeated.count());
        let least = chance(mismatches, trials.len(), serial).min(chance(
            again,
            repetitions,
            serial.min(2 * repetitions),
        ));
        mismatches >= MISMATCHES
            && least <= if is_at_varying_paths { LEVEL_AT_VARYING_PATHS } else { LEVEL }
    }

    /// The orders that could explain a trial: also those without an operation that may have had no effect.
    pub(super) fn candidates(&self, trial: &Observation) -> Vec<Vec<usize>> {
        let mut orders = Vec::from(trial.both_orders());
        for (at, step) in trial.steps.iter().enumerate().rev().take(2) {
            if !step.is_accepted() || trial.is_dated() && self.looks_refused(step) {
                let without =
                    |order: Vec<usize>| order.into_iter().filter(|it| *it != at).collect();
                orders.extend(orders.clone().into_iter().map(without));
            }
        }
        orders
    }

    /// How often each of them has run after the trial. Only then is it known what changes with time.
    fn repetitions(&self, trial: &Observation) -> usize {
        let orders =
            if trial.is_dated() { self.candidates(trial) } else { trial.both_orders().into() };
        let counts = orders.iter().map(|order| {
            let ways = self.ways(order.iter().map(|at| &trial.steps[*at]));
            let runs = ways.iter().flat_map(|way| &self.nodes[way[order.len()]].runs);
            runs.filter(|run| run.scenario.read > trial.scenario.read).count()
        });
        counts.min().unwrap_or(0)
    }

    fn transitions(&self, trial: &Observation, is_compared: &dyn Fn(&Step) -> bool) -> Transitions {
        let mut table = BTreeMap::new();
        for order in trial.both_orders() {
            let mut nodes = BTreeSet::from([ROOT]);
            for at in order {
                for node in std::mem::take(&mut nodes) {
                    let step = &trial.steps[at];
                    let mut next = self.after(node, step);
                    if is_compared(step) && !matches!(step.reply, Reply::Unknown(..)) {
                        next.retain(|child| self.reply_differences(*child, step).is_empty());
                    }
                    // Contention may cause any refusal or error, provided that it has no effect. But
                    // a status that the serial order has too must have its effect, such as a count.
                    let may_do_nothing = match step.reply {
                        Reply::Accepted(..) => {
                            !is_compared(step) && trial.is_dated() && self.looks_refused(step)
                        }
                        Reply::Refused(Some(_)) => next
                            .iter()
                            .all(|child| !self.reply_differences(*child, step).is_empty()),
                        Reply::Refused(None) | Reply::Unknown(..) => true,
                    };
                    next.extend(may_do_nothing.then_some(node));
                    nodes.extend(&next);
                    table.insert((node, at as i64), next);
                }
            }
            nodes.retain(|node| {
                !self.nodes[*node].runs.is_empty()
                    && self.state_differences(*node, trial).is_empty()
                    && self.differences_of_ids_and_dates(*node, trial, is_compared).is_empty()
            });
            table.extend(
                nodes.into_iter().map(|node| ((node, trial.steps.len() as i64), vec![node])),
            );
        }
        Transitions(table)
    }
}
