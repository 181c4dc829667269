//! Correct stores in memory, for every bundled workload.

pub(crate) mod coordination;
pub(crate) mod messages;
pub(crate) mod orders;
pub(crate) mod transactions;
pub(crate) mod values;
pub(crate) mod watches;

use danso_vocab::{Call, NodeId, Outcome, Time, Value};

/// A system in which each call takes effect at once.
pub(crate) trait Store: Clone {
    fn apply(&mut self, call: &Call, node: NodeId, now: Time) -> Outcome;
}

fn refused() -> Outcome {
    Outcome::Fail("refused".into())
}

fn key(call: &Call) -> Value {
    call.key.clone().unwrap_or_default()
}

fn field(value: &Value, name: &str) -> Value {
    value.get(name).unwrap().clone()
}

fn int(value: &Value, name: &str) -> i64 {
    field(value, name).int().unwrap()
}

/// The end of the lease that this call asks for.
fn expiry(call: &Call, now: Time) -> Time {
    now + std::time::Duration::from_millis(int(&call.arg, "ttl-ms") as u64)
}
