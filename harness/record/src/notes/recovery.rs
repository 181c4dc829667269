//! [`Recovery`]: whether each kind of operation works again after the last fault.
//!
//! The operations that test this follow the final reads and the checks, which must not see their
//! effects. So the history has only one note with their counts, and no checker judges their results.
//! A [`QuietPeriod`] has the same counts for the recorded operations after an earlier fault.

mod quiet_period;
mod reliability;
mod waiting;

use std::cmp::Reverse;
use std::collections::BTreeMap;

use danso_vocab::error_code::ErrorCode;
use danso_vocab::{FaultId, History, Name, NodeId, Note, Outcome, Time, Value};

pub use self::quiet_period::QuietPeriod;
pub use self::reliability::{IN_A_ROW, OutageRate, Reliability};
pub use self::waiting::AwaitedOperation;

/// The name of the note.
const NOTE: &str = "recovery";
/// After this many refusals, a kind counts as working without a success.
const ENOUGH_REFUSALS: u64 = 10;
/// This many errors after the deadline show that a kind still fails then.
const ENOUGH_LATE_ERRORS: u64 = 3;
/// The number of different errors of one kind that are kept.
const MAX_ERRORS: usize = 20;
/// The most keys with an outage that a run remembers.
pub const MAX_KEYS: usize = 10_000;
/// The most keys in the note.
const MAX_NOTED_KEYS: usize = 100;

/// What an operation that did not succeed says about the system.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ErrorClass {
    /// It works.
    Refusal,
    /// It did not answer, or reported a failure of its own.
    Outage,
    /// It may be either.
    Unclear,
}

/// A kind of operation, at one node or at any.
pub type Kind = (String, Option<NodeId>);

/// An operation with its key and its node, in words.
pub fn describe(f: &str, node: Option<NodeId>, key: Option<&Value>) -> String {
    let on = key.map(|key| format!(" on key {key}")).unwrap_or_default();
    let at = node.map(|node| format!(" at {node}")).unwrap_or_default();
    format!("{f}{on}{at}")
}

/// The operations of the recovery phase.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Recovery {
    /// The fault that ended last.
    pub after: Option<FaultId>,
    /// The kinds that succeeded during the load, but too rarely between that fault and this phase.
    pub kinds: BTreeMap<Kind, Attempts>,
    /// The keys whose last outcome was an outage, and that have not been seen to recover.
    pub keys: BTreeMap<Kind, BTreeMap<Value, Attempts>>,
}

/// The outcomes of one kind of operation.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Attempts {
    /// The number that succeeded.
    pub ok: u64,
    /// The number of refusals.
    pub refused: u64,
    /// The number of the others, by their error.
    pub errors: BTreeMap<String, u64>,
    /// How many of these may be refusals that the test does not declare.
    pub unclear: u64,
    /// How many of them began after the deadline.
    pub late: u64,
    /// When the last of those ended.
    pub last_late: Option<Time>,
    /// When the first one succeeded.
    pub first_ok: Option<Time>,
    /// `None` under rules by which one success suffices.
    pub reliability: Option<Reliability>,
    /// The same if each unclear error is an outage; `None` where such errors count as answers.
    pub with_unclear: Option<Reliability>,
}

/// The answers in a row that one worker has had, for each [`Reliability`] of its [`Attempts`].
#[derive(Clone, Copy, Debug, Default)]
pub struct AnswersInARow {
    without_outage: u64,
    without_error: u64,
}

impl Attempts {
    /// No attempts yet of an operation that had this rate before any fault.
    pub fn new(before: OutageRate, doubts_unclear: bool) -> Attempts {
        let untried = |before| Reliability { before, ..Reliability::default() };
        Attempts {
            reliability: Some(untried(before)),
            with_unclear: doubts_unclear.then(|| untried(before.with_unclear())),
            ..Attempts::default()
        }
    }

    /// Counts an attempt of a worker toward its reliability.
    pub fn add_to_reliability(&mut self, class: Option<ErrorClass>, of_worker: &mut AnswersInARow) {
        if let Some(reliability) = &mut self.reliability {
            reliability.add(class, &mut of_worker.without_outage);
        }
        if let Some(reliability) = &mut self.with_unclear {
            let is_unclear = class == Some(ErrorClass::Unclear);
            let class = if is_unclear { Some(ErrorClass::Outage) } else { class };
            reliability.add(class, &mut of_worker.without_error);
        }
    }

    /// Its reliability with unclear errors as outages, if it has had any that count.
    pub fn doubtful(&self) -> Option<Reliability> {
        let has_unclear = self.reliability.is_some_and(|it| it.after.unclear > 0);
        self.with_unclear.filter(|_| has_unclear)
    }

    /// Its reliability with all errors that count.
    pub fn worst_reliability(&self) -> Option<Reliability> {
        self.doubtful().or(self.reliability)
    }

