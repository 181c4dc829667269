//! A system can be slow to recover because other clusters take its processors, or because the hunt has
//! added clients. So a run with `no-recovery` is repeated alone before that becomes a finding. So is
//! one with a saga that is still open.
//!
//! It is repeated unchanged, and then with the clients of the test, even after the budget. If only
//! more clients show the anomaly, the line `needs` says so. If it does not recur, the hunt is
//! `unknown`.

use std::rc::Rc;

use danso_record::anomaly::{NO_RECOVERY, STILL_OPEN};
use danso_record::hunt::{Condition, Found};
use danso_record::{Anomaly, Symptom};
use danso_runner::shrink::deadline;
use danso_vocab::Plan;

use super::runs::{FinishedRun, JudgedRun};
use crate::experiment::purpose::Proposal;
use crate::experiment::{Purpose, conditions};

pub(super) fn lacks_recovery(symptom: &Symptom) -> bool {
    symptom.name == NO_RECOVERY || symptom.detail.as_deref() == Some(STILL_OPEN)
}

fn no_recovery(run: &JudgedRun) -> Option<&Anomaly> {
    run.judgement.anomalies().find(|anomaly| lacks_recovery(&Symptom::exact(anomaly)))
}

/// A run with `no-recovery` that is not a finding yet.
pub(super) struct Unconfirmed {
    pub(super) run: Rc<JudgedRun>,
    /// Whether it has no other anomaly.
    pub(super) counts_as_unknown: bool,
    repetitions: Vec<Rc<JudgedRun>>,
}

impl Unconfirmed {
    pub(super) fn new(run: Rc<JudgedRun>, counts_as_unknown: bool) -> Unconfirmed {
        Unconfirmed { run, counts_as_unknown, repetitions: Vec::new() }
    }

    /// The line that announces a repetition with this plan, and that run.
    pub(super) fn repetition(&self, plan: &Plan, difference: &str) -> (String, Proposal) {
        let number = self.run.id.number();
        let wait = deadline::of_plan(plan);
        let seconds = deadline::least_time(plan, wait).as_secs();
        let announcement = format!(
            "repeating   run {number} alone, {difference}: the system did not recover in it; \
             a recurrence takes at least {seconds} s, even beyond the budget"
        );
        let purpose = Purpose { confirms_no_recovery: true, ..self.run.purpose.clone() };
        (announcement, Proposal { plan: plan.clone(), live: false, purpose })
    }

    /// What remains of it if its repetition recovers.
    pub(super) fn doubt(&self) -> String {
        let anomaly = no_recovery(&self.run);
        let reason = anomaly.map_or(&self.run.judgement.reason, |anomaly| &anomaly.because);
        format!("{reason}; a run alone has not confirmed that")
    }

    /// Those of its runs that have anomalies. The first is the closest to the test, and gives the
    /// best finding.
    pub(super) fn witnesses(&self) -> impl Iterator<Item = &Rc<JudgedRun>> {
        self.repetitions.iter().rev().chain([&self.run]).filter(|run| run.is_invalid())
    }
}

/// See the [module](self).
#[derive(Default)]
pub(super) struct Recovery {
    /// The runs that wait until no other one is in progress.
    waiting: Vec<Unconfirmed>,
    /// Set if `no-recovery` has shown only with more clients than the test has.
    needed_clients: Option<Condition>,
}

impl Recovery {
    pub(super) fn wait(&mut self, unconfirmed: Unconfirmed) {
        self.waiting.push(unconfirmed);
    }

    pub(super) fn is_waiting(&self) -> bool {
        !self.waiting.is_empty()
    }

    pub(super) fn take_all(&mut self) -> impl Iterator<Item = Unconfirmed> {
        self.waiting.drain(..)
    }

    /// Whether a run has the clients with which `no-recovery` was confirmed, if it was.
    pub(super) fn has_enough_clients(&self, run: &JudgedRun) -> bool {
        self.needed_clients.is_none() || run.with_own_clients.is_some()
    }

    /// Adds the first repetition of a run. Returns whether it confirms the anomaly.
    pub(super) fn add_unchanged(
        &mut self,
        unconfirmed: &mut Unconfirmed,
        repetition: Option<&FinishedRun>,
    ) -> bool {
        let repetition = repetition.and_then(FinishedRun::judged);
        let Some(repetition) = repetition.filter(|run| no_recovery(run).is_some()) else {
            return false;
        };
        self.needed_clients = None;
        unconfirmed.repetitions.push(Rc::clone(repetition));
        true
    }

    /// Adds the second one.
    pub(super) fn add_with_own_clients(
        &mut self,
        unconfirmed: &mut Unconfirmed,
        repetition: Option<&FinishedRun>,
    ) {
        let Some(repetition) = repetition.and_then(FinishedRun::judged) else { return };
        if repetition.is_valid() {
            let condition = conditions::more_clients(&unconfirmed.run.plan, &repetition.plan);
            self.needed_clients = Some(condition);
        }
        unconfirmed.repetitions.push(Rc::clone(repetition));
    }

    /// Says of the findings of `no-recovery` that they need more clients, if they do.
    pub(super) fn add_needed_clients(&self, findings: &mut [Found]) {
        for found in findings {
            if found.anomalies.iter().all(lacks_recovery) {
                found.needs.extend(self.needed_clients.clone());
            }
        }
    }
}
