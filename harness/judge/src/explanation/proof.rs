//! [`Proof`]: the events that show an anomaly, before faults and logs are added.

use std::collections::BTreeSet;

use danso_record::anomaly::{CHECK_VIOLATED, NO_RECOVERY};
use danso_record::evidence::MAX_SAGA_REMARKS;
use danso_record::explanation::{ExplanationStep, StepKind};
use danso_record::suspects::Occurrence;
use danso_record::{Anomaly, Evidence, NodeNames, Record, inert, serving_node};
use danso_vocab::codec::call_row::{CallRow, RowKind};
use danso_vocab::codec::history::words;
use danso_vocab::codec::saga_row::{RowResult, SagaRow};
use danso_vocab::compact::{CompactCollect, CompactSort, btree_set};
use danso_vocab::{Op, Time};

use super::operations::{self, LostAppend};

/// The most operations or rows, those of a check, and the most lines of a node or a check.
const MAX_STEPS: usize = 40;
const MAX_EXAMPLES: usize = 3;
const MAX_OUTPUT: usize = 6;
/// The anomalies that show only at the end of a run, and their last steps.
const AT_END: [(&str, &str); 2] =
    [(CHECK_VIOLATED, "the check fails"), (NO_RECOVERY, "still no recovery")];

/// The first read of these anomalies is that of the replica that differs, whenever the others were read.
const OF_REPLICAS: [&str; 2] = ["divergence", "wrong-final-state"];

#[derive(Default)]
pub(super) struct Proof {
    pub(super) steps: Vec<ExplanationStep>,
    pub(super) notes: Vec<String>,
    pub(super) occurrence: Occurrence,
}

fn period(op: Op<'_>) -> (Time, Time) {
    (op.inv_time(), op.res_time().unwrap_or(op.inv_time()))
}

impl Proof {
    pub(super) fn new(record: &Record<'_>, anomaly: &Anomaly, lost: Option<&LostAppend>) -> Proof {
        let is_check = anomaly.name == CHECK_VIOLATED;
        let calls = anomaly.call_rows();
        let mut ids = lost.map_or(anomaly.ops.clone(), |it| vec![it.read, it.append]);
        if is_check {
            // Each operation that a check names is an example of its own.
            let drawn = calls.iter().filter_map(|row| row.op).collect_set();
            ids.retain(|id| drawn.is_empty() || drawn.contains(id));
            ids.truncate(MAX_EXAMPLES);
        }
        let ops: Vec<Op<'_>> =
            ids.iter().filter_map(|id| record.history.op(*id)).take(MAX_STEPS).collect();
        let mut proof = Proof::default();
        let rows = anomaly.saga_rows();
        if !rows.is_empty() {
            proof.add_rows(record, &rows, &ops);
        } else {
            proof.add_operations(record, anomaly, &ops, lost);
            let at_end = AT_END.iter().find(|(name, _)| *name == anomaly.name).map(|it| it.1);
            if at_end.is_some() || ops.is_empty() {
                proof.add_event(record, anomaly, at_end);
            }
        }
        proof.add_calls(&record.names(), &calls);
        let omitted = ids.len().saturating_sub(MAX_STEPS);
        if omitted > 0 {
            proof.notes.push(format!("Further operations in results.json: {omitted}."));
        }
        if !is_check || calls.is_empty() {
            proof.add_notes(anomaly);
        }
        proof
    }

