//! Whether each kind of operation worked again after the last fault.

use danso_engine::record::recovery::{Attempts, Recovery};
use danso_vocab::stored::{Rules, RunPlan};
use danso_vocab::{FaultId, History, Op};

use super::errors::quoted_counts;
use super::status::JudgedFault;

/// The kinds that ended in errors until the deadline.
pub(super) fn missing(history: &History, plan: &RunPlan, faults: &[JudgedFault]) -> Vec<String> {
    let Some(Rules { deadline }) = plan.rules() else {
        return Vec::new();
    };
    let Some(recovery) = Recovery::from_history(history) else {
        let why = "the run ended before it had tried all operations again after the last fault";
        return Vec::from_iter(faults.iter().any(|it| it.stop.is_some()).then(|| why.to_owned()));
    };
    let failed = recovery.kinds.iter().filter(|(_, attempts)| attempts.has_only_errors());
    let words = failed.map(|(f, attempts)| {
        let last_ok = history.ops().filter(|op| op.is_ok() && op.f() == f).map(Op::inv_time).max();
        let later = faults.iter().filter(|fault| fault.stop > last_ok);
        let first = later.min_by_key(|fault| fault.start).map(|fault| fault.id);
        format!(
            "no {f} has succeeded since {}, nor within expect.deadline = {deadline:?} after the final \
             reads{}",
            since(first),
            errors(attempts)
        )
    });
    words.collect()
}

/// The kinds of a valid run that did not succeed again.
pub(super) fn remarks(history: &History) -> Vec<String> {
    let recovery = Recovery::from_history(history).unwrap_or_default();
    let since = since(recovery.after);
    let without_success = recovery.kinds.iter().filter(|(_, attempts)| attempts.ok == 0);
    let words = without_success.map(|(f, attempts)| match attempts.refused {
        0 => format!("{f} was not tested after {since}: the workload no longer called it"),
        n => format!(
            "after {since}, {f} was refused {n} times and never succeeded{}",
            errors(attempts)
        ),
    });
    words.collect()
}

fn since(fault: Option<FaultId>) -> String {
    fault.map_or_else(|| "the last restart of a node".to_owned(), |id| id.to_string())
}

fn errors(attempts: &Attempts) -> String {
    quoted_counts(attempts.errors.iter().map(|(error, count)| (error.as_str(), *count)))
}
