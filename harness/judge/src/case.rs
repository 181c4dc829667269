//! [`Case`]: what the judge knows besides the findings of the checkers.

use std::collections::BTreeMap;

use danso_vocab::event::note;
use danso_vocab::stored::RunPlan;
use danso_vocab::{History, Injection, Note, Time};

use super::faults::time_before;
use super::status::JudgedFault;
use crate::plan::Operation;

/// A run, or a history without a plan.
#[derive(Clone, Copy)]
pub(crate) struct Case<'a> {
    pub(crate) history: &'a History,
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
        let notes = self.history.notes().filter(|(_, _, it)| it.f != note::HEAL);
        let early: BTreeMap<_, _> =
            notes.filter_map(|(_, time, it)| Some((it.fault?, time_before(time, it)?))).collect();
        let planned = self.plan.into_iter().flat_map(|plan| &plan.schedule.injections);
        let begun = planned.zip(self.faults).filter_map(|(injection, report)| {
            let start = early.get(&report.id).copied().or(report.start)?;
            Some(Begun {
                injection,
                report,
                period: (start, report.stop.unwrap_or(self.history.end())),
            })
        });
        let mut begun: Vec<_> = begun.collect();
        begun.sort_by_key(|fault| fault.period);
        begun
    }
}

/// When a phase of the run began.
pub(crate) fn phase(history: &History, name: &str) -> Option<Time> {
    let is = |n: &Note| n.f == note::PHASE && n.value.str() == Some(name);
    history.notes().find_map(|(_, time, n)| is(n).then_some(time))
}
