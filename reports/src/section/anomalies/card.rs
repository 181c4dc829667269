//! One anomaly: its explanation if it has one, its figures, and the rest of its evidence.

use danso_record::anomaly::field_rows;
use danso_record::evidence::MAX_SAGA_REMARKS;
use danso_record::{Anomaly, AnomalyCount, Evidence, Record, inert, serving_node};
use danso_vocab::evidence::MarkKind;
use danso_vocab::time::human;
use danso_vocab::{Figure, Op, OpId};
use maud::{Html, html};

use super::{NumberedAnomaly, on};
use crate::explanation::{self, fields};
use crate::label::{self, Roles};
use crate::layout::scroller;
use crate::saga::SagaView;
use crate::{calls, figure, link, timeline};

/// The maximum number of rows in one card.
const MAX_OPS: usize = 40;
/// The maximum number of lines of reasoning.
const MAX_LINES: usize = 60;

pub(super) fn render(record: &Record<'_>, found: &NumberedAnomaly<'_>) -> Html {
    let NumberedAnomaly { number, checker, anomaly, explanation } = *found;
    let ops: Vec<Op<'_>> = anomaly.ops.iter().filter_map(|id| record.history.op(*id)).collect();
    let missing = anomaly.ops.len() - ops.len();
    let roles = Roles::new(checker);
    let judgement = record.judgement;
    let is_in_banner = explanation.is_some()
        && judgement.interrupted.is_none()
        && judgement.shown_reason().starts_with(&anomaly.because);
    let saga = SagaView::new(record, anomaly);
    let drawn = figure::render(record, anomaly, number);
    let is_graph = matches!(anomaly.figure, Some(Figure::Graph(_)));
    // The figure of a key has a lane for each node, and its graph is only a further argument.
    let is_of_key = explanation.is_some() && saga.is_none() && ops.iter().all(|op| op.f() != "txn");
    let (graph, argument) = if is_graph && !is_of_key { (drawn, None) } else { (None, drawn) };
    let wrong = anomaly.marked(MarkKind::Wrong, record.history).or(ops.first().copied());
    let mut lines: Vec<_> = anomaly.prose().collect();
    let mut field_rows = field_rows(anomaly);
    if let Some(explanation) = explanation {
        lines.retain(|line| !explanation.notes.iter().any(|note| note == line.to_string().trim()));
        field_rows.retain(|row| !explanation::html::shown_fields(explanation).contains(row));
    }
    html! {
        article .card id={ "anomaly-" (number) } aria-labelledby={ "anomaly-" (number) "-title" } {
            h3 id={ "anomaly-" (number) "-title" } {
                span .name { (inert::clip(&anomaly.name, 60)) }
                (on(anomaly))
                @if let Some(explanation) = explanation && explanation.count > 1 { " (" (explanation.count) " " (AnomalyCount::scope(judgement)) ")" }
                small { "checker: " (inert::clip(checker, 60)) }
            }
            (crate::definition::definition(&anomaly.name, Some(checker)))
            @if let Some(explanation) = explanation {
                (explanation::html::with_graph(Some(record), explanation, &format!("step-{number}"), graph.as_ref()))
            }
            @if !is_in_banner {
                p .because { (link::prose(record, &inert::clip(&anomaly.because, 1200))) }
            }
            @if let Some(span) = wrong.and_then(|wrong| in_timeline(wrong, &ops)) { (span) }
            (fields::table(&field_rows, &format!("The fields of anomaly {number}")))
            (calls::figure(&anomaly.call_rows(), &format!("calls-{number}")))
            @if explanation.is_none() {
                @if let Some(saga) = &saga { (saga.render(record, number)) }
                @if let Some(graph) = &graph { (graph) }
            }
            @if saga.is_none() && let Some(picture) = timeline::render(record, anomaly, number, roles) {
                details { summary { "Other operations at that time" } (picture) }
            }
            @if !ops.is_empty() {
                details open[saga.is_none() && explanation.is_none()] {
                    summary { @if saga.is_some() { "The operations that show these rows" } @else { "The operations in full" } }
                    (table(record, &ops, number, anomaly))
                }
            }
            @if ops.len() > MAX_OPS {
                p .none { (ops.len() - MAX_OPS) " more operations of this anomaly are listed in results.json." }
            }
            @if missing > 0 {
                p .warning { "Operations of this anomaly that are missing from this history: " (missing) }
            }
            @if let Some(argument) = argument {
                details open[explanation.is_none()] {
                    summary { @if is_graph { "Why no order fits" } @else { "The orders that were tried" } }
                    (argument)
                }
            }
            @if !lines.is_empty() {
                (reasoning(record, &lines, explanation.is_some() || anomaly.figure.is_some() && (saga.is_none() || lines.len() > MAX_SAGA_REMARKS)))
            }

        }
    }
}

