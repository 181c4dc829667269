//! [`Liveness`]: the result of replaying a run through the monitor of recovery.

use danso_liveness::{Failure, Monitor, Subject};
use danso_vocab::plan::Observation;
use danso_vocab::{History, Plan};

/// What the monitor concludes from the history of a run.
pub(crate) struct Liveness {
    pub(crate) monitor: Monitor,
    pub(crate) failures: Vec<Failure>,
    pub(crate) uncalled: Vec<Subject>,
}

impl Liveness {
    /// `None` for pairs, which have no faults, and for a run that has not recorded all its requests.
    pub(crate) fn new(history: &History, plan: &Plan) -> Option<Liveness> {
        let is_recorded = plan.observations.contains(&Observation::Obligations);
        if !is_recorded || crate::plan::pairs::list(plan).is_some() {
            return None;
        }
        let monitor = Monitor::replay(history, crate::plan::obligations(plan));
        Some(Liveness { failures: monitor.failures(), uncalled: monitor.uncalled(), monitor })
    }
}
