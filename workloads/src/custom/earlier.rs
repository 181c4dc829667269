//! The earlier calls on one object, from which `again` and `from` take their values.

use std::collections::{BTreeMap, VecDeque};

use danso_vocab::{Rng, Value};

/// How many calls of one operation are kept for each object.
const MAX_KEPT: usize = 1024;
/// How many of the latest calls count as recent.
const RECENT: u64 = 4;

/// A part of the argument or of the result of an earlier call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Reference {
    /// The calls to choose from.
    pub(super) source: Source,
    /// Whether it refers to the result.
    pub(super) is_result: bool,
    /// The names of fields, and the positions in lists, that lead to the part.
    pub(super) path: Vec<String>,
    /// Values that are never taken.
    pub(super) except: Vec<Value>,
    /// Its position in the value that contains it, for errors.
    pub(super) at: Vec<String>,
}

/// The calls of one operation.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Source {
    pub(super) op: String,
    /// Only those that succeeded. Otherwise all, including those that are about to be sent.
    pub(super) succeeded: bool,
}

/// An earlier call.
#[derive(Clone, Debug)]
pub(super) struct EarlierCall {
    pub(super) arg: Value,
    /// Nil unless it has succeeded.
    pub(super) result: Value,
}

/// The part of a value to which these names of fields and positions in lists lead.
pub(super) fn part<'v>(whole: &'v Value, path: &[String]) -> Option<&'v Value> {
    path.iter().try_fold(whole, |value, name| match value {
        Value::List(items) => items.get(name.parse::<usize>().ok()?),
        value => value.get(name),
    })
}

impl Reference {
    /// Its value in this call. Nil is the absence of a value.
    pub(super) fn value<'c>(&self, call: &'c EarlierCall) -> Option<&'c Value> {
        let whole = if self.is_result { &call.result } else { &call.arg };
        part(whole, &self.path).filter(|part| !part.is_nil() && !self.except.contains(part))
    }

    /// What it needs, as in "a result of hold with the field id".
    pub(super) fn describe(&self) -> String {
        let what = if self.is_result { "a result" } else { "an earlier argument" };
        let field = match self.path.is_empty() {
            true => String::new(),
            false => format!(" with the field {}", self.path.join(".")),
        };
        format!("{what} of {}{field}", self.source.op)
    }
}

/// The earlier calls on one object, the oldest first.
#[derive(Debug, Default)]
pub(super) struct EarlierCalls(BTreeMap<Source, VecDeque<EarlierCall>>);

impl EarlierCalls {
    pub(super) fn push(&mut self, source: Source, call: EarlierCall) {
        let calls = self.0.entry(source).or_default();
        if calls.len() == MAX_KEPT {
            calls.pop_front();
        }
        calls.push_back(call);
    }

    /// The calls of this source, the latest first.
    pub(super) fn latest(&self, source: &Source) -> impl Iterator<Item = &EarlierCall> {
        self.0.get(source).into_iter().flatten().rev()
    }

    /// A call that `fits`. Half of the time it is the latest, which other workers are likely to use
    /// at the same time; a quarter of the time a recent one; otherwise any, which may be older than
    /// a fault.
    pub(super) fn pick(
        &self,
        source: &Source,
        rng: &mut Rng,
        fits: impl Fn(&EarlierCall) -> bool,
    ) -> Option<&EarlierCall> {
        let count = self.0.get(source)?.len() as u64;
        let age = match rng.below(4) {
            0 | 1 => 0,
            2 => rng.below(RECENT.min(count)),
            _ => rng.below(count),
        };
        let older = self.latest(source).skip(age as usize);
        older.chain(self.latest(source).take(age as usize)).find(|call| fits(call))
    }
}
