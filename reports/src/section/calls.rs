//! The services, the calls between them, and the faults that began at those.

mod graph;

use std::collections::BTreeMap;

use danso_record::timeline::PointFault;
use danso_record::{Record, inert};
use danso_vocab::point::{Point, PointTable};
use danso_vocab::words::number;
use maud::{Html, html};

use crate::layout::scroller;
use crate::link;

/// The maximum numbers of rows, and of faults in one; the history has all.
const MAX_CALLS: usize = 300;
const MAX_FAULTS: usize = 12;

/// One distinct call, from all nodes.
#[derive(Default)]
struct Row<'r> {
    count: u64,
    /// The faults that began at it, or waited for it in vain.
    faults: Vec<PointFault<'r>>,
}

pub(crate) fn render(record: &Record<'_>) -> Option<Html> {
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
    let has_begun = |row: &Row<'_>| row.faults.iter().any(|waited| waited.injected.is_some());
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
                            @for waited in row.faults.iter().take(MAX_FAULTS) {
                                div { (fault(record, waited)) }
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
    for waited in record.timeline.faults.at_points() {
        let Some(named) = waited.point.parse().ok().filter(Point::is_request) else {
            continue;
        };
        // A call that was missed has the name from the plan, which may be a pattern.
        let matching = rows.keys().find(|point| named.matches(point)).cloned();
        let point = matching.filter(|_| !rows.contains_key(&named)).unwrap_or(named);
        rows.entry(point).or_default().faults.push(waited);
    }
    rows
}

/// `F2 kill db/n1, at the reply`.
fn fault(record: &Record<'_>, waited: &PointFault<'_>) -> Html {
    let PointFault { id, time, .. } = *waited;
    let reported = record.judgement.faults.iter().find(|fault| fault.id == id);
    let Some((injected, hit)) = waited.injected else {
        let kind = reported.map(|fault| inert::clip(&fault.kind, 40)).unwrap_or_default();
        return html! { (id) " " (kind) ": the call did not occur while the fault was armed" };
    };
    let end = reported.and_then(|fault| fault.stop).unwrap_or(time).max(time);
    html! {
        (link::span(record, time, end, id.to_string())) " " (inert::clip(injected.what.kind, 40))
        @if !injected.nodes.is_empty() { " " (record.names().join(injected.nodes, " ")) }
        @if let Some(message) = hit.message { ", at the " (message.word()) }
    }
}
