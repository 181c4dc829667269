//! [`SideAnomalies`]: what a run shows besides the anomaly for which it was made. Such a run shrinks or
//! confirms a test, or confirms the cause of a known bug.
//!
//! These anomalies count like those of the search, unless a finding has them already. But a correct
//! system may miss a shortened deadline, so what such a deadline can cause does not count.

use std::collections::BTreeSet;
use std::rc::Rc;

use danso_record::Symptom;
use danso_runner::shrink::deadline::{Deadline, certain_anomalies};

use super::runs::JudgedRun;
use crate::keep::symptoms;

/// See the [module](self).
pub(super) struct SideAnomalies {
    pub(super) run: Rc<JudgedRun>,
    /// The identities of those that count.
    pub(super) anomalies: BTreeSet<Symptom>,
    /// The finding whose test the run was for.
    pub(super) finding: Option<usize>,
    /// Whether the results refer to the run anyway.
    pub(super) is_in_results: bool,
}

impl SideAnomalies {
    /// Those of a run for the test of a finding, and the ones that its deadline may have caused.
    pub(super) fn of_test(
        finding: usize,
        run: Rc<JudgedRun>,
        deadline: Deadline,
    ) -> (SideAnomalies, BTreeSet<Symptom>) {
        let anomalies: BTreeSet<_> =
            certain_anomalies(&run.judgement, deadline).map(Symptom::exact).collect();
        let doubtful = &symptoms::identities(&run.judgement) - &anomalies;
        (SideAnomalies { run, anomalies, finding: Some(finding), is_in_results: false }, doubtful)
    }
}
