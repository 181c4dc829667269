//! Nodes that terminated although no fault explains it, or that did not start again after a crash.

use std::collections::BTreeMap;
use std::time::Duration;

use danso_engine::cluster::{NODE_EXITED, NODE_STUCK, NOT_RECOVERED};
use danso_engine::nemesis;
use danso_vocab::event::note;
use danso_vocab::results::FaultReport;
use danso_vocab::{Anomaly, FaultId, Finding, History, Injection, NodeId, Note, Plan, Time, Value};

use super::faults::time_before;
use super::status::JudgedFault;
use super::subject::{Judged, Subject};
use super::{points, unsupported};
use crate::names::CRASHED;

pub(crate) const NAME: &str = "nodes";
/// A fault may terminate a node up to this long after it was healed.
const AFTERMATH: Duration = Duration::from_secs(2);
/// A node that ends this soon has failed to start, unless it has answered a client.
const LONGEST_START: Duration = Duration::from_secs(60);
/// The same for a node of which no answer to a client is known.
const USUAL_START: Duration = Duration::from_secs(5);
/// A node that is restarted automatically does not start if it has failed this often in a row.
const MIN_FAILED_STARTS: usize = 3;
/// The faults after which a correct node starts with its own data.
const CRASHES: [&str; 8] = [
    "kill",
    "stop",
    "power-failure",
    "crash-loop",
    "kill-on-start",
    "restart-rolling",
    "slow-start",
    "upgrade",
];

/// The notes and faults of a run.
struct Run<'a> {
    history: &'a History,
    faults: Vec<(&'a Injection, &'a FaultReport)>,
    /// When the injection of each fault began, where that is recorded. An injection is recorded
    /// once it is complete, and the first node it affects may have terminated by then.
    begun: BTreeMap<FaultId, Time>,
}

/// Judges the nodes; `None` if there is nothing to say.
pub(crate) fn judge(
    history: &History,
    plan: Option<&Plan>,
    faults: &[JudgedFault],
) -> Option<Judged> {
    let injections = history.notes().filter(|(_, _, n)| n.f != note::HEAL);
    let begun = injections.filter_map(|(_, time, n)| Some((n.fault?, time_before(time, n)?)));
    let planned = plan.iter().flat_map(|plan| &plan.schedule.injections);
    let faults = planned.zip(faults.iter().map(|fault| &fault.report)).collect();
    let run = Run { history, faults, begun: begun.collect() };
    let can_restart =
        plan.is_some_and(|plan| ["process", "compose", "ssh"].contains(&&*plan.target.name));
    let (mut anomalies, mut doubts, mut excused) = (Vec::new(), Vec::new(), Vec::new());
    let fatal_calls = unsupported::fatal_calls(history);
    for (_, time, note) in history.notes() {
        if let Some(doubt) = unsupported::doubt(&fatal_calls, time, note) {
            doubts.push(doubt);
            continue;
        }
        let node = note.nodes.first().copied();
        if note.f == note::NODE_CRASHED
            && let Some(FaultReport { id, kind, .. }) = run.excuse(time, note)
        {
            let status = text(note, "status");
            excused.extend(node.map(|node| {
                format!("{node} terminated with {status}, which fault {id} ({kind}) allows")
            }));
        } else if note.f == note::NODE_CRASHED {
            match node.and_then(|node| Some((node, run.failed_call(node, time)?))) {
                Some((node, id)) => excused.push(format!(
                    "{node} terminated after the failed call of fault {id}, which is allowed"
                )),
                None => match node.and_then(|node| Some((node, run.down_since(node, time)?))) {
                    Some((node, FaultReport { id, kind, .. })) => doubts.push(format!(
                        "{node} failed to start after fault {id} ({kind}) had terminated it: that \
                         is allowed, but its recovery was not checked"
                    )),
                    // After healing, a node that did not start is started once more.
                    None if node.is_some_and(|node| run.fails_again(node, time)) => {}
                    None => anomalies.push(run.crashed(time, note, can_restart)),
                },
            }
        }
        let Some(node) = node.filter(|_| note.f == NOT_RECOVERED) else { continue };
        if run.must_recover(node, time) && !run.answers_again(node) {
            match run.not_recovered(node, time) {
                Some(anomaly) => anomalies.push((None, run.with_writes(anomaly, node, time))),
                // A node that has exited has an anomaly or a finding of its own.
                None if run.has_exited(node, time) => {}
                None => doubts.push(format!(
                    "{node} may not have recovered from its crash: {}",
                    note.value.str().unwrap_or_default()
                )),
            }
        }
    }
    doubts.dedup();
    excused.dedup();
    match (anomalies.is_empty(), doubts.is_empty(), excused.is_empty()) {
        (false, _, _) => Some(Judged::invalid(NAME, anomalies)),
        (true, false, _) => Some(Finding::unknown(NAME, doubts.join("; ")).into()),
        (true, true, false) => Some(Finding::valid(NAME, excused.join("; ")).into()),
        (true, true, true) => None,
    }
}

