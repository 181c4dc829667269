//! Anomalies that more likely come from the client's rules for outcomes than from the system.

use danso_record::{Evidence, Finding};
use danso_vocab::{History, Op, Status, Value};

use super::errors::quoted;

/// The anomalies in which a read shows the effect of an operation that failed.
const ABORTED_READS: [&str; 2] = ["aborted-read", "G1a"];

/// Adds a hint to findings of aborted reads whose kind of operation never succeeded.
pub(crate) fn suspect_wrong_failures(history: &History, findings: &mut [Finding]) {
    let counts = history.counts();
    for finding in findings {
        let aborted = finding.anomalies.iter().filter(|a| ABORTED_READS.contains(&&*a.name));
        let mut ops = aborted.flat_map(|anomaly| &anomaly.ops).filter_map(|id| history.op(*id));
        let never_ok = |f: &str| counts.get(f).is_some_and(|counts| counts.ok == 0);
        let Some(failed) = ops.find(|op| op.status() == Status::Fail && never_ok(op.f())) else {
            continue;
        };
        let f = failed.f();
        finding.reason += &format!(
            "; no {f} ever succeeded{}, so the rule that records it as `fail` is probably wrong",
            quoted(history.ops().filter(|op| op.f() == f))
        );
    }
}

/// Says how to declare a refusal, if an anomaly has a result that only occurs under contention.
pub(crate) fn suspect_refusals(case: super::case::Case<'_>, findings: &mut [Finding]) {
    let is_custom =
        case.plan.is_some_and(|plan| plan.workload.name == danso_workloads::custom::NAME);
    let of_models = findings.iter_mut().filter(|it| is_custom && it.checker == "linearizable");
    let is_write = |op: &Op<'_>| case.ops.iter().any(|it| it.f == op.f() && !it.reads);
    let first_fault = case.begun().first().map(|fault| fault.period.0);
    for anomaly in of_models.flat_map(|finding| &mut finding.anomalies) {
        // After a fault, the result may be its effect, and the advice would hide a bug.
        if first_fault.is_some_and(|fault| fault <= case.period_of(anomaly).1) {
            continue;
        }
        let mut ops =
            anomaly.ops.iter().take(2).filter_map(|id| case.history.op(*id)).filter(is_write);
        anomaly.evidence.extend(ops.find_map(|op| {
            let result = refusal(op).filter(|it| !occurs_alone(case.history, op.f(), it))?;
            Some(Evidence::Advice(format!(
                "{} returned {result} only under contention. If that is a refusal without an \
                 effect, declare it as `fail` (`fails` in a client class).",
                op.f()
            )))
        }));
    }
}

/// The status of 4xx or the short text that an operation has returned.
fn refusal(op: Op<'_>) -> Option<Value> {
    let result = op.ret()?;
    let status = danso_checkers::pairs::status(&result).or(result.int());
    let text = result.str().filter(|it| it.len() < 40 && !it.contains(char::is_numeric));
    status.filter(|it| (400..500).contains(it)).map(Value::Int).or(text.map(Value::from))
}

/// Whether `f` has returned this while no other operation on its key was running.
fn occurs_alone(history: &History, f: &str, result: &Value) -> bool {
    // By key: the last end so far, and whether the last operation is such a one.
    let mut keys = std::collections::BTreeMap::new();
    for op in history.ops().filter(|op| op.is_ok()) {
        let (end, is_candidate) = keys.entry(op.key_id()).or_insert((0, false));
        let is_idle = *end <= op.inv_rank();
        if is_idle && *is_candidate {
            return true;
        }
        *is_candidate = is_idle && op.f() == f && refusal(op).as_ref() == Some(result);
        *end = op.res_rank().max(*end);
    }
    keys.values().any(|(_, is_candidate)| *is_candidate)
}
