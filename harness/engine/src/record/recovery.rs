//! [`Recovery`]: whether each kind of operation works again after the last fault.
//!
//! The operations that test this follow the final reads and the checks, which must not see their
//! effects. So the history has only one note with their counts, and no checker judges their results.

use std::collections::BTreeMap;

use danso_vocab::{FaultId, History, Name, Note, Outcome, Value};

/// The name of the note.
const NOTE: &str = "recovery";
/// After this many refusals, a kind counts as working without a success.
const ENOUGH_REFUSALS: u64 = 10;
/// The number of different errors of one kind that are kept.
const MAX_ERRORS: usize = 20;

/// The operations of the recovery phase.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Recovery {
    /// The fault that ended last.
    pub after: Option<FaultId>,
    /// The kinds that succeeded during the load, but not between that fault and this phase.
    pub kinds: BTreeMap<String, Attempts>,
}

/// The outcomes of one kind of operation.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Attempts {
    /// The number that succeeded.
    pub ok: u64,
    /// The number of [refusals](crate::target::refusal).
    pub refused: u64,
    /// The number of the others, by their error.
    pub errors: BTreeMap<String, u64>,
}

impl Attempts {
    /// Whether all attempts, and at least one, ended in errors.
    pub fn has_only_errors(&self) -> bool {
        self.ok == 0 && self.refused == 0 && !self.errors.is_empty()
    }

    /// Whether further attempts would add nothing.
    pub(crate) fn is_decided(&self) -> bool {
        self.ok > 0 || self.refused >= ENOUGH_REFUSALS
    }

    pub(crate) fn add(&mut self, outcome: &Outcome, is_refusal: bool) {
        match outcome {
            Outcome::Ok(_) => self.ok += 1,
            _ if is_refusal => self.refused += 1,
            Outcome::Fail(error) | Outcome::Info(error) => self.add_error(error),
        }
    }

    fn add_error(&mut self, error: &Name) {
        let is_kept = self.errors.len() < MAX_ERRORS || self.errors.contains_key(&**error);
        *self
            .errors
            .entry(if is_kept { &**error } else { "other errors" }.to_owned())
            .or_default() += 1;
    }

    fn to_value(&self, f: &str) -> Value {
        let count = |count: u64| Value::Int(count.cast_signed());
        let errors = self.errors.iter();
        let errors = errors.map(|(error, n)| Value::List(vec![error.as_str().into(), count(*n)]));
        Value::from_entries([
            ("f", f.into()),
            ("ok", count(self.ok)),
            ("refused", count(self.refused)),
            ("errors", Value::List(errors.collect())),
        ])
    }

    fn from_value(value: &Value) -> Option<(String, Attempts)> {
        let count = |value: &Value| u64::try_from(value.int()?).ok();
        let error = |value: &Value| {
            let (error, n) = value.pair()?;
            Some((error.str()?.to_owned(), count(n)?))
        };
        let attempts = Attempts {
            ok: count(value.get("ok")?)?,
            refused: count(value.get("refused")?)?,
            errors: value.get("errors")?.list()?.iter().map(error).collect::<Option<_>>()?,
        };
        Some((value.get("f")?.str()?.to_owned(), attempts))
    }
}

impl Recovery {
    /// Its note.
    pub fn note(&self) -> Note {
        let kinds = self.kinds.iter().map(|(f, attempts)| attempts.to_value(f)).collect();
        let after = self.after.map_or(Value::Nil, |id| Value::Int(id.0.into()));
        Note::new(NOTE, Value::from_entries([("after", after), ("kinds", Value::List(kinds))]))
    }

    /// That of a run; `None` if its note is missing or damaged.
    pub fn from_history(history: &History) -> Option<Recovery> {
        let (_, _, note) = history.notes().find(|(_, _, note)| note.f == NOTE)?;
        let after = note.value.get("after").and_then(Value::int);
        let kinds = note.value.get("kinds")?.list()?.iter().map(Attempts::from_value);
        Some(Recovery {
            after: after.and_then(|id| id.try_into().ok()).map(FaultId),
            kinds: kinds.collect::<Option<_>>()?,
        })
    }
}
