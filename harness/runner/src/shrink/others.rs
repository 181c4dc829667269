//! [`OtherRuns`]: the reruns that show other anomalies than the sought ones.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use danso_record::{Judgement, Symptom};
use serde::{Deserialize, Serialize};

use super::deadline::{self, Deadline};
use super::sought::{Sought, identity};

/// The first rerun with some anomalies.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct OtherRun {
    /// Its run folder.
    pub folder: PathBuf,
    /// The deadline that it had.
    pub deadline: Deadline,
    /// The anomalies that the deadline of the test would not have prevented.
    pub certain: BTreeSet<Symptom>,
    /// Those that a shortened deadline may have caused.
    pub doubtful: BTreeSet<Symptom>,
}

/// One run for each anomaly, and a second one if that makes a doubtful anomaly certain.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct OtherRuns(pub Vec<OtherRun>);

impl OtherRuns {
    /// Adds a run if it shows something new. Returns whether its folder must be kept.
    pub fn add(
        &mut self,
        folder: &Path,
        judgement: &Judgement,
        deadline: Deadline,
        sought: &Sought,
    ) -> bool {
        let certain = deadline::certain_anomalies(judgement, deadline);
        let mut certain: BTreeSet<_> =
            certain.filter(|it| !sought.includes(it)).map(identity).collect();
        let all = judgement.anomalies().filter(|it| !sought.includes(it));
        let mut doubtful = &all.map(identity).collect() - &certain;
        for earlier in &self.0 {
            certain = &certain - &earlier.certain;
            doubtful = &(&doubtful - &earlier.certain) - &earlier.doubtful;
        }
        let is_new = !certain.is_empty() || !doubtful.is_empty();
        if is_new {
            self.0.push(OtherRun { folder: folder.to_owned(), deadline, certain, doubtful });
        }
        is_new
    }

    /// Whether one of them is in this folder, which has a canonical path.
    pub fn has_run_in(&self, folder: &Path) -> bool {
        self.0.iter().any(|run| run.folder.starts_with(folder))
    }
}

#[cfg(test)]
mod tests {
    use danso_record::anomaly::NO_RECOVERY;

    use super::*;
    use crate::shrink::sought::tests::{anomaly, judgement};

    #[test]
    fn a_run_is_kept_if_it_shows_an_anomaly_first_or_makes_it_certain() {
        let [own, stale, stuck] = ["G0", "stale-read", NO_RECOVERY].map(|name| anomaly(name, &[]));
        let mut others = OtherRuns::default();
        let runs = [
            (&own, Deadline::Real),
            (&stale, Deadline::Shortened),
            (&stale, Deadline::Real),
            (&stuck, Deadline::Shortened),
            (&stuck, Deadline::Shortened),
            (&stuck, Deadline::Real),
        ];
        let kept = runs.map(|(shown, deadline)| {
            let run = judgement("checker", &[&own, shown]);
            others.add(Path::new("run"), &run, deadline, &Sought::new([&own]))
        });
        assert_eq!(kept, [false, true, false, true, false, true]);
    }
}
