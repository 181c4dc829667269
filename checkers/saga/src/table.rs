//! [`SagaTable`]: a saga as the table `[saga]` of a test file defines it.

pub(crate) mod condition;
mod config;
mod field;
mod parse;

use std::collections::BTreeMap;
use std::time::Duration;

use danso_config::ConfigError;
use danso_vocab::Value;
use schemars::JsonSchema;
use serde::Deserialize;
use strum::IntoStaticStr;

use self::condition::Condition;
pub(crate) use self::field::{Field, decimal, scalar, unwrapped};

/// How long a saga may stay open if the table does not say.
const DEFAULT_RECOVERY: Duration = Duration::from_secs(30);
/// The fields of a result that may have the outcome; the first that exists is used.
const OUTCOME_FIELDS: [&str; 3] = ["outcome", "status", "state"];

/// Whether a step can be compensated once it is done (Richardson 2018, chapter 4; the words are
/// older).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(inline, description = "")]
pub enum StepKind {
    /// It has a compensation.
    Compensatable,
    /// The point of no return: once it is done, the saga must complete.
    Pivot,
    /// It comes after the pivot, has no compensation and must eventually succeed.
    Retriable,
}

/// What an application reports about a saga.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SagaOutcome {
    /// It has completed.
    Committed,
    /// It was given up, and its steps are compensated.
    Aborted,
    /// It has not ended.
    Open,
}

/// What files contain.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(inline, description = "")]
pub(crate) enum Export {
    /// Every row of sagas that have ended.
    Complete,
    /// The rows between two instants.
    Window,
}

/// What a row records.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(inline, description = "")]
pub(crate) enum Rows {
    /// A change that the service has made.
    Effects,
    /// A request that it has served, which may have changed nothing.
    Requests,
}

/// Who says that the sagas of a run end within the time for recovery.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Promise {
    None,
    /// A hunt assumes it, so that it can shrink such a run.
    Hunt,
    Test,
}

/// The meaning of a word of `outcomes`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, JsonSchema, IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
#[serde(rename_all = "kebab-case")]
#[schemars(inline, description = "")]
pub(crate) enum Reported {
    /// It has completed.
    Committed,
    /// It was given up.
    Aborted,
    /// It has not ended.
    Open,
    /// Committed or aborted.
    Ended,
}

impl Reported {
    /// Its word in `outcomes`.
    pub(crate) fn word(self) -> &'static str {
        self.into()
    }
}

/// A kind of saga, and how its effects and outcomes are read. Sets of steps are bit masks.
#[derive(Clone, Debug)]
pub struct SagaTable {
    pub(crate) steps: Vec<TableStep>,
    start: Option<Value>,
    /// The field of the result of `start` with the id that the server chose.
    pub(crate) id: Option<Field>,
    asks_outcome: bool,
    pub(crate) outcomes: BTreeMap<String, Reported>,
    pub(crate) effect: EffectFields,
    pub(crate) conserved: Vec<Quantity>,
    pub(crate) recovery: Option<Duration>,
    /// `expect.deadline` of the run.
    deadline: Option<Duration>,
    pub(crate) promise: Promise,
    pub(crate) rows: Option<Rows>,
    pub(crate) max_skew: Option<Duration>,
    pub(crate) export: Option<Export>,
    /// Whether all timestamps of a run come from one clock.
    pub(crate) shared_clock: bool,
    /// Whether the services also have effects that the run did not cause.
    pub(crate) shared_data: bool,
}

/// An entry of `steps`.
#[derive(Clone, Debug)]
pub(crate) struct TableStep {
    pub(crate) name: String,
    pub(crate) undo: Option<String>,
    pub(crate) service: Option<String>,
    /// The positions of the steps that it directly needs.
    pub(crate) after: Vec<usize>,
    /// The steps that it needs, directly or not.
    pub(crate) needs: u32,
    pub(crate) kind: StepKind,
    /// A committed saga may lack it.
    pub(crate) optional: bool,
    /// Repeated rows of it are one effect.
    pub(crate) idempotent: bool,
    /// It occurs once for each value of this field.
    pub(crate) item: Option<Field>,
}

/// A step, or its compensation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) struct Action {
    pub(crate) step: u8,
    pub(crate) is_undo: bool,
}

impl Action {
    pub(crate) fn forward(step: usize) -> Action {
        Action { step: step as u8, is_undo: false }
    }

    pub(crate) fn undo(step: usize) -> Action {
        Action { step: step as u8, is_undo: true }
    }

    pub(crate) fn step(self) -> usize {
        self.step.into()
    }

