//! [`Answers`]: the operations that worked before the first fault, but not since the last one.
//!
//! One answer shows that a kind works. After outages it needs as many answers in a row, up to
//! [`IN_A_ROW`], so that a single success of a broken pool does not count. Once it works, errors
//! during a fault change nothing: they show no lasting damage, and faults that were planned to
//! overlap still do.
//!
//! The load may never call a kind or a key again. That is measured in calls and not in time, since
//! the load stands still while its operations hang.

use std::collections::{BTreeMap, BTreeSet};

use danso_record::notes::recovery::{ErrorClass, IN_A_ROW, MAX_KEYS, OutageRate, describe};
use danso_vocab::{Name, NodeId, Time, Value};

use super::{Completion, Invocation, Peers};

/// A kind or a key is no longer awaited once the gap since its last call is this many times its mean gap.
const EXPECTED_CALLS: u64 = 10;
/// A key is awaited after this many outages in a row, which show that the load returns to it.
const MIN_KEY_OUTAGES: u64 = 2;

/// A kind of operation, at one node or at any.
type Kind = (Name, Option<NodeId>);

/// See the [module](self).
pub(super) struct Answers {
    peers: Peers,
    kinds: BTreeMap<Kind, KindState>,
    destinations: BTreeMap<Option<NodeId>, Destination>,
    /// The operation of each worker that has one, and its start.
    pending: BTreeMap<u32, (Kind, Time)>,
    has_had_fault: bool,
    /// When the last fault ended.
    healed: Option<Time>,
}

/// The calls to one node, or to all.
#[derive(Default)]
struct Destination {
    calls: u64,
    /// Their number when the last fault ended.
    calls_at_healing: u64,
    /// The workers that have made any, and still run.
    workers: BTreeSet<u32>,
}

/// How often the load has called a kind or a key.
#[derive(Clone, Copy, Default)]
struct Frequency {
    own_calls: u64,
    /// The number of all calls at its last one.
    all_calls: u64,
}

impl Frequency {
    fn add(&mut self, all_calls: u64) {
        *self = Frequency { own_calls: self.own_calls + 1, all_calls };
    }

    fn is_still_called(self, all_calls: u64) -> bool {
        (all_calls - self.all_calls) * self.own_calls < EXPECTED_CALLS * self.all_calls
    }
}

#[derive(Default)]
struct KindState {
    frequency: Frequency,
    has_succeeded: bool,
    succeeded_before_faults: bool,
    answered_before_faults: bool,
    /// The operations between its first success and the first fault.
    before_faults: OutageRate,
    since_healing: SinceHealing,
}

/// The operations of a kind that began after the last fault.
#[derive(Default)]
struct SinceHealing {
    has_answer: bool,
    has_worked: bool,
    /// The outages since it last worked.
    outages: u64,
    answers_in_a_row: u64,
    /// The outages of each key since its last answer.
    keys: BTreeMap<Value, Frequency>,
}

impl SinceHealing {
    /// A kind that `is_unreliable` had outages even before any fault.
    fn add(&mut self, completion: Completion<'_>, is_unreliable: bool) {
        if completion.is_answer() {
            self.has_answer = true;
            self.answers_in_a_row += 1;
            if is_unreliable || self.answers_in_a_row >= self.outages.min(IN_A_ROW) {
                (self.has_worked, self.outages) = (true, 0);
            }
        } else if completion.class == Some(ErrorClass::Outage) {
            self.outages += 1;
            self.answers_in_a_row = 0;
        }
    }

    fn add_key(&mut self, key: &Value, completion: Completion<'_>, all_calls: u64) {
        if completion.is_answer() {
            self.keys.remove(key);
        } else if completion.class == Some(ErrorClass::Outage) && self.keys.len() < MAX_KEYS {
            self.keys.entry(key.clone()).or_default().add(all_calls);
        }
    }

    fn works(&self, is_unreliable: bool) -> bool {
        self.has_worked && self.outages < if is_unreliable { IN_A_ROW } else { 1 }
    }
}

/// Any node, and this one if there is one.
pub(super) fn scopes(node: Option<NodeId>) -> impl Iterator<Item = Option<NodeId>> {
    std::iter::once(None).chain(node.map(Some))
}

impl Answers {
    pub(super) fn new(peers: Peers) -> Answers {
        let (kinds, destinations, pending) = Default::default();
        Answers { peers, kinds, destinations, pending, has_had_fault: false, healed: None }
    }

    pub(super) fn invoke(&mut self, Invocation { worker, call, node, time }: Invocation<'_>) {
        self.pending.insert(worker, ((call.f.clone(), node), time));
    }

