//! The verdict of a whole run: the findings of the checkers, and what only a run knows: nodes that
//! terminated unexpectedly, faults without an observed effect, clients that never succeeded. A run
//! that tested nothing is `unknown`. `rules.rs` has the table of all rules.

use std::collections::BTreeMap;

use danso_vocab::event::note;
use danso_vocab::stored::RunPlan;
use danso_vocab::{Anomaly, Finding, History, Name, Plan, Results, Verdict};

use self::case::Case;
pub use self::rules::{Cause, Doubt};
use crate::names::CRASHED;
use crate::plan::Operation;
use crate::template::template;

mod availability;
mod case;
mod closing;
mod coverage;
pub mod crash_message;
mod crashes;
mod effects;
mod errors;
mod evidence;
pub mod expectation;
mod faults;
mod late;
pub mod names;
pub mod no_recovery;
mod outcomes;
mod overlap;
mod pairs;
pub mod plan;
mod points;
mod postponed;
mod recovery;
mod restarts;
mod roles;
mod rules;
mod serving;
mod shared_mounts;
mod status;
mod subject;
mod syncs;
pub mod system;
pub mod template;
mod tested;
mod unsupported;

/// The verdict of a run or a history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FinalVerdict {
    /// No rule objected.
    Valid(Tested),
    /// With the most serious of its causes.
    Unknown(Doubt),
    /// There is an anomaly.
    Invalid,
}

/// Shows that the judge has applied all its rules, and that none objected. Only it can make one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Tested(());

impl Tested {
    /// For tests.
    pub const EXAMPLE: Tested = Tested(());
}

impl From<FinalVerdict> for Verdict {
    fn from(verdict: FinalVerdict) -> Verdict {
        match verdict {
            FinalVerdict::Valid(_) => Verdict::Valid,
            FinalVerdict::Unknown(_) => Verdict::Unknown,
            FinalVerdict::Invalid => Verdict::Invalid,
        }
    }
}

/// Combines findings and the run's own evidence. `interrupted` comes from outside the history,
/// which may not have been able to record it.
pub fn judge(
    history: &History,
    plan: Option<&Plan>,
    ops: &[Operation],
    findings: Vec<Finding>,
    interrupted: Option<String>,
) -> Results {
    decide(history, plan, ops, findings, interrupted).1
}

/// As [`judge`], with the typed verdict.
pub fn decide(
    history: &History,
    plan: Option<&Plan>,
    ops: &[Operation],
    mut findings: Vec<Finding>,
    interrupted: Option<String>,
) -> (FinalVerdict, Results) {
    let run = plan.map(RunPlan::new);
    let mut faults = plan.map(|p| faults::reports(history, p)).unwrap_or_default();
    postponed::mark(history, &mut faults);
    let interrupted = interrupted.or_else(|| interruption(history, plan.is_some()));
    let case = Case {
        history,
        plan: run.as_ref(),
        ops,
        faults: &faults,
        interrupted: interrupted.as_deref(),
    };
    let doubt = rules::apply(case, &mut findings);
    let mut faults: Vec<_> = faults.into_iter().map(|fault| fault.report).collect();
    roles::name(history, plan, &mut findings, &mut faults);
    let decided = match findings.iter().map(|f| f.verdict).max() {
        Some(Verdict::Invalid) => FinalVerdict::Invalid,
        Some(Verdict::Valid) => FinalVerdict::Valid(Tested(())),
        Some(Verdict::Unknown) | None => FinalVerdict::Unknown(doubt.unwrap_or(Doubt::UNDECIDED)),
    };
    let verdict = Verdict::from(decided);
    let decisive = findings.iter().filter(|f| f.verdict == verdict);
    let reason = match verdict {
        // One violation suffices as the reason, and a counterexample or a crash explains more than a
        // check or a line of a log. Otherwise every reason counts.
        Verdict::Invalid => decisive
            .max_by_key(|f| (f.checker != no_recovery::NAME, !system::NAMES.contains(&&*f.checker)))
            .map(|f| f.reason.clone())
            .unwrap_or_default(),
        Verdict::Valid | Verdict::Unknown => {
            decisive.map(|f| f.reason.as_str()).collect::<Vec<_>>().join("; ")
        }
    };
    let results = Results {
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
    };
    (decided, results)
}

/// By the name of a finding, the subject of each of its anomalies.
pub type Subjects = BTreeMap<Name, Vec<subject::Subject>>;

/// The subjects of the anomalies that [`judge`] adds. Results have no field for them.
pub fn subjects(history: &History, plan: &Plan) -> Subjects {
    let crashes = crashes::judge(history, Some(plan), &faults::reports(history, plan));
    let all = system::findings(history, &RunPlan::new(plan)).into_iter().chain(crashes);
    all.map(|judged| (judged.finding.checker, judged.subjects)).collect()
}

/// Each anomaly with its symptom: its name, and its check, pattern, assertion or message of a crash.
pub fn symptoms<'r>(
    history: &History,
    plan: &Plan,
    results: &'r Results,
) -> Vec<(String, &'r Anomaly)> {
    let judged = system::findings(history, &RunPlan::new(plan));
    let of_finding = |finding: &'r Finding| {
        let own = judged.iter().find(|it| it.finding.checker == finding.checker);
        finding.anomalies.iter().enumerate().map(move |(i, anomaly)| {
            match own.and_then(|it| it.subjects.get(i)?.as_ref()) {
                Some(subject) => (format!("{}: {subject}", anomaly.name), anomaly),
                // Line numbers change with the code.
                None if anomaly.name == CRASHED
                    && let Some(message) = crash_message::stated(anomaly) =>
                {
                    (format!("{CRASHED}: {}", template(&message)), anomaly)
                }
                None => (anomaly.name.to_string(), anomaly),
            }
        })
    };
    results.findings.iter().flat_map(of_finding).collect()
}

/// The verdict of a run whose anomalies are all tolerated. If they may have kept it from testing
/// anything else, it counts neither way.
pub fn without_anomalies(history: &History, plan: &Plan, results: &Results) -> FinalVerdict {
    let has_gaps = results.findings.iter().any(|it| it.verdict == Verdict::Unknown)
        || system::findings(history, &RunPlan::new(plan)).iter().any(|it| it.has_gaps);
    match has_gaps {
        true => FinalVerdict::Unknown(Doubt { cause: Cause::Missed, rule: "known bugs" }),
        false => FinalVerdict::Valid(Tested(())),
    }
}

/// What to do about an unknown verdict, in one line; `None` for other verdicts.
pub fn advice(results: &Results) -> Option<&'static str> {
    if results.verdict != Verdict::Unknown {
        return None;
    }
    let of_the_run = |f: &Finding| {
        let is_named = [coverage::NAME, no_recovery::NAME].contains(&&*f.checker)
            || system::NAMES.contains(&&*f.checker);
        is_named && f.verdict == Verdict::Unknown
    };
    let is_run = results.seed.is_some();
    Some(match (results.findings.iter().any(of_the_run), is_run) {
        (true, true) => "nothing is proven: fix the causes listed above and run again",
        (true, false) => "nothing is proven: this history tests too little",
        (false, true) => {
            "nothing is proven: the run is complete, but its history could not be decided"
        }
        (false, false) => "nothing is proven: the history could not be decided",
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

#[cfg(test)]
mod tests;
