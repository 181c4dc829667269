//! [`MergedBugs`]: the new and the known bugs of all shards, each once.

use std::collections::BTreeMap;
use std::path::{Component, Path, PathBuf};

use anyhow::Context;
use danso_record::hunt::{KnownBug, NEW_TESTS};
use danso_reports::hunt::{FoundResult, HuntResult};
use danso_reports::suite::{Outcome, Test, Try};
use danso_runner::common::shell;
use danso_vocab::Verdict;
use danso_vocab::compact::CompactSort;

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

    /// Copies its new tests into the report in `out`, at their paths in the repository.
    fn copy_tests(&self, out: &Path, copies: &mut Vec<PathBuf>) -> std::io::Result<()> {
        for test in [&self.found]
            .into_iter()
            .chain(&self.found.related)
            .filter_map(|it| it.test.as_deref().map(Path::new))
        {
            let name = Path::new(test.file_name().unwrap_or_default());
            let is_inside =
                test.components().all(|it| matches!(it, Component::Normal(_) | Component::CurDir));
            let (from, to) = (
                self.folder.join(NEW_TESTS).join(name),
                out.join(NEW_TESTS).join(if is_inside { test } else { name }),
            );
            if from.is_file() && !from.is_symlink() && !copies.contains(&to) {
                std::fs::create_dir_all(to.parent().unwrap_or(out))?;
                std::fs::copy(from, &to)?;
                copies.push(to);
            }
        }
        Ok(())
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
    pub(super) fn add(&mut self, test: &Test, hunt: HuntResult, folder: &Path) -> bool {
        // The shards may have drawn different seeds.
        let mut test = Test {
            name: crate::suite::cases::stem(&test.name, test.seed).to_owned(),
            ..test.clone()
        };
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
            folder: folder.to_owned(),
        }));
        has_new
    }

    /// Adds a test for each bug. Returns the new test files, which it copies into `out`.
    ///
    /// # Errors
    /// If one cannot be copied.
    pub(super) fn conclude(
        mut self,
        tests: &mut Vec<Test>,
        out: &Path,
    ) -> anyhow::Result<Vec<PathBuf>> {
        self.new.compact_sort_by_key(|NewBug { found, .. }| {
            (found.cause.is_none(), found.test.is_none(), found.recurs.is_empty())
        });
        let (mut distinct, mut copies) = (Vec::<NewBug>::new(), Vec::new());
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
                None => {
                    bug.copy_tests(out, &mut copies).with_context(|| out.display().to_string())?;
                    distinct.push(bug);
                }
            }
        }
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
        Ok(copies)
    }
}
