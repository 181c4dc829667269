//! The schema of `[saga]`. `SagaTable` of the checkers reads and validates the table; these types
//! only describe it.

#![allow(dead_code, reason = "only the schema is derived from these types")]

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde_json::{Value as Json, json};

/// A saga of your own. The client needs the operations `start` and `effects`; `outcome` is optional.
/// A field of a row is a JSON pointer, or a plain name.
#[derive(JsonSchema)]
#[schemars(deny_unknown_fields, rename_all = "kebab-case", title = "`[saga]`")]
pub(super) struct Saga {
    /// The steps, each after those that it needs.
    #[schemars(length(min = 1, max = 32))]
    #[schemars(example = json!([{ "do": "book", "undo": "cancel" }, { "do": "pay", "kind": "pivot" }]))]
    steps: Vec<SagaStep>,
    /// The argument of `start`, drawn like a value of `[workload.ops]`. Default: none.
    #[schemars(extend("allOf" = [{ "$ref": "#/definitions/Value" }]))]
    #[schemars(example = json!({ "sold_out": { "one-of": ["", "hotel"] } }))]
    start: Option<Json>,
    /// What the results of `start` and `outcome` mean. `committed`, `aborted` and `open` always mean
    /// themselves. `ended` stands for either end.
    #[schemars(example = json!({ "booked": "committed", "cancelled": "aborted" }))]
    outcomes: Option<BTreeMap<String, SagaOutcome>>,
    /// Whether danso calls `outcome` after the load. Default: if the client has that operation; a
    /// client of kind `command` is assumed to have it.
    #[schemars(example = false)]
    ask_outcome: Option<bool>,
    /// The fields of a row of `effects`.
    #[schemars(example = json!({ "saga": "/trip", "step": "/step", "at": "/at" }))]
    effect: Option<SagaEffect>,
    /// How long a saga may stay open after all faults have healed. Without it, a run waits until
    /// `expect.deadline`.
    #[schemars(example = &"2m")]
    recovery: Option<String>,
    /// How far the clocks of the services may differ. Without it, timestamps order the effects of
    /// different services only if all nodes are local and the run has no clock faults.
    #[schemars(example = &"50ms")]
    max_skew: Option<String>,
    /// What the files of `danso check --saga` contain: every row of sagas that have ended, or the rows
    /// between two instants. Without it, a saga that may be cut makes the verdict `unknown`.
    #[schemars(example = &"window")]
    export: Option<SagaExport>,
    /// The quantities that steps move and compensations return.
    #[schemars(example = json!([{ "name": "seats", "take": ["book"], "initial": 100 }]))]
    conserved: Option<Vec<SagaQuantity>>,
}

#[derive(JsonSchema)]
#[schemars(inline, rename_all = "kebab-case")]
enum SagaOutcome {
    Committed,
    Aborted,
    Open,
    Ended,
}

#[derive(JsonSchema)]
#[schemars(inline, rename_all = "kebab-case")]
enum SagaExport {
    Complete,
    Window,
}

/// A step and its compensation.
#[derive(JsonSchema)]
#[schemars(deny_unknown_fields, title = "`[[saga.steps]]`")]
struct SagaStep {
    /// The name of the step in the rows of `effects`.
    #[schemars(rename = "do", example = &"book_hotel")]
    name: String,
    /// The name of its compensation there.
    #[schemars(example = &"cancel_hotel")]
    undo: Option<String>,
    /// The service that performs it. `effects` is called for each service, with it as `{service}`.
    #[schemars(example = &"hotel")]
    service: Option<String>,
    /// The steps that must be done before it. Default: the previous one.
    #[schemars(example = json!(["book_flight"]))]
    after: Option<Vec<String>>,
    /// Once a `pivot` is done, the saga must commit. Default: `retriable` after a pivot, and
    /// otherwise `compensatable`.
    #[schemars(example = &"pivot", extend("enum" = ["compensatable", "pivot", "retriable"]))]
    kind: Option<String>,
    /// Whether a committed saga may lack it.
    #[schemars(example = true, extend("default" = false))]
    optional: Option<bool>,
    /// Whether repeated rows of it are one effect.
    #[schemars(example = true, extend("default" = false))]
    idempotent: Option<bool>,
}

/// The fields of a row of `effects`.
#[derive(JsonSchema)]
#[schemars(deny_unknown_fields, title = "`[saga.effect]`")]
struct SagaEffect {
    /// The id of the saga.
    #[schemars(example = &"/trip", extend("default" = "/saga"))]
    saga: Option<String>,
    /// The name of the step or the compensation.
    #[schemars(example = &"/action", extend("default" = "/step"))]
    step: Option<String>,
    /// The timestamp: a date with a time, or a number.
    #[schemars(example = &"/created_at", extend("default" = "/at"))]
    at: Option<String>,
    /// The unit of timestamps that are numbers, but not Unix times.
    #[schemars(example = &"ms", extend("enum" = ["d", "s", "ms", "us", "ns"]))]
    unit: Option<String>,
    /// The id of the effect. Rows with the same saga, step and id are one effect.
    #[schemars(example = &"/event_id")]
    id: Option<String>,
    /// The outcome of the saga, in a file of recorded effects.
    #[schemars(example = &"/result", extend("default" = "/outcome"))]
    outcome: Option<String>,
    /// For each of these fields, the value or the values that mark a row as an effect. Default: all
    /// rows are effects.
    #[schemars(example = json!({ "/status": "ok" }))]
    done: Option<serde_json::Map<String, Json>>,
    /// Like `done`: the values that mark an attempt that certainly had no effect.
    #[schemars(example = json!({ "/status": "rejected" }))]
    refused: Option<serde_json::Map<String, Json>>,
    /// Like `done`: the values that make a row with the name of a step its compensation.
    #[schemars(example = json!({ "/phase": "compensate" }))]
    undo: Option<serde_json::Map<String, Json>>,
    /// Like `done`: the values with which one row stands for a step and its compensation.
    #[schemars(example = json!({ "/status": "compensated" }))]
    compensated: Option<serde_json::Map<String, Json>>,
    /// The fields that mean nothing, although they look like an outcome.
    #[schemars(example = json!(["/last_error"]))]
    ignore: Option<Vec<String>>,
}

/// A conserved quantity. With `free` or `held`, the client needs the operation `state`.
#[derive(JsonSchema)]
#[schemars(deny_unknown_fields, title = "`[[saga.conserved]]`")]
struct SagaQuantity {
    /// Its name in explanations.
    #[schemars(example = &"money")]
    name: String,
    /// The steps that take from the free amount.
    #[schemars(example = json!(["debit"]))]
    take: Vec<String>,
    /// The steps that add to the free amount.
    #[schemars(example = json!(["credit"]))]
    give: Option<Vec<String>>,
    /// The field of a row with the amount. Default: each step moves 1.
    #[schemars(example = &"/amount")]
    amount: Option<String>,
    /// The field of a row with the object, such as an account or an item. Default: there is one.
    #[schemars(example = &"/account")]
    object: Option<String>,
    /// The initial amount: a number, or a field of the state.
    #[schemars(example = 100, extend("type" = ["integer", "string"]))]
    initial: Option<Json>,
    /// The field of the state with the free amount.
    #[schemars(example = &"/balances")]
    free: Option<String>,
    /// The fields of the state with the amounts that sagas hold.
    #[schemars(example = json!(["/charged"]))]
    held: Option<Vec<String>>,
    /// The fields of the state that are subtracted from those of `held`.
    #[schemars(example = json!(["/refunded"]))]
    returned: Option<Vec<String>>,
}
