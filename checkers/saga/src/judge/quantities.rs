//! Conserved quantities: compares the amounts in rows with each other, and with the states.
//!
//! In each saga, a compensation returns what its step moved, and a complete saga gives what it takes.
//! The *net amount* is what all steps took, less what they gave and what was compensated; failed
//! attempts make it a range. `balance.rs` compares it with the states.

use std::collections::BTreeMap;

use danso_vocab::{OpId, Value};

use super::balance::{Balance, Bounds, NAME, differ, of};
use super::case::{Case, Coverage, Proof};
use super::rules::Ruling;
use super::verdict::{Remarks, Totals};
use super::violation::{Mark, Violation};
use crate::effects::clock::number;
use crate::effects::log::{Attempt, Effect, Movement, Place};
use crate::table::{Action, Field, Quantity, SagaTable, decimal, members, unwrapped};

/// Net amounts by object. A quantity without objects has only the empty name.
type Amounts = BTreeMap<Box<str>, Bounds>;

pub(crate) struct Audit<'a> {
    table: &'a SagaTable,
    /// The net amounts of each quantity, or why they are unknown.
    net: Vec<Result<Amounts, String>>,
}

impl<'a> Audit<'a> {
    pub(crate) fn new(table: &'a SagaTable) -> Audit<'a> {
        Audit { table, net: vec![Ok(Amounts::new()); table.conserved.len()] }
    }

    /// Adds up the amounts of a saga.
    pub(crate) fn add(&mut self, case: &Case<'_>) {
        for (q, quantity) in self.table.conserved.iter().enumerate() {
            for step in members(quantity.steps()) {
                case.for_each_item(step, |case| {
                    if let Ok(net) = &mut self.net[q]
                        && let Err(why) = add_step(case, q, step, net)
                    {
                        self.net[q] = Err(why);
                    }
                });
            }
        }
    }

    /// Compares the states with the net amounts.
    pub(crate) fn states(self, evidence: &dyn Coverage, totals: &mut Totals) {
        for (quantity, net) in self.table.conserved.iter().zip(self.net) {
            if quantity.needs_state()
                && let Err(why) = check_states(self.table, quantity, net, evidence, totals)
            {
                totals.remarks.unchecked_amounts(format!(
                    "the conservation of {} was not checked: {why}",
                    quantity.name
                ));
            }
        }
    }
}

/// Adds what one step of a saga and its compensation moved of the quantity `q`.
fn add_step(case: &Case<'_>, q: usize, step: usize, net: &mut Amounts) -> Result<(), String> {
    let (table, quantity) = (case.table, &case.table.conserved[q]);
    let [first, undo] = [Action::forward(step), Action::undo(step)].map(|it| case.first(it));
    // Whether or not the step took effect, its compensation has left nothing of it.
    if first.is_none() && undo.is_some() {
        return Ok(());
    }
    let mut failed: Vec<&Effect> = Vec::new();
    for effect in case.all().filter(|it| it.action.step() == step) {
        let action = effect.action;
        let proven = if action.is_undo { undo } else { first };
        let is_same = |it: &&Effect| it.action == action && it.moves[q] == effect.moves[q];
        match effect.attempt {
            _ if action.is_undo && first.is_none() => continue,
            Attempt::Done if !table.steps[step].idempotent => {}
            Attempt::Done if proven.is_some_and(|it| std::ptr::eq(it, effect)) => {}
            // In a legal saga, at most one attempt of an action takes effect.
            Attempt::Failed if proven.is_none() && !failed.iter().any(is_same) => {
                failed.push(effect)
            }
            _ => continue,
        }
        // A compensation need not repeat the fields of its step.
        let [own, step] = [effect, first.unwrap_or(effect)].map(|it| &it.moves[q]);
        let moved = own.amount.or(step.amount).zip(own.object.as_ref().or(step.object.as_ref()));
        let (amount, object) = moved.ok_or_else(|| lacks(table, quantity, action, own))?;
        let takes = (quantity.take & action.mask() != 0) != action.is_undo;
        let net = net.entry(object.clone()).or_default();
        net.add(if takes { amount } else { -amount }, effect.is_proven());
    }
    Ok(())
}

fn lacks(table: &SagaTable, quantity: &Quantity, action: Action, moved: &Movement) -> String {
    let field = if moved.amount.is_none() { &quantity.amount } else { &quantity.object };
    let field = field.as_ref().map(Field::to_string).unwrap_or_default();
    format!("rows of {} lack `{field}`", table.name(action))
}

/// Names the fields that the rows of a saga lack.
pub(crate) fn note_missing(case: &Case<'_>, remarks: &mut Remarks) {
    for (q, quantity) in case.table.conserved.iter().enumerate() {
        let steps = quantity.steps() & case.applied;
        for effect in case.firsts.iter().filter(|it| steps & it.action.mask() != 0) {
            let moved = &effect.moves[q];
            if moved.amount.is_none() || moved.object.is_none() {
                let why = lacks(case.table, quantity, effect.action, moved);
                remarks.unchecked_amounts(format!(
                    "some amounts of {} were not compared: {why}",
                    quantity.name
                ));
            }
        }
    }
}

/// `5 of widget-1`
pub(crate) fn words(moved: &Movement) -> String {
    let amount = moved.amount.map_or("some".to_owned(), number);
    format!("{amount}{}", of(moved.object.as_deref().unwrap_or_default()))
}

fn violation(case: &Case<'_>, quantity: &Quantity, what: &str, places: Vec<Place>) -> Violation {
    let because = format!(" does not conserve {}: {what}", quantity.name);
    Violation::new(case, NAME, &because, Mark::Rows(places, "amounts differ"))
}

/// Compares what the compensations of a saga without items return with what their steps moved.
pub(crate) fn compare_compensations(case: &Case<'_>, ruling: &mut Ruling) {
    for (q, quantity) in case.table.conserved.iter().enumerate() {
        let steps = |mask: u32| members(mask).filter_map(|i| case.first(Action::forward(i)));
        for step in steps(quantity.steps() & case.compensations) {
            let Some(undo) = case.first(Action::undo(step.action.step())) else { continue };
            let [moved, back] = [step, undo].map(|it| &it.moves[q]);
            if moved.amount.zip(back.amount).is_some_and(|(a, b)| differ(a, b))
                || moved.object.as_ref().zip(back.object.as_ref()).is_some_and(|(a, b)| a != b)
            {
                let [a, b] = [step, undo].map(|it| case.table.name(it.action));
                let what = format!("{a} moved {}, but {b} returned {}", words(moved), words(back));
                ruling.violations.push(violation(
                    case,
                    quantity,
                    &what,
                    vec![step.place, undo.place],
                ));
            }
        }
    }
}

/// Compares what a complete saga takes with what it gives, for all its items.
pub(crate) fn compare_sums(case: &Case<'_>, evidence: &dyn Coverage, ruling: &mut Ruling) {
    for (q, quantity) in case.table.conserved.iter().enumerate() {
        if quantity.give == 0 || !case.is_complete() {
            continue;
        }
        let is_committed = case.saga.committed.is_some();
        let (mut kept, mut is_proven, mut moved) = (0, true, Vec::new());
        for i in members(quantity.steps()) {
            case.for_each_item(i, |item| {
                if item.compensations & 1 << i != 0 {
                    return;
                }
                let first = item.first(Action::forward(i));
                kept |= 1 << i;
                moved.extend(first.map(|it| (it.action.mask(), it.moves[q].amount, it.place)));
                is_proven &= match first {
                    None => !item.was_attempted(Action::forward(i)),
                    Some(_) if is_committed && !case.table.steps[i].optional => true,
                    Some(_) => !item.was_attempted(Action::undo(i)),
                };
            });
        }
        // An optional step or a further item may still follow while the saga has no outcome.
        let single = case.table.mask(|step| step.item.is_none());
        let is_final = is_committed || quantity.steps() & !(kept & case.applied & single) == 0;
        let sum = |steps: u32| {
            let own = moved.iter().filter(|(step, ..)| step & steps != 0);
            own.map(|(_, amount, _)| *amount).sum::<Option<i128>>()
        };
        if let Some((taken, given)) = sum(quantity.take).zip(sum(quantity.give))
            && is_final
            && is_proven
            && differ(taken, given)
        {
            let what = format!("its steps took {}, but gave {}", number(taken), number(given));
            let optional = members(kept & case.table.mask(|step| step.optional));
            let absent = optional.filter_map(|i| match case.applied & 1 << i {
                0 => Some(Action::forward(i)),
                _ => case.table.steps[i].undo.as_ref().map(|_| Action::undo(i)),
            });
            let absent = absent.chain(members(kept & !single).map(Action::forward));
            let mut proofs = absent.map(|action| evidence.proves_absent(case, action));
            match proofs.find(|proof| !matches!(proof, Proof::Yes)) {
                Some(doubt) => _ = ruling.lacks(doubt),
                None => {
                    let places = moved.iter().map(|(.., place)| *place).collect();
                    ruling.violations.push(violation(case, quantity, &what, places));
                }
            }
        }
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
    let read = |step| evidence.state(step).map(|(state, op)| (unwrapped(state), op));
    let states: Vec<_> = steps.map(read).collect::<Result<_, _>>()?;
    let states: Vec<(&Value, OpId)> = states.iter().map(|(state, op)| (&**state, *op)).collect();
    let mut balance = Balance::new(quantity, &states, |value| Some(decimal(value)?.0));
    balance.check_sum(&mut totals.tally);
    if let Ok(net) = &net {
        let amounts: BTreeMap<_, _> =
            net.iter().map(|(object, bounds)| (&**object, *bounds)).collect();
        balance.check_net(&amounts, "the effects took", &mut totals.tally);
        if net.values().any(|bounds| bounds.min != bounds.max) {
            let why = "within the range that failed attempts leave";
            totals.remarks.note(format!("the conservation of {} was checked {why}", quantity.name));
        }
    }
    let form = if quantity.object.is_some() { "map of amounts" } else { "amount" };
    let mut result = net.map(drop);
    for (field, op, is_present) in balance.unread {
        let why = format!("the state that {op} read has no {form} in `{field}`");
        match is_present {
            true => totals.remarks.doubts.push(format!("{why}, but another value")),
            false => result = result.and(Err(why)),
        }
    }
    result
}
