//! [`Selection`]: the tests of a suite that this command runs. The others are not planned, since
//! planning may log in to hosts.

use std::collections::BTreeSet;

use danso_record::shard::Shard;
use danso_runner::common::error::usage;
use danso_runner::plan::folder::SkippedPath;
use danso_runner::plan::is_plan_file;
use danso_runner::plan::options::TestOptions;
use danso_runner::plan::spec::{Spec, definition};
use danso_vocab::Verdict;

use super::SuiteOptions;
use super::cases::TestCase;

/// See the [module](self).
pub(super) struct Selection<'a> {
    pub(super) options: &'a SuiteOptions,
    /// The number of all tests so far, and of those that the shards divide among them.
    pub(super) offered: usize,
    divided: u64,
    /// The tests of all shards.
    definitions: Vec<String>,
    /// The seed, if it was given.
    seed: Option<u64>,
    /// The tests of known bugs.
    known: BTreeSet<String>,
    /// The path and the options of each test that is hunted, without its seed.
    hunted: BTreeSet<String>,
    /// The tests that `--hunt` leaves out.
    pub(super) skipped: Vec<SkippedPath>,
}

impl Selection<'_> {
    pub(super) fn new(options: &SuiteOptions, seed: Option<u64>) -> Selection<'_> {
        Selection {
            options,
            offered: 0,
            divided: 0,
            definitions: Vec::new(),
            seed,
            known: BTreeSet::new(),
            hunted: BTreeSet::new(),
            skipped: Vec::new(),
        }
    }

    /// Whether the next test is to run. `spec` is missing if it is a plan, or has a mistake. A hunt runs in every shard.
    pub(super) fn admits(
        &mut self,
        name: &str,
        args: &TestOptions,
        spec: Option<&Spec>,
        is_hunt: bool,
    ) -> bool {
        self.offered += 1;
        let (has_finding, verdict) =
            spec.map_or((false, Verdict::Valid), |it| (!it.finding().is_empty(), it.verdict));
        if has_finding && verdict == Verdict::Invalid && !is_hunt {
            self.known.insert(args.test.clone());
        }
        let SuiteOptions { filter, hunt, shard, .. } = self.options;
        if filter.as_ref().is_some_and(|text| !name.contains(text)) {
            return false;
        }
        let is_new =
            self.hunted.insert(format!("{:?}", TestOptions { seed: None, ..args.clone() }));
        let needless = if has_finding {
            Some("a regression test is not hunted")
        } else if is_plan_file(&args.test) {
            Some("a plan is not hunted")
        } else if verdict != Verdict::Valid {
            Some("a test that does not expect `valid` is not hunted")
        } else if !is_new {
            Some("it is hunted with another seed")
        } else {
            None
        };
        if hunt.is_some()
            && !is_hunt
            && let Some(reason) = needless
        {
            self.skipped.push(SkippedPath { path: name.to_owned(), reason: reason.to_owned() });
            return false;
        }
        self.definitions.push(definition(args));
        if is_hunt || hunt.is_some() {
            return true;
        }
        self.divided += 1;
        shard.is_none_or(|shard| shard.has(self.divided - 1))
    }

    /// Completes the hunts among the selected tests. Returns the shard with its fingerprint.
    ///
    /// # Errors
    /// If no shard has a test.
    pub(super) fn finish(mut self, cases: &mut [TestCase]) -> anyhow::Result<Option<Shard>> {
        let SuiteOptions { filter, hunt, shard, jobs, .. } = self.options;
        let all = self.offered;
        match filter {
            _ if !self.definitions.is_empty() => {}
            Some(text) => {
                return Err(usage(format!(
                    "--filter {text}: none of {all} tests has this in its name; --list shows them"
                )));
            }
            None => {
                return Err(usage(
                    "--hunt: these are all regression tests, or do not expect `valid`: add the test that they extend",
                ));
            }
        }
        let is_open = |case: &TestCase| case.hunt.is_none() && case.skipped.is_none();
        let rounds = cases.iter().filter(|it| is_open(it)).count().div_ceil(*jobs);
        for case in cases {
            if let Some(time) = hunt.filter(|_| is_open(case)) {
                case.load = time / rounds as u32;
                (case.hunt, case.faults) = (Some(case.load), "hunt".to_owned());
            }
            if case.hunt.is_some() {
                case.known.extend(self.known.iter().cloned());
                case.corpus = case.corpus.take().or(self.options.corpus.clone());
                case.shard = *shard;
            }
        }
        self.definitions.push(format!(
            "{:?} {}",
            self.seed.filter(|_| self.divided > 0),
            self.divided
        ));
        Ok(shard.map(|shard| shard.of(&self.definitions)))
    }
}
