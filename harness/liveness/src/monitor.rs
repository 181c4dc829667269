//! [`Monitor`]: passes each event to the obligations that it concerns.

mod next;

use std::collections::BTreeMap;

use danso_vocab::error_code::ErrorClass;
use danso_vocab::{Event, NodeId, Note, Outcome, Process, Time, Value};
use rustc_hash::FxHashMap;

pub use self::next::{MAX_LOOKS, Next};
use crate::attempt::{Attempt, Reply, Terms};
use crate::conditions::Conditions;
use crate::obligations::{Failure, Obligations, Subject};
use crate::place::{Lapse, Place, Progress};
use crate::refused_keys::RefusedKeys;

/// A kind of operation.
#[derive(Clone, Debug)]
struct Kind {
    f: String,
    /// All its operations, and those at each node.
    anywhere: Place,
    nodes: BTreeMap<NodeId, Place>,
    refused_keys: RefusedKeys,
}

impl Kind {
    fn places(&self) -> impl Iterator<Item = (Option<NodeId>, &Place)> {
        let nodes = self.nodes.iter().map(|(node, place)| (Some(*node), place));
        std::iter::once((None, &self.anywhere)).chain(nodes)
    }

    fn place(&self, node: Option<NodeId>) -> Option<&Place> {
        node.map_or(Some(&self.anywhere), |node| self.nodes.get(&node))
    }

    fn place_mut(&mut self, node: Option<NodeId>) -> &mut Place {
        match node {
            Some(node) => self.nodes.entry(node).or_default(),
            None => &mut self.anywhere,
        }
    }

    fn for_each_place(&mut self, mut change: impl FnMut(Option<NodeId>, &mut Place)) {
        change(None, &mut self.anywhere);
        self.nodes.iter_mut().for_each(|(node, place)| change(Some(*node), place));
    }

    /// Whether it must work at this node: all nodes of its role have served it before the first fault.
    /// Otherwise that may depend on which of them leads.
    fn must_serve(&self, node: NodeId, obligations: &Obligations) -> bool {
        let has_served =
            |peer| self.nodes.get(peer).is_some_and(|it| it.totals.succeeded_before_faults);
        obligations.peers(node).is_some_and(|peers| peers.iter().all(has_served))
    }
}

/// Any node, and this one if there is one.
fn scopes(node: Option<NodeId>) -> impl Iterator<Item = Option<NodeId>> {
    std::iter::once(None).chain(node.map(Some))
}

fn failure(f: &str, node: Option<NodeId>, lapse: Lapse, period: Time) -> Failure {
    let Lapse { key, shortfall, span } = lapse;
    let subject = Subject { f: f.to_owned(), key, node };
    Failure { subject, shortfall, period, span, is_final: false }
}

/// An operation that has begun.
#[derive(Clone, Debug)]
struct Pending {
    /// The position of its kind.
    kind: usize,
    node: Option<NodeId>,
    key: Option<Value>,
    invoked: Time,
    /// The number of answers at its node in this period, when it began.
    answers_before: u64,
}

/// See the [crate](crate).
#[derive(Clone, Debug)]
pub struct Monitor {
    obligations: Obligations,
    conditions: Conditions,
    kinds: Vec<Kind>,
    pending: FxHashMap<Process, Pending>,
    /// The time of the last event.
    now: Time,
    progress: Progress,
    /// That when the period began.
    progress_before_period: Progress,
    /// The calls of the load before it first ended.
    planned_calls: u64,
    /// Those of earlier periods.
    failures: Vec<Failure>,
}

impl Monitor {
    /// One that has seen no event.
    pub fn new(obligations: Obligations) -> Monitor {
        Monitor {
            obligations,
            conditions: Conditions::new(),
            kinds: Vec::new(),
            pending: FxHashMap::default(),
            now: Time::ZERO,
            progress: Progress::default(),
            progress_before_period: Progress::default(),
            planned_calls: 0,
            failures: Vec::new(),
        }
    }

    /// Takes the next event of the history, and the class of its error if it has one.
    pub fn observe(&mut self, time: Time, event: &Event, class: Option<ErrorClass>) {
        match event {
            Event::Invoke { process, node, call } => {
                self.invoke(time, *process, &call.f, *node, call.key.clone());
            }
            Event::Complete { process, outcome: Outcome::Ok(_) } => {
                self.complete(time, *process, None, class);
            }
            Event::Complete { process, outcome: Outcome::Fail(error) | Outcome::Info(error) } => {
                self.complete(time, *process, Some(error), class);
            }
            Event::Note(note) => self.note(time, note),
        }
    }

    fn advance(&mut self, time: Time) {
        if self.conditions.is_loading() {
            self.progress.time += time - self.now;
        }
        self.now = time;
    }

    fn terms(&self) -> Terms {
        Terms {
            deadline: self.obligations.deadline,
            ready: self.conditions.ready,
            has_cause: self.conditions.has_cause(),
            phase: self.conditions.phase.0,
        }
    }

