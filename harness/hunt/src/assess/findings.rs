//! [`Findings`]: the anomalies of a hunt that no known bug explains, and what their tests have shown.

mod distinct;

use std::collections::BTreeSet;
use std::rc::Rc;

use danso_record::anomaly::CRASHED;
use danso_record::explanation::Explanation;
use danso_record::hunt::Found;
use danso_record::{Anomaly, Judgement, Symptom};
use danso_runner::common::shell;
use danso_runner::plan::settings;
use danso_runner::plan::spec::is_test_file;
use danso_vocab::Plan;
use danso_vocab::point::Point;
use danso_vocab::scenario::{Pair, pair_name};

use self::distinct::{DistinctAnomalies, Origin};
use super::events::{Action, WrittenTest};
use super::recovery::lacks_recovery;
use super::requirements::{Goal, KnownTest, Requirements};
use super::runs::JudgedRun;
use crate::experiment::conditions;
use crate::experiment::site::Experiment;
use crate::keep::answers::CheckAnswers;
use crate::keep::recorded::BugCause;
use crate::keep::symptoms::{self, names_of};

/// See the [module](self).
pub(super) struct Findings {
    /// Before they are grouped.
    all: Vec<Found>,
    distinct: DistinctAnomalies,
    /// The pairs that have shown no anomaly, each with the name of its test.
    open_pairs: BTreeSet<(String, Pair)>,
    /// Whether `no-recovery` breaks no promise of the test.
    assumes_recovery: bool,
    goal: Goal,
    /// The first finding that meets the goal.
    reached_goal: Option<usize>,
}

