//! The sentence, the lines and the figure of a counterexample.

use danso_checkers_common::brief::brief;
use danso_checkers_common::marks;
use danso_vocab::words::joined;
use danso_vocab::{Anomaly, Evidence, Value};
use rustc_hash::FxHashSet;

use super::super::super::object::Item;
use super::super::super::object::stepper::StateIdx;
use super::super::difference::{difference, is_short};
use super::super::expected::{Expected, alternatives};
use super::super::orders::Orders;
use super::super::words::{answered, who, whose};
use super::{Example, Finder, PROOF_WORK};

/// The number of other states whose results are named.
const MAX_OTHER_STATES: usize = 4;

/// The number of states on the path, and of others, among whose results the closest is looked for.
const MAX_COMPARED_STATES: usize = 256;

/// The number of operations of unknown outcome that are tried as explanations, and that are named.
const MAX_TRIED_UNKNOWN: usize = 16;
const MAX_NAMED_UNKNOWN: usize = 3;

impl Finder<'_, '_> {
    /// The anomaly that an example shows.
    pub(super) fn anomaly(&mut self, example: &Example, name: &'static str) -> Anomaly {
        let (object, items) = (self.object, self.items(&example.listed));
        let start = self.path.states[example.from];
        let mut orders = Orders::starting_in(start, object, self.effort.machine, &items, None);
        let mut evidence = Vec::new();
        if start != StateIdx::INITIAL {
            let state = brief(self.effort.machine.describe(start));
            let before = format!("before the first listed operation, the state can be {state}");
            evidence.push(Evidence::Text(before));
            let last = (0..example.from).rfind(|at| self.path.changes(*at));
            orders.follow(last.map(|at| object.op(&self.path.items[at]).id()), state);
        }
        let mut reasoning = orders.lines();
        reasoning.extend(self.excluded(example, &items));
        evidence.extend(reasoning.into_iter().map(Evidence::Reasoning));
        let omitted = match self.prefix.len() - items.len() {
            0 => None,
            1 => Some(
                "1 earlier or concurrent operation is not shown; it does not explain this result"
                    .to_owned(),
            ),
            n => Some(format!(
                "{n} earlier or concurrent operations are not shown; no order of them explains this result"
            )),
        };
        evidence.extend(omitted.map(Evidence::Text));
        let label = self
            .difference()
            .map(|(found, _)| found)
            .or(self.expected.text().map(|it| format!("expected {it}")));
        evidence.extend(label.map(|label| marks::wrong(object.op(&self.x), label)));
        let others = items.iter().rev().filter(|item| item.row != self.x.row);
        Anomaly {
            name: name.into(),
            key: object.key.clone(),
            ops: [&self.x].into_iter().chain(others).map(|item| object.op(item).id()).collect(),
            because: self.sentence(example),
            evidence,
            figure: orders.figure(),
            ..Anomaly::default()
        }
    }

    /// What *x* returned, what the model expects, and in which state.
    fn sentence(&mut self, example: &Example) -> String {
        let (object, x, last) = (self.object, &self.x, self.path.last_state());
        let states = self.path.replay(example.from, &example.listed, self.effort.machine);
        let states = states.unwrap_or_else(|| vec![last]);
        let changed = states.windows(2).rposition(|pair| pair[0] != pair[1]);
        let changed = changed.map(|nth| (self.path.items[example.listed[nth]], states[nth + 1]));
        let state = changed.map_or(last, |(_, state)| state);
        let is_recorded = state == last || self.last_states.contains(&state);
        let state = brief(self.effort.machine.describe(state));
        let did = format!("{} {}", who(object, x), answered(object, x));
        let wrong = match self.expected.text() {
            Some(expected) => format!("{did}, but the model expects {expected}"),
            None => format!("{did}, which the model does not allow"),
        };
        let (wrong, others) = match self.difference() {
            None => (wrong, self.other_results()),
            Some((found, all)) if all.iter().chain(&object.class(x).ret).all(is_short) => {
                (format!("{found}: {wrong}"), self.other_results())
            }
            // Both would be cut off, perhaps before they differ.
            Some((found, all)) => {
                let closest = match all.len() {
                    1 => String::new(),
                    n => format!(", compared with the closest of {n} expected results"),
                };
                (format!("{found}, in the result of {}{closest}", who(object, x)), String::new())
            }
        };
        let Some((item, _)) = changed else {
            return format!("{wrong}: the state is {state}{others}");
        };
        let (by, outcome) = (whose(object, &item), &object.class(&item).ret);
        let overlaps = item.res > x.inv && outcome.is_some();
        let by = if overlaps { format!("concurrently, {by}") } else { by };
        let why = match (outcome, is_recorded && !object.partial) {
            (None, true) => format!("{by}, if it took effect, leaves"),
            (Some(Value::Nil), true) => format!("{by} leaves"),
            (Some(ret), true) => format!("{by} returned {} and leaves", brief(ret)),
            (None, false) => format!("{by} may have taken effect, and the listed operations leave"),
            (Some(Value::Nil), false) => {
                format!("{by} took effect, and the listed operations leave")
            }
            (Some(ret), false) => {
                format!("{by} returned {}, and the listed operations leave", brief(ret))
            }
        };
        format!("{wrong}: {why} the state {state}{others}")
    }

