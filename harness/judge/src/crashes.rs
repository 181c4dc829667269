//! Nodes that terminated although no fault explains it, or that did not start again after a crash.

use std::cmp::Reverse;
use std::time::Duration;

use danso_record::anomaly::{CRASHED, NOT_RECOVERED};
use danso_record::excuse::{self, Excuse};
use danso_record::notes::{Exit, NodeNote, Phase, Stuck};
use danso_record::suspects::{self, CRASHES};
use danso_record::timeline::{NodeEvent, Nodes};
use danso_record::{Anomaly, Evidence, fault, fault_kind, inert};
use danso_vocab::anomaly::NodeFailure;
use danso_vocab::evidence::Source;
use danso_vocab::results::FaultReport;
use danso_vocab::{FaultId, Injection, NodeId, Op, Time};

use crate::case::{Begun, Case};
use crate::examined::Examined;
use crate::{points, unsupported};

pub(crate) const NAME: &str = "nodes";
/// A fault may terminate a node up to this long after it was healed.
const AFTERMATH: Duration = Duration::from_secs(2);
/// A node that is restarted automatically does not start if it has failed this often in a row.
const MIN_FAILED_STARTS: usize = 3;

/// The nodes and faults of a run.
struct Run<'a> {
    case: Case<'a>,
    nodes: &'a Nodes<'a>,
    /// In the order of the plan.
    faults: Vec<Begun<'a>>,
}

/// How the failure of a node counts.
enum Assessment {
    Anomaly(Box<Anomaly>),
    /// It leaves something untested.
    Gap(String),
    /// A fault allows it.
    Excused(String),
}

/// Judges the nodes; `None` if there is nothing to say.
pub(crate) fn examine(case: Case<'_>) -> Option<Examined> {
    let mut run = Run { case, nodes: &case.timeline.nodes, faults: case.begun() };
    run.faults.sort_by_key(|fault| fault.report.id);
    let fatal_calls = unsupported::fatal_calls(case);
    let mut anomalies = Vec::new();
    let mut gaps = Vec::new();
    let mut excused = Vec::new();
    for event in &run.nodes.events {
        let assessment = match event.what {
            _ if let Some(gap) = unsupported::doubt(&fatal_calls, event) => {
                Some(Assessment::Gap(gap))
            }
            NodeNote::Crashed(exit) => run.assess_crash(event, exit),
            NodeNote::StartedTooEarly(exit) => run.assess_early_start(event, exit),
            NodeNote::NotRecovered(why) => run.assess_recovery(event, why),
            _ => None,
        };
        match assessment {
            Some(Assessment::Anomaly(anomaly)) => anomalies.push(*anomaly),
            Some(Assessment::Gap(gap)) => gaps.push(gap),
            Some(Assessment::Excused(why)) => excused.push(why),
            None => {}
        }
    }
    if anomalies.is_empty() && gaps.is_empty() && excused.is_empty() {
        return None;
    }
    gaps.dedup();
    excused.dedup();
    Some(Examined::new(NAME, anomalies, gaps, &excused))
}

/// The end of what a node printed before it ended. Many programs log to stdout why they do not start.
fn output(Exit { stdout, stderr, .. }: Exit<'_>, is_start: bool) -> String {
    if !stdout.is_empty() && (is_start || stderr.trim().is_empty()) {
        format!("{stdout}\n{stderr}")
    } else {
        stderr.to_owned()
    }
}

/// Whether this is a failed call after which the process may exit, but must be able to start again.
fn must_restart(injection: &Injection) -> bool {
    let is_set = |name: &&str| injection.fault.args.get(name) == Some(&true.into());
    injection.fault.kind == fault_kind::FAIL_CALL && ["short", "drop-pages"].iter().any(is_set)
}

fn excuses_exit(fault: &Begun<'_>, node: NodeId) -> Option<Excuse> {
    if must_restart(fault.injection) {
        return None;
    }
    excuse::for_exit(&fault.injection.fault, &fault.report.nodes, &fault.damage, node)
}

/// The doubt about a failure that this fault may explain.
fn doubtful(failure: &str, FaultReport { id, kind, .. }: &FaultReport) -> Assessment {
    Assessment::Gap(if fault_kind::is_limit(kind) {
        format!(
            "{failure}, and danso could not observe whether a node had reached the limit of fault {id} \
             ({kind}), which would allow that"
        )
    } else {
        format!(
            "{failure}; if fault {id} ({kind}) is meant to end its nodes, give it {} = true",
            excuse::ENDS_NODES
        )
    })
}

