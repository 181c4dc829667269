//! Workload `custom`: the operations, values and keys that `[workload]` of a test file describes.
//!
//! The table is the workload's parameters. Its alphabet depends on them, so it is not listed in
//! [`WORKLOADS`](crate::WORKLOADS): [`WORKLOAD`] has everything else, and [`Definition`] has the
//! operations.
//!
//! Unlike those of other workloads, the workers of a [`Run`] share what they have sent and received.
//! Two clients must send the same idempotency key, or cancel the same booking, at the same time to
//! show a race, and the closing operations must know which keys were used.
//!
//! If the server chooses ids, `names.rs` maps the drawn keys to them. `creation.rs` checks these ids,
//! and removes the creations from the history that the model gets.

mod closing;
mod config;
mod creation;
mod definition;
mod documents;
mod earlier;
mod end;
mod keys;
mod model;
mod names;
mod pair_list;
mod pairs;
mod run;
mod values;

#[cfg(test)]
mod tests;

use danso_config::ConfigError;
use danso_vocab::{ParamError, ParamSpec, Params, Value, Workload};
use schemars::{Schema, SchemaGenerator};

#[doc(hidden)]
pub use self::creation::Creation;
pub use self::definition::{Definition, Operation};
pub(crate) use self::end::end_of_run;
pub use self::model::{builtin_model, program_level, validate_model};
#[doc(hidden)]
pub use self::pair_list::PairList;
#[doc(hidden)]
pub use self::pairs::perform_pairs;
pub use self::run::Run;
pub use self::values::{ValueGenerator, ValueSpec};

/// The name of the workload in plans.
pub const NAME: &str = "custom";

/// The workload without its alphabet. Each of its generators is alone in a [`Run`] of its own.
pub const WORKLOAD: Workload = Workload {
    name: NAME,
    about: "results that contradict your own model or checks",
    ops: &[],
    params: PARAMS,
    generator: |params, info| Ok(run(params)?.load(info)),
    closing: |params, info| Ok(run(params)?.closing(info)),
    checkers: model::checkers,
};

/// The keys of the table, with the defaults that a plan stores.
const PARAMS: &[ParamSpec] = &[
    ParamSpec { name: "model", about: "the model of one object", default: || Value::Nil },
    ParamSpec { name: "params", about: "the parameters of the model", default: || Value::Nil },
    ParamSpec { name: "keys", about: "the objects in use at a time", default: || Value::Nil },
    ParamSpec { name: "key-type", about: "string or integer", default: || "string".into() },
    ParamSpec {
        name: "ops-per-key",
        about: "operations on an object before a new one replaces it",
        default: || i64::from(config::OPS_PER_KEY).into(),
    },
    ParamSpec { name: "settle", about: "the pause after healing", default: || "0s".into() },
    ParamSpec { name: "ops", about: "the operations, by name", default: || Value::Nil },
    crate::optional::PAIRS,
    crate::optional::IGNORE,
    crate::optional::UNORDERED,
];

/// The schema of `[workload]`.
#[doc(hidden)]
pub fn schema(generator: &mut SchemaGenerator) -> Schema {
    generator.subschema_for::<config::WorkloadConfig>()
}

fn run(params: &Params) -> Result<Run, ParamError> {
    let invalid = |error: ConfigError| {
        let name = error.at.first().map_or("ops", String::as_str);
        params.bad(name, &format!("valid: {error}"))
    };
    Definition::parse(params.all()).map(Run::new).map_err(invalid)
}
