//! Finds the sequence of a chain that causes an anomaly, by running parts of the chain.

use std::time::Duration;

use danso_runner::run::repeat::Frequency;
use danso_runner::shrink::deadline::Deadline;
use danso_runner::shrink::schedule::{FEW_FAULTS, Recurrence};
use danso_runner::shrink::sequence::without_points;
use danso_runner::shrink::settings::Relevance;
use danso_vocab::{Plan, Schedule};

use super::reruns::{ONCE, UNTRIED};
use super::{CHAIN_CONFIRMATIONS, Effort, MAX_LOAD, ROUNDS, Regression, is_reliable, round_time};
use crate::experiment::site::{Experiment, PointAction, Reach, Role, Site, Situation};
use crate::experiment::{AGAIN, Suspect, chain, conditions};
use crate::keep::reproducer::Reproducer;

/// How many sequences are run alone, before the others are bisected.
const LIKELY_SUSPECTS: usize = 3;
/// Sequences up to this length get the larger number of rounds at once.
const QUICK: Duration = Duration::from_secs(1);
/// The rounds of a held call. A race that shows in one of five is then missed in one run of 200.
const RACE_ROUNDS: u32 = 24;
/// The time that all rounds of a sequence may take at first, and those of a race.
const ROUNDS_TIME: Duration = Duration::from_secs(30);
const RACE_TIME: Duration = Duration::from_secs(60);

/// Whether it has a fault at a file operation.
pub(super) fn is_at_file(suspect: &Suspect) -> bool {
    suspect.experiment.as_ref().is_some_and(|it| !it.site.point.is_request())
}

/// Whether it holds a call that is frequent enough for many rounds.
fn is_race(suspect: &Suspect) -> bool {
    suspect.experiment.as_ref().is_some_and(|it| it.action.is_hold() && it.reach.is_frequent)
}

fn rounds(suspect: &Suspect) -> u32 {
    if is_race(suspect) {
        return fitting(RACE_ROUNDS, suspect, RACE_TIME);
    }
    fitting(ROUNDS[usize::from(suspect.took <= QUICK)], suspect, ROUNDS_TIME)
}

/// As many of these rounds as fit into this time, and at least one. Each round of a fault at a file
/// operation lets other writes survive, so it keeps them all.
fn fitting(rounds: u32, suspect: &Suspect, time: Duration) -> u32 {
    if is_at_file(suspect) {
        return rounds;
    }
    let most = time.as_millis() / suspect.took.as_millis().max(1);
    rounds.min(u32::try_from(most).unwrap_or(u32::MAX)).max(1)
}

/// The round with only the power failure that followed the fault of a suspect, and its experiment.
fn second_fault(round: &Plan, suspect: &Suspect) -> Option<(Plan, Experiment)> {
    let first = suspect.experiment.as_ref()?;
    let (point, situation) = (first.followed_by.clone()?, Situation::Load);
    let site = Site { point, situation, role: Role::Any, opened_by: None, ..first.site.clone() };
    let second = Experiment::new(site, Reach::default(), PointAction::PowerFailure);
    Some((chain::only_part(round, AGAIN)?, second))
}

impl Regression {
    /// The test that repeats a sequence with which the anomaly recurs.
    pub(super) fn isolate(&self, effort: &Effort<'_>) -> anyhow::Result<Option<Reproducer>> {
        let had_short_deadline = effort.has_short_deadline();
        match self.search_suspects(effort)? {
            None if had_short_deadline && !effort.has_short_deadline() => {
                self.search_suspects(effort)
            }
            test => Ok(test),
        }
    }

    fn search_suspects(&self, effort: &Effort<'_>) -> anyhow::Result<Option<Reproducer>> {
        let count = self.suspects.len().min(LIKELY_SUSPECTS * effort.clusters);
        let (likely, others) = self.suspects.split_at(count);
        let alone = Vec::from_iter(likely.iter().map(|suspect| self.repeated(suspect)));
        if let Some(position) = self.first_recurring(&alone, effort)? {
            return self.test_of(&likely[position], effort);
        }
        let mut rest = others;
        while !rest.is_empty() {
            let (first, second) = rest.split_at(rest.len().div_ceil(2));
            rest = match (self.recurs_with(first, effort)?, first) {
                (true, [suspect]) => return self.test_of(suspect, effort),
                (true, _) => first,
                (false, _) => second,
            };
        }
        Ok(None)
    }

    /// A reliable test with one fault at a call, if one of the other runs shows the anomaly.
    pub(super) fn isolate_at_calls(
        &self,
        effort: &Effort<'_>,
    ) -> anyhow::Result<Option<Reproducer>> {
        for (plan, purpose) in self.at_calls.iter().filter(|(plan, _)| effort.may_try(plan)) {
            let rerun = self.run_once(plan, self.live, Deadline::Shortened, effort)?;
            if !rerun.has_recurred {
                continue;
            }
            let mut suspects = purpose.suspects(&rerun.observed, &self.names);
            suspects.truncate(LIKELY_SUSPECTS);
            let other = Regression { run: None, plan: plan.clone(), suspects, ..self.clone() };
            if let Some(test) = other.isolate(effort)? {
                return Ok(Some(test));
            }
        }
        Ok(None)
    }