impl<'a> Run<'a> {
    fn assess_crash(&self, crash: &NodeEvent<'_>, exit: Exit<'_>) -> Option<Assessment> {
        let node = crash.nodes.first().copied();
        if let Some((fault @ FaultReport { id, kind, .. }, excuse)) = self.excuse(crash) {
            let ended = format!("{} terminated with {}", node?, exit.status);
            return Some(match excuse {
                Excuse::Certain => {
                    Assessment::Excused(format!("{ended}, which fault {id} ({kind}) allows"))
                }
                Excuse::Doubtful => doubtful(&ended, fault),
            });
        }
        if let Some(node) = node {
            if let Some(id) = self.failed_call(node, crash.time) {
                return Some(Assessment::Excused(format!(
                    "{node} terminated after the failed call of fault {id}, which is allowed"
                )));
            }
            if let Some(FaultReport { id, kind, .. }) = self.lasting_excuse(node, crash.time) {
                return Some(Assessment::Gap(format!(
                    "{node} failed to start after fault {id} ({kind}) had terminated it: that \
                     is allowed, but its recovery was not checked"
                )));
            }
            // After healing, a node that did not start is started once more.
            if self.fails_again(node, crash.time, exit) {
                return None;
            }
        }
        Some(Assessment::Anomaly(self.crashed(node, crash.time, exit).into()))
    }

