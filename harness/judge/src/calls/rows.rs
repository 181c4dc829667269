//! The rows of the selected operations, their calls and the faults.

use std::collections::BTreeMap;
use std::time::Duration;

use danso_record::evidence::{CLIENTS, STATUS};
use danso_record::{Record, fault_kind, inert, serving_node, suspects};
use danso_vocab::evidence::{CallRow, RowKind};
use danso_vocab::point::LoggedCall;
use danso_vocab::{NodeId, Op, Status, Time};

use super::index::{Call, CallFault, Index};
use super::select::Selection;

/// The maximum numbers of rows, of faults that began at no call, and of characters of a text.
const MAX_ROWS: usize = 40;
const MAX_FAULTS: usize = 4;
const MAX_CHARS: usize = 200;
/// A fault of more parties than this is marked at none of them.
const MAX_MARKS: usize = 2;
/// A fault this soon after the last call of an operation may have prevented another one.
const NEXT_CALL: Duration = Duration::from_millis(100);
/// A reply that takes this long has its duration in the text.
const SLOW: Duration = Duration::from_millis(50);

/// What a row is about. If there are too many, the last kinds are left out first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Rank {
    Suspect,
    Operation,
    Fault,
    Effect,
    Other,
}

/// The roles of the nodes that take part.
pub(super) struct Parties(BTreeMap<NodeId, String>);

impl Parties {
    pub(super) fn name(&self, node: NodeId) -> String {
        let Some(role) = self.0.get(&node) else { return node.to_string() };
        let is_alone = self.0.values().filter(|other| *other == role).count() == 1;
        let role = inert::brief(role, 40);
        if is_alone { role } else { format!("{role}/{node}") }
    }
}

pub(super) fn build(record: &Record<'_>, index: &Index<'_>, shown: &Selection<'_>) -> Vec<CallRow> {
    let calls = &shown.calls;
    if calls.is_empty() {
        return Vec::new();
    }
    let entry = |op: Op<'_>| {
        let first_caller = || Some(index.calls_of(op.id()).next()?.logged.caller);
        serving_node(op).or_else(first_caller)
    };
    let ops = shown.ops.iter().filter_map(|id| record.history.op(*id));
    let ops: Vec<(Op<'_>, NodeId)> = ops.filter_map(|op| Some((op, entry(op)?))).collect();
    let faults = || index.faults.iter().filter(|fault| calls.contains(&fault.call));
    let nodes = ops.iter().map(|(_, node)| node).chain(faults().flat_map(|fault| fault.nodes));
    let parties = parties(record, nodes, calls.iter().map(|at| index.calls[*at].logged));

    let mut rows: Vec<(Rank, CallRow)> = Vec::new();
    rows.extend(ops.iter().map(|(op, node)| (Rank::Operation, invocation(*op, *node, &parties))));
    for &at in calls {
        let call = &index.calls[at];
        let suspect = shown.fault.filter(|fault| fault.call == at);
        let request = request(call, shown, &parties);
        let Some(fault) = suspect.or_else(|| faults().find(|fault| fault.call == at)) else {
            let rank = if call.logged.has_effect { Rank::Effect } else { Rank::Other };
            let mut row = answered(request, call.logged);
            // A blocking read can begin before the operation whose job it returns.
            if row
                .op
                .and_then(|op| record.history.op(op))
                .is_some_and(|op| row.time < op.inv_time())
            {
                row.time = call.logged.replied.unwrap_or(row.time);
            }
            rows.push((rank, row));
            continue;
        };
        for mut row in faulted(request, call.logged, fault, &parties) {
            row.fault = suspect.filter(|_| !row.remark.is_empty()).map(|fault| fault.id);
            rows.push((if suspect.is_some() { Rank::Suspect } else { Rank::Fault }, row));
        }
    }
    let completions = ops.iter().filter_map(|(op, node)| completion(*op, *node, &parties));
    rows.extend(completions.map(|row| (Rank::Operation, row)));
    if shown.fault.is_none() {
        let events = other_faults(record, &rows, &parties);
        rows.extend(events.into_iter().map(|row| (Rank::Fault, row)));
    }
    rows.sort_by_key(|(_, row)| row.time);
    shorten(rows)
}

pub(super) fn parties<'a>(
    record: &Record<'_>,
    nodes: impl Iterator<Item = &'a NodeId>,
    calls: impl Iterator<Item = &'a LoggedCall>,
) -> Parties {
    let names = record.names();
    let mut roles: BTreeMap<NodeId, String> =
        nodes.filter_map(|node| Some((*node, names.role(*node)?.to_owned()))).collect();
    for call in calls {
        let Some((caller, callee, _)) = call.point.as_request() else { continue };
        let ends = [(call.caller, caller), (call.callee, callee)].into_iter();
        let nodes = ends.filter(|(_, role)| !call.has_client() || *role != CLIENTS);
        roles.extend(nodes.map(|(node, role)| (node, role.to_owned())));
    }
    Parties(roles)
}