    /// Whether it is known to have had no errors, not even unclear ones, before any fault.
    pub fn had_no_errors_before(&self) -> bool {
        self.with_unclear.is_some_and(|it| it.before.all > 0 && it.before.outages == 0)
    }

    fn has_lasting_outages(&self) -> bool {
        self.reliability.is_some_and(|it| it.after.outages > 0 && !it.is_restored())
    }

    fn has_lasting_unclear_errors(&self) -> bool {
        self.doubtful().is_some_and(|it| !it.is_restored_with_unclear())
    }

    /// The number of all.
    pub fn count(&self) -> u64 {
        self.ok + self.refused + self.errors.values().sum::<u64>()
    }

    /// Whether it has had errors, and has not recovered from them.
    pub fn is_failing(&self) -> bool {
        self.has_only_errors() || self.has_lasting_outages() || self.has_lasting_unclear_errors()
    }

    /// Whether it works at times, but still had errors after the deadline, and more than before any fault.
    pub fn is_partial(&self) -> bool {
        let has_more_unclear_errors = self.has_lasting_unclear_errors()
            && self.doubtful().is_some_and(|it| it.was_better_before());
        !self.has_only_errors()
            && self.late > 0
            && (self.has_more_outages() || has_more_unclear_errors)
    }

    /// Whether it has not recovered from outages that were rarer before any fault.
    pub fn has_more_outages(&self) -> bool {
        self.has_lasting_outages() && !self.reliability.is_some_and(|it| it.is_as_before())
    }

    /// Whether all attempts, and at least one, ended in errors.
    pub fn has_only_errors(&self) -> bool {
        self.ok == 0 && self.refused == 0 && !self.errors.is_empty()
    }

    /// Whether further attempts would add nothing.
    pub fn is_decided(&self) -> bool {
        (self.ok > 0 || self.refused >= ENOUGH_REFUSALS)
            && self.reliability.is_none_or(|it| it.is_restored())
            && !self.has_lasting_unclear_errors()
    }

    /// Whether it is failing, also after the deadline.
    pub fn fails_at_deadline(&self) -> bool {
        self.is_failing() && self.late >= ENOUGH_LATE_ERRORS
    }

    /// Counts an operation that has ended `now`. It `is_late` if it began after the deadline.
    pub fn add(&mut self, outcome: &Outcome, class: Option<ErrorClass>, is_late: bool, now: Time) {
        match outcome {
            Outcome::Ok(_) => {
                self.ok += 1;
                self.first_ok.get_or_insert(now);
            }
            _ if class == Some(ErrorClass::Refusal) => self.refused += 1,
            Outcome::Fail(error) | Outcome::Info(error) => {
                self.add_error(error);
                // An abandoned operation might have succeeded.
                if !ErrorCode::LoadEnded.is_code_of(error) {
                    self.unclear += u64::from(class == Some(ErrorClass::Unclear));
                    if is_late {
                        self.late += 1;
                        self.last_late = Some(now);
                    }
                }
            }
        }
    }

    fn add_error(&mut self, error: &Name) {
        let is_kept = self.errors.len() < MAX_ERRORS || self.errors.contains_key(&**error);
        *self
            .errors
            .entry(if is_kept { &**error } else { "other errors" }.to_owned())
            .or_default() += 1;
    }

    fn to_value(&self, (f, node): &Kind, key: Option<&Value>) -> Value {
        let count = |count: u64| Value::Int(count.cast_signed());
        let errors = self.errors.iter();
        let errors = errors.map(|(error, n)| Value::List(vec![error.as_str().into(), count(*n)]));
        Value::from_entries([
            ("f", f.as_str().into()),
            ("node", node.map_or(Value::Nil, |node| count(node.0.into()))),
            ("key", key.cloned().unwrap_or_default()),
            ("reliability", self.reliability.map_or(Value::Nil, Reliability::to_value)),
            ("with-unclear", self.with_unclear.map_or(Value::Nil, Reliability::to_value)),
            ("ok", count(self.ok)),
            ("refused", count(self.refused)),
            ("errors", Value::List(errors.collect())),
            ("unclear", count(self.unclear)),
            ("late", count(self.late)),
            ("last-late", self.last_late.map_or(Value::Nil, |time| count(time.0))),
            ("first-ok", self.first_ok.map_or(Value::Nil, |time| count(time.0))),
        ])
    }

    fn from_value(value: &Value) -> Option<(Kind, Attempts)> {
        let count = |value: &Value| u64::try_from(value.int()?).ok();
        let error = |value: &Value| {
            let (error, n) = value.pair()?;
            Some((error.str()?.to_owned(), count(n)?))
        };
        // Version 2 of the rules did not record these.
        let optional = |name: &str| value.get(name).and_then(count);
        let node = optional("node").and_then(|node| node.try_into().ok()).map(NodeId);
        let attempts = Attempts {
            reliability: value.get("reliability").and_then(Reliability::from_value),
            with_unclear: value.get("with-unclear").and_then(Reliability::from_value),
            unclear: optional("unclear").unwrap_or(0),
            late: optional("late").unwrap_or(0),
            last_late: optional("last-late").map(Time),
            first_ok: optional("first-ok").map(Time),
            ok: count(value.get("ok")?)?,
            refused: count(value.get("refused")?)?,
            errors: value.get("errors")?.list()?.iter().map(error).collect::<Option<_>>()?,
        };
        Some(((value.get("f")?.str()?.to_owned(), node), attempts))
    }
}