    /// How the result of *x* differs from the closest of those that it could have had, and all of
    /// these. The effects of concurrent operations are then no part of the difference.
    fn difference(&self) -> Option<(String, Vec<Value>)> {
        let has_parts = |it: &&Value| it.list().is_some() || it.map().is_some() || !is_short(it);
        let seen = self.object.class(&self.x).ret.as_ref().filter(has_parts)?;
        let before = self.path.items.iter().rposition(|item| item.res < self.x.inv);
        let during = &self.path.states[before.map_or(0, |at| at + 1)..];
        let states = [during, &self.last_states].map(|it| it.iter().take(MAX_COMPARED_STATES));
        let allowed = |state: &StateIdx| self.effort.machine.allowed_results(*state, self.x.class);
        let (mut all, mut known) = (self.expected.results.clone(), FxHashSet::default());
        all.extend(states.into_iter().flatten().filter_map(allowed).flatten());
        all.retain(|result| known.insert(result.clone()));
        Some((difference(seen, &all)?, all))
    }

    /// The results that are expected at the end of other orders, as the end of a sentence.
    fn other_results(&self) -> String {
        let (machine, last) = (&*self.effort.machine, self.path.last_state());
        let differs = |state: &&StateIdx| {
            **state != last && !self.expected.holds_in(**state, self.x.class, machine)
        };
        let states = self.last_states.iter().take(16 * MAX_OTHER_STATES).filter(differs);
        let expected = |state: &StateIdx| Expected::new(self.object, &self.x, *state, machine);
        let named = states.take(MAX_OTHER_STATES);
        let mut results: Vec<Value> = named.map(expected).flat_map(|it| it.results).collect();
        results.retain(|result| !self.expected.results.contains(result));
        results.sort();
        results.dedup();
        // The search has not kept the states of all orders.
        match results.is_empty() {
            true => String::new(),
            false => format!("; other orders allow results such as {}", alternatives(&results)),
        }
    }

    /// A line about the operations of unknown outcome that a reader would take for the explanation.
    fn excluded(&mut self, example: &Example, items: &[Item]) -> Option<String> {
        let (object, prefix, mut classes) = (self.object, self.prefix, FxHashSet::default());
        let is_listed = |item: &Item| items.iter().any(|listed| listed.row == item.row);
        let unknown = prefix.iter().rev().filter(|it| !object.op(it).is_ok() && !is_listed(it));
        let unknown = unknown.filter(|item| classes.insert(item.class)).take(MAX_TRIED_UNKNOWN);
        self.effort.allow(PROOF_WORK);
        let explains = |item: &&Item| {
            self.have_no_order(example.from, &[items, &[**item]].concat()) == Ok(false)
        };
        let named = unknown.filter(explains).take(MAX_NAMED_UNKNOWN);
        let named: Vec<String> = named.map(|item| whose(object, item)).collect();
        let rest = "of unknown outcome, would explain it, but not together with the other results";
        (!named.is_empty()).then(|| format!("{}, {rest}", joined(named, "or")))
    }
}
