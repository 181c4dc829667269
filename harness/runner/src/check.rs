//! From a history to its [`Judgement`]: reading, checking, and the verdict of a whole run.

pub mod budget;
pub mod calls;
pub mod certificate;
pub mod checkers;
mod clockless;
pub mod created;
pub mod load;
pub mod model;
pub mod order;
pub mod program;
pub mod record;
pub mod uncompared;
pub mod unrecorded;

use anyhow::Context;
use danso_judge::Findings;
use danso_record::Judgement;
use danso_vocab::{Params, Verdict};

use self::budget::Budget;
use self::load::Loaded;
use self::program::Trust;
use crate::plan::parts::stored_workload;
use crate::plan::workload::RunWorkload;

/// Checks a loaded run with its workload's own checkers.
pub(crate) fn check_run(
    loaded: &Loaded,
    workload: &RunWorkload,
    params: &Params,
    budget: &Budget,
    trust: Trust,
    interrupted: Option<String>,
) -> Judgement {
    let mut own = program::checkers(workload, params, trust);
    let (mut findings, levels) = checkers::check(&loaded.history, &own, budget);
    if workload.is_custom() && danso_workloads::custom::builtin_model(params).is_some() {
        uncompared::mark_built_in(&loaded.history, &own, &mut findings);
    }
    let plan = loaded.plan.as_ref();
    let undecided = findings.iter().filter(|finding| finding.verdict == Verdict::Unknown);
    let undecided: Vec<_> = undecided.map(|finding| finding.checker.clone()).collect();
    // A later write may hide what the other checkers have seen in an earlier look.
    own.retain(|checker| checker.violations_are_final().is_err());
    let earlier = plan.filter(|_| !own.is_empty()).map(|plan| {
        danso_judge::earlier_looks(&loaded.history, plan, |part| {
            checkers::check(part, &own, budget).0
        })
    });
    let findings = Findings { earlier: earlier.unwrap_or_default(), ..findings.into() };
    let mut judgement =
        danso_judge::judge(&loaded.history, plan, &workload.ops, findings, interrupted);
    calls::add_diagrams(loaded, &mut judgement);
    if let Some(stored) = &loaded.judgement {
        danso_judge::keep_anomalies(&mut judgement, stored, &undecided);
    }
    Judgement { levels, ..judgement }
}

/// Checks a loaded run with the checkers that its plan names.
///
/// # Errors
/// If it has no plan, or the plan has an unknown name.
pub fn recheck_run(loaded: &Loaded, budget: &Budget, trust: Trust) -> anyhow::Result<Judgement> {
    let plan = loaded.plan.as_ref().context("a run folder has a plan")?;
    let (workload, params) = stored_workload(plan)?;
    Ok(check_run(loaded, &workload, &params, budget, trust, None))
}
