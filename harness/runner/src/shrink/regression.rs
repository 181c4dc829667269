//! Writes a regression test: its plan, what it expects, and only the points that its runs reach.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use danso_record::anomaly::NO_RECOVERY;
use danso_record::{Judgement, Symptom};
use danso_vocab::plan::Promise;
use danso_vocab::{Plan, Value, Verdict};

use super::{sequence, test_file};
use crate::common::files::write_whole;
use crate::common::observer::Observer;
use crate::common::shell;
use crate::run::{child, stored};

/// What the runs of a test have shown.
#[derive(Clone, Debug, Default)]
pub struct Shown {
    /// Those of any run.
    pub symptoms: BTreeSet<Symptom>,
    /// The points that all have reached.
    reached: BTreeSet<String>,
}

impl Shown {
    /// That of one run.
    pub fn new(plan: &Plan, judgement: &Judgement) -> Shown {
        let symptoms: BTreeSet<_> = judgement.anomalies().map(Symptom::new).collect();
        Shown { symptoms, reached: danso_judge::expectation::reached_points(plan, judgement) }
    }

    /// That of a run folder.
    ///
    /// # Errors
    /// If its plan or its results cannot be read.
    pub fn read(run: &Path) -> anyhow::Result<Shown> {
        let (plan, judgement) = stored::judged(run)?;
        Ok(Shown::new(&plan, &judgement))
    }

    /// Adds another run.
    pub fn add(&mut self, other: Shown) {
        self.symptoms.extend(other.symptoms);
        if !self.reached.is_disjoint(&other.reached) {
            self.reached = &self.reached & &other.reached;
        }
    }
}

/// A regression test, apart from its plan.
pub struct RegressionTest<'a> {
    /// The names of its anomalies.
    pub wanted: &'a BTreeSet<String>,
    /// What its runs have shown.
    pub shown: &'a Shown,
    /// The test file that it extends.
    pub base: Option<&'a Path>,
    /// The lines of its first comment.
    pub heading: &'a [String],
}

impl RegressionTest<'_> {
    /// Writes it to `test`, or its plan if a test file cannot express it. Returns the file.
    ///
    /// # Errors
    /// If it cannot be written.
    pub fn write(
        &self,
        mut plan: Plan,
        test: &Path,
        observer: &dyn Observer,
    ) -> anyhow::Result<PathBuf> {
        expect(&mut plan, self.wanted, &self.shown.symptoms);
        let small = &sequence::without_points(plan, |point| !self.shown.reached.contains(&point));
        match test_file::write(small, self.base, test, self.heading) {
            Ok(text) => {
                write_whole(test, text.as_bytes())?;
                observer.message(&format!("test file   {}", test.display()));
                observer.message(&format!(
                    "run         {}",
                    shell::quote(["danso", "run", &test.to_string_lossy()])
                ));
                Ok(test.to_owned())
            }
            Err(why) => {
                let file = test.with_extension("json");
                child::write_plan(small, &file)?;
                observer.message(&format!("note: no test file: {why:#}"));
                let of_checks = small.inspection.dir.clone();
                let dir = small.target.options.get("dir").and_then(Value::str);
                if let Some(dir) = dir.or(of_checks.as_deref()) {
                    observer.message(&format!(
                        "note: its paths begin at {dir}: a test file in there could say it (--test)"
                    ));
                }
                observer.message(&format!("plan        {}", file.display()));
                observer.message(&format!(
                    "run         {}",
                    shell::quote(["danso", "run", &file.to_string_lossy()])
                ));
                Ok(file)
            }
        }
    }
}

/// The expected verdict of the test: for a planted bug that it is found, otherwise that it is
/// fixed.
fn expect(plan: &mut Plan, wanted: &BTreeSet<String>, symptoms: &BTreeSet<Symptom>) {
    let planted = plan.target.options.get("bug").is_some_and(|bug| *bug != Value::Nil);
    plan.expect.verdict = if planted { Verdict::Invalid } else { Verdict::Valid };
    plan.expect.anomalies = if planted { wanted.iter().cloned().collect() } else { Vec::new() };
    // The test promises what a hunt has assumed only if its anomaly needs that.
    let promise = if wanted.contains(NO_RECOVERY) { Promise::Test } else { Promise::None };
    plan.inspection.finding =
        if planted { Vec::new() } else { symptoms.iter().map(Symptom::to_string).collect() };
    if plan.rules.promise == Promise::Hunt {
        plan.rules.promise = promise;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::common::observer::Silent;
    use crate::plan::planner;
    use crate::plan::spec::Spec;

    #[test]
    fn only_the_points_that_every_run_reached_are_written() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("t.toml");
        let faults = [
            "at = '1s', point = 'write rare', label = 'a'",
            "after = 'a', when = 'finished', point = 'write log'",
        ];
        let faults = faults.map(|args| format!("[[fault]]\nkind = 'kill'\nargs = {{ {args} }}\n"));
        std::fs::write(&file, format!("target.kind = 'raft-kv'\n{}", faults.concat())).unwrap();
        let plan = planner::draw(&Spec::from_file(&file).unwrap(), 1).unwrap();
        let wanted = &["lost-write".to_owned()].into();
        let run = |points: &[&str]| Shown {
            symptoms: ["lost-write".into()].into(),
            reached: points.iter().map(ToString::to_string).collect(),
        };
        let mut shown = run(&["write rare", "write log"]);
        shown.add(run(&["write log"]));
        let written = RegressionTest { wanted, shown: &shown, base: None, heading: &[] }
            .write(plan, &file, &Silent)
            .unwrap();
        let text = std::fs::read_to_string(written).unwrap();
        assert!(
            text.contains("write log")
                && !text.contains("rare")
                && text.contains("finding = [\"lost-write\"]"),
            "{text}"
        );
    }
}
