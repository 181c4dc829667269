//! [`SimulatedHunt`]: takes the place of the runner. It submits events, and remembers the runs and
//! what the assessor has asked for.

use std::collections::{BTreeMap, VecDeque};

use danso_record::hunt::Hunt;
use danso_reports::hunt::{read, write};
use danso_reports::suite::Suite;
use danso_runner::run::outcome::verdict_of_suite;
use danso_vocab::{Plan, Verdict};

use super::runs::{Outcome, Run, TEST, purpose};
use crate::assess::{Action, Assessor, Event, Requirements, RunId, SearchEnd};
use crate::experiment::purpose::Proposal;
use crate::shards::{MergedShards, NewTest, ShardHunt, suite_of_hunt};

/// See the [module](self).
pub(super) struct SimulatedHunt {
    pub(super) requirements: Requirements,
    assessor: Assessor,
    /// The runs of the search, in the order in which they ended.
    pub(super) searched: Vec<Run>,
    /// All others.
    pub(super) reruns: Vec<Run>,
    /// The rerun that it is asked for.
    pub(super) requested: Option<(RunId, Proposal)>,
    pub(super) repetitions: VecDeque<Proposal>,
    pub(super) finding_count: usize,
    /// The findings whose tests were published.
    pub(super) published: Vec<usize>,
    pub(super) discarded: Vec<RunId>,
    pub(super) messages: Vec<String>,
    pub(super) has_unexplained_doubt: bool,
    pub(super) is_settled: bool,
    pub(super) is_stopped: bool,
    pub(super) is_aborted: bool,
    pub(super) is_interrupted: bool,
    run_count: u32,
    is_over: bool,
}

impl SimulatedHunt {
    pub(super) fn start(requirements: Requirements) -> SimulatedHunt {
        let mut hunt = SimulatedHunt {
            assessor: Assessor::new(requirements.clone()),
            requirements,
            searched: Vec::new(),
            reruns: Vec::new(),
            requested: None,
            repetitions: VecDeque::new(),
            finding_count: 0,
            published: Vec::new(),
            discarded: Vec::new(),
            messages: Vec::new(),
            has_unexplained_doubt: false,
            is_settled: false,
            is_stopped: false,
            is_aborted: false,
            is_interrupted: false,
            run_count: 0,
            is_over: false,
        };
        hunt.submit(Event::Started);
        hunt
    }

    pub(super) fn next_number(&mut self) -> u32 {
        self.run_count += 1;
        self.run_count
    }

    pub(super) fn submit(&mut self, event: Event) {
        self.is_interrupted |= matches!(event, Event::Interrupted(_));
        for action in self.assessor.handle(event) {
            match action {
                Action::RunForKnownBug(proposal) => self.request(RunId::ForKnownBug, *proposal),
                Action::RunAlone(proposal) => self.request(RunId::Numbered, *proposal),
                Action::Repeat(proposal) => self.repetitions.push_back(*proposal),
                Action::SettleVerdict => self.is_settled = true,
                Action::StopSearch => self.is_stopped = true,
                Action::Abort { .. } => self.is_aborted = true,
                Action::AddFinding { .. } => self.finding_count += 1,
                Action::PublishTest(finding) => self.published.push(finding),
                Action::ExplainDoubt { .. } => self.has_unexplained_doubt = true,
                Action::Discard(run) => self.discarded.push(run),
                Action::Say(line) => self.messages.push(line),
                // These only guide the search, or the work on tests.
                Action::RequireWritingCall(_)
                | Action::AvoidPoint(_)
                | Action::SeparatePoint(..)
                | Action::ClosePair { .. }
                | Action::ConfirmCause { .. }
                | Action::ImproveTest { .. }
                | Action::RemoveTest(_) => {}
            }
        }
    }

    fn request(&mut self, id: fn(u32) -> RunId, proposal: Proposal) {
        assert!(self.requested.is_none(), "two reruns at once");
        assert!(!self.is_interrupted && !self.is_over, "a rerun after the end");
        self.requested = Some((id(self.next_number()), proposal));
    }

    /// Ends a new run of the search.
    pub(super) fn run(&mut self, plan: Plan, outcome: Outcome) {
        self.end_run(Proposal { purpose: purpose(&plan), live: false, plan }, outcome);
    }

    /// Ends the first repetition that it is asked for.
    pub(super) fn repeat(&mut self, outcome: Outcome) {
        let repetition = self.repetitions.pop_front().expect("no run is to be repeated");
        self.end_run(repetition, outcome);
    }

    fn end_run(&mut self, Proposal { plan, purpose, .. }: Proposal, outcome: Outcome) {
        let run = Run { id: RunId::Numbered(self.next_number()), plan, purpose, outcome };
        self.submit(Event::RunEnded(run.finished(&self.requirements.known_tests)));
        self.searched.push(run);
    }

    /// Ends the rerun that it is asked for. Returns its plan.
    pub(super) fn answer(&mut self, outcome: Outcome) -> Plan {
        let (id, Proposal { plan, purpose, .. }) = self.requested.take().expect("no rerun is due");
        let run = Run { id, plan: plan.clone(), purpose, outcome };
        self.submit(Event::RerunEnded(run.finished(&self.requirements.known_tests)));
        self.reruns.push(run);
        plan
    }

    /// The results so far.
    pub(super) fn results(&self) -> Hunt {
        let started = "2027-01-04T02:00:00Z".to_owned();
        let mut hunt =
            Hunt { name: TEST.to_owned(), started, over: self.is_over, ..Hunt::default() };
        self.assessor.report(&mut hunt);
        (hunt.verdict, hunt.reason) = self.assessor.verdict(&hunt);
        hunt
    }

    pub(super) fn end_with(&mut self, end: SearchEnd) -> Hunt {
        self.is_over = true;
        self.submit(Event::SearchEnded(end));
        self.results()
    }

    /// Spends the budget, after all reruns have ended.
    pub(super) fn end(&mut self) -> Hunt {
        assert!(self.requested.is_none(), "a rerun is due");
        self.end_with(SearchEnd::default())
    }
}

/// The verdict of `danso report` for these hunts, with its suite and its new tests.
pub(super) fn merge(hunts: &[Hunt]) -> (Verdict, Suite, Vec<NewTest>) {
    let mut merged = MergedShards::default();
    for hunt in hunts {
        let stored = write(hunt);
        let shard = ShardHunt { results: read(&stored).unwrap(), folder: Default::default() };
        merged.add(suite_of_hunt(read(&stored).unwrap()), BTreeMap::from([(0, Ok(shard))]));
    }
    let (suite, new_tests) = merged.conclude();
    (verdict_of_suite(&suite), suite, new_tests)
}
