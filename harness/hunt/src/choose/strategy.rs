//! [`Strategy`]: a source of runs. None knows another one, or its share of the time.

pub(crate) mod calls;
pub(crate) mod dependencies;
pub(crate) mod each_fault;
pub(crate) mod pairs;
pub(crate) mod points;
pub(crate) mod random;
pub(crate) mod replicas;
pub(crate) mod slow_restarts;

use std::collections::BTreeSet;
use std::time::Duration;

use danso_record::hunt::Hunt;
use danso_vocab::scenario::PairReport;
use danso_vocab::{Plan, Rng};

use crate::choose::scheduler::Gain;
use crate::experiment::run_kind::RunKind;
use crate::experiment::{Observation, Purpose};
use crate::keep::corpus::Corpus;
use crate::keep::focus::PointSet;
use crate::system::HuntedSystem;

/// See the [module](self).
pub(crate) trait Strategy {
    /// What another run of this kind would gain after so many; `None` if it has none of that kind.
    fn gain(
        &self,
        kind: RunKind,
        runs: usize,
        system: &HuntedSystem,
        corpus: &Corpus,
    ) -> Option<Gain>;

    /// The next run of a kind; `None` if it has none now.
    ///
    /// # Errors
    /// If no plan can be drawn.
    fn propose(&mut self, request: &mut Request<'_>) -> anyhow::Result<Option<(Plan, Purpose)>>;

    /// Adds what a run of any strategy showed.
    ///
    /// # Errors
    /// If its plan is invalid.
    fn learn(&mut self, _: &EndedRun<'_>, _: &HuntedSystem, _: &mut Corpus) -> anyhow::Result<()> {
        Ok(())
    }

    /// Adds what it has tried to the results.
    fn report(&self, _: &HuntedSystem, _: &Corpus, _: &mut Hunt) {}
}

/// The run that a strategy is asked for.
pub(crate) struct Request<'a> {
    pub(crate) kind: RunKind,
    /// The number of earlier runs of that kind.
    pub(crate) runs: usize,
    /// The time for its load. A strategy may need more.
    pub(crate) time: Duration,
    /// Only for the strategies at points and calls.
    pub(crate) points: PointSet,
    pub(crate) system: &'a HuntedSystem,
    pub(crate) corpus: &'a mut Corpus,
    pub(crate) rng: Rng,
}

/// A run that is over. One that failed has observed nothing.
#[derive(Clone, Copy)]
pub(crate) struct EndedRun<'a> {
    pub(crate) plan: &'a Plan,
    pub(crate) purpose: &'a Purpose,
    pub(crate) took: Duration,
    pub(crate) is_valid: bool,
    pub(crate) observed: &'a Observation,
    pub(crate) pairs: &'a [PairReport],
    /// The names of its anomalies.
    pub(crate) anomalies: &'a BTreeSet<String>,
    /// The kinds of the faults that took effect, as the test names them.
    pub(crate) faults: &'a [String],
}

impl EndedRun<'_> {
    /// Whether it says anything new about points and calls under load.
    fn has_new_load(&self) -> bool {
        self.purpose.outage.is_none() && !self.purpose.has_pairs() && !self.purpose.is_repetition
    }
}

/// A run without experiments at points.
fn plain(plan: Plan) -> (Plan, Purpose) {
    (plan, Purpose::default())
}
