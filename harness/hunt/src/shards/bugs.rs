//! [`MergedBugs`]: the new and the known bugs of all shards, each once.

use std::collections::BTreeMap;
use std::path::PathBuf;

use danso_record::hunt::KnownBug;
use danso_reports::hunt::{FoundResult, HuntResult};
use danso_reports::suite::{Outcome, Test, Try, without_seed};
use danso_runner::common::shell;
use danso_vocab::Verdict;

/// The stored results of a hunt.
pub struct ShardHunt {
    /// Its hunt.json.
    pub results: HuntResult,
    /// Where that is.
    pub folder: PathBuf,
}

/// A test that a hunt has written.
pub struct NewTest {
    /// Its path where the hunt ran.
    pub file: PathBuf,
    /// The folder of that hunt, which has a copy.
    pub hunt_folder: PathBuf,
}

/// See the [module](self).
#[derive(Default)]
pub(super) struct MergedBugs {
    new: Vec<NewBug>,
    /// By the names of its hunt and its file.
    known: BTreeMap<(String, String), (KnownBug, Test)>,
}

/// A bug, with its hunt and the folder of that.
struct NewBug {
    found: FoundResult,
    hunt: Test,
    folder: PathBuf,
}

impl NewBug {
    /// As within a hunt, an anomaly without a cause counts for any bug that has it.
    fn includes(&self, other: &NewBug) -> bool {
        let mut are_known =
            other.found.anomalies.iter().map(|it| self.found.anomalies.contains(it));
        self.hunt.name == other.hunt.name
            && match other.found.cause {
                None => are_known.all(|it| it),
                _ => other.found.cause == self.found.cause && are_known.any(|it| it),
            }
    }

    fn tests(&self) -> impl Iterator<Item = NewTest> {
        let findings = [&self.found].into_iter().chain(&self.found.related);
        let files = findings.filter_map(|found| found.test.as_ref());
        files.map(|file| NewTest { file: file.into(), hunt_folder: self.folder.clone() })
    }

    fn into_test(self) -> Test {
        let FoundResult { anomalies, reason, cause, explanation, folder, reproduce, .. } =
            self.found;
        let cause = cause.map(|it| format!(" ({it})")).unwrap_or_default();
        let name = format!("{}: new: {}{cause}", self.hunt.name, anomalies.join(", "));
        let folder = self
            .hunt
            .decisive()
            .and_then(|it| Some(format!("{}/{}", it.folder.as_ref()?, folder?)));
        let tried = Try {
            explanation,
            outcome: self.hunt.outcome,
            reason: reason.clone(),
            verdict: Some(Verdict::Invalid),
            anomalies,
            took: self.hunt.took(),
            folder,
        };
        Test { name, reason, reproduce, tries: vec![tried], ..self.hunt }
    }
}

impl MergedBugs {
    /// Adds the hunt of a test. Returns whether its bugs take the place of that test.
    pub(super) fn add(&mut self, test: &Test, hunt: ShardHunt) -> bool {
        let ShardHunt { results: hunt, folder } = hunt;
        // The shards may have drawn different seeds.
        let mut test =
            Test { name: without_seed(&test.name, test.seed).to_owned(), ..test.clone() };
        for bug in hunt.known {
            let (known, _) = self
                .known
                .entry((test.name.clone(), bug.test.clone()))
                .or_insert((bug.clone(), test.clone()));
            known.times = known.times.max(bug.times);
        }
        // A hunt that did not finish has still found its anomalies.
        if hunt.verdict == Verdict::Invalid.word() && test.expected == Verdict::Valid.word() {
            test.tries = Vec::from_iter(
                test.decisive().cloned().map(|it| Try { outcome: Outcome::Failed, ..it }),
            );
            test.outcome = Outcome::Failed;
        }
        let has_new = test.outcome != Outcome::Passed && !hunt.found.is_empty();
        self.new.extend(hunt.found.into_iter().filter(|_| has_new).map(|found| NewBug {
            found,
            hunt: test.clone(),
            folder: folder.clone(),
        }));
        has_new
    }

    /// Adds a test for each bug. Returns the new test files.
    pub(super) fn conclude(mut self, tests: &mut Vec<Test>) -> Vec<NewTest> {
        self.new.sort_by_key(|NewBug { found, .. }| {
            (found.cause.is_none(), found.test.is_none(), found.recurs.is_empty())
        });
        let mut distinct = Vec::<NewBug>::new();
        for bug in self.new {
            match distinct.iter_mut().find(|it| it.includes(&bug)) {
                Some(same) => {
                    if bug.hunt.outcome == Outcome::Failed {
                        same.hunt.outcome = Outcome::Failed;
                    }
                    let mut names = bug.found.anomalies;
                    names.retain(|it| !same.found.anomalies.contains(it));
                    same.found.anomalies.extend(names);
                }
                None => distinct.push(bug),
            }
        }
        let new_tests = distinct.iter().flat_map(NewBug::tests).collect();
        tests.extend(distinct.into_iter().map(NewBug::into_test));
        tests.extend(self.known.into_values().map(|(bug, hunt)| Test {
            name: format!("{}: {}: {}", hunt.name, bug.status(), bug.test),
            reproduce: shell::quote(["danso", "run", &bug.test]),
            expected: Verdict::Invalid.to_string(),
            // It is neither a failure, nor has it shown that anything works.
            outcome: Outcome::Skipped,
            reason: if bug.times > 0 { bug.described() } else { bug.reason },
            tries: Vec::new(),
            ..hunt
        }));
        new_tests
    }
}
