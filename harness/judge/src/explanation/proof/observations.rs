//! The steps of operations, from the last right observation to the first wrong one.

use std::collections::BTreeSet;
use std::time::Duration;

use danso_record::anomaly::NO_RECOVERY;
use danso_record::explanation::{ExplanationStep, mentions};
use danso_record::notes::Phase;
use danso_record::{Anomaly, Record, inert, serving_node};
use danso_vocab::evidence::MarkKind;
use danso_vocab::{Op, OpId, Status, Time};

use super::{MAX_STEPS, Proof, period};
use crate::alternation::Alternation;
use crate::explanation::operations::{self, Focus};
use crate::explanation::transactions;

/// The first operation of these anomalies is the wrong one, whenever the others began.
const FIRST_IS_WRONG: [&str; 4] = ["divergence", "wrong-final-state", "future-read", NO_RECOVERY];

/// These anomalies mark the edits that they concern.
const OF_DOCUMENTS: [&str; 3] = ["divergence", "duplicate-edit", "failed-edit"];

/// A change of the leader is known after this time.
const LEADER_POLL: Duration = Duration::from_millis(1_200);
/// In a longer operation, the nodes may have logged what led to its result.
const LONG_LATENCY: Duration = Duration::from_millis(100);

/// The operation that its checker has marked; or else the first, unless another began after it had ended.
fn wrong_one<'h>(record: &Record<'h>, anomaly: &Anomaly, ops: &[Op<'h>]) -> Option<Op<'h>> {
    let (first, last) = (*ops.first()?, *ops.iter().max_by_key(|op| op.inv_rank())?);
    let is_later = first.res_rank() < last.inv_rank() && !FIRST_IS_WRONG.contains(&&*anomaly.name);
    anomaly.marked(MarkKind::Wrong, record.history).or(Some(if is_later { last } else { first }))
}

impl Proof {
    pub(in crate::explanation) fn add_operations<'h>(
        &mut self,
        record: &Record<'h>,
        anomaly: &Anomaly,
        ops: &[Op<'h>],
    ) {
        let Some(wrong) = wrong_one(record, anomaly, ops) else { return };
        let is_in_time = |right: &Op<'_>| period(*right).1 <= period(wrong).1;
        let right = anomaly.marked(MarkKind::Right, record.history).filter(is_in_time);
        let marks = |id: OpId| anomaly.marks().filter(move |mark| mark.op == id);
        let is_wrong =
            |id: OpId| id == wrong.id() || marks(id).any(|mark| mark.kind == MarkKind::Wrong);
        let mut shown = ops.to_vec();
        shown.extend(anomaly.marks().filter_map(|mark| record.history.op(mark.op)).take(MAX_STEPS));
        if let Some(right) = right {
            // Later operations are further examples of the same.
            let is_between = |op: &Op<'_>| {
                op.inv_rank() < wrong.res_rank()
                    && (marks(op.id()).next().is_some() || anomaly.figure.is_some())
            };
            shown.retain(|op| {
                op.inv_rank() <= right.inv_rank()
                    || is_between(op)
                    || is_wrong(op.id())
                    || mentions(&anomaly.because, &op.id().to_string())
            });
        }
        shown.sort_by_key(|op| op.inv_rank());
        shown.dedup_by_key(|op| op.id());

        let focus = Focus::new(anomaly, &shown, right.is_some());
        let without_result = Focus::without_result();
        for &op in &shown {
            let label = marks(op.id())
                .map(|mark| mark.label.clone())
                .next()
                .or_else(|| transactions::label(anomaly, op, &shown));
            let is_repeated = |label: &String| {
                !label.is_empty() && self.steps.iter().any(|it| it.wrong && it.label == *label)
            };
            let has_path =
                label.as_ref().is_some_and(|label| operations::begins_with_path(label, op));
            let label = label
                .map(|label| if is_repeated(&label) { format!("again: {label}") } else { label });
            let focus = if has_path { &without_result } else { &focus };
            let step = ExplanationStep {
                wrong: is_wrong(op.id()),
                right: right.is_some_and(|right| right.id() == op.id()) && !is_wrong(op.id()),
                label: inert::brief(label.unwrap_or_default(), 120),
                ..self.step(record, op, &shown, focus)
            };
            self.steps.push(step);
        }
        self.steps.sort_by_key(|step| step.time_ns);

        let overlaps = |op: &&Op<'_>| {
            !is_wrong(op.id())
                && op.status() != Status::Info
                && op.inv_rank() < wrong.res_rank()
                && wrong.inv_rank() < op.res_rank()
        };
        let concurrent =
            || shown.iter().filter(overlaps).filter(|op| marks(op.id()).next().is_none());
        if concurrent().next().is_some() && !FIRST_IS_WRONG.contains(&&*anomaly.name) {
            let ids: Vec<_> = concurrent().map(|op| operations::name(*op)).collect();
            self.notes.push(format!(
                "{} ran at the same time as {}.",
                operations::name(wrong),
                inert::brief(ids.join(", "), 44)
            ));
        }
        // A result that is wrong on its own may have become so at any time.
        let before =
            ops.iter().filter(|op| op.inv_rank() < wrong.inv_rank()).max_by_key(|op| op.inv_rank());
        let since =
            right.as_ref().or(before).into_iter().chain(concurrent()).map(|op| op.inv_time()).min();
        self.occurrence.previous = since.or((ops.len() == 1).then_some(Time::ZERO));
        self.occurrence.wrong = Some(period(wrong));
        let at_node = |step: &&ExplanationStep| step.wrong && step.process.is_some();
        self.occurrence.places = Vec::from_iter(
            self.steps
                .iter()
                .filter(at_node)
                .filter_map(|step| step.node.clone())
                .collect::<BTreeSet<_>>(),
        );
        self.locate_final_state(record, anomaly, wrong);
    }

    /// A final state may have become wrong at any time since the updates that its anomaly marks. If several
    /// replicas answer through one node, the history shows neither when nor where.
    fn locate_final_state(&mut self, record: &Record<'_>, anomaly: &Anomaly, wrong: Op<'_>) {
        let closing = record.timeline.phase(Phase::Closing);
        let Some(closing) = closing.filter(|closing| wrong.inv_time() >= *closing) else { return };
        let related = anomaly.marks().filter(|mark| mark.kind == MarkKind::Related);
        let updates = related.filter_map(|mark| record.history.op(mark.op)).map(period);
        let span =
            updates.filter(|(_, end)| *end < closing).reduce(|a, b| (a.0.min(b.0), a.1.max(b.1)));
        if let Some((from, _)) = span.filter(|_| OF_DOCUMENTS.contains(&&*anomaly.name)) {
            (self.occurrence.previous, self.occurrence.focus) = (Some(from), span);
        }
        if record.plan.is_some() && Alternation::find(record.history, anomaly, closing).is_some() {
            self.occurrence.previous = Some(Time::ZERO);
            self.occurrence.places.clear();
        }
    }

    /// An operation is listed at its invocation, unless its result would then seem to precede a fault or
    /// an operation that it may have met.
    fn step(
        &mut self,
        record: &Record<'_>,
        op: Op<'_>,
        shown: &[Op<'_>],
        focus: &Focus,
    ) -> ExplanationStep {
        let (names, (from, to)) = (record.names(), period(op));
        let mut node = serving_node(op);
        if let Some(down) =
            node.take_if(|node| op.is_ok() && record.timeline.nodes.was_down(*node, (from, to)))
        {
            self.notes.push(format!(
                "{} was down during {}, so its result came from another node or from the client itself.",
                names.name(down),
                op.id()
            ));
        }
        let mut changes = record.windows.iter().flat_map(|fault| [fault.start, fault.stop]);
        let spans =
            |other: &Op<'_>| op.inv_rank() < other.inv_rank() && other.res_rank() < op.res_rank();
        let is_late = op.status() != Status::Info
            && (to - from > LONG_LATENCY && !record.logs.is_empty()
                || changes.any(|time| (from..to).contains(&time))
                || op.status() == Status::Fail && from < to && shown.iter().any(spans));
        let mut text = operations::words(op, focus);
        if is_late {
            let home = op
                .node()
                .filter(|home| Some(*home) != node)
                .map(|home| format!(" first to {}", names.name(home)));
            text += &format!(" (sent{} at {from})", home.unwrap_or_default());
        }
        // In a history without nodes, the clients take their place.
        let is_client = node.is_none() && record.plan.is_none();
        ExplanationStep {
            time_ns: Some(if is_late { to.0 } else { from.0 }),
            period_ns: Some((from.0, to.0)),
            node: node.map(|node| names.name(node)).or(is_client.then(|| op.process().to_string())),
            leads: node.is_some_and(|node| {
                [from, to + LEADER_POLL]
                    .iter()
                    .all(|time| record.timeline.leaders_at(*time) == [node])
                    && names.role(node).is_none()
            }),
            process: (!is_client).then_some(op.process().0),
            text,
            op: Some(op.id().0),
            ..ExplanationStep::default()
        }
    }
}
