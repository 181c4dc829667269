//! The lines of an excerpt.

use danso_vocab::Value;

use super::{ATTEMPTS, EXCERPT_FIELD, FORMAT, OUTCOMES};
use crate::effects::clock::{Interval, number};
use crate::effects::log::{Effect, Place, Uncertainty};
use crate::effects::resolution;
use crate::judge::case::{Case, Coverage, Due, Gap, Proof};
use crate::judge::items::Items;
use crate::table::{Action, SagaTable, members};

/// The fields that have a value.
fn object<'a>(fields: impl IntoIterator<Item = (&'a str, Option<Value>)>) -> Value {
    Value::Map(fields.into_iter().filter_map(|(name, it)| Some((name.to_owned(), it?))).collect())
}

/// The lines for the saga with this id, if there is one.
pub(crate) fn write(table: &SagaTable, evidence: &dyn Coverage, id: &str) -> Option<Vec<Value>> {
    let log = evidence.log();
    let (at, effects) = (log.find(id)?, log.by_saga());
    let case = Case::new(table, log, at, effects.of(at));
    let row = |fields: Vec<(&str, Option<Value>)>, source, time: Option<Interval>, place: Place| {
        let time = time.filter(|_| log.clock.is_usable());
        let common = [
            ("saga", Some(id.into())),
            ("at", time.map(|it| number(it.start).into())),
            ("until", time.filter(|it| it.end != it.start).map(|it| number(it.end).into())),
            ("resolution", time.map(|_| number(log.clock.resolution(source)).into())),
            ("from", Some(evidence.show(place).into())),
        ];
        (time, object(fields.into_iter().chain(common)))
    };
    let mut rows: Vec<_> =
        case.all().map(|it| row(effect(table, it), it.action.step(), it.time, it.place)).collect();
    let saga = case.saga;
    for (name, claim) in
        OUTCOMES.into_iter().zip([&saga.open, &saga.committed, &saga.aborted, &saga.ended])
    {
        rows.extend(claim.as_deref().map(|claim| {
            let fields = vec![("outcome", Some(name.into())), ("word", Some((*claim.word).into()))];
            row(fields, resolution::OUTCOMES, claim.time, claim.place)
        }));
    }
    rows.sort_by_key(|(time, _)| (time.is_none(), *time));
    Some(
        [proven(&case, evidence)].into_iter().chain(rows.into_iter().map(|(_, row)| row)).collect(),
    )
}

fn effect(table: &SagaTable, effect: &Effect) -> Vec<(&'static str, Option<Value>)> {
    let attempt = ATTEMPTS.iter().find(|(_, attempt)| *attempt == effect.attempt);
    let moves = table.conserved.iter().zip(&effect.moves).map(|(quantity, moved)| {
        let amount = ("amount", moved.amount.map(|it| number(it).into()));
        let fields = object([amount, ("object", moved.object.as_deref().map(Value::from))]);
        (quantity.name.as_str(), Some(fields))
    });
    vec![
        ("step", Some(table.name(effect.action).into())),
        ("result", attempt.map(|(name, _)| (*name).into())),
        ("item", effect.item.as_deref().map(Value::from)),
        ("cut", effect.is_uncertain(Uncertainty::Cut).then_some(Value::Bool(true))),
        ("moves", (!effect.moves.is_empty()).then(|| object(moves))),
    ]
}

/// The effects that a saga without items is proven to lack.
fn absent(case: &Case<'_>, evidence: &dyn Coverage) -> Vec<Action> {
    let table = case.table;
    let gaps = case.gaps(case.claim().map(|(outcome, _)| outcome));
    let is_absent = |action: &Action| {
        let (action, step, due) = (*action, &table.steps[action.step()], Due::AfterRecovery);
        let proof = match gaps.iter().find(|gap| gap.action == action) {
            Some(gap) => evidence.proves(case, *gap),
            None if (step.optional || step.item.is_some()) && case.is_complete() => {
                evidence.proves_absent(case, action)
            }
            // It becomes necessary if a failed attempt took effect.
            None => evidence.proves(case, Gap { anomaly: "incomplete-saga", action, due }),
        };
        matches!(proof, Proof::Yes) && case.log.misnamed(table, action).is_none()
    };
    let undos = members(table.mask(|step| step.undo.is_some())).map(Action::undo);
    let actions = (0..table.steps.len()).map(Action::forward).chain(undos);
    let may_lack = |it: &Action| case.first(*it).is_none() || table.steps[it.step()].item.is_some();
    actions.filter(may_lack).filter(is_absent).collect()
}

/// The first line: what the rest of the evidence proves about a saga.
fn proven(case: &Case<'_>, evidence: &dyn Coverage) -> Value {
    let (table, clock) = (case.table, &case.log.clock);
    let (items, mut lacking) = (Items::new(table, case.log), Vec::new());
    items.for_each(case, |projection| lacking.extend(absent(projection, evidence)));
    lacking.sort_by_key(|action| (action.is_undo, action.step));
    lacking.dedup();
    let absent: Vec<_> = lacking.into_iter().map(|action| table.name(action)).collect();
    let names = |steps: u32| -> Value {
        members(steps).map(|i| table.steps[i].name.as_str()).collect::<Vec<_>>().into()
    };
    let shared: Vec<Value> = items.shared().map(names).collect();
    let repeated = evidence.may_repeat(case).map(|(steps, _)| names(steps));
    let stuck = case.open().map(|open| evidence.proves_stuck(case, open));
    let flag = |is_set: bool| is_set.then_some(Value::Bool(true));
    object([
        (EXCERPT_FIELD, Some(FORMAT.into())),
        ("absent", Some(absent.into())),
        ("may-repeat", repeated),
        ("same-items", (!shared.is_empty()).then(|| shared.into())),
        ("stuck", flag(matches!(stuck, Some(Proof::Yes)))),
        (
            "orphan",
            flag(evidence.has_starts() && case.saga.start.is_none() && !case.saga.is_unnamed),
        ),
        ("deadline", Some(evidence.deadline().into())),
        ("skew", clock.has_unit().then(|| number(clock.skew()).into())),
    ])
}
