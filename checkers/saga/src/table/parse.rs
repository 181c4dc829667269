//! Validates the keys of `[saga]` against each other, and resolves the names of steps.

use std::collections::BTreeMap;

use danso_config::{ConfigError, OneOrMany};
use danso_vocab::Value;
use danso_vocab::suggest::no_such;
use schemars::{Schema, SchemaGenerator};

use super::condition::Condition;
use super::config::{
    ConditionConfig, Name, RunConfig, Saga, SagaEffect, SagaQuantity, SagaStep, Scalar, TimeUnit,
};
use super::field::{Field, decimal};
use super::{EffectFields, Initial, Promise, Quantity, Reported, SagaTable, StepKind, TableStep};

type Parsed<T> = Result<T, ConfigError>;

impl SagaTable {
    /// Reads the keys of `[saga]`. A nil value is a key that is not given. `start` belongs to the
    /// generator, and is not validated.
    ///
    /// # Errors
    /// If a key is unknown or has an invalid value.
    pub fn parse(table: &BTreeMap<String, Value>) -> Result<SagaTable, ConfigError> {
        let (run, saga) =
            table.clone().into_iter().partition(|(key, _)| RunConfig::KEYS.contains(&key.as_str()));
        let saga: Saga = danso_config::parse(&Value::Map(saga))?;
        let run: RunConfig = danso_config::parse(&Value::Map(run))?;
        let mut steps = steps(saga.steps.0).map_err(|error| error.at("steps"))?;
        let effect = effect(saga.effect);
        // Compensations that a field marks need no names.
        if effect.undo.len() + effect.compensated.len() > 0
            && steps.iter().all(|it| it.undo.is_none())
        {
            for step in steps.iter_mut().filter(|step| step.kind == StepKind::Compensatable) {
                step.undo = Some(format!("undo_{}", step.name));
            }
        }
        let own_words = [Reported::Committed, Reported::Aborted, Reported::Open];
        let mut outcomes = BTreeMap::from_iter(own_words.map(|it| (it.word().to_owned(), it)));
        outcomes.extend(saga.outcomes.into_iter().flatten());
        let conserved = saga.conserved.0.into_iter().enumerate().map(|(i, item)| {
            quantity(item, &steps).map_err(|error| error.at(&i.to_string()).at("conserved"))
        });
        Ok(SagaTable {
            start: saga.start.map(|start| start.0),
            id: saga.id.map(|field| Field::new(&field.0)),
            asks_outcome: saga.ask_outcome.unwrap_or(true),
            outcomes,
            effect,
            conserved: conserved.collect::<Parsed<_>>()?,
            steps,
            recovery: saga.recovery.map(|time| time.0),
            deadline: run.deadline.map(|time| time.0),
            promise: match run.promise {
                Some(promise) if saga.recovery.is_none() => promise,
                _ => Promise::Test,
            },
            rows: saga.rows,
            export: saga.export,
            max_skew: saga.max_skew.map(|time| time.0),
            shared_clock: run.shared_clock,
            shared_data: run.shared_data,
        })
    }

    /// The schema of `[saga]`. It refers to the definition `Value` of `[workload]`.
    #[doc(hidden)]
    pub fn schema(generator: &mut SchemaGenerator) -> Schema {
        generator.subschema_for::<Saga>()
    }
}

fn steps(items: Vec<SagaStep>) -> Parsed<Vec<TableStep>> {
    if items.is_empty() {
        let why = "missing: expected steps, as in [{ do = \"book\", undo = \"cancel\" }]";
        return Err(ConfigError::new(why));
    }
    if items.len() > SagaTable::MAX_STEPS {
        let (count, max) = (items.len(), SagaTable::MAX_STEPS);
        return Err(format!("there are {count} steps; a saga has at most {max}").into());
    }
    let mut steps = Vec::new();
    for (i, item) in items.into_iter().enumerate() {
        steps.push(step(item, &steps).map_err(|error| error.at(&i.to_string()))?);
    }
    Ok(steps)
}

/// The positions of the steps that a list names; `what` describes the candidates.
fn positions(names: &[Name], steps: &[TableStep], what: &str) -> Parsed<Vec<usize>> {
    let known: Vec<&str> = steps.iter().map(|step| step.name.as_str()).collect();
    let position = |(i, Name(name)): (usize, &Name)| {
        let found = known.iter().position(|known| known == name);
        found.ok_or_else(|| ConfigError::new(no_such(what, name, &known)).at(&i.to_string()))
    };
    names.iter().enumerate().map(position).collect()
}

