//! Histories of a correct store, with and without one wrong result, and the oracle.

use std::cell::Cell;
use std::collections::BTreeMap;

use danso_checkers_common::testing::{self, Shape, history, violations_remain};
use danso_vocab::{Call, Event, History, Op, Outcome, Rng, Status, Time, Value};

use super::MS;
use crate::lease::Lease;
use crate::testing::{agrees_with_oracle, never_refutes};

/// The events of a store in which leases expire on time or late.
fn events(rng: &mut Rng, is_damaged: bool) -> Vec<(Time, Event)> {
    let shape = Shape { ops: rng.between(5, 25) as u32, ..Shape::small(rng) };
    let (granted, mut values) = (Cell::new(0_u64), 0_i64);
    let call = |rng: &mut Rng| {
        let lease = Value::Int(granted.get().saturating_sub(rng.below(2)).max(1) as i64);
        let key = rng.below(2) as i64;
        values += 1;
        let f = ["grant", "attach", "attach", "renew", "renew", "revoke", "read", "read", "read"];
        match if granted.get() == 0 { "grant" } else { f[rng.below(9) as usize] } {
            "grant" => {
                let ttl = rng.between(5, 25) as i64;
                Call::new("grant", Value::from_entries([("ttl-ms", ttl.into())]))
            }
            "read" => Call::new("read", ()).on(key),
            f => Call::new(f, Value::from_entries([("lease", lease), ("value", values.into())]))
                .on(key),
        }
    };
    // The TTL and the expiry of each lease; the lease and the value of each key.
    let (mut leases, mut keys) = (BTreeMap::<i64, (u64, u64)>::new(), BTreeMap::new());
    let mut events = testing::events(rng, shape, call, |rng, call, at| {
        leases.retain(|_, (_, expiry)| at.time < *expiry || rng.chance(1, 3));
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
    if is_damaged {
        damage(rng, &mut events);
    }
    events
}

/// Changes the result of a read or a renewal.
fn damage(rng: &mut Rng, events: &mut [(Time, Event)]) {
    let history = history(events.to_vec());
    let with = |fs: &[&str]| history.ops().filter(|op| fs.contains(&op.f())).collect::<Vec<_>>();
    let attached = rng.pick(&with(&["attach"])).and_then(|op| op.arg().get("value").cloned());
    let Some(op) = rng.pick(&with(&["read", "renew"])).copied().filter(|op| op.is_ok()) else {
        return;
    };
    let (_, Event::Complete { outcome, .. }) = &mut events[op.res_index().unwrap() as usize] else {
        panic!("{op} has a completion")
    };
    *outcome = Outcome::Ok(match op.ret().unwrap().into_owned() {
        Value::Bool(renewed) => (!renewed).into(),
        Value::Int(_) if rng.chance(2, 3) => Value::Nil,
        _ => attached.unwrap_or_default(),
    });
}

/// The guarantees, stated for all pairs of operations.
fn is_violated(history: &History) -> bool {
    let all = |f: &'static str| {
        history.ops().filter(move |op| op.f() == f && op.status() != Status::Fail)
    };
    // An attach has also taken effect when a read has shown its value, which no other one has.
    let end = |op: Op<'_>| {
        let value = op.arg().get("value").filter(|_| op.f() == "attach").cloned();
        let Some(value) = value else { return op.res_rank() };
        let reads = all("read").filter(|it| it.key() == op.key() && op.inv_rank() < it.res_rank());
        let showing = reads.filter(|it| it.ret().is_some_and(|ret| *ret == value));
        showing.map(|it| it.res_rank()).fold(op.res_rank(), u32::min)
    };
    let ends: Vec<u32> = history.ops().map(end).collect();
    let precedes = |a: Op<'_>, b: Op<'_>| ends[a.row()] < b.inv_rank();
    let lease = |op: Op<'_>| op.arg().get("lease").cloned();
    let returned = |op: Op<'_>| op.ret().map(|ret| ret.into_owned());
    let grant_of =
        |op: Op<'_>| all("grant").find(|it| it.row() < op.row() && returned(*it) == lease(op));
    // Whether the lease that `user` names must be alive until `op` has ended.
    let is_alive = |user: Op<'_>, op: Op<'_>| {
        let Some(grant) = grant_of(user) else { return false };
        let ttl = grant.arg().get("ttl-ms").unwrap().int().unwrap() as u64 * MS;
        let same = |f| all(f).filter(|it| lease(*it) == lease(user));
        let renewals = same("renew").filter(|it| returned(*it) == Some(true.into()));
        same("revoke").all(|revoke| precedes(op, revoke))
            && renewals.chain([grant]).any(|it| op.res_time().unwrap().0 < it.inv_time().0 + ttl)
    };
    let is_wrong_read = |read: Op<'_>| {
        let of_key = |f| all(f).filter(|it| it.key() == read.key());
        let is_between = |a: Op<'_>, it: Op<'_>| precedes(a, it) && precedes(it, read);
        let mut possible = of_key("attach")
            .filter(|a| !precedes(read, *a) && !of_key("attach").any(|it| is_between(*a, it)));
        if returned(read) == Some(Value::Nil) {
            return of_key("attach").any(|it| precedes(it, read))
                && possible.all(|it| is_alive(it, read));
        }
        let Some(attach) = possible.find(|it| it.arg().get("value") == returned(read).as_ref())
        else {
            return true;
        };
        let revokes = |it: Op<'_>| lease(it) == lease(attach) && grant_of(attach).is_some();
        all("revoke").any(|it| revokes(it) && precedes(it, read))
            || of_key("read").any(|it| returned(it) == Some(Value::Nil) && is_between(attach, it))
    };
    let is_wrong_refusal = |renew: Op<'_>| {
        returned(renew) == Some(false.into())
            && grant_of(renew).is_some_and(|grant| precedes(grant, renew))
            && is_alive(renew, renew)
    };
    all("read").filter(|read| read.is_ok()).any(is_wrong_read) || all("renew").any(is_wrong_refusal)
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
