//! [`Progress`]: the attempts of the recovery phase so far, and what it still waits for.

use std::collections::{BTreeMap, BTreeSet};

use danso_record::errors::is_timeout;
use danso_record::notes::recovery::{
    AnswersInARow, Attempts, ErrorClass, Kind, MAX_KEYS, OutageRate, Recovery,
};
use danso_vocab::error_code::ErrorCode;
use danso_vocab::{NodeId, Outcome, Time, Value};

use crate::cluster::SilentNodes;
use crate::run::interpreter::Attempt;

/// See the [module](self).
#[derive(Default)]
pub(super) struct Progress {
    /// Its keys are those that have not recovered yet.
    pub(super) recovery: Recovery,
    /// Whether unclear errors are retried like outages.
    pub(super) doubts_unclear: bool,
    /// How many calls are made for what the generators do not call, and how many have been made since
    /// the last attempt that mattered.
    pub(super) max_idle_calls: u64,
    pub(super) idle_calls: u64,
    /// The operations whose keys are retried if they meet their first outage in this phase.
    pub(super) retried: BTreeMap<String, OutageRate>,
    /// The answers in a row of each worker. Those of several workers end in no meaningful order:
    /// errors may be much faster than successes, or much slower.
    pub(super) in_a_row: BTreeMap<(u32, Kind, Option<Value>), AnswersInARow>,
    /// The key that was last handed out for each kind.
    pub(super) last_keys: BTreeMap<Kind, Value>,
    /// The operations whose last attempt at a node has timed out.
    pub(super) timed_out: BTreeSet<(NodeId, String)>,
}

impl Progress {
    /// The operations for which the phase continues.
    fn awaited(&self) -> impl Iterator<Item = (&str, &Attempts)> {
        let is_patient = self.idle_calls < self.max_idle_calls;
        let all = self.recovery.all().map(|((f, _), _, attempts)| (f.as_str(), attempts));
        all.filter(move |(_, it)| it.has_only_errors() || !it.is_decided() && is_patient)
    }

    pub(super) fn is_done(&self) -> bool {
        self.awaited().next().is_none()
    }

    /// The names of some of those operations.
    pub(super) fn awaited_names(&self) -> BTreeSet<&str> {
        self.awaited().take(self.recovery.kinds.len() + 1).map(|(f, _)| f).collect()
    }

    /// Whether further attempts after the deadline would not change the verdict.
    pub(super) fn is_conclusive(&self) -> bool {
        // The first attempt may be waiting for its timeout.
        let failing =
            || self.awaited().map(|(_, it)| it).filter(|it| it.is_failing() || it.count() == 0);
        self.idle_calls >= self.max_idle_calls
            || failing().all(Attempts::fails_at_deadline)
            || failing().any(|it| it.has_only_errors() && it.fails_at_deadline() && it.unclear == 0)
    }

    /// The nodes at which a kind of operation has had only errors, and last a timeout.
    pub(super) fn silent_nodes(&self) -> SilentNodes {
        let mut nodes = SilentNodes::new();
        for (node, f) in &self.timed_out {
            let attempts = |at| self.recovery.kinds.get(&(f.clone(), at));
            if [None, Some(*node)].into_iter().filter_map(attempts).any(Attempts::has_only_errors) {
                nodes.entry(*node).or_default().insert(f.clone());
            }
        }
        nodes
    }

    /// The keys take turns. After the deadline, one that has failed again is tried until that is certain.
    pub(super) fn next_key(&mut self, f: &str, node: Option<NodeId>) -> Option<Value> {
        for node in [node, None] {
            let kind = (f.to_owned(), node);
            let Some(keys) = self.recovery.keys.get(&kind) else { continue };
            let later = self.last_keys.get(&kind).and_then(|last| {
                let mut later = keys.range(last..);
                later.find(|(key, it)| *key != last || it.late > 0 && !it.fails_at_deadline())
            });
            if let Some((key, _)) = later.or(keys.first_key_value()) {
                self.last_keys.insert(kind, key.clone());
                return Some(key.clone());
            }
        }
        None
    }

    /// Counts an attempt that has ended `now`. It `is_late` if it began after the deadline.
    ///
    /// A kind may have a few answers in a row by luck. So if it had no errors before the faults, it is
    /// observed until the phase ends, and further errors make it undecided again. For a kind that always
    /// had errors, repeating the comparison would only find differences that are due to chance.
    pub(super) fn add(&mut self, attempt: &Attempt<'_>, is_late: bool, now: Time) {
        let is_running = !self.is_done();
        if !is_late && is_running {
            self.add_failed_key(attempt);
        }
        if let Some(node) = attempt.node
            && !is_abandoned(attempt.outcome)
        {
            let place = (node, attempt.call.f.to_string());
            match attempt.outcome {
                Outcome::Info(error) | Outcome::Fail(error) if is_timeout(error) => {
                    self.timed_out.insert(place)
                }
                _ => self.timed_out.remove(&place),
            };
        }
        self.idle_calls += u64::from(attempt.is_drawn && !self.is_elsewhere(attempt.node));
        for node in BTreeSet::from([None, attempt.node]) {
            let kind = (attempt.call.f.to_string(), node);
            let mut count = |attempts: &mut Attempts, key: Option<&Value>| {
                let is_open = !attempts.is_decided();
                let is_observed = is_open || is_running && attempts.had_no_errors_before();
                attempts.add(attempt.outcome, attempt.class, is_late, now);
                if is_observed && !is_abandoned(attempt.outcome) {
                    let id = (attempt.worker, kind.clone(), key.cloned());
                    attempts
                        .add_to_reliability(attempt.class, self.in_a_row.entry(id).or_default());
                    if is_open {
                        self.idle_calls = 0;
                    }
                }
            };
            if attempt.is_drawn
                && let Some(attempts) = self.recovery.kinds.get_mut(&kind)
            {
                count(attempts, None);
            }
            if let Some((keys, key)) =
                self.recovery.keys.get_mut(&kind).zip(attempt.call.key.as_ref())
                && let Some(attempts) = keys.get_mut(key)
            {
                count(attempts, Some(key));
                // Any answer shows that a key is available, as long as its kind of operation works.
                let lacks_answer = self.doubts_unclear && attempts.has_only_errors();
                if attempts.reliability.is_some_and(|it| it.is_restored()) && !lacks_answer {
                    keys.remove(key);
                }
            }
        }
    }

