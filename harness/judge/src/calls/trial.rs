//! The calls of the two operations of a trial. Nothing else ran, so the time of a call and its
//! connection tell its operation.

use std::collections::{BTreeMap, BTreeSet};

use danso_record::Record;
use danso_vocab::evidence::{CallRow, RowKind};
use danso_vocab::point::LoggedCall;
use danso_vocab::point::sql::{tables_read, tables_written};
use danso_vocab::scenario::HeldCall;
use danso_vocab::{Op, Time};

use super::rows::{self, Rank};

fn name(call: &LoggedCall) -> &str {
    call.point.as_request().map_or("", |(.., name)| name)
}

fn is_query(text: &str) -> bool {
    text.split_once(' ').is_some_and(|(word, _)| word.eq_ignore_ascii_case("SELECT"))
}

/// A query without its list of columns, which is often longer than a line.
fn without_columns(text: &str) -> String {
    match text.to_ascii_uppercase().find(" FROM ") {
        Some(from) if is_query(text) && from > 27 => {
            format!("{} …{}", &text[.."SELECT".len()], &text[from..])
        }
        _ => text.to_owned(),
    }
}

/// The position in `ops` of the operation of each call, and whether that is a guess.
fn owners(
    calls: &[&LoggedCall],
    ops: [Op<'_>; 2],
    held: Option<&LoggedCall>,
) -> Vec<(usize, bool)> {
    let is_running = |at: usize, call: &LoggedCall| {
        let is_waiting = held.is_some_and(|held| {
            call.number > held.number && held.replied.is_none_or(|end| call.sent < end)
        });
        ops[at].inv_time() <= call.sent
            && ops[at].res_time().is_none_or(|end| call.sent <= end)
            && !(at == 0 && is_waiting)
    };
    let (mut connections, mut last) = (BTreeMap::new(), [None::<&LoggedCall>; 2]);
    let owners = calls.iter().map(|call| {
        let only = |is: &dyn Fn(usize) -> bool| (is(0) != is(1)).then(|| usize::from(is(1)));
        let earlier: Option<(Option<u64>, (usize, bool))> =
            connections.get(&call.connection).copied();
        let is_busy =
            |at: usize| last[at].is_some_and(|it| it.replied.is_none_or(|end| call.sent < end));
        let certain = only(&|at| is_running(at, call))
            .or_else(|| only(&|at| ops[at].node() == Some(call.caller)))
            .map(|at| (at, false))
            .or(earlier.filter(|it| it.0.is_some() && it.0 == call.transaction).map(|it| it.1));
        let guess = only(&|at| !is_busy(at))
            .or(earlier.map(|it| it.1.0))
            .or(only(&|at| last[at].is_none()));
        let owner = certain.unwrap_or((guess.unwrap_or(0), true));
        connections.insert(call.connection, (call.transaction, owner));
        last[owner.0] = Some(call);
        owner
    });
    owners.collect()
}

/// The rows of a trial in which this call was held. Queries of tables that the
/// held call does not read, and that its transaction does not write, are left out.
pub(super) fn rows(
    record: &Record<'_>,
    log: &[LoggedCall],
    ops: [Op<'_>; 2],
    hold: Option<&HeldCall>,
) -> Vec<CallRow> {
    let ends = ops.map(|op| op.res_time().unwrap_or(Time(u64::MAX)));
    let period = ops[0].inv_time().min(ops[1].inv_time())..=ends[0].max(ends[1]);
    let calls: Vec<&LoggedCall> = log.iter().filter(|call| period.contains(&call.sent)).collect();
    let Some(entry) = calls.first().map(|call| call.caller) else { return Vec::new() };
    let reply_resumed = hold.and_then(|it| it.reply_resumed).map(Time);
    let mut held =
        calls.iter().copied().find(|call| Some(call.number) == hold.map(|it| it.number)).cloned();
    held.iter_mut().for_each(|it| it.replied = reply_resumed.or(it.replied));
    let held = held.as_ref();
    let nodes = ops.map(|op| op.node().unwrap_or(entry));
    let parties = rows::parties(record, nodes.iter(), calls.iter().copied());

    let owners = owners(&calls, ops, held);
    // The tables of the held transaction, or else all that are written.
    let is_central = |call: &&&LoggedCall| {
        held.is_none_or(|it| (it.connection, it.transaction) == (call.connection, call.transaction))
    };
    let mut written: BTreeSet<&str> =
        calls.iter().filter(is_central).flat_map(|call| tables_written(&call.point)).collect();
    written.extend(held.iter().flat_map(|call| tables_read(&call.point)));
    let databases: BTreeSet<_> =
        calls.iter().filter(|call| is_query(name(call))).map(|call| call.callee).collect();
    let mut all = Vec::new();
    for (op, node) in ops.into_iter().zip(nodes) {
        let own = [rows::invocation(op, node, &parties)]
            .into_iter()
            .chain(rows::completion(op, node, &parties));
        all.extend(own.map(|row| (Rank::Operation, row)));
    }
    for (call, (owner, is_guess)) in calls.iter().zip(owners) {
        let read = tables_read(&call.point);
        let is_write = call.has_effect || !tables_written(&call.point).is_empty();
        let is_sql = call.transaction.is_some() || databases.contains(&call.callee);
        let is_held = held.is_some_and(|held| held.number == call.number);
        if is_sql
            && !is_held
            && !is_write
            && !written.is_empty()
            && (!read.is_empty() || !name(call).ends_with('…'))
            && !read.iter().any(|table| written.contains(table))
        {
            continue;
        }
        let mut row = rows::row(
            RowKind::Request,
            call.sent,
            &without_columns(name(call)),
            parties.name(call.caller),
            parties.name(call.callee),
        );
        (row.op, row.is_guess) = (Some(ops[owner].id()), is_guess);
        if !is_held {
            all.push((
                if is_write { Rank::Effect } else { Rank::Other },
                rows::answered(row, call),
            ));
            continue;
        }
        let mut resumed = row.clone();
        let remark = if reply_resumed.is_some() { "reply held" } else { "held" };
        (row.kind, row.remark) = (RowKind::Event, remark.to_owned());
        (resumed.time, resumed.remark) =
            (reply_resumed.or(call.delivered).unwrap_or(call.sent), "resumed".to_owned());
        all.extend([(Rank::Suspect, row), (Rank::Suspect, rows::answered(resumed, call))]);
    }
    all.sort_by_key(|(_, row)| row.time);
    rows::shorten(all)
}
