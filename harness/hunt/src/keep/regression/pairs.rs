//! The test of an anomaly in a run of pairs.

use danso_judge::plan::pairs::{self, REGRESSION_TIMES};
use danso_runner::shrink::schedule::Recurrence;
use danso_vocab::scenario::Pair;

use super::reruns::UNTRIED;
use super::{CHAIN_CONFIRMATIONS, Effort, Regression};
use crate::keep::reproducer::Reproducer;

impl Regression {
    /// Writes the test of one of these pairs. There are several if the anomaly names no object.
    pub(super) fn test_of_pairs(
        &self,
        mut suspects: &[Pair],
        effort: &Effort<'_>,
    ) -> anyhow::Result<Reproducer> {
        let recurs = |part| {
            anyhow::Ok(
                self.recurs(&pairs::only(&self.plan, part, 2), effort)? == Recurrence::Recurs,
            )
        };
        while suspects.len() > 1 {
            suspects = match suspects.split_at(suspects.len() / 2) {
                (first, _) if recurs(first)? => first,
                (_, second) if recurs(second)? => second,
                _ => break,
            };
        }
        // With the model `serial`, the anomaly recurs several times within each run.
        let runs = if pairs::is_serial(&self.plan) { 1 } else { CHAIN_CONFIRMATIONS };
        let confirmed = |times| {
            let plan = pairs::only(&self.plan, suspects, times);
            anyhow::Ok((self.count(&plan, UNTRIED, runs, effort)?, plan))
        };
        let (rate, plan) = match confirmed(REGRESSION_TIMES)? {
            (rate, _) if rate.found < rate.of => confirmed(REGRESSION_TIMES * 10)?,
            reliable => reliable,
        };
        self.write(&plan, Some(rate), None, effort)
    }
}
