//! Anomalies that more likely come from the client's rules for outcomes than from the system.

use danso_vocab::{Finding, History, Status};

use super::errors::quoted;

/// The anomalies in which a read shows the effect of an operation that failed.
const ABORTED_READS: [&str; 2] = ["aborted-read", "G1a"];

/// Adds a hint to findings of aborted reads whose kind of operation never succeeded.
pub(super) fn suspect_wrong_failures(history: &History, findings: &mut [Finding]) {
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