pub(super) fn row(kind: RowKind, time: Time, text: &str, from: String, to: String) -> CallRow {
    let mut row = CallRow::new(kind, time, &inert::brief(text, MAX_CHARS));
    (row.from, row.to) = (from, to);
    row
}

pub(super) fn invocation(op: Op<'_>, node: NodeId, parties: &Parties) -> CallRow {
    let values = op.key().into_iter().chain([op.arg()]).filter(|value| !value.is_nil());
    let text = values.fold(op.f().to_owned(), |text, value| format!("{text} {value}"));
    let mut row = row(RowKind::Request, op.inv_time(), &text, CLIENTS.into(), parties.name(node));
    row.op = Some(op.id());
    row
}

pub(super) fn completion(op: Op<'_>, node: NodeId, parties: &Parties) -> Option<CallRow> {
    let status = match op.status() {
        Status::Info => "unknown outcome".to_owned(),
        status => status.to_string(),
    };
    let text = match (op.ret().filter(|ret| !ret.is_nil()), op.reason()) {
        (Some(ret), _) => format!("{status} {ret}"),
        (None, Some(reason)) if !reason.is_empty() => format!("{status} ({reason})"),
        (None, _) => status,
    };
    let mut row = row(RowKind::Reply, op.res_time()?, &text, parties.name(node), CLIENTS.into());
    row.op = Some(op.id());
    Some(row)
}

/// The request of a call, without its status.
fn request(call: &Call<'_>, shown: &Selection<'_>, parties: &Parties) -> CallRow {
    let logged = call.logged;
    let name = logged.point.as_request().map_or(logged.point.name(), |(.., name)| name);
    let (mut from, mut to) = (parties.name(logged.caller), parties.name(logged.callee));
    if logged.is_from_client() {
        CLIENTS.clone_into(&mut from);
    } else if logged.has_client() {
        CLIENTS.clone_into(&mut to);
    }
    let mut row = row(RowKind::Request, logged.sent, name, from, to);
    row.op = shown.ops.iter().copied().find(|op| call.ops.contains(op));
    row.is_guess = call.is_guess;
    row
}

fn status(call: &LoggedCall) -> String {
    if call.status.is_empty() { "reply".to_owned() } else { inert::brief(&call.status, 40) }
}

fn millis(duration: Duration) -> String {
    format!("{} ms", duration.as_millis())
}

/// A request with the status of its reply.
pub(super) fn answered(mut request: CallRow, call: &LoggedCall) -> CallRow {
    let status = match call.replied.map(|replied| replied - request.time) {
        _ if call.is_cut => "connection cut".to_owned(),
        Some(wait) if wait >= SLOW => format!("{} after {}", status(call), millis(wait)),
        Some(_) => status(call),
        None => "no reply".to_owned(),
    };
    request.text = format!("{}{STATUS}{status}", request.text);
    request
}

