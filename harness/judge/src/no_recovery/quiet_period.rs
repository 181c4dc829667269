//! Failures to recover in the periods of the load without faults. They count even if the system works
//! later, since the next restart may be what has repaired it. Only earlier faults can excuse them.

use danso_record::anomaly::NO_RECOVERY;
use danso_record::notes::recovery::{Attempts, Kind, QuietPeriod};
use danso_record::{Anomaly, Evidence, Finding};
use danso_vocab::evidence::Mark;
use danso_vocab::plan::Rules;
use danso_vocab::{Op, Time, Value, Verdict};

use super::errors::Errors;
use super::{Failure, NAME, conclude, excuse, failing, partial};
use crate::case::{Begun, Case};
use crate::{limits, recovery};

/// The most nodes at which an error after the deadline is shown.
const MAX_NODES: usize = 3;

/// A period, with the faults before and after it.
struct Context<'a> {
    case: Case<'a>,
    rules: Rules,
    ready: Time,
    earlier: &'a [Begun<'a>],
    later: &'a [Begun<'a>],
}

/// The first period with an anomaly, or else the first with a doubt.
pub(super) fn judge(case: Case<'_>, rules: Rules, others: &[Finding]) -> Option<Finding> {
    let periods = match QuietPeriod::all(case.history) {
        Ok(periods) => periods,
        Err(damaged) => return Some(Finding::unknown(NAME, damaged.to_string())),
    };
    let faults = case.begun();
    let mut first_doubt = None;
    for period in &periods {
        match judge_period(case, &faults, rules, period, others) {
            Some(finding) if finding.verdict == Verdict::Invalid => return Some(finding),
            finding => first_doubt = first_doubt.or(finding),
        }
    }
    first_doubt
}

fn judge_period(
    case: Case<'_>,
    faults: &[Begun<'_>],
    rules: Rules,
    QuietPeriod { ready, recovery }: &QuietPeriod,
    others: &[Finding],
) -> Option<Finding> {
    let (earlier, later) = faults.split_at(faults.partition_point(|it| it.period.0 <= *ready));
    let context = Context { case, rules, ready: *ready, earlier, later };
    let failures = failing(case, recovery).into_iter().map(|(kind, key, attempts)| {
        let failure = if attempts.is_partial() {
            let mut failure = partial(rules, kind, key, attempts);
            let after = recovery.after.map(|fault| format!("after {fault}, "));
            failure.anomaly.because.insert_str(0, &after.unwrap_or_default());
            failure
        } else {
            of_operation(&context, kind, key, attempts)
        };
        failure.or_doubt(limits::doubt(earlier, &limits::failing_nodes(case, kind, key)))
    });
    // All nodes were ready, so no crash is the cause.
    conclude(failures.collect(), excuse(earlier), rules, others)
}

fn of_operation(
    &Context { case, rules, ready, earlier, later }: &Context<'_>,
    kind: &Kind,
    key: Option<&Value>,
    attempts: &Attempts,
) -> Failure {
    let until = attempts.last_late.unwrap_or_default();
    let errors = Errors { history: case.history, kind, key, until: Some(until) };
    let because = format!(
        "at {until}, no {} had succeeded since {}, although all nodes had been ready and without \
         faults for longer than expect.deadline = {:?}{}",
        errors.subject(),
        errors.since(earlier),
        rules.deadline,
        recovery::errors(attempts)
    );
    let (last_ok, first) = (errors.last_ok(), errors.first());
    let deadline = first.map_or(ready, |op| op.inv_time().max(ready)) + rules.deadline;
    let mut late = errors.last_at_each_node();
    late.retain(|op| op.inv_time() >= deadline);
    late.truncate(MAX_NODES);

    let mut evidence = Vec::<Evidence>::new();
    evidence.extend(last_ok.map(|op| Mark::right(op.id(), "").into()));
    evidence.extend(first.map(|op| Mark::related(op.id(), "the first error").into()));
    evidence.extend(late.iter().map(|op| Mark::wrong(op.id(), "after the deadline").into()));
    evidence.extend(repair(Errors { until: None, ..errors }, until, later).map(Evidence::Text));
    let ops = late.into_iter().chain(first).chain(last_ok).map(Op::id).collect();
    Failure {
        anomaly: Anomaly {
            ops,
            key: key.cloned(),
            ..Anomaly::new(NO_RECOVERY, because).with_all(evidence)
        },
        doubt: errors.doubt(earlier, attempts),
    }
}

/// When the operation next succeeded after `time`, in words.
fn repair(errors: Errors<'_, '_>, time: Time, later: &[Begun<'_>]) -> Option<String> {
    let worked =
        errors.ops().filter(|op| op.is_ok()).filter_map(Op::res_time).find(|end| *end > time)?;
    Some(match later.iter().rfind(|fault| fault.period.0 <= worked) {
        Some(fault) => format!("It worked again at {worked}, only after {}.", fault.name()),
        None => format!("It worked again at {worked}."),
    })
}
