//! Whether an anomaly is that of a known bug: its run had the cause of that bug, and the history
//! connects it with no other one.

use std::collections::{BTreeMap, BTreeSet};

use danso_judge::names::CHECK_VIOLATED;
use danso_judge::plan::point_of;
use danso_reports::calls::named_operations;
use danso_vocab::codec::call_row::CallRow;
use danso_vocab::point::{LoggedCall, Point};
use danso_vocab::{Anomaly, History, OpId, Plan, Results, Time};

use super::recorded::BugCause;
use super::site::{Experiment, PointAction};

/// A fault is noted once it is in force, which can be after the end of an operation that it has affected.
const NOTE_DELAY: std::time::Duration = std::time::Duration::from_millis(200);

/// The calls of some operations that faults have affected.
#[derive(Default)]
struct AffectedCalls {
    /// A fault was injected at these.
    aimed: BTreeSet<Point>,
    /// These were cut, or another fault was in force before their operation ended.
    disturbed: BTreeSet<Point>,
}

impl AffectedCalls {
    fn add(&mut self, point: &Point, is_aimed: bool) {
        if is_aimed { &mut self.aimed } else { &mut self.disturbed }.insert(point.clone());
    }

    fn suspects(&self) -> &BTreeSet<Point> {
        if self.aimed.is_empty() { &self.disturbed } else { &self.aimed }
    }
}

/// What the faults of a run have affected.
pub(crate) struct Exposure<'a> {
    history: &'a History,
    /// The kinds of the faults that took effect.
    kinds: BTreeSet<String>,
    /// The points of its experiments.
    points: BTreeSet<Point>,
    /// The affected calls, each with whether a fault was injected at it.
    calls: Vec<(&'a LoggedCall, bool)>,
}

impl<'a> Exposure<'a> {
    pub(crate) fn new(
        history: &'a History,
        (plan, results): (&Plan, &Results),
        log: &'a [LoggedCall],
        points: BTreeSet<Point>,
    ) -> Exposure<'a> {
        let faults = || {
            plan.schedule.injections.iter().zip(&results.faults).filter(|(_, it)| it.took_effect())
        };
        // The other faults at calls affect only their own.
        let of_nodes: Vec<_> = faults()
            .filter(|(it, _)| point_of(it).is_none() || it.fault.kind == PointAction::Kill.kind())
            .map(|(_, it)| it)
            .collect();
        let aimed: BTreeSet<i64> = history
            .notes()
            .filter_map(|(_, _, note)| note.fault.and(note.value.get("call")?.int()))
            .collect();
        let ends: BTreeMap<Time, Time> =
            history.ops().filter_map(|op| Some((op.inv_time(), op.res_time()?))).collect();
        let affected = |call: &'a LoggedCall| {
            let end = call
                .ops
                .iter()
                .filter_map(|op| ends.get(op).copied())
                .chain([call.replied.unwrap_or(history.end())])
                .max();
            let is_disturbed = call.is_cut
                || of_nodes.iter().any(|it| {
                    it.start <= end.map(|end| end + NOTE_DELAY)
                        && it.stop.is_none_or(|stop| call.sent <= stop)
                });
            let is_aimed = aimed.contains(&call.number.cast_signed());
            (is_aimed || is_disturbed).then_some((call, is_aimed))
        };
        Exposure {
            history,
            kinds: faults().map(|(it, _)| it.fault.kind.to_string()).collect(),
            points,
            calls: log.iter().filter_map(affected).collect(),
        }
    }

    /// For each case of an anomaly that names operations, their calls. Each line of a check is a case.
    fn cases(&self, anomaly: &Anomaly) -> Vec<AffectedCalls> {
        let output =
            &anomaly.explain[..anomaly.explain.len() - CallRow::from_anomaly(anomaly).len()];
        let cases: Vec<Vec<OpId>> = match anomaly.name == CHECK_VIOLATED && !anomaly.ops.is_empty()
        {
            true => output.chunks(1).map(|line| named_operations(self.history, line).0).collect(),
            false => vec![anomaly.ops.clone()],
        };
        let calls = |ops: &Vec<OpId>| {
            let times: BTreeSet<Time> =
                ops.iter().filter_map(|id| Some(self.history.op(*id)?.inv_time())).collect();
            let mut calls = AffectedCalls::default();
            for (call, is_aimed) in
                self.calls.iter().filter(|(call, _)| call.ops.iter().any(|op| times.contains(op)))
            {
                calls.add(&call.point, *is_aimed);
            }
            calls
        };
        cases.iter().filter(|ops| !ops.is_empty()).map(calls).collect()
    }

    /// The positions of the `causes` that together explain an anomaly; none if they do not. `evidence` is
    /// the experiment with which the history connects it.
    pub(crate) fn attribute(
        &self,
        anomaly: &Anomaly,
        evidence: Option<&Experiment>,
        causes: &[&BugCause],
    ) -> BTreeSet<usize> {
        self.of_cases(&self.cases(anomaly), evidence, causes).unwrap_or_default()
    }

    fn of_cases(
        &self,
        cases: &[AffectedCalls],
        evidence: Option<&Experiment>,
        causes: &[&BugCause],
    ) -> Option<BTreeSet<usize>> {
        let needs_no_point = |cause: &&BugCause| matches!(cause, BugCause::Faults(kinds) if self.had(kinds, evidence));
        if let Some(i) = causes.iter().position(needs_no_point) {
            return Some([i].into());
        }
        let known = |point: &Point| {
            causes.iter().position(|it| matches!(it, BugCause::Point(own) if own.matches(point)))
        };
        let of_all: Option<BTreeSet<usize>> = self.points.iter().map(known).collect();
        match evidence.map(|it| &it.site.point) {
            _ if of_all.as_ref().is_some_and(|all| !all.is_empty()) => of_all,
            Some(point) if known(point).is_none() => None,
            Some(point) if !point.is_request() => Some([known(point)?].into()),
            _ if !cases.is_empty() => {
                cases.iter().map(|it| it.suspects().iter().find_map(known)).collect()
            }
            _ if self.points.is_empty() => {
                Some(self.calls.iter().filter_map(|(call, _)| known(&call.point)).collect())
            }
            _ => None,
        }
    }

    fn had(&self, kinds: &BTreeSet<String>, evidence: Option<&Experiment>) -> bool {
        kinds.is_empty()
            || kinds.is_subset(&self.kinds)
                && evidence.is_none_or(|it| kinds.contains(it.action.kind()))
    }
}

