//! [`Run`]: the generators of one run, and the state that they share.
//!
//! Keys, operations and fresh values come from the worker's own seed. Other workers only determine
//! which objects and earlier calls exist, and whether a worker is so far behind that it skips keys.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use danso_vocab::suggest::no_such;
use danso_vocab::{Call, Generator, Outcome, Rng, Step, Value, WorkerInfo};

use super::closing::{self, Closing, Objects};
use super::definition::Definition;
use super::earlier::{EarlierCall, EarlierCalls, Source};
use super::names::{Choice, Names, Slot};
use super::values::Unique;
use crate::generators::{Combine, weighted};

/// How often a worker without a possible call looks for one.
const IDLE_DELAY: Duration = Duration::from_millis(10);

/// The generators of one run of a workload.
#[derive(Clone)]
pub struct Run {
    pub(super) definition: Arc<Definition>,
    state: Arc<Mutex<State>>,
}

#[derive(Default)]
struct State {
    objects: Objects,
    names: Names,
    /// The unique numbers of each worker, which continue in the closing phase.
    unique: BTreeMap<u32, Unique>,
    /// The number of calls of the fastest worker.
    fastest: u64,
}

impl Run {
    /// A run in which nothing has been called yet.
    pub fn new(definition: Definition) -> Run {
        Run { definition: Arc::new(definition), state: Arc::default() }
    }

    /// The generator of a worker during the load.
    pub fn load(&self, info: WorkerInfo) -> Box<dyn Generator> {
        Box::new(Load {
            run: self.clone(),
            info,
            calls: 0,
            creating: None,
            until_ok: false,
            is_done: false,
        })
    }

    /// The generator of a worker after the load. Without closing operations, the worker continues
    /// the load until a call succeeds, which shows that the system has recovered.
    pub fn closing(&self, info: WorkerInfo) -> Box<dyn Generator> {
        let (run, settle) = (self.clone(), self.definition.settle);
        self.state().names.end_load();
        if self.definition.is_serial() {
            // Its pairs have read each object until it was stable.
            return Box::new(Closing::new(Duration::ZERO, |_| Vec::new()));
        }
        if self.definition.ops.iter().any(|op| op.closing) {
            return Box::new(Closing::new(settle, move |rng| {
                let State { objects, unique, .. } = &mut *run.state();
                let unique = unique.entry(info.worker).or_insert_with(|| Unique::new(info));
                closing::calls(&run.definition, objects, info, unique, rng)
            }));
        }
        let calls = self.state().fastest;
        let load = Load { run, info, calls, creating: None, until_ok: true, is_done: false };
        Box::new(Closing::new(settle, |_| Vec::new()).then(load))
    }

    /// A call of `f` on this key by a worker of the load, with new values; `None` if it needs an earlier
    /// call that the key lacks.
    pub fn call_on(&self, f: &str, key: &Value, worker: u32, rng: &mut Rng) -> Option<Call> {
        let op = self.definition.ops.iter().find(|op| op.name == f)?;
        let State { objects, unique, .. } = &mut *self.state();
        let key = Some(key.clone());
        let arg = op.value.draw(rng, unique.get_mut(&worker)?, objects.get(&key)?, None)?;
        let call = Call { f: op.name.clone().into(), key, arg };
        self.keep(objects, &call, None);
        Some(call)
    }

    /// The same run with only those closing operations that later rounds repeat.
    #[must_use]
    pub fn for_later_rounds(&self) -> Run {
        let mut definition = Definition::clone(&self.definition);
        definition.ops.iter_mut().for_each(|op| op.closing = op.is_repeated());
        Run { definition: Arc::new(definition), ..self.clone() }
    }

