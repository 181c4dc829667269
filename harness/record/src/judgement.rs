//! [`Judgement`]: the verdict of a run or a history, with its findings and all its doubts.

use std::collections::BTreeMap;
use std::fmt;

use danso_vocab::history::Counts;
use danso_vocab::results::FaultReport;
use danso_vocab::{Anomaly, Finding, IsolationLevels, Name, Unchecked, Verdict};
use serde::{Deserialize, Serialize};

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
    /// What was not checked, and what the test does without.
    pub waived: Vec<Unchecked>,
    /// Whether an `unknown` run would be `valid` if its plan had asked only for the faults that took
    /// effect, or for the pairs that it had time for.
    pub is_valid_as_performed: bool,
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
    /// The version of danso that gave it.
    pub release: String,
    /// The wall-clock time of the history's time 0, in the format of RFC 3339.
    pub time_zero: Option<String>,
    /// The warnings of its run.
    pub warnings: Vec<String>,
    /// How the run compares with its plan, if that expects another verdict than `valid`.
    pub expectation: Option<Expectation>,
    /// The absolute path of the test file, if the run was planned from one.
    pub test_file: Option<String>,
    /// How long before time 0 the clock of the traffic log began, in ns.
    pub traffic_lead: Option<u64>,
    /// The machine, the versions and the network, as text for people.
    pub environment: BTreeMap<String, String>,
}

/// How a run compares with the verdict that its plan expects, with the explanation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Expectation {
    /// Nothing contradicts the plan.
    Met(String),
    /// The run has another verdict, or other anomalies.
    NotMet(String),
}

impl fmt::Display for Expectation {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Expectation::Met(text) => out.write_str(text),
            Expectation::NotMet(text) => write!(out, "not met: {text}"),
        }
    }
}

/// What became of a property.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum PropertyStatus {
    /// It was checked, and holds.
    Held,
    /// It has an anomaly.
    Violated,
    /// It makes the verdict `unknown`.
    NotChecked,
    /// It would, but the test does without it.
    Waived,
}

/// A property of a test or a file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct PropertyResult {
    /// That of a checker, a rule, or a property that can be waived.
    pub name: Name,
    /// What became of it.
    pub status: PropertyStatus,
    /// The evidence, or why there is none.
    pub reason: String,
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
    /// The names of the findings that it has made `unknown`.
    #[serde(default)]
    pub findings: Vec<Name>,
}

impl Doubt {
    /// One that is about no finding yet.
    pub fn new(rule: &'static str, cause: Cause, reason: impl Into<String>) -> Doubt {
        Doubt { rule: rule.into(), cause, reason: reason.into(), findings: Vec::new() }
    }

    /// What usually removes it. `None` if its reason says that, or its rule is not known.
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
            "closing operations" => "if the system only needs more time, raise expect.deadline",
            "operations during faults" => "read the errors, or lower the ok-rate of the fault",
            "requested faults" | "postponed faults" | "named points" => "run the test for longer",
            "effects of faults" => {
                "raise schedule.lasts or the `for` of the fault, or aim it at nodes with traffic"
            }
            "proxies" => "use --network switch",
            _ => return None,
        })
    }

    /// That of a checker that could not decide.
    pub fn undecided(reason: &str) -> Doubt {
        Doubt::new("checkers", Cause::Test, reason)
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

    /// Its findings, and then what is waived.
    pub fn properties(&self) -> Vec<PropertyResult> {
        let of_findings = self.findings.iter().map(|finding| PropertyResult {
            name: finding.checker.clone(),
            status: match finding.verdict {
                Verdict::Valid => PropertyStatus::Held,
                Verdict::Unknown => PropertyStatus::NotChecked,
                Verdict::Invalid => PropertyStatus::Violated,
            },
            reason: finding.reason.clone(),
        });
        let waived =
            self.waived.chunk_by(|a, b| a.property == b.property).map(|all| PropertyResult {
                name: all[0].property.name().into(),
                status: PropertyStatus::Waived,
                reason: crate::unchecked::described(all),
            });
        of_findings.chain(waived).collect()
    }

    /// The anomalies of all findings.
    pub fn anomalies(&self) -> impl Iterator<Item = &Anomaly> + Clone {
        self.findings.iter().flat_map(|finding| &finding.anomalies)
    }

    /// The same, to be changed.
    pub fn anomalies_mut(&mut self) -> impl Iterator<Item = &mut Anomaly> {
        self.findings.iter_mut().flat_map(|finding| &mut finding.anomalies)
    }

    /// The release that gave it, as inert text, unless that is this one.
    pub fn other_release(&self) -> Option<String> {
        let is_other = !self.release.is_empty() && self.release != env!("CARGO_PKG_VERSION");
        is_other.then(|| crate::inert::brief(&self.release, 40))
    }

    /// The first of the most serious doubts.
    pub fn worst_doubt(&self) -> Option<&Doubt> {
        self.doubts.iter().rev().max_by_key(|doubt| doubt.cause)
    }

    /// Its environment, with the facts of its run as further entries.
    pub fn environment_with_facts(&self) -> BTreeMap<String, String> {
        let facts = self.facts().into_iter();
        let known = facts.filter_map(|(name, text)| Some((name.to_owned(), text?)));
        self.environment.clone().into_iter().chain(known).collect()
    }

    /// The names of those entries, and their texts.
    pub(crate) fn facts(&self) -> [(&'static str, Option<String>); 5] {
        let traffic = |lead| format!("times count from {lead} ns before time 0 of the history");
        [
            ("time 0", self.time_zero.clone()),
            ("warnings", (!self.warnings.is_empty()).then(|| self.warnings.join("; "))),
            ("expected", self.expectation.as_ref().map(Expectation::to_string)),
            ("test file", self.test_file.clone()),
            ("traffic.jsonl", self.traffic_lead.map(traffic)),
        ]
    }
}
