//! Whether a run has completed its pairs of operations.

use std::collections::BTreeSet;

use danso_vocab::scenario::{PairReport, Scenario, pair_name};
use danso_vocab::words::counted;
use danso_vocab::{History, Plan};

use super::case::Case;
use super::system::listed;
use crate::plan::pairs;

/// The most pairs whose problems are named.
const MAX_PROBLEMS: usize = 3;

/// The pairs that were not completed, and why.
pub(crate) fn incomplete(case: Case<'_>, plan: &Plan) -> Vec<String> {
    let Some(list) = pairs::list(plan) else { return Vec::new() };
    let reports =
        match Scenario::from_history(case.history).and(PairReport::from_history(case.history)) {
            Ok(reports) => reports,
            Err(why) => return vec![why],
        };
    let completed: BTreeSet<_> =
        reports.iter().filter(|it| it.problem.is_none()).map(|it| &it.pair).collect();
    let missing: Vec<_> =
        list.pairs.iter().filter(|pair| !completed.contains(pair)).map(pair_name).collect();
    let problems: BTreeSet<_> = reports.iter().filter_map(|it| it.problem.clone()).collect();
    let count = (!missing.is_empty()).then(|| {
        format!(
            "not completed: {} of {} ({})",
            missing.len(),
            counted(list.pairs.len(), "pair"),
            listed(&missing)
        )
    });
    problems.into_iter().take(MAX_PROBLEMS).chain(count).collect()
}

/// How the operations of a valid run overlapped; `None` if it has no pairs.
pub(crate) fn summary(history: &History, plan: &Plan) -> Option<String> {
    let count = counted(pairs::list(plan)?.pairs.len(), "pair");
    let held =
        Scenario::from_history(history).ok()?.into_iter().filter_map(|it| it.trial?.held).count();
    let reports = PairReport::from_history(history).ok()?;
    let left: u64 = reports.iter().map(|it| it.holds_left).sum();
    let missed: BTreeSet<_> = reports.into_iter().flat_map(|it| it.missed).collect();
    let mut text =
        if pairs::is_serial(plan) { String::new() } else { format!("completed {count}; ") };
    text += &match held {
        0 if !missed.is_empty() => {
            "no call could be held, so operations only began together".to_owned()
        }
        0 => "danso saw no call to hold, so operations only began together".to_owned(),
        _ => format!("a call was held in {}", counted(held, "trial")),
    };
    if left > 0 {
        text += &format!(
            "; {} left out, for `danso hunt` or pairs.all-holds = true",
            counted(left, "hold")
        );
    }
    text.extend(
        (!missed.is_empty()).then(|| format!("; not reached: {}", listed(&Vec::from_iter(missed)))),
    );
    Some(text)
}
