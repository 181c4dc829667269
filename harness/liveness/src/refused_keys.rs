//! [`RefusedKeys`]: the keys on which a kind has only been refused since the last fault, as behind a lock
//! that a crash has left.
//!
//! They are not retried, since the load alone knows which call may succeed on a key.

use std::collections::BTreeMap;
use std::time::Duration;

use danso_vocab::{Time, Value};
use rustc_hash::FxHashMap;

use crate::attempt::{Attempt, Clock, Reply, Terms};
use crate::conditions::Conditions;
use crate::place::{EXPECTED_CALLS, Progress};

/// With fewer successes, an operation may succeed only once on each key.
const MIN_SUCCESSES: u64 = 3;

/// The answers on one key.
#[derive(Clone, Copy, Debug, Default)]
struct Answers {
    count: u64,
    /// The calls of the load at the first of them, and its progress at the last.
    first: u64,
    last: Progress,
    successes: u64,
    /// Their count at the last success, and when that was invoked.
    until_success: u64,
    last_success: Time,
    /// Whether it has run out before the first fault.
    is_used_up: bool,
}

impl Answers {
    /// Whether the refusals since its last success are more than chance explains.
    fn has_many_refusals(self) -> bool {
        (self.count - self.until_success) * self.successes >= EXPECTED_CALLS * self.until_success
    }
}

/// The refusals of a key in the current period.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RefusedKey {
    answers: Answers,
    clock: Clock,
    pub(crate) span: (Time, Time),
}

impl RefusedKey {
    pub(crate) fn has_many_refusals(self) -> bool {
        self.answers.has_many_refusals()
    }

    pub(crate) fn lasted(self) -> Duration {
        self.clock.now()
    }

    pub(crate) fn is_overdue(self, deadline: Duration) -> bool {
        self.has_many_refusals() && self.lasted() >= deadline
    }

    /// Whether the load can be expected to return to it.
    pub(crate) fn is_still_called(self, now: Progress) -> bool {
        let Answers { count, first, last, .. } = self.answers;
        now.still_expects(last, EXPECTED_CALLS * (last.calls - first).div_ceil(count - 1), false)
    }
}

/// See the [module](self).
#[derive(Clone, Debug, Default)]
pub(crate) struct RefusedKeys {
    answers: FxHashMap<Value, Answers>,
    pub(crate) current: BTreeMap<Value, RefusedKey>,
}

impl RefusedKeys {
    /// Adds an attempt that had an answer.
    pub(crate) fn add(
        &mut self,
        key: Value,
        attempt: Attempt,
        conditions: &Conditions,
        terms: Terms,
        now: Progress,
    ) {
        let earlier = self.current.remove(&key);
        let new = Answers { first: now.calls, ..Answers::default() };
        let refused_key = (attempt.reply == Reply::Refusal).then(|| key.clone());
        let answers = self.answers.entry(key).or_insert(new);
        (answers.count, answers.last) = (answers.count + 1, now);
        let Some(key) = refused_key else {
            // A refusal that the test names is as good as a success.
            answers.successes += 1;
            (answers.until_success, answers.last_success) = (answers.count, attempt.invoked);
            answers.is_used_up = false;
            return;
        };
        answers.is_used_up |= !conditions.has_had_fault && answers.has_many_refusals();
        let has_stopped = answers.successes >= MIN_SUCCESSES
            && !answers.is_used_up
            && answers.last_success < conditions.period;
        if has_stopped && conditions.has_had_fault && attempt.invoked >= conditions.period {
            let (mut clock, since) =
                earlier.map_or((Clock::default(), attempt.invoked), |it| (it.clock, it.span.0));
            clock.advance(attempt, terms);
            let span = (since, attempt.ended);
            self.current.insert(key, RefusedKey { answers: *answers, clock, span });
        }
    }
}
