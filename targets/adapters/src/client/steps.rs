//! Operations of several steps, `[[client.ops.NAME.steps]]`, and the outcome of the whole.
//!
//! The outcome depends on the first step that is not `ok`; if all are, it is the result of the
//! last. With `effect = false` the user asserts that a step does not make the operation happen,
//! whatever its outcome. So:
//!
//! | it ends with | before it, a step with an effect | outcome of the operation |
//! | --- | --- | --- |
//! | `fail` | none | `fail` |
//! | `fail` | some | `info`: part of it happened |
//! | `info`, but it has no effect | none | `fail` |
//! | `info` otherwise | any | `info` |

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use danso_engine::target::worker::WorkerHandle;
use danso_vocab::{Call, Outcome, Process, Value};
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::Deserialize;
use serde::de::DeserializeOwned;

use super::op;
use crate::ConfigError;
use crate::cluster_view::ClusterView;
use crate::config;
use crate::pipeline::{Pipeline, ReadError, Values};

/// A step as written in a test file.
pub(super) trait StepConfig: DeserializeOwned + JsonSchema {
    /// A list of steps for the reference of the test file.
    fn example() -> serde_json::Value;

    /// The values of the response that later steps and operations may refer to, and how to read
    /// them.
    fn saves(&self) -> &BTreeMap<String, String>;
}

/// An operation of several steps.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "{T}List", bound = "T: StepConfig")]
struct StepList<T> {
    /// The steps, in order. The operation ends at the first one that is not `ok`; otherwise its
    /// result is that of the last one.
    #[schemars(example = T::example())]
    steps: Vec<T>,
}

/// The schemas of an operation with one step, and with several.
pub(super) fn schemas<T: StepConfig>(generator: &mut SchemaGenerator) -> Vec<Schema> {
    vec![generator.subschema_for::<T>(), generator.subschema_for::<StepList<T>>()]
}

/// One step or several, as written in a test file.
pub(super) struct StepTables<T> {
    pub(super) steps: Vec<T>,
    is_list: bool,
}

impl<T: StepConfig> StepTables<T> {
    /// Reads a step, or a table with `steps`.
    pub(super) fn parse(table: &Value) -> Result<StepTables<T>, ConfigError> {
        let is_list = table.get("steps").is_some();
        let steps = match is_list {
            true => config::parse::<StepList<T>>(table)?.steps,
            false => vec![config::parse(table)?],
        };
        if steps.is_empty() {
            return Err(ConfigError::new("the list of steps is empty: add a step").at("steps"));
        }
        Ok(StepTables { steps, is_list })
    }

    /// Creates each step from its table. An error names the step.
    pub(super) fn build<S>(
        &self,
        mut make: impl FnMut(&T) -> Result<S, ConfigError>,
    ) -> Result<Vec<S>, ConfigError> {
        let steps = self.steps.iter().enumerate().map(|(i, table)| {
            make(table).map_err(|e| if self.is_list { e.at(&i.to_string()).at("steps") } else { e })
        });
        steps.collect()
    }
}

/// Parses `ops` in the settings of a client: each is one step, or several. `make` creates a step
/// from its table and the names that any step saves.
///
/// # Errors
/// If a step is invalid: the reason, and which step.
pub(super) fn ops<T: StepConfig, S>(
    settings: &Value,
    mut make: impl FnMut(&T, &BTreeSet<String>) -> Result<S, ConfigError>,
) -> Result<BTreeMap<String, Vec<S>>, ConfigError> {
    let mut tables = BTreeMap::new();
    for (f, op) in settings.get("ops").and_then(Value::map).into_iter().flatten() {
        tables.insert(f, StepTables::<T>::parse(op).map_err(|error| error.at(f).at("ops"))?);
    }
    let steps = tables.values().flat_map(|tables| &tables.steps);
    let saved: BTreeSet<_> = steps.flat_map(|step| step.saves().keys().cloned()).collect();
    let mut ops = BTreeMap::new();
    for (f, tables) in tables {
        let steps = tables.build(|table| make(table, &saved));
        ops.insert(f.clone(), steps.map_err(|error| error.at(f).at("ops"))?);
    }
    Ok(ops)
}

/// The outcome of an operation, given that of a step: `begun` if an earlier step had an effect,
/// `effect` if this step has one.
pub(super) fn operation_outcome(step: Outcome, begun: bool, effect: bool) -> Outcome {
    match step {
        Outcome::Fail(why) if begun => Outcome::Info(why),
        Outcome::Info(why) if !begun && !effect => Outcome::Fail(why),
        outcome => outcome,
    }
}

/// The values that a step saves from its response.
pub(super) struct Save(Vec<(String, Pipeline)>);

impl Save {
    /// Reads `save`. `saved` are the names that any step saves.
    ///
    /// # Errors
    /// If a name is taken or its conversions are invalid.
    pub(super) fn new(
        table: &BTreeMap<String, String>,
        saved: &BTreeSet<String>,
    ) -> Result<Save, ConfigError> {
        Save::with_names(table, &|name| saved.contains(name))
    }

