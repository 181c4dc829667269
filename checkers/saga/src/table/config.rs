//! The keys of `[saga]`, as serde reads them. The comments of the fields are their descriptions in
//! the schema and in the reference.

use std::collections::BTreeMap;

use danso_config::{AnyValue, OneOrMany, TimeSpan};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Map, Value as Json, json};

use super::field::scalar;
use super::{Export, Promise, Reported, Rows, StepKind};

/// For each field, the values that meet the condition.
pub(super) type ConditionConfig = BTreeMap<String, OneOrMany<Scalar>>;

/// A saga of your own. The client needs the operations `start` and `effects`; `outcome` is optional.
/// A field of a row is a JSON pointer, or a plain name.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case", expecting = "a table")]
#[schemars(title = "`[saga]`", extend("required" = ["steps"]))]
pub(super) struct Saga {
    /// The steps, at most 32, each after those that it needs.
    #[schemars(length(min = 1, max = 32))]
    #[schemars(example = json!([{ "do": "book", "undo": "cancel" }, { "do": "pay", "kind": "pivot" }]))]
    #[serde(default)]
    pub(super) steps: OneOrMany<SagaStep>,
    /// The argument of `start`, drawn like a value of `[workload.ops]`. Default: none.
    #[schemars(extend("allOf" = [{ "$ref": "#/definitions/Value" }]))]
    #[schemars(example = json!({ "sold_out": { "one-of": ["", "hotel"] } }))]
    pub(super) start: Option<AnyValue>,
    /// If the server chooses the id of a saga: the field of the result of `start` that has it, or `/`
    /// for the whole result. Default: danso chooses it, and `start` sends it as `{key}`.
    #[schemars(example = &"/id")]
    pub(super) id: Option<Scalar>,
    /// What the results of `start` and `outcome` mean. `committed`, `aborted` and `open` always mean
    /// themselves. `ended` stands for either end.
    #[schemars(example = json!({ "booked": "committed", "cancelled": "aborted" }))]
    pub(super) outcomes: Option<BTreeMap<String, Reported>>,
    /// Whether danso calls `outcome` after the load. Default: if the client has that operation; a
    /// client of kind `command` or `python` is assumed to have it.
    #[schemars(example = false)]
    pub(super) ask_outcome: Option<bool>,
    /// The fields of a row of `effects`.
    #[schemars(example = json!({ "saga": "/trip", "step": "/step", "at": "/at" }))]
    #[serde(default)]
    pub(super) effect: SagaEffect,
    /// Whether a row records a real effect, or a request that may have changed nothing. With `effects`, a
    /// compensation without its step is an anomaly. Without it, one that moves a conserved amount is `unknown`.
    #[schemars(example = &"effects")]
    pub(super) rows: Option<Rows>,
    /// How long a saga may stay open after all faults have healed. Without it, a run waits until
    /// `expect.deadline`; if that is not set either, a saga that is still open is `unknown`.
    #[schemars(example = &"2m")]
    pub(super) recovery: Option<TimeSpan>,
    /// How far the clocks of the services may differ. Without it, timestamps order the effects of
    /// a run only if all nodes are local.
    #[schemars(example = &"50ms")]
    pub(super) max_skew: Option<TimeSpan>,
    /// What the files of `danso check --saga` contain: every row of sagas that have ended, or the rows
    /// between two instants. Without it, a saga that may be cut makes the verdict `unknown`.
    #[schemars(example = &"window")]
    pub(super) export: Option<Export>,
    /// The quantities that steps move and compensations return.
    #[schemars(example = json!([{ "name": "seats", "take": ["book"], "initial": 100 }]))]
    #[serde(default)]
    pub(super) conserved: OneOrMany<SagaQuantity>,
}

/// What the plan of a run adds to the table.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
pub(super) struct RunConfig {
    pub(super) shared_clock: bool,
    pub(super) shared_data: bool,
    #[serde(rename = "run deadline")]
    pub(super) deadline: Option<TimeSpan>,
    #[serde(rename = "run promise")]
    pub(super) promise: Option<Promise>,
}

impl RunConfig {
    pub(super) const KEYS: [&str; 4] =
        ["shared-clock", "shared-data", "run deadline", "run promise"];
}

/// A step and its compensation.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case", expecting = "a table")]
#[schemars(title = "`[[saga.steps]]`")]
pub(super) struct SagaStep {
    /// The name of the step in the rows of `effects`.
    #[serde(rename = "do")]
    #[schemars(example = &"book_hotel")]
    pub(super) name: Name,
    /// The name of its compensation there.
    #[schemars(example = &"cancel_hotel")]
    pub(super) undo: Option<Name>,
    /// The service that performs it. `effects` is called for each service, with it as `{service}`.
    #[schemars(example = &"hotel")]
    pub(super) service: Option<Name>,
    /// The steps that must be done before it. Default: the previous one.
    #[schemars(example = json!(["book_flight"]))]
    pub(super) after: Option<OneOrMany<Name>>,
    /// Once a `pivot` is done, the saga must commit. Default: `retriable` after a pivot, and
    /// otherwise `compensatable`.
    #[schemars(example = &"pivot")]
    pub(super) kind: Option<StepKind>,
    /// Whether a committed saga may lack it.
    #[schemars(example = true)]
    #[serde(default)]
    pub(super) optional: bool,
    /// Whether repeated rows of it are one effect.
    #[schemars(example = true)]
    #[serde(default)]
    pub(super) idempotent: bool,
    /// The field of its rows with an item, such as a line of an order. The step then occurs, and is
    /// compensated, once for each item.
    #[schemars(example = &"/sku")]
    pub(super) item: Option<Scalar>,
}

