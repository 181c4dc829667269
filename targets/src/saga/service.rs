//! One service: it applies and compensates one step, each once per saga, regardless of how often
//! and in which order the commands arrive.
//!
//! - A step or compensation that was done is not done again: a repeated command gets the same
//!   answer.
//! - A compensation without a step to compensate (the step's message was lost, or is delayed) is a
//!   *null compensation*: it succeeds, and it is recorded.
//! - A step that arrives after its compensation is refused. Without that tombstone a delayed
//!   message would apply a step of a saga that was already compensated: *suspension*.
//!
//! The journal entry is also the record of what was done, so an effect and the memory of it are
//! persisted together.

use std::collections::BTreeMap;

use danso_vocab::Value;

use super::message::{Action, Entry, EntryKind, Order, Outcome, SagaStep};
use super::settings::{Bug, Settings};
use super::stores::Store;

/// The state of a saga at this service.
#[derive(Clone, Copy, Debug, Default)]
struct StepState {
    applied: bool,
    refused: bool,
    /// Compensated, or never to be applied.
    undone: bool,
}

/// A service.
pub(super) struct Service {
    pub(super) step: SagaStep,
    pub(super) entries: Vec<Entry>,
    store: Store,
    known: BTreeMap<String, StepState>,
    bug: Option<Bug>,
}

impl Service {
    /// The service of `step`, restored from its journal.
    pub(super) fn new(step: SagaStep, settings: &Settings, journal: Vec<Entry>) -> Service {
        let mut service = Service {
            step,
            entries: Vec::new(),
            store: Store::new(step, settings),
            known: BTreeMap::new(),
            bug: settings.bug,
        };
        for entry in journal {
            service.take(entry);
        }
        service
    }

    /// Applies or compensates the step for an order. A new entry is at the end of the journal, and
    /// contains `after` and `at`.
    pub(super) fn act(
        &mut self,
        action: Action,
        order: &Order,
        after: u64,
        at: u64,
    ) -> (Outcome, Option<&Entry>) {
        let known = self.known.get(&order.saga).copied().unwrap_or_default();
        let (outcome, kind) = match action {
            Action::Apply => self.apply(known, order),
            Action::Compensate => (Outcome::Compensated, self.compensate(known)),
        };
        let entry = kind.map(|kind| {
            self.take(Entry { kind, order: order.clone(), after, at });
            &self.entries[self.entries.len() - 1]
        });
        (outcome, entry)
    }

    fn apply(&self, known: StepState, order: &Order) -> (Outcome, Option<EntryKind>) {
        let again = known.applied && !known.undone;
        if again && self.step == SagaStep::Charge && self.bug == Some(Bug::ChargeOnRetry) {
            // The bug: every request is a new charge.
            return (Outcome::Applied, Some(EntryKind::Apply));
        }
        if again {
            return (Outcome::Applied, None);
        }
        if known.undone || known.refused {
            return (Outcome::Refused, None);
        }
        if self.store.can(self.step, order) {
            (Outcome::Applied, Some(EntryKind::Apply))
        } else {
            (Outcome::Refused, Some(EntryKind::Refuse))
        }
    }

    fn compensate(&self, known: StepState) -> Option<EntryKind> {
        if known.undone {
            // The bug: every request is a new refund.
            let twice = self.step == SagaStep::Charge && self.bug == Some(Bug::CompensateTwice);
            return (twice && known.applied).then_some(EntryKind::Compensate);
        }
        Some(if known.applied { EntryKind::Compensate } else { EntryKind::NullCompensation })
    }

    /// Applies an entry: the only way in which the state changes.
    fn take(&mut self, entry: Entry) {
        let known = self.known.entry(entry.order.saga.clone()).or_default();
        match entry.kind {
            EntryKind::Apply => {
                known.applied = true;
                self.store.apply(self.step, &entry.order);
            }
            EntryKind::Compensate => {
                known.undone = true;
                self.store.compensate(self.step, &entry.order);
            }
            EntryKind::NullCompensation => known.undone = true,
            EntryKind::Refuse => known.refused = true,
        }
        self.entries.push(entry);
    }

    /// The service's accounts, as the API shows them.
    pub(super) fn state(&self) -> Value {
        self.store.value(self.step, self.entries.len())
    }
}
