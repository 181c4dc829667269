//! [`Proof`]: the events that show an anomaly, before faults and logs are added.

use std::collections::BTreeSet;

use danso_vocab::codec::call_row::{CallRow, RowKind};
use danso_vocab::codec::history::words;
use danso_vocab::codec::saga_row::{RowResult, SagaRow};
use danso_vocab::event::note;
use danso_vocab::stored::{ExplanationStep, StepKind};
use danso_vocab::{Anomaly, FaultId, NodeId, Op, Time};

use super::operations::{self, LostAppend};
use crate::{NodeNames, Record, inert, saga, serving_node, windows};

/// The most operations or rows, those of a check, and the most lines of a node or a check.
const MAX_STEPS: usize = 40;
const MAX_EXAMPLES: usize = 3;
const MAX_OUTPUT: usize = 6;
/// The anomalies that have no operations, and the notes that record them.
const NOTES: [&str; 3] = [note::NODE_CRASHED, "not-recovered", "log-matched"];
/// The anomalies that show only at the end of a run, and their last steps.
const AT_END: [(&str, &str); 2] =
    [("check-violated", "the check fails"), ("no-recovery", "still no recovery")];

#[derive(Default)]
pub(super) struct Proof {
    pub(super) steps: Vec<ExplanationStep>,
    pub(super) notes: Vec<String>,
    /// Where the anomaly showed.
    pub(super) nodes: Vec<String>,
    /// The period of the event that showed it. At its end, the anomaly was complete.
    pub(super) wrong: Option<(Time, Time)>,
    /// When the last event before that began.
    pub(super) previous: Option<Time>,
    /// The fault at one of its calls.
    pub(super) fault_at_call: Option<FaultId>,
    /// The last fault of the node that crashed.
    pub(super) fault_at_node: Option<FaultId>,
}

fn period(op: Op<'_>) -> (Time, Time) {
    (op.inv_time(), op.res_time().unwrap_or(op.inv_time()))
}

/// The fault at a call of an operation.
pub(super) fn fault_at_call(rows: &[CallRow]) -> Option<FaultId> {
    rows.iter().filter(|row| row.op.is_some()).find_map(|row| row.fault)
}

impl Proof {
    pub(super) fn new(record: &Record<'_>, anomaly: &Anomaly, lost: Option<LostAppend>) -> Proof {
        let (is_check, calls) = (anomaly.name == "check-violated", CallRow::from_anomaly(anomaly));
        let mut ids = lost.as_ref().map_or(anomaly.ops.clone(), |it| vec![it.read, it.append]);
        if is_check {
            // Each operation that a check names is an example of its own.
            let drawn: BTreeSet<_> = calls.iter().filter_map(|row| row.op).collect();
            ids.retain(|id| drawn.is_empty() || drawn.contains(id));
            ids.truncate(MAX_EXAMPLES);
        }
        let ops: Vec<Op<'_>> =
            ids.iter().filter_map(|id| record.history.op(*id)).take(MAX_STEPS).collect();
        let (mut proof, rows) = (Proof::default(), SagaRow::from_anomaly(anomaly));
        if !rows.is_empty() {
            proof.add_rows(record, &rows, &ops);
        } else {
            proof.add_operations(record, anomaly, &ops, lost.as_ref());
            let at_end = AT_END.iter().find(|(name, _)| *name == anomaly.name).map(|it| it.1);
            if at_end.is_some() || ops.is_empty() {
                proof.add_event(record, anomaly, at_end);
            }
        }
        proof.add_calls(&record.names(), &calls);
        let omitted = ids.len().saturating_sub(MAX_STEPS);
        proof.notes.extend(
            (omitted > 0).then(|| format!("Further operations in results.json: {omitted}.")),
        );
        // The lines of faults and of a figure repeat the steps; the others have output, or limit the verdict.
        let is_of_fault = |line: &&String| {
            ["fault F", "later faults", "  lost: ", "  survived: "]
                .iter()
                .any(|start| line.starts_with(start))
        };
        let lines = saga::other_lines(anomaly).into_iter().filter(|it| !is_of_fault(it));
        let is_drawn = |line: &&String| {
            !is_check && !ops.is_empty() && (line.contains(['#', '→']) || line.contains("->"))
        };
        let lines: Vec<_> = lines.filter(|line| !is_drawn(line)).collect();
        // A long stack trace may follow the message of a crash.
        let message =
            lines.iter().rposition(|it| words::mentions_failure(it)).unwrap_or(usize::MAX);
        let skipped =
            if is_check { 0 } else { lines.len().saturating_sub(MAX_OUTPUT).min(message) };
        let has_room = !is_check || calls.is_empty();
        if has_room && (rows.is_empty() || lines.len() <= saga::MAX_REMARKS) {
            proof.notes.extend(
                lines.iter().skip(skipped).take(MAX_OUTPUT).map(|it| inert::brief(it.trim(), 300)),
            );
        }
        proof
    }

