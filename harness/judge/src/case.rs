//! [`Case`]: what the judge knows besides the findings of the checkers.

use danso_record::anomaly::NO_RECOVERY;
use danso_record::notes::Phase;
use danso_record::{Anomaly, Timeline};
use danso_vocab::compact::CompactSort;
use danso_vocab::stored::RunPlan;
use danso_vocab::{History, Injection, Time};

use super::status::JudgedFault;
use crate::plan::Operation;

/// A run, or a history without a plan.
#[derive(Clone, Copy)]
pub(crate) struct Case<'a> {
    pub(crate) history: &'a History,
    pub(crate) timeline: &'a Timeline<'a>,
    pub(crate) plan: Option<&'a RunPlan>,
    pub(crate) ops: &'a [Operation],
    pub(crate) faults: &'a [JudgedFault],
    pub(crate) interrupted: Option<&'a str>,
}

/// A fault that began.
pub(crate) struct Begun<'a> {
    pub(crate) injection: &'a Injection,
    pub(crate) report: &'a JudgedFault,
    /// From the earliest known time of its injection until it had healed, or the history ends.
    pub(crate) period: (Time, Time),
}

impl<'a> Case<'a> {
    /// When an anomaly showed: with the end of a node, during its last operation, or at the end of the run.
    pub(crate) fn period_of(self, anomaly: &Anomaly) -> (Time, Time) {
        let last =
            anomaly.ops.iter().filter_map(|id| self.history.op(*id)).max_by_key(|op| op.inv_time());
        let end = self.history.end();
        match (&anomaly.failure, last) {
            (Some(failure), _) => (failure.time, failure.time),
            (None, Some(op)) if anomaly.name != NO_RECOVERY => {
                (op.inv_time(), op.res_time().unwrap_or(end))
            }
            (None, _) => (self.timeline.phase(Phase::End).unwrap_or(end), end),
        }
    }

    /// The faults that began, in that order.
    pub(crate) fn begun(self) -> Vec<Begun<'a>> {
        let planned = self.plan.into_iter().flat_map(|plan| &plan.schedule.injections);
        let begun = planned.zip(self.faults).filter_map(|(injection, report)| {
            let start = self.timeline.faults.get(report.id)?.began();
            Some(Begun {
                injection,
                report,
                period: (start, report.stop.unwrap_or(self.history.end())),
            })
        });
        let mut begun: Vec<_> = begun.collect();
        begun.compact_sort_by_key(|fault| fault.period);
        begun
    }
}
