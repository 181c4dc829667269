//! The rules of the judge, in the order in which they apply. `docs/guarantees/verdicts.md` has the same table.

use danso_vocab::stored::FailedRehearsal;
use danso_vocab::stored::RunPlan;
use danso_vocab::{Finding, Verdict};

use self::Cause::{Evidence, Missed, System, Test};
use self::Step::{Coverage, FinalGaps, Findings, Gaps, RunFindings, RunGaps};
use super::case::Case;
use super::{
    availability, closing, coverage, crashes, effects, evidence, late, no_recovery, outcomes,
    points, postponed, recovery, restarts, shared_mounts, syncs, system, tested,
};

/// What makes a run `unknown`, from the least serious. A hunt treats each differently.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Cause {
    /// A fault did not happen.
    Missed,
    /// The test, the machine or the limits of a checker.
    Test,
    /// What the system did.
    System,
    /// A result that may be wrong was not checked.
    Evidence,
}

/// A rule that makes a run `unknown`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Doubt {
    /// Its cause.
    pub cause: Cause,
    /// The name of the rule.
    pub rule: &'static str,
}

impl Doubt {
    /// That of a checker.
    pub const UNDECIDED: Doubt = Doubt { cause: Test, rule: "checkers" };
}

/// How a rule works, and to what it applies.
enum Step {
    /// It adds or changes findings.
    Findings(fn(Case<'_>, &mut Vec<Finding>)),
    /// The same, for runs only.
    RunFindings(fn(Case<'_>, &RunPlan, &mut Vec<Finding>)),
    /// It names what was not tested.
    Gaps(fn(Case<'_>) -> Vec<String>),
    /// The same, for runs only.
    RunGaps(fn(Case<'_>, &RunPlan) -> Vec<String>),
    /// The same, for runs that were not interrupted.
    FinalGaps(fn(Case<'_>, &RunPlan) -> Vec<String>),
    /// It makes the finding `coverage` of all gaps.
    Coverage,
}

#[rustfmt::skip]
const RULES: &[(&str, Cause, Step)] = &[
    ("late effects", System, RunFindings(|it, plan, all| late::judge(it.history, plan, all))),
    ("checkers", Test, Findings(|it, all| explain(it, all))),
    ("nothing compared", Test, Findings(|it, all| all.extend(system::unchecked(it.plan, all)))),
    ("checks, logs and assertions", System, RunFindings(inspected)),
    ("crashes", System, Findings(crashed)),
    ("unseen syncs", Test, Findings(|it, all| syncs::excuse(it.history, all))),
    ("restarts", System, Findings(|it, all| all.extend(restarts::judge(it.history, it.plan.map(|plan| &**plan))))),
    ("availability", System, RunFindings(|it, plan, all| all.extend(availability::judge(it.history, plan)))),
    ("recovery", System, RunFindings(|it, plan, all| all.extend(no_recovery::judge(it, plan, all)))),
    ("interruption", Test, Gaps(coverage::incomplete)),
    ("pairs", Test, RunGaps(super::pairs::incomplete)),
    ("operations", Test, RunGaps(coverage::too_few_successes)),
    ("dropped results", Evidence, RunGaps(evidence::dropped_results)),
    ("assertions of clients", Evidence, RunGaps(evidence::failed_assertions)),
    ("abandoned operations", System, FinalGaps(evidence::abandoned)),
    ("closing operations", System, FinalGaps(closing::missing)),
    ("operations after healing", System, FinalGaps(|it, plan| recovery::missing(it.history, plan, it.faults))),
    ("operations during faults", System, FinalGaps(|it, plan| coverage::during_faults(it.history, plan, it.faults))),
    ("healing", System, RunGaps(|it, _| effects::never_healed(it.faults))),
    ("named points", Missed, FinalGaps(|it, plan| points::never_reached(it.history, plan, it.faults))),
    ("effects of faults", Missed, RunGaps(missing_effects)),
    ("postponed faults", Missed, RunGaps(|it, plan| Vec::from_iter(postponed::missing(it.history, plan, it.faults)))),
    ("hosts", Test, RunGaps(|it, _| coverage::lost(it.history).collect())),
    ("load", Test, Coverage),
    ("shared mounts", Test, Findings(|it, all| shared_mounts::judge(it.history, all))),
];

fn explain(case: Case<'_>, findings: &mut [Finding]) {
    outcomes::suspect_wrong_failures(case.history, findings);
    outcomes::suspect_refusals(case, findings);
    points::explain(case.history, findings);
}

/// After a failed rehearsal no fault was to begin, and the rule "interruption" applies.
fn missing_effects(case: Case<'_>, plan: &RunPlan) -> Vec<String> {
    match FailedRehearsal::from_history(case.history).and(case.interrupted) {
        Some(_) => Vec::new(),
        None => effects::missing(plan, case.faults),
    }
}

fn inspected(case: Case<'_>, plan: &RunPlan, findings: &mut Vec<Finding>) {
    findings.extend(system::findings(case.history, plan).into_iter().map(|it| it.finding));
}

fn crashed(case: Case<'_>, findings: &mut Vec<Finding>) {
    let judged = crashes::judge(case.history, case.plan.map(|plan| &**plan), case.faults);
    findings.extend(judged.map(|it| it.finding));
}

/// Applies all rules to the findings of the checkers. Returns the most serious doubt.
pub(crate) fn apply(case: Case<'_>, findings: &mut Vec<Finding>) -> Option<Doubt> {
    let doubts = |findings: &[Finding], gaps: &[String]| {
        gaps.len() + findings.iter().filter(|it| it.verdict == Verdict::Unknown).count()
    };
    let mut gaps = Vec::new();
    let mut worst = (doubts(findings, &gaps) > 0).then_some(Doubt::UNDECIDED);
    for (rule, cause, step) in RULES {
        let before = doubts(findings, &gaps);
        match (step, case.plan) {
            (Findings(judge), _) => judge(case, findings),
            (RunFindings(judge), Some(plan)) => judge(case, plan, findings),
            (Gaps(find), _) => gaps.extend(find(case)),
            (RunGaps(find), Some(plan)) => gaps.extend(find(case, plan)),
            (FinalGaps(find), Some(plan)) if case.interrupted.is_none() => {
                gaps.extend(find(case, plan))
            }
            (RunFindings(_) | RunGaps(_) | FinalGaps(_), _) => {}
            (Coverage, _) => {
                findings.push(tested::measure(
                    coverage::finding(case, std::mem::take(&mut gaps)),
                    case,
                ));
            }
        }
        if doubts(findings, &gaps) > before && worst.is_none_or(|worst| worst.cause < *cause) {
            worst = Some(Doubt { cause: *cause, rule });
        }
    }
    debug_assert!(gaps.is_empty(), "no rule with gaps follows the finding `coverage`");
    worst
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_manual_has_the_same_table() {
        let page = danso_testing::root().join("docs/guarantees/verdicts.md");
        let page = std::fs::read_to_string(page).unwrap();
        let rows = page.lines().skip_while(|line| !line.starts_with("| rule |")).skip(2);
        let rows = rows.map_while(|row| {
            let cells: Vec<_> = row.strip_prefix('|')?.split('|').map(str::trim).collect();
            Some((cells[0], cells[3].to_owned()))
        });
        let rules =
            RULES.iter().map(|(rule, cause, _)| (*rule, format!("{cause:?}").to_lowercase()));
        assert_eq!(Vec::from_iter(rows), Vec::from_iter(rules));
    }
}
