//! The anomaly `no-recovery`: what worked before a fault does not at the deadline, although everything
//! has healed. A correct system may have long timers or need an operator, so the run is `invalid` only
//! if the deadline is promised and nothing else explains the errors.

#[cfg(test)]
mod tests;

use danso_engine::nemesis;
use danso_record::anomaly::NO_RECOVERY;
use danso_record::evidence::Source;
use danso_record::notes::Recorded;
use danso_record::notes::inspection::CheckResult;
use danso_record::notes::late::{AGREEING_ROUNDS, Ending, Wait};
use danso_record::notes::recovery::{Attempts, Kind, Recovery};
use danso_record::{Anomaly, Evidence, Finding};
use danso_vocab::stored::{Promise, Rules, RunPlan, RunRule};
use danso_vocab::{Op, Verdict};

use super::case::{Begun, Case};
use super::{crashes, recovery};

/// The name of the finding.
pub(crate) const NAME: &str = "recovery";
/// A kind had stopped working without a fault if this many operations in a row had failed before any.
const MAX_EARLIER_ERRORS: usize = 3;

/// Something that does not work at the deadline.
struct Failure {
    anomaly: Anomaly,
    /// Why it proves nothing.
    doubt: Option<&'static str>,
}

/// `None` if everything works. `others` are the findings so far.
pub(crate) fn judge(case: Case<'_>, others: &[Finding]) -> Option<Finding> {
    let plan = case.plan?;
    let rules = plan.rules_with(RunRule::JudgeRecovery).filter(|_| case.interrupted.is_none())?;
    let faults = case.begun();
    let mut kinds = Recovery::from_history(case.history).unwrap_or_default().kinds;
    kinds.retain(|_, attempts| attempts.has_only_errors());
    let is_implied = |(f, node): &Kind| node.is_some() && kinds.contains_key(&(f.clone(), None));
    let kinds = kinds.iter().filter(|(kind, _)| !is_implied(kind));
    let kinds = kinds.map(|(kind, attempts)| of_operation(case, &faults, rules, kind, attempts));
    let mut failures: Vec<_> = kinds.chain(backlogs(case, plan, rules)).collect();
    if failures.is_empty() {
        return None;
    }
    let has_proof = failures.iter().any(|failure| failure.doubt.is_none());
    let is_invalid = others.iter().any(|finding| finding.verdict == Verdict::Invalid);
    let why = match (excuse(&faults, others), rules.promise) {
        (Some(excuse), _) => Some(excuse),
        (None, _) if !has_proof => failures[0].doubt.map(str::to_owned),
        (None, Promise::Test) => None,
        (None, Promise::Hunt) if !is_invalid => None,
        (None, Promise::Hunt | Promise::None) => Some(advice(rules)),
    };
    if let Some(why) = why {
        let facts: Vec<_> = failures.into_iter().map(|failure| failure.anomaly.because).collect();
        return Some(Finding::unknown(NAME, format!("{}; {why}", facts.join("; "))));
    }
    let doubtful = Vec::from_iter(failures.extract_if(.., |failure| failure.doubt.is_some()));
    let also = doubtful.into_iter().map(|failure| format!("also, {}", failure.anomaly.because));
    failures[0].anomaly.evidence.extend(also.map(Evidence::Text));
    Some(Finding::invalid(NAME, failures.into_iter().map(|failure| failure.anomaly).collect()))
}

/// How a test without a deadline of its own gets a verdict.
pub fn advice(rules: Rules) -> String {
    format!(
        "if the system must recover in that time, set expect.deadline = \"{:?}\" to make this the \
         anomaly {NO_RECOVERY}; if it needs longer, set a longer one",
        rules.deadline
    )
}

