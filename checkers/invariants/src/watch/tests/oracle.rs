//! The guarantees of watches, stated for all pairs of operations and events.

use danso_vocab::{History, Op, Value};

use crate::watch::parse::{Change, Parsed, Request, Response};

type Ops<'a> = &'a [(Op<'a>, Parsed)];

/// Whether the history violates a guarantee.
pub(super) fn is_violated(history: &History) -> bool {
    let ops: Vec<_> = history.ops().map(|op| (op, Parsed::new(op))).collect();
    let mut changes: Vec<&Change> = Vec::new();
    for change in ops.iter().flat_map(|(_, it)| made(it).iter().chain(it.observed())) {
        if !changes.contains(&change) {
            changes.push(change);
        }
    }
    let is_made = |change: &Change| ops.iter().any(|(_, it)| made(it).contains(change));
    let unexplained: Vec<_> = changes.iter().copied().filter(|it| !is_made(it)).collect();
    let placed = placed(&ops, &unexplained);
    let implied: Vec<_> = placed.iter().flat_map(|(row, at)| puts(&ops[*row].1, *at)).collect();
    let changes: Vec<&Change> = changes.into_iter().chain(&implied).collect();
    placed.iter().any(|a| placed.iter().any(|b| a.0 == b.0 && a.1 != b.1))
        || conflicts(&ops, &changes)
        || decreases(&ops)
        || !can_explain(&ops, &unexplained, &mut Vec::new())
        || ops.iter().any(|(op, parsed)| shows_wrong_state(&ops, &changes, *op, parsed))
        || (0..ops.len()).any(|row| is_wrong_watch(&ops[row..], &changes))
}

fn made(parsed: &Parsed) -> &[Change] {
    if let Parsed::Write { changes, .. } = parsed { changes } else { &[] }
}

fn attempts(parsed: &Parsed, key: &str, value: &Value) -> bool {
    matches!(parsed, Parsed::Attempt(entries) if entries.iter().any(|(k, v)| k == key && v == value))
}

/// The row and the revision of each write of unknown outcome that alone can have made one of these
/// changes.
fn placed(ops: Ops<'_>, changes: &[&Change]) -> Vec<(usize, i64)> {
    let mut placed = Vec::new();
    for change in changes {
        let fitting = ops.iter().filter(|(op, it)| {
            attempts(it, &change.key, &change.value) && !was_shown(ops, change.revision, *op)
        });
        let rows: Vec<usize> = fitting.map(|(op, _)| op.row()).collect();
        if let [row] = rows[..] {
            placed.push((row, change.revision));
        }
    }
    placed
}

/// The changes that a write of unknown outcome certainly makes if it happens at this revision.
fn puts(parsed: &Parsed, revision: i64) -> Vec<Change> {
    let Parsed::Attempt(entries) = parsed else { return Vec::new() };
    let puts = entries.iter().filter(|(_, value)| !value.is_nil()).cloned();
    puts.map(|(key, value)| Change { revision, key, value }).collect()
}

fn conflicts(ops: Ops<'_>, changes: &[&Change]) -> bool {
    let has = |parsed: &Parsed, revision| made(parsed).iter().any(|it| it.revision == revision);
    changes.iter().any(|a| {
        let writes: Vec<_> = ops.iter().filter(|(_, it)| has(it, a.revision)).collect();
        writes.len() > 1
            || writes.iter().any(|(_, it)| !made(it).contains(a))
            || changes.iter().any(|b| a != b && a.revision == b.revision && a.key == b.key)
    })
}

/// Whether an operation that ended before `op` began shows this revision or a later one.
fn was_shown(ops: Ops<'_>, revision: i64, op: Op<'_>) -> bool {
    ops.iter().any(|(other, it)| other.res_rank() < op.inv_rank() && it.latest() >= Some(revision))
}

fn decreases(ops: Ops<'_>) -> bool {
    ops.iter().any(|(op, parsed)| match parsed {
        Parsed::Write { revision, changes } if !changes.is_empty() => {
            was_shown(ops, *revision, *op)
        }
        Parsed::Write { revision, .. } | Parsed::Read { revision, .. } => {
            was_shown(ops, revision + 1, *op)
        }
        _ => false,
    })
}

/// Tries all assignments of writes of unknown outcome to these changes.
fn can_explain(ops: Ops<'_>, changes: &[&Change], used: &mut Vec<(usize, String)>) -> bool {
    let [change, rest @ ..] = changes else { return true };
    ops.iter().any(|(op, parsed)| {
        let entry = (op.row(), change.key.clone());
        let fits = attempts(parsed, &change.key, &change.value);
        if !fits || used.contains(&entry) || was_shown(ops, change.revision, *op) {
            return false;
        }
        used.push(entry);
        let explained = can_explain(ops, rest, used);
        used.pop();
        explained
    })
}

fn shows_wrong_state(ops: Ops<'_>, changes: &[&Change], op: Op<'_>, parsed: &Parsed) -> bool {
    let last = |key: &str, upto: i64| {
        let earlier = changes.iter().filter(|it| it.key == key && it.revision <= upto);
        let last = earlier.max_by_key(|it| it.revision);
        last.map_or((-1, Value::Nil), |it| (it.revision, it.value.clone()))
    };
    let is_free =
        |revision| !ops.iter().flat_map(|(_, it)| made(it)).any(|it| it.revision == revision);
    let may_hold = |key: &str, value: &Value, upto: i64| {
        let (since, known) = last(key, upto);
        let mut begun = ops.iter().filter(|(other, _)| other.inv_rank() < op.res_rank());
        known == *value
            || begun.any(|(_, it)| attempts(it, key, value)) && (since + 1..=upto).any(is_free)
    };
    if let Parsed::Read { revision, values } = parsed {
        return changes.iter().any(|any| match values.iter().find(|it| it.key == any.key) {
            Some(shown) => last(&any.key, *revision).0 != shown.revision,
            None => !may_hold(&any.key, &Value::Nil, *revision),
        });
    }
    parsed.responses().iter().flat_map(Response::events).any(|event| {
        let Change { revision, key, .. } = &event.change;
        event.previous.as_ref().is_some_and(|previous| !may_hold(key, previous, revision - 1))
    })
}

/// An event or a progress notification.
struct Item<'a> {
    revision: i64,
    change: Option<&'a Change>,
    response: usize,
    /// The number of unsuccessful polls before it.
    gaps: usize,
}

/// Judges the first operation, if it is a watch. All watches have the same id.
fn is_wrong_watch(ops: Ops<'_>, changes: &[&Change]) -> bool {
    let (watch, Parsed::Watch { request, opened: Some(current), .. }) = &ops[0] else {
        return false;
    };
    let Request { key, from, .. } = request;
    let later = ops[1..].iter().filter(|(op, _)| op.process() == watch.process());
    let polls = later.take_while(|(op, _)| op.f() != "watch").filter(|(op, _)| op.f() == "poll");
    let (mut items, mut gaps, mut response) = (Vec::new(), 0, 0);
    for (op, parsed) in ops[..1].iter().chain(polls) {
        gaps += usize::from(!op.is_ok());
        for received in parsed.responses() {
            response += 1;
            if let Response::Progress(revision) = received {
                items.push(Item { revision: *revision, change: None, response, gaps });
            }
            for change in received.events().iter().map(|event| &event.change) {
                items.push(Item {
                    revision: change.revision,
                    change: Some(change),
                    response,
                    gaps,
                });
            }
        }
    }
    let is_of_key = |change: &Change| key.as_ref().is_none_or(|key| *key == change.key);
    let is_unrequested = |item: &Item<'_>| match item.change {
        Some(change) => !is_of_key(change) || Some(item.revision) < *from,
        None => Some(item.revision + 1) < *from,
    };
    let may_follow = |a: &Item<'_>, b: &Item<'_>| match (a.change, b.change) {
        (_, None) => a.revision <= b.revision,
        (Some(x), Some(y)) if a.revision == b.revision => {
            a.response == b.response && x.key != y.key
        }
        _ => a.revision < b.revision,
    };
    let first = from.unwrap_or(current + 1);
    let is_passed = |revision: i64, by: &Item<'_>| {
        let began = |it: &Item<'_>| it.gaps == by.gaps && (first..revision).contains(&it.revision);
        first <= revision && revision <= by.revision && (by.gaps == 0 || items.iter().any(began))
    };
    let is_omitted = |change: &Change| {
        is_of_key(change)
            && items.iter().all(|item| item.change != Some(change))
            && items.iter().any(|item| is_passed(change.revision, item))
    };
    items.iter().any(is_unrequested)
        || (0..items.len())
            .any(|i| items[..i].iter().any(|earlier| !may_follow(earlier, &items[i])))
        || changes.iter().any(|change| is_omitted(change))
}
