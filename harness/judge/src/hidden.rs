//! Anomalies of operations in which danso has replaced a secret. The checker did not see what the
//! system returned, so the replacement may be their cause.

use danso_record::{Anomaly, Finding};
use danso_vocab::{History, Value, Verdict};

use crate::case::Case;

/// What the recorder writes in place of a secret begins with this.
const REPLACEMENT: &str = "{env:";

/// Makes each finding `unknown` that has no other anomalies. Returns the doubt.
pub(crate) fn judge(case: Case<'_>, findings: &mut [Finding]) -> Option<String> {
    case.plan?;
    let mut doubt = None;
    for finding in findings.iter_mut().filter(|finding| finding.verdict == Verdict::Invalid) {
        if finding.anomalies.iter().all(|anomaly| depends_on_secret(anomaly, case.history)) {
            let reason = format!(
                "danso has replaced a secret in these operations, which may explain this result; give the \
                 secret a value that no result has: {}",
                finding.reason
            );
            finding.retract(reason.clone());
            doubt.get_or_insert(reason);
        }
    }
    doubt
}

fn depends_on_secret(anomaly: &Anomaly, history: &History) -> bool {
    let mut ops = anomaly.ops.iter().filter_map(|id| history.op(*id));
    ops.any(|op| has_replacement(&op.arg()) || op.ret().is_some_and(|ret| has_replacement(&ret)))
}

fn has_replacement(value: &Value) -> bool {
    match value {
        Value::Str(text) => text.contains(REPLACEMENT),
        Value::List(list) => list.iter().any(has_replacement),
        Value::Map(map) => {
            map.iter().any(|(name, it)| name.contains(REPLACEMENT) || has_replacement(it))
        }
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use danso_vocab::{Event, OpId, Outcome};

    use super::*;
    use crate::tests::{checked_as, good, plan};

    #[test]
    fn an_anomaly_with_a_replaced_result_is_a_doubt() {
        for (result, verdict) in [("held", Verdict::Invalid), ("{env:TOKEN}", Verdict::Unknown)] {
            let mut events = good();
            let first = events.iter().position(|it| matches!(it, Event::Invoke { .. })).unwrap();
            let Event::Complete { outcome, .. } = &mut events[first + 1] else { panic!() };
            *outcome = Outcome::Ok(vec![Value::from(result)].into());
            let anomaly =
                Anomaly { ops: vec![OpId(first as u32)], ..Anomaly::new("thin-air", "why") };
            let judgement =
                checked_as(events, &plan(Vec::new()), Finding::invalid("model", vec![anomaly]));
            assert_eq!(judgement.verdict, verdict, "{}", judgement.reason);
        }
    }
}
