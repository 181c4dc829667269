//! The crash points that the nodes reached, and the faults that began at them.

use std::collections::{BTreeMap, BTreeSet};

use danso_record::timeline::PointFault;
use danso_record::{Record, inert};
use danso_vocab::point::{self, PointTable};
use danso_vocab::words::number;
use danso_vocab::{NodeId, Time};
use maud::{Html, html};

use crate::layout::scroller;
use crate::link;

/// The maximum numbers of rows, and of faults in one; the history has all.
const MAX_POINTS: usize = 300;
const MAX_FAULTS: usize = 12;

/// One point, on all nodes.
#[derive(Default)]
struct Row<'r> {
    count: u64,
    nodes: BTreeSet<NodeId>,
    first: Option<Time>,
    /// The faults that began at it, or waited for it in vain.
    faults: Vec<PointFault<'r>>,
}

pub(crate) fn render(record: &Record<'_>) -> Option<Html> {
    let mut table = PointTable::from_history(record.history)?;
    let has_requests = table.rows.iter().any(|row| row.point.is_request());
    table.rows.retain(|row| !row.point.is_request());
    let mut rows: Vec<_> = rows(record, &table).into_iter().collect();
    rows.sort_by_key(|(_, row)| (row.faults.is_empty(), row.count));
    if rows.is_empty() {
        let none = "No node changed a file of its data directory or wrote to a peer.";
        return (!has_requests).then(|| html! { p .none { (none) } });
    }
    let reached = rows.iter().filter(|(_, row)| row.count > 0).count();
    let has_begun = |row: &Row<'_>| row.faults.iter().any(|waited| waited.injected.is_some());
    let tried = rows.iter().filter(|(_, row)| has_begun(row)).count();
    let content = html! {
        table {
            thead { tr { th { "point" } th .num { "calls" } th { "nodes" } th .num { "first" } th { "faults at this point" } } }
            tbody {
                @for (point, row) in rows.iter().take(MAX_POINTS) {
                    tr {
                        th scope="row" { code { (inert::clip(point, 160)) } }
                        td .num { (number(row.count)) }
                        td { (record.names().join(&Vec::from_iter(row.nodes.iter().copied()), " ")) }
                        td .num { @if let Some(time) = row.first { (time) } @else { "never" } }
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
        p { (tried) " of " (reached) " crash points tried in this run. Those with a fault come first, then the rare ones." }
        (scroller("Crash points", &content))
        @if rows.len() > MAX_POINTS { p .none { "… and " (rows.len() - MAX_POINTS) " more in the history." } }
        @if table.omitted > 0 {
            p .warning { (number(table.omitted)) " calls are missing here, because a node had too many different points." }
        }
    })
}

fn rows<'r>(record: &Record<'r>, table: &PointTable) -> BTreeMap<String, Row<'r>> {
    let mut rows: BTreeMap<String, Row<'r>> = BTreeMap::new();
    for reached in &table.rows {
        let row = rows.entry(reached.point.to_string()).or_default();
        row.count = row.count.saturating_add(reached.count);
        row.nodes.insert(reached.node);
        row.first = row.first.into_iter().chain([reached.first()]).min();
    }
    let recorded = table.points();
    for waited in record.timeline.faults.at_points() {
        let written = waited.point;
        if written.parse().is_ok_and(|point: point::Point| point.is_request()) {
            continue;
        }
        // A point that was missed has the name from the plan, which may leave out directories.
        let named = written.parse::<point::Point>().ok().filter(|_| !rows.contains_key(written));
        let matching = named.and_then(|named| recorded.iter().find(|point| named.matches(point)));
        let name = matching.map_or_else(|| written.to_owned(), ToString::to_string);
        rows.entry(name).or_default().faults.push(waited);
    }
    rows
}

/// `F2 kill, at call 3 of n1, after unlink log`.
fn fault(record: &Record<'_>, waited: &PointFault<'_>) -> Html {
    let PointFault { id, time, .. } = *waited;
    let reported = record.judgement.faults.iter().find(|fault| fault.id == id);
    let nth = waited.nth;
    let kind = reported.map(|fault| inert::clip(&fault.kind, 40)).unwrap_or_default();
    let Some((_, hit)) = waited.injected else {
        return html! { (id) " " (kind) ": call " (nth) " was not reached while the fault was armed" };
    };
    let end = reported.and_then(|fault| fault.stop).unwrap_or(time).max(time);

    html! {
        (link::span(record, time, end, id.to_string())) " " (kind) " before call " (nth)
        @if let Some(node) = hit.source { " of " (record.names().name(node)) }
        @if let Some(before) = hit.after { ", after " code { (inert::clip(before, 160)) } }
    }
}
