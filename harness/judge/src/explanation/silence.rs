//! The explanation of a node that runs, but no longer answers: its last answer, its last lines, and
//! where its threads wait.

use std::time::Duration;

use danso_record::anomaly::NO_RECOVERY;
use danso_record::errors::is_timeout;
use danso_record::explanation::{ExplanationStep, StepKind};
use danso_record::notes::{Recorded, STACKS_FILE, Stacks, ThreadGroup};
use danso_record::{Anomaly, Record, inert};
use danso_vocab::words::counted;
use danso_vocab::{NodeId, Op, Time};

use super::faults::listed;
use super::proof::Proof;

/// The most groups of threads, and the most last lines of the node, that are shown.
const MAX_GROUPS: usize = 3;
const MAX_LINES: usize = 2;
/// An answer is overdue after this time, unless the last one took nearly as long.
const USUAL_LATENCY: Duration = Duration::from_millis(100);

/// The first node whose stacks were taken.
pub(super) struct SilentNode {
    node: NodeId,
    stacks: Stacks,
    /// When they were taken.
    time: Time,
    /// The names of the further ones.
    others: Vec<String>,
}

impl SilentNode {
    /// Prefers a node whose threads wait for each other, and then the one that fell silent first.
    pub(super) fn find(record: &Record<'_>) -> Option<SilentNode> {
        let all = Stacks::intact(record.history).into_iter().filter_map(|(time, node, stacks)| {
            Some(SilentNode { node: node?, stacks, time, others: Vec::new() })
        });
        let mut all: Vec<_> = all.collect();
        let first = (0..all.len()).min_by_key(|at| {
            let has_state = |group: &ThreadGroup| !group.state.is_empty();
            let last_answer = all[*at].last_answer(record).and_then(Op::res_time);
            (!all[*at].stacks.threads.first().is_some_and(has_state), last_answer)
        })?;
        let first = all.remove(first);
        let others = all.iter().map(|other| record.names().name(other.node)).collect();
        Some(SilentNode { others, ..first })
    }

    /// Its operations of the kinds that time out.
    fn operations<'h>(&self, record: &Record<'h>) -> impl Iterator<Item = Op<'h>> {
        record.history.ops().filter(|op| {
            op.node() == Some(self.node) && self.stacks.operations.iter().any(|f| f == op.f())
        })
    }

    fn last_answer<'h>(&self, record: &Record<'h>) -> Option<Op<'h>> {
        self.operations(record).filter(|op| op.is_ok()).max_by_key(|op| op.res_time())
    }

    /// The proof, unless the history has no operation that timed out after the last answer.
    pub(super) fn proof(&self, record: &Record<'_>) -> Option<Proof> {
        let answer = self.last_answer(record);
        let answered = answer.and_then(Op::res_time);
        let unanswered = self
            .operations(record)
            .find(|op| op.reason().is_some_and(is_timeout) && op.res_time() > answered)?;
        let ops: Vec<_> = std::iter::once(unanswered).chain(answer).collect();
        let mut proof = Proof::default();
        proof.add_operations(record, &Anomaly::new(NO_RECOVERY, ""), &ops);
        for step in &mut proof.steps {
            step.right = !step.wrong;
            step.label = if step.wrong { "no answer" } else { "its last answer" }.to_owned();
        }
        let name = record.names().name(self.node);
        let step = |kind, time: Time, text: String| ExplanationStep {
            kind,
            time_ns: Some(time.0),
            node: Some(name.clone()),
            text,
            ..ExplanationStep::default()
        };
        let log = record.log().into_iter().rev();
        let lines =
            log.filter(|(node, it)| *node == self.node && it.line.contains(char::is_alphabetic));
        for (_, line) in Vec::from_iter(lines.take(MAX_LINES)).into_iter().rev() {
            let text = format!("log: {}", inert::brief(line.without_time(), 160));
            proof.steps.push(step(StepKind::Log, line.time, text));
        }
        let end = "still runs, and still does not answer".to_owned();
        proof.steps.push(step(StepKind::Effect, self.time, end));
        proof.steps.sort_by_cached_key(|step| step.time_ns);
        let since = answered.unwrap_or_default().max(unanswered.inv_time());
        proof.title = Some(match answer {
            Some(_) => format!("node {name} stopped answering at {:.1} s", since.secs()),
            None => format!("node {name} never answered {}", inert::brief(unanswered.f(), 40)),
        });
        // A fault that began while the answer was overdue is not the cause.
        let max_latency = USUAL_LATENCY.max(4 * answer.and_then(Op::latency).unwrap_or_default());
        if let Some((_, end)) = &mut proof.occurrence.wrong {
            *end = (since + max_latency).min(*end);
        }
        proof.notes.clear();
        Some(proof)
    }

    /// A sentence for each of the first groups of its threads, and one that names the file.
    pub(super) fn notes(&self, record: &Record<'_>) -> Vec<String> {
        let name = record.names().name(self.node);
        let describe = |group: &ThreadGroup| {
            let mut words = format!("{} of {name}", counted(group.count, "thread"));
            if !group.state.is_empty() {
                words += &format!(", {}", group.state);
            }
            if !group.frames.is_empty() {
                words += &format!(": {}", group.frames.join(" ← "));
            }
            inert::brief(words, 300)
        };
        let mut notes: Vec<_> = self.stacks.threads.iter().take(MAX_GROUPS).map(describe).collect();
        let mut files = format!("All its threads are in nodes/{}/{STACKS_FILE}", self.node);
        if !self.others.is_empty() {
            files += &format!("; {} did not answer either", listed(&self.others));
        }
        notes.push(files + ".");
        notes
    }
}