/// The fields of a row of `effects`.
#[derive(Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case", expecting = "a table")]
#[schemars(title = "`[saga.effect]`")]
pub(super) struct SagaEffect {
    /// The id of the saga.
    #[schemars(example = &"/trip", extend("default" = "/saga"))]
    pub(super) saga: Option<Scalar>,
    /// The name of the step or the compensation.
    #[schemars(example = &"/action", extend("default" = "/step"))]
    pub(super) step: Option<Scalar>,
    /// The timestamp: a date with a time, or a number.
    #[schemars(example = &"/created_at", extend("default" = "/at"))]
    pub(super) at: Option<Scalar>,
    /// The unit of timestamps that are numbers, but not Unix times.
    #[schemars(example = &"ms")]
    pub(super) unit: Option<TimeUnit>,
    /// The id of the effect. Rows with the same saga, step and id are one effect.
    #[schemars(example = &"/event_id")]
    pub(super) id: Option<Scalar>,
    /// The outcome of the saga, in a file of recorded effects.
    #[schemars(example = &"/result", extend("default" = "/outcome"))]
    pub(super) outcome: Option<Scalar>,
    /// For each of these fields, the value or the values that mark a row as an effect. Default: all
    /// rows are effects.
    #[schemars(example = json!({ "/status": "ok" }))]
    #[serde(default)]
    #[schemars(with = "Map<String, Json>")]
    pub(super) done: ConditionConfig,
    /// Like `done`: the values that mark an attempt that certainly had no effect.
    #[schemars(example = json!({ "/status": "rejected" }))]
    #[serde(default)]
    #[schemars(with = "Map<String, Json>")]
    pub(super) refused: ConditionConfig,
    /// Like `done`: the values that make a row with the name of a step its compensation.
    #[schemars(example = json!({ "/phase": "compensate" }))]
    #[serde(default)]
    #[schemars(with = "Map<String, Json>")]
    pub(super) undo: ConditionConfig,
    /// Like `done`: the values with which one row stands for a step and its compensation.
    #[schemars(example = json!({ "/status": "compensated" }))]
    #[serde(default)]
    #[schemars(with = "Map<String, Json>")]
    pub(super) compensated: ConditionConfig,
    /// The fields that mean nothing, although they look like an outcome.
    #[schemars(example = json!(["/last_error"]))]
    #[serde(default)]
    pub(super) ignore: OneOrMany<Scalar>,
}

/// A conserved quantity. With `free` or `held`, the client needs the operation `state`.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case", expecting = "a table")]
#[schemars(title = "`[[saga.conserved]]`")]
pub(super) struct SagaQuantity {
    /// Its name in explanations.
    #[schemars(example = &"money")]
    pub(super) name: Name,
    /// The steps that take from the free amount.
    #[schemars(example = json!(["debit"]))]
    pub(super) take: OneOrMany<Name>,
    /// The steps that add to the free amount.
    #[schemars(example = json!(["credit"]))]
    #[serde(default)]
    pub(super) give: OneOrMany<Name>,
    /// The field of a row with the amount. Default: each step moves 1.
    #[schemars(example = &"/amount")]
    pub(super) amount: Option<Scalar>,
    /// The field of a row with the object, such as an account or an item. Default: there is one.
    #[schemars(example = &"/account")]
    pub(super) object: Option<Scalar>,
    /// The initial amount of each object: a number, or a field of the state.
    #[schemars(example = 100, extend("type" = ["integer", "string"]))]
    pub(super) initial: Option<Scalar>,
    /// The field of the state with the free amount.
    #[schemars(example = &"/balances")]
    pub(super) free: Option<Scalar>,
    /// The fields of the state with the amounts that sagas hold.
    #[schemars(example = json!(["/charged"]))]
    #[serde(default)]
    pub(super) held: OneOrMany<Scalar>,
    /// The fields of the state that are subtracted from those of `held`.
    #[schemars(example = json!(["/refunded"]))]
    #[serde(default)]
    pub(super) returned: OneOrMany<Scalar>,
}

#[derive(Clone, Copy, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(inline)]
pub(super) enum TimeUnit {
    D,
    S,
    Ms,
    Us,
    Ns,
}

impl TimeUnit {
    pub(super) fn nanos(self) -> i128 {
        match self {
            TimeUnit::D => 86_400_000_000_000,
            TimeUnit::S => 1_000_000_000,
            TimeUnit::Ms => 1_000_000,
            TimeUnit::Us => 1_000,
            TimeUnit::Ns => 1,
        }
    }
}

/// Text that is not empty, without the spaces around it.
#[derive(Deserialize, JsonSchema)]
#[serde(try_from = "String")]
#[schemars(inline, description = "")]
pub(super) struct Name(pub(super) String);

impl TryFrom<String> for Name {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Name, &'static str> {
        match text.trim() {
            "" => Err("expected a name, found empty text"),
            name => Ok(Name(name.to_owned())),
        }
    }
}

/// A field or a value of a row, as text.
#[derive(Deserialize, JsonSchema)]
#[serde(try_from = "AnyValue")]
#[schemars(inline, !try_from, description = "")]
pub(super) struct Scalar(pub(super) String);

impl TryFrom<AnyValue> for Scalar {
    type Error = String;

    fn try_from(value: AnyValue) -> Result<Scalar, String> {
        let text = scalar(&value.0).map(|text| Scalar(text.into()));
        text.ok_or_else(|| format!("expected text, a number, true or false, found {}", value.0))
    }
}