    /// Like [`Save::new`]; `more` accepts names besides the usual ones.
    pub(super) fn with_names(
        table: &BTreeMap<String, String>,
        more: &dyn Fn(&str) -> bool,
    ) -> Result<Save, ConfigError> {
        let taken = || table.keys().filter(|name| op::knows(name));
        if let Some(first) = taken().next() {
            let all: Vec<String> = taken().map(|name| format!("{{{name}}}")).collect();
            let why = format!("danso defines {} itself: save it by another name", all.join(", "));
            return Err(ConfigError::new(why).at(first).at("save"));
        }
        let mut save = Vec::new();
        for (name, steps) in table {
            let wrong = |why: String| ConfigError::new(why).at(name).at("save");
            save.push((name.clone(), op::pipeline(steps, more).map_err(wrong)?));
        }
        Ok(Save(save))
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Saves the values from a response.
    ///
    /// # Errors
    /// If one is missing: the outcome of the step.
    pub(super) fn store(
        &self,
        answer: &Value,
        saved: &mut Saved,
        call: &Call,
        process: Process,
    ) -> Result<(), Outcome> {
        self.store_with(answer, saved, &|name| saved.value(name, call, process))
    }

    /// Like [`Save::store`], with these values of names.
    pub(super) fn store_with(
        &self,
        answer: &Value,
        saved: &Saved,
        values: Values<'_>,
    ) -> Result<(), Outcome> {
        for (name, steps) in &self.0 {
            let value = steps.read(answer.clone(), values).map_err(ReadError::outcome)?;
            if value.is_nil() {
                return Err(ReadError::BadResponse(format!("it has no {name} to save")).outcome());
            }
            saved.values().insert(name.clone(), value);
        }
        Ok(())
    }
}

/// What the clients of a process share: above all the saved values, which last as long as it does.
#[derive(Clone, Default)]
pub(crate) struct Saved {
    values: Arc<Mutex<BTreeMap<String, Value>>>,
    /// The worker of the process; `None` for requests outside of the workload.
    pub(super) worker: Option<WorkerHandle>,
    /// The nodes of `[client]`, for a client that sends its operations to another role.
    pub(super) login_at: Option<ClusterView>,
}

impl Saved {
    /// Those of the process whose client the engine is creating.
    pub(super) fn for_process() -> Saved {
        Saved { worker: WorkerHandle::current(), ..Saved::default() }
    }

    pub(super) fn values(&self) -> MutexGuard<'_, BTreeMap<String, Value>> {
        self.values.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The value of a name in a template.
    ///
    /// # Errors
    /// If it has none: the reason.
    pub(super) fn value(&self, name: &str, call: &Call, process: Process) -> Result<Value, String> {
        match self.values().get(name) {
            Some(value) => Ok(value.clone()),
            None if op::knows(name) || name.contains(':') => op::value(name, call, process),
            None if name == op::SERVICE && call.arg.get(name).is_some() => {
                op::value(name, call, process)
            }
            None => Err(format!("unsent: no step of this client has saved {{{name}}} yet")),
        }
    }

    /// The result in a response to `call`.
    ///
    /// # Errors
    /// If it has none: the outcome of the step.
    pub(super) fn read(
        &self,
        steps: &Pipeline,
        answer: Value,
        call: &Call,
        process: Process,
    ) -> Result<Value, Outcome> {
        steps.read(answer, &|name| self.value(name, call, process)).map_err(ReadError::outcome)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_was_begun_has_not_failed_and_what_has_no_effect_did_not_happen() {
        let (fail, info) = (Outcome::Fail("x".into()), Outcome::Info("x".into()));
        for (step, begun, effect, expected) in [
            (&fail, false, true, &fail),
            (&fail, true, true, &info),
            (&fail, true, false, &info),
            (&info, false, true, &info),
            (&info, false, false, &fail),
            (&info, true, false, &info),
        ] {
            assert_eq!(
                operation_outcome(step.clone(), begun, effect),
                *expected,
                "{begun} {effect}"
            );
        }
    }

    #[test]
    fn what_is_not_in_the_answer_is_not_saved_as_nothing() {
        let save = |steps: &str| {
            Save::new(&[("x".to_owned(), steps.to_owned())].into(), &BTreeSet::new()).unwrap()
        };
        let (mut saved, call) = (Saved::default(), Call::new("read", ()));
        let x = |saved: &Saved| saved.value("x", &call, Process(1));
        let answer = Value::from_entries([("ID", 7.into())]);
        assert!(x(&saved).is_err());
        save("at /ID").store(&answer, &mut saved, &call, Process(1)).unwrap();
        assert_eq!(x(&saved), Ok(7.into()));
        assert!(matches!(
            save("at /id").store(&answer, &mut saved, &call, Process(1)),
            Err(Outcome::Info(_))
        ));
        assert!(matches!(
            save("at /ID | expect 3").store(&answer, &mut saved, &call, Process(1)),
            Err(Outcome::Fail(_))
        ));
        let taken = ["new", "old", "rest"].map(|name| (name.to_owned(), "nil".to_owned()));
        let taken = Save::new(&taken.into(), &BTreeSet::new()).err().unwrap();
        assert_eq!(taken.at, ["save", "new"]);
        assert!(taken.why.contains("{new}, {old} itself"), "{taken}");
    }
}
