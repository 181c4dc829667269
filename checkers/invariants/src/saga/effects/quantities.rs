//! Conserved quantities: compares the amounts in rows with each other, and with the states.
//!
//! In each saga, a compensation returns what its step moved, and a complete saga gives what it takes.
//! The *net amount* is what all steps took, less what they gave and what was compensated. In the
//! states, added over the services: free + net = initial, held − returned = net, and no free amount is
//! negative. A field that is missing is named, never taken as 0.

use std::collections::{BTreeMap, BTreeSet};

use danso_checkers_common::brief::brief;
use danso_vocab::{Anomaly, OpId, Value};

use super::case::{Case, Coverage};
use super::clock::number;
use super::explain::Mark;
use super::log::Movement;
use super::verdict::Totals;
use crate::saga::table::{
    Action, Field, Initial, Quantity, SagaTable, decimal, members, unwrapped,
};

const NAME: &str = "conservation-violated";
/// Amounts that differ by less, in billionths, are equal: services add up floating-point numbers.
const TOLERANCE: i128 = 1_000;

/// Amounts in billionths, by object. A quantity without objects has only the empty name.
type Amounts = BTreeMap<Box<str>, i128>;

fn differ(a: i128, b: i128) -> bool {
    (a - b).abs() >= TOLERANCE
}

/// ` of widget-1`, or nothing.
fn of(object: &str) -> String {
    if object.is_empty() { String::new() } else { format!(" of {}", brief(object)) }
}

pub(super) struct Audit<'a> {
    table: &'a SagaTable,
    /// The net amounts of each quantity, or why they are unknown.
    net: Vec<Result<Amounts, String>>,
}