    pub(crate) fn mask(self) -> u32 {
        1 << self.step
    }
}

/// The fields of a row.
#[derive(Clone, Debug)]
pub(crate) struct EffectFields {
    pub(crate) saga: Field,
    pub(crate) step: Field,
    pub(crate) at: Field,
    pub(crate) outcome: Field,
    pub(crate) id: Option<Field>,
    /// The unit of timestamps that are numbers, in ns.
    pub(crate) unit: Option<i128>,
    /// The values that a row must have to prove an effect.
    pub(crate) done: Condition,
    /// Those that rule an effect out.
    pub(crate) refused: Condition,
    /// Those that make the row of a step that of its compensation.
    pub(crate) undo: Condition,
    /// Those with which one row stands for both.
    pub(crate) compensated: Condition,
    /// The fields that mean nothing.
    pub(crate) ignore: Vec<Field>,
}

impl EffectFields {
    /// The fields of all conditions.
    pub(crate) fn condition_fields(&self) -> impl Iterator<Item = &Field> {
        [&self.done, &self.refused, &self.undo, &self.compensated]
            .into_iter()
            .flatten()
            .map(|it| &it.0)
    }

    pub(crate) fn condition_fields_mut(&mut self) -> impl Iterator<Item = &mut Field> {
        let all = [&mut self.done, &mut self.refused, &mut self.undo, &mut self.compensated];
        all.into_iter().flatten().map(|it| &mut it.0)
    }

    pub(crate) fn ignores(&self, field: &Field) -> bool {
        self.ignore.iter().any(|ignored| ignored.is(field))
    }

    /// The action of a row that has the name of this one.
    pub(crate) fn action(&self, row: &Value, named: Action) -> Action {
        let is_marked = [&self.undo, &self.compensated].iter().any(|it| condition::meets(row, it));
        Action { is_undo: named.is_undo || is_marked, ..named }
    }
}

/// An entry of `conserved`.
#[derive(Clone, Debug)]
pub(crate) struct Quantity {
    pub(crate) name: String,
    /// The steps that take from the free amount, and those that add to it.
    pub(crate) take: u32,
    pub(crate) give: u32,
    /// Fields of rows.
    pub(crate) amount: Option<Field>,
    pub(crate) object: Option<Field>,
    /// Fields of states.
    pub(crate) initial: Option<Initial>,
    pub(crate) free: Option<Field>,
    pub(crate) held: Vec<Field>,
    pub(crate) returned: Vec<Field>,
}

/// The free amount before the first saga.
#[derive(Clone, Debug)]
pub(crate) enum Initial {
    /// In billionths.
    Amount(i128),
    Field(Field),
}

impl Quantity {
    pub(crate) fn steps(&self) -> u32 {
        self.take | self.give
    }

    pub(crate) fn needs_state(&self) -> bool {
        self.free.is_some() || !self.held.is_empty()
    }
}

impl SagaTable {
    /// The maximum number of steps.
    pub const MAX_STEPS: usize = 32;

    /// How the argument of `start` is drawn, in the notation of `[workload.ops]`.
    pub fn start(&self) -> Option<&Value> {
        self.start.as_ref()
    }

    /// Whether the server chooses the ids of sagas.
    #[doc(hidden)]
    pub fn has_server_ids(&self) -> bool {
        self.id.is_some()
    }

    /// Whether the services also have effects that the run did not cause.
    #[doc(hidden)]
    pub fn has_shared_data(&self) -> bool {
        self.shared_data
    }

    /// The id that the server chose in a result of `start`, and the result unless it is only that id,
    /// which must not be taken for an outcome.
    #[doc(hidden)]
    pub fn split_start(&self, result: &Value) -> Option<(Value, Value)> {
        let (field, result) = (self.id.as_ref()?, unwrapped(result));
        let id = field.get(&result).filter(|id| matches!(id, Value::Str(_) | Value::Int(_)))?;
        let has_more = result.map().is_some_and(|fields| fields.len() > 1);
        Some((id.clone(), if has_more { Value::clone(&result) } else { Value::Nil }))
    }

    /// Whether every compensation needs its step.
    pub(crate) fn has_only_effects(&self) -> bool {
        self.rows == Some(Rows::Effects)
    }

    /// Whether a run calls `outcome` after the load.
    pub fn asks_outcome(&self) -> bool {
        self.asks_outcome
    }

    /// The services, each once. `None` stands for the steps that name none.
    pub fn services(&self) -> Vec<Option<&str>> {
        self.services_of(u32::MAX)
    }