    pub(super) fn complete(
        &mut self,
        Invocation { worker, call, node, time }: Invocation<'_>,
        completion: Completion<'_>,
        is_during_fault: bool,
    ) {
        self.pending.remove(&worker);
        let is_unreliable = self.is_unreliable(&call.f);
        let completion = self.with_new_errors_as_outages(&call.f, completion);
        // While a node starts, all its keys fail.
        let concerns_key = !is_unreliable
            && self.kind(&call.f, node).is_some_and(|it| it.since_healing.has_answer);
        for node in scopes(node) {
            let destination = self.destinations.entry(node).or_default();
            destination.calls += 1;
            destination.workers.insert(worker);
            let kind = self.kinds.entry((call.f.clone(), node)).or_default();
            kind.frequency.add(destination.calls);
            kind.has_succeeded |= completion.class.is_none();
            if !self.has_had_fault {
                kind.succeeded_before_faults = kind.has_succeeded;
                kind.answered_before_faults |= completion.is_answer();
                if kind.has_succeeded {
                    kind.before_faults.add(completion.class);
                }
            }
            let since_healing = &mut kind.since_healing;
            let is_explained =
                is_during_fault && !completion.is_answer() && since_healing.works(is_unreliable);
            if self.healed.is_none_or(|healed| time < healed) || is_explained {
                continue;
            }
            since_healing.add(completion, is_unreliable);
            if let Some(key) = &call.key
                && (concerns_key || completion.is_answer())
            {
                since_healing.add_key(key, completion, destination.calls_since_healing());
            }
        }
    }

    /// An unclear error is probably no refusal if its kind had none before the faults.
    fn with_new_errors_as_outages<'a>(
        &self,
        f: &Name,
        completion: Completion<'a>,
    ) -> Completion<'a> {
        let is_new = self.has_had_fault
            && completion.class == Some(ErrorClass::Unclear)
            && self.kind(f, None).is_some_and(|kind| kind.before_faults.unclear == 0);
        if is_new {
            Completion { class: Some(ErrorClass::Outage), ..completion }
        } else {
            completion
        }
    }

    pub(super) fn retire(&mut self, worker: u32) {
        for destination in self.destinations.values_mut() {
            destination.workers.remove(&worker);
        }
    }

    pub(super) fn begin_fault(&mut self) {
        self.has_had_fault = true;
    }

    pub(super) fn end_fault(&mut self, now: Time) {
        self.healed = Some(now);
        for kind in self.kinds.values_mut() {
            kind.since_healing = SinceHealing::default();
        }
        for destination in self.destinations.values_mut() {
            destination.calls_at_healing = destination.calls;
        }
    }

    fn kind(&self, f: &Name, node: Option<NodeId>) -> Option<&KindState> {
        self.kinds.get(&(f.clone(), node))
    }

    fn is_unreliable(&self, f: &Name) -> bool {
        self.kind(f, None).is_some_and(|kind| kind.before_faults.outages > 0)
    }

    fn must_serve(&self, f: &Name, node: NodeId) -> bool {
        let has_served =
            |peer| self.kind(f, Some(peer)).is_some_and(|it| it.succeeded_before_faults);
        self.peers.must_serve(node, has_served)
    }

    /// The outages of a kind before any fault; `None` unless it must recover at this node, or at any.
    pub(super) fn baseline(&self, f: &Name, node: Option<NodeId>) -> Option<OutageRate> {
        let kind = self.kind(f, node).filter(|kind| kind.has_succeeded)?;
        node.is_none_or(|node| self.must_serve(f, node)).then_some(kind.before_faults)
    }

    /// The kind and the start of the pending operation that began first.
    pub(super) fn oldest_pending(&self) -> Option<(&Name, Time)> {
        self.pending.values().map(|((f, _), since)| (f, *since)).min_by_key(|(_, since)| *since)
    }

    /// A kind or a key that has not worked since the last fault, in words.
    pub(super) fn awaited(&self) -> Option<String> {
        self.healed?;
        self.kinds.iter().find_map(|((f, node), kind)| {
            let destination = &self.destinations[node];
            if !kind.answered_before_faults
                || destination.workers.is_empty()
                || node.is_some_and(|node| !self.must_serve(f, node))
            {
                return None;
            }
            let is_called =
                kind.frequency.is_still_called(destination.calls) || self.is_pending(f, *node);
            if is_called && !kind.since_healing.works(self.is_unreliable(f)) {
                return Some(describe(f, *node, None));
            }
            let (key, _) = kind.since_healing.keys.iter().find(|(_, outages)| {
                outages.own_calls >= MIN_KEY_OUTAGES
                    && outages.is_still_called(destination.calls_since_healing())
            })?;
            Some(describe(f, *node, Some(key)))
        })
    }

    fn is_pending(&self, f: &Name, node: Option<NodeId>) -> bool {
        let mut pending = self.pending.values();
        pending.any(|((other, at), _)| other == f && (node.is_none() || *at == node))
    }
}

impl Destination {
    fn calls_since_healing(&self) -> u64 {
        self.calls - self.calls_at_healing
    }
}