impl<'a> Audit<'a> {
    pub(super) fn new(table: &'a SagaTable) -> Audit<'a> {
        Audit { table, net: vec![Ok(Amounts::new()); table.conserved.len()] }
    }

    /// Checks the amounts of a saga, unless the run did not start it, and adds them up.
    pub(super) fn saga(
        &mut self,
        case: &Case<'_>,
        evidence: &dyn Coverage,
        is_foreign: bool,
        totals: &mut Totals,
    ) {
        for (q, quantity) in self.table.conserved.iter().enumerate() {
            if !is_foreign {
                compare(case, q, evidence, totals);
            }
            for effect in case.all().filter(|it| quantity.steps() & it.action.mask() != 0) {
                let (action, Ok(net)) = (effect.action, &mut self.net[q]) else { break };
                let first = case.first(action);
                if !effect.is_proven() && first.is_none() {
                    self.net[q] =
                        Err(format!("a failed {} may have taken effect", self.table.name(action)));
                    continue;
                }
                let is_repeat = self.table.steps[action.step()].idempotent
                    && first.is_some_and(|first| !std::ptr::eq(first, effect));
                let step = case.first(Action::forward(action.step()));
                let Some(step) = step.filter(|_| effect.is_proven() && !is_repeat) else {
                    continue;
                };
                // A compensation need not repeat the fields of its step.
                let [own, step] = [effect, step].map(|it| &it.moves[q]);
                match (own.amount.or(step.amount), own.object.as_ref().or(step.object.as_ref())) {
                    (Some(amount), Some(object)) => {
                        let takes = (quantity.take & action.mask() != 0) != action.is_undo;
                        *net.entry(object.clone()).or_default() +=
                            if takes { amount } else { -amount };
                    }
                    _ => self.net[q] = Err(lacks(self.table, quantity, action, own)),
                }
            }
        }
    }

    /// Compares the states with the net amounts.
    pub(super) fn states(self, evidence: &dyn Coverage, totals: &mut Totals) {
        for (quantity, net) in self.table.conserved.iter().zip(self.net) {
            if quantity.needs_state()
                && let Err(why) = check_states(self.table, quantity, net, evidence, totals)
            {
                totals
                    .remarks
                    .note(format!("the conservation of {} was not checked: {why}", quantity.name));
            }
        }
    }
}

fn lacks(table: &SagaTable, quantity: &Quantity, action: Action, moved: &Movement) -> String {
    let field = if moved.amount.is_none() { &quantity.amount } else { &quantity.object };
    let field = field.as_ref().map(Field::to_string).unwrap_or_default();
    format!("rows of {} lack `{field}`", table.name(action))
}

/// Compares the amounts within one saga.
fn compare(case: &Case<'_>, q: usize, evidence: &dyn Coverage, totals: &mut Totals) {
    let (table, quantity) = (case.table, &case.table.conserved[q]);
    let (id, name) = (&case.saga.id, &quantity.name);
    let mut moved = |action: Action| {
        let moved = &case.first(action)?.moves[q];
        if moved.amount.is_none() || moved.object.is_none() {
            let why = lacks(table, quantity, action, moved);
            totals.remarks.note(format!("some amounts of {name} were not compared: {why}"));
        }
        Some(moved)
    };
    let words = |it: &Movement| {
        let amount = it.amount.map_or("some".to_owned(), number);
        format!("{amount}{}", of(it.object.as_deref().unwrap_or_default()))
    };
    let (mut wrong, mut sums) = (Vec::new(), [Some(0); 2]);
    for i in members(quantity.steps() & case.applied) {
        let Some(step) = moved(Action::forward(i)) else { continue };
        let sum = &mut sums[usize::from(quantity.give & 1 << i != 0)];
        *sum = sum.zip(step.amount).map(|(sum, amount)| sum + amount);
        let Some(undo) = moved(Action::undo(i)) else { continue };
        if step.amount.zip(undo.amount).is_some_and(|(a, b)| differ(a, b))
            || step.object.as_ref().zip(undo.object.as_ref()).is_some_and(|(a, b)| a != b)
        {
            let [a, b] = [Action::forward(i), Action::undo(i)].map(|it| table.name(it));
            wrong.push(format!("{a} moved {}, but {b} returned {}", words(step), words(undo)));
        }
    }
    // An optional step may still follow while the saga has no outcome.
    let is_final = case.saga.committed.is_some() || quantity.steps() & !case.applied == 0;
    let is_proven =
        members(quantity.steps() & !case.applied).all(|i| !case.was_attempted(Action::forward(i)));
    if let [Some(taken), Some(given)] = sums
        && quantity.give != 0
        && case.is_complete()
        && is_final
        && is_proven
        && differ(taken, given)
    {
        wrong.push(format!("its steps took {}, but gave {}", number(taken), number(given)));
    }
    for what in wrong {
        let because = format!("saga {} does not conserve {name}: {what}", brief(id));
        totals.tally.add(NAME, || case.anomaly(evidence, because, &Mark::None));
    }
}

/// The entries of a field of a state: a number, or a map from objects to numbers.
fn entries(state: &Value, field: &Field) -> Option<Vec<(Box<str>, i128)>> {
    let amount = |value: &Value| decimal(value).map(|(amount, _)| amount);
    match field.get(&unwrapped(state))? {
        Value::Map(map) => {
            map.iter().map(|(name, it)| Some((name.as_str().into(), amount(it)?))).collect()
        }
        plain => Some(vec![("".into(), amount(plain)?)]),
    }
}

fn check_states(
    table: &SagaTable,
    quantity: &Quantity,
    net: Result<Amounts, String>,
    evidence: &dyn Coverage,
    totals: &mut Totals,
) -> Result<(), String> {
    let services = table.services_of(quantity.steps());
    let steps = services.iter().filter_map(|service| members(table.steps_of(*service)).next());
    let states: Vec<(&Value, OpId)> =
        steps.map(|step| evidence.state(step)).collect::<Result<_, _>>()?;
    let mut report = |object: &str, what: String| {
        totals.tally.add(NAME, || Anomaly {
            name: NAME.into(),
            key: (!object.is_empty()).then(|| object.into()),
            ops: states.iter().map(|(_, op)| *op).collect(),
            because: format!("{}{} is not conserved: {what}", quantity.name, of(object)),
            explain: Vec::new(),
            figure: None,
        });
    };
    let read = |field: &Field| -> Result<Vec<(Box<str>, i128)>, String> {
        let mut all = Vec::new();
        for (state, op) in &states {
            let has_form = |entries: &Vec<(Box<str>, i128)>| {
                quantity.object.is_none() || entries.iter().all(|(object, _)| !object.is_empty())
            };
            let form = if quantity.object.is_some() { "map of amounts" } else { "amount" };
            let lacks = || format!("the state that {op} read has no {form} in `{field}`");
            all.extend(entries(state, field).filter(has_form).ok_or_else(lacks)?);
        }
        Ok(all)
    };
    let sum = |added: &[Field], subtracted: &[Field]| -> Result<Amounts, String> {
        let mut sums = Amounts::new();
        for (field, sign) in
            added.iter().map(|it| (it, 1)).chain(subtracted.iter().map(|it| (it, -1)))
        {
            for (object, amount) in read(field)? {
                let object = if quantity.object.is_some() { object } else { "".into() };
                *sums.entry(object).or_default() += sign * amount;
            }
        }
        Ok(sums)
    };
    if let Some(free) = &quantity.free {
        for (object, amount) in read(free)?.iter().filter(|(_, amount)| *amount <= -TOLERANCE) {
            report(
                object,
                format!("more was taken than there was, and `{free}` is {}", number(*amount)),
            );
        }
    }
    let net = net?;
    let get = |amounts: &Amounts, object: &str| amounts.get(object).copied().unwrap_or(0);
    if let Some((field, initial)) = quantity.free.as_ref().zip(quantity.initial.as_ref()) {
        let free = sum(std::slice::from_ref(field), &[])?;
        let initial = match initial {
            Initial::Field(field) => sum(std::slice::from_ref(field), &[])?,
            Initial::Amount(amount) => {
                free.keys().chain(net.keys()).map(|it| (it.clone(), *amount)).collect()
            }
        };
        for object in free.keys().chain(net.keys()).chain(initial.keys()).collect::<BTreeSet<_>>() {
            let [free, net, initial] = [&free, &net, &initial].map(|amounts| get(amounts, object));
            if differ(free + net, initial) {
                let [free, left, net, initial] = [free, initial - net, net, initial].map(number);
                report(
                    object,
                    format!(
                        "there was {initial} and the effects took {net}, but `{field}` is {free}, not {left}"
                    ),
                );
            }
        }
    }
    if !quantity.held.is_empty() {
        let held = sum(&quantity.held, &quantity.returned)?;
        for object in held.keys().chain(net.keys()).collect::<BTreeSet<_>>() {
            let [held, net] = [&held, &net].map(|amounts| get(amounts, object));
            if differ(held, net) {
                report(
                    object,
                    format!(
                        "the effects took {}, but the state holds {}",
                        number(net),
                        number(held)
                    ),
                );
            }
        }
    }
    Ok(())
}
