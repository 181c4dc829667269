//! Keeps the test that an earlier hunt has written of the same bug, if it still shows it.

use std::collections::BTreeSet;

use danso_record::Symptom;
use danso_runner::run::stored;
use danso_runner::shrink::schedule::Recurrence;

use super::{Effort, Regression, read};
use crate::keep::recorded::{BugCause, RecordedBug};
use crate::keep::reproducer::Reproducer;

impl Regression {
    pub(super) fn earlier_or_new(&self, effort: &Effort<'_>) -> anyhow::Result<Reproducer> {
        let proven = self
            .suspects
            .first()
            .filter(|it| it.has_evidence)
            .and_then(|it| it.experiment.as_ref());
        let cause = proven
            .map_or_else(|| BugCause::of(&self.plan), |it| BugCause::Point(it.site.point.clone()));
        if matches!(cause, BugCause::Point(_) | BugCause::Pair(_))
            && let Some(earlier) = self.earlier(&cause, effort)?
        {
            return Ok(earlier);
        }
        let new = self.new_test(effort)?;
        let Some(file) = new.file.as_ref().filter(|_| !effort.recorded.is_empty()) else {
            return Ok(new);
        };
        let Some(earlier) = self.earlier(&BugCause::of(&read(file)?), effort)? else {
            return Ok(new);
        };
        std::fs::remove_file(file)?;
        Ok(Reproducer { cause: new.cause, rate: new.rate, ..earlier })
    }

    fn earlier(&self, cause: &BugCause, effort: &Effort<'_>) -> anyhow::Result<Option<Reproducer>> {
        let Some(run) = self.run.as_ref().filter(|_| !effort.recorded.is_empty()) else {
            return Ok(None);
        };
        let (_, judgement) = stored::judged(run)?;
        let own = judgement.anomalies().filter(|anomaly| self.anomalies.includes(anomaly));
        let symptoms: BTreeSet<_> = own.map(Symptom::new).collect();
        let is_vague = |it: &BugCause| matches!(it, BugCause::Faults(_) | BugCause::Undetermined);
        let is_same = |bug: &&RecordedBug| {
            // The test of a known bug that failed to explain the anomaly is that of another bug.
            let is_alike = is_vague(cause)
                && is_vague(&bug.cause)
                && bug.plan.expect.verdict == danso_vocab::Verdict::Valid;
            (bug.cause == *cause || is_alike) && !bug.symptoms.is_disjoint(&symptoms)
        };
        for bug in effort.recorded.iter().filter(is_same) {
            let words = match self.recurs(&bug.plan, effort)? {
                Recurrence::Gone => continue,
                Recurrence::Recurs => "1 of 1 runs",
                Recurrence::Over => "",
            };
            let run = effort.witness(&bug.plan).map(|it| it.folder);
            return Ok(Some(Reproducer {
                file: Some(bug.file.clone()),
                is_old: true,
                run,
                words: words.to_owned(),
                ..Reproducer::default()
            }));
        }
        Ok(None)
    }
}
