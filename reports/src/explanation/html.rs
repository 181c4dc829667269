//! An explanation on a page: its lanes, and a row for each step. It needs no script.

use std::collections::BTreeSet;

use danso_record::explanation::{Explanation, ExplanationStep, StepKind};
use danso_record::{Record, inert};
use danso_vocab::OpId;
use danso_vocab::evidence::FieldRow;
use danso_vocab::time::human;
use maud::{Html, html};

use super::{lanes, nodes, text};
use crate::link;

/// The steps that fit on a screen. Only the operations and effects of the proof may exceed them.
const SCREEN_STEPS: usize = 10;
const RACE_STEPS: usize = 13;
const MAX_FIELDS: usize = 6;

/// The fields that fit on a screen with the steps.
pub(crate) fn shown_fields(explanation: &Explanation) -> &[FieldRow] {
    &explanation.fields[..explanation.fields.len().min(MAX_FIELDS)]
}

/// The steps and notes with their lanes. With its record, selecting a step shows its moment. `name` is
/// unique on the page.
pub(crate) fn render(record: Option<&Record<'_>>, explanation: &Explanation, name: &str) -> Html {
    with_graph(record, explanation, name, None)
}

/// The same; a `graph` takes the place of the lanes, and follows the steps.
pub(crate) fn with_graph(
    record: Option<&Record<'_>>,
    explanation: &Explanation,
    name: &str,
    graph: Option<&Html>,
) -> Html {
    // A race has its table in place of the lanes.
    let has_lanes = explanation.pair.is_none();
    let limit = if has_lanes { SCREEN_STEPS } else { RACE_STEPS };
    let order = text::by_importance(explanation).into_iter().enumerate();
    let shown =
        order.filter(|(rank, at)| *rank < limit || explanation.steps[*at].kind <= StepKind::Effect);
    let steps: Vec<_> = shown
        .map(|(_, at)| at)
        .collect::<BTreeSet<_>>()
        .into_iter()
        .map(|at| &explanation.steps[at])
        .collect();
    let selected = steps.iter().position(|step| step.wrong).unwrap_or(0);
    let is_second = |step: &ExplanationStep| !has_lanes && step.node.as_deref() == Some("B");
    let lanes = html! {
        @if has_lanes && graph.is_none() {
            @let nodes = record.map(|record| nodes::Nodes::new(record, &steps)).unwrap_or_default();
            (lanes::render(&steps, &nodes, record.map(|_| name)))
        }
    };
    // The steps of a long proof need the whole screen, so its lanes follow them.
    let is_long = steps.len() > SCREEN_STEPS;
    html! {
        (super::fields::table(shown_fields(explanation), &explanation.headline))
        div .proof.selectable[record.is_some()] {
            @if !is_long { (lanes) }
            ol {
                @for (at, step) in steps.iter().enumerate() {
                    li .wrong[step.wrong].right[step.right].at-fault[step.fault.is_some()].printed[step.kind == StepKind::Log] {
                        label {
                            @if record.is_some() { input id={ (name) "-" (at + 1) } type="radio" name=(name) data-time=[step.time_ns] checked[at == selected]; }
                            small { (at + 1) }
                            time { (text::sign(step)) " " (text::time(explanation, step)) }
                            span .event.second[is_second(step)] {
                                @if let Some(node) = &step.node { b { (node) @if step.leads { " (leader)" } } " " }
                                (crate::layout::with_code(&step.text))
                                @if !step.label.is_empty() { " " em { "← " (step.label) } }
                            }
                            small { (text::id(explanation, step)) }
                        }
                        @if let Some(record) = record { (moment(record, explanation, step)) }
                    }
                }
            }
            @if is_long { (lanes) }
            @for note in &explanation.notes { p { (note) } }
            @if let Some(next) = explanation.next.as_ref().filter(|_| record.is_some()) {
                p .none { "Next: " code { (next) } " finds the faults that it needs." }
            }
        }
        @if let Some(graph) = graph { (graph) }
    }
}

/// The details of a step, and its calls.
fn moment(record: &Record<'_>, explanation: &Explanation, step: &ExplanationStep) -> Html {
    let names = record.names();
    let fault = record.judgement.faults.iter().find(|fault| Some(fault.id.0) == step.fault);
    let calls = explanation
        .steps
        .iter()
        .filter(|it| it.kind == StepKind::Call && it.op.is_some() && it.op == step.op);
    html! {
        div .moment tabindex=[(step.op.is_some() || fault.is_some() || !step.source.is_empty()).then_some(0)] {
            @if let Some(op) = step.op.and_then(|id| record.history.op(OpId(id))) {
                p {
                    (link::op(record, op.id(), inert::brief(op, 200)))
                    @if let Some(took) = op.latency() { ", in " (human(took)) }
                    @if let Some((home, node)) = op.node().zip(op.answered_by()) {
                        "; a client of " (names.name(home)) ", answered by " (names.name(node))
                    }
                }
            }
            @if !step.source.is_empty() { p { (link::prose(record, &step.source)) } }
            @if let Some(fault) = fault { p { (fault.id) ": " (inert::brief(&fault.effect, 300)) } }
            @for call in calls { p { b { (call.node.as_deref().unwrap_or_default()) } " " (call.text) } }
        }
    }
}
