//! A run as a suite of one test: for its junit.xml, and for GitHub.

use std::collections::BTreeSet;

use danso_judge::expectation::wanted;
use danso_record::Judgement;
use danso_reports::suite::{State, Suite, Test, Try};
use danso_vocab::Plan;

use super::outcome::{anomalies, judged};
use crate::check::load::Loaded;

/// A finished run.
pub fn from_run(plan: &Plan, loaded: &Loaded, judgement: &Judgement) -> Suite {
    let (outcome, reason) = judged(plan, judgement, None);
    let took = std::time::Duration::from_nanos(loaded.history.end().0);
    let injections = plan.schedule.injections.iter();
    let kinds: BTreeSet<_> = injections.map(|i| &*i.fault.kind).collect();
    let test = Test {
        name: format!("{}/seed-{}", plan.name, plan.seed),
        target: plan.target.name.clone(),
        workload: plan.workload.name.clone(),
        faults: kinds.into_iter().collect::<Vec<_>>().join("+"),
        seed: plan.seed,
        file: None,
        reproduce: judgement.reproduce.clone(),
        expected: wanted(plan),
        chosen: None,
        outcome,
        reason: reason.clone(),
        tries: vec![Try {
            explanation: judgement.explanations.first().cloned().map(Box::new),
            outcome,
            reason,
            verdict: Some(judgement.verdict),
            anomalies: anomalies(judgement),
            took,
            folder: Some(".".to_owned()),
        }],
    };
    Suite {
        name: plan.name.clone(),
        file: None,
        seed: plan.seed,
        reproduce: judgement.reproduce.clone(),
        started: String::new(),
        took,
        state: match &judgement.interrupted {
            None => State::Ended,
            Some(why) => State::CutShort(why.clone()),
        },
        unknown_passes: false,
        shard: None,
        tests: vec![test],
    }
}