    /// Whether some nodes have only errors, and this is none of them. Their workers pause after each
    /// error, so calls at other nodes must not count as idle calls.
    fn is_elsewhere(&self, node: Option<NodeId>) -> bool {
        let failing = self.recovery.kinds.iter().filter(|(_, attempts)| attempts.has_only_errors());
        let mut failing = failing.filter_map(|((_, at), _)| *at).peekable();
        failing.peek().is_some() && failing.all(|at| Some(at) != node)
    }

    fn add_failed_key(&mut self, Attempt { call, class, is_drawn, .. }: &Attempt<'_>) {
        let Some((key, before)) = call.key.as_ref().zip(self.retried.get(&*call.f)) else { return };
        let is_new_error = match class {
            Some(ErrorClass::Outage) => true,
            Some(ErrorClass::Unclear) => self.doubts_unclear && before.unclear == 0,
            Some(ErrorClass::Refusal) | None => false,
        };
        if *is_drawn && is_new_error {
            let keys = self.recovery.keys.entry((call.f.to_string(), None)).or_default();
            if keys.len() < MAX_KEYS {
                keys.entry(key.clone())
                    .or_insert_with(|| Attempts::new(*before, self.doubts_unclear));
            }
        }
    }
}

fn is_abandoned(outcome: &Outcome) -> bool {
    matches!(outcome, Outcome::Info(error) if ErrorCode::LoadEnded.is_code_of(error))
}

#[cfg(test)]
mod tests {
    use danso_vocab::Call;

    use super::*;

    /// A phase that awaits `add` and `get`, which had this many outages in 50 calls before any fault.
    fn awaiting_two_kinds(outages: u64) -> Progress {
        let mut progress = Progress { max_idle_calls: 100, ..Progress::default() };
        for f in ["add", "get"] {
            let attempts = Attempts::new(OutageRate { all: 50, outages, unclear: 0 }, true);
            progress.recovery.kinds.insert((f.to_owned(), None), attempts);
        }
        progress
    }

    /// In these outcomes, `x` is an outage, `?` an unclear error, and `.` a success.
    fn perform(progress: &mut Progress, f: &'static str, outcomes: &str) {
        let (call, began) = (&Call::new(f, 1), tokio::time::Instant::now());
        for letter in outcomes.chars() {
            let class = match letter {
                'x' => Some(ErrorClass::Outage),
                '?' => Some(ErrorClass::Unclear),
                _ => None,
            };
            let outcome = &class.map_or(Outcome::Ok(Value::Nil), |_| Outcome::Info("503".into()));
            let attempt =
                Attempt { worker: 0, call, is_drawn: true, node: None, began, outcome, class };
            progress.add(&attempt, false, Time::ZERO);
        }
    }

    #[test]
    fn new_errors_count_after_a_lucky_start() {
        for errors in ["x..", "?.."] {
            let mut progress = awaiting_two_kinds(0);
            perform(&mut progress, "add", ".....");
            perform(&mut progress, "add", &errors.repeat(10));
            perform(&mut progress, "get", ".....");
            assert_eq!(progress.awaited_names(), BTreeSet::from(["add"]), "{errors}");
            perform(&mut progress, "add", &".".repeat(80));
            assert!(progress.is_done(), "{errors}");
            // The phase could not retry an operation that fails while it ends.
            perform(&mut progress, "get", "x");
            assert!(progress.is_done(), "{errors}");
        }
    }

    #[test]
    fn a_kind_that_always_had_errors_is_decided_once() {
        let mut progress = awaiting_two_kinds(10);
        perform(&mut progress, "add", ".....x.x.x.");
        perform(&mut progress, "get", ".....");
        assert!(progress.is_done());
    }

    #[test]
    fn answers_to_a_decided_kind_do_not_prolong_the_wait_for_an_uncalled_one() {
        let mut progress = awaiting_two_kinds(0);
        perform(&mut progress, "add", &".".repeat(105));
        assert!(progress.is_done());
    }

    #[test]
    fn calls_at_a_healthy_node_do_not_end_the_wait_for_a_failing_one() {
        let mut progress = Progress { max_idle_calls: 10, ..Progress::default() };
        let kind = ("add".to_owned(), Some(NodeId(1)));
        progress.recovery.kinds.insert(kind, Attempts::new(OutageRate::default(), true));
        let (call, began) = (&Call::new("add", 1), tokio::time::Instant::now());
        let (ok, error) = (Outcome::Ok(Value::Nil), Outcome::Fail("http-500".into()));
        let attempt = |node: u16, outcome, class| {
            let (worker, node) = (node.into(), Some(NodeId(node)));
            Attempt { worker, call, is_drawn: true, node, began, outcome, class }
        };
        for _ in 0..3 {
            assert!(!progress.is_conclusive());
            progress.add(&attempt(1, &error, Some(ErrorClass::Outage)), true, Time::ZERO);
            for _ in 0..20 {
                progress.add(&attempt(2, &ok, None), true, Time::ZERO);
            }
        }
        assert!(progress.is_conclusive());
    }
}