impl Recovery {
    /// The kinds, and then their keys.
    pub fn all(&self) -> impl Iterator<Item = (&Kind, Option<&Value>, &Attempts)> {
        let keys = self.keys.iter().flat_map(|(kind, keys)| {
            keys.iter().map(move |(key, attempts)| (kind, Some(key), attempts))
        });
        self.kinds.iter().map(|(kind, attempts)| (kind, None, attempts)).chain(keys)
    }

    /// The kinds at any node.
    pub fn overall(&self) -> impl Iterator<Item = (&str, &Attempts)> {
        let overall = self.kinds.iter().filter(|((_, node), _)| node.is_none());
        overall.map(|((f, _), attempts)| (f.as_str(), attempts))
    }

    /// Its note.
    pub fn note(&self) -> Note {
        Note::new(NOTE, self.to_value())
    }

    fn to_value(&self) -> Value {
        let mut all: Vec<_> = self.all().collect();
        // The keys with the strongest evidence are kept.
        all[self.kinds.len()..].sort_by_key(|(.., it)| Reverse((it.late, it.count())));
        all.truncate(self.kinds.len() + MAX_NOTED_KEYS);
        let kinds =
            all.into_iter().map(|(kind, key, attempts)| attempts.to_value(kind, key)).collect();
        let after = self.after.map_or(Value::Nil, |id| Value::Int(id.0.into()));
        Value::from_entries([("after", after), ("kinds", Value::List(kinds))])
    }

    /// That of a run; `None` if its note is missing or damaged.
    pub fn from_history(history: &History) -> Option<Recovery> {
        let (_, _, note) = history.notes().find(|(_, _, note)| note.f == NOTE)?;
        Recovery::from_value(&note.value)
    }

    fn from_value(value: &Value) -> Option<Recovery> {
        let after = value.get("after").and_then(Value::int);
        let after = after.and_then(|id| id.try_into().ok()).map(FaultId);
        let mut recovery = Recovery { after, ..Recovery::default() };
        for stored in value.get("kinds")?.list()? {
            let (kind, attempts) = Attempts::from_value(stored)?;
            match stored.get("key").filter(|key| !key.is_nil()) {
                Some(key) => recovery.keys.entry(kind).or_default().insert(key.clone(), attempts),
                None => recovery.kinds.insert(kind, attempts),
            };
        }
        Some(recovery)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// In these outcomes, `x` is an outage, `?` an unclear error, and `.` a success. All attempts are late.
    fn attempts(before: &str, after: &str, doubts_unclear: bool) -> Attempts {
        let class = |outcome| match outcome {
            'x' => Some(ErrorClass::Outage),
            '?' => Some(ErrorClass::Unclear),
            _ => None,
        };
        let mut rate = OutageRate::default();
        before.chars().for_each(|outcome| rate.add(class(outcome)));
        let mut attempts = Attempts::new(rate, doubts_unclear);
        let mut of_worker = AnswersInARow::default();
        for class in after.chars().map(class) {
            let outcome = class.map_or(Outcome::Ok(Value::Nil), |_| Outcome::Info("503".into()));
            attempts.add(&outcome, class, true, Time::ZERO);
            attempts.add_to_reliability(class, &mut of_worker);
        }
        let stored = attempts.to_value(&("add".to_owned(), None), None);
        assert_eq!(Attempts::from_value(&stored).unwrap().1, attempts);
        attempts
    }

    #[test]
    fn unclear_errors_count_if_they_persist_and_were_rarer_before() {
        let (clean, broken) = (".".repeat(10), "?????????.".repeat(3));
        let pool = attempts(&clean, &broken, true);
        assert!(pool.is_partial() && !pool.is_decided() && !pool.has_more_outages());
        assert!(attempts(&clean, &broken, false).is_decided());
        for (before, after) in [
            (clean.clone(), "?".repeat(50) + "....."),
            (".?".repeat(10), "?.".repeat(10)),
            (".".repeat(3), "..?".repeat(10)),
        ] {
            let attempts = attempts(&before, &after, true);
            assert!(attempts.is_decided() && !attempts.is_partial(), "{before} {after}");
        }
    }

    #[test]
    fn earlier_unclear_errors_excuse_no_outages() {
        let attempts = attempts(&".?".repeat(10), &"x.".repeat(10), true);
        assert!(attempts.is_partial() && attempts.has_more_outages());
    }
}