/// A link to the anomaly's period in the large timeline, with as much again around it.
fn in_timeline(wrong: Op<'_>, ops: &[Op<'_>]) -> Option<Html> {
    let all = || ops.iter().chain([&wrong]);
    let from = all().map(|op| op.inv_time()).min()?;
    let to = all().map(|op| op.res_time().unwrap_or(op.inv_time())).max()?;
    if to <= from {
        return None;
    }
    let around = ((to - from) / 2).max(std::time::Duration::from_millis(5));
    let (from, to) = (from.0.saturating_sub(around.as_nanos() as u64), (to + around).0);
    Some(html! {
        p .elsewhere {
            a href=(link::TIMELINE) data-op=(wrong.id().0) data-from=(from) data-to=(to) data-anomaly="1" {
                "Show in the timeline of the run"
            }
        }
    })
}

fn table(record: &Record<'_>, ops: &[Op<'_>], number: usize, anomaly: &Anomaly) -> Html {
    let keyed = ops.iter().any(|op| op.key().is_some());
    let marks = anomaly.marks().filter(|mark| mark.kind == MarkKind::Wrong);
    let mut wrong: Vec<OpId> = marks.map(|mark| mark.op).collect();
    if !ops.iter().any(|op| wrong.contains(&op.id())) {
        wrong.extend(ops.first().map(|op| op.id()));
    }
    scroller(
        &format!("The operations of anomaly {number}"),
        &html! {
            table .ops {
                thead { tr {
                    th .num { "index" } th { "process" } th { "node" } th { "operation" }
                    @if keyed { th { "key" } }
                    th { "argument" } th { "result" }
                    th .num { "start" } th .num { "end" } th .num { "latency" } th { "role" }
                } }
                tbody {
                    @for op in ops.iter().take(MAX_OPS) {
                        (row(record, *op, wrong.contains(&op.id()), keyed, anomaly))
                    }
                }
            }
        },
    )
}

fn row(record: &Record<'_>, op: Op<'_>, is_wrong: bool, keyed: bool, anomaly: &Anomaly) -> Html {
    let never = || "–".to_owned();
    let status = op.status().to_string();
    html! {
        tr .anomaly[is_wrong] {
            th .num scope="row" title=(raw(op)) { (link::op(record, op.id(), op.id().to_string())) }
            td { (op.process()) }
            td { (serving_node(op).map_or_else(never, |node| record.names().name(node))) }
            td .value { (inert::clip(op.f(), 60)) }
            @if keyed { td .value { @if let Some(key) = op.key() { (label::value(&key)) } } }
            td .value { @if !op.arg().is_nil() { (label::relevant(&op.arg(), anomaly)) } }
            td .value { span .key.(status) {} (label::result(op, anomaly)) }
            td .num { (op.inv_time()) }
            td .num { (op.res_time().map_or_else(never, |t| t.to_string())) }
            td .num { (op.latency().map_or_else(never, human)) }
            td { @if is_wrong { b { "anomaly" } } @else { "evidence" } }
        }
    }
}

/// The position in the raw history.
fn raw(op: Op<'_>) -> String {
    match op.res_index() {
        Some(end) => format!("in the history: invoked at index {}, completed at {end}", op.id().0),
        None => format!("in the history: invoked at index {}, never completed", op.id().0),
    }
}

fn reasoning(record: &Record<'_>, lines: &[&Evidence], drawn: bool) -> Html {
    html! {
        details open[lines.len() <= 12 && !drawn] {
            summary { "Reasoning" }
            ol .explain {
                @for line in lines.iter().take(MAX_LINES) {
                    li { (link::prose(record, &inert::clip(line, 600))) }
                }
            }
            @if lines.len() > MAX_LINES { p .none { "… and " (lines.len() - MAX_LINES) " more lines." } }
        }
    }
}
