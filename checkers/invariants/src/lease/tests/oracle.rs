//! A sequential store with leases, tried with all orders and all outcomes of a history's operations.
//!
//! Before each operation, any leases may expire whose TTL has passed. A TTL is counted from the
//! invocation of the grant or renewal.

use std::collections::BTreeMap;

use danso_vocab::{History, Op, Status, Value};

use super::MS;
use crate::testing::has_order;

#[derive(Clone, Default, PartialEq, Eq, Hash)]
struct Store {
    /// The latest expiry so far: no later operation has ended before it.
    now: u64,
    /// The TTL and the earliest expiry of each lease.
    leases: BTreeMap<Value, (u64, u64)>,
    /// The lease and the value of each key.
    keys: BTreeMap<Value, (Value, Value)>,
}

/// Whether no execution of the store has this history.
pub(super) fn is_violated(history: &History) -> bool {
    let may_change =
        |op: &Op<'_>| op.status() == Status::Info && matches!(op.f(), "attach" | "revoke");
    let ops: Vec<Op<'_>> = history.ops().filter(|op| op.is_ok() || may_change(op)).collect();
    let step = |store: &Store, op: Op<'_>| -> Vec<Store> {
        // An expiry makes no difference until an operation uses the lease.
        let used = match op.f() {
            "grant" => op.ret().map(|id| id.into_owned()),
            "read" => store.keys.get(&op.key().unwrap()).map(|(lease, _)| lease.clone()),
            _ => op.arg().get("lease").cloned(),
        };
        let expired = used.and_then(|id| {
            let mut store = Store { now: store.now.max(store.leases.get(&id)?.1), ..store.clone() };
            store.end(&id);
            Some(store)
        });
        [store.clone()].into_iter().chain(expired).filter_map(|store| store.apply(op)).collect()
    };
    !has_order(&ops, Store::default(), &step)
}

impl Store {
    fn end(&mut self, id: &Value) {
        self.leases.remove(id);
        self.keys.retain(|_, (lease, _)| lease != id);
    }

    fn apply(mut self, op: Op<'_>) -> Option<Store> {
        let (arg, ret, began) = (op.arg(), op.ret().unwrap_or_default(), op.inv_time().0);
        let id = arg.get("lease").unwrap_or(&ret);
        let is_right = match op.f() {
            "grant" => {
                let ttl = arg.get("ttl-ms")?.int()? as u64 * MS;
                self.leases.insert(id.clone(), (ttl, began + ttl)).is_none()
            }
            "attach" => {
                self.keys.insert(op.key()?.into_owned(), (id.clone(), arg.get("value")?.clone()));
                self.leases.contains_key(id)
            }
            "renew" => {
                let lease = self.leases.get_mut(id);
                let renewed = lease.map(|(ttl, expiry)| *expiry = (began + *ttl).max(*expiry));
                ret.bool() == Some(renewed.is_some())
            }
            "revoke" => {
                self.end(id);
                true
            }
            _ => self.keys.get(&*op.key()?).map_or(&Value::Nil, |(_, value)| value) == &*ret,
        };
        (is_right && (!op.is_ok() || self.now <= op.res_time()?.0)).then_some(self)
    }
}
