//! An explanation on a page: a row for each step, in the lane of its node. It needs no script.

use std::collections::BTreeSet;

use danso_record::explanation::{Explanation, ExplanationStep, StepKind};
use danso_record::{Record, Stamped, inert};
use danso_vocab::compact::{CompactCollect, CompactSort};
use danso_vocab::stored::FieldRow;
use danso_vocab::time::human;
use danso_vocab::{NodeId, OpId, Time};
use maud::{Markup, html};

use super::text;
use crate::link;
use crate::log_lines::Times;

/// The steps that fit on a screen. Only the operations and effects of the proof may exceed them.
const SCREEN_STEPS: usize = 13;
const MAX_FIELDS: usize = 6;
const MAX_LANES: usize = 6;
const MAX_LOG_LINES: usize = 10;

/// The fields that fit on a screen with the steps.
pub(crate) fn shown_fields(explanation: &Explanation) -> &[FieldRow] {
    &explanation.fields[..explanation.fields.len().min(MAX_FIELDS)]
}

/// The steps and notes. With its record, selecting a step shows its moment. `name` is unique on the page.
pub(crate) fn render(record: Option<&Record<'_>>, explanation: &Explanation, name: &str) -> Markup {
    let order = text::by_importance(explanation).into_iter().enumerate();
    let shown = order.filter(|(rank, at)| {
        *rank < SCREEN_STEPS || explanation.steps[*at].kind <= StepKind::Effect
    });
    let steps: Vec<_> = shown
        .map(|(_, at)| at)
        .collect_set()
        .into_iter()
        .map(|at| &explanation.steps[at])
        .collect();
    let lanes: BTreeSet<&str> = steps.iter().filter_map(|step| step.node.as_deref()).collect_set();
    let lanes = Vec::from_iter(lanes.into_iter().take(MAX_LANES));
    let lane =
        |step: &ExplanationStep| lanes.iter().position(|it| Some(*it) == step.node.as_deref());
    let selected = steps.iter().rposition(|step| step.wrong).unwrap_or(0);
    let logs = record.iter().flat_map(|record| &record.logs);
    let mut lines: Vec<_> =
        logs.flat_map(|log| log.around.iter().flatten().map(|line| (log.node, line))).collect();
    lines.compact_sort_by_key(|(_, line)| line.time);
    let times = Times::new(lines.iter().map(|(_, line)| line.time));
    let near = |step: &ExplanationStep| -> Vec<(NodeId, &Stamped)> {
        let moment = Vec::from_iter(step.time_ns.map(|ns| (Time(ns), Time(ns))));
        times.nearest(&moment, MAX_LOG_LINES).into_iter().map(|at| lines[at]).collect()
    };
    html! {
        (super::fields::table(shown_fields(explanation), &explanation.headline))
        div .proof.selectable[record.is_some()] style={ "--lanes:" (lanes.len().max(1)) } {
            ol {
                @for (at, step) in steps.iter().enumerate() {
                    li .wrong[step.wrong].at-fault[step.fault.is_some()].printed[step.kind == StepKind::Log] {
                        label {
                            @if record.is_some() { input type="radio" name=(name) checked[at == selected]; }
                            time { @if step.wrong { "✗ " } (text::time(explanation, step)) }
                            span .lanes { span style={ "--lane:" (lane(step).unwrap_or(0)) } {
                                @if let Some(node) = &step.node { b { (node) } " " }
                                (crate::layout::with_code(&step.text))
                            } }
                            small { (text::id(step)) }
                        }
                        @if let Some(record) = record { (moment(record, explanation, step, &near(step))) }
                    }
                }
            }
            @for note in &explanation.notes { p { (note) } }
            @if let Some(next) = explanation.next.as_ref().filter(|_| record.is_some()) {
                p .none { "Next: " code { (next) } " finds the faults that it needs." }
            }
        }
    }
}

/// The details of a step, its calls, and what the nodes printed then.
fn moment(
    record: &Record<'_>,
    explanation: &Explanation,
    step: &ExplanationStep,
    lines: &[(NodeId, &Stamped)],
) -> Markup {
    let names = record.names();
    let fault = record.judgement.faults.iter().find(|fault| Some(fault.id.0) == step.fault);
    let calls = explanation
        .steps
        .iter()
        .filter(|it| it.kind == StepKind::Call && it.op.is_some() && it.op == step.op);
    html! {
        div .moment tabindex="0" {
            @if let Some(op) = step.op.and_then(|id| record.history.op(OpId(id))) {
                p {
                    (link::op(record, op.id(), inert::brief(op, 200)))
                    @if let Some(took) = op.latency() { ", in " (human(took)) }
                    @if let Some((home, node)) = op.node().zip(op.answered_by()) {
                        "; a client of " (names.name(home)) ", answered by " (names.name(node))
                    }
                }
            }
            @if let Some(fault) = fault { p { (fault.id) ": " (inert::brief(&fault.effect, 300)) } }
            @for call in calls { p { b { (call.node.as_deref().unwrap_or_default()) } " " (call.text) } }
            p .none { @if lines.is_empty() { "The report has no log lines of this moment." } @else { "Logs of this moment" } }
            @for (node, it) in lines {
                div { (it.time) " " b { (names.name(*node)) } " " (inert::brief(it.without_time(), 160)) }
            }
        }
    }
}
