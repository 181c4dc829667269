//! [`Purpose`]: what a run is for, and which of its experiments may have caused an anomaly.

use std::collections::BTreeSet;
use std::time::Duration;

use super::observe::Observation;
use crate::hunt::scheduler::Strategy;
use crate::hunt::site::{Experiment, Situation};

/// What a run is for.
#[derive(Clone, Debug, Default)]
pub(in crate::hunt) struct Purpose {
    /// The index of its setup, if it has one.
    pub(in crate::hunt) setup: Option<usize>,
    /// The situations of a survey.
    pub(in crate::hunt) survey: Option<Vec<Situation>>,
    /// The experiments, each with the name of its sequence.
    pub(in crate::hunt) experiments: Vec<(String, Experiment)>,
    pub(in crate::hunt) strategy: Strategy,
}

/// A sequence of a chain that may have caused an anomaly.
#[derive(Clone, Debug)]
pub(in crate::hunt) struct Suspect {
    pub(in crate::hunt) name: String,
    pub(in crate::hunt) took: Duration,
    /// Its experiment, if its fault was injected.
    pub(in crate::hunt) experiment: Option<Experiment>,
    /// Whether the history connects the anomaly with this sequence, and with no other.
    pub(in crate::hunt) has_evidence: bool,
}

impl Purpose {
    /// Whether the run has a random schedule, from which others can be derived.
    pub(in crate::hunt) fn is_random(&self) -> bool {
        self.strategy == Strategy::Random
    }

    /// Whether its experiments are at calls between services.
    pub(in crate::hunt) fn is_at_calls(&self) -> bool {
        matches!(self.strategy, Strategy::Calls(_))
    }

    /// Whether it performs pairs of operations.
    pub(in crate::hunt) fn has_pairs(&self) -> bool {
        self.strategy == Strategy::Pairs
    }

    /// Whether the run has faults at points.
    pub(in crate::hunt) fn has_experiments(&self) -> bool {
        !self.experiments.is_empty()
    }

    /// Whether one of its faults was injected at a call that writes.
    pub(in crate::hunt) fn has_hit_writing_call(&self, observed: &Observation) -> bool {
        self.experiments.iter().any(|(name, experiment)| {
            observed.effects.writes.contains(&experiment.site.point)
                && observed.sequences.get(name).is_some_and(|run| run.is_injected == Some(true))
        })
    }

    /// The sequences that may have caused the anomalies with these names, the most likely one first.
    pub(in crate::hunt) fn suspects(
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
        let suspects = observed
            .suspects(anomalies)
            .into_iter()
            .filter(|_| self.setup.is_some() || self.is_at_calls());
        suspects.filter_map(suspect).collect()
    }
}