#[cfg(test)]
mod tests {
    use danso_vocab::NodeId;

    use super::*;

    fn call(route: char) -> Point {
        format!("shop -> bank POST /{route}").parse().unwrap()
    }

    /// A run with resets, and with experiments at these routes, has cut a call of `a`. Each case has the
    /// routes at which its faults were injected, and the disturbed ones.
    fn is_known(cause: &BugCause, experiments: &str, cases: &[(&str, &str)]) -> bool {
        let points = |routes: &str| routes.chars().map(call).collect();
        let cut = LoggedCall::new(call('a'), NodeId(1), NodeId(2), Time(0));
        let history = &History::default();
        let run = Exposure {
            history,
            kinds: ["reset".to_owned()].into(),
            points: points(experiments),
            calls: vec![(&cut, false)],
        };
        let cases = cases.iter().map(|(aimed, disturbed)| AffectedCalls {
            aimed: points(aimed),
            disturbed: points(disturbed),
        });
        run.of_cases(&Vec::from_iter(cases), None, &[cause]).is_some_and(|it| !it.is_empty())
    }

    #[test]
    fn every_case_must_have_the_known_point() {
        let a = &BugCause::Point(call('a'));
        assert!(is_known(a, "a", &[]));
        assert!(is_known(a, "", &[]));
        assert!(is_known(a, "ab", &[("a", ""), ("", "ab")]));
        assert!(!is_known(a, "ab", &[]));
        assert!(!is_known(a, "ab", &[("a", ""), ("b", "a")]));
        assert!(!is_known(a, "", &[("", "a"), ("", "")]));
        assert!(!is_known(&BugCause::Point(call('b')), "", &[]));
    }

    #[test]
    fn a_bug_without_a_point_needs_all_its_faults() {
        let faults =
            |kinds: &[&str]| BugCause::Faults(kinds.iter().map(ToString::to_string).collect());
        assert!(is_known(&faults(&[]), "a", &[]) && is_known(&faults(&["reset"]), "", &[]));
        assert!(!is_known(&faults(&["reset", "kill"]), "", &[]));
        assert!(!is_known(&BugCause::Undetermined, "a", &[]));
    }
}
