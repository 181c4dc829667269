//! Whether a run had the faults that its test asks for. Its plan may have only a part of them.

use danso_record::fault_kind::is_outage;
use danso_vocab::Plan;
use danso_vocab::plan::RequestedFaults;

use crate::case::{Begun, Case};

pub(crate) fn missing(case: Case<'_>, plan: &Plan) -> Vec<String> {
    let RequestedFaults { unmet, failover, .. } = &plan.requested;
    let mut missing: Vec<_> =
        unmet.iter().map(|why| format!("a requested fault was left out: {why}")).collect();
    if let Some(failover) = *failover {
        let outlasts = |Begun { injection, report, period: (from, to), .. }: &Begun<'_>| {
            is_outage(&injection.fault.kind) && report.took_effect() && *to - *from > failover
        };
        if !case.begun().iter().any(outlasts) {
            missing.push(format!(
                "no outage that took effect has outlasted schedule.failover = {failover:?}"
            ));
        }
    }
    missing
}
