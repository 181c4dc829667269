//! A sequential store with watches, tried with all orders and all outcomes of a history's operations.
//!
//! The store is a log of changes and a revision, which may also grow without a change. A watch
//! delivers consecutive parts of the log.

use std::collections::BTreeMap;

use danso_vocab::{History, Op, Status, Value};

use crate::testing::has_order;
use crate::watch::parse::{Parsed, Request, Response};

#[derive(Clone, PartialEq, Eq, Hash)]
struct Store {
    revision: i64,
    log: BTreeMap<(i64, String), Value>,
}

/// Whether no execution of the store has this history.
pub(super) fn is_violated(history: &History) -> bool {
    let parsed: Vec<_> = history.ops().map(|op| (op, Parsed::new(op))).collect();
    let is_write = |op: &Op<'_>| matches!(op.f(), "put" | "delete" | "batch");
    let matters = |op: &Op<'_>| op.is_ok() || op.status() == Status::Info && is_write(op);
    let ops: Vec<Op<'_>> = history.ops().filter(matters).collect();
    let shown = parsed.iter().filter_map(|(_, it)| it.latest()).max().unwrap_or(0);
    let step = |store: &Store, op: Op<'_>| -> Vec<Store> {
        let latest = parsed[op.row()].1.latest();
        let now = Store { revision: latest.unwrap_or(-1).max(store.revision), ..store.clone() };
        let is_right = match op.f() {
            _ if is_write(&op) => return store.write(op, latest, shown),
            "read" => op.ret().is_some_and(|ret| *ret == now.read()),
            "watch" | "poll" => now.delivers(&parsed[..=op.row()]),
            _ => true,
        };
        is_right.then_some(now).into_iter().collect()
    };
    !has_order(&ops, Store { revision: -1, log: BTreeMap::new() }, &step)
}

impl Store {
    /// The value of a key at a revision, and the revision of that value.
    fn get(&self, key: &str, at: i64) -> Option<(&Value, i64)> {
        let last = self.log.iter().rfind(|((revision, other), _)| other == key && *revision <= at);
        last.filter(|(_, value)| !value.is_nil()).map(|((revision, _), value)| (value, *revision))
    }

    fn read(&self) -> Value {
        let values = self.log.keys().filter_map(|(_, key)| {
            let (value, revision) = self.get(key, self.revision)?;
            Some((key.clone(), [value.clone(), revision.into()].into()))
        });
        Value::from_entries([
            ("revision", self.revision.into()),
            ("values", Value::Map(values.collect())),
        ])
    }

    /// The stores after a write. No client has seen a revision after `shown`.
    fn write(&self, op: Op<'_>, returned: Option<i64>, shown: i64) -> Vec<Store> {
        let entries: Vec<Value> = match op.key() {
            Some(key) => vec![[key.into_owned(), op.arg().into_owned()].into()],
            None => op.arg().list().unwrap().to_vec(),
        };
        let mut changes: Vec<_> = entries.iter().filter_map(Value::pair).collect();
        changes.retain(|(key, new)| {
            !new.is_nil() || self.get(key.str().unwrap(), self.revision).is_some()
        });
        let is_right = op.ret().is_none_or(|ret| match ret.get("deleted").and_then(Value::list) {
            Some(deleted) => {
                let mut deletions =
                    entries.iter().filter_map(Value::pair).filter(|it| it.1.is_nil());
                deletions.all(|it| deleted.contains(it.0) == changes.contains(&it))
            }
            None => ret.is_nil() == changes.is_empty(),
        });
        let least = self.revision + i64::from(!changes.is_empty());
        let revisions = match returned {
            Some(revision) => revision.max(least)..=revision,
            None if changes.is_empty() => least..=least,
            None => least..=least.max(shown + 1),
        };
        let after = |revision: i64| {
            let mut log = self.log.clone();
            for (key, value) in &changes {
                log.insert((revision, key.str().unwrap().to_owned()), (*value).clone());
            }
            Store { revision, log }
        };
        revisions.filter(|_| is_right).map(after).collect()
    }

    /// Whether the last operation returned the next responses of its watch.
    fn delivers(&self, ops: &[(Op<'_>, Parsed)]) -> bool {
        let last = ops[ops.len() - 1].0;
        let is_own =
            |op: &Op<'_>| op.process() == last.process() && matches!(op.f(), "watch" | "poll");
        let opened = ops.iter().rfind(|(op, _)| is_own(op) && op.f() == "watch").unwrap();
        let (watch, Parsed::Watch { request, opened: Some(current), .. }) = opened else {
            unreachable!("only open watches are polled")
        };
        // "Now" is a revision that the node had while it opened the watch.
        let earlier = ops
            .iter()
            .filter(|(op, _)| op.node() == watch.node() && op.res_rank() < watch.inv_rank());
        let had = earlier.filter_map(|(_, it)| it.latest()).max().unwrap_or(-1).min(*current);
        let mut starts = request.from.map_or(had..=*current, |from| from - 1..=from - 1);
        starts.any(|mut position| {
            let mut has_lost = false;
            ops[watch.row()..].iter().filter(|(op, _)| is_own(op)).all(|(op, parsed)| {
                has_lost |= !op.is_ok();
                parsed.responses().iter().all(|response| {
                    let Some(reached) = response.reached() else { return true };
                    if std::mem::take(&mut has_lost) {
                        let first = response.events().first();
                        position = position.max(first.map_or(reached, |it| it.change.revision - 1));
                    }
                    let after = std::mem::replace(&mut position, reached);
                    after <= reached
                        && (op.row() < last.row() || self.has(request, after, response))
                })
            })
        })
    }

    /// Whether a response is the part of the log after a revision.
    fn has(&self, request: &Request, after: i64, response: &Response) -> bool {
        let due = self.log.iter().filter(|((revision, key), _)| {
            after < *revision
                && Some(*revision) <= response.reached()
                && request.key.as_ref().is_none_or(|watched| watched == key)
        });
        let events = response.events();
        let changes = events.iter().map(|event| &event.change);
        let mut sorted: Vec<_> = changes.map(|it| (it.revision, &it.key, &it.value)).collect();
        sorted.sort();
        due.map(|((revision, key), value)| (*revision, key, value)).eq(sorted)
            && events.is_sorted_by_key(|event| event.change.revision)
            && events.iter().all(|event| {
                let before = self.get(&event.change.key, event.change.revision - 1);
                event.previous.is_none() || event.previous.as_ref() == before.map(|it| it.0)
            })
    }
}
