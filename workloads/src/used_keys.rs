//! [`UsedKeys`]: restricts the closing reads of a run to the keys that its load invoked.
//!
//! A system may answer a read of any other key with an error, which says nothing about the run.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use danso_vocab::{Call, Generator, NodeId, Outcome, Params, Rng, Step, Value};

use crate::custom::{self, Definition};

/// Where the calls of a workload have their keys.
#[derive(Clone, Copy)]
enum Place {
    Call,
    /// In each `[f key value]` of a transaction.
    MicroOperations,
}

/// The keys that the workers of one run have invoked.
#[derive(Clone)]
pub struct UsedKeys {
    place: Place,
    keys: Arc<Mutex<BTreeSet<Value>>>,
}

impl UsedKeys {
    /// `None` if the closing operations of this workload have no keys, need all of a fixed set of
    /// them, or create their own.
    pub fn new(workload: &str, params: &Params) -> Option<UsedKeys> {
        // An object that the server has created must exist, even if the load never used it.
        let closes =
            |it: Definition| it.creation().is_none() && it.operations().iter().any(|op| op.closing);
        let place = match workload {
            "register" | "append" | "cache" | "files" | "crdt-set" | "crdt-counter" => Place::Call,
            custom::NAME if Definition::parse(params.all()).is_ok_and(closes) => Place::Call,
            "txn-list-append" | "txn-rw-register" | "write-skew" => Place::MicroOperations,
            _ => return None,
        };
        Some(UsedKeys { place, keys: Arc::default() })
    }

    /// This generator of the load, whose keys are recorded.
    pub fn record(&self, inner: Box<dyn Generator>) -> Box<dyn Generator> {
        Box::new(Recording { used: self.clone(), inner })
    }

    /// This closing generator without the calls of other keys, which it sees as absent.
    pub fn restrict(&self, inner: Box<dyn Generator>) -> Box<dyn Generator> {
        Box::new(Restricted { used: self.clone(), inner })
    }

    fn keys(&self) -> MutexGuard<'_, BTreeSet<Value>> {
        self.keys.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The part of a call that concerns used keys, if there is one.
    fn part(&self, call: &Call) -> Option<Call> {
        let keys = self.keys();
        let is_used = |key: Option<&Value>| key.is_none_or(|key| keys.contains(key));
        match self.place {
            Place::Call => is_used(call.key.as_ref()).then(|| call.clone()),
            Place::MicroOperations => {
                let mut all = call.arg.list()?.to_vec();
                all.retain(|micro| is_used(key_of(micro)));
                (!all.is_empty()).then(|| Call { arg: all.into(), ..call.clone() })
            }
        }
    }
}

fn key_of(micro_operation: &Value) -> Option<&Value> {
    micro_operation.list()?.get(1)
}

struct Recording {
    used: UsedKeys,
    inner: Box<dyn Generator>,
}

impl Generator for Recording {
    fn allows_choice(&self) -> bool {
        self.inner.allows_choice()
    }

    fn accept_choice(&mut self, call: &Call) -> Result<(), String> {
        self.inner.accept_choice(call)
    }

    fn next(&mut self, rng: &mut Rng) -> Step {
        self.inner.next(rng)
    }

    // The load may end between drawing a call and invoking it, so only outcomes count.
    fn observe(&mut self, call: &Call, outcome: &Outcome) {
        match self.used.place {
            Place::Call => self.used.keys().extend(call.key.clone()),
            Place::MicroOperations => {
                let all = call.arg.list().unwrap_or_default();
                self.used.keys().extend(all.iter().filter_map(key_of).cloned());
            }
        }
        self.inner.observe(call, outcome);
    }

    fn node(&self) -> Option<NodeId> {
        self.inner.node()
    }
}

struct Restricted {
    used: UsedKeys,
    inner: Box<dyn Generator>,
}

impl Generator for Restricted {
    fn next(&mut self, rng: &mut Rng) -> Step {
        loop {
            let step = self.inner.next(rng);
            let Step::Invoke(call) = &step else { return step };
            match self.used.part(call) {
                Some(part) => return Step::Invoke(part),
                None => self.inner.observe(call, &Outcome::Ok(Value::Nil)),
            }
        }
    }

    fn observe(&mut self, call: &Call, outcome: &Outcome) {
        self.inner.observe(call, outcome);
    }

    fn node(&self) -> Option<NodeId> {
        self.inner.node()
    }
}

#[cfg(test)]
mod tests {
    use danso_vocab::WorkerInfo;

    use super::*;

    /// The keys of the first calls of a generator.
    fn keys(generator: &mut dyn Generator, steps: usize) -> BTreeSet<Value> {
        let (mut rng, mut keys) = (Rng::new(1), BTreeSet::new());
        for _ in 0..steps {
            let Step::Invoke(call) = generator.next(&mut rng) else { continue };
            generator.observe(&call, &Outcome::Ok(1.into()));
            keys.extend(call.arg.list().unwrap_or_default().iter().filter_map(key_of).cloned());
            keys.extend(call.key);
        }
        keys
    }

    #[test]
    fn closing_reads_have_exactly_the_invoked_keys() {
        let info = WorkerInfo { worker: 0, workers: 1, nodes: 1 };
        for workload in crate::WORKLOADS {
            let params = Params::complete(workload.params, &Default::default()).unwrap();
            let Some(used) = UsedKeys::new(workload.name, &params) else { continue };
            let mut load = used.record((workload.generator)(&params, info).unwrap());
            let invoked = keys(&mut *load, 3);
            load.next(&mut Rng::new(2));
            let mut closing = used.restrict((workload.closing)(&params, info).unwrap());
            assert_eq!(keys(&mut *closing, 1_000), invoked, "{}", workload.name);
            assert_eq!(closing.next(&mut Rng::new(1)), Step::Done, "{}", workload.name);
        }
    }
}
