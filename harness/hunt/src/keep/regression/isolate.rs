//! Finds the sequence of a chain that causes an anomaly, by running parts of the chain.

use std::time::Duration;

use danso_runner::run::repeat::Frequency;
use danso_runner::shrink::schedule::Recurrence;
use danso_runner::shrink::sequence::without_points;
use danso_runner::shrink::settings::Relevance;
use danso_vocab::{Plan, Schedule};

use super::{CHAIN_CONFIRMATIONS, Effort, ROUNDS, Regression, is_reliable, round_time};
use crate::experiment::site::{Experiment, PointAction, Reach, Role, Site, Situation};
use crate::experiment::{AGAIN, Suspect, chain, conditions};
use crate::keep::reproducer::Reproducer;

/// How many sequences are run alone, before the others are bisected.
const LIKELY_SUSPECTS: usize = 3;
/// Sequences up to this length get the larger number of rounds at once.
const QUICK: Duration = Duration::from_secs(1);
/// The rounds of a held call. A race that shows in one of five is then missed in one run of 200.
const RACE_ROUNDS: u32 = 24;

/// Whether it holds a call that is frequent enough for many rounds.
fn is_race(suspect: &Suspect) -> bool {
    suspect.experiment.as_ref().is_some_and(|it| it.action.is_hold() && it.reach.is_frequent)
}

fn rounds(suspect: &Suspect) -> u32 {
    if is_race(suspect) { RACE_ROUNDS } else { ROUNDS[usize::from(suspect.took <= QUICK)] }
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
        let (likely, others) = self.suspects.split_at(self.suspects.len().min(LIKELY_SUSPECTS));
        for suspect in likely {
            if self.recurs_with(std::slice::from_ref(suspect), effort)? {
                return self.test_of(suspect, effort);
            }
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
        for (plan, purpose) in self.at_calls.iter().take_while(|_| !effort.is_over()) {
            let (shown, observed) = self.shown(plan, self.live, effort)?;
            if shown.is_disjoint(&self.names) {
                continue;
            }
            let mut suspects = purpose.suspects(&observed, &self.names);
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
        Ok(self.recurs(&chain::repeat(&self.round(suspects), rounds), effort)?
            == Recurrence::Recurs)
    }

    /// The test of a sequence with which the anomaly has just recurred.
    fn test_of(
        &self,
        suspect: &Suspect,
        effort: &Effort<'_>,
    ) -> anyhow::Result<Option<Reproducer>> {
        let (mut round, mut rounds) = (self.round(std::slice::from_ref(suspect)), rounds(suspect));
        let mut cause = suspect.experiment.clone();
        if let Some((alone, second)) = second_fault(&round, suspect)
            && self.recurs(&chain::repeat(&alone, rounds), effort)? == Recurrence::Recurs
        {
            (round, cause) = (alone, Some(second));
        }
        // The crash that provokes the point may be the cause.
        let (once, plain) =
            (Frequency { found: 1, of: 1 }, without_points(round.clone(), |_| true));
        if cause.as_ref().is_some_and(|it| it.site.situation == Situation::Restart)
            && self.recurs(&chain::repeat(&plain, rounds), effort)? == Recurrence::Recurs
        {
            let rate = self.confirm(&plain, rounds, once, CHAIN_CONFIRMATIONS, effort)?;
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
        let mut rate = self.confirm(&round, rounds, once, CHAIN_CONFIRMATIONS, effort)?;
        if rate.found < rate.of && !effort.is_over() {
            let none = Frequency { found: 0, of: 0 };
            rounds = if rounds < ROUNDS[1] { ROUNDS[1] } else { rounds * 2 };
            let again = self.confirm(&round, rounds, none, CHAIN_CONFIRMATIONS, effort)?;
            rate = if again.of > 0 { again } else { rate };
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