    /// The services whose state the conserved quantities need.
    pub fn state_services(&self) -> Vec<Option<&str>> {
        let with_state = self.conserved.iter().filter(|quantity| quantity.needs_state());
        self.services_of(with_state.fold(0, |mask, quantity| mask | quantity.steps()))
    }

    /// How long a saga may stay open after all faults have healed.
    pub fn recovery(&self) -> Duration {
        self.recovery.or(self.deadline).unwrap_or(DEFAULT_RECOVERY)
    }

    /// How long a run waits for sagas if the table declares no `recovery`. Unlike that, it is no
    /// promise: sagas may still be catching up then.
    pub fn deadline(&self) -> Option<Duration> {
        self.deadline.filter(|_| self.recovery.is_none())
    }

    /// The meaning of a result of `start` or `outcome`, if it has one.
    pub fn outcome_of(&self, result: &Value) -> Option<SagaOutcome> {
        match self.outcomes.get(&Self::outcome_word(result)?)? {
            Reported::Committed => Some(SagaOutcome::Committed),
            Reported::Aborted => Some(SagaOutcome::Aborted),
            Reported::Open => Some(SagaOutcome::Open),
            Reported::Ended => None,
        }
    }

    /// Whether a result of `start` or `outcome` says that the saga has ended, but not how.
    pub fn ends_either_way(&self, result: &Value) -> bool {
        Self::outcome_word(result)
            .is_some_and(|word| self.outcomes.get(&word) == Some(&Reported::Ended))
    }

    /// The word in a result that may be an outcome.
    pub(crate) fn outcome_word(result: &Value) -> Option<String> {
        let result = unwrapped(result);
        let named = OUTCOME_FIELDS.iter().find_map(|name| result.get(name));
        let only = || result.map().filter(|map| map.len() == 1)?.values().next();
        scalar(named.or_else(only).unwrap_or(&result)).map(Into::into)
    }

    pub(crate) fn services_of(&self, steps: u32) -> Vec<Option<&str>> {
        let mut services = Vec::new();
        for step in members(steps & self.mask(|_| true)) {
            let service = self.steps[step].service.as_deref();
            if !services.contains(&service) {
                services.push(service);
            }
        }
        services
    }

    /// The fields of rows with ids, names and amounts.
    pub(crate) fn value_fields(&self) -> impl Iterator<Item = &Field> {
        let amounts = self.conserved.iter().flat_map(|it| [&it.amount, &it.object]).flatten();
        let items = self.steps.iter().filter_map(|step| step.item.as_ref());
        [&self.effect.saga, &self.effect.step]
            .into_iter()
            .chain(&self.effect.id)
            .chain(amounts)
            .chain(items)
    }

    /// The steps with this property.
    pub(crate) fn mask(&self, has: impl Fn(&TableStep) -> bool) -> u32 {
        self.steps.iter().enumerate().filter(|(_, s)| has(s)).fold(0, |mask, (i, _)| mask | 1 << i)
    }

    /// The steps of a service.
    pub(crate) fn steps_of(&self, service: Option<&str>) -> u32 {
        self.mask(|step| step.service.as_deref() == service)
    }

    pub(crate) fn action(&self, name: &str) -> Option<Action> {
        self.steps.iter().enumerate().find_map(|(i, step)| match &step.undo {
            Some(undo) if undo == name => Some(Action::undo(i)),
            _ => (step.name == name).then(|| Action::forward(i)),
        })
    }

    pub(crate) fn name(&self, action: Action) -> &str {
        let step = &self.steps[action.step()];
        step.undo.as_ref().filter(|_| action.is_undo).unwrap_or(&step.name)
    }

    /// The table of the bundled saga.
    pub(crate) fn orders() -> SagaTable {
        Self::from_toml(include_str!("table/orders.toml")).expect("a test reads the bundled table")
    }

    /// Reads `[saga]` from a text whose syntax is known to be valid.
    pub(crate) fn from_toml(text: &str) -> Result<SagaTable, ConfigError> {
        let file = toml::from_str::<danso_vocab::codec::json::FromJson>(text);
        let file = file.map_err(|error| ConfigError::new(error.to_string()))?;
        Self::parse(file.0.get("saga").and_then(Value::map).unwrap_or(&BTreeMap::new()))
            .map_err(|error| error.at("saga"))
    }
}

/// The steps of a mask.
pub(crate) fn members(mut mask: u32) -> impl Iterator<Item = usize> {
    std::iter::from_fn(move || {
        let step = (mask != 0).then(|| mask.trailing_zeros() as usize)?;
        mask &= mask - 1;
        Some(step)
    })
}
