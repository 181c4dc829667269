//! The orchestrator: it sends commands to one service after another, writes each answer to its log
//! before it continues, and compensates the completed steps if a service refuses or does not
//! answer.
//!
//! The saga log (Garcia-Molina and Salem, section 3) records for each saga: begin, each step done
//! or compensated, the decision, the end. After a restart the coordinator must repeat the commands
//! whose results are not in the log, which is harmless since services recognize commands they have
//! executed.

use std::collections::{BTreeMap, BTreeSet};

use danso_vocab::Rng;

use super::breaker::Breaker;
use super::flow::{Flow, Stage};
use super::message::{
    Action, Command, JournalRecord, Message, Order, Outcome, Record, SagaStatus, SagaStep, Work,
    ended,
};
use super::settings::{Bug, Settings};
use crate::kit::{Response, Ticket};

/// The decider of the orchestrated flavour.
pub(super) struct Coordinator {
    settings: Settings,
    pub(super) log: Vec<Record>,
    flows: BTreeMap<String, Flow>,
    ended: BTreeMap<String, bool>,
    /// When each saga needs to act.
    timers: BTreeSet<(u64, String)>,
    breakers: [Breaker; 3],
    rng: Rng,
    /// The bug: timers of steps in sagas that have committed since.
    stale: BTreeMap<u64, Vec<Order>>,
}

impl Coordinator {
    /// A coordinator that continues where its log ends.
    pub(super) fn new(settings: Settings, log: Vec<Record>, rng: Rng, now: u64) -> Coordinator {
        let breaker = Breaker::new(settings.breaker_failures, settings.breaker);
        let mut coordinator = Coordinator {
            settings,
            log: Vec::new(),
            flows: BTreeMap::new(),
            ended: BTreeMap::new(),
            timers: BTreeSet::new(),
            breakers: [breaker; 3],
            rng,
            stale: BTreeMap::new(),
        };
        for record in log {
            coordinator.take(record, now);
        }
        if coordinator.settings.bug == Some(Bug::ForgetInFlight) {
            // The bug: only sagas that have ended are restored.
            coordinator.flows.clear();
        }
        for (saga, flow) in &mut coordinator.flows {
            flow.doubt = true;
            coordinator.timers.insert((now, saga.clone()));
        }
        coordinator
    }

    /// Applies a record: the only way in which the state of a saga changes.
    fn take(&mut self, record: Record, now: u64) {
        match &record {
            Record::Begin(order) => {
                self.flows.insert(order.saga.clone(), Flow::new(order.clone(), now));
            }
            Record::End { saga, committed } => {
                self.flows.remove(saga);
                self.ended.insert(saga.clone(), *committed);
            }
            other => {
                if let Some(flow) = self.flows.get_mut(other.saga()) {
                    flow.take(other, self.settings.bug);
                    flow.since = now;
                }
            }
        }
        self.log.push(record);
    }

    fn write(&mut self, record: Record, now: u64, work: &mut Work) {
        work.records.push(JournalRecord::Record(record.clone()));
        self.take(record, now);
    }

    /// The state of a saga.
    pub(super) fn saga_status(&self, saga: &str) -> SagaStatus {
        match self.ended.get(saga) {
            Some(committed) => SagaStatus::Ended { committed: *committed },
            None if self.flows.contains_key(saga) => SagaStatus::Open,
            None => SagaStatus::Unknown,
        }
    }

    /// The number of sagas in progress.
    pub(super) fn open(&self) -> usize {
        self.flows.len()
    }

    /// The breakers' states, in order of the steps.
    pub(super) fn breakers(&self) -> [&'static str; 3] {
        self.breakers.map(|b| b.state())
    }

    /// Accepts a client's order; the client waits for the end of the saga.
    pub(super) fn order(&mut self, ticket: Ticket, order: Order, now: u64, work: &mut Work) {
        if let Some(committed) = self.ended.get(&order.saga) {
            return work.answer(ticket, ended(&order.saga, *committed));
        }
        let saga = order.saga.clone();
        if !self.flows.contains_key(&saga) {
            if self.flows.len() >= self.settings.max_open {
                return work.answer(ticket, Response::error(429, "overloaded", true));
            }
            self.write(Record::Begin(order), now, work);
            self.act(&saga, now, work);
        }
        match self.flows.get_mut(&saga) {
            Some(flow) => flow.waiting.push(ticket),
            // The saga has already ended: a breaker was open.
            None => {
                let committed = self.ended.get(&saga).copied().unwrap_or(false);
                work.answer(ticket, ended(&saga, committed));
            }
        }
    }

    /// Processes the answer of a service.
    pub(super) fn on_reply(
        &mut self,
        saga: &str,
        step: SagaStep,
        outcome: Outcome,
        now: u64,
        work: &mut Work,
    ) {
        self.breakers[step.index()].success();
        let Some(flow) = self.flows.get(saga) else { return };
        let name = saga.to_owned();
        let record = match (&flow.stage, outcome) {
            (Stage::Forward(asked), Outcome::Applied) if *asked == step => {
                self.outlive(saga, now);
                Record::Done { saga: name, step, action: Action::Apply }
            }
            (Stage::Forward(asked), Outcome::Refused) if *asked == step => {
                self.write(Record::Refused { saga: name.clone(), step }, now, work);
                Record::Decide { saga: name, commit: false, undo: step.index() }
            }
            (Stage::Backward(left), Outcome::Compensated) if left.first() == Some(&step) => {
                Record::Done { saga: name, step, action: Action::Compensate }
            }
            _ => return, // an answer to an outdated command
        };
        self.write(record, now, work);
        self.act(saga, now, work);
    }

