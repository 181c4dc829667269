//! An orchestrator and three services that lose, repeat and reorder messages, with planted bugs.
//!
//! Ground truth is what the simulation did: a planted bug that left a trace must be reported by
//! name, and nothing may be reported if no bug left one.

use std::collections::BTreeSet;

use danso_testing::assert_coverage;
use danso_testing::random::reduced;
use danso_vocab::{Rng, Verdict};

use super::story::{ClientOutcome, STEPS, Story, entry, record};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Bug {
    SkipCompensation,
    CompensateTwice,
    ForwardOrder,
    ForgetInFlight,
    ChargeOnRetry,
    CompensateAfterCommit,
    DropTombstone,
    LoseStep,
    CommitAfterAbort,
    ChargeTooMuch,
}

const BUGS: [(Bug, &str); 10] = [
    (Bug::SkipCompensation, "missing-compensation"),
    (Bug::CompensateTwice, "double-effect"),
    (Bug::ForwardOrder, "wrong-compensation-order"),
    (Bug::ForgetInFlight, "incomplete-saga"),
    (Bug::ChargeOnRetry, "double-effect"),
    (Bug::CompensateAfterCommit, "compensated-after-commit"),
    (Bug::DropTombstone, "orphan-step"),
    (Bug::LoseStep, "lost-step"),
    (Bug::CommitAfterAbort, "split-decision"),
    (Bug::ChargeTooMuch, "conservation-violated"),
];

/// A message to the service of `step`.
#[derive(Clone, Copy)]
struct Message {
    saga: usize,
    step: usize,
    undo: bool,
    after: usize,
}

/// The next action of the orchestrator for a saga.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    Forward(usize),
    /// Compensations still to be requested, the last one first.
    Backward(usize),
    Ended,
}

struct World {
    story: Story,
    bug: Option<Bug>,
    /// The bug left a trace.
    affected: bool,
    stages: Vec<Stage>,
    /// For each saga: the steps requested, and the order of its compensations.
    plans: Vec<Vec<usize>>,
    /// Messages in flight, delivered in any order, possibly twice.
    flying: Vec<Message>,
    /// Per step: sagas that were applied, compensated, and refused.
    applied: [BTreeSet<usize>; 3],
    undone: [BTreeSet<usize>; 3],
    refused: [BTreeSet<usize>; 3],
    waiting: Vec<Option<Message>>,
}

impl World {
    fn has(&self, bug: Bug) -> bool {
        self.bug == Some(bug)
    }

    fn write(&mut self, saga: usize, what: &str) {
        self.story.decider.push(record(&name(saga), what));
    }

    fn note(&mut self, message: Message, kind: &str) {
        let entry = entry(message.step, &name(message.saga), kind, message.after);
        self.story.journals[message.step].push(entry);
    }

    /// A service receives a message; returns whether the step is applied or compensated as
    /// requested.
    fn deliver(&mut self, message: Message) -> bool {
        let Message { saga, step, undo, .. } = message;
        if !undo {
            let barred = self.undone[step].contains(&saga);
            if barred && !self.has(Bug::DropTombstone) || self.refused[step].contains(&saga) {
                self.note(message, "refuse");
                self.refused[step].insert(saga);
                return false;
            }
            if self.applied[step].contains(&saga) && !(step == 1 && self.has(Bug::ChargeOnRetry)) {
                self.note(message, "repeated");
                return true;
            }
            self.affected |= barred || self.applied[step].contains(&saga);
            self.note(message, "apply");
            if step == 1 && self.has(Bug::ChargeTooMuch) && saga == 1 {
                self.affected = true;
                if let Some(danso_vocab::Value::Map(last)) = self.story.journals[1].last_mut() {
                    last.insert("amount".to_owned(), 41.into());
                }
            }
            self.applied[step].insert(saga);
            return true;
        }
        let again = self.undone[step].contains(&saga);
        if again && !(step == 1 && self.has(Bug::CompensateTwice)) {
            self.note(message, "repeated");
        } else if self.applied[step].contains(&saga) {
            self.affected |= again
                || self.has(Bug::CompensateAfterCommit) && {
                    self.story.decider.contains(&record(&name(saga), "committed"))
                };
            self.note(message, "compensate");
        } else {
            self.note(message, "null-compensation");
        }
        self.undone[step].insert(saga);
        true
    }

    /// The orchestrator acts for `saga`: sends a request, or stops waiting.
    fn act(&mut self, saga: usize, rng: &mut Rng) {
        if let Some(message) = self.waiting[saga] {
            match self.stages[saga] {
                // Timeout: the step may or may not have been done.
                Stage::Forward(step) if rng.chance(1, 6) => {
                    self.waiting[saga] = None;
                    self.abort(saga, step + 1);
                }
                _ => self.flying.push(message), // a retry
            }
            return;
        }
        match self.stages[saga] {
            Stage::Forward(3) => {
                self.write(saga, "commit");
                self.write(saga, "committed");
                self.stages[saga] = Stage::Ended;
                if self.has(Bug::CompensateAfterCommit) && rng.chance(1, 2) {
                    self.ask(saga, 1, true);
                    self.waiting[saga] = None;
                }
            }
            Stage::Forward(step) => {
                if step == 0 {
                    self.write(saga, "begin");
                }
                if step == 2 && self.has(Bug::ForgetInFlight) && rng.chance(1, 3) {
                    self.stages[saga] = Stage::Ended;
                    self.affected = true;
                } else if step == 2 && self.has(Bug::LoseStep) && rng.chance(1, 3) {
                    self.stages[saga] = Stage::Forward(3);
                    self.affected = true;
                } else {
                    self.ask(saga, step, false);
                }
            }
            Stage::Backward(nth) => match self.plans[saga].get(nth).copied() {
                Some(step) => self.ask(saga, step, true),
                None => {
                    self.write(saga, "aborted");
                    self.stages[saga] = Stage::Ended;
                }
            },
            Stage::Ended => {}
        }
    }