    /// A node may have served a client before its probe noticed that it was ready.
    fn assess_early_start(&self, event: &NodeEvent<'_>, exit: Exit<'_>) -> Option<Assessment> {
        let node = *event.nodes.first()?;
        let start = self.nodes.starts(node, event.time).pop()?;
        if self.answers(node).any(|op| op.inv_time() >= start && op.res_time() <= Some(event.time))
        {
            return self.assess_crash(event, exit);
        }
        // The verdict mentions each node once.
        let is_later = |end: NodeEvent<'_>| {
            matches!(end.what, NodeNote::StartedTooEarly(_)) && end.time > event.time
        };
        if self.nodes.ends(node, self.case.history.end()).any(is_later) {
            return None;
        }
        let printed = output(exit, true);
        let line = printed.lines().rfind(|line| !line.trim().is_empty()).unwrap_or(exit.status);
        Some(Assessment::Excused(format!(
            "{node} failed to start while a dependency was down, so its start was repeated ({})",
            inert::brief(line, 80)
        )))
    }

    fn assess_recovery(&self, event: &NodeEvent<'_>, why: &str) -> Option<Assessment> {
        let node = *event.nodes.first()?;
        let serves_again = self.answers(node).any(|op| op.inv_time() >= event.time);
        if serves_again || self.may_stay_out(node) {
            return None;
        }
        if !self.affecting(node, event.time).any(|it| CRASHES.contains(&&*it.injection.fault.kind))
        {
            // A node that has exited has an anomaly or a finding of its own.
            let is_explained = self.has_exited(node, event.time)
                || self
                    .faults
                    .iter()
                    .any(|it| it.excuses_recovery(Some(node)) == Some(Excuse::Certain));
            return (!is_explained).then(|| Assessment::Gap(format!("after healing, {why}")));
        }
        if let Some(fault) = self.faults.iter().find(|fault| excuses_exit(fault, node).is_some()) {
            let failure = format!("{node} has not recovered from its crash");
            return Some(doubtful(&failure, fault.report));
        }
        match self.not_recovered(node, event.time) {
            Some(anomaly) => Some(Assessment::Anomaly(anomaly.into())),
            // A node that has exited has an anomaly or a finding of its own.
            None if self.has_exited(node, event.time) => None,
            None => Some(Assessment::Gap(format!(
                "{node} may not have recovered from its crash: {why}"
            ))),
        }
    }

    /// Whether `node` had exited on its own between its last crash and `time`.
    fn has_exited(&self, node: NodeId, time: Time) -> bool {
        self.nodes.ends(node, time).next_back().is_some_and(|end| {
            !matches!(end.what, NodeNote::Down(_) | NodeNote::StartedTooEarly(_))
        })
    }

    fn answers(&self, node: NodeId) -> impl Iterator<Item = Op<'a>> {
        self.case.history.ops().filter(move |op| op.is_ok() && op.node() == Some(node))
    }

    fn failed_to_start(&self, node: NodeId, time: Time) -> bool {
        self.nodes.failed_to_start(self.case.history, node, time)
    }

    /// Whether `node` failed to start at `time` as it did the time before, which was an anomaly.
    fn fails_again(&self, node: NodeId, time: Time, exit: Exit<'_>) -> bool {
        let Some(earlier) = self.nodes.starts_and_ends(node, time).nth_back(2) else {
            return false;
        };
        matches!(earlier.what, NodeNote::Crashed(Exit { status, .. }) if status == exit.status)
            && self.excuse(&earlier).is_none()
            && self.failed_call(node, earlier.time).is_none()
            && self.failed_to_start(node, earlier.time)
            && self.failed_to_start(node, time)
    }

    /// The faults that affected `node` until `time`.
    fn affecting(&self, node: NodeId, time: Time) -> impl Iterator<Item = &Begun<'a>> {
        self.faults
            .iter()
            .filter(move |fault| fault.report.nodes.contains(&node) && fault.period.0 <= time)
    }

    /// The fault that may have caused this crash: the first with the best excuse.
    fn excuse(&self, crash: &NodeEvent<'_>) -> Option<(&'a FaultReport, Excuse)> {
        let node = *crash.nodes.first()?;
        let recent = self.faults.iter().filter(|fault| {
            let (began, healed) = fault.period;
            (began..=healed + AFTERMATH).contains(&crash.time)
        });
        let excuses =
            recent.filter_map(|fault| Some((&fault.report.report, excuses_exit(fault, node)?)));
        excuses.min_by_key(|(_, excuse)| Reverse(*excuse))
    }

    /// The fault that excuses a crash of `node` since which all its starts until `time` failed.
    /// The damage that such a fault does to files outlasts its healing.
    fn lasting_excuse(&self, node: NodeId, time: Time) -> Option<&'a FaultReport> {
        for end in self.nodes.ends(node, time).rev() {
            if let NodeNote::Crashed(_) = end.what
                && let Some((fault, _)) = self.excuse(&end)
            {
                return Some(fault);
            }
            if !self.failed_to_start(node, end.time) {
                break;
            }
        }
        None
    }

    /// The `fail-call` that explains why `node` ended at `time`: the process that got the error may
    /// exit at any later time, and may have left files from which it cannot start.
    fn failed_call(&self, node: NodeId, time: Time) -> Option<FaultId> {
        let failed = self
            .affecting(node, time)
            .filter(|fault| fault.injection.fault.kind == fault_kind::FAIL_CALL);
        let fault = failed.max_by_key(|fault| fault.report.start)?;
        let is_caller =
            !self.nodes.ends(node, time).any(|end| (fault.period.0..time).contains(&end.time));
        let explains =
            is_caller || !must_restart(fault.injection) && self.failed_to_start(node, time);
        explains.then_some(fault.report.id)
    }

    /// The last faults of `node` before `time`, as part of a sentence.
    fn describe_faults(&self, node: NodeId, time: Time, is_start: bool) -> String {
        let reports = self.case.faults.iter().map(|fault| &fault.report);
        let mut words = match suspects::last_at_node(reports, node, time, is_start) {
            Some(FaultReport { id, kind, stop: Some(stop), .. }) if *stop <= time => {
                format!(", after fault {id} ({kind}), which ended at {stop}")
            }
            Some(FaultReport { id, kind, .. }) => format!(", during fault {id} ({kind})"),
            None => String::new(),
        };
        if let Some(fault) = suspects::last_at_point(self.case.timeline, node, time)
            && let Some(began) = points::began(&fault)
        {
            words += &format!("; fault {}: {began}", fault.id);
        }
        words
    }

    /// The anomaly of a node that terminated unexpectedly.
    fn crashed(&self, node: Option<NodeId>, time: Time, exit: Exit<'_>) -> Anomaly {
        let name = node.map_or_else(String::new, |node| node.to_string());
        let is_start = node.is_some_and(|node| self.failed_to_start(node, time));
        let faults =
            node.map_or_else(String::new, |node| self.describe_faults(node, time, is_start));
        let ended = format!("terminated unexpectedly at {time} with {}{faults}", exit.status);

        let can_restart = self
            .case
            .plan
            .is_some_and(|plan| ["process", "compose", "ssh"].contains(&&*plan.target.name));
        let has_failed_again = node.is_some_and(|node| {
            let next = self.nodes.ends(node, self.case.history.end()).find(|end| end.time > time);
            next.is_some_and(|end| match end.what {
                NodeNote::Crashed(exit) => self.fails_again(node, end.time, exit),
                _ => false,
            })
        });
        let because = match (is_start, can_restart) {
            (true, true) if has_failed_again => {
                format!("node {name} did not start again: it {ended}; its next start failed too")
            }
            (true, false) => format!("node {name} did not start again: it {ended}"),
            (true, true) => format!(
                "node {name} did not start again: it {ended}; if a second start would succeed, \
                 set restart = \"always\""
            ),
            (false, false) => format!("node {name} {ended}: a correct node keeps running"),
            (false, true) => format!(
                "node {name} {ended}: a correct node keeps running; if it relies on being started \
                 again, set restart = \"always\""
            ),
        };
        self.anomaly(CRASHED, because, &output(exit, is_start), node, time)
    }

    /// The anomaly of a node that failed at `time`. If its last fault was a power failure, the writes
    /// that it lost precede its output.
    fn anomaly(
        &self,
        name: &'static str,
        because: String,
        output: &str,
        node: Option<NodeId>,
        time: Time,
    ) -> Anomaly {
        let output = Source::Node.lines(&Vec::from_iter(output.lines()));
        let Some(node) = node else { return Anomaly::new(name, because).with_all(output) };
        let timeline = self.case.timeline;
        let last_crash = timeline.faults.injected.iter().rfind(|fault| {
            fault.time <= time && CRASHES.contains(&fault.what.kind) && fault.nodes.contains(&node)
        });
        let mut evidence = Vec::new();
        if let Some(fault) = last_crash.filter(|fault| fault.what.loss().is_some()) {
            let printed = if output.is_empty() { " nothing" } else { ":" };
            evidence.push(Evidence::Loss(format!(
                "the writes that were not synced at fault {}:",
                fault.id
            )));
            evidence.extend(points::writes(fault));
            evidence.push(Evidence::Text(format!("{node} printed{printed}")));
        }
        evidence.extend(output);
        let hit = suspects::last_at_point(timeline, node, time).and_then(|fault| fault.what.hit());
        let failure = NodeFailure {
            node,
            time,
            point: hit.map(|hit| hit.point.to_owned()),
            fatal_line: None,
        };
        Anomaly { failure: Some(failure), ..Anomaly::new(name, because).with_all(evidence) }
    }

    /// Whether a fault may have damaged the data or changed the members that `node` needs to start.
    fn may_stay_out(&self, node: NodeId) -> bool {
        self.faults.iter().any(|fault| {
            let may_need_operator =
                fault.report.stop.is_none() || fault.excuses_recovery(Some(node)).is_some();
            fault::changes_members(&fault.injection.fault) && may_need_operator
                || excuses_exit(fault, node) == Some(Excuse::Certain)
        })
    }

    /// The anomaly of a node that does not serve after healing, if neither a slow machine nor other
    /// nodes can be the cause.
    fn not_recovered(&self, node: NodeId, time: Time) -> Option<Anomaly> {
        if self.nodes.not_recovered().any(|(other, _)| other != [node]) {
            return None;
        }
        // It may be waiting for the others to reach its version.
        if self.faults.iter().any(|fault| fault.injection.fault.kind == fault_kind::UPGRADE) {
            return None;
        }
        let faults = self.describe_faults(node, time, true);
        for event in self.nodes.until(node, self.case.history.end()) {
            if let NodeNote::Stuck(Stuck { waited, answer, output }) = event.what {
                let because = format!(
                    "node {node} did not start again: it is idle, but has not served for {waited} since all \
                     faults were healed{faults}; the last answer to its `ready` probe: {answer}"
                );
                return Some(self.anomaly(NOT_RECOVERED, because, output, Some(node), time));
            }
        }
        // The closing operations leave time for more attempts. Then all nodes are stopped.
        let end = self.case.timeline.phase(Phase::End).unwrap_or(time);
        let crash =
            self.nodes.ends(node, end).rfind(|end| matches!(end.what, NodeNote::Down(_)))?;
        let mut exits = self.nodes.exits(node, end);
        exits.retain(|(at, _)| *at >= crash.time);
        if !exits.get(..MIN_FAILED_STARTS)?.iter().all(|(at, _)| self.failed_to_start(node, *at)) {
            return None;
        }
        let (_, last) = *exits.last()?;
        let because = format!(
            "node {node} did not start again: it exited {} times, last with {}{faults}",
            exits.len(),
            last.status
        );
        Some(self.anomaly(NOT_RECOVERED, because, &output(last, true), Some(node), time))
    }
}

#[cfg(test)]
mod tests;