/// Why a correct system need not have recovered in this run.
fn excuse(faults: &[Begun<'_>], others: &[Finding]) -> Option<String> {
    if faults.iter().all(|fault| fault.report.is_action) {
        return Some(
            "no fault was injected, so the cause is in the system or in the test".to_owned(),
        );
    }
    for Begun { injection, report, .. } in faults {
        let (id, kind, fault) = (report.id, &report.kind, &injection.fault);
        if report.stop.is_none() {
            return Some(format!("fault {id} ({kind}) was not healed"));
        }
        if nemesis::find(&fault.kind).is_none_or(|it| it.may_crash_nodes())
            || nemesis::changes_members(fault)
        {
            return Some(format!(
                "after fault {id} ({kind}), a correct system may need an operator"
            ));
        }
    }
    let is_down =
        others.iter().any(|it| it.checker == crashes::NAME && it.verdict != Verdict::Valid);
    is_down.then(|| "a node that crashed or did not start may be the cause".to_owned())
}

fn of_operation(
    case: Case<'_>,
    faults: &[Begun<'_>],
    rules: Rules,
    (f, node): &Kind,
    attempts: &Attempts,
) -> Failure {
    let ops =
        || case.history.ops().filter(|op| op.f() == f && (node.is_none() || op.node() == *node));
    let last_ok = ops().filter(|op| op.is_ok()).last();
    let since = last_ok.map(Op::inv_time);
    let failed = || ops().filter(|op| Some(op.inv_time()) > since);
    let precedes = |op: &Op<'_>, fault: Option<&Begun<'_>>| {
        op.res_time().zip(fault).is_some_and(|(end, fault)| end < fault.period.0)
    };
    let doubt = if attempts.unclear > 0 {
        Some(
            "an error may be a refusal: list the refusals of the system in expect.refusals, or write [] for none",
        )
    } else if !attempts.fails_at_deadline() {
        Some("too few operations ended after the deadline to tell")
    } else if !ops().any(|op| op.is_ok() && precedes(&op, faults.last()))
        || failed().filter(|op| precedes(op, faults.first())).count() >= MAX_EARLIER_ERRORS
    {
        Some("it did not work before the faults either")
    } else {
        None
    };
    let name = |fault: &Begun<'_>| format!("{} ({})", fault.report.id, fault.report.kind);
    let when = match (faults.iter().find(|fault| Some(fault.period.1) > since), faults.last()) {
        (Some(next), _) => name(next),
        (None, Some(last)) => format!("{}, after {}", since.unwrap_or_default(), name(last)),
        (None, None) => since.unwrap_or_default().to_string(),
    };
    let at = node.map(|node| format!(" at {node}")).unwrap_or_default();
    let because = format!(
        "no {f}{at} has succeeded since {when}, nor within expect.deadline = {:?} after healing{}",
        rules.deadline,
        recovery::errors(attempts)
    );
    let ops = failed().take(1).chain(last_ok).map(Op::id).collect();
    let legend = "these are its first failure and its last success; the counted errors are those after the closing operations";
    Failure {
        anomaly: Anomaly {
            ops,
            ..Anomaly::new(NO_RECOVERY, because, vec![Evidence::Text(legend.to_owned())])
        },
        doubt,
    }
}

/// The checks whose pending work no longer changes. Their own finding reports damaged notes.
fn backlogs(case: Case<'_>, plan: &RunPlan, rules: Rules) -> Vec<Failure> {
    let stalled = |result: CheckResult| {
        let wait = Wait::new(Some(result.check), rules.deadline, AGREEING_ROUNDS);
        let wait =
            wait.recorded(case.history).ok().filter(|wait| wait.ending() == Ending::Stalled)?;
        let name =
            danso_adapters::check::name(plan.inspection().checks.get(result.check)?, result.check);
        let (last, changed) = (wait.rounds.last()?, wait.last_progress().or(wait.first_lacking())?);
        let because = format!(
            "the pending work of the check `{name}` no longer moves: {} left at expect.deadline = {:?}, \
             and no change for {:.1} s",
            last.backlog.missing,
            rules.deadline,
            last.after().saturating_sub(changed.after()).as_secs_f64()
        );
        let (ops, key) = crate::calls::named_operations(case.history, &result.output);
        let anomaly = Anomaly {
            ops,
            key,
            is_output_cut: result.lacks_output(),
            ..Anomaly::new(NO_RECOVERY, because, Source::Stdout.lines(&result.output))
        };
        let doubt = (last == changed).then_some("the check has reported it only once");
        Some(Failure { anomaly, doubt })
    };
    let results = CheckResult::all(case.history).into_iter().flatten().map(|(.., result)| result);
    results.filter(|result| result.is_pending).filter_map(stalled).collect()
}
