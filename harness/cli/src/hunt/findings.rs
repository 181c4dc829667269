//! [`Findings`]: the distinct anomalies of a hunt, and the queue of those that need a test.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::path::{Path, PathBuf};

use danso_vocab::Plan;

use super::finding::name_of;
use super::regression::Regression;

/// How many runs are made into a test of one anomaly, if the tests are not reliable.
const MAX_ATTEMPTS: u32 = 3;

/// The state of each entry of `Hunt::found`.
#[derive(Default)]
pub(super) struct Findings {
    /// The index of each anomaly, by its identity and by whether the cluster has a single node: such
    /// a node runs other code.
    known: BTreeMap<(String, bool), usize>,
    tests: Vec<TestState>,
    queue: VecDeque<(usize, Regression)>,
}

struct TestState {
    file: PathBuf,
    attempts: u32,
    /// Whether it is reliable, or work on it is queued or running.
    is_settled: bool,
}

impl Findings {
    /// The indices of the known anomalies of a run, and the identities of its new ones.
    pub(super) fn recognize(
        &self,
        identities: BTreeSet<String>,
        plan: &Plan,
    ) -> (BTreeSet<usize>, Vec<String>) {
        let (mut known, mut new) = (BTreeSet::new(), Vec::new());
        for identity in identities {
            match self.known.get(&(identity.clone(), plan.target.nodes() == 1)) {
                Some(i) => drop(known.insert(*i)),
                None => new.push(identity),
            }
        }
        (known, new)
    }

    /// Adds new anomalies of a run, whose test is to be `file`. Returns their index.
    pub(super) fn add(&mut self, identities: &[String], plan: &Plan, file: PathBuf) -> usize {
        let (i, is_single) = (self.tests.len(), plan.target.nodes() == 1);
        self.known.extend(identities.iter().map(|identity| ((identity.clone(), is_single), i)));
        self.tests.push(TestState { file, attempts: 0, is_settled: false });
        i
    }

    /// The files of all tests, which may not exist yet.
    pub(super) fn files(&self) -> Vec<&Path> {
        self.tests.iter().map(|test| &*test.file).collect()
    }

    /// Queues the work on the test of an anomaly, unless it needs none.
    pub(super) fn request(&mut self, i: usize, regression: impl FnOnce(PathBuf) -> Regression) {
        let test = &mut self.tests[i];
        if !test.is_settled && test.attempts < MAX_ATTEMPTS {
            (test.attempts, test.is_settled) = (test.attempts + 1, true);
            self.queue.push_back((i, regression(test.file.clone())));
        }
    }

    /// The number of anomalies that wait for their test.
    pub(super) fn waiting(&self) -> usize {
        self.queue.len()
    }

    /// The next one; `first` has priority.
    pub(super) fn next(&mut self, first: Option<usize>) -> Option<(usize, Regression)> {
        let at = self.queue.iter().position(|(i, _)| Some(*i) == first);
        self.queue.remove(at.unwrap_or(0))
    }

    /// The work on a test has ended. The anomalies that it does not show count as new again.
    pub(super) fn ended(&mut self, i: usize, is_reliable: bool, unshown: &BTreeSet<String>) {
        if is_reliable {
            self.known
                .retain(|(identity, _), own| *own != i || !unshown.contains(name_of(identity)));
        }
        self.tests[i].is_settled = is_reliable;
    }
}