/// The rows of a call at which a fault began. Those that the fault affected have a remark.
fn faulted(
    request: CallRow,
    call: &LoggedCall,
    fault: &CallFault<'_>,
    parties: &Parties,
) -> Vec<CallRow> {
    let kind = inert::brief(fault.what.kind, 40);
    let mark = |mut row: CallRow, remark: &str| {
        row.remark = format!("{} {kind}: {remark}", fault.id);
        row
    };
    let lost = |mut row: CallRow, remark: &str| {
        row.is_lost = true;
        mark(row, remark)
    };
    let held = |mut row: CallRow, remark: &str| {
        row.kind = RowKind::Event;
        mark(row, remark)
    };
    let at = |row: &CallRow, time: Time| {
        let mut row = row.clone();
        row.time = time.max(row.time);
        row
    };
    let arrival = |time: Time| answered(at(&request, time), call);
    let late = |row: &CallRow, time: Time| format!("arrives {} late", millis(time - row.time));
    let mut reply = at(&request, call.replied.unwrap_or(fault.time));
    (reply.kind, reply.text) = (RowKind::Reply, status(call));
    std::mem::swap(&mut reply.from, &mut reply.to);
    let (message, word) =
        if fault.is_at_reply() { (&reply, "reply") } else { (&request, "request") };
    let events = |text: &str, remark: &str| -> Vec<CallRow> {
        let time = fault.time.max(message.time);
        let event = |from: String| {
            let text = format!("{from} {text}");
            mark(row(RowKind::Event, time, text.trim_start(), from, String::new()), remark)
        };
        match fault.nodes[..] {
            [] => vec![event(String::new())],
            ref nodes => nodes.iter().take(3).map(|node| event(parties.name(*node))).collect(),
        }
    };

    let mut rows = Vec::from_iter(fault.is_at_reply().then(|| request.clone()));
    match fault.what.kind {
        "lose-request" => rows = vec![lost(request.clone(), "dropped, both ends are reset")],
        "lose-reply" => {
            let remark = match fault.what.text("close").unwrap_or_default() {
                "fin" => "dropped, the connection is closed",
                "none" => "dropped, the caller keeps waiting",
                "half-open" => "dropped, the connection is half-open",
                _ => "dropped, the caller is reset",
            };
            rows = vec![request.clone(), lost(reply.clone(), remark)];
        }
        "close-after-reply" => {
            rows = vec![request.clone(), mark(reply.clone(), "then the connection is closed")]
        }
        "deliver-late" => {
            rows = vec![held(request.clone(), "the caller is reset, the request is kept")];
            rows.extend(call.delivered.map(|time| {
                let mut call = call.clone();
                call.is_cut &= call.replied.is_none();
                let remark = format!("{}, its reply is dropped", late(&request, time));
                mark(answered(at(&request, time), &call), &remark)
            }));
        }
        fault_kind::STALL => {
            rows.push(held(message.clone(), &format!("the {word} is held")));
            rows.extend(if fault.is_at_reply() {
                fault.healed.map(|time| mark(at(&reply, time), &late(&reply, time)))
            } else {
                call.delivered.map(|time| mark(arrival(time), &late(&request, time)))
            });
        }
        fault_kind::KILL | fault_kind::POWER_FAILURE => {
            rows.push(lost(message.clone(), &format!("the {word} is dropped")));
            let text =
                if fault.what.kind == fault_kind::KILL { "is killed" } else { "loses power" };
            rows.extend(events(text, &format!("while that {word} is held")));
        }
        _ => {
            rows.extend(events("is affected", &format!("begins before the next {word}")));
            let time = fault.time.max(message.time);
            rows.push(match fault.is_at_reply() {
                true => at(&reply, time),
                false => arrival(call.delivered.unwrap_or(time).max(time)),
            });
        }
    }
    rows
}

/// The faults that were active during the calls of an operation, or that began right after them. If
/// there are none, those between the operations.
fn other_faults(record: &Record<'_>, rows: &[(Rank, CallRow)], parties: &Parties) -> Vec<CallRow> {
    let mut spans: BTreeMap<_, (Time, Time)> = BTreeMap::new();
    for (_, row) in rows {
        let span = spans.entry(row.op).or_insert((row.time, row.time));
        *span = (span.0.min(row.time), span.1.max(row.time + NEXT_CALL));
    }
    let whole = spans.values().copied().reduce(|a, b| (a.0.min(b.0), a.1.max(b.1)));
    let Some((from, to)) = whole else { return Vec::new() };
    let faults = suspects::during_or_between(record, &Vec::from_iter(spans.into_values()));
    let mut events = Vec::new();
    for fault in faults.iter().take(MAX_FAULTS) {
        let known = fault.nodes.iter().filter(|node| parties.0.contains_key(node));
        let mut affected: Vec<String> = known.map(|node| parties.name(*node)).collect();
        if !(1..=MAX_MARKS).contains(&affected.len()) {
            affected = vec![String::new()];
        }
        let begin =
            (fault.start.max(from), if fault.start < from { "is active" } else { "begins" });
        let heal = (fault.healed && fault.stop <= to).then_some((fault.stop, "heals"));
        for (time, word) in [begin].into_iter().chain(heal) {
            let text = format!("{} {word}", fault.label());
            for party in &affected {
                let mut event = row(RowKind::Event, time, &text, party.clone(), String::new());
                event.fault = Some(fault.id);
                events.push(event);
            }
        }
    }
    events
}

/// Keeps the most important rows, and among equal ones those nearest to the fault.
pub(super) fn shorten(rows: Vec<(Rank, CallRow)>) -> Vec<CallRow> {
    if rows.len() <= MAX_ROWS {
        return rows.into_iter().map(|(_, row)| row).collect();
    }
    let suspects: Vec<usize> = (0..rows.len()).filter(|at| rows[*at].0 == Rank::Suspect).collect();
    let distance = |at: usize| suspects.iter().map(|it| it.abs_diff(at)).min().unwrap_or(at);
    let mut kept: Vec<usize> = (0..rows.len()).collect();
    kept.sort_by_key(|at| (rows[*at].0, distance(*at)));
    kept.truncate(MAX_ROWS - 1);
    kept.sort();
    let text = format!("… {} more rows of these operations are left out", rows.len() - kept.len());
    let mut kept: Vec<CallRow> = kept.iter().map(|at| rows[*at].1.clone()).collect();
    kept.push(CallRow::new(RowKind::Event, kept.last().map_or(Time::ZERO, |it| it.time), &text));
    kept
}
