//! Whether an anomaly has the cause of a known bug, and which further runs must confirm that.
//!
//! A bug at one crash point explains an anomaly if all experiments of the run were at known points,
//! with any kind of fault. It also does if the evidence names its point, and a rerun without the
//! known points lacks the anomaly.
//!
//! A bug at one call must explain each case of the anomaly: a fault was injected at that call, or
//! did to it what the test does. A kill or a reset can lose a reply, but a pause only delays it.
//! The test is then rerun at each other call that was affected. If a case names no operation, the
//! run is also repeated without those faults.
//!
//! A bug with faults at fixed times needs all their kinds in the run, and no evidence for another
//! kind. The rerun leaves these kinds out.
//!
//! A run records 40 lines of the output of a check and 15 of its standard error, each up to 400
//! bytes. The rest may show another bug, so output that was cut attributes nothing.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use danso_engine::nemesis::is_action;
use danso_judge::calls::named_operations;
use danso_judge::plan::point_of;
use danso_record::anomaly::CHECK_VIOLATED;
use danso_record::{Anomaly, Judgement, Timeline, suspects};
use danso_vocab::point::{LoggedCall, Point};
use danso_vocab::results::FaultReport;
use danso_vocab::{History, Injection, OpId, Plan, Time};

use super::requirements::KnownTest;
use crate::experiment::site::{Experiment, PointAction};
use crate::keep::recorded::BugCause;

/// The faults that only delay a call, as any fault of its nodes or links may.
const DELAYS: [&str; 3] = ["stall", "pause", "deliver-late"];

/// The known bugs that together explain an anomaly, provided that its reruns do not show it.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Attribution {
    /// Their positions among the candidates.
    pub(crate) bugs: BTreeSet<usize>,
    pub(crate) reruns: BTreeSet<Rerun>,
}

/// A run that shows the anomaly only if it has another cause.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Rerun {
    /// The test of this candidate, with its faults at another call that was affected too.
    AtCall(usize, Point),
    /// The same plan without the faults of these kinds.
    WithoutKinds(BTreeSet<String>),
    /// The same plan without the faults at these points.
    WithoutPoints(BTreeSet<Point>),
}

/// A call that a fault may have affected.
struct AffectedCall<'a> {
    call: &'a LoggedCall,
    /// Whether a fault was injected at it.
    is_aimed: bool,
    /// The kinds of the other faults that were in force before its operation ended, each with whether
    /// it may have kept the reply from the caller.
    faults: Vec<(&'a str, bool)>,
}

impl<'a> AffectedCall<'a> {
    /// The kinds that did to it what the test of this bug does to its call.
    fn like(&self, bug: &KnownTest) -> impl Iterator<Item = &'a str> {
        let at_point = || bug.plan.schedule.injections.iter().filter(|it| point_of(it).is_some());
        let needs_delay = at_point().any(|it| DELAYS.contains(&&*it.fault.kind));
        let alike = self.faults.iter().filter(move |(kind, breaks)| {
            *breaks || needs_delay || at_point().any(|it| it.fault.kind == *kind)
        });
        alike.map(|(kind, _)| *kind)
    }

    fn is_like(&self, bug: &KnownTest) -> bool {
        self.is_aimed || self.call.is_cut || self.like(bug).next().is_some()
    }
}

/// What the faults of a run have affected.
pub(crate) struct Exposure<'a> {
    history: &'a History,
    /// The kinds of the faults that took effect.
    kinds: BTreeSet<String>,
    /// The points of its experiments.
    points: BTreeSet<Point>,
    calls: Vec<AffectedCall<'a>>,
}

