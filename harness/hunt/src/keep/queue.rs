//! [`TestQueue`]: the findings that wait for the work on their tests.

use std::collections::{BTreeMap, VecDeque};
use std::path::{Path, PathBuf};
use std::time::Duration;

use crate::keep::regression::Regression;

/// How many runs are made into a test of one finding, if the tests are not reliable.
const MAX_ATTEMPTS: u32 = 3;

/// See the [module](self).
#[derive(Default)]
pub(crate) struct TestQueue {
    /// One for each finding, in their order.
    tests: Vec<TestState>,
    queue: VecDeque<(usize, Regression)>,
    /// The folders of the runs that have shown other anomalies meanwhile, by their numbers.
    pub(crate) side_runs: BTreeMap<u32, PathBuf>,
}

struct TestState {
    /// Where it is to be written.
    file: PathBuf,
    /// What was written last: that file, a plan beside it, or a test from before this hunt.
    written: Option<PathBuf>,
    attempts: u32,
    /// Whether it is reliable, or work on it is queued or running.
    is_settled: bool,
}

impl TestQueue {
    /// Reserves the file of the next finding. Returns its index.
    pub(crate) fn add(&mut self, file: PathBuf) -> usize {
        self.tests.push(TestState { file, written: None, attempts: 0, is_settled: false });
        self.tests.len() - 1
    }

    /// The files of all tests, which may not exist yet.
    pub(crate) fn files(&self) -> Vec<&Path> {
        self.tests.iter().map(|test| &*test.file).collect()
    }

    pub(crate) fn file(&self, finding: usize) -> &Path {
        &self.tests[finding].file
    }

    pub(crate) fn written(&self, finding: usize) -> Option<&Path> {
        self.tests[finding].written.as_deref()
    }

    /// Queues the work on the test of a finding, unless it needs none.
    pub(crate) fn request(&mut self, finding: usize, regression: Regression) {
        let test = &mut self.tests[finding];
        if !test.is_settled && test.attempts < MAX_ATTEMPTS {
            test.attempts += 1;
            test.is_settled = true;
            self.queue.push_back((finding, regression));
        }
    }

    /// The number of findings that wait for their test.
    pub(crate) fn waiting(&self) -> usize {
        self.queue.len()
    }

    /// The time of the longest run of a finding that waits for its test.
    pub(crate) fn longest_run(&self) -> Option<Duration> {
        self.queue.iter().map(|(_, regression)| regression.run_time).max()
    }

    /// The next one; `first` has priority.
    pub(crate) fn next(&mut self, first: Option<usize>) -> Option<(usize, Regression)> {
        let position = self.queue.iter().position(|(finding, _)| Some(*finding) == first);
        self.queue.remove(position.unwrap_or(0))
    }

    /// The work on a test has ended.
    pub(crate) fn end(&mut self, finding: usize, written: Option<PathBuf>, is_reliable: bool) {
        let test = &mut self.tests[finding];
        test.written = written;
        test.is_settled = is_reliable;
    }
}
