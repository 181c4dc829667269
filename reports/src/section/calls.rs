//! The services, the calls between them, and the faults that began at those.

mod graph;

use std::collections::BTreeMap;

use danso_vocab::point::{self, Point, PointTable};
use danso_vocab::{FaultId, Note, Time, Value};
use maud::{Markup, html};

use crate::label::number;
use crate::layout::scroller;
use crate::{Record, inert, link};

/// The maximum numbers of rows, and of faults in one; the history has all.
const MAX_CALLS: usize = 300;
const MAX_FAULTS: usize = 12;

/// One distinct call, from all nodes.
#[derive(Default)]
struct Row<'r> {
    count: u64,
    /// The notes of the faults that began at it, or waited for it in vain.
    faults: Vec<(FaultId, Time, &'r Note)>,
}

pub(crate) fn render(record: &Record<'_>) -> Option<Markup> {
    let rows = rows(record, &PointTable::from_history(record.history)?);
    let mut rows: Vec<_> =
        rows.iter().filter_map(|(it, row)| Some((it.as_request()?, row))).collect();
    if rows.is_empty() {
        return None;
    }
    let mut edges = graph::Edges::new();
    for ((caller, callee, _), row) in rows.iter().filter(|(_, row)| row.count > 0) {
        let edge = edges.entry((*caller, *callee)).or_default();
        edge.distinct += 1;
        edge.calls = edge.calls.saturating_add(row.count);
    }
    rows.sort_by_key(|(_, row)| row.faults.is_empty());
    let seen = rows.iter().filter(|(_, row)| row.count > 0).count();
    let has_begun = |row: &Row<'_>| row.faults.iter().any(|(.., n)| n.f != point::POINT_MISSED);
    let tried = rows.iter().filter(|(_, row)| has_begun(row)).count();
    let content = html! {
        table {
            thead { tr { th { "caller" } th { "callee" } th { "call" } th .num { "calls" } th { "faults at this call" } } }
            tbody {
                @for ((caller, callee, name), row) in rows.iter().take(MAX_CALLS) {
                    tr {
                        td { (inert::clip(caller, 40)) }
                        td { (inert::clip(callee, 40)) }
                        th .call scope="row" { code { (inert::clip(name, 200)) } }
                        td .num { (number(row.count)) }
                        td .prose {
                            @for (id, time, note) in row.faults.iter().take(MAX_FAULTS) {
                                div { (fault(record, *id, *time, note)) }
                            }
                            @if row.faults.len() > MAX_FAULTS { "… and " (row.faults.len() - MAX_FAULTS) " more" }
                        }
                    }
                }
            }
        }
    };
    Some(html! {
        (graph::render(&edges))
        p { (tried) " of " (seen) " distinct calls had a fault in this run; those come first. Calls within one node are not seen." }
        (scroller("Calls between services", &content))
        @if rows.len() > MAX_CALLS { p .none { "… and " (rows.len() - MAX_CALLS) " more in the history." } }
    })
}

fn rows<'r>(record: &Record<'r>, table: &PointTable) -> BTreeMap<Point, Row<'r>> {
    let mut rows: BTreeMap<Point, Row<'r>> = BTreeMap::new();
    for reached in table.rows.iter().filter(|row| row.point.is_request()) {
        let row = rows.entry(reached.point.clone()).or_default();
        row.count = row.count.saturating_add(reached.count);
    }
    for (_, time, note) in record.history.notes() {
        let named = note.value.get(point::ARG).and_then(|it| it.str()?.parse::<Point>().ok());
        let (Some(id), Some(named)) = (note.fault, named.filter(Point::is_request)) else {
            continue;
        };
        // A call that was missed has the name from the plan, which may be a pattern.
        let matching = rows.keys().find(|point| named.matches(point)).cloned();
        let point = matching.filter(|_| !rows.contains_key(&named)).unwrap_or(named);
        rows.entry(point).or_default().faults.push((id, time, note));
    }
    rows
}

/// `F2 kill db/n1, at the reply`.
fn fault(record: &Record<'_>, id: FaultId, time: Time, note: &Note) -> Markup {
    let reported = record.results.faults.iter().find(|fault| fault.id == id);
    if note.f == point::POINT_MISSED {
        let kind = reported.map(|fault| inert::clip(&fault.kind, 40)).unwrap_or_default();
        return html! { (id) " " (kind) ": the call did not occur while the fault was armed" };
    }
    let end = reported.and_then(|fault| fault.stop).unwrap_or(time).max(time);
    html! {
        (link::span(record, time, end, id.to_string())) " " (inert::clip(&note.f, 40))
        @if !note.nodes.is_empty() { " " (record.names().join(&note.nodes, " ")) }
        @if let Some(message) = note.value.get("message").and_then(Value::str) { ", at the " (inert::clip(message, 20)) }
    }
}