    /// Adds operations. The first is the wrong one, unless another began after it had ended.
    pub(super) fn add_operations(
        &mut self,
        record: &Record<'_>,
        anomaly: &Anomaly,
        ops: &[Op<'_>],
        lost: Option<&LostAppend>,
    ) {
        let Some(&first) = ops.first() else { return };
        let last = ops.iter().copied().max_by_key(|op| op.inv_rank()).unwrap_or(first);
        let is_later = first.res_rank() < last.inv_rank()
            && !["future-read", "no-recovery"].contains(&&*anomaly.name);
        let (wrong, names) = (if is_later { last } else { first }, record.names());
        let keys = match lost.map(|it| &it.key).or(anomaly.key.as_ref()) {
            Some(key) => BTreeSet::from([key.clone()]),
            None => operations::shared_keys(ops),
        };
        let mut sorted = ops.to_vec();
        sorted.sort_by_key(|op| op.inv_rank());
        sorted.dedup_by_key(|op| op.id());
        let (mut concurrent, mut nodes) = (Vec::new(), BTreeSet::new());
        let faults = windows::all(record);
        for op in sorted {
            let is_wrong = op.id() == wrong.id();
            let (down, node): (Vec<NodeId>, Vec<NodeId>) = serving_node(op)
                .into_iter()
                .partition(|node| op.is_ok() && was_down(record, *node, period(op)));
            for name in down.into_iter().map(|node| names.name(node)) {
                self.notes.push(format!("{name} was down during {}, so its result came from another node or from the client itself.", op.id()));
            }
            let mut text = operations::words(op, &keys);
            text.extend(
                lost.filter(|_| is_wrong)
                    .map(|it| format!(", without {}", inert::brief(&it.value, 40))),
            );
            let overlaps =
                op.is_ok() && op.inv_rank() < wrong.res_rank() && wrong.inv_rank() < op.res_rank();
            if is_wrong || overlaps {
                concurrent.extend((!is_wrong).then(|| op.id().to_string()));
                nodes.extend(node.first().copied());
            } else if op.inv_rank() < wrong.inv_rank() {
                self.previous = Some(op.inv_time());
            }
            // A result must not seem to precede a fault that it may have met.
            let (from, to) = period(op);
            let is_late = op.is_ok()
                && faults
                    .iter()
                    .flat_map(|it| [it.start, it.stop])
                    .any(|it| (from..to).contains(&it));
            text.extend(is_late.then(|| format!(" (sent at {from})")));
            let process = record.plan.is_none().then(|| op.process().to_string());
            self.steps.push(ExplanationStep {
                time_ns: Some(if is_late { to.0 } else { from.0 }),
                node: node.first().map(|node| names.name(*node)).or(process),
                text,
                op: Some(op.id().0),
                wrong: is_wrong,
                ..ExplanationStep::default()
            });
        }
        self.steps.sort_by_key(|step| step.time_ns);
        // A result that is wrong on its own, such as a sum, may have become so at any time.
        if ops.len() == 1 {
            self.previous = Some(Time::ZERO);
        }
        if !concurrent.is_empty() {
            self.notes.push(format!(
                "{} ran at the same time as {}.",
                wrong.id(),
                inert::brief(concurrent.join(", "), 44)
            ));
        }
        self.nodes = nodes.into_iter().map(|node| names.name(node)).collect();
        self.wrong = Some(period(wrong));
    }

    /// Adds the end of a node, a line of its log, or a step of [`AT_END`].
    fn add_event(&mut self, record: &Record<'_>, anomaly: &Anomaly, at_end: Option<&str>) {
        let notes = record
            .history
            .notes()
            .filter(|(_, _, note)| note.f == anomaly.name && NOTES.contains(&&*note.f));
        let (notes, faults): (Vec<_>, _) = (notes.collect(), windows::all(record));
        let last_fault = |nodes: &[NodeId], time| {
            faults
                .iter()
                .rfind(|it| it.start <= time && nodes.iter().any(|node| it.nodes.contains(node)))
        };
        // Any of several may be one that a fault allows, unless one node crashes again at once.
        let note = notes.first().copied().filter(|(_, since, first)| {
            let is_repeated =
                |time| last_fault(&first.nodes, time) == last_fault(&first.nodes, *since);
            notes.iter().all(|it| it.2.nodes == first.nodes)
                && notes.get(1).is_none_or(|it| is_repeated(it.1))
        });
        self.fault_at_node = note.and_then(|(_, time, it)| Some(last_fault(&it.nodes, time)?.id));
        let time = note.as_ref().map(|it| it.1).or(at_end.map(|_| record.history.end()));
        self.steps.iter_mut().for_each(|step| step.wrong = false);
        if let Some((_, _, note)) =
            notes.first().filter(|first| notes.iter().all(|it| it.2.nodes == first.2.nodes))
        {
            self.nodes = note.nodes.iter().map(|node| record.names().name(*node)).collect();
        }
        self.previous = self.wrong.map(|(from, _)| from).or(at_end.map(|_| Time::ZERO));
        self.wrong = time.map(|time| (time, time));
        self.steps.push(ExplanationStep {
            kind: StepKind::Effect,
            time_ns: time.map(|time| time.0),
            node: note.and(self.nodes.first().cloned()),
            text: inert::brief(at_end.unwrap_or(&anomaly.because), 200),
            wrong: true,
            ..ExplanationStep::default()
        });
    }

    /// Adds the rows of a saga, which these operations have read.
    fn add_rows(&mut self, record: &Record<'_>, rows: &[SagaRow], ops: &[Op<'_>]) {
        let time = |row: &SagaRow| saga::time(record.history, record.results, row);
        for (_, row) in
            rows.iter().enumerate().filter(|(at, row)| *at < MAX_STEPS || !row.problem.is_empty())
        {
            let is_plain = matches!(
                row.result,
                RowResult::Done | RowResult::Missing | RowResult::Requested | RowResult::Reported
            );
            let place = if record.plan.is_none() {
                row.place.rsplit('/').next().unwrap_or_default()
            } else {
                ""
            };
            let details = [if is_plain { "" } else { row.result.word() }, &row.amounts, place];
            let details =
                details.into_iter().filter(|it| !it.is_empty()).collect::<Vec<_>>().join(", ");
            let mut text = row.step.clone();
            text.extend((!details.is_empty()).then(|| format!(" ({details})")));
            text.extend((!row.problem.is_empty()).then(|| format!(": {}", row.problem)));
            let (node, wrong) = (inert::brief(&row.service, 40), !row.problem.is_empty());
            if wrong && !self.nodes.contains(&node) && !node.is_empty() {
                self.nodes.push(node.clone());
            }
            self.steps.push(ExplanationStep {
                kind: StepKind::Effect,
                time_ns: time(row).map(|time| time.0),
                node: Some(node),
                text: inert::brief(text, 240),
                op: row.op.map(|op| op.0),
                fault: None,
                wrong,
            });
        }
        // A row without a time stays before the rows that follow it; what never happened comes last.
        let has_missing = rows.iter().any(|row| row.result == RowResult::Missing);
        let mut next = u64::MAX;
        let ranked = self.steps.drain(..).rev().map(|step| {
            next = next.min(step.time_ns.unwrap_or(next));
            (step.time_ns.unwrap_or(if step.wrong && has_missing { u64::MAX } else { next }), step)
        });
        let mut ranked: Vec<_> = ranked.collect();
        ranked.reverse();
        ranked.sort_by_key(|(time, _)| *time);
        self.steps = ranked.into_iter().map(|(_, step)| step).collect();
        let marked = || rows.iter().filter(|row| !row.problem.is_empty());
        // That an effect is missing shows only when the effects are read.
        let end = match marked().map(time).collect::<Option<Vec<_>>>() {
            Some(times) if !times.is_empty() => times.into_iter().max(),
            _ => ops.iter().map(|op| period(*op).1).max().filter(|_| has_missing),
        };
        self.wrong = end.map(|end| (end, end));
        self.previous = rows.iter().filter_map(time).min();
    }

