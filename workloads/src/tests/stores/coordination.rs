//! Stores of what expires: locks, elections and leases.

use std::collections::BTreeMap;
use std::time::Duration;

use danso_vocab::{Call, NodeId, Outcome, Time, Value};

use super::{Store, expiry, field, int, key, refused};

#[derive(Clone, Default)]
struct Lock {
    token: i64,
    held_until: Time,
    resource: Value,
}

#[derive(Clone, Default)]
pub(crate) struct Locks(BTreeMap<Value, Lock>);

impl Store for Locks {
    fn apply(&mut self, call: &Call, _: NodeId, now: Time) -> Outcome {
        let lock = self.0.entry(key(call)).or_default();
        match &*call.f {
            "acquire" if lock.held_until <= now => {
                (lock.token, lock.held_until) = (lock.token + 1, expiry(call, now));
                return Outcome::Ok(lock.token.into());
            }
            "release" if call.arg.int() == Some(lock.token) => lock.held_until = now,
            "write" if int(&call.arg, "token") >= lock.token => lock.resource = call.arg.clone(),
            "read" => return Outcome::Ok(lock.resource.clone()),
            _ => return refused(),
        }
        Outcome::Ok(Value::Nil)
    }
}

#[derive(Clone, Default)]
struct Election {
    term: i64,
    leader: Value,
    led_until: Time,
}

#[derive(Clone, Default)]
pub(crate) struct Elections(BTreeMap<Value, Election>);

impl Store for Elections {
    fn apply(&mut self, call: &Call, _: NodeId, now: Time) -> Outcome {
        let election = self.0.entry(key(call)).or_default();
        let is_led = now < election.led_until;
        match call.arg.get("candidate") {
            None if is_led => {}
            None => return Outcome::Ok(Value::Nil),
            Some(candidate) if is_led && *candidate != election.leader => return refused(),
            Some(candidate) => {
                election.term += i64::from(!is_led);
                (election.leader, election.led_until) = (candidate.clone(), expiry(call, now));
            }
        }
        let (term, leader) = (election.term.into(), election.leader.clone());
        Outcome::Ok(Value::from_entries([("term", term), ("leader", leader)]))
    }
}

#[derive(Clone, Default)]
pub(crate) struct Leases {
    ttl: Duration,
    pub(crate) expiries: BTreeMap<Value, Time>,
    /// The lease and the value of each key.
    keys: BTreeMap<Value, (Value, Value)>,
}

impl Leases {
    pub(crate) fn new(ttl: Duration) -> Leases {
        Leases { ttl, ..Leases::default() }
    }
}

impl Store for Leases {
    fn apply(&mut self, call: &Call, _: NodeId, now: Time) -> Outcome {
        let (leases, expiry) = (&mut self.expiries, now + self.ttl);
        leases.retain(|_, expiry| now < *expiry);
        let lease = call.arg.get("lease").filter(|id| leases.contains_key(id)).cloned();
        Outcome::Ok(match (&*call.f, lease) {
            ("grant", _) => {
                let id = Value::from(format!("{}-{}", key(call), now.0));
                leases.insert(id.clone(), expiry);
                id
            }
            ("read", _) => {
                let alive = self.keys.get(&key(call)).filter(|it| leases.contains_key(&it.0));
                alive.map_or(Value::Nil, |(_, value)| value.clone())
            }
            ("renew", lease) => {
                lease.and_then(|lease| leases.insert(lease, expiry)).is_some().into()
            }
            ("attach", Some(lease)) => {
                self.keys.insert(key(call), (lease, field(&call.arg, "value")));
                Value::Nil
            }
            (_, Some(lease)) => leases.remove(&lease).is_some().into(),
            (_, None) => return refused(),
        })
    }
}
