//! A service of the choreographed flavour: it reacts to events, and publishes its results.
//!
//! Its journal is its outbox: an entry and the event about it are one record, so that neither can
//! be lost without the other (*transactional outbox*, Richardson, chapter 3).

use super::message::{
    Action, Entry, EntryKind, Event, JournalRecord, Message, Outcome, SagaStep, Work,
};
use super::service::Service;
use danso_vocab::NodeId;

/// The node of the bus.
const BUS: NodeId = NodeId(1);

/// The maximum number of events in one message.
const WINDOW: usize = 256;

/// The reaction of the service of `step` to an event. Services go forward through the steps as
/// these are done, and backward as they are refused or compensated: there is no coordinator.
pub(super) fn reaction(step: SagaStep, event: &Event) -> Option<Action> {
    match event.what {
        None => (step == SagaStep::Reserve).then_some(Action::Apply),
        Some((done, Outcome::Applied)) => (done.next() == Some(step)).then_some(Action::Apply),
        Some((undone, Outcome::Refused | Outcome::Compensated)) => {
            (undone.previous() == Some(step)).then_some(Action::Compensate)
        }
    }
}

/// A service with its outbox.
pub(super) struct Reactor {
    pub(super) service: Service,
    /// The number of entries that the bus has confirmed.
    confirmed: usize,
    /// Set if a message is in flight: when to repeat it.
    repeat: Option<u64>,
    retry: u64,
}

impl Reactor {
    pub(super) fn new(service: Service, retry: u64) -> Reactor {
        // The bus knows which events it has, and confirms them when they are published again.
        Reactor { service, confirmed: 0, repeat: None, retry }
    }

    /// Processes events, each with its position in the bus's log.
    pub(super) fn deliver(
        &mut self,
        events: Vec<(u64, Event)>,
        next: u64,
        (now, wall): (u64, u64),
        work: &mut Work,
    ) {
        for (position, event) in events {
            let Some(action) = reaction(self.service.step, &event) else { continue };
            let (_, entry) = self.service.act(action, &event.order, position + 1, wall);
            work.records.extend(entry.cloned().map(JournalRecord::Entry));
        }
        work.messages.push((BUS, Message::Consumed { next }));
        self.publish(now, work);
    }

    /// Records that the bus has all events before `next`.
    pub(super) fn published(&mut self, next: u64, now: u64, work: &mut Work) {
        let next = next as usize;
        if next > self.confirmed {
            self.confirmed = next.min(self.service.entries.len());
            self.repeat = None;
        }
        self.publish(now, work);
    }

    /// Sends the entries that the bus has not confirmed, unless such a message is in flight.
    pub(super) fn publish(&mut self, now: u64, work: &mut Work) {
        let waits = self.repeat.is_some_and(|at| now < at);
        if waits || self.confirmed >= self.service.entries.len() {
            return;
        }
        let window = self.service.entries[self.confirmed..].iter().take(WINDOW);
        let events = window.map(|entry| self.event(entry)).collect();
        let from = self.confirmed as u64;
        work.messages.push((BUS, Message::Publish { from, events }));
        self.repeat = Some(now + self.retry);
    }

    fn event(&self, entry: &Entry) -> Event {
        let outcome = match entry.kind {
            EntryKind::Apply => Outcome::Applied,
            EntryKind::Refuse => Outcome::Refused,
            EntryKind::Compensate | EntryKind::NullCompensation => Outcome::Compensated,
        };
        Event { what: Some((self.service.step, outcome)), order: entry.order.clone() }
    }

    /// When there is work to do even if no input arrives.
    pub(super) fn due(&self) -> u64 {
        if self.confirmed < self.service.entries.len() {
            self.repeat.unwrap_or(0)
        } else {
            u64::MAX
        }
    }
}