impl Findings {
    pub(super) fn new(requirements: &Requirements) -> Findings {
        Findings {
            all: Vec::new(),
            distinct: DistinctAnomalies::default(),
            open_pairs: requirements.pairs.clone(),
            assumes_recovery: requirements.assumed_recovery.is_some(),
            goal: requirements.goal.clone(),
            reached_goal: None,
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.all.is_empty()
    }

    pub(super) fn has_anomaly(&self, is_wanted: impl Fn(&Symptom) -> bool) -> bool {
        self.all.iter().flat_map(|found| &found.anomalies).any(is_wanted)
    }

    pub(super) fn goal(&self) -> Option<usize> {
        self.reached_goal
    }

    /// All of them; those with the same cause are one entry.
    pub(super) fn grouped(&self) -> Vec<Found> {
        self.distinct.grouped(&self.all, self.reached_goal)
    }

    /// Keeps the cause of a known bug out of later runs, where it would hide other bugs.
    pub(super) fn avoid(&mut self, test: &KnownTest, anomaly: &str, actions: &mut Vec<Action>) {
        match &test.cause {
            BugCause::Point(point) => actions.push(Action::AvoidPoint(point.clone())),
            BugCause::Pair(pair) => {
                self.close_pair(&test.plan, pair, anomaly, actions);
            }
            BugCause::Faults(_) | BugCause::Undetermined => {}
        }
    }

    /// Returns whether the pair was open.
    fn close_pair(
        &mut self,
        plan: &Plan,
        pair: &Pair,
        anomaly: &str,
        actions: &mut Vec<Action>,
    ) -> bool {
        let test = plan.name.clone();
        let was_open = self.open_pairs.remove(&(test.clone(), pair.clone()));
        actions.push(Action::ClosePair { test, pair: pair.clone(), anomaly: anomaly.to_owned() });
        was_open
    }

    /// Adds these anomalies of a run, which may have several causes. Returns whether one is new.
    pub(super) fn add_run(
        &mut self,
        run: &Rc<JudgedRun>,
        anomalies: BTreeSet<Symptom>,
        actions: &mut Vec<Action>,
    ) -> bool {
        let count_before = self.all.len();
        if run.purpose.has_pairs() {
            let others = self.add_pairs(run, anomalies, actions);
            self.add(run, others, actions);
        } else {
            for group in by_likely_cause(run, anomalies) {
                self.add(run, group, actions);
            }
        }
        self.all.len() > count_before
    }

    /// Adds anomalies that no finding has. Their run may have been one for the test of a `finding`.
    /// Returns whether there is a new finding.
    pub(super) fn add_side_run(
        &mut self,
        run: &Rc<JudgedRun>,
        anomalies: BTreeSet<Symptom>,
        finding: Option<usize>,
        actions: &mut Vec<Action>,
    ) -> bool {
        if anomalies.is_empty() {
            return false;
        }
        if run.purpose.has_pairs() {
            return self.add_run(run, anomalies, actions);
        }
        for group in by_likely_cause(run, anomalies).into_iter().filter(|it| !it.is_empty()) {
            self.add_new(run, Vec::from_iter(group), &finding.into_iter().collect(), actions);
        }
        true
    }

    /// Adds a finding for each pair that shows its first anomaly. Returns the anomalies that no
    /// finding of their pair covers. A known bug of the pair does not cover them.
    fn add_pairs(
        &mut self,
        run: &Rc<JudgedRun>,
        mut anomalies: BTreeSet<Symptom>,
        actions: &mut Vec<Action>,
    ) -> BTreeSet<Symptom> {
        for explanation in &run.judgement.explanations {
            self.add_pair(run, explanation, &anomalies, actions);
        }
        let is_covered = |identity: &Symptom| {
            let named = run.judgement.anomalies().filter(|anomaly| anomaly.name == identity.name);
            let pairs: Option<Vec<_>> = named.map(|anomaly| anomaly.pair.as_ref()).collect();
            pairs.into_iter().flatten().any(|pair| self.distinct.has_pair(pair))
        };
        anomalies.retain(|identity| !is_covered(identity));
        anomalies
    }

    fn add_pair(
        &mut self,
        run: &Rc<JudgedRun>,
        explanation: &Explanation,
        identities: &BTreeSet<Symptom>,
        actions: &mut Vec<Action>,
    ) {
        let anomaly = run.judgement.anomalies().nth(explanation.anomaly);
        let Some(anomaly @ Anomaly { pair: Some(pair), .. }) = anomaly else { return };
        let name = anomaly.name.to_string();
        let named = identities.iter().filter(|identity| identity.name == name);
        let anomalies = Vec::from_iter(named.cloned());
        let is_tolerated = anomalies.is_empty();
        if is_tolerated || !self.close_pair(&run.plan, pair, &name, actions) {
            return;
        }
        let found = Found {
            anomalies,
            reason: explanation.because.clone(),
            cause: Some(pair_name(pair)),
            explanation: Some(explanation.clone()),
            diagram: anomaly.call_rows(),
            ..Found::default()
        };
        let origin = Origin { pair: Some(pair.clone()), ..Origin::default() };
        let is_goal = self.goal.is_any_anomaly || self.goal.names.contains(&name);
        self.push(run, found, origin, is_goal, actions);
    }

    /// Adds anomalies of a run that may have one cause. Returns whether one is new.
    pub(super) fn add(
        &mut self,
        run: &Rc<JudgedRun>,
        anomalies: BTreeSet<Symptom>,
        actions: &mut Vec<Action>,
    ) -> bool {
        let names = names_of(&anomalies);
        let conditions = run.observed.conditions(&names);
        let points = suspected_points(run, &names);
        let answers = CheckAnswers::new(&run.judgement, run.purpose.kind);
        let (earlier, new) =
            self.distinct.recognize(anomalies, &run.plan, &conditions, &points, &answers);
        for finding in &earlier {
            self.count_again(*finding, run, &points, actions);
        }
        if new.is_empty() {
            return false;
        }
        self.add_new(run, new, &earlier, actions);
        true
    }

    /// Makes a finding of the new anomalies of a run, which may also have shown the `earlier` findings.
    fn add_new(
        &mut self,
        run: &Rc<JudgedRun>,
        mut new: Vec<Symptom>,
        earlier: &BTreeSet<usize>,
        actions: &mut Vec<Action>,
    ) {
        let is_named = |identity: &Symptom| self.goal.names.contains(&identity.name);
        let is_assumed = self.assumes_recovery && new.iter().all(lacks_recovery);
        let is_goal = self.goal.is_any_anomaly && !is_assumed || new.iter().any(is_named);
        // The test is to show the anomaly that the user has named.
        if is_goal && !self.goal.is_any_anomaly {
            new.retain(is_named);
        }
        // Nor is it to show one that is known from a cluster of another size, if there are others.
        let was_found = |identity: &Symptom| self.has_anomaly(|earlier| earlier == identity);
        if !new.iter().all(was_found) {
            new.retain(|identity| !was_found(identity));
        }
        let (found, origin) = self.describe(run, new, earlier);
        self.push(run, found, origin, is_goal, actions);
    }

    /// Counts another run with a finding, whose faults at these points may have caused it.
    fn count_again(
        &mut self,
        finding: usize,
        run: &Rc<JudgedRun>,
        points: &BTreeSet<Point>,
        actions: &mut Vec<Action>,
    ) {
        let found = &mut self.all[finding];
        found.times += 1;
        let origin = self.distinct.origin(finding);
        origin.strategies.insert(run.purpose.kind);
        if let Some(point) = origin.point().filter(|point| points.contains(point)) {
            actions.push(Action::SeparatePoint(run.purpose.kind, point.clone()));
        }
        let suspects = run.purpose.suspects(&run.observed, &names_of(&found.anomalies));
        if origin.pair.is_none() && !suspects.is_empty() {
            let anomalies = found.anomalies.clone();
            actions.push(Action::ImproveTest { finding, anomalies, run: Rc::clone(run) });
        }
    }

    /// What a run says about its new anomalies. It has also shown the `earlier` findings.
    fn describe(
        &self,
        run: &JudgedRun,
        anomalies: Vec<Symptom>,
        earlier: &BTreeSet<usize>,
    ) -> (Found, Origin) {
        let JudgedRun { judgement, purpose, .. } = run;
        let observed = &run.observed.about(&anomalies);
        let names = names_of(&anomalies);
        let cause = purpose.evidence(observed, &names);
        let guess = if cause.is_none() && observed.is_dated(&names) {
            purpose.suspects(observed, &names).into_iter().next()
        } else {
            None
        };
        let accompanies = earlier.iter().copied().find(|finding| {
            symptoms::are_connected(judgement, &names, &names_of(&self.all[*finding].anomalies))
        });
        let origin = Origin {
            conditions: observed.conditions(&names),
            cause,
            accompanies,
            pair: None,
            answers: CheckAnswers::new(judgement, purpose.kind),
            strategies: BTreeSet::from([purpose.kind]),
        };
        let explained = symptoms::explained(judgement, &anomalies.iter().cloned().collect());
        let found = Found {
            trigger: origin.cause.as_ref().map(Experiment::to_string),
            suspect: guess.and_then(|guess| Some(guess.experiment?.to_string())),
            needs: conditions::described(&origin.conditions),
            writes: observed.writes(&names),
            anomalies,
            cause: origin.point().map(Point::to_string),
            ..explained
        };
        (found, origin)
    }

    fn push(
        &mut self,
        run: &Rc<JudgedRun>,
        found: Found,
        origin: Origin,
        is_goal: bool,
        actions: &mut Vec<Action>,
    ) {
        let found = Found {
            settings: settings::described(&run.plan),
            after: run.ended_after,
            lifetime: run.id.number(),
            times: 1,
            reproduce: run.label.replay.clone(),
            folder: Some(run.label.name.clone()),
            ..found
        };
        if is_goal {
            self.reached_goal.get_or_insert(self.all.len());
            actions.push(Action::StopSearch);
        }
        actions.push(Action::AddFinding {
            found: Box::new(found.clone()),
            pair: origin.pair.clone(),
            run: Rc::clone(run),
        });
        if let Some(point) = origin.point() {
            actions.push(Action::SeparatePoint(run.purpose.kind, point.clone()));
        }
        self.distinct.add(&found.anomalies, &run.plan, origin);
        self.all.push(found);
    }

    /// Adds what the work on the test of a finding has shown.
    pub(super) fn add_test(&mut self, mut test: WrittenTest, actions: &mut Vec<Action>) {
        let finding = test.finding;
        if test.is_reliable {
            self.distinct.forget(finding, &test.unshown);
        }
        if self.all[finding].test.is_some() && test.name.is_none() {
            // Another run has not led to a better test.
            return;
        }
        if test.has_recurred {
            self.set_cause(finding, test.cause, &test.unshown, actions);
        } else if test.is_old && self.all[finding].trigger.is_some() {
            // An earlier test may have another fault at the same point, so its run would
            // contradict the trigger.
            test.witness = None;
            test.proof = None;
        }
        let found = &mut self.all[finding];
        if let Some((label, judgement)) = test.witness
            && let Some(anomalies) = shown_again(found, &judgement)
        {
            let explained = symptoms::explained(&judgement, &anomalies);
            found.reason = explained.reason;
            found.diagram = explained.diagram;
            found.explanation = explained.explanation;
            found.folder = Some(label.name);
            found.history = None;
        }
        if let Some((conditions, writes)) = test.state {
            found.needs = conditions::described(&conditions);
            found.writes = writes;
            self.distinct.origin(finding).conditions = conditions;
        }
        found.recurs = test.recurrence;
        found.settings = test.settings.or(found.settings.take());
        found.history = test.proof.or(found.history.take());
        match test.name {
            Some(name) => self.adopt_test(finding, name, test.is_old, test.is_whole, actions),
            None => actions.push(Action::Say(format!("no test     {}", found.recurs))),
        }
    }

    /// Replaces the cause that one run suggested by the one that a test has confirmed, if any.
    fn set_cause(
        &mut self,
        finding: usize,
        cause: Option<(Experiment, Plan)>,
        unshown: &BTreeSet<String>,
        actions: &mut Vec<Action>,
    ) {
        let found = &mut self.all[finding];
        let origin = self.distinct.origin(finding);
        origin.cause = cause.as_ref().map(|(experiment, _)| experiment.clone());
        if let Some(cause) = cause {
            let anomalies = &names_of(&found.anomalies) - unshown;
            actions.push(Action::ConfirmCause { cause: Box::new(cause), anomalies });
        }
        if let Some(point) = origin.point() {
            let strategies = origin.strategies.iter();
            actions.extend(strategies.map(|kind| Action::SeparatePoint(*kind, point.clone())));
        }
        found.trigger = origin.cause.as_ref().map(Experiment::to_string);
        found.suspect = None;
        found.cause = origin.point().map(Point::to_string).or(origin.pair.as_ref().map(pair_name));
    }

    /// Makes this the test of a finding, unless that has turned out to be one that has a test.
    fn adopt_test(
        &mut self,
        finding: usize,
        mut name: String,
        mut is_old: bool,
        is_whole: bool,
        actions: &mut Vec<Action>,
    ) {
        if !is_old {
            if let Some(other) = self.test_of_same_bug(&self.all[finding]) {
                actions.push(Action::RemoveTest(finding));
                name = other;
                is_old = true;
            } else {
                actions.push(Action::PublishTest(finding));
            }
        }
        let found = &mut self.all[finding];
        let remark = match &*found.recurs {
            _ if is_old => "it exists already",
            "" if is_whole => "no time was left to confirm it; not shrunk",
            "" => "no time was left to confirm it",
            recurs => recurs,
        };
        actions.push(Action::Say(format!("test        {name}: {remark}")));
        if !is_test_file(&name) {
            actions.push(Action::Say(format!(
                "warning     {name} is a plan, because no test file can express it: suites and \
                 --known do not use it, and `danso shrink --schedule` says why"
            )));
        }
        found.reproduce = shell::quote(["danso", "run", &name]);
        found.test = Some(name);
    }

    /// For a finding without a test, that of another one with its cause and its anomalies.
    fn test_of_same_bug(&self, found: &Found) -> Option<String> {
        if found.test.is_some() || found.cause.is_none() {
            return None;
        }
        let is_same = |other: &&Found| {
            other.cause == found.cause
                && other.needs.iter().all(|need| found.needs.contains(need))
                && found.anomalies.iter().all(|anomaly| other.anomalies.contains(anomaly))
        };
        self.all.iter().filter(is_same).find_map(|other| other.test.clone())
    }
}

/// The anomalies by which another run explains a finding: that of its headline if it shows that, or
/// else any. `None` if it shows none of them.
fn shown_again(found: &Found, judgement: &Judgement) -> Option<BTreeSet<Symptom>> {
    let all: BTreeSet<_> = found.anomalies.iter().cloned().collect();
    let mut of_headline = all.clone();
    of_headline.retain(|it| found.explanation.as_ref().is_some_and(|own| own.name == it.name));
    [of_headline, all].into_iter().find(|anomalies| symptoms::shows(judgement, anomalies))
}

/// Divides the anomalies of a run into groups that may each have one cause.
fn by_likely_cause(run: &JudgedRun, anomalies: BTreeSet<Symptom>) -> Vec<BTreeSet<Symptom>> {
    let (crashes, mut others): (BTreeSet<_>, BTreeSet<_>) =
        anomalies.into_iter().partition(|anomaly| anomaly.name == CRASHED);
    // Different crashes are different findings.
    let mut groups = Vec::from_iter(crashes.into_iter().map(|crash| BTreeSet::from([crash])));
    if !groups.is_empty() {
        let first_crash = groups.remove(0);
        let suspect = |group| run.observed.suspects(&names_of(group)).first().copied();
        // A crash ends its chain, in which an earlier fault may have shown another bug.
        match suspect(&first_crash).zip(suspect(&others)) {
            Some((of_crash, of_others)) if of_crash != of_others => groups.push(first_crash),
            _ => others.extend(first_crash),
        }
    }
    groups.push(others);
    groups
}

/// The points whose faults may have caused the anomalies with these names.
fn suspected_points(run: &JudgedRun, names: &BTreeSet<String>) -> BTreeSet<Point> {
    match run.purpose.evidence(&run.observed, names) {
        Some(cause) => [cause.site.point].into_iter().chain(cause.followed_by).collect(),
        None => run.purpose.injected(&run.observed),
    }
}