    /// Lets the closing operations continue after pairs with these objects and unique numbers.
    pub(super) fn continue_after(&self, objects: Objects, unique: Unique) {
        let mut state = self.state();
        (state.objects, state.unique) = (objects, BTreeMap::from([(0, unique)]));
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Keeps a call, if some value refers to it.
    pub(super) fn keep(&self, objects: &mut Objects, call: &Call, result: Option<&Value>) {
        let source = Source { op: call.f.to_string(), succeeded: result.is_some() };
        if self.definition.sources.contains(&source) {
            let kept =
                EarlierCall { arg: call.arg.clone(), result: result.cloned().unwrap_or_default() };
            objects.entry(call.key.clone()).or_default().push(source, kept);
        }
    }
}

struct Load {
    run: Run,
    info: WorkerInfo,
    calls: u64,
    /// The object that its current call creates.
    creating: Option<Slot>,
    /// Whether the first success ends it.
    until_ok: bool,
    is_done: bool,
}

impl Generator for Load {
    fn next(&mut self, rng: &mut Rng) -> Step {
        if self.is_done {
            return Step::Done;
        }
        // How much a call draws depends on other workers, and must not change the later calls.
        let rng = &mut rng.fork();
        let (Definition { ops, keys, creation, .. }, info) = (&*self.run.definition, self.info);
        let State { objects, names, unique, fastest } = &mut *self.run.state();
        self.calls = keys.catch_up(self.calls, *fastest, info.workers);
        let key = rng.shared_in_burst(|rng| keys.draw(self.calls, info.workers, rng));
        let unique = unique.entry(info.worker).or_insert_with(|| Unique::new(info));
        let key = match creation {
            None => key,
            Some(creation) => match names.choose(key) {
                Choice::Use(key) => Some(key),
                Choice::Wait => return Step::Wait(IDLE_DELAY),
                Choice::Create(slot) => {
                    self.creating = Some(slot);
                    let arg = creation.value.draw(rng, unique, &EarlierCalls::default(), None);
                    let arg = arg.expect("a creation needs no earlier call");
                    return Step::Invoke(Call::new(creation.op.clone(), arg));
                }
            },
        };
        self.calls += 1;
        *fastest = self.calls.max(*fastest);
        let earlier = objects.entry(key.clone()).or_default();
        let mut weights: Vec<u64> = ops.iter().map(|op| op.weight).collect();
        let call = loop {
            // All operations may need a field that the result of the creation lacks.
            let Some(i) = weighted(&weights, rng) else { return Step::Wait(IDLE_DELAY) };
            match ops[i].value.draw(rng, unique, earlier, None) {
                Some(arg) => break Call { f: ops[i].name.clone().into(), key, arg },
                None => weights[i] = 0,
            }
        };
        self.run.keep(objects, &call, None);
        Step::Invoke(call)
    }

    fn allows_choice(&self) -> bool {
        self.creating.is_none()
    }

    fn accept_choice(&mut self, call: &Call) -> Result<(), String> {
        let Definition { ops, uncalled, .. } = &*self.run.definition;
        let called = ops.iter().filter(|op| op.creates.is_none()).map(|op| &op.name);
        let names = Vec::from_iter(called.chain(uncalled).map(String::as_str));
        if !names.contains(&&*call.f) {
            return Err(format!(
                "{}; [workload.ops] must list it, if only with weight = 0",
                no_such("operation", &call.f, &names)
            ));
        }
        self.run.keep(&mut self.run.state().objects, call, None);
        Ok(())
    }

    fn observe(&mut self, call: &Call, outcome: &Outcome) {
        let result = if let Outcome::Ok(result) = outcome { Some(result) } else { None };
        if let Some((slot, creation)) = self.creating.take().zip(self.run.definition.creation()) {
            let State { objects, names, .. } = &mut *self.run.state();
            let key = result.and_then(|result| creation.key(result));
            names.complete(slot, key);
            if key.is_some() {
                let call = Call { key: key.cloned(), ..call.clone() };
                objects.entry(key.cloned()).or_default();
                self.run.keep(objects, &call, None);
                self.run.keep(objects, &call, result);
            }
        } else if let Some(result) = result {
            self.run.keep(&mut self.run.state().objects, call, Some(result));
            self.is_done = self.until_ok;
        }
    }
}
