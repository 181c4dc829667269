//! The summary of a run from its plan and results.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use danso_vocab::{Plan, Results};

use super::{Run, State};

impl Run {
    /// The run with this plan and these results, each with the reason if it cannot be read. Without
    /// results it is over and has no verdict.
    pub fn new(
        path: String,
        began: String,
        plan: &Result<Plan, String>,
        results: Option<&Result<Results, String>>,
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
            anomalies: BTreeMap::new(),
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
        match results {
            Some(Ok(results)) => {
                run.state = State::from_results(results);
                for anomaly in results.findings.iter().flat_map(|f| &f.anomalies) {
                    *run.anomalies.entry(anomaly.name.to_string()).or_default() += 1;
                }
                run.reason.clone_from(&results.reason);
                run.counts.clone_from(&results.counts);
            }
            Some(Err(why)) => (run.state, run.reason) = (State::Damaged, why.clone()),
            None => {}
        }
        run
    }

    /// The same run without a verdict: it is still running, or its controller is gone.
    #[must_use]
    pub fn unfinished(self, is_running: bool, lasted: Option<Duration>) -> Run {
        let (state, reason) = match is_running {
            true => (State::Running, "It is still running."),
            false => (State::Dead, "It ended without a verdict: its controller is gone."),
        };
        Run { state, reason: reason.to_owned(), lasted, ..self }
    }
}
