//! The verdict of a whole run: the findings of the checkers, and what only a run knows: nodes that
//! terminated unexpectedly, faults without an observed effect, clients that never succeeded. A run
//! that tested nothing is `unknown`.

use std::collections::{BTreeMap, BTreeSet};

use danso_vocab::event::note;
use danso_vocab::stored::RunPlan;
use danso_vocab::{Finding, History, Name, Plan, Results, Verdict};

use crate::plan::workload::Operation;

mod availability;
mod coverage;
mod crashes;
mod effects;
mod errors;
pub(crate) mod expectation;
mod faults;
mod late;
mod outcomes;
mod overlap;
mod points;
mod postponed;
mod recovery;
mod restarts;
mod roles;
mod serving;
mod shared_mounts;
mod status;
mod subject;
mod syncs;
pub(crate) mod system;
mod tested;
mod unsupported;

/// Combines findings and the run's own evidence. `interrupted` comes from outside the history,
/// which may not have been able to record it.
pub(crate) fn judge(
    history: &History,
    plan: Option<&Plan>,
    ops: &[Operation],
    mut findings: Vec<Finding>,
    interrupted: Option<String>,
) -> Results {
    let run = plan.map(RunPlan::new);
    let run = run.as_ref();
    let mut faults = plan.map(|p| faults::reports(history, p)).unwrap_or_default();
    postponed::mark(history, &mut faults);
    let interrupted = interrupted.or_else(|| interruption(history, plan.is_some()));
    if let Some(plan) = run {
        late::judge(history, plan, &mut findings);
    }
    outcomes::suspect_wrong_failures(history, &mut findings);
    points::explain(history, &mut findings);
    findings.extend(run.and_then(|plan| system::unchecked(plan, &findings)));
    let inspected = run.into_iter().flat_map(|plan| system::findings(history, plan));
    findings.extend(inspected.chain(crashes::judge(history, plan, &faults)).map(|it| it.finding));
    syncs::excuse(history, &mut findings);
    findings.extend(restarts::judge(history, plan));
    findings.extend(plan.and_then(|plan| availability::judge(history, plan)));
    let coverage = coverage::coverage(history, run, ops, &faults, interrupted.as_deref());
    findings.push(tested::measure(coverage, history, run, ops, &faults));
    shared_mounts::judge(history, &mut findings);
    let mut faults: Vec<_> = faults.into_iter().map(|fault| fault.report).collect();
    roles::name(history, plan, &mut findings, &mut faults);
    let verdict = findings.iter().map(|f| f.verdict).max().unwrap_or_default();
    let decisive = findings.iter().filter(|f| f.verdict == verdict);
    let reason = match verdict {
        // One violation suffices as the reason, and a counterexample or a crash explains more than a
        // check or a line of a log. Otherwise every reason counts.
        Verdict::Invalid => decisive
            .max_by_key(|f| !system::NAMES.contains(&&*f.checker))
            .map(|f| f.reason.clone())
            .unwrap_or_default(),
        Verdict::Valid | Verdict::Unknown => {
            decisive.map(|f| f.reason.as_str()).collect::<Vec<_>>().join("; ")
        }
    };
    Results {
        verdict,
        reason,
        seed: plan.map(|p| p.seed),
        reproduce: String::new(),
        findings,
        levels: BTreeMap::new(),
        faults,
        counts: history.counts().into_iter().map(|(f, c)| (f.to_owned(), c)).collect(),
        environment: BTreeMap::new(),
        interrupted,
    }
}

/// By the name of a finding, the subject of each of its anomalies.
pub(crate) type Subjects = BTreeMap<Name, Vec<subject::Subject>>;

/// The subjects of the anomalies that [`judge`] adds. Results have no field for them.
pub(crate) fn subjects(history: &History, plan: &Plan) -> Subjects {
    let crashes = crashes::judge(history, Some(plan), &faults::reports(history, plan));
    let all = system::findings(history, &RunPlan::new(plan)).into_iter().chain(crashes);
    all.map(|judged| (judged.finding.checker, judged.subjects)).collect()
}

/// What to do about an unknown verdict, in one line; `None` for other verdicts.
pub(crate) fn advice(results: &Results) -> Option<&'static str> {
    if results.verdict != Verdict::Unknown {
        return None;
    }
    let of_the_run = |f: &Finding| {
        let is_named = f.checker == coverage::NAME || system::NAMES.contains(&&*f.checker);
        is_named && f.verdict == Verdict::Unknown
    };
    let is_run = results.seed.is_some();
    Some(match (results.findings.iter().any(of_the_run), is_run) {
        (true, true) => "unknown is not valid: fix the causes listed above and run again",
        (true, false) => "unknown is not valid: this history tests too little",
        (false, true) => {
            "unknown is not valid: the run is complete, but its history could not be decided"
        }
        (false, false) => "unknown is not valid: the history could not be decided",
    })
}

/// Why the recording ends early, if it does.
fn interruption(history: &History, is_run: bool) -> Option<String> {
    let mut notes = history.notes();
    let noted = notes.find(|(_, _, n)| n.f == note::INTERRUPTED);
    if let Some((_, _, note)) = noted {
        return Some(note.value.str().unwrap_or("for an unknown reason").to_owned());
    }
    let ended = history.notes().any(|(_, _, n)| n.f == note::PHASE && n.value.str() == Some("end"));
    (is_run && !ended).then(|| "the controller died".to_owned())
}

/// The operations in the plan's mix; `None` if it has no mix.
pub(crate) fn asked_for(plan: &Plan) -> Option<BTreeSet<&str>> {
    let mix = plan.workload.params.get("mix")?.map()?;
    Some(mix.iter().filter(|(_, w)| w.int() != Some(0)).map(|(f, _)| f.as_str()).collect())
}

#[cfg(test)]
mod tests;
