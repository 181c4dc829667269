//! The verdict of a whole run: the findings of the checkers, and what only a run knows: nodes that
//! terminated unexpectedly, faults without an observed effect, clients that never succeeded. A run
//! that tested nothing is `unknown`. `rules.rs` has the table of all rules.
//!
//! [`calls`] and [`explanation`] then select the events that lead to each anomaly.

mod alternation;
mod availability;
pub mod calls;
mod case;
mod closing;
mod connections;
mod coverage;
mod crashes;
mod effects;
mod errors;
mod examined;
pub mod expectation;
pub mod explanation;
mod faults;
mod hidden;
mod late;
mod liveness;
mod onset;
mod outcomes;
mod overlap;
mod pairs;
mod panics;
mod performed;
pub mod plan;
mod points;
mod postponed;
mod properties;
mod reason;
pub mod recovery;
mod renames;
mod requested;
mod restarts;
mod roles;
mod rules;
mod ruling;
mod run_checks;
mod serving;
mod shared_mounts;
mod status;
mod syncs;
pub mod system;
mod tested;
mod unaffected_roles;
mod unchanged;
mod unchecked;
mod unrecorded;
mod unsupported;

use danso_record::notes::Phase;
use danso_record::{Finding, Judgement, Timeline};
use danso_vocab::scenario::Scenario;
use danso_vocab::{History, Plan, Verdict, Waiver};

use self::case::Case;
pub use self::late::earlier_looks;
use self::liveness::Liveness;
use self::plan::Operation;
pub use self::reason::align_reason;
use self::reason::reason;
use self::ruling::Ruling;
pub use self::run_checks::RUN_CHECKS;
pub use self::unrecorded::keep_anomalies;

/// What the checkers have found.
pub struct Findings {
    /// In the whole history.
    pub last: Vec<Finding>,
    /// See [`earlier_looks`].
    pub earlier: Vec<Finding>,
    /// What they may leave unchecked, besides what the plan waives.
    pub waivers: Vec<Waiver>,
}

impl From<Vec<Finding>> for Findings {
    fn from(last: Vec<Finding>) -> Findings {
        Findings { last, earlier: Vec::new(), waivers: Vec::new() }
    }
}

/// Combines the findings of the checkers with the evidence of the run. `interrupted` comes from outside
/// the history, which may not have been able to record it.
pub fn judge(
    history: &History,
    plan: Option<&Plan>,
    ops: &[Operation],
    of_checkers: impl Into<Findings>,
    interrupted: Option<String>,
) -> Judgement {
    let Findings { last: of_checkers, earlier, waivers } = of_checkers.into();
    let liveness = plan.and_then(|plan| Liveness::new(history, plan));
    let timeline = &Timeline::new(history);
    let faults = plan.map(|plan| faults::reports(history, timeline, plan)).unwrap_or_default();
    let interrupted = interrupted.or_else(|| interruption(timeline, plan.is_some()));
    let case = Case {
        history,
        timeline,
        plan,
        ops: &plan::with_chosen(ops, history, plan),
        faults: &faults,
        interrupted: interrupted.as_deref(),
        earlier: &earlier,
        liveness: liveness.as_ref(),
        more_waivers: &waivers,
    };
    let ruling = rules::apply(case, of_checkers.clone());
    let verdict = ruling.verdict();
    let is_valid_as_performed =
        verdict == Verdict::Unknown && performed::is_valid(case, of_checkers);
    let Ruling { mut findings, doubts, waived } = ruling;
    let mut faults: Vec<_> = faults.into_iter().map(|fault| fault.report).collect();
    roles::name(history, plan, &mut findings, &mut faults);
    let mut judgement = Judgement {
        verdict,
        reason: reason(verdict, &findings) + &reason::of_waivers(verdict, &waived),
        findings,
        doubts,
        waived,
        is_valid_as_performed,
        faults,
        counts: history.counts().into_iter().map(|(f, counts)| (f.to_owned(), counts)).collect(),
        interrupted,
        seed: plan.map(|plan| plan.seed),
        release: env!("CARGO_PKG_VERSION").to_owned(),
        ..Judgement::default()
    };
    add_pairs(history, &mut judgement);
    judgement
}

/// The findings of a run about its checks, logs, assertions and nodes, which need no checker.
pub fn system_findings(history: &History, plan: &Plan) -> Vec<Finding> {
    let timeline = &Timeline::new(history);
    let faults = &faults::reports(history, timeline, plan);
    let case = Case { faults, ..Case::new(history, timeline, plan) };
    let examined = system::examine(case).into_iter().chain(crashes::examine(case));
    examined.map(|examined| examined.finding).collect()
}

/// Gives each anomaly the pair of operations in whose trial it arose.
pub fn add_pairs(history: &History, judgement: &mut Judgement) {
    // The rule "pairs" reports damaged notes.
    let scenarios = Scenario::from_history(history).unwrap_or_default();
    for anomaly in judgement.anomalies_mut() {
        let trial = anomaly.trial(&scenarios, history).and_then(|scenario| scenario.trial.as_ref());
        anomaly.pair = trial.map(|trial| trial.pair.clone());
    }
}

/// What to do about an unknown verdict, in one line; `None` for other verdicts.
pub fn advice(judgement: &Judgement) -> Option<&'static str> {
    if judgement.verdict != Verdict::Unknown {
        return None;
    }
    let mut undecided =
        judgement.findings.iter().filter(|it| it.verdict == Verdict::Unknown).peekable();
    if undecided.peek().is_some() && undecided.all(properties::is_unchecked) {
        return Some("not everything was checked: make the change that the reason names");
    }
    let of_the_run = |f: &Finding| {
        let is_named = [coverage::NAME, recovery::NAME].contains(&&*f.checker)
            || system::NAMES.contains(&&*f.checker);
        is_named && f.verdict == Verdict::Unknown
    };
    let is_run = judgement.seed.is_some();
    Some(match (judgement.findings.iter().any(of_the_run), is_run) {
        (true, true) => "nothing is proven: fix the causes listed above and run again",
        (true, false) => "nothing is proven: this history tests too little",
        (false, true) => {
            "nothing is proven: the run is complete, but its history could not be decided"
        }
        (false, false) => "nothing is proven: the history could not be decided",
    })
}

/// Why the recording ends early, if it does.
fn interruption(timeline: &Timeline<'_>, is_run: bool) -> Option<String> {
    match timeline.interrupted {
        None if is_run && timeline.phase(Phase::End).is_none() => {
            Some("the controller died".to_owned())
        }
        reason => reason.map(str::to_owned),
    }
}

#[cfg(test)]
mod tests;
