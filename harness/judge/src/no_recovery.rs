//! The anomaly `no-recovery`: what worked before a fault does not at the deadline, although everything
//! has healed. A correct system may have long timers or need an operator, so the run is `invalid` only
//! if the deadline is promised and nothing else explains the errors.
//!
//! The run is only `unknown` without a fault, after a failed heal, or after a fault that may crash
//! a node, wipes one or changes the members. The same holds if the kind had stopped working before
//! the first fault, if an error may be a refusal, or if only some keys fail of a kind that met
//! outages before any fault. The anomaly names the first fault after the last success.
//!
//! `quiet_period.rs` applies the same rule to the periods of the load without faults, and `client.rs` to
//! a client that had to be reopened.

mod client;
mod errors;
mod quiet_period;
#[cfg(test)]
mod tests;

use danso_record::anomaly::NO_RECOVERY;
use danso_record::notes::Recorded;
use danso_record::notes::inspection::CheckResult;
use danso_record::notes::late::{AGREEING_ROUNDS, Ending, Wait};
use danso_record::notes::recovery::{Attempts, Kind, OutageRate, Recovery, Reliability, describe};
use danso_record::planned::check_name;
use danso_record::{Anomaly, Evidence, Finding};
use danso_vocab::evidence::Source;
use danso_vocab::plan::{Promise, Rules};
use danso_vocab::{Op, Plan, Value, Verdict};

use self::errors::{Errors, MAY_BE_REFUSAL};
use super::case::{Begun, Case};
use super::{crashes, limits, recovery};

/// The name of the finding.
pub(crate) const NAME: &str = "recovery";

/// The most keys that are reported.
const MAX_KEYS: usize = 3;

/// Something that does not work at the deadline.
struct Failure {
    anomaly: Anomaly,
    /// Why it proves nothing.
    doubt: Option<&'static str>,
}

impl Failure {
    fn or_doubt(self, doubt: Option<&'static str>) -> Failure {
        Failure { doubt: self.doubt.or(doubt), ..self }
    }
}

/// `None` if everything works. `others` are the findings so far.
pub(crate) fn judge(case: Case<'_>, others: &[Finding]) -> Option<Finding> {
    let plan = case.plan.filter(|_| case.interrupted.is_none())?;
    let rules = plan.rules;
    let at_end = judge_end(case, plan, rules, others);
    if at_end.as_ref().is_some_and(|finding| finding.verdict == Verdict::Invalid) {
        return at_end;
    }
    match quiet_period::judge(case, rules, others) {
        Some(earlier) if earlier.verdict == Verdict::Invalid => Some(earlier),
        earlier => at_end.or(earlier),
    }
}

fn judge_end(case: Case<'_>, plan: &Plan, rules: Rules, others: &[Finding]) -> Option<Finding> {
    let faults = case.begun();
    let recovery = Recovery::from_history(case.history).unwrap_or_default();
    let kinds = failing(case, &recovery).into_iter().map(|(kind, key, attempts)| {
        let failure = if attempts.is_partial() {
            partial(rules, kind, key, attempts)
        } else {
            of_operation(case, &faults, rules, kind, key, attempts)
        };
        failure.or_doubt(limits::doubt(&faults, &limits::failing_nodes(case, kind, key)))
    });
    let backlogs = backlogs(case, plan, rules).into_iter();
    let backlogs = backlogs.map(|failure| failure.or_doubt(limits::doubt(&faults, &[])));
    let is_down =
        others.iter().any(|it| it.checker == crashes::NAME && it.verdict != Verdict::Valid);
    let crash = is_down.then(|| "a node that crashed or did not start may be the cause".to_owned());
    let client = match client::failure(case, rules) {
        Ok(client) => client.map(|failure| failure.or_doubt(limits::doubt(&faults, &[]))),
        Err(damaged) => return Some(Finding::unknown(NAME, damaged.to_string())),
    };
    conclude(
        kinds.chain(client).chain(backlogs).collect(),
        excuse(&faults).or(crash),
        rules,
        others,
    )
}

