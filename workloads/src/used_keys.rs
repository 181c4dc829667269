//! [`UsedKeys`]: the keys that the load of a run has invoked. The closing operations must read back each
//! written one.
//!
//! A system may answer a read of any other key with an error, which says nothing about the run.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use danso_vocab::{Call, Generator, NodeId, Op, Outcome, Params, Rng, Step, Value};

/// The parameter that tells closing generators the keys. No test file can have it.
const KEYS: &str = "used keys";

/// The keys in parameters from [`UsedKeys::add_to`].
pub(crate) fn given(params: &Params) -> Option<&[Value]> {
    params.get(KEYS).list()
}

/// Where the calls of a workload have their keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeyPlace {
    /// Each has at most one.
    Call,
    /// In each `[f key value]` of a transaction.
    MicroOperations,
}

/// The keys that the workers of one run have invoked.
#[derive(Clone)]
pub struct UsedKeys {
    place: KeyPlace,
    /// With whether any call on it was not a plain read.
    keys: Arc<Mutex<BTreeMap<Value, bool>>>,
}

impl UsedKeys {
    /// No keys so far.
    pub fn new(place: KeyPlace) -> UsedKeys {
        UsedKeys { place, keys: Arc::default() }
    }

    /// This generator of the load, whose keys are recorded.
    pub fn record(&self, inner: Box<dyn Generator>) -> Box<dyn Generator> {
        Box::new(Recording { used: self.clone(), inner })
    }

    /// This closing generator without the calls of other keys, which it sees as absent.
    pub fn restrict(&self, inner: Box<dyn Generator>) -> Box<dyn Generator> {
        Box::new(Restricted { used: self.clone(), inner })
    }

    /// These parameters of closing generators, with the keys so far. The written ones come first.
    pub fn add_to(&self, params: &Params) -> Params {
        let mut keys = Vec::from_iter(self.keys().clone());
        keys.sort_by_key(|(_, is_written)| !is_written);
        let mut all = params.all().clone();
        all.insert(KEYS.to_owned(), Value::List(keys.into_iter().map(|(key, _)| key).collect()));
        Params::stored(all)
    }

    /// The keys that these recorded operations name; with `only_written`, without those that a transaction
    /// only reads.
    pub fn keys_of<'h>(
        &self,
        ops: impl Iterator<Item = Op<'h>>,
        only_written: bool,
    ) -> BTreeSet<Value> {
        let mut keys = BTreeSet::new();
        match self.place {
            KeyPlace::Call => {
                let distinct: BTreeMap<_, _> = ops.map(|op| (op.key_id(), op)).collect();
                keys.extend(distinct.into_values().filter_map(|op| Some(op.key()?.into_owned())));
            }
            KeyPlace::MicroOperations => {
                for arg in ops.map(|op| op.copies().0) {
                    let is_read =
                        |micro: &Value| micro.list().and_then(|it| it.first()?.str()) == Some("r");
                    let all = arg.list().unwrap_or_default().iter();
                    keys.extend(
                        all.filter(|it| !only_written || !is_read(it)).filter_map(key_of).cloned(),
                    );
                }
            }
        }
        keys
    }

    fn keys(&self) -> MutexGuard<'_, BTreeMap<Value, bool>> {
        self.keys.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The part of a call that concerns used keys, if there is one.
    fn part(&self, call: &Call) -> Option<Call> {
        let keys = self.keys();
        let is_used = |key: Option<&Value>| key.is_none_or(|key| keys.contains_key(key));
        match self.place {
            KeyPlace::Call => is_used(call.key.as_ref()).then(|| call.clone()),
            KeyPlace::MicroOperations => {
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
        let keys = match self.used.place {
            KeyPlace::Call => Vec::from_iter(&call.key),
            KeyPlace::MicroOperations => {
                call.arg.list().unwrap_or_default().iter().filter_map(key_of).collect()
            }
        };
        for key in keys {
            *self.used.keys().entry(key.clone()).or_default() |= call.f != "read";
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
            let keys_at = crate::end_of_run(workload.name, &params).keys;
            let Some(used) = keys_at.map(UsedKeys::new) else { continue };
            let mut load = used.record((workload.generator)(&params, info).unwrap());
            let invoked = keys(&mut *load, 3);
            load.next(&mut Rng::new(2));
            let mut closing = used.restrict((workload.closing)(&params, info).unwrap());
            assert_eq!(keys(&mut *closing, 1_000), invoked, "{}", workload.name);
            assert_eq!(closing.next(&mut Rng::new(1)), Step::Done, "{}", workload.name);
        }
    }
}