    fn ask(&mut self, saga: usize, step: usize, undo: bool) {
        let message = Message { saga, step, undo, after: self.story.decider.len() };
        self.flying.push(message);
        self.waiting[saga] = Some(message);
    }

    /// Compensates the first `asked` steps.
    fn abort(&mut self, saga: usize, asked: usize) {
        self.write(saga, "abort");
        if self.has(Bug::CommitAfterAbort) {
            self.write(saga, "commit");
            self.affected = true;
        }
        let mut plan: Vec<usize> = (0..asked).rev().collect();
        if self.has(Bug::ForwardOrder) {
            plan.reverse();
        }
        if self.has(Bug::SkipCompensation) && self.applied[0].contains(&saga) {
            plan.retain(|step| *step != 0);
            self.affected = true;
        }
        self.plans[saga] = plan;
        self.stages[saga] = Stage::Backward(0);
    }

    /// Delivers a message, and its answer unless that is lost.
    fn arrive(&mut self, message: Message, lost: bool) {
        let done = self.deliver(message);
        let Message { saga, step, undo, .. } = message;
        let expected = self.waiting[saga].is_some_and(|w| w.step == step && w.undo == undo);
        if lost || !expected {
            return;
        }
        self.waiting[saga] = None;
        match (undo, done) {
            (true, _) => {
                self.write(saga, &format!("-{}", STEPS[step]));
                if let Stage::Backward(nth) = self.stages[saga] {
                    self.stages[saga] = Stage::Backward(nth + 1);
                    let both = [0, 1].iter().all(|s| self.applied[*s].contains(&saga));
                    self.affected |= self.has(Bug::ForwardOrder) && step == 1 && both;
                }
            }
            (false, true) => {
                self.write(saga, STEPS[step]);
                self.stages[saga] = Stage::Forward(step + 1);
            }
            (false, false) => self.abort(saga, step),
        }
    }
}

fn name(saga: usize) -> String {
    format!("s{saga}")
}

/// Runs a few sagas.
fn run(rng: &mut Rng, bug: Option<Bug>) -> World {
    let count = 1 + rng.below(4) as usize;
    let mut world = World {
        story: Story::default(),
        bug,
        affected: false,
        stages: vec![Stage::Forward(0); count],
        plans: vec![Vec::new(); count],
        flying: Vec::new(),
        applied: Default::default(),
        undone: Default::default(),
        refused: Default::default(),
        waiting: vec![None; count],
    };
    for saga in 0..count {
        if rng.chance(1, 4) {
            world.refused[rng.below(3) as usize].insert(saga);
        }
    }
    while world.stages.iter().any(|s| *s != Stage::Ended) || !world.flying.is_empty() {
        if !world.flying.is_empty() && rng.chance(1, 2) {
            let at = rng.below(world.flying.len() as u64) as usize;
            let message = world.flying[at];
            if !rng.chance(1, 5) {
                world.flying.swap_remove(at); // otherwise it is delivered again
            }
            if !rng.chance(1, 5) {
                world.arrive(message, rng.chance(1, 5));
            }
        } else {
            world.act(rng.below(count as u64) as usize, rng);
        }
    }
    for saga in 0..count {
        let ended = |what| world.story.decider.contains(&record(&name(saga), what));
        let answer = match (ended("committed"), ended("aborted")) {
            _ if rng.chance(1, 5) => ClientOutcome::Nothing,
            (true, _) => ClientOutcome::Committed,
            (_, true) => ClientOutcome::Aborted,
            _ => ClientOutcome::Nothing,
        };
        world.story.orders.push((name(saga), answer));
    }
    world
}

#[test]
fn without_bugs_nothing_is_reported() {
    let rng = Rng::new(5);
    for case in 0..reduced(3_000) {
        let world = run(&mut rng.split(&case.to_string()), None);
        let finding = world.story.finding();
        assert_eq!(finding.verdict, Verdict::Valid, "case {case}: {finding:#?} {:#?}", world.story);
    }
}

#[test]
fn every_bug_that_left_a_trace_is_named() {
    for (bug, anomaly) in BUGS {
        let rng = Rng::new(6).split(anomaly);
        let mut affected = 0;
        for case in 0..reduced(1_000) {
            let world = run(&mut rng.split(&case.to_string()), Some(bug));
            let names = world.story.names();
            let found = names.iter().any(|n| n == anomaly);
            let what = format!("{bug:?}, case {case}: {names:?}\n{:#?}", world.story);
            if world.affected {
                affected += 1;
                assert!(found, "{what}");
            } else {
                assert!(names.is_empty(), "{what}");
            }
        }
        assert_coverage!(affected > 50, "{bug:?} left a trace in {affected} of 1000 runs only");
    }
}