    /// Adds the evidence that the steps do not repeat: output, facts that limit the verdict, and advice.
    fn add_notes(&mut self, anomaly: &Anomaly) {
        let facts = anomaly
            .evidence
            .iter()
            .filter(|line| matches!(line, Evidence::Output(..) | Evidence::Text(_)));
        let mut lines: Vec<_> = facts.map(Evidence::to_string).collect();
        if lines.len() > MAX_SAGA_REMARKS && !anomaly.saga_rows().is_empty() {
            lines.clear();
        }
        if anomaly.name != CHECK_VIOLATED {
            // A long stack trace may follow the message of a crash.
            let message = lines.iter().rposition(|line| words::mentions_failure(line));
            let surplus = lines.len().saturating_sub(MAX_OUTPUT);
            lines.drain(..message.map_or(surplus, |message| message.min(surplus)));
        }
        lines.truncate(MAX_OUTPUT);
        lines.extend(anomaly.advice().map(str::to_owned));
        self.notes.extend(lines.iter().map(|line| inert::brief(line.trim(), 300)));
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
            && !OF_REPLICAS.contains(&&*anomaly.name)
            && !["future-read", NO_RECOVERY].contains(&&*anomaly.name);
        let wrong = if is_later { last } else { first };
        let names = record.names();
        let keys = match lost.map(|it| &it.key).or(anomaly.key.as_ref()) {
            Some(key) => btree_set([key.clone()]),
            None => operations::shared_keys(ops),
        };
        let mut sorted = ops.to_vec();
        sorted.compact_sort_by_key(|op| op.inv_rank());
        sorted.dedup_by_key(|op| op.id());
        let mut concurrent = Vec::new();
        let mut nodes = BTreeSet::new();
        for op in sorted {
            let is_wrong = op.id() == wrong.id();
            let mut node = serving_node(op);
            if let Some(down) =
                node.take_if(|node| op.is_ok() && record.timeline.nodes.was_down(*node, period(op)))
            {
                self.notes.push(format!(
                    "{} was down during {}, so its result came from another node or from the \
                     client itself.",
                    names.name(down),
                    op.id()
                ));
            }
            let mut text = operations::words(op, &keys);
            if is_wrong && let Some(lost) = lost {
                text += &format!(", without {}", inert::brief(&lost.value, 40));
            }
            let overlaps =
                op.is_ok() && op.inv_rank() < wrong.res_rank() && wrong.inv_rank() < op.res_rank();
            if is_wrong {
                nodes.extend(node);
            } else if overlaps && !OF_REPLICAS.contains(&&*anomaly.name) {
                concurrent.push(op.id().to_string());
                nodes.extend(node);
            } else if op.inv_rank() < wrong.inv_rank() {
                self.occurrence.previous = Some(op.inv_time());
            }
            // A result must not seem to precede a fault that it may have met.
            let (from, to) = period(op);
            let mut changes = record.windows.iter().flat_map(|fault| [fault.start, fault.stop]);
            let is_late = op.is_ok() && changes.any(|time| (from..to).contains(&time));
            if is_late {
                text += &format!(" (sent at {from})");
            }
            let process = record.plan.is_none().then(|| op.process().to_string());
            self.steps.push(ExplanationStep {
                time_ns: Some(if is_late { to.0 } else { from.0 }),
                node: node.map(|node| names.name(node)).or(process),
                text,
                op: Some(op.id().0),
                wrong: is_wrong,
                ..ExplanationStep::default()
            });
        }
        self.steps.compact_sort_by_key(|step| step.time_ns);
        // A result that is wrong on its own, such as a sum, may have become so at any time.
        if ops.len() == 1 {
            self.occurrence.previous = Some(Time::ZERO);
        }
        if !concurrent.is_empty() {
            self.notes.push(format!(
                "{} ran at the same time as {}.",
                wrong.id(),
                inert::brief(concurrent.join(", "), 44)
            ));
        }
        self.occurrence.places = nodes.into_iter().map(|node| names.name(node)).collect();
        self.occurrence.wrong = Some(period(wrong));
    }

    /// Adds the end of a node, a line of its log, or a step of [`AT_END`].
    fn add_event(&mut self, record: &Record<'_>, anomaly: &Anomaly, at_end: Option<&str>) {
        let failure = anomaly.failure.as_ref();
        let node = failure.map(|failure| record.names().name(failure.node));
        let time = failure.map(|failure| failure.time).or(at_end.map(|_| record.history.end()));
        self.steps.iter_mut().for_each(|step| step.wrong = false);
        if let Some(node) = &node {
            self.occurrence.places = vec![node.clone()];
        }
        self.occurrence.previous =
            self.occurrence.wrong.map(|(from, _)| from).or(at_end.map(|_| Time::ZERO));
        self.occurrence.wrong = time.map(|time| (time, time));
        self.steps.push(ExplanationStep {
            kind: StepKind::Effect,
            time_ns: time.map(|time| time.0),
            node,
            text: inert::brief(at_end.unwrap_or(&anomaly.because), 200),
            wrong: true,
            ..ExplanationStep::default()
        });
    }

    /// Adds the rows of a saga, which these operations have read.
    fn add_rows(&mut self, record: &Record<'_>, rows: &[SagaRow], ops: &[Op<'_>]) {
        let time = |row: &SagaRow| record.time_of(row);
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
            if !details.is_empty() {
                text += &format!(" ({details})");
            }
            let wrong = !row.problem.is_empty();
            if wrong {
                text += &format!(": {}", row.problem);
            }
            let node = inert::brief(&row.service, 40);
            if wrong && !self.occurrence.places.contains(&node) && !node.is_empty() {
                self.occurrence.places.push(node.clone());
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
        ranked.compact_sort_by_key(|(time, _)| *time);
        self.steps = ranked.into_iter().map(|(_, step)| step).collect();
        let marked = || rows.iter().filter(|row| !row.problem.is_empty());
        // That an effect is missing shows only when the effects are read.
        let end = match marked().map(time).collect::<Option<Vec<_>>>() {
            Some(times) if !times.is_empty() => times.into_iter().max(),
            _ => ops.iter().map(|op| period(*op).1).max().filter(|_| has_missing),
        };
        self.occurrence.wrong = end.map(|end| (end, end));
        self.occurrence.previous = rows.iter().filter_map(time).min();
    }

    /// Adds the calls between services, apart from those of clients, which are the operations.
    fn add_calls(&mut self, names: &NodeNames, rows: &[CallRow]) {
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
            if !remark.is_empty() {
                text += &format!(" ({remark})");
            }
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
