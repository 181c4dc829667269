//! Converts the result of a child process to that of its test.

use std::path::Path;

use danso_reports::suite::{Outcome, Try};
use danso_runner::common::error::ERROR_LABEL;
use danso_runner::run::child::ChildResult;
use danso_runner::run::outcome::{anomalies, judged};
use danso_vocab::Verdict;

/// The record of a try, from the result of its child; `root` is the folder of the suite.
pub(super) fn tried(ended: &ChildResult, root: &Path) -> Try {
    let plan = ended.folder.as_ref().and_then(|folder| {
        danso_migrate::plan(&std::fs::read(folder.join("plan.json")).ok()?).ok()
    });
    let (outcome, reason) = match (&plan, &ended.judgement) {
        (Some(plan), Some(judgement)) if ended.code == Some(code(judgement.verdict)) => {
            judged(plan, judgement, ended.cut)
        }
        _ => (Outcome::Error, without_results(ended)),
    };
    let judgement = ended.judgement.as_ref();
    let anomalies = judgement.map(anomalies).unwrap_or_default();
    let folder = ended
        .folder
        .as_ref()
        .map(|folder| folder.strip_prefix(root).unwrap_or(folder).to_string_lossy().into_owned());
    let verdict = judgement.map(|r| r.verdict);
    let explanation =
        judgement.and_then(|judgement| judgement.explanations.first()).cloned().map(Box::new);
    Try { explanation, outcome, reason, verdict, anomalies, took: ended.took, folder }
}

/// The exit code of `danso run`.
fn code(verdict: Verdict) -> i32 {
    match verdict {
        Verdict::Valid => 0,
        Verdict::Invalid => 1,
        Verdict::Unknown => 2,
    }
}

/// Why there is no run to judge: the last output of the child.
fn without_results(ended: &ChildResult) -> String {
    let output = ended.output.lines().rev();
    let error = output.clone().find(|line| line.starts_with(ERROR_LABEL));
    let last = error.or_else(|| output.clone().find(|line| !line.is_empty()));
    let last = last.unwrap_or("it printed nothing");
    match (ended.cut, ended.code) {
        (Some(cut), _) => format!("{cut}, before there was anything to judge: {last}"),
        (None, None) => format!("it was killed: {last}"),
        (None, Some(code)) => format!("it ended with {code}: {last}"),
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    fn ended(code: Option<i32>, cut: Option<&'static str>, output: &str) -> ChildResult {
        ChildResult {
            code,
            cut,
            folder: None,
            judgement: None,
            output: output.to_owned(),
            took: Duration::from_secs(1),
        }
    }

    #[test]
    fn without_results_there_is_nothing_to_pass() {
        for (code, cut, output, words) in [
            (Some(0), None, "", "ended with 0: it printed nothing"),
            (
                Some(254),
                None,
                "x\nerror: no such thing\n\n",
                "ended with 254: error: no such thing",
            ),
            (None, None, "half a line", "killed: half a line"),
            (None, Some("timeout"), "seed 1", "timeout, before"),
        ] {
            let tried = tried(&ended(code, cut, output), Path::new("/"));
            assert_eq!(tried.outcome, Outcome::Error);
            assert!(tried.reason.contains(words), "{}", tried.reason);
        }
    }
}
