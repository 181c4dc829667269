//! The workload `saga`: the user's own saga, as the table `[saga]` defines it.
//!
//! **Load.** Every operation is a `start`, whose key is the id of a new saga. If the server chooses
//! the id, it has no key.
//!
//! **Closing.** See `closing`: it waits until the sagas have ended, and reads their effects. It
//! needs the sagas that the load has started, and a clock, so the generators of a run come from one
//! [`SagaRun`].

mod closing;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use danso_checkers::saga::SagaTable;
use danso_config::ConfigError;
use danso_vocab::{
    Call, Generator, OpSpec, Outcome, ParamError, ParamSpec, Params, Rng, Step, Value, WorkerInfo,
    Workload,
};

use self::closing::{Closing, Load};
use crate::custom::{ValueGenerator, ValueSpec};
use crate::end_of_run::{self, EndOfRun};

/// The name of the workload.
pub const NAME: &str = "saga";
/// The parameter that is given if the server chooses the ids of sagas.
pub const ID: &str = "id";
/// The parameter that says whether the client has the operation `outcome`.
pub const ASK_OUTCOME: &str = "ask-outcome";
/// The parameter that says whether the timestamps of all services come from one clock.
pub const SHARED_CLOCK: &str = "shared-clock";
/// The parameter that says whether the services also have effects that the run did not cause.
pub const SHARED_DATA: &str = "shared-data";
/// The parameter with `expect.deadline`.
pub const DEADLINE: &str = "run deadline";
/// The parameter that says who promises that sagas end by that deadline: `none`, `hunt` or `test`.
#[doc(hidden)]
pub const PROMISE: &str = "run promise";

/// The operation that begins a saga.
#[doc(hidden)]
pub const START: OpSpec = OpSpec {
    f: "start",
    about: "key: the id of a new saga -> its outcome, or anything else if it continues",
    reads: false,
};
/// The operation that asks how a saga ended.
pub const OUTCOME: OpSpec = OpSpec {
    f: "outcome",
    about: "key: the id of a saga -> its outcome, or nil if it is not known",
    reads: true,
};
const EFFECTS: OpSpec = OpSpec {
    f: "effects",
    about: "{service} -> [row …]: all steps that it performed",
    reads: true,
};
const STATE: OpSpec =
    OpSpec { f: "state", about: "{service} -> the amounts that it holds", reads: true };

const fn key(name: &'static str, about: &'static str) -> ParamSpec {
    ParamSpec { name, about, default: || Value::Nil }
}

/// The keys of `[saga]`.
pub const PARAMS: &[ParamSpec] = &[
    key("steps", "the steps and their compensations"),
    key("start", "the argument of start"),
    key(ID, "the field of the result of start with the id that the server chose"),
    key("outcomes", "the meaning of the results of start and outcome"),
    key("effect", "the fields of a row of effects"),
    crate::optional::ROWS,
    key("conserved", "the quantities that the steps move"),
    key("recovery", "how long a saga may stay open after all faults have healed"),
    key("max-skew", "how far the clocks of the services may differ"),
    key("export", "whether files have whole sagas, or a window of time"),
    key(ASK_OUTCOME, "whether the client has the operation outcome"),
];

pub(crate) fn end_of_run(_: &Params) -> EndOfRun {
    EndOfRun {
        closing: end_of_run::Closing::Watches,
        forbids_duplicates: true,
        ..EndOfRun::default()
    }
}

const fn with_ops(ops: &'static [OpSpec]) -> Workload {
    Workload {
        name: NAME,
        about: "missing, repeated and misplaced compensations, lost and stuck sagas: your own saga",
        ops,
        params: PARAMS,
        generator: |params, info| Ok(SagaRun::unconnected(params)?.load(info)),
        closing: |params, info| Ok(SagaRun::unconnected(params)?.closing(info)),
        checkers: |params| {
            // The parameters were validated when the workload was looked up.
            SagaTable::parse(params.all()).map(SagaTable::checker).into_iter().collect()
        },
    }
}

static WORKLOADS: [Workload; 4] = [
    with_ops(&[START, EFFECTS]),
    with_ops(&[START, EFFECTS, STATE]),
    with_ops(&[START, OUTCOME, EFFECTS]),
    with_ops(&[START, OUTCOME, EFFECTS, STATE]),
];

/// The workload with the operations that this `[saga]` needs.
///
/// # Errors
/// If the table is invalid.
pub fn workload(params: &BTreeMap<String, Value>) -> Result<&'static Workload, ConfigError> {
    let settings = Settings::parse(params)?;
    let reads_state = !settings.table.state_services().is_empty();
    Ok(&WORKLOADS[2 * usize::from(settings.asks_outcome) + usize::from(reads_state)])
}

/// The calls that read the effects and the states of the services.
///
/// # Errors
/// If the table is invalid.
pub fn service_reads(params: &BTreeMap<String, Value>) -> Result<Vec<Call>, ConfigError> {
    let settings = Settings::parse(params)?;
    Ok([settings.effects(), settings.states()].concat())
}

/// The table `[saga]`.
struct Settings {
    table: SagaTable,
    start: Option<ValueSpec>,
    asks_outcome: bool,
}

impl Settings {
    fn parse(params: &BTreeMap<String, Value>) -> Result<Settings, ConfigError> {
        let table = SagaTable::parse(params)?;
        let start = table.start().map(|spec| ValueSpec::parse(spec, "start")).transpose();
        let start = start.map_err(|error| error.at("start"))?;
        Ok(Settings { start, asks_outcome: table.asks_outcome(), table })
    }