    /// One round of these sequences.
    fn round(&self, suspects: &[Suspect]) -> Plan {
        let names: Vec<&str> = suspects.iter().map(|suspect| &*suspect.name).collect();
        chain::select(&self.plan, &names, suspects.iter().map(round_time).sum())
    }

    /// The plan that repeats one sequence.
    pub(super) fn repeated(&self, suspect: &Suspect) -> Plan {
        chain::repeat(&self.round(std::slice::from_ref(suspect)), rounds(suspect))
    }

    fn recurs_with(&self, suspects: &[Suspect], effort: &Effort<'_>) -> anyhow::Result<bool> {
        let rounds = if let [suspect] = suspects { rounds(suspect) } else { 1 };
        Ok(self.probe(&chain::repeat(&self.round(suspects), rounds), effort)? == Recurrence::Recurs)
    }

    /// The number of rounds for the test of a sequence, and how often the anomaly recurs with these.
    /// A test with few faults is preferred if it fails often enough.
    fn confirm_rounds(
        &self,
        suspect: &Suspect,
        round: &Plan,
        rounds: u32,
        effort: &Effort<'_>,
    ) -> anyhow::Result<(u32, Frequency)> {
        let few = (FEW_FAULTS / round.schedule.injections.len().max(1)).max(1) as u32;
        if few < rounds && !is_at_file(suspect) {
            let plan = chain::repeat(round, few);
            let rate = self.count_until(1, &plan, UNTRIED, effort.confirmations(), effort)?;
            if effort.suffices(rate) || rate.found > 0 && effort.is_over() {
                return Ok((few, rate));
            }
        }
        let known = effort.known_rate(&chain::repeat(round, rounds));
        let rate = self.confirm(round, rounds, known, CHAIN_CONFIRMATIONS, effort)?;
        let more = if rounds < ROUNDS[1] { ROUNDS[1] } else { rounds * 2 };
        let more = fitting(more, suspect, MAX_LOAD);
        if rate.found == 0 || effort.suffices(rate) || more <= rounds {
            return Ok((rounds, rate));
        }
        let again = self.confirm(round, more, UNTRIED, CHAIN_CONFIRMATIONS, effort)?;
        Ok(if again.found > 0 { (more, again) } else { (rounds, rate) })
    }

    /// The test of a sequence with which the anomaly has just recurred.
    fn test_of(
        &self,
        suspect: &Suspect,
        effort: &Effort<'_>,
    ) -> anyhow::Result<Option<Reproducer>> {
        let (mut round, rounds) = (self.round(std::slice::from_ref(suspect)), rounds(suspect));
        let mut cause = suspect.experiment.clone();
        if let Some((alone, second)) = second_fault(&round, suspect)
            && self.recurs(&chain::repeat(&alone, rounds), effort)? == Recurrence::Recurs
        {
            (round, cause) = (alone, Some(second));
        }
        // The crash that provokes the point may be the cause.
        let plain = without_points(round.clone(), |_| true);
        if cause.as_ref().is_some_and(|it| it.site.situation == Situation::Restart)
            && !plain.schedule.injections.is_empty()
            && self.recurs(&chain::repeat(&plain, rounds), effort)? == Recurrence::Recurs
        {
            let rate = self.confirm(&plain, rounds, ONCE, CHAIN_CONFIRMATIONS, effort)?;
            if rate.found > 1 || rate.of == 1 {
                (round, cause) = (plain, None);
            }
        }
        let mut milder = round.clone();
        milder.schedule.injections.iter_mut().for_each(|it| conditions::use_journal(&mut it.fault));
        if milder != round
            && self.recurs(&chain::repeat(&milder, rounds), effort)? == Recurrence::Recurs
        {
            round = milder;
        }
        let (rounds, mut rate) = self.confirm_rounds(suspect, &round, rounds, effort)?;
        if rate.found == 0 {
            // It has recurred only with the shortened deadline, so the search continues without that.
            effort.reruns.borrow_mut().short_deadline = None;
            return Ok(None);
        }
        if self.run.is_none() && !is_reliable(Some(rate)) {
            return Ok(None);
        }
        // The anomaly may recur because the load alone causes it.
        let mut calm = Plan { schedule: Schedule::default(), ..round.clone() };
        calm.load.time =
            Duration::from_secs((suspect.took * rounds).as_secs()) + chain::WARM_UP * 3;
        let is_cause = match self.recurs(&calm, effort)? {
            Recurrence::Gone => rate.found > 1 || suspect.has_evidence,
            Recurrence::Over => suspect.has_evidence,
            // Whether the load alone shows a race depends on the machine, so the holds stay.
            Recurrence::Recurs if is_race(suspect) => false,
            Recurrence::Recurs => {
                return self.reinforce(&calm, Reproducer::default(), effort).map(Some);
            }
        };
        let mut relevance = Relevance::new(&round);
        if is_reliable(Some(rate)) && !is_race(suspect) {
            (round, rate, relevance) = self.smaller_round((round, rate), rounds, effort)?;
        }
        let settings = relevance.described(&round);
        let test = self.write(&chain::repeat(&round, rounds), Some(rate), settings, effort)?;
        let cause = cause.filter(|_| is_cause);
        Ok(Some(Reproducer { cause: cause.map(|experiment| (experiment, round)), ..test }))
    }
}
