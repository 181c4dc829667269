//! [`Expected`]: the results that a model allows in place of the one that was observed.

use danso_checkers_common::brief::brief;
use danso_vocab::Value;
use danso_vocab::words::joined;

use super::super::object::stepper::StateIdx;
use super::super::object::{ClassIdx, Item, Object};
use super::super::search::machine::StateMachine;

/// The number of results that are named.
const MAX_NAMED: usize = 4;

/// The number of operations on each side of the impossible one whose results are tried, and the
/// number of different results among them.
const NEIGHBOURS: usize = 2_000;
const MAX_OBSERVED: usize = 100;

/// The number of words of a state's text that are tried as results, at each end.
const MAX_WORDS: usize = 8;

/// Results that an operation may return in one state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Expected {
    pub(super) results: Vec<Value>,
    /// Whether the model has listed them, so that there is no other.
    complete: bool,
    /// Whether the operation changes the state if it has the first result.
    changes: Option<bool>,
}

impl Expected {
    /// The results of `item` in `state`: those that the model lists, or else those that it accepts
    /// of the results in the history and the values in the state.
    pub(super) fn new(
        object: &Object<'_>,
        item: &Item,
        state: StateIdx,
        machine: &StateMachine<'_>,
    ) -> Expected {
        let would_change = |result: &Value| machine.would_change(state, item.class, result);
        let listed = machine.allowed_results(state, item.class);
        let complete = listed.is_some();
        let results = listed.unwrap_or_else(|| {
            let candidates = candidates(object, item, &brief(machine.describe(state)));
            let allowed = candidates.into_iter().filter(|result| would_change(result).is_some());
            let mut results: Vec<Value> = allowed.take(2).collect();
            // What is absent does not appear in the text of a state.
            if results.is_empty() && would_change(&Value::Nil).is_some() {
                results.push(Value::Nil);
            }
            results
        });
        Expected { changes: results.first().and_then(would_change), results, complete }
    }

    /// Whether an operation of `class` has these results in another state, too, with the same kind
    /// of effect. A repeated request may have the result that it would have had as the first one.
    pub(super) fn holds_in(
        &self,
        state: StateIdx,
        class: ClassIdx,
        machine: &StateMachine<'_>,
    ) -> bool {
        let would_change = |result: &Value| machine.would_change(state, class, result);
        let is_allowed = |result: &Value| would_change(result).is_some();
        let same_results = match self.complete {
            true => machine.allowed_results(state, class).as_ref() == Some(&self.results),
            false => !self.results.is_empty() && self.results.iter().all(is_allowed),
        };
        same_results && self.results.first().and_then(would_change) == self.changes
    }

    /// What follows `the model expects`; `None` if no result is known.
    pub(super) fn text(&self) -> Option<String> {
        let such_as = if self.complete { "" } else { "another result, such as " };
        (!self.results.is_empty()).then(|| format!("{such_as}{}", alternatives(&self.results)))
    }
}

/// `1, 2 or 3`.
pub(super) fn alternatives(results: &[Value]) -> String {
    let more = results.len().checked_sub(MAX_NAMED).filter(|more| *more > 1);
    let named = results.iter().take(more.map_or(usize::MAX, |_| MAX_NAMED)).map(brief);
    joined(named.chain(more.map(|more| format!("one of {more} more"))), "or")
}

/// Values that `item` might have returned in the state with this text, the most likely first. Each
/// has the type of a result of the same operation, since a model need not expect other types.
fn candidates(object: &Object<'_>, item: &Item, state: &str) -> Vec<Value> {
    let (history, class, row) = (object.history, object.class(item), item.row.index());
    let same = object.classes.iter().rev().filter(|it| it.f == class.f && it.arg == class.arg);
    let near = (1..=NEIGHBOURS).flat_map(|by| [row.checked_sub(by), Some(row + by)]).flatten();
    let near = near.filter(|row| *row < history.len()).map(|row| history.row(row));
    let near = near.filter(|op| op.f() == class.f).filter_map(|op| Some(op.ret()?.into_owned()));
    let mut all = Vec::new();
    let observed = same.filter_map(|it| it.ret.clone()).chain(near);
    for result in class.ret.clone().into_iter().chain(observed) {
        if all.len() == MAX_OBSERVED {
            break;
        }
        if !all.contains(&result) {
            all.push(result);
        }
    }
    for value in derived(state, &class.arg) {
        let is_alike = |it: &Value| std::mem::discriminant(it) == std::mem::discriminant(&value);
        if all.iter().any(is_alike) && !all.contains(&value) {
            all.push(value);
        }
    }
    all.retain(|result| Some(result) != class.ret.as_ref());
    all
}

/// The truth values, the argument, and the strings and numbers in the text of a state; the numbers
/// also with 1 or the argument added or subtracted.
fn derived(state: &str, arg: &Value) -> Vec<Value> {
    fn ends<T: Clone>(all: Vec<T>) -> Vec<T> {
        let last = all.iter().skip(MAX_WORDS).rev().take(MAX_WORDS);
        all.iter().take(MAX_WORDS).chain(last).cloned().collect()
    }
    let words = state.split(|letter: char| !letter.is_ascii_digit() && letter != '-');
    let numbers: Vec<i64> = ends(words.filter_map(|word| word.parse().ok()).collect());
    let by = arg.int().unwrap_or(0);
    let numbers = [0, 1, -1, by, by.saturating_neg()]
        .into_iter()
        .flat_map(|by| numbers.iter().filter_map(move |number| number.checked_add(by)));
    let strings = ends(state.split(['"', '\'']).skip(1).step_by(2).collect());
    let strings = strings.into_iter().map(|text| Value::Str(text.to_owned()));
    let fixed = [Value::Bool(true), Value::Bool(false), arg.clone()];
    fixed.into_iter().chain(numbers.map(Value::Int)).chain(strings).collect()
}
