//! [`Period`]: the errors in a period without faults.
//!
//! The deadline of an operation begins once all nodes are ready, or with its first error if that is
//! later: damage may show only when a cache or a session expires. What has failed beyond its deadline
//! stays on record, even if it works again later.

use std::collections::BTreeMap;
use std::time::Duration;

use danso_record::notes::recovery::{
    AnswersInARow, Attempts, ErrorClass, MAX_KEYS, OutageRate, QuietPeriod, Recovery,
};
use danso_vocab::{FaultId, Name, NodeId, Time, Value};

use super::answers::{Answers, scopes};
use super::{Completion, Invocation};

/// A kind of operation at one node or at any, on one key or on any.
type Subject = (Name, Option<NodeId>, Option<Value>);

/// See the [module](self).
pub(super) struct Period {
    after: FaultId,
    began: Time,
    deadline: Duration,
    /// Since when all nodes are known to be ready.
    ready: Option<Time>,
    failing: BTreeMap<Subject, Failure>,
    overdue: BTreeMap<Subject, Attempts>,
}

/// The operations of a subject that has not recovered.
struct Failure {
    /// Those since its first error.
    all: Count,
    /// Those since its last answer.
    errors: Option<Count>,
}

struct Count {
    since: Time,
    attempts: Attempts,
    /// The answers in a row of each worker.
    in_a_row: BTreeMap<u32, AnswersInARow>,
}

impl Count {
    fn new(since: Time, before: OutageRate) -> Count {
        Count { since, attempts: Attempts::new(before, true), in_a_row: BTreeMap::new() }
    }

    /// `is_late` says whether this operation began after a deadline that counts from the given time.
    fn add(&mut self, worker: u32, completion: Completion<'_>, is_late: impl Fn(Time) -> bool) {
        let Completion { outcome, class, time } = completion;
        self.attempts.add(outcome, class, is_late(self.since), time);
        self.attempts.add_to_reliability(class, self.in_a_row.entry(worker).or_default());
    }
}

impl Period {
    pub(super) fn new(after: FaultId, began: Time, deadline: Duration) -> Period {
        let (failing, overdue) = Default::default();
        Period { after, began, deadline, ready: None, failing, overdue }
    }

    /// The period that follows this one without a further fault.
    pub(super) fn successor(&self, now: Time) -> Period {
        Period::new(self.after, now, self.deadline)
    }

    pub(super) fn began(&self) -> Time {
        self.began
    }

    pub(super) fn is_ready(&self) -> bool {
        self.ready.is_some()
    }

    pub(super) fn set_ready(&mut self, now: Time) {
        self.ready = Some(now);
    }

    pub(super) fn has_errors(&self) -> bool {
        !self.failing.is_empty()
    }

    pub(super) fn is_overdue(&self) -> bool {
        !self.overdue.is_empty()
    }

    /// Counts an operation that `answers` does not contain yet.
    pub(super) fn add(
        &mut self,
        invocation: Invocation<'_>,
        completion: Completion<'_>,
        answers: &Answers,
    ) {
        if invocation.time < self.began || completion.is_answer() && self.failing.is_empty() {
            return;
        }
        let call = invocation.call;
        let is_error = !completion.is_answer();
        for node in scopes(invocation.node) {
            let Some(before) = answers.baseline(&call.f, node) else { continue };
            self.count((call.f.clone(), node, None), is_error, before, invocation, completion);
            if call.key.is_some() {
                let subject = (call.f.clone(), node, call.key.clone());
                let begins_failure = is_error && self.failing.len() < MAX_KEYS;
                self.count(subject, begins_failure, before, invocation, completion);
            }
        }
    }

    fn count(
        &mut self,
        subject: Subject,
        begins_failure: bool,
        before: OutageRate,
        Invocation { worker, time, .. }: Invocation<'_>,
        completion: Completion<'_>,
    ) {
        if begins_failure {
            let new = || Failure { all: Count::new(time, before), errors: None };
            self.failing.entry(subject.clone()).or_insert_with(new);
        }
        let Some(failure) = self.failing.get_mut(&subject) else { return };
        let is_late =
            |since: Time| self.ready.is_some_and(|ready| time >= ready.max(since) + self.deadline);
        failure.all.add(worker, completion, is_late);
        if completion.is_answer() {
            failure.errors = None;
            // Any answer shows that a key is available.
            if failure.all.attempts.is_decided() || subject.2.is_some() {
                self.failing.remove(&subject);
            }
            return;
        }
        // Unclear errors before the first outage would keep the outages from being a proof.
        if completion.class == Some(ErrorClass::Outage) {
            failure.errors.take_if(|errors| errors.attempts.unclear == errors.attempts.count());
        }
        let errors = failure.errors.get_or_insert_with(|| Count::new(time, before));
        errors.add(worker, completion, is_late);
        let (errors, all) = (&errors.attempts, &failure.all.attempts);
        let has_proof = self.overdue.get(&subject).is_some_and(is_proof);
        if errors.fails_at_deadline() && (is_proof(errors) || !has_proof) {
            self.overdue.insert(subject, errors.clone());
        } else if all.is_partial() && all.fails_at_deadline() && !has_proof {
            self.overdue.insert(subject, all.clone());
        }
    }

    /// What has failed beyond the deadline, if anything has.
    pub(super) fn finish(self) -> Option<QuietPeriod> {
        if !self.is_overdue() {
            return None;
        }
        let ready = self.ready?;
        let mut recovery = Recovery { after: Some(self.after), ..Recovery::default() };
        for ((f, node, key), attempts) in self.overdue {
            let kind = (f.to_string(), node);
            match key {
                Some(key) => recovery.keys.entry(kind).or_default().insert(key, attempts),
                None => recovery.kinds.insert(kind, attempts),
            };
        }
        Some(QuietPeriod { ready, recovery })
    }
}

/// Whether these attempts are all certain errors. Weaker evidence never replaces them.
fn is_proof(attempts: &Attempts) -> bool {
    attempts.has_only_errors() && attempts.unclear == 0
}
