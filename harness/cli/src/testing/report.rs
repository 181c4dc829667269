//! [`Report`]: the result of a [`Test`](super::Test).

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use danso_runner::run::launch::FinishedRun;
use danso_vocab::{Name, Verdict};

/// The result of a test. The complete data, with the history and a page to read, is in
/// [`Report::path`].
#[derive(Clone, Debug)]
#[must_use = "the verdict has not been checked yet"]
pub struct Report {
    name: String,
    seed: u64,
    verdict: Verdict,
    reason: String,
    anomalies: BTreeSet<Name>,
    reproduce: String,
    explanation: Vec<String>,
    folder: PathBuf,
    page: PathBuf,
    network: &'static str,
    notes: Vec<String>,
}

impl Report {
    pub(super) fn new(
        name: String,
        seed: u64,
        ended: FinishedRun,
        network: &'static str,
        notes: Vec<String>,
    ) -> Report {
        Report {
            name,
            seed,
            verdict: ended.judgement.verdict,
            anomalies: ended.judgement.anomalies().map(|it| it.name.clone()).collect(),
            reason: ended.judgement.reason,
            reproduce: ended.judgement.reproduce,
            explanation: ended
                .judgement
                .explanations
                .into_iter()
                .take(1)
                .flat_map(|it| it.lines)
                .collect(),
            folder: ended.run_dir.root().to_owned(),
            page: ended.run_dir.report(),
            network,
            notes,
        }
    }

    /// The verdict. Unknown is never success.
    pub fn verdict(&self) -> Verdict {
        self.verdict
    }

    /// The reason for the verdict, as a sentence.
    pub fn reason(&self) -> &str {
        &self.reason
    }

    /// The names of the anomalies found, each once.
    pub fn anomalies(&self) -> Vec<&str> {
        self.anomalies.iter().map(|name| &**name).collect()
    }

    /// The seed of every random choice.
    pub fn seed(&self) -> u64 {
        self.seed
    }

    /// The run folder.
    pub fn path(&self) -> &Path {
        &self.folder
    }

    /// How nodes were connected: `switch`, `nft`, `proxy` or `none`.
    pub fn network(&self) -> &str {
        self.network
    }

    /// Why no better network was used: a line for each better one, with its fix.
    pub fn notes(&self) -> &[String] {
        &self.notes
    }

    /// Panics unless the verdict is valid, with the reason, the path of the report and the command
    /// that reproduces the run.
    #[track_caller]
    pub fn assert_valid(&self) -> &Report {
        let verdict = self.verdict();
        assert!(verdict == Verdict::Valid, "{verdict}: {}", self.reported());
        self
    }

    /// Panics unless this anomaly was found, as with a planted bug.
    #[track_caller]
    pub fn assert_finds(&self, anomaly: &str) -> &Report {
        let found = self.anomalies();
        let known = if found.is_empty() { "nothing".to_owned() } else { found.join(", ") };
        assert!(
            self.verdict() == Verdict::Invalid && found.contains(&anomaly),
            "looked for {anomaly} and found {known}: {}",
            self.reported()
        );
        self
    }

    /// The reason, the explanation, the path of the report and the command that reproduces the run.
    fn reported(&self) -> String {
        format!(
            "{} with seed {}: {}\n{}report     {}\nreproduce  {}",
            self.name,
            self.seed,
            self.reason(),
            self.explanation.iter().flat_map(|line| [line, "\n"]).collect::<String>(),
            self.page.display(),
            self.reproduce
        )
    }
}