fn step(item: SagaStep, earlier: &[TableStep]) -> Parsed<TableStep> {
    let (name, undo) = (item.name.0, item.undo.map(|undo| undo.0));
    let is_taken =
        |new: &str| earlier.iter().any(|s| s.name == new || s.undo.as_deref() == Some(new));
    let repeated = match &undo {
        _ if is_taken(&name) => Some(("do", &name)),
        Some(undo) if *undo == name || is_taken(undo) => Some(("undo", undo)),
        _ => None,
    };
    if let Some((key, name)) = repeated {
        let why = format!(
            "`{name}` is used twice; each step and compensation needs its own name, also if \
             `effect.undo` marks the rows of compensations"
        );
        return Err(ConfigError::new(why).at(key));
    }
    let after = match item.after {
        Some(names) => positions(&names.0, earlier, "earlier step").map_err(|it| it.at("after"))?,
        None => earlier.len().checked_sub(1).into_iter().collect(),
    };
    let pivot = after.iter().map(|i| &earlier[*i]).find(|step| step.is_past_pivot(earlier));
    let default = if pivot.is_some() { StepKind::Retriable } else { StepKind::Compensatable };
    let kind = item.kind.unwrap_or(default);
    if kind == StepKind::Pivot && undo.is_some() {
        let why = "a pivot is never compensated; remove `undo` or `kind`";
        return Err(ConfigError::new(why).at("undo"));
    }
    if let Some(before) = pivot.filter(|_| kind == StepKind::Compensatable) {
        let why = format!(
            "after `{}` the saga must complete, so `{name}` cannot be compensatable; make it \
             retriable, or move it before the pivot",
            before.name
        );
        return Err(ConfigError::new(why).at("kind"));
    }
    Ok(TableStep {
        name,
        undo,
        service: item.service.map(|service| service.0),
        needs: after.iter().fold(0, |mask, i| mask | earlier[*i].needs | 1 << i),
        after,
        kind,
        optional: item.optional,
        idempotent: item.idempotent,
        item: item.item.map(|field| Field::new(&field.0)),
    })
}

impl TableStep {
    /// Whether it is a pivot, or needs one.
    fn is_past_pivot(&self, steps: &[TableStep]) -> bool {
        let needed = super::members(self.needs).map(|i| &steps[i]);
        needed.chain([self]).any(|step| step.kind == StepKind::Pivot)
    }
}

fn field(Scalar(text): Scalar) -> Field {
    Field::new(&text)
}

fn fields(list: OneOrMany<Scalar>) -> Vec<Field> {
    list.0.into_iter().map(field).collect()
}

fn condition(table: ConditionConfig) -> Condition {
    let texts = |values: OneOrMany<Scalar>| values.0.into_iter().map(|text| text.0).collect();
    table.into_iter().map(|(name, values)| (Field::new(&name), texts(values))).collect()
}

fn effect(table: SagaEffect) -> EffectFields {
    let or_default = |given: Option<Scalar>, key| given.map_or(Field::default_for(key), field);
    EffectFields {
        saga: or_default(table.saga, "saga").or_at(0),
        step: or_default(table.step, "step").or_at(1),
        at: or_default(table.at, "at").or_at(2),
        outcome: or_default(table.outcome, "outcome"),
        id: table.id.map(field),
        unit: table.unit.map(TimeUnit::nanos),
        done: condition(table.done),
        refused: condition(table.refused),
        undo: condition(table.undo),
        compensated: condition(table.compensated),
        ignore: fields(table.ignore),
    }
}

fn quantity(item: SagaQuantity, steps: &[TableStep]) -> Parsed<Quantity> {
    let mask = |names: &[Name], key: &str| -> Parsed<u32> {
        let positions = positions(names, steps, "step").map_err(|error| error.at(key))?;
        Ok(positions.iter().fold(0, |mask, i| mask | 1 << i))
    };
    let initial = |given: Scalar| match decimal(&given.0.as_str().into()) {
        Some((amount, _)) => Initial::Amount(amount),
        None => Initial::Field(field(given)),
    };
    let quantity = Quantity {
        name: item.name.0,
        take: mask(&item.take.0, "take")?,
        give: mask(&item.give.0, "give")?,
        amount: item.amount.map(field),
        object: item.object.map(field),
        initial: item.initial.map(initial),
        free: item.free.map(field),
        held: fields(item.held),
        returned: fields(item.returned),
    };
    let (key, why) = if quantity.take == 0 {
        ("take", "name the steps that take from this quantity")
    } else if quantity.take & quantity.give != 0 {
        ("give", "a step cannot both take and give")
    } else if quantity.free.is_some() && quantity.initial.is_none() {
        ("free", "this needs `initial`: a number, or a field of the state")
    } else if quantity.free.is_none() && quantity.initial.is_some() {
        ("initial", "this needs `free`: the field of the state with the amount that is left")
    } else if quantity.held.is_empty() && !quantity.returned.is_empty() {
        ("returned", "this needs `held`: the fields from which it is subtracted")
    } else if !quantity.needs_state() && quantity.amount.is_none() && quantity.object.is_none() {
        ("name", "there is nothing to check; add `amount`, `free` or `held`")
    } else {
        return Ok(quantity);
    };
    Err(ConfigError::new(why).at(key))
}
