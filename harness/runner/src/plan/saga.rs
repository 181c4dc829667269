//! The generators of a `[saga]`, with a clock for its closing phase.

use std::sync::Arc;
use std::time::{Duration, Instant};

use danso_checkers::saga::SagaTable;
use danso_engine::record::progress::Monitor;
use danso_engine::run::{Generators, Identify};
use danso_vocab::{Params, Plan};
use danso_workloads::saga::{Environment, NAME, START, SagaRun};

/// The generators of the load and of the closing phase of one run. The parameters are valid.
pub fn generators(
    params: &Params,
    monitor: Arc<Monitor>,
    watch_time: Duration,
) -> (Generators, Generators) {
    let environment = Box::new(RunEnvironment { since: Instant::now(), monitor, watch_time });
    let load = SagaRun::new(params, environment).expect("settings were tried when planning");
    let closing = load.clone();
    (Box::new(move |info| load.load(info)), Box::new(move |info| closing.closing(info)))
}

/// Finds the id of the saga that a call starts; `None` if the plan has no `[saga]`.
pub(crate) fn identify(plan: &Plan) -> Option<Identify> {
    let is_saga = plan.workload.name == NAME;
    let table = SagaTable::parse(&plan.workload.params).ok().filter(|_| is_saga)?;
    Some(Arc::new(move |call, result| match result {
        _ if call.f != START.f => None,
        None => call.key.clone(),
        Some(result) => table.split_start(result).map(|(id, _)| id),
    }))
}

struct RunEnvironment {
    since: Instant,
    monitor: Arc<Monitor>,
    watch_time: Duration,
}

impl Environment for RunEnvironment {
    fn watch_time(&self) -> Duration {
        self.watch_time
    }

    fn now(&self) -> Duration {
        self.since.elapsed()
    }

    fn waiting(&self, reason: String) {
        self.monitor.set_detail(Some(reason));
    }
}
