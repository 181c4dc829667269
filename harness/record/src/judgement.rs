//! [`Judgement`]: the verdict of a run or a history, with its findings and all its doubts.

use std::collections::BTreeMap;

use danso_vocab::history::Counts;
use danso_vocab::results::FaultReport;
use danso_vocab::stored::RunFacts;
use danso_vocab::{IsolationLevels, Name, Verdict};
use serde::{Deserialize, Serialize};

use crate::anomaly::Anomaly;
use crate::explanation::Explanation;

/// Everything that is known after a run or a check; stored as `results.json`.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Judgement {
    /// The worst verdict of the findings.
    pub verdict: Verdict,
    /// The reason for it, in one sentence.
    pub reason: String,
    /// What the checkers found, and then what the rules of the judge did.
    pub findings: Vec<Finding>,
    /// All that makes the verdict `unknown`, or would without the anomalies.
    pub doubts: Vec<Doubt>,
    /// Whether an `unknown` run would be `valid` if its plan had asked only for the faults that took
    /// effect, or for the pairs that it had time for.
    pub is_valid_as_performed: bool,
    /// Whether it was read from the results of a release that stored no judgement. Its anomalies
    /// then lack their subjects, pairs and failures, which only the history has.
    pub is_partial: bool,
    /// The explanation of each kind of anomaly, the clearest first.
    pub explanations: Vec<Explanation>,
    /// The levels that the history allows, by the name of the checker that decided them.
    pub levels: BTreeMap<Name, IsolationLevels>,
    /// What became of each planned fault.
    pub faults: Vec<FaultReport>,
    /// The number of operations by name and outcome.
    pub counts: BTreeMap<String, Counts>,
    /// Why the run ended early, if it did.
    pub interrupted: Option<String>,
    /// The seed, if the history came from a run.
    pub seed: Option<u64>,
    /// The command that reproduces it.
    pub reproduce: String,
    /// The machine, the versions and the network, as text.
    pub environment: BTreeMap<String, String>,
}

/// The result of one checker, or of one rule of the judge.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Finding {
    /// The name of the checker, or of the finding of the rule.
    pub checker: Name,
    /// Its verdict.
    pub verdict: Verdict,
    /// Why that is not `valid`, or what was decided.
    pub reason: String,
    /// At least one if it is `invalid`. A checker of levels also shows why others do not hold.
    pub anomalies: Vec<Anomaly>,
    /// What it has counted.
    pub stats: BTreeMap<Name, u64>,
}

/// What makes a run `unknown`, from the least serious. A hunt treats each differently.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Cause {
    /// A fault did not happen.
    Missed,
    /// The test, the machine or the limits of a checker.
    Test,
    /// What the system did.
    System,
    /// A result that may be wrong was not checked.
    Evidence,
}

/// One reason why a run is not `valid`, other than an anomaly.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Doubt {
    /// The rule of the judge that has it.
    pub rule: Name,
    /// Its cause.
    pub cause: Cause,
    /// What was not tested or not decided.
    pub reason: String,
}

impl Doubt {
    /// What usually removes it. `None` if its reason says that, or its rule is of a later release.
    pub fn remedy(&self) -> Option<&'static str> {
        Some(match &*self.rule {
            "checkers" => {
                "if the check reached a limit, repeat it with a larger --timeout or --memory"
            }
            "late effects" => "if effects were still arriving, raise expect.deadline",
            "nothing compared" | "nothing changed" => "add a read whose result shows the writes",
            "checks, logs and assertions" => "correct the check, or give it more time",
            "crashes" | "restarts" | "healing" => "read the output of the node",
            "interruption" => "run the test to its end",
            "operations" => "compare the requests in `danso plan` with the output of the nodes",
            "dropped results" | "assertions of clients" => "let the client return that answer",
            "abandoned operations" => "raise expect.deadline, or lower load.timeout",
            "closing operations" | "operations after healing" => {
                "if the system only needs more time, raise expect.deadline"
            }
            "operations during faults" => "read the errors, or lower the ok-rate of the fault",
            "requested faults" | "postponed faults" | "named points" => "run the test for longer",
            "effects of faults" => "make the fault longer, or aim it at nodes with traffic",
            "proxies" => "use --network switch",
            _ => return None,
        })
    }

    /// That of a checker that could not decide.
    pub fn undecided(reason: &str) -> Doubt {
        Doubt { rule: "checkers".into(), cause: Cause::Test, reason: reason.to_owned() }
    }
}

impl Judgement {
    /// Its reason, with the sentence of the anomaly that is explained first in place of that of another.
    pub fn shown_reason(&self) -> String {
        let explained =
            self.explanations.first().filter(|it| !it.name.is_empty() && it.pair.is_none());
        let explained = explained.and_then(|it| self.anomalies().nth(it.anomaly));
        let replaced = explained.and_then(|own| {
            let finding = self.findings.iter().find(|it| it.anomalies.contains(own))?;
            let rest = self.reason.strip_prefix(&finding.anomalies.first()?.because)?;
            Some(format!("{}{rest}", own.because))
        });
        replaced.unwrap_or_else(|| self.reason.clone())
    }

    /// The anomalies of all findings.
    pub fn anomalies(&self) -> impl Iterator<Item = &Anomaly> + Clone {
        self.findings.iter().flat_map(|finding| &finding.anomalies)
    }

    /// The same, to be changed.
    pub fn anomalies_mut(&mut self) -> impl Iterator<Item = &mut Anomaly> {
        self.findings.iter_mut().flat_map(|finding| &mut finding.anomalies)
    }

    /// The first of the most serious doubts.
    pub fn worst_doubt(&self) -> Option<&Doubt> {
        self.doubts.iter().rev().max_by_key(|doubt| doubt.cause)
    }

    /// The entries of its environment that danso reads back.
    pub fn facts(&self) -> RunFacts {
        RunFacts::from_environment(&self.environment)
    }
}

impl Finding {
    /// A valid finding.
    pub fn valid(checker: &'static str, reason: impl Into<String>) -> Finding {
        Finding {
            checker: checker.into(),
            verdict: Verdict::Valid,
            reason: reason.into(),
            ..Finding::default()
        }
    }

    /// An undecided one.
    pub fn unknown(checker: &'static str, reason: impl Into<String>) -> Finding {
        Finding { verdict: Verdict::Unknown, ..Finding::valid(checker, reason) }
    }

    /// A violated one, whose reason is the sentence of the first anomaly.
    ///
    /// # Panics
    /// If there is no anomaly.
    pub fn invalid(checker: &'static str, anomalies: Vec<Anomaly>) -> Finding {
        let reason =
            anomalies.first().expect("an invalid finding shows an anomaly").because.clone();
        Finding { verdict: Verdict::Invalid, anomalies, ..Finding::valid(checker, reason) }
    }

    /// Adds a statistic.
    #[must_use]
    pub fn stat(mut self, name: &'static str, value: u64) -> Finding {
        self.stats.insert(name.into(), value);
        self
    }

    /// Makes it `unknown`, because something other than a bug may explain its anomalies.
    pub fn retract(&mut self, reason: String) {
        self.verdict = Verdict::Unknown;
        self.reason = reason;
        self.anomalies.clear();
    }
}
