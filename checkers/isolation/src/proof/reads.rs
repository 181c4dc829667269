//! The definitions of anomalies that one or two transactions show on one key.

use danso_vocab::{Op, Status, Value};

use super::facts::{HistoryFacts, KeyAccess};
use crate::ids::KeyId;

/// Whether the first transaction, with the second one if there is one, has this anomaly.
pub(super) fn shows<'h>(facts: &HistoryFacts<'h>, name: &str, key: &Value, ops: &[Op<'h>]) -> bool {
    let Some(op) = ops.first().copied().filter(|op| op.is_ok()) else { return false };
    let Some(key) = facts.key(op, key) else { return false };
    let steps = facts.on(op, key);
    let reads = || steps.iter().filter_map(KeyAccess::seen);
    let mut values = reads().flatten().copied();
    let other = ops.get(1).copied().filter(|other| other.row() != op.row());
    // Whether no other transaction can have installed a value that has several writers.
    let has_no_other = |value: &u32| {
        !facts.is_repeated(key, *value)
            || !facts.has_lists() && facts.possible_writers(op, key, *value).is_empty()
    };
    match (name, other) {
        ("internal", _) => contradicts_itself(&steps),
        ("missed-own-write", _) => misses_own_write(&steps),
        ("G1a", _) => values.any(|value| facts.is_aborted(key, value)),
        ("invented-value", _) => values.any(|value| facts.is_invented(key, value)),
        ("duplicate-element", _) => {
            let appends = |value: u32| {
                let happened = facts.history.ops().filter(|op| op.status() != Status::Fail);
                let steps = happened.flat_map(|op| facts.on(op, key));
                steps.filter(|step| *step == KeyAccess::Write(value)).count()
            };
            let is_excess = |list: &[u32], value: u32| {
                let count = list.iter().filter(|other| **other == value).count();
                count > 1 && count > appends(value)
            };
            reads().any(|list| list.iter().any(|value| is_excess(list, *value)))
        }
        ("future-read", _) => (0..steps.len()).any(|at| {
            let written = |steps: &[KeyAccess<'_>], value| steps.contains(&KeyAccess::Write(value));
            let mut seen = steps[at]
                .seen()
                .into_iter()
                .flatten()
                .filter(|value| !facts.is_repeated(key, **value));
            seen.any(|value| written(&steps[at..], *value) && !written(&steps[..at], *value))
        }),
        ("G1b", Some(other)) => {
            let written = facts.writes(other, key);
            let is_early = |value: &u32| written.contains(value) && written.last() != Some(value);
            let own = facts.writes(op, key);
            let mut lasts = reads().filter_map(<[u32]>::last);
            lasts.any(|value| is_early(value) && !own.contains(value) && has_no_other(value))
        }
        ("incompatible-order", other) => {
            // One transaction may have made both reads.
            let other = other.unwrap_or(op);
            let disagrees = |list: &[u32]| {
                let steps = facts.on(other, key);
                let mut others = steps.iter().filter_map(KeyAccess::seen);
                others.any(|other| !list.starts_with(other) && !other.starts_with(list))
            };
            let written = facts.writes(other, key);
            // It shows an element of the other one without an earlier one before it.
            let lacks = |list: &[u32]| {
                let position = |value: &u32| list.iter().position(|seen| seen == value);
                let positions: Vec<_> = written.iter().map(position).collect();
                positions
                    .windows(2)
                    .any(|pair| pair[1].is_some() && (pair[0].is_none() || pair[0] > pair[1]))
            };
            facts.has_lists() && reads().any(|list| disagrees(list) || lacks(list))
        }
        ("lost-update", Some(other)) => is_lost(facts, key, op, other),
        _ => false,
    }
}

/// Whether a read does not show the last write of its own transaction, or does not end with all
/// elements that it has appended.
fn misses_own_write(steps: &[KeyAccess<'_>]) -> bool {
    let mut own = Vec::new();
    steps.iter().any(|step| match *step {
        KeyAccess::Write(value) => {
            own.push(value);
            false
        }
        KeyAccess::List(list) => !list.ends_with(&own),
        KeyAccess::Value(value) => !own.is_empty() && value != own.last().copied(),
    })
}

/// Whether a transaction reads something else than its own earlier reads and writes imply.
fn contradicts_itself(steps: &[KeyAccess<'_>]) -> bool {
    let (mut own, mut before) = (Vec::new(), None);
    let mut last = None;
    steps.iter().any(|step| match *step {
        KeyAccess::Write(value) => {
            own.push(value);
            last = Some(Some(value));
            false
        }
        KeyAccess::List(list) => {
            let rest = list.strip_suffix(own.as_slice());
            rest.is_none() || before.replace(rest).is_some_and(|before| before != rest)
        }
        KeyAccess::Value(value) => last.replace(value).is_some_and(|last| last != value),
    })
}

/// Whether both transactions read a key and then write it, and neither sees the other's write.
fn is_lost<'h>(facts: &HistoryFacts<'h>, key: KeyId, one: Op<'h>, two: Op<'h>) -> bool {
    // What it read before its first write, and what it wrote.
    let update = |op: Op<'h>| {
        let steps = facts.on(op, key);
        let first = steps.iter().position(|step| matches!(step, KeyAccess::Write(_)))?;
        let read = steps[..first].iter().rev().find_map(KeyAccess::seen).map(<[u32]>::to_vec);
        Some((read, facts.writes(op, key)))
    };
    let (Some((Some(seen), own)), Some((other_seen, others))) = (update(one), update(two)) else {
        return false;
    };
    if !facts.has_lists() {
        return !seen.iter().any(|value| facts.is_repeated(key, *value))
            && other_seen == Some(seen);
    }
    let lacks = |seen: &[u32], written: &[u32]| written.iter().any(|value| !seen.contains(value));
    // The other one came first, or did not see this one, either.
    let position =
        |values: &[u32]| values.iter().filter_map(|value| facts.position(key, *value)).min();
    let earlier = match (position(&others), position(&own)) {
        (Some(other), Some(own)) => other < own,
        (other, None) => other.is_some(),
        (None, _) => false,
    };
    facts.committed(two)
        && lacks(&seen, &others)
        && (earlier || other_seen.is_some_and(|other| lacks(&other, &own)))
}
