//! The input and the output of the assessment: [`Event`] and [`Action`].

use std::collections::BTreeSet;
use std::rc::Rc;
use std::time::Duration;

use danso_record::hunt::{Found, UnsyncedWrites};
use danso_record::{Judgement, Symptom};
use danso_runner::shrink::deadline::Deadline;
use danso_vocab::point::Point;
use danso_vocab::scenario::Pair;
use danso_vocab::{Name, Plan};

use super::runs::{FinishedRun, JudgedRun, RunId, RunLabel};
use crate::experiment::conditions::Conditions;
use crate::experiment::purpose::Proposal;
use crate::experiment::run_kind::RunKind;
use crate::experiment::site::Experiment;

/// Something that has happened in a hunt.
pub(crate) enum Event {
    /// It begins.
    Started,
    /// A run of the search has ended.
    RunEnded(FinishedRun),
    /// The run of [`Action::RunForKnownBug`] or [`Action::RunAlone`] has ended.
    RerunEnded(FinishedRun),
    /// No run is in progress.
    Idle,
    /// More is known about the doubt of [`Action::ExplainDoubt`].
    DoubtExplained {
        cause: String,
        /// The command that repeats the smallest run with the doubt.
        replay: String,
        /// The runs that showed anomalies instead.
        invalid_runs: Vec<Rc<JudgedRun>>,
    },
    /// The work on the test of a finding has ended.
    TestWritten(Box<WrittenTest>),
    /// It is to stop, for this reason.
    Interrupted(String),
    /// The budget is spent, or it has stopped, and all runs have ended.
    SearchEnded(SearchEnd),
}

/// The result of the work on the test of a finding.
#[derive(Default)]
pub(crate) struct WrittenTest {
    pub(crate) finding: usize,
    /// What the results call it; `None` if there is no test.
    pub(crate) name: Option<String>,
    /// Whether it is from before this hunt.
    pub(crate) is_old: bool,
    /// Whether it has all faults of the run that showed the finding.
    pub(crate) is_whole: bool,
    /// Whether no further test is needed.
    pub(crate) is_reliable: bool,
    /// Whether any of its runs has shown the anomaly.
    pub(crate) has_recurred: bool,
    /// How often that was, or why there is no test.
    pub(crate) recurrence: String,
    /// A run that has shown it.
    pub(crate) witness: Option<(RunLabel, Judgement)>,
    /// What the results call the few operations that prove it.
    pub(crate) proof: Option<String>,
    /// The settings that it needs, if that was found out.
    pub(crate) settings: Option<String>,
    /// The experiment that causes it, with the plan of one round, if that was found out.
    pub(crate) cause: Option<(Experiment, Plan)>,
    /// The conditions and the writes in a run of the test, if there was time for one.
    pub(crate) state: Option<(Conditions, Option<UnsyncedWrites>)>,
    /// The names of the anomalies of the finding that it does not show.
    pub(crate) unshown: BTreeSet<String>,
    /// The runs of this work that have shown other anomalies, each with the deadline that it had.
    pub(crate) side_runs: Vec<(Rc<JudgedRun>, Deadline)>,
}

/// The state of the search at its end.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct SearchEnd {
    pub(crate) took: Duration,
    /// How long a cluster takes to start.
    pub(crate) start_time: Duration,
    /// How long the load of a run lasts.
    pub(crate) load_time: Duration,
    /// Whether a pair of this shard has not been completed.
    pub(crate) lacks_pairs: bool,
}

/// Something that the runner is to do. Findings are numbered from 0, in the order of
/// [`Action::AddFinding`].
pub(crate) enum Action {
    /// Perform this run outside the search, and answer with [`Event::RerunEnded`].
    RunForKnownBug(Box<Proposal>),
    /// The same, while no other run is in progress.
    RunAlone(Box<Proposal>),
    /// Add this run to the search, even after the budget.
    Repeat(Box<Proposal>),
    /// Whether the search must still inject a fault at a call that writes.
    RequireWritingCall(bool),
    /// The hunt cannot be `valid` any more, so no run needs to begin after the budget.
    SettleVerdict,
    /// End the runs of the search, because the goal is reached.
    StopSearch,
    /// End the hunt with this error, because no run has had a history.
    Abort { run: RunId, error: String, is_usage_error: bool },

    /// Give the point of a known bug its own runs.
    AvoidPoint(Point),
    /// The same for the point at which a run of this strategy has shown a finding.
    SeparatePoint(RunKind, Point),
    /// Perform a pair of a test no more, because it has shown this anomaly.
    ClosePair { test: String, pair: Pair, anomaly: String },
    /// Record in the corpus that an experiment causes these anomalies.
    ConfirmCause { cause: Box<(Experiment, Plan)>, anomalies: BTreeSet<String> },

    /// Announce a new finding, and make a test of it.
    AddFinding { found: Box<Found>, pair: Option<Pair>, run: Rc<JudgedRun> },
    /// Another run has shown a finding. Make a test of that run, unless it has a reliable one.
    ImproveTest { finding: usize, anomalies: Vec<Symptom>, run: Rc<JudgedRun> },
    /// Put a copy of the new test of this finding among the results.
    PublishTest(usize),
    /// Remove the new test of this finding, because another one shows the same bug.
    RemoveTest(usize),
    /// Look for the cause of the doubt of this rule, and answer with [`Event::DoubtExplained`].
    ExplainDoubt { rule: Name, run: Rc<JudgedRun> },

    /// Remove the data of a run, to which the results do not refer.
    Discard(RunId),
    /// Show a line to the user.
    Say(String),
}
