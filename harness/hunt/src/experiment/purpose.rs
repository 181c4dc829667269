//! [`Purpose`]: what a run is for, and which of its experiments may have caused an anomaly.

use std::collections::BTreeSet;
use std::time::Duration;

use danso_judge::plan::point_of;
use danso_vocab::Plan;
use danso_vocab::point::Point;

use super::observe::Observation;
use crate::experiment::chain;
use crate::experiment::run_kind::RunKind;
use crate::experiment::site::{Experiment, Situation};

/// What a run is for.
#[derive(Clone, Debug, Default)]
pub(crate) struct Purpose {
    /// The index of its setup, if it has one.
    pub(crate) setup: Option<usize>,
    /// The situations of a survey.
    pub(crate) survey: Option<Vec<Situation>>,
    /// The experiments, each with the name of its sequence.
    pub(crate) experiments: Vec<(String, Experiment)>,
    /// The position of its single outage among all of the hunt.
    pub(crate) outage: Option<usize>,
    pub(crate) kind: RunKind,
    /// Whether it repeats a run that was `unknown`.
    pub(crate) is_repetition: bool,
    /// Whether it repeats a run in which the system did not recover.
    pub(crate) confirms_no_recovery: bool,
}

/// The plan of a run.
pub(crate) struct Proposal {
    pub(crate) plan: Plan,
    /// Whether the history can be checked during the run.
    pub(crate) live: bool,
    pub(crate) purpose: Purpose,
}

/// A sequence of a chain that may have caused an anomaly.
#[derive(Clone, Debug)]
pub(crate) struct Suspect {
    pub(crate) name: String,
    pub(crate) took: Duration,
    /// Its experiment, if its fault was injected.
    pub(crate) experiment: Option<Experiment>,
    /// Whether the history connects the anomaly with this sequence, and with no other.
    pub(crate) has_evidence: bool,
}

impl Suspect {
    /// Whether the history shows that its fault at a call is the cause.
    pub(crate) fn is_proven_call(&self) -> bool {
        self.has_evidence && self.experiment.as_ref().is_some_and(|it| it.site.point.is_request())
    }
}

impl Purpose {
    /// That of a run with some of the faults of this one. Their sequences may have other names there.
    pub(crate) fn of_rerun(&self, plan: &Plan) -> Purpose {
        let mut experiments: Vec<(String, Experiment)> = Vec::new();
        for injection in &plan.schedule.injections {
            let point = point_of(injection).and_then(|point| point.parse::<Point>().ok());
            let is_same = |(_, it): &&(String, Experiment)| {
                point.as_ref() == Some(&it.site.point) && injection.fault.kind == it.action.kind()
            };
            if let Some((name, experiment)) = self.experiments.iter().find(is_same) {
                let name = chain::sequence_of(&injection.fault).unwrap_or_else(|| name.clone());
                if experiments.iter().all(|(earlier, _)| *earlier != name) {
                    experiments.push((name, experiment.clone()));
                }
            }
        }
        Purpose { experiments, survey: None, confirms_no_recovery: false, ..self.clone() }
    }

    /// Whether the run has a random schedule, from which others can be derived.
    pub(crate) fn is_random(&self) -> bool {
        self.kind == RunKind::Random
    }

    /// Whether its experiments are at calls between services.
    pub(crate) fn is_at_calls(&self) -> bool {
        matches!(self.kind, RunKind::Calls(_))
    }

    /// Whether it performs pairs of operations.
    pub(crate) fn has_pairs(&self) -> bool {
        self.kind == RunKind::Pairs
    }

    /// Whether the run has faults at points.
    pub(crate) fn has_experiments(&self) -> bool {
        !self.experiments.is_empty()
    }

    /// The points at which its faults were injected.
    pub(crate) fn injected(&self, observed: &Observation) -> BTreeSet<Point> {
        let is_injected =
            |name| observed.sequences.get(name).is_some_and(|run| run.is_injected == Some(true));
        self.experiments
            .iter()
            .filter(|(name, _)| is_injected(name))
            .map(|(_, it)| it.site.point.clone())
            .collect()
    }

    /// The experiment with which the history connects the anomalies with these names.
    pub(crate) fn evidence(
        &self,
        observed: &Observation,
        names: &BTreeSet<String>,
    ) -> Option<Experiment> {
        self.suspects(observed, names).into_iter().next().filter(|it| it.has_evidence)?.experiment
    }

    /// Whether one of its faults was injected at a call that writes.
    pub(crate) fn has_hit_writing_call(&self, observed: &Observation) -> bool {
        !self.injected(observed).is_disjoint(&observed.effects.writes)
    }

    /// The sequences that may have caused the anomalies with these names, the most likely one first.
    pub(crate) fn suspects(
        &self,
        observed: &Observation,
        anomalies: &BTreeSet<String>,
    ) -> Vec<Suspect> {
        let cause = observed.cause(anomalies);
        let suspect = |name: &str| {
            let run = observed.sequences.get(name)?;
            let experiment = self.experiments.iter().find(|(own, _)| own == name);
            let experiment = experiment.filter(|_| run.is_injected == Some(true));
            Some(Suspect {
                name: name.to_owned(),
                took: run.period.1 - run.period.0,
                experiment: experiment.map(|(_, experiment)| Experiment {
                    followed_by: run.second_point.clone(),
                    ..experiment.clone()
                }),
                has_evidence: cause == Some(name),
            })
        };
        let suspects = observed.suspects(anomalies).into_iter().filter(|_| {
            self.setup.is_some()
                || self.is_at_calls()
                || matches!(
                    self.kind,
                    RunKind::EachFault
                        | RunKind::Outages
                        | RunKind::SlowRestart
                        | RunKind::DependencyFault
                )
        });
        suspects.filter_map(suspect).collect()
    }
}