/// The finding of these failures; `None` without any.
fn conclude(
    mut failures: Vec<Failure>,
    excuse: Option<String>,
    rules: Rules,
    others: &[Finding],
) -> Option<Finding> {
    if failures.is_empty() {
        return None;
    }
    let has_proof = failures.iter().any(|failure| failure.doubt.is_none());
    let is_invalid = others.iter().any(|finding| finding.verdict == Verdict::Invalid);
    let why = match (excuse, rules.promise) {
        (Some(excuse), _) => Some(excuse),
        (None, _) if !has_proof => failures[0].doubt.map(str::to_owned),
        (None, Promise::Test) => None,
        (None, Promise::Hunt) if !is_invalid => None,
        (None, Promise::Hunt | Promise::None) => Some(advice(rules, NO_RECOVERY)),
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

/// What has not recovered, without the nodes and keys whose failure follows from that of a whole kind.
fn failing<'r>(
    case: Case<'_>,
    recovery: &'r Recovery,
) -> Vec<(&'r Kind, Option<&'r Value>, &'r Attempts)> {
    let mut failing: Vec<(&Kind, Option<&Value>, &Attempts)> = Vec::new();
    for (kind @ (f, node), key, attempts) in recovery.all() {
        let is_implied = failing.iter().any(|((other, at), on, wider)| {
            let includes =
                other == f && (at.is_none() || at == node) && (on.is_none() || *on == key);
            // If most operations fail, a few attempts on one key or node may all fail by chance.
            let is_likely =
                wider.worst_reliability().is_some_and(|it| is_chance(it.after, attempts));
            includes && (wider.has_only_errors() || attempts.is_partial() || is_likely)
        });
        if (attempts.has_only_errors() || attempts.is_partial())
            && !is_implied
            && !key.is_some_and(|key| recovery::failed_as_often_before(case, f, key, attempts))
        {
            failing.push((kind, key, attempts));
        }
    }
    let kinds = failing.partition_point(|(_, key, _)| key.is_none());
    failing[kinds..].sort_by_key(|(.., it)| (it.is_partial(), !it.fails_at_deadline()));
    failing.truncate(kinds + MAX_KEYS);
    failing
}

/// Whether so many errors in a row have a probability above 0.01 % at this rate.
fn is_chance(rate: OutageRate, attempts: &Attempts) -> bool {
    rate.share().powf(attempts.count() as f64) > 1e-4
}

fn partial(rules: Rules, kind: &Kind, key: Option<&Value>, attempts: &Attempts) -> Failure {
    let (reliability, doubt) = if attempts.has_more_outages() {
        let advice = "look for a pool with broken connections, or a replica that no longer serves";
        (attempts.reliability, advice)
    } else {
        (attempts.doubtful(), MAY_BE_REFUSAL)
    };
    let Reliability { before, after, .. } = reliability.unwrap_or_default();
    let because = format!(
        "{} has recovered only in part within expect.deadline = {:?}: {} of {} attempts after healing \
         failed, but {} of {} before any fault{}",
        describe(&kind.0, kind.1, key),
        rules.deadline,
        after.outages,
        after.all,
        before.outages,
        before.all,
        recovery::errors(attempts)
    );
    Failure { anomaly: Anomaly::new(NO_RECOVERY, because), doubt: Some(doubt) }
}

/// How a test without a deadline of its own gets a verdict.
pub fn advice(rules: Rules, anomaly: &str) -> String {
    format!(
        "if the system must recover in that time, set expect.deadline = \"{:?}\" to make this the \
         anomaly {anomaly}; if it needs longer, set a longer one",
        rules.deadline
    )
}

/// Why a correct system need not have recovered after these faults.
fn excuse(faults: &[Begun<'_>]) -> Option<String> {
    if faults.iter().all(|fault| fault.report.is_action) {
        return Some(
            "no fault was injected, so the cause is in the system or in the test".to_owned(),
        );
    }
    for fault @ Begun { report, .. } in faults {
        let (id, kind) = (report.id, &report.kind);
        if report.stop.is_none() {
            return Some(format!("fault {id} ({kind}) was not healed"));
        }
        // A limit excuses only some failures.
        if fault.limit.is_none() && fault.excuses_recovery(None).is_some() {
            return Some(format!(
                "after fault {id} ({kind}), a correct system may need an operator"
            ));
        }
    }
    None
}

fn of_operation(
    case: Case<'_>,
    faults: &[Begun<'_>],
    rules: Rules,
    kind: &Kind,
    key: Option<&Value>,
    attempts: &Attempts,
) -> Failure {
    let errors = Errors { history: case.history, kind, key, until: None };
    let because = format!(
        "no {} has succeeded since {}, nor within expect.deadline = {:?} after {}{}",
        errors.subject(),
        errors.since(faults),
        rules.deadline,
        if faults.is_empty() { "the load" } else { "healing" },
        recovery::errors(attempts)
    );
    let ops = errors.first().into_iter().chain(errors.last_ok()).map(Op::id).collect();
    let legend = "the counted errors are those of the attempts after the closing operations";
    Failure {
        anomaly: Anomaly {
            ops,
            key: key.cloned(),
            ..Anomaly::new(NO_RECOVERY, because).with(Evidence::Text(legend.to_owned()))
        },
        doubt: errors.doubt(faults, attempts),
    }
}

/// The checks whose pending work no longer changes. Their own finding reports damaged notes.
fn backlogs(case: Case<'_>, plan: &Plan, rules: Rules) -> Vec<Failure> {
    let stalled = |result: CheckResult| {
        let wait = Wait::new(Some(result.check), rules.deadline, AGREEING_ROUNDS);
        let wait =
            wait.recorded(case.history).ok().filter(|wait| wait.ending() == Ending::Stalled)?;
        let name = check_name(plan.inspection.checks.get(result.check)?, result.check);
        let (last, changed) = (wait.rounds.last()?, wait.last_progress().or(wait.first_lacking())?);
        let because = format!(
            "the pending work of the check `{name}` no longer moves: {} left at expect.deadline = {:?}, \
             and no change for {:.1} s (raise it if the system has a longer timer, such as a lease)",
            last.backlog.missing,
            rules.deadline,
            last.after().saturating_sub(changed.after()).as_secs_f64()
        );
        let (ops, key) = crate::calls::named_operations(case.history, &result.output);
        let anomaly = Anomaly {
            ops,
            key,
            is_output_cut: result.lacks_output(),
            ..Anomaly::new(NO_RECOVERY, because).with_all(Source::Stdout.lines(&result.output))
        };
        let doubt = (last == changed).then_some("the check has reported it only once");
        Some(Failure { anomaly, doubt })
    };
    let results = CheckResult::all(case.history).into_iter().flatten().map(|(.., result)| result);
    results.filter(|result| result.is_pending).filter_map(stalled).collect()
}