fn text<'a>(note: &'a Note, name: &str) -> &'a str {
    note.value.get(name).and_then(Value::str).unwrap_or_default()
}

/// The end of what a node printed before it ended. Many programs log to stdout why they do not start.
fn output(note: &Note, is_start: bool) -> String {
    match (text(note, "stdout"), text(note, "stderr")) {
        (stdout, stderr) if !stdout.is_empty() && (is_start || stderr.trim().is_empty()) => {
            format!("{stdout}\n{stderr}")
        }
        (_, stderr) => stderr.to_owned(),
    }
}

pub(crate) fn anomaly(name: &'static str, because: String, output: &str) -> Anomaly {
    let explain = output.lines().map(str::to_owned).collect();
    Anomaly { name: name.into(), key: None, ops: Vec::new(), because, explain, figure: None }
}

/// Whether this is a failed call after which the process may exit, but must be able to start again.
fn must_restart(injection: &Injection) -> bool {
    let is_set = |name: &&str| injection.fault.args.get(name) == Some(&true.into());
    injection.fault.kind == "fail-call" && ["short", "drop-pages"].iter().any(is_set)
}

fn may_crash_nodes(injection: &Injection) -> bool {
    !must_restart(injection)
        && nemesis::find(&injection.fault.kind).is_some_and(|nemesis| nemesis.may_crash_nodes())
}

