//! The findings on what the system itself knows: its checks, its logs and its assertions. They come
//! from the notes of the history alone. What the plan asks for and the history lacks is `unknown`.

pub(crate) mod assertions;
pub(crate) mod checks;
pub(crate) mod logs;
#[cfg(test)]
mod tests;

use danso_record::Finding;
use danso_record::stat::COMPARED;
use danso_vocab::Plan;
use danso_workloads::custom;

use crate::case::Case;
use crate::examined::Examined;

/// The names of the findings.
pub(crate) const NAMES: [&str; 3] = [checks::NAME, logs::NAME, assertions::NAME];
/// Why a workload without a model can never be valid.
pub const NOTHING_CHECKS: &str = "nothing checks the results: add `model` to [workload], or a [[check]]; replicas need only --consistency eventual";
/// The maximum number of names in a list.
const MAX_LISTED: usize = 8;

/// One finding for each kind of inspection that the plan asks for, or that has found a defect.
pub(crate) fn examine(Case { history, plan, .. }: Case<'_>) -> Vec<Examined> {
    let Some(plan) = plan else { return Vec::new() };
    let request = &plan.inspection;
    let deadline = plan.rules.deadline;
    let judged = [
        (!request.checks.is_empty()).then(|| checks::judge(history, &request.checks, deadline)),
        logs::judge(history, &request.logs_lack),
        request.assertions.then(|| assertions::judge(history)),
    ];
    let mut all = Vec::new();
    for (judged, name) in judged.into_iter().zip(NAMES) {
        let mut examined = match judged {
            Some(Ok(examined)) => examined,
            Some(Err(damaged)) => Examined::new(name, Vec::new(), vec![damaged.to_string()], &[]),
            None => continue,
        };
        for gap in &examined.hidden_gaps {
            examined.finding.reason += &format!("; also, {gap}");
        }
        all.push(examined);
    }
    all
}

/// `unknown` if no checker has compared a result, and no check or assertion takes their place.
pub(crate) fn unchecked(
    Case { plan, history, .. }: Case<'_>,
    findings: &[Finding],
) -> Option<Finding> {
    let mut of_results =
        findings.iter().filter(|it| it.checker != custom::Creation::CHECKER).peekable();
    let why = match (plan, of_results.peek()) {
        (Some(plan), _) if judges_results(plan) => return None,
        (Some(plan), None) if plan.workload.name == custom::NAME => NOTHING_CHECKS,
        (_, Some(_)) => of_results.all(|finding| finding.stats.get(COMPARED) == Some(&0)).then(|| {
            if history.ops().any(|op| op.is_ok()) {
                "no result was compared, since the model has none for the operations that succeeded: a \
                 read must succeed, and the model must return its result"
            } else {
                "no result was compared, since no operation succeeded"
            }
        })?,
        (_, None) => return None,
    };
    Some(Finding::unknown(checks::NAME, why))
}

/// Whether checks or assertions judge what the operations did.
pub fn judges_results(plan: &Plan) -> bool {
    let request = &plan.inspection;
    !request.checks.is_empty() || request.assertions
}

/// Names in quotes, separated by commas.
pub fn listed(names: &[String]) -> String {
    let mut words: Vec<_> = names.iter().take(MAX_LISTED).map(|name| format!("`{name}`")).collect();
    words.extend((names.len() > MAX_LISTED).then(|| format!("{} more", names.len() - MAX_LISTED)));
    words.join(", ")
}
