//! [`FirstOperations`]: what the load shows before its faults begin. A mistake in the test then shows
//! at once, and is not blamed on a fault.
//!
//! It only observes. A client that worked alone, even on a key of its own, would prevent each race at
//! the first use of a table, a pool or a cache.
//!
//! Nothing waits or ends early if the test expects a verdict other than `valid`, or if a fault has an
//! explicit time or point.

use std::collections::BTreeMap;
use std::time::Duration;

use danso_record::errors::is_timeout;
use danso_record::notes::{Exchange, FailedRehearsal};
use danso_vocab::error_code::ErrorClass;
use danso_vocab::error_code::ErrorCode;
use danso_vocab::{Name, Outcome, Time};
use tokio::time::Instant;

use crate::target::answer::Answer;

/// How many answers to each kind of operation are awaited, and for how long after the first outcome.
const ANSWERS: u32 = 2;
const USUAL_TIME: Duration = Duration::from_secs(1);
/// How long an operation that has never succeeded may get only undeclared errors.
const MAX_FAILING: Duration = Duration::from_secs(10);
/// The most requests of answered operations that are kept.
const MAX_EXCHANGES: usize = 200;

/// See the [module](self).
pub(super) struct FirstOperations {
    kinds: BTreeMap<Name, Outcomes>,
    exchanges: Vec<Exchange>,
    /// When the wait for kinds without any outcome ends.
    until: Instant,
    /// How long a kind may meet only outages: the system may still be warming up.
    max_outage: Duration,
}

#[derive(Default)]
struct Outcomes {
    answers: u32,
    /// Its errors, until it gets an answer.
    errors: Option<Errors>,
}

struct Errors {
    first: Instant,
    last: Instant,
    limit: Duration,
    text: Name,
    exchanges: Vec<Exchange>,
}

/// What to do after the operations so far.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Progress {
    /// Wait for more; this describes a kind that has only errors.
    Waiting(Option<String>),
    /// This kind has had only errors for this long. The last one was a timeout, or not.
    Failing {
        f: Name,
        time: Duration,
        has_timed_out: bool,
    },
    Done,
}

impl FirstOperations {
    /// For a load of this length with these kinds of operations.
    pub(super) fn new(kinds: &[Name], load: Duration) -> FirstOperations {
        FirstOperations {
            kinds: kinds.iter().map(|f| (f.clone(), Outcomes::default())).collect(),
            exchanges: Vec::new(),
            until: Instant::now() + MAX_FAILING,
            max_outage: load.max(MAX_FAILING),
        }
    }

    /// Adds an operation that has just ended.
    pub(super) fn add(
        &mut self,
        f: &Name,
        invoked: Time,
        outcome: &Outcome,
        class: Option<ErrorClass>,
        answer: Answer,
    ) {
        let now = Instant::now();
        self.until = self.until.min(now + USUAL_TIME);
        let texts = answer.exchanges.into_iter().flatten();
        let exchanges = texts.map(|[request, response]| Exchange { invoked, request, response });
        let kind = self.kinds.entry(f.clone()).or_default();
        let is_answered =
            kind.answers > 0 || answer.is_declared || class == Some(ErrorClass::Refusal);
        match outcome {
            Outcome::Fail(text) | Outcome::Info(text) if !is_answered => {
                let is_outage = class == Some(ErrorClass::Outage);
                kind.errors = Some(Errors {
                    first: kind.errors.as_ref().map_or(now, |errors| errors.first),
                    last: now,
                    limit: if is_outage { self.max_outage } else { MAX_FAILING },
                    text: text.clone(),
                    exchanges: exchanges.collect(),
                });
            }
            _ => {
                *kind = Outcomes { answers: kind.answers + 1, errors: None };
                self.exchanges.extend(exchanges);
                self.exchanges.truncate(MAX_EXCHANGES);
            }
        }
    }

    /// `has_exception` says whether a node has printed one. Then its errors are not those of a warm-up.
    pub(super) fn progress(&self, has_exception: impl Fn() -> bool) -> Progress {
        let failing = self.kinds.iter().filter_map(|(f, kind)| Some((f, kind.errors.as_ref()?)));
        // The generators may no longer produce an operation.
        let failing = failing.filter(|(_, errors)| errors.last.elapsed() < MAX_FAILING);
        let limit = |errors: &Errors| {
            let is_due = errors.last - errors.first >= MAX_FAILING;
            if is_due && !asks_to_wait(&errors.text) && has_exception() {
                MAX_FAILING
            } else {
                errors.limit
            }
        };
        match failing.min_by_key(|(_, errors)| errors.first + limit(errors)) {
            Some((f, errors)) if errors.last - errors.first >= limit(errors) => Progress::Failing {
                f: f.clone(),
                time: limit(errors),
                has_timed_out: is_timeout(&errors.text),
            },
            Some((f, errors)) => {
                Progress::Waiting(Some(format!("no {f} has succeeded yet: {}", errors.text)))
            }
            None if self.kinds.values().all(|kind| kind.answers >= ANSWERS) => Progress::Done,
            None if Instant::now() >= self.until => Progress::Done,
            None => Progress::Waiting(None),
        }
    }

    /// What is recorded if they end the run.
    pub(super) fn into_report(mut self) -> FailedRehearsal {
        let errors = self.kinds.into_values().filter_map(|kind| kind.errors);
        self.exchanges.extend(errors.flat_map(|errors| errors.exchanges));
        FailedRehearsal { exchanges: self.exchanges, ..FailedRehearsal::default() }
    }
}

/// Whether a service that is still warming up would cause this error.
fn asks_to_wait(error: &str) -> bool {
    is_timeout(error)
        || ErrorCode::NoConnection.is_code_of(error)
        || matches!(ErrorCode::word_of(error), "http-502" | "http-503" | "http-504")
}
