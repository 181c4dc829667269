//! The summary of a run from its plan and results.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use danso_record::{AnomalyCount, Judgement};
use danso_vocab::Plan;

use super::{Run, State};

impl Run {
    /// The run with this plan and these results, each with the reason if it cannot be read. Without
    /// results it is over and has no verdict.
    pub fn new(
        path: String,
        began: String,
        plan: &Result<Plan, String>,
        judgement: Option<&Result<Judgement, String>>,
    ) -> Run {
        let mut run = Run {
            name: path.clone(),
            path,
            began,
            seed: None,
            target: String::new(),
            workload: String::new(),
            faults: Vec::new(),
            state: State::Damaged,
            reason: String::new(),
            other_release: None,
            headline: None,
            anomalies: BTreeMap::new(),
            anomaly_count: AnomalyCount::default(),
            counts: BTreeMap::new(),
            lasted: None,
        };
        match plan {
            Ok(plan) => {
                let kinds = plan.schedule.injections.iter().map(|i| i.fault.kind.to_string());
                run.faults = kinds.collect::<BTreeSet<_>>().into_iter().collect();
                (run.name, run.seed) = (plan.name.clone(), Some(plan.seed));
                run.target.clone_from(&plan.target.name);
                run.workload.clone_from(&plan.workload.name);
                run.state = State::Dead;
            }
            Err(why) => run.reason.clone_from(why),
        }
        match judgement {
            Some(Ok(judgement)) => {
                run.state = State::from_judgement(judgement);
                for (name, count) in AnomalyCount::by_name(judgement) {
                    run.anomalies.insert(name.to_owned(), count.total as usize);
                }
                run.anomaly_count = AnomalyCount::from_judgement(judgement);
                run.reason.clone_from(&judgement.reason);
                run.other_release = judgement.other_release();
                run.headline = judgement.explanations.first().map(|it| it.headline.clone());
                run.counts.clone_from(&judgement.counts);
            }
            Some(Err(why)) => (run.state, run.reason) = (State::Damaged, why.clone()),
            None => {}
        }
        run
    }

    /// Marks the run as having no verdict: it is still running, or its controller has exited.
    #[must_use]
    pub fn unfinished(self, is_running: bool, lasted: Option<Duration>) -> Run {
        let (state, reason) = match is_running {
            true => (State::Running, "The run is in progress."),
            false => (State::Dead, "The run ended without a verdict: its controller exited."),
        };
        Run { state, reason: reason.to_owned(), lasted, ..self }
    }
}
