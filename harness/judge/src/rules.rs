//! The rules of the judge, in the order in which they apply. `docs/guarantees/verdicts.md` has the same table.
//! [`properties`] comes last, since its doubts have different causes.

use danso_record::Finding;
use danso_record::judgement::Cause::{Evidence, Missed, System, Test};
use danso_record::judgement::{Cause, Doubt};
use danso_record::notes::FailedRehearsal;
use danso_vocab::{Plan, Verdict};

use self::Method::{Adds, Changes, Coverage, Examines, FinalGaps, Gaps, Retracts, RunGaps};
use crate::case::Case;
use crate::examined::Examined;
use crate::ruling::Ruling;
use crate::{
    availability, closing, connections, coverage, crashes, effects, hidden, late, outcomes, pairs,
    points, postponed, properties, recovery, renames, requested, restarts, shared_mounts, syncs,
    system, tested, unchanged, unchecked, unrecorded,
};

/// How a rule works, and to what it applies.
enum Method {
    /// It changes the findings so far.
    Changes(fn(Case<'_>, &mut Vec<Finding>)),
    /// The same, and it returns a doubt that holds even if they were `unknown` already.
    Retracts(fn(Case<'_>, &mut [Finding]) -> Option<String>),
    /// It may add a finding to those so far.
    Adds(fn(Case<'_>, &[Finding]) -> Option<Finding>),
    /// It adds findings that can have gaps beside their anomalies.
    Examines(fn(Case<'_>) -> Vec<Examined>),
    /// It names what was not tested.
    Gaps(fn(Case<'_>) -> Vec<String>),
    /// The same, for runs only.
    RunGaps(fn(Case<'_>, &Plan) -> Vec<String>),
    /// The same, for runs that were not interrupted.
    FinalGaps(fn(Case<'_>, &Plan) -> Vec<String>),
    /// It makes the finding `coverage` of all gaps.
    Coverage,
}

const RULES: &[(&str, Cause, Method)] = &[
    ("late effects", System, Changes(late::judge)),
    ("checkers", Test, Changes(|case, all| annotate(case, all))),
    ("hidden values", Evidence, Retracts(hidden::judge)),
    ("nothing compared", Test, Adds(system::unchecked)),
    ("nothing changed", System, Adds(unchanged::judge)),
    ("checks, logs and assertions", System, Examines(system::examine)),
    ("crashes", System, Examines(|case| Vec::from_iter(crashes::examine(case)))),
    ("unseen syncs", Test, Changes(|case, all| syncs::excuse(case.timeline, all))),
    ("restarts", System, Adds(|case, _| restarts::judge(case))),
    ("availability", System, Adds(|case, _| availability::judge(case.history, case.plan?))),
    (recovery::NAME, System, Adds(recovery::judge)),
    ("interruption", Test, Gaps(coverage::incomplete)),
    ("pairs", Test, RunGaps(pairs::incomplete)),
    ("operations", Test, RunGaps(coverage::too_few_successes)),
    ("dropped results", Evidence, RunGaps(unchecked::dropped_results)),
    ("assertions of clients", Evidence, RunGaps(unchecked::failed_assertions)),
    ("abandoned operations", System, FinalGaps(unchecked::abandoned)),
    ("closing operations", System, FinalGaps(closing::missing)),
    ("operations during faults", System, FinalGaps(coverage::during_faults)),
    ("healing", System, RunGaps(|case, _| effects::never_healed(case.faults))),
    ("requested faults", Missed, FinalGaps(requested::missing)),
    ("named points", Missed, FinalGaps(points::never_reached)),
    ("effects of faults", Missed, RunGaps(missing_effects)),
    ("postponed faults", Missed, RunGaps(postponed::missing)),
    ("proxies", Evidence, Gaps(connections::bypassed_proxies)),
    ("hosts", Test, RunGaps(|case, _| coverage::lost(case.timeline))),
    (unrecorded::RULE, Evidence, RunGaps(unrecorded::missing)),
    ("load", Test, Coverage),
    ("shared mounts", Test, Retracts(|case, all| shared_mounts::judge(case.timeline, all))),
];

fn annotate(case: Case<'_>, findings: &mut [Finding]) {
    outcomes::suspect_wrong_failures(case.history, findings);
    outcomes::suspect_refusals(case, findings);
    points::add_evidence(case, findings);
}

/// After a failed rehearsal no fault was to begin, and the rule "interruption" applies.
fn missing_effects(case: Case<'_>, plan: &Plan) -> Vec<String> {
    match FailedRehearsal::from_history(case.history).and(case.interrupted) {
        Some(_) => Vec::new(),
        None => effects::missing(plan, case.faults),
    }
}

/// Applies all rules to the findings of the checkers.
pub(crate) fn apply(case: Case<'_>, mut findings: Vec<Finding>) -> Ruling {
    let is_decisive = |last: &&Finding| case.earlier.iter().all(|it| it.checker != last.checker);
    let mut doubts: Vec<_> =
        undecided(&findings).filter(is_decisive).map(doubt_of_checker).collect();
    let mut gaps = Vec::new();
    for (rule, cause, method) in RULES {
        let (earlier_gaps, earlier_findings) = (gaps.len(), findings.len());
        let mut reasons = Vec::new();
        match (method, case.plan) {
            (Changes(change), _) => change(case, &mut findings),
            (Retracts(retract), _) => reasons.extend(retract(case, &mut findings)),
            (Adds(judge), _) => findings.extend(judge(case, &findings)),
            (Examines(examine), _) => {
                for Examined { finding, hidden_gaps } in examine(case) {
                    findings.push(finding);
                    reasons.extend(hidden_gaps);
                }
            }
            (Gaps(find), _) => gaps.extend(find(case)),
            (RunGaps(find), Some(plan)) => gaps.extend(find(case, plan)),
            (FinalGaps(find), Some(plan)) if case.interrupted.is_none() => {
                gaps.extend(find(case, plan))
            }
            (RunGaps(_) | FinalGaps(_), _) => {}
            (Coverage, _) => {
                findings.push(tested::measure(coverage::finding(case, gaps.clone()), case));
            }
        }
        if unrecorded::is_blind(case, rule) {
            // It would blame the system for what the run did not record. Its anomalies stay.
            gaps.truncate(earlier_gaps);
            findings.extract_if(earlier_findings.., |it| it.verdict == Verdict::Unknown).count();
        }
        let mut doubted = Vec::new();
        if gaps.len() > earlier_gaps {
            reasons.extend_from_slice(&gaps[earlier_gaps..]);
            doubted.push(coverage::NAME.into());
        }
        for finding in without_doubt(&findings, &doubts) {
            if !matches!(method, Retracts(_)) {
                reasons.push(finding.reason.clone());
            }
            doubted.push(finding.checker.clone());
        }
        if !reasons.is_empty() {
            doubts
                .push(Doubt { findings: doubted, ..Doubt::new(rule, *cause, reasons.join("; ")) });
        }
    }
    connections::mention_half_open(case, &mut findings);
    renames::mention(case, &mut findings);
    let mut ruling = Ruling { findings, doubts, waived: Vec::new() };
    properties::judge(case, &mut ruling);
    ruling
}

fn undecided(findings: &[Finding]) -> impl Iterator<Item = &Finding> {
    findings.iter().filter(|finding| finding.verdict == Verdict::Unknown)
}

/// The `unknown` findings that none of these doubts is about. Several findings may have one name.
fn without_doubt<'f>(findings: &'f [Finding], doubts: &[Doubt]) -> Vec<&'f Finding> {
    let mut left = Vec::from_iter(undecided(findings));
    for name in doubts.iter().flat_map(|doubt| &doubt.findings) {
        if let Some(position) = left.iter().position(|finding| finding.checker == *name) {
            left.remove(position);
        }
    }
    left
}

fn doubt_of_checker(finding: &Finding) -> Doubt {
    let mut doubt = Doubt::undecided(&finding.reason);
    doubt.findings.push(finding.checker.clone());
    // No other run outweighs a trial that no serial order explains.
    if finding.stats.get(danso_checkers::pairs::UNDECIDED) > Some(&0) {
        doubt.cause = Evidence;
    }
    if finding.stats.contains_key(danso_checkers::late::OVERDUE) {
        (doubt.rule, doubt.cause) = ("late effects".into(), System);
    }
    doubt
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_finding_coverage_follows_all_gaps() {
        let mut later = RULES.iter().skip_while(|(.., method)| !matches!(method, Coverage));
        assert!(!later.any(|(.., method)| matches!(method, Gaps(_) | RunGaps(_) | FinalGaps(_))));
    }

    #[test]
    fn each_doubt_has_a_remedy_unless_its_reason_has_one() {
        let has_remedy = |(rule, cause, _): &&(&'static str, Cause, Method)| {
            Doubt::new(rule, *cause, "").remedy().is_some()
        };
        let others = RULES.iter().filter(|rule| !has_remedy(rule)).map(|(rule, ..)| *rule);
        assert_eq!(
            Vec::from_iter(others),
            [
                "hidden values",
                "unseen syncs",
                "availability",
                "recovery",
                "pairs",
                "hosts",
                "missing evidence",
                "load",
                "shared mounts"
            ]
        );
    }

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
