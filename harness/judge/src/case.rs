//! [`Case`]: what the judge knows besides the findings of the checkers.

use danso_record::anomaly::is_final_outage;
use danso_record::excuse::{self, Damage, Excuse};
use danso_record::notes::{Dependents, LimitUse, Phase, Recorded};
use danso_record::{Anomaly, Finding, Timeline, fault_kind};
use danso_vocab::{History, Injection, NodeId, Plan, Time, Waiver};

use super::status::JudgedFault;
use crate::liveness::Liveness;
use crate::plan::Operation;

/// A run, or a history without a plan.
#[derive(Clone, Copy)]
pub(crate) struct Case<'a> {
    pub(crate) history: &'a History,
    pub(crate) timeline: &'a Timeline<'a>,
    pub(crate) plan: Option<&'a Plan>,
    pub(crate) ops: &'a [Operation],
    pub(crate) faults: &'a [JudgedFault],
    pub(crate) interrupted: Option<&'a str>,
    /// The findings that were not valid before the load resumed.
    pub(crate) earlier: &'a [Finding],
    pub(crate) liveness: Option<&'a Liveness>,
    /// The waivers besides those of the plan.
    pub(crate) more_waivers: &'a [Waiver],
}

/// A fault that began.
pub(crate) struct Begun<'a> {
    pub(crate) injection: &'a Injection,
    pub(crate) report: &'a JudgedFault,
    /// From the earliest known time of its injection until it had healed, or the history ends.
    pub(crate) period: (Time, Time),
    pub(crate) damage: Damage,
}

impl Begun<'_> {
    /// `F0 (kill)`
    pub(crate) fn name(&self) -> String {
        format!("{} ({})", self.report.id, self.report.kind)
    }

    /// As [`excuse::for_recovery`].
    pub(crate) fn excuses_recovery(&self, node: Option<NodeId>) -> Option<Excuse> {
        excuse::for_recovery(&self.injection.fault, &self.damage, node)
    }
}

impl<'a> Case<'a> {
    /// A run of which nothing else is known.
    pub(crate) fn new(
        history: &'a History,
        timeline: &'a Timeline<'a>,
        plan: &'a Plan,
    ) -> Case<'a> {
        Case {
            history,
            timeline,
            plan: Some(plan),
            ops: &[],
            faults: &[],
            interrupted: None,
            earlier: &[],
            liveness: None,
            more_waivers: &[],
        }
    }

    /// What may remain unchecked.
    pub(crate) fn waivers(self) -> impl Iterator<Item = &'a Waiver> {
        self.plan.into_iter().flat_map(|plan| &plan.inspection.waivers).chain(self.more_waivers)
    }

    /// When an anomaly showed: with the end of a node, during its last operation, or at the end of the run.
    pub(crate) fn period_of(self, anomaly: &Anomaly) -> (Time, Time) {
        let last =
            anomaly.ops.iter().filter_map(|id| self.history.op(*id)).max_by_key(|op| op.inv_time());
        let end = self.history.end();
        match (&anomaly.failure, last) {
            (Some(failure), _) => (failure.time, failure.time),
            (None, Some(op)) if !is_final_outage(anomaly) => {
                (op.inv_time(), op.res_time().unwrap_or(end))
            }
            (None, _) => (self.timeline.phase(Phase::End).unwrap_or(end), end),
        }
    }

    /// The faults that began, in that order.
    pub(crate) fn begun(self) -> Vec<Begun<'a>> {
        let (limits, dependents) =
            (LimitUse::intact(self.history), Dependents::intact(self.history));
        let damage = |injection: &Injection, report: &JudgedFault| {
            if fault_kind::is_limit(&injection.fault.kind) {
                return Damage::Limit(
                    match limits.iter().find(|(.., it)| it.fault == report.id.0) {
                        Some((.., limit)) => limit.clone(),
                        None => LimitUse::unobserved(report.id, &report.nodes),
                    },
                );
            }
            let own = dependents.iter().find(|(.., it)| it.fault == report.id.0);
            own.map_or(Damage::Anywhere, |(.., own)| Damage::At(own.clone()))
        };
        let planned = self.plan.into_iter().flat_map(|plan| &plan.schedule.injections);
        let begun = planned.zip(self.faults).filter_map(|(injection, report)| {
            let start = self.timeline.faults.get(report.id)?.began();
            Some(Begun {
                injection,
                report,
                period: (start, report.stop.unwrap_or(self.history.end())),
                damage: damage(injection, report),
            })
        });
        let mut begun: Vec<_> = begun.collect();
        begun.sort_by_key(|fault| fault.period);
        begun
    }
}
