//! [`FinishedRun`]: all that the verdict of a hunt needs to know of one run.

use std::collections::BTreeSet;
use std::rc::Rc;
use std::time::Duration;

use danso_record::Judgement;
use danso_vocab::point::LoggedCall;
use danso_vocab::{History, Plan};

use super::requirements::KnownTest;
use crate::experiment::{Observation, Purpose};
use crate::keep::configuration::Configuration;
use crate::run::sometimes::Sometimes;
use crate::run::verdict::RunVerdict;

/// Identifies a run within its hunt.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum RunId {
    /// A run of the search, or its repetition. Results name it by this number.
    Numbered(u32),
    /// A run of the test of a known bug, or one that confirms its cause.
    ForKnownBug(u32),
    /// A run that has looked for the cause of a doubt.
    ForDoubt,
}

impl RunId {
    /// Its number in the results; 0 if it has none.
    pub(crate) fn number(self) -> u32 {
        match self {
            RunId::Numbered(number) => number,
            RunId::ForKnownBug(_) | RunId::ForDoubt => 0,
        }
    }
}

/// How the results refer to a run. These texts are only copied.
#[derive(Clone, Debug, Default)]
pub(crate) struct RunLabel {
    pub(crate) name: String,
    /// The command that repeats it.
    pub(crate) replay: String,
}

/// See the [module](self).
#[derive(Clone)]
pub(crate) enum FinishedRun {
    Judged(Rc<JudgedRun>),
    Failed(FailedRun),
}

/// A run without a history.
#[derive(Clone)]
pub(crate) struct FailedRun {
    pub(crate) id: RunId,
    /// The name of its test.
    pub(crate) mode: String,
    /// The end of what it printed.
    pub(crate) output: String,
    /// Whether it rejected its test, as every other run would.
    pub(crate) is_usage_error: bool,
}

/// A run with a judgement.
pub(crate) struct JudgedRun {
    pub(crate) id: RunId,
    pub(crate) label: RunLabel,
    /// The time from the start of the hunt to its end.
    pub(crate) ended_after: Duration,
    pub(crate) plan: Plan,
    /// The same plan with the clients of its test, if the hunt has added some.
    pub(crate) with_own_clients: Option<Plan>,
    pub(crate) configuration: Configuration,
    pub(crate) purpose: Purpose,
    /// Whether its test had shown no anomaly before, so that its runs may end at the first one.
    pub(crate) is_live: bool,
    pub(crate) judgement: Judgement,
    pub(crate) observed: Observation,
    pub(crate) sometimes: Sometimes,
    /// The name of each fault that took effect, as the test has it.
    pub(crate) effective_faults: Vec<String>,
    /// The same with their roles, as in `kill of db`.
    pub(crate) faults_at_roles: BTreeSet<String>,
    /// Whether its load made a call that writes, and at which a fault is allowed.
    pub(crate) has_writing_call: bool,
    /// The tests of the known bugs that have one of its symptoms, planned with its settings.
    pub(crate) known_tests: Vec<KnownTest>,
    /// Both may be empty, unless it has anomalies and the hunt has known bugs.
    pub(crate) history: History,
    pub(crate) calls: Vec<LoggedCall>,
}

impl JudgedRun {
    /// Its verdict before any anomaly is tolerated.
    pub(crate) fn verdict(&self) -> RunVerdict {
        RunVerdict::new(&self.judgement)
    }

    pub(crate) fn is_valid(&self) -> bool {
        matches!(self.verdict(), RunVerdict::Valid(_))
    }

    pub(crate) fn is_invalid(&self) -> bool {
        self.verdict() == RunVerdict::Invalid
    }
}

impl FinishedRun {
    pub(crate) fn id(&self) -> RunId {
        match self {
            FinishedRun::Judged(run) => run.id,
            FinishedRun::Failed(run) => run.id,
        }
    }

    pub(crate) fn judged(&self) -> Option<&Rc<JudgedRun>> {
        match self {
            FinishedRun::Judged(run) => Some(run),
            FinishedRun::Failed(_) => None,
        }
    }

    pub(crate) fn is_invalid(&self) -> bool {
        self.judged().is_some_and(|run| run.is_invalid())
    }
}