    fn effects(&self) -> Vec<Call> {
        self.table.services().into_iter().map(|service| read(EFFECTS, service)).collect()
    }

    fn states(&self) -> Vec<Call> {
        self.table.state_services().into_iter().map(|service| read(STATE, service)).collect()
    }
}

fn read(op: OpSpec, service: Option<&str>) -> Call {
    let arg = service.map(|service| Value::from_entries([("service", service.into())]));
    Call::new(op.f, arg.unwrap_or_default())
}

/// What the closing phase needs from outside.
pub trait Environment: Send + Sync {
    /// The time since any fixed moment.
    fn now(&self) -> Duration;

    /// Receives what the closing phase waits for, in words.
    fn waiting(&self, reason: String);

    /// The last round of reads begins no earlier than this after the first, to find repeated effects.
    fn watch_time(&self) -> Duration {
        Duration::ZERO
    }
}

/// The environment of generators that only validate their parameters.
struct Unconnected;

impl Environment for Unconnected {
    fn now(&self) -> Duration {
        Duration::ZERO
    }

    fn waiting(&self, _: String) {}
}

/// The generators of one run.
#[derive(Clone)]
pub struct SagaRun(Arc<Shared>);

struct Shared {
    settings: Settings,
    environment: Box<dyn Environment>,
    phase: Mutex<Phase>,
}

enum Phase {
    /// The engine may ask for a closing generator before the load. It has nothing to read.
    Unstarted,
    Load(Load),
    Closing(Box<Closing>),
}

impl SagaRun {
    /// A run that has not started a saga yet.
    ///
    /// # Errors
    /// If the table is invalid.
    pub fn new(params: &Params, environment: Box<dyn Environment>) -> Result<SagaRun, ParamError> {
        let settings = Settings::parse(params.all()).map_err(|error| {
            let name = error.at.first().map_or("steps", String::as_str);
            params.bad(name, &format!("valid ({})", error.why))
        })?;
        Ok(SagaRun(Arc::new(Shared { settings, environment, phase: Mutex::new(Phase::Unstarted) })))
    }

    fn unconnected(params: &Params) -> Result<SagaRun, ParamError> {
        SagaRun::new(params, Box::new(Unconnected))
    }

    /// How long a saga may stay open after all faults have healed.
    pub fn recovery(&self) -> Duration {
        self.0.settings.table.recovery()
    }

    /// The generator of a worker during the load.
    pub fn load(&self, info: WorkerInfo) -> Box<dyn Generator> {
        let mut phase = self.phase();
        if matches!(*phase, Phase::Unstarted) {
            *phase = Phase::Load(Load::default());
        }
        let values = self.0.settings.start.clone().map(|spec| ValueGenerator::new(spec, info));
        Box::new(Starter { run: self.clone(), worker: info.worker, started: 0, values })
    }

    /// The generator of a worker after all faults have healed.
    pub fn closing(&self, info: WorkerInfo) -> Box<dyn Generator> {
        let mut phase = self.phase();
        if let Phase::Load(load) = &mut *phase {
            let closing = Closing::new(std::mem::take(load), info.workers, &self.0);
            *phase = Phase::Closing(Box::new(closing));
        }
        Box::new(Closer { run: self.clone(), worker: info.worker as usize })
    }

    fn phase(&self) -> MutexGuard<'_, Phase> {
        self.0.phase.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The calls of a worker during the load.
struct Starter {
    run: SagaRun,
    worker: u32,
    started: u64,
    values: Option<ValueGenerator>,
}

impl Generator for Starter {
    fn next(&mut self, rng: &mut Rng) -> Step {
        self.started += 1;
        let arg = self.values.as_mut().map(|values| values.draw(rng)).unwrap_or_default();
        if self.run.0.settings.table.has_server_ids() {
            return Step::Invoke(Call::new(START.f, arg));
        }
        Step::Invoke(Call::new(START.f, arg).on(format!("s{}-{}", self.worker, self.started)))
    }

    fn observe(&mut self, call: &Call, outcome: &Outcome) {
        let (mut phase, settings) = (self.run.phase(), &self.run.0.settings);
        if let Phase::Closing(closing) = &mut *phase {
            *phase = Phase::Load(closing.resume_load());
        }
        let Phase::Load(Load { sagas, has_unnamed, .. }) = &mut *phase else { return };
        let named = match (&call.key, outcome) {
            (Some(key), _) => Some((key.clone(), outcome.clone())),
            (None, Outcome::Ok(result)) => {
                settings.table.split_start(result).map(|(key, rest)| (key, Outcome::Ok(rest)))
            }
            (None, _) => None,
        };
        *has_unnamed |= named.is_none();
        if let Some((key, outcome)) = named {
            let id = closing::id(&key);
            sagas.insert(id, closing::Saga::new(key, self.worker as usize, &outcome, settings));
        }
    }
}

/// The calls of a worker in the closing phase.
struct Closer {
    run: SagaRun,
    worker: usize,
}

impl Generator for Closer {
    fn next(&mut self, _: &mut Rng) -> Step {
        match &mut *self.run.phase() {
            Phase::Closing(closing) => closing.next(self.worker, &self.run.0),
            Phase::Unstarted | Phase::Load(..) => Step::Done,
        }
    }

    fn observe(&mut self, call: &Call, outcome: &Outcome) {
        if let Phase::Closing(closing) = &mut *self.run.phase() {
            closing.observe(self.worker, call, outcome, &self.run.0);
        }
    }
}
