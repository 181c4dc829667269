//! [`Case`]: what the judge knows besides the findings of the checkers.

use danso_record::Timeline;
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