    /// The bug: the timer of a last step that had to be repeated is not cancelled.
    fn outlive(&mut self, saga: &str, now: u64) {
        let Some(flow) = self.flows.get(saga) else { return };
        let last = flow.stage == Stage::Forward(SagaStep::Arrange);
        if self.settings.bug == Some(Bug::CompensateAfterCommit) && last && flow.tries > 1 {
            let at = now.max(flow.since + self.settings.step_timeout);
            self.stale.entry(at).or_default().push(flow.order.clone());
        }
    }

    /// Runs all timers that are due.
    pub(super) fn tick(&mut self, now: u64, work: &mut Work) {
        while let Some((at, saga)) = self.timers.first().cloned()
            && at <= now
        {
            self.timers.pop_first();
            // A timer that was rescheduled is still in the set at its old time.
            if self.flows.get(&saga).is_some_and(|flow| flow.due <= now) {
                self.act(&saga, now, work);
            }
        }
        while let Some(due) = self.stale.first_entry().filter(|orders| *orders.key() <= now) {
            for order in due.remove() {
                self.send_command(SagaStep::Arrange, Action::Compensate, order, work);
            }
        }
    }

    /// When there is work to do even if no input arrives.
    pub(super) fn due(&self) -> u64 {
        let timer = self.timers.first().map_or(u64::MAX, |(at, _)| *at);
        self.stale.first_key_value().map_or(timer, |(at, _)| timer.min(*at))
    }

    /// Sends the next message of a saga, or ends it.
    fn act(&mut self, saga: &str, now: u64, work: &mut Work) {
        let Some(flow) = self.flows.get_mut(saga) else { return };
        let order = flow.order.clone();
        let (step, action) = match &flow.stage {
            Stage::Finishing => return self.commit(saga, now, work),
            Stage::Backward(left) => match left.first() {
                Some(step) => (*step, Action::Compensate),
                None => return self.end(saga, false, now, work),
            },
            Stage::Forward(step) => (*step, Action::Apply),
        };
        let (forward, tries) = (action == Action::Apply, flow.tries);
        let never_asked = tries == 0 && !flow.doubt;
        if forward && tries > 0 && now >= flow.since + self.settings.step_timeout {
            // It is unknown whether the step was done, so it is compensated like the others: if it
            // was not done, its service records a null compensation.
            let mut undo = step.index() + 1;
            if self.settings.bug == Some(Bug::SkipCompensation) {
                undo = step.index(); // the bug: a missing answer counts as a refusal
            }
            return self.abort(saga, undo, now, work);
        }
        if tries > 0 {
            self.breakers[step.index()].failure(now);
        }
        match self.breakers[step.index()].admit(now) {
            // Fail fast.
            Err(_) if forward && never_asked => self.abort(saga, step.index(), now, work),
            Err(until) => self.again(saga, until, false),
            Ok(()) => {
                self.send_command(step, action, order, work);
                let pause = self.pause(tries);
                self.again(saga, now + pause, true);
            }
        }
    }

    /// Sends a command. It contains the number of records; the shell makes them durable first.
    fn send_command(&mut self, step: SagaStep, action: Action, order: Order, work: &mut Work) {
        let after = self.log.len() as u64;
        let command = Command { step, action, order, after };
        work.messages.push((step.node(), Message::Do(command)));
    }

    /// Exponential back-off: the pause doubles each time, and half of it is random.
    fn pause(&mut self, tries: u32) -> u64 {
        let Settings { retry, retry_max, .. } = self.settings;
        let pause = retry.saturating_mul(1 << tries.min(16)).min(retry_max.max(retry));
        pause / 2 + self.rng.below(pause / 2 + 1)
    }

    fn again(&mut self, saga: &str, at: u64, asked: bool) {
        if let Some(flow) = self.flows.get_mut(saga) {
            flow.tries += u32::from(asked);
            flow.due = at;
            self.timers.insert((at, saga.to_owned()));
        }
    }

    fn abort(&mut self, saga: &str, undo: usize, now: u64, work: &mut Work) {
        let record = Record::Decide { saga: saga.to_owned(), commit: false, undo };
        self.write(record, now, work);
        self.act(saga, now, work);
    }

    fn commit(&mut self, saga: &str, now: u64, work: &mut Work) {
        self.write(Record::Decide { saga: saga.to_owned(), commit: true, undo: 0 }, now, work);
        self.end(saga, true, now, work);
    }

    fn end(&mut self, saga: &str, committed: bool, now: u64, work: &mut Work) {
        let waiting = self.flows.get(saga).map(|f| f.waiting.clone()).unwrap_or_default();
        self.write(Record::End { saga: saga.to_owned(), committed }, now, work);
        for ticket in waiting {
            work.answer(ticket, ended(saga, committed));
        }
    }
}