    /// Adds the calls between services, apart from those of clients, which are the operations.
    fn add_calls(&mut self, names: &NodeNames, rows: &[CallRow]) {
        self.fault_at_call = fault_at_call(rows);
        let is_client = |party: &str| party.starts_with("client");
        let calls = rows.iter().filter(|row| {
            row.kind != RowKind::Event && !is_client(&row.from) && !is_client(&row.to)
        });
        // Replicas call each other all the time, so a guess says little about their calls.
        let is_telling = |row: &&CallRow| {
            row.fault.is_some()
                || row.op.is_some() && !row.is_guess
                || row.from.split('/').next() != row.to.split('/').next()
        };
        for row in calls.filter(is_telling).take(MAX_STEPS) {
            let verb = if row.kind == RowKind::Request { "calls" } else { "answers" };
            let mut text = format!("{verb} {}: {}", row.to, inert::brief(&row.text, 80));
            let remark = if row.remark.is_empty() && row.is_lost { "lost" } else { &row.remark };
            text.extend((!remark.is_empty()).then(|| format!(" ({remark})")));
            let step = ExplanationStep {
                kind: StepKind::Call,
                time_ns: Some(row.time.0),
                node: Some(names.of_party(&row.from)),
                text: inert::brief(text, 240),
                op: row.op.filter(|_| !row.is_guess).map(|op| op.0),
                fault: row.fault.map(|id| id.0),
                wrong: false,
            };
            let at = self.steps.iter().position(|other| other.time_ns > step.time_ns);
            self.steps.insert(at.unwrap_or(self.steps.len()), step);
        }
    }
}

/// Whether the process of a node did not exist during this whole period.
fn was_down(record: &Record<'_>, node: NodeId, (from, to): (Time, Time)) -> bool {
    let changes = record.history.notes().filter(|(_, time, note)| {
        *time <= to
            && note.nodes == [node]
            && [note::NODE_UP, note::NODE_DOWN, note::NODE_CRASHED].contains(&&*note.f)
    });
    changes.last().is_some_and(|(_, time, note)| time < from && note.f != note::NODE_UP)
}
