//! The generators of a `[saga]`, with a clock for its closing phase.

use std::sync::Arc;
use std::time::{Duration, Instant};

use danso_engine::record::progress::Monitor;
use danso_engine::run::Generators;
use danso_vocab::Params;
use danso_workloads::saga::{Environment, SagaRun};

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