impl<'a> Exposure<'a> {
    pub(crate) fn new(
        history: &'a History,
        plan: &'a Plan,
        judgement: &Judgement,
        log: &'a [LoggedCall],
        points: BTreeSet<Point>,
    ) -> Exposure<'a> {
        let mut faults: Vec<_> = plan.schedule.injections.iter().zip(&judgement.faults).collect();
        faults.retain(|(_, report)| report.took_effect());
        let kinds: BTreeSet<_> = faults.iter().map(|(it, _)| it.fault.kind.to_string()).collect();
        // The other faults at calls affect only their own.
        faults.retain(|(it, _)| {
            !is_action(&it.fault)
                && (point_of(it).is_none() || it.fault.kind == PointAction::Kill.kind())
        });
        let timeline = Timeline::new(history);
        let aimed: BTreeSet<u64> =
            timeline.faults.injected.iter().filter_map(|fault| fault.what.hit()?.call).collect();
        let ends: BTreeMap<Time, Time> =
            history.ops().filter_map(|op| Some((op.inv_time(), op.res_time()?))).collect();
        let mut calls = Vec::new();
        for call in log {
            let of_ops = call.ops.iter().filter_map(|op| ends.get(op).copied());
            let period = (call.sent, of_ops.fold(call.replied.unwrap_or(history.end()), Time::max));
            let breaks = |injection: &Injection, report: &FaultReport| {
                let ends_party = [call.caller, call.callee].into_iter().any(|node| {
                    report.nodes.contains(&node) && suspects::ends_during(&timeline, node, period)
                });
                call.replied.is_none() || injection.fault.kind == "reset" || ends_party
            };
            let in_force =
                faults.iter().filter(|(_, report)| suspects::may_disturb(report, period));
            let faults: Vec<_> =
                in_force.map(|&(it, report)| (&*it.fault.kind, breaks(it, report))).collect();
            let is_aimed = aimed.contains(&call.number);
            if is_aimed || call.is_cut || !faults.is_empty() {
                calls.push(AffectedCall { call, is_aimed, faults });
            }
        }
        Exposure { history, kinds, points, calls }
    }

    /// `None` if these `bugs` do not explain an anomaly. `evidence` is the experiment with which the
    /// history connects it.
    pub(crate) fn attribute(
        &self,
        anomaly: &Anomaly,
        evidence: Option<&Experiment>,
        bugs: &[&KnownTest],
    ) -> Option<Attribution> {
        match &anomaly.pair {
            Some(_) if let Some(always) = with_cause(&BugCause::Faults(BTreeSet::new()), bugs) => {
                Some(always)
            }
            // Its pair, its cases and its time all come from its lines, and the missing ones may have others.
            Some(_) if anomaly.is_output_cut => None,
            None if anomaly.is_output_cut => self.of_whole_run(evidence, bugs),
            Some(pair) => with_cause(&BugCause::Pair(pair.clone()), bugs),
            None => {
                self.of_whole_run(evidence, bugs).or_else(|| self.of_cases(anomaly, evidence, bugs))
            }
        }
    }

    /// The bugs that explain an anomaly whatever its operations are: those of all experiments of the
    /// run, or those that need no point.
    fn of_whole_run(
        &self,
        evidence: Option<&Experiment>,
        bugs: &[&KnownTest],
    ) -> Option<Attribution> {
        if let Some(without_faults) = with_cause(&BugCause::Faults(BTreeSet::new()), bugs) {
            return Some(without_faults);
        }
        let mut attribution = Attribution::default();
        if !self.points.is_empty()
            && self.points.iter().all(|point| position_of(point, bugs).is_some())
        {
            attribution
                .bugs
                .extend(self.points.iter().filter_map(|point| position_of(point, bugs)));
            return Some(attribution);
        }
        let mut explained = BTreeSet::new();
        for (position, bug) in bugs.iter().enumerate() {
            if let BugCause::Faults(kinds) = &bug.cause
                && kinds.is_subset(&self.kinds)
                && evidence.is_none_or(|it| kinds.contains(it.action.kind()))
            {
                attribution.bugs.insert(position);
                explained.extend(kinds.iter().cloned());
            }
        }
        attribution.reruns.extend(self.without(explained));
        (!attribution.bugs.is_empty()).then_some(attribution)
    }

    /// The rerun that leaves out these kinds, unless the run had no others.
    fn without(&self, kinds: BTreeSet<String>) -> Option<Rerun> {
        (!self.kinds.is_subset(&kinds)).then_some(Rerun::WithoutKinds(kinds))
    }

    fn of_cases(
        &self,
        anomaly: &Anomaly,
        evidence: Option<&Experiment>,
        bugs: &[&KnownTest],
    ) -> Option<Attribution> {
        let mut attribution = Attribution::default();
        let known_points = self.points.iter().filter(|point| position_of(point, bugs).is_some());
        let without_points = Rerun::WithoutPoints(known_points.cloned().collect());
        if let Some(point) = evidence.map(|experiment| &experiment.site.point) {
            let bugs = BTreeSet::from([position_of(point, bugs)?]);
            if !point.is_request() {
                return Some(Attribution { bugs, reruns: BTreeSet::from([without_points]) });
            }
        }
        let mut is_complete = true;
        for ops in self.cases(anomaly) {
            let times: BTreeSet<_> =
                ops.iter().filter_map(|id| Some(self.history.op(*id)?.inv_time())).collect();
            // A case without operations may belong to any call.
            let mut calls: Vec<_> = self
                .calls
                .iter()
                .filter(|it| ops.is_empty() || it.call.ops.iter().any(|op| times.contains(op)))
                .collect();
            if calls.iter().any(|it| it.is_aimed) {
                calls.retain(|it| it.is_aimed);
            }
            let (position, known) = calls.iter().find_map(|it| {
                let position = position_of(&it.call.point, bugs)?;
                it.is_like(bugs[position]).then_some((position, it))
            })?;
            attribution.bugs.insert(position);
            is_complete &= !ops.is_empty() && !known.call.is_guess;
            for other in calls.iter().filter(|it| it.is_like(bugs[position])) {
                if position_of(&other.call.point, bugs).is_none() {
                    attribution.reruns.insert(Rerun::AtCall(position, other.call.point.clone()));
                }
            }
        }
        if !is_complete && self.points.is_empty() {
            let known = self
                .calls
                .iter()
                .filter_map(|it| Some(it.like(bugs[position_of(&it.call.point, bugs)?])));
            attribution.reruns.extend(self.without(known.flatten().map(str::to_owned).collect()));
        } else if !is_complete {
            attribution.reruns.insert(without_points);
        }
        Some(attribution)
    }

    /// The operations of each case of an anomaly, of which it has at least one. Each line of a check is
    /// a case.
    fn cases(&self, anomaly: &Anomaly) -> Vec<Vec<OpId>> {
        let output = anomaly.output();
        if anomaly.name == CHECK_VIOLATED && !anomaly.ops.is_empty() && !output.is_empty() {
            output.chunks(1).map(|line| named_operations(self.history, line).0).collect()
        } else {
            vec![anomaly.ops.clone()]
        }
    }
}

fn with_cause(cause: &BugCause, bugs: &[&KnownTest]) -> Option<Attribution> {
    let position = bugs.iter().position(|bug| bug.cause == *cause)?;
    Some(Attribution { bugs: BTreeSet::from([position]), reruns: BTreeSet::new() })
}

/// The position of the bug that has this point.
fn position_of(point: &Point, bugs: &[&KnownTest]) -> Option<usize> {
    bugs.iter().position(|bug| matches!(&bug.cause, BugCause::Point(own) if own.matches(point)))
}
