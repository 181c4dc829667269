//! Histories of a correct store, with and without one wrong result.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};

use danso_checkers_common::testing::{self, Shape, history, violations_remain};
use danso_vocab::{Call, Event, Outcome, Rng, Status, Time, Value};

use super::MS;
use super::oracle::is_violated;
use crate::lease::Lease;
use crate::testing::{
    agrees_with_oracle, all_shrink_faithfully, decides_long_histories, never_refutes, without,
};

fn events(rng: &mut Rng, is_damaged: bool) -> Vec<(Time, Event)> {
    // The oracle has no nodes that lag.
    let shape =
        Shape { nodes: rng.below(2) as u16, ops: rng.between(5, 35) as u32, ..Shape::small(rng) };
    let mut events = run(rng, shape);
    if is_damaged {
        damage(rng, &mut events);
    }
    with_known_ids(events)
}

/// A client uses an id only after a grant has returned it.
fn with_known_ids(events: Vec<(Time, Event)>) -> Vec<(Time, Event)> {
    let mut granted = BTreeMap::new();
    without(events, |op| {
        if let Some(id) = op.ret().filter(|_| op.f() == "grant") {
            granted.entry(id.into_owned()).or_insert(op.res_rank());
        }
        op.arg().get("lease").is_some_and(|id| granted.get(id).is_none_or(|at| *at > op.inv_rank()))
    })
}

/// The events of a store in which leases expire on time or late.
fn run(rng: &mut Rng, shape: Shape) -> Vec<(Time, Event)> {
    // Which grants a client has seen is known only afterwards. So the store runs again with the same
    // random numbers, and ignores the operations that used other ids.
    let (first, seed) = (rng.bits(), rng.bits());
    let known = history(with_known_ids(attempt(first, seed, shape, None)));
    let known = known.ops().filter_map(|op| op.arg().get("value").cloned()).collect();
    with_known_ids(attempt(first, seed, shape, Some(&known)))
}

/// One run. Each operation on a lease has a value, and has an effect only if that is `known`.
fn attempt(
    clients: u64,
    store: u64,
    shape: Shape,
    known: Option<&BTreeSet<Value>>,
) -> Vec<(Time, Event)> {
    let (rng, mut delays) = (&mut Rng::new(clients), Rng::new(store));
    let (granted, mut values) = (Cell::new(0_u64), 0_i64);
    // With more processes, operations take longer, and more grants are open.
    let delay = u64::from(shape.processes / 5);
    let call = |rng: &mut Rng| {
        let lease = Value::Int(granted.get().saturating_sub(delay + rng.below(3)).max(1) as i64);
        let key = values / 100 + rng.below(2) as i64;
        values += 1;
        let f = ["grant", "attach", "attach", "renew", "renew", "revoke", "read", "read", "read"];
        match if granted.get() == 0 { "grant" } else { f[rng.below(9) as usize] } {
            "grant" => {
                let ttl = rng.between(5 + 50 * delay, 40 + 100 * delay) as i64;
                Call::new("grant", Value::from_entries([("ttl-ms", ttl.into())]))
            }
            "read" => Call::new("read", ()).on(key),
            f => Call::new(f, Value::from_entries([("lease", lease), ("value", values.into())]))
                .on(key),
        }
    };
    // The TTL and the expiry of each lease; the lease and the value of each key.
    let (mut leases, mut keys) = (BTreeMap::<i64, (u64, u64)>::new(), BTreeMap::new());
    let mut events = testing::events(rng, shape, call, |_, call, at| {
        if known.zip(call.arg.get("value")).is_some_and(|(known, value)| !known.contains(value)) {
            return None;
        }
        leases.retain(|_, (_, expiry)| at.time < *expiry || delays.chance(1, 3));
        let lease = call.arg.get("lease").and_then(Value::int).filter(|id| leases.contains_key(id));
        Some(match &*call.f {
            "grant" => {
                let ttl = call.arg.get("ttl-ms")?.int()? as u64;
                granted.set(granted.get() + 1);
                leases.insert(granted.get() as i64, (ttl, at.time + ttl));
                Value::Int(granted.get() as i64)
            }
            "attach" => {
                keys.insert(call.key.clone(), (lease?, call.arg.get("value")?.clone()));
                Value::Nil
            }
            "renew" => {
                let life = lease.and_then(|id| leases.get_mut(&id));
                life.map(|(ttl, expiry)| *expiry = at.time + *ttl).is_some().into()
            }
            "revoke" => leases.remove(&lease?).map(|_| Value::Nil)?,
            _ => {
                let alive = keys.get(&call.key).filter(|(lease, _)| leases.contains_key(lease));
                alive.map_or(Value::Nil, |(_, value)| value.clone())
            }
        })
    });
    events.iter_mut().for_each(|(time, _)| *time = Time((time.0 + 1) * MS));
    events
}

/// Changes the result of a read, a renewal or a grant, or lets an attach succeed.
fn damage(rng: &mut Rng, events: &mut [(Time, Event)]) {
    let history = history(events.to_vec());
    let with = |fs: &[&str]| history.ops().filter(|op| fs.contains(&op.f())).collect::<Vec<_>>();
    let attached = rng.pick(&with(&["attach"])).and_then(|op| op.arg().get("value").cloned());
    let mut ops = with(if rng.chance(1, 8) { &["grant"] } else { &["read", "renew", "attach"] });
    ops.retain(|op| op.status() == if op.f() == "attach" { Status::Fail } else { Status::Ok });
    let Some(op) = rng.pick(&ops).copied() else { return };
    let (_, Event::Complete { outcome, .. }) = &mut events[op.res_index().unwrap() as usize] else {
        panic!("{op} has a completion")
    };
    *outcome = Outcome::Ok(match op.ret().unwrap_or_default().into_owned() {
        Value::Int(id) if op.f() == "grant" => (id - 1).into(),
        Value::Bool(renewed) => (!renewed).into(),
        Value::Int(_) if rng.chance(2, 3) => Value::Nil,
        _ => attached.unwrap_or_default(),
    });
}

#[test]
fn a_correct_store_is_never_refuted() {
    never_refutes(&Lease::default(), 1_000, events);
}

#[test]
fn the_checker_agrees_with_the_oracle() {
    agrees_with_oracle(&Lease::default(), 3_000, events, is_violated);
}

#[test]
fn violations_are_final() {
    let events = |rng: &mut Rng| events(rng, true).into_iter().map(|(_, event)| event).collect();
    violations_remain("lease", &Lease::default(), events);
}

#[test]
fn long_histories_are_decided() {
    decides_long_histories(&Lease::default(), run);
}

#[test]
fn shrinking_adds_no_anomaly() {
    all_shrink_faithfully(&Lease::default(), |rng| history(events(rng, true)));
}