    pub(crate) fn note(&mut self, time: Time, note: &Note) {
        self.advance(time);
        let (terms, period) = (self.terms(), self.conditions.period);
        let resumptions = self.conditions.resumptions;
        self.conditions.add(time, note, !self.kinds.is_empty());
        let progress = self.progress;
        if self.conditions.resumptions > resumptions {
            for kind in &mut self.kinds {
                kind.for_each_place(|_, place| place.last_retry = progress);
                if kind.anywhere.has_only_failed() {
                    kind.anywhere.last_call = progress;
                }
            }
        }
        if self.conditions.period == period {
            return;
        }
        self.progress_before_period = progress;
        for kind in &mut self.kinds {
            let f = kind.f.clone();
            kind.refused_keys.current.clear();
            kind.for_each_place(|node, place| {
                let lapses = place.end_period(terms, progress).into_iter();
                self.failures.extend(lapses.map(|lapse| failure(&f, node, lapse, period)));
            });
        }
    }

    pub(crate) fn invoke(
        &mut self,
        time: Time,
        process: Process,
        f: &str,
        node: Option<NodeId>,
        key: Option<Value>,
    ) {
        self.advance(time);
        let position = self.kinds.iter().position(|kind| kind.f == f).unwrap_or(self.kinds.len());
        if position == self.kinds.len() {
            let (anywhere, nodes, refused_keys) = Default::default();
            self.kinds.push(Kind { f: f.to_owned(), anywhere, nodes, refused_keys });
        }
        let is_load = u64::from(self.conditions.is_loading());
        self.progress.calls += is_load;
        if self.conditions.resumptions == 0 {
            self.planned_calls = self.progress.calls;
        }
        let kind = &mut self.kinds[position];
        for scope in scopes(node) {
            let place = kind.place_mut(scope);
            place.pending += 1;
            place.totals.load_calls += is_load;
        }
        let answers_before = kind.place_mut(node).track.answers;
        let pending = Pending { kind: position, node, key, invoked: time, answers_before };
        self.pending.insert(process, pending);
    }

    pub(crate) fn complete(
        &mut self,
        time: Time,
        process: Process,
        error: Option<&str>,
        class: Option<ErrorClass>,
    ) {
        self.advance(time);
        let Some(pending) = self.pending.remove(&process) else { return };
        for scope in scopes(pending.node) {
            let place = self.kinds[pending.kind].place_mut(scope);
            place.pending -= 1;
            if self.conditions.is_loading() {
                place.last_call = self.progress;
            }
        }
        let reply = match error {
            Some(error) => Reply::of_error(error, class, &self.obligations.inspection),
            None => Some(Reply::Success),
        };
        let Some(reply) = reply else { return };
        if let (Reply::Success, Some(node)) = (reply, pending.node) {
            self.conditions.add_success(node);
        }
        let attempt = Attempt { invoked: pending.invoked, ended: time, reply };
        self.add_to_period(&pending, attempt);
        self.remember_key(&pending, reply);
        for scope in scopes(pending.node) {
            let totals = &mut self.kinds[pending.kind].place_mut(scope).totals;
            totals.add(attempt, self.conditions.is_loading(), self.conditions.has_had_fault);
        }
        if let Some(key) = pending.key.filter(|_| reply.is_answer()) {
            let (terms, keys) = (self.terms(), &mut self.kinds[pending.kind].refused_keys);
            keys.add(key, attempt, &self.conditions, terms, self.progress);
        }
    }

    /// Counts an attempt, unless it says nothing about the current period.
    fn add_to_period(&mut self, pending: &Pending, attempt: Attempt) {
        let (terms, conditions) = (self.terms(), &self.conditions);
        let kind = &mut self.kinds[pending.kind];
        let is_error = !attempt.reply.is_answer();
        // A kind that has never succeeded may still be warming up. If it never does, the judge says so.
        let is_explained = kind.anywhere.totals.successes == 0 || conditions.is_out(pending.node);
        if attempt.invoked < conditions.period || is_error && is_explained {
            return;
        }
        for scope in scopes(pending.node) {
            let place = kind.place_mut(scope);
            // Errors during a fault only show that the damage of an earlier one goes on.
            if is_error && conditions.is_disturbed() && place.works() {
                continue;
            }
            place.add(attempt, (scope == pending.node).then_some(pending.answers_before), terms);
            place.track.has_answered_load |= !is_error && conditions.is_loading();
            if let Some(key) = &pending.key {
                place.add_to_key(key, attempt, terms, self.progress);
            }
        }
    }

    /// A key that has failed must be tried again, and at the same node if that must serve it.
    fn remember_key(&mut self, pending: &Pending, reply: Reply) {
        let Some(key) = pending.key.as_ref().filter(|_| self.obligations.retries_keys) else {
            return;
        };
        let kind = &mut self.kinds[pending.kind];
        for scope in scopes(pending.node) {
            let place = kind.place_mut(scope);
            if place.keys_to_retry.contains(key) {
                place.last_retry = self.progress;
                if reply.is_answer() {
                    place.keys_to_retry.remove(key);
                }
            }
        }
        if !reply.is_answer() {
            let node = pending.node.filter(|node| kind.must_serve(*node, &self.obligations));
            kind.place_mut(node).keys_to_retry.insert(key.clone());
        }
    }
}
