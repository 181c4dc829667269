//! The steps of a node that crashed or did not start: its start, its first fatal line, its last line,
//! and its end.

use danso_import::history::words::mentions_failure;
use danso_record::anomaly::CRASHED;
use danso_record::explanation::{ExplanationStep, StepKind};
use danso_record::notes::NodeNote;
use danso_record::{Anomaly, Record, Stamped, fatal, inert, serving_node, suspects};
use danso_vocab::anomaly::NodeFailure;
use danso_vocab::{NodeId, Time};

use super::Proof;

/// Without a fatal line, an error among this many last lines is shown.
const LAST_LINES: usize = 40;

/// When the last attempt of a node was over: a node that keeps exiting may just have started again.
fn last_attempt(record: &Record<'_>, &NodeFailure { node, time, .. }: &NodeFailure) -> Time {
    let end = record.timeline.nodes.ends(node, time).next_back();
    end.filter(|end| matches!(end.what, NodeNote::Exited(_))).map_or(time, |end| end.time)
}

/// What the process of a node printed that ran until `time`.
fn output(record: &Record<'_>, node: NodeId, time: Time) -> Vec<Stamped> {
    let (from, to) = record.timeline.nodes.output_period(node, time);
    let lines =
        record.log().into_iter().filter(|(own, it)| *own == node && (from..=to).contains(&it.time));
    lines
        .map(|(_, line)| line.clone())
        .filter(|it| it.line.contains(char::is_alphanumeric))
        .collect()
}

fn first_fatal(output: &[Stamped]) -> Option<(usize, String)> {
    fatal::first(&Vec::from_iter(output.iter().map(|it| it.line.as_str())))
}

/// The [`NodeFailure::fatal_line`] in the logs of a record.
pub fn fatal_line(record: &Record<'_>, failure: &NodeFailure) -> Option<String> {
    Some(first_fatal(&output(record, failure.node, last_attempt(record, failure)))?.1)
}

impl Proof {
    pub(super) fn add_failure(
        &mut self,
        record: &Record<'_>,
        anomaly: &Anomaly,
        failure: &NodeFailure,
    ) {
        let (node, nodes, time) =
            (failure.node, &record.timeline.nodes, last_attempt(record, failure));
        let name = record.names().name(node);
        let step = |time: Time, text: &str, label: &str| ExplanationStep {
            kind: StepKind::Effect,
            time_ns: Some(time.0),
            node: Some(name.clone()),
            text: inert::brief(text, 300),
            label: label.to_owned(),
            ..ExplanationStep::default()
        };
        let start = nodes.starts(node, time).pop().unwrap_or_default();
        let is_start = anomaly.name != CRASHED || nodes.failed_to_start(record.history, node, time);
        if is_start {
            let stopped = suspects::last_at_node(&record.judgement.faults, node, time, true);
            self.occurrence.direct = stopped.map(|fault| fault.id);
            self.steps.push(step(start, "begins its restart", ""));
        }

        let mut lines = output(record, node, time);
        if lines.is_empty() {
            lines.extend(
                anomaly.output().into_iter().map(|line| Stamped { time, line: line.to_owned() }),
            );
        }
        lines.iter_mut().for_each(|line| line.time = line.time.clamp(start, time));
        let is_error =
            |it: &&Stamped| !it.line.starts_with(char::is_whitespace) && mentions_failure(&it.line);
        let mut shown = None;
        let mut first_wrong = time;
        if let Some((position, line)) = first_fatal(&lines) {
            let line = Stamped { time: lines[position].time, line };
            self.steps.push(ExplanationStep {
                wrong: true,
                ..step(line.time, line.without_time(), "its first fatal line")
            });
            (shown, first_wrong) = (Some(line.line), line.time);
        } else if let Some(line) = lines.iter().rev().take(LAST_LINES).find(is_error) {
            self.steps.push(step(line.time, line.without_time(), "its last error"));
            shown = Some(line.line.clone());
        }
        if let Some(last) = lines
            .last()
            .filter(|last| shown.is_none_or(|shown| !shown.trim().ends_with(last.line.trim())))
        {
            self.steps.push(step(last.time, last.without_time(), "its last line"));
        }

        let end = match nodes.down_since(node, time).map(|end| end.what) {
            Some(
                NodeNote::Crashed(exit) | NodeNote::Exited(exit) | NodeNote::StartedTooEarly(exit),
            ) => format!("ends with {}", exit.status),
            _ => "still does not serve".to_owned(),
        };
        self.steps.push(ExplanationStep { wrong: true, ..step(time, &end, "") });
        let answers =
            record.history.ops().filter(|op| op.is_ok() && serving_node(*op) == Some(node));
        let answered = answers.map(|op| op.inv_time()).filter(|sent| *sent < first_wrong).max();
        self.occurrence.previous = answered.max(Some(start));
        self.occurrence.wrong = Some((first_wrong, first_wrong));
        self.title = Some(format!(
            "node {name} {}",
            if is_start { "did not start again" } else { "crashed" }
        ));
        self.occurrence.places = vec![name];
    }
}
