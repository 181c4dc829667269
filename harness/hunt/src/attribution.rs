//! Whether an anomaly is that of a known bug: its run had the cause of that bug, and the history
//! connects it with no other one.

use std::collections::{BTreeMap, BTreeSet};

use danso_judge::calls::named_operations;
use danso_judge::plan::point_of;
use danso_record::anomaly::CHECK_VIOLATED;
use danso_record::{Anomaly, Judgement, Timeline, suspects};
use danso_vocab::compact::{CompactCollect, btree_set};
use danso_vocab::point::{LoggedCall, Point};
use danso_vocab::{History, OpId, Plan, Time};

use super::recorded::BugCause;
use super::site::{Experiment, PointAction};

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
        plan: &Plan,
        judgement: &Judgement,
        log: &'a [LoggedCall],
        points: BTreeSet<Point>,
    ) -> Exposure<'a> {
        let faults = || {
            plan.schedule
                .injections
                .iter()
                .zip(&judgement.faults)
                .filter(|(_, it)| it.took_effect())
        };
        // The other faults at calls affect only their own.
        let of_nodes: Vec<_> = faults()
            .filter(|(it, _)| point_of(it).is_none() || it.fault.kind == PointAction::Kill.kind())
            .map(|(_, it)| it)
            .collect();
        let injected = Timeline::new(history).faults.injected;
        let aimed: BTreeSet<u64> =
            injected.iter().filter_map(|fault| fault.what.hit()?.call).collect_set();
        let ends: BTreeMap<Time, Time> =
            history.ops().filter_map(|op| Some((op.inv_time(), op.res_time()?))).collect();
        let affected = |call: &'a LoggedCall| {
            let end = call
                .ops
                .iter()
                .filter_map(|op| ends.get(op).copied())
                .fold(call.replied.unwrap_or(history.end()), Time::max);
            let is_disturbed = call.is_cut
                || of_nodes.iter().any(|fault| suspects::may_disturb(fault, (call.sent, end)));
            let is_aimed = aimed.contains(&call.number);
            (is_aimed || is_disturbed).then_some((call, is_aimed))
        };
        Exposure {
            history,
            kinds: faults().map(|(it, _)| it.fault.kind.to_string()).collect_set(),
            points,
            calls: log.iter().filter_map(affected).collect(),
        }
    }

    /// For each case of an anomaly that names operations, their calls. Each line of a check is a case.
    fn cases(&self, anomaly: &Anomaly) -> Vec<AffectedCalls> {
        let output = anomaly.output();
        let cases: Vec<Vec<OpId>> = match anomaly.name == CHECK_VIOLATED && !anomaly.ops.is_empty()
        {
            true => output.chunks(1).map(|line| named_operations(self.history, line).0).collect(),
            false => vec![anomaly.ops.clone()],
        };
        let calls = |ops: &Vec<OpId>| {
            let times: BTreeSet<Time> =
                ops.iter().filter_map(|id| Some(self.history.op(*id)?.inv_time())).collect_set();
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
        let attributed = match &anomaly.pair {
            // Its pair, its cases and its time all come from its lines, and the missing ones may have others.
            Some(_) if anomaly.is_output_cut => None,
            None if anomaly.is_output_cut => self.of_whole_run(evidence, causes),
            Some(pair) => {
                let is_own =
                    |cause: &&BugCause| matches!(cause, BugCause::Pair(known) if known == pair);
                causes.iter().position(is_own).map(|position| btree_set([position]))
            }
            None => self.of_cases(&self.cases(anomaly), evidence, causes),
        };
        attributed.unwrap_or_default()
    }

    /// The causes that explain an anomaly whatever its operations are: one that needs no point, or
    /// those of all experiments of the run.
    fn of_whole_run(
        &self,
        evidence: Option<&Experiment>,
        causes: &[&BugCause],
    ) -> Option<BTreeSet<usize>> {
        let needs_no_point = |cause: &&BugCause| match cause {
            BugCause::Faults(kinds) => self.had(kinds, evidence),
            _ => false,
        };
        if let Some(position) = causes.iter().position(needs_no_point) {
            return Some(btree_set([position]));
        }
        if self.points.is_empty() {
            return None;
        }
        self.points.iter().map(|point| position_of(point, causes)).collect()
    }

    fn of_cases(
        &self,
        cases: &[AffectedCalls],
        evidence: Option<&Experiment>,
        causes: &[&BugCause],
    ) -> Option<BTreeSet<usize>> {
        if let Some(all) = self.of_whole_run(evidence, causes) {
            return Some(all);
        }
        let known = |point: &Point| position_of(point, causes);
        match evidence.map(|experiment| &experiment.site.point) {
            Some(point) if known(point).is_none() => None,
            Some(point) if !point.is_request() => Some(btree_set([known(point)?])),
            _ if !cases.is_empty() => {
                cases.iter().map(|it| it.suspects().iter().find_map(known)).collect()
            }
            _ if self.points.is_empty() => {
                Some(self.calls.iter().filter_map(|(call, _)| known(&call.point)).collect_set())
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

/// The position of the cause that has this point.
fn position_of(point: &Point, causes: &[&BugCause]) -> Option<usize> {
    causes.iter().position(|cause| matches!(cause, BugCause::Point(own) if own.matches(point)))
}

#[cfg(test)]
mod tests {
    use danso_record::evidence::Source;
    use danso_vocab::scenario::Pair;
    use danso_vocab::{Event, NodeId};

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
    fn a_check_whose_output_was_cut_is_not_attributed_by_its_lines() {
        let process = danso_vocab::Process(0);
        let order =
            Event::Invoke { process, node: None, call: danso_vocab::Call::new("order", "order-1") };
        let history = &History::from_events([(Time(1), order)]).unwrap();
        let mut lost = LoggedCall::new(call('a'), NodeId(1), NodeId(2), Time(2));
        lost.ops = vec![Time(1)];
        let pair = ["order", "order"].map(str::to_owned);
        let causes = [&BugCause::Point(call('a')), &BugCause::Pair(pair.clone())];
        let known_if_whole_and_cut = |experiments: &str, pair: Option<&Pair>| {
            let run = Exposure {
                history,
                kinds: BTreeSet::new(),
                points: experiments.chars().map(call).collect(),
                calls: vec![(&lost, true)],
            };
            [false, true].map(|is_output_cut| {
                let anomaly = Anomaly {
                    ops: vec![history.row(0).id()],
                    is_output_cut,
                    pair: pair.cloned(),
                    ..Anomaly::new(
                        CHECK_VIOLATED,
                        String::new(),
                        Source::Stdout.lines(&["order-1"]),
                    )
                };
                !run.attribute(&anomaly, None, &causes).is_empty()
            })
        };
        assert_eq!(known_if_whole_and_cut("ab", None), [true, false]);
        assert_eq!(known_if_whole_and_cut("", None), [true, false]);
        assert_eq!(known_if_whole_and_cut("", Some(&pair)), [true, false]);
        assert_eq!(
            known_if_whole_and_cut("a", None),
            [true, true],
            "the run had no other experiment"
        );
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