impl Run<'_> {
    /// The starts and ends of `node` until `time`.
    fn turns(&self, node: NodeId, time: Time) -> impl Iterator<Item = (Time, &Note)> {
        const TURNS: [&str; 4] = [note::NODE_UP, note::NODE_DOWN, note::NODE_CRASHED, NODE_EXITED];
        let notes = self.history.notes().take_while(move |(_, at, _)| *at <= time);
        let own = notes.filter(move |(_, _, n)| n.nodes == [node] && TURNS.contains(&&*n.f));
        own.map(|(_, time, note)| (time, note))
    }

    /// Whether `node` had exited on its own between its last crash and `time`.
    fn has_exited(&self, node: NodeId, time: Time) -> bool {
        let ends = self.turns(node, time).filter(|(_, note)| note.f != note::NODE_UP);
        ends.last().is_some_and(|(_, note)| note.f != note::NODE_DOWN)
    }

    /// The times at which `node` started, until `time`.
    fn starts(&self, node: NodeId, time: Time) -> Vec<Time> {
        self.turns(node, time).filter(|(_, n)| n.f == note::NODE_UP).map(|(at, _)| at).collect()
    }

    /// Whether `node`, which ended at `time`, had been restarted and never served since.
    fn failed_to_start(&self, node: NodeId, time: Time) -> bool {
        let [_, .., start] = self.starts(node, time)[..] else { return false };
        let mut answers = self.history.ops().filter(|op| op.is_ok() && op.node() == Some(node));
        if answers.clone().next().is_none() {
            return time - start < USUAL_START;
        }
        time - start < LONGEST_START
            && !answers.any(|op| op.inv_time() >= start && op.res_time() <= Some(time))
    }

    /// Whether `node` failed to start at `time` as it did the time before, which was an anomaly.
    fn fails_again(&self, node: NodeId, time: Time) -> bool {
        let turns: Vec<_> = self.turns(node, time).collect();
        let [.., (before, earlier), _, (_, last)] = turns[..] else { return false };
        earlier.f == note::NODE_CRASHED
            && text(earlier, "status") == text(last, "status")
            && !self.is_during_fault(before, earlier)
            && self.failed_call(node, before).is_none()
            && [before, time].iter().all(|time| self.failed_to_start(node, *time))
    }

    /// Whether `node` has answered a client since its last start, whatever its probe says.
    fn answers_again(&self, node: NodeId) -> bool {
        let start = self.starts(node, self.history.end()).pop();
        let mut answers = self.history.ops().filter(|op| op.is_ok() && op.node() == Some(node));
        answers.any(|op| Some(op.inv_time()) >= start)
    }

    /// When a fault began, if it did.
    fn start(&self, fault: &FaultReport) -> Option<Time> {
        self.begun.get(&fault.id).copied().or(fault.start)
    }

    /// The faults that affected `node` until `time`.
    fn affecting(&self, node: NodeId, time: Time) -> Vec<(&Injection, &FaultReport)> {
        let affects = |fault: &FaultReport| {
            fault.nodes.contains(&node) && self.start(fault).is_some_and(|start| start <= time)
        };
        self.faults.iter().copied().filter(|(_, fault)| affects(fault)).collect()
    }

    /// Whether the nodes of this note were under a fault that may terminate them.
    fn is_during_fault(&self, time: Time, note: &Note) -> bool {
        self.excuse(time, note).is_some()
    }

    /// The fault that may have terminated the nodes of this note.
    fn excuse(&self, time: Time, note: &Note) -> Option<&FaultReport> {
        let found = self.faults.iter().find(|(injection, fault)| {
            may_crash_nodes(injection)
                && self.start(fault).is_some_and(|start| start <= time)
                && fault.stop.is_none_or(|stop| time <= stop + AFTERMATH)
                && note.nodes.iter().all(|node| fault.nodes.contains(node))
        });
        found.map(|(_, fault)| *fault)
    }

    /// The fault that excuses a crash of `node` since which all its starts until `time` failed.
    /// The damage that such a fault does to files outlasts its healing.
    fn down_since(&self, node: NodeId, time: Time) -> Option<&FaultReport> {
        let ends: Vec<_> = self.turns(node, time).filter(|(_, n)| n.f != note::NODE_UP).collect();
        for (at, end) in ends.into_iter().rev() {
            if end.f == note::NODE_CRASHED
                && let Some(fault) = self.excuse(at, end)
            {
                return Some(fault);
            }
            if !self.failed_to_start(node, at) {
                break;
            }
        }
        None
    }

    /// The `fail-call` that explains why `node` ended at `time`: the process that got the error may
    /// exit at any later time, and may have left files from which it cannot start.
    fn failed_call(&self, node: NodeId, time: Time) -> Option<FaultId> {
        let failed = self.affecting(node, time).into_iter();
        let failed = failed.filter(|(injection, _)| injection.fault.kind == "fail-call");
        let (injection, fault) = failed.max_by_key(|(_, fault)| fault.start)?;
        let mut ends = self.turns(node, time).filter(|(at, n)| n.f != note::NODE_UP && *at < time);
        let is_caller = ends.all(|(at, _)| Some(at) < self.start(fault));
        let explains = is_caller || !must_restart(injection) && self.failed_to_start(node, time);
        explains.then_some(fault.id)
    }

    /// The last faults of `node` before `time`, as part of a sentence.
    fn describe_faults(&self, node: NodeId, time: Time) -> String {
        let last = self.affecting(node, time).into_iter().map(|(_, fault)| fault);
        let last = last.filter(|fault| fault.start <= Some(time)).max_by_key(|fault| fault.start);
        let mut words = match last {
            Some(FaultReport { id, kind, stop: Some(stop), .. }) if *stop <= time => {
                format!(", after fault {id} ({kind}), which ended at {stop}")
            }
            Some(FaultReport { id, kind, .. }) => format!(", during fault {id} ({kind})"),
            None => String::new(),
        };
        let at_point = self.last_at_point(node, time);
        words.extend(at_point.map(|(_, id, _, began)| format!("; fault {id}: {began}")));
        words
    }

    /// The last fault at a point that involved `node` before `time`.
    fn last_at_point(&self, node: NodeId, time: Time) -> Option<(Time, FaultId, &Note, String)> {
        points::injected(self.history).into_iter().rfind(|(at, _, note, _)| {
            *at <= time && (note.nodes.contains(&node) || text(note, "source") == node.to_string())
        })
    }

    /// The anomaly of a node that terminated unexpectedly.
    fn crashed(&self, time: Time, note: &Note, can_restart: bool) -> (Subject, Anomaly) {
        let node = note.nodes.first().copied();
        let name = node.map_or_else(String::new, |node| node.to_string());
        let faults = node.map_or_else(String::new, |node| self.describe_faults(node, time));
        let ended =
            format!("terminated unexpectedly at {time} with {}{faults}", text(note, "status"));
        let is_start = node.is_some_and(|node| self.failed_to_start(node, time));
        let because = match (is_start, can_restart) {
            (true, false) => format!("node {name} did not start again: it {ended}"),
            (true, true) => format!(
                "node {name} did not start again: it {ended}; if it relies on further attempts, \
                 set restart = \"always\""
            ),
            (false, false) => format!("node {name} {ended}: a correct node keeps running"),
            (false, true) => format!(
                "node {name} {ended}: a correct node keeps running; if it relies on being started \
                 again, set restart = \"always\""
            ),
        };
        let at_point = node.and_then(|node| self.last_at_point(node, time));
        let point = at_point.map(|(_, _, note, _)| text(note, "point").to_owned());
        let anomaly = anomaly(CRASHED, because, &output(note, is_start));
        (point, node.into_iter().fold(anomaly, |it, node| self.with_writes(it, node, time)))
    }

    /// Adds what the last fault of `node` before `time` lost, if that was a power failure.
    fn with_writes(&self, mut anomaly: Anomaly, node: NodeId, time: Time) -> Anomaly {
        let notes =
            self.history.notes().take_while(|(_, at, _)| *at <= time).map(|(.., note)| note);
        let last = notes.filter(|it| CRASHES.contains(&&*it.f) && it.nodes.contains(&node)).last();
        let writes = last.map(points::writes).filter(|writes| !writes.is_empty());
        if let Some((writes, id)) = writes.zip(last.and_then(|note| note.fault)) {
            let printed = if anomaly.explain.is_empty() { " nothing" } else { ":" };
            let before = [format!("the writes that were not synced at fault {id}:")];
            let after = [format!("{node} printed{printed}")];
            anomaly.explain.splice(..0, before.into_iter().chain(writes).chain(after));
        }
        anomaly
    }

    /// Whether `node` has crashed, and no fault may have damaged the data or changed the members
    /// that it needs to start.
    fn must_recover(&self, node: NodeId, time: Time) -> bool {
        let changes_cluster = |(injection, fault): &(&Injection, &FaultReport)| {
            fault.start.is_some()
                && (nemesis::changes_members(&injection.fault)
                    || fault.nodes.contains(&node) && may_crash_nodes(injection))
        };
        let is_crash = |injection: &Injection| CRASHES.contains(&&*injection.fault.kind);
        self.affecting(node, time).iter().any(|(injection, _)| is_crash(injection))
            && !self.faults.iter().any(changes_cluster)
    }

    /// The anomaly of a node that does not serve after healing, if neither a slow machine nor other
    /// nodes can be the cause.
    fn not_recovered(&self, node: NodeId, time: Time) -> Option<Anomaly> {
        let mut notes = self.history.notes().map(|(_, _, note)| note);
        if self.history.notes().any(|(_, _, n)| n.f == NOT_RECOVERED && n.nodes != [node]) {
            return None;
        }
        // It may be waiting for the others to reach its version.
        if self.faults.iter().any(|(it, fault)| it.fault.kind == "upgrade" && fault.start.is_some())
        {
            return None;
        }
        let faults = self.describe_faults(node, time);
        if let Some(stuck) = notes.find(|note| note.f == NODE_STUCK && note.nodes == [node]) {
            let because = format!(
                "node {node} did not start again: it is idle, but has not served for {} since all \
                 faults were healed{faults}; the last answer to its `ready` probe: {}",
                text(stuck, "waited"),
                text(stuck, "answer"),
            );
            return Some(anomaly(NOT_RECOVERED, because, text(stuck, "output")));
        }
        // The closing operations leave time for more attempts. Then all nodes are stopped.
        let is_end = |n: &Note| n.f == note::PHASE && n.value.str() == Some("end");
        let end = self.history.notes().find(|(_, _, note)| is_end(note));
        let turns: Vec<_> = self.turns(node, end.map_or(time, |(_, end, _)| end)).collect();
        let crash = turns.iter().rposition(|(_, note)| note.f == note::NODE_DOWN)?;
        let exits: Vec<_> = turns[crash..].iter().filter(|(_, n)| n.f == NODE_EXITED).collect();
        let (_, last) = exits.last()?;
        let first = exits.get(..MIN_FAILED_STARTS)?;
        first.iter().all(|(at, _)| self.failed_to_start(node, *at)).then(|| {
            let (count, status) = (exits.len(), text(last, "status"));
            let because = format!(
                "node {node} did not start again: it exited {count} times, last with {status}{faults}"
            );
            anomaly(NOT_RECOVERED, because, &output(last, true))
        })
    }
}

#[cfg(test)]
mod tests;
