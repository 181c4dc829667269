//! The model of a workload: its checker, and whether the operations fit it.

use std::collections::BTreeMap;

use danso_checkers::linearizable::ANOMALIES;
use danso_checkers::{AnyChecker, CHECKERS, CheckerSpec};
use danso_config::ConfigError;
use danso_vocab::suggest::no_such;
use danso_vocab::{
    Call, Checker, Event, Finding, History, Limits, Outcome, Params, Process, Rng, Time,
    UnknownCause, Value, Verdict,
};

use super::config::WorkloadConfig;
use super::definition::{Definition, Operation};
use super::keys::Keys;
use crate::WORKLOADS;

/// How many arguments of each operation are tried on a built-in model.
const SAMPLES: usize = 16;

/// The built-in model that these parameters name, and its own parameters.
pub fn builtin_model(params: &Params) -> Option<(&'static CheckerSpec, BTreeMap<String, Value>)> {
    let spec = danso_checkers::find(params.get("model").str()?)?;
    Some((spec, params.get("params").map().cloned().unwrap_or_default()))
}

/// `eventual` or `last-write`, if that is the only parameter of a model that is a program.
#[doc(hidden)]
pub fn program_level(params: &Params) -> Option<&str> {
    let given = params.get("model").map().and(params.get("params").map())?;
    let level = given.get(crate::levels::NAME)?.str()?;
    (given.len() == 1 && ["eventual", "last-write"].contains(&level)).then_some(level)
}

/// The checkers of the model and of `creates`.
pub(super) fn checkers(params: &Params) -> Vec<Box<dyn Checker>> {
    // The parameters were validated when the workload was looked up.
    let parts = Definition::parse(params.all()).map(|it| (it.serial, it.documents, it.creation));
    let (serial, documents, creation) = parts.unwrap_or_default();
    let models: Vec<Box<dyn Checker>> = match (serial, documents) {
        (Some(serial), _) => vec![Box::new(serial)],
        (_, Some(documents)) => vec![Box::new(documents)],
        (None, None) => model_checkers(params),
    };
    match creation {
        Some(creation) => creation.checkers(models),
        None => models,
    }
}

/// The checker of the model; none without a model.
fn model_checkers(params: &Params) -> Vec<Box<dyn Checker>> {
    if params.get("model").is_nil() {
        return Vec::new();
    }
    let builtin = builtin_model(params).and_then(|(spec, given)| spec.checker(&given).ok());
    vec![builtin.map_or_else(|| Box::new(NotStarted) as Box<dyn Checker>, AnyChecker::into_checker)]
}

/// Stands for a model that is a program, which this crate cannot start. The caller that may start it
/// replaces this checker.
struct NotStarted;

impl Checker for NotStarted {
    fn name(&self) -> &'static str {
        "linearizable"
    }

    fn decides(&self) -> &'static str {
        "the results are those of the model, in an order that agrees with real time"
    }

    fn anomalies(&self) -> &'static [&'static str] {
        ANOMALIES
    }

    fn check(&self, _: &History, _: &Limits) -> Finding {
        Finding::unknown(self.name(), "the model was not run")
    }

    fn violations_are_final(&self) -> Result<(), &'static str> {
        Ok(())
    }
}

/// Validates `model` and `params`, except for a model that is a program.
///
/// # Errors
/// If there is no such model, a parameter is invalid, or the model lacks an operation.
pub fn validate_model(definition: &Definition, params: &Params) -> Result<(), ConfigError> {
    let config: WorkloadConfig = danso_config::parse(&Value::Map(params.all().clone()))?;
    let name = match &config.model.0 {
        _ if definition.is_serial() || definition.compares_replicas() => return Ok(()),
        Value::Str(name) => name,
        Value::Nil | Value::Map(_) if config.params.is_none() => return Ok(()),
        Value::Map(_) if program_level(params).is_some() => return Ok(()),
        Value::Nil => {
            let why = "without a model, the only parameter is consistency = \"eventual\": write \
                       that, or add a model";
            return Err(ConfigError::new(why).at("params"));
        }
        Value::Map(_) => {
            let why = "only built-in models have parameters; your own is checked for linearizability, \
                       unless its consistency is `eventual` or `last-write`";
            return Err(ConfigError::new(why).at("params"));
        }
        _ => return Err(params.bad("model", "a name, a Python file or a command").into()),
    };
    let (spec, given) = builtin_model(params).ok_or_else(|| {
        let known: Vec<_> =
            CHECKERS.iter().map(|spec| spec.name).chain([danso_checkers::pairs::NAME]).collect();
        ConfigError::new(no_such("model", name, &known)).at("model")
    })?;
    let checker = spec.checker(&given).map_err(|error| ConfigError::from(error).at("params"))?;
    // With a consistency level, the checker of the object is hidden within that of the level.
    let plain = spec.checker(&BTreeMap::new()).ok().filter(|_| checker.object().is_none());
    let checker = plain.filter(|plain| plain.object().is_some()).unwrap_or(checker);
    let key = (!matches!(definition.keys, Keys::None)).then(|| Value::from("k0"));
    for op in &definition.without_creation().ops {
        if let Some(call) = misfit(op, key.as_ref(), spec, &checker) {
            let why = format!(
                "the model {} has no operation `{call}`; it has: {}. Change the operation, or \
                 write a model (danso help models)",
                spec.name,
                description(spec)
            );
            return Err(ConfigError::new(why).at(&op.name).at("ops"));
        }
    }
    Ok(())
}

/// A call of this operation, without its key, that the model does not accept.
fn misfit(
    op: &Operation,
    key: Option<&Value>,
    spec: &CheckerSpec,
    checker: &AnyChecker,
) -> Option<Call> {
    let is_named = is_named(&op.name, spec, checker);
    let accepts = |arg: &Value| {
        let call = Call { f: op.name.clone().into(), key: key.cloned(), arg: arg.clone() };
        let history = with_unknown_outcome(call);
        let cause = checker.rejects(&history, history.row(0));
        match checker.object() {
            // Every operation of a model is possible if its outcome is unknown. A read that the model
            // ignores changes nothing that it would need to know.
            Some(_) => {
                checker.check(&history, &Limits::default()).verdict != Verdict::Unknown
                    || op.reads && cause == Some(UnknownCause::Ignored)
            }
            // These skip unknown operations, and decide nothing about a single call.
            None => is_named && cause != Some(UnknownCause::Malformed),
        }
    };
    let mut rng = Rng::new(0);
    let fresh: Vec<_> = (0..SAMPLES).filter_map(|_| op.value.sample(&mut rng, None)).collect();
    // The type of a value from an earlier call is unknown.
    let misfit = match fresh.is_empty() {
        true => {
            op.value.sample(&mut rng, Some(&Value::Int(1))).filter(|a| !is_named && !accepts(a))
        }
        false => fresh.into_iter().find(|arg| !accepts(arg)),
    };
    misfit.map(|arg| Call::new(op.name.clone(), arg))
}

fn with_unknown_outcome(call: Call) -> History {
    let (process, outcome) = (Process(0), Outcome::Info("timeout".into()));
    let events =
        [Event::Invoke { process, node: None, call }, Event::Complete { process, outcome }];
    History::from_events((0..).map(Time).zip(events)).expect("one complete call is well formed")
}

/// Whether the model lists the operation, or a bundled workload with the same checker has it.
fn is_named(op: &str, spec: &CheckerSpec, checker: &AnyChecker) -> bool {
    let mut bundled = WORKLOADS.iter().filter(|workload| workload.ops.iter().any(|it| it.f == op));
    spec.has_operation(op)
        || checker.object().is_none()
            && bundled.any(|workload| {
                let params = Params::complete(workload.params, &BTreeMap::new());
                let checkers = (workload.checkers)(&params.unwrap_or_default());
                checkers.iter().any(|other| other.name() == checker.name())
            })
}

/// The description of a model, after that of the model that it extends.
fn description(spec: &CheckerSpec) -> String {
    match spec.base() {
        Some(base) => format!("{}; {}", base.about, spec.about),
        None => spec.about.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use danso_vocab::codec::json;

    use super::*;

    #[test]
    fn the_cause_of_a_rejection_agrees_with_the_reason_of_the_check() {
        let args =
            r#"[null, -1, "a", [1, 2], {"a": 1}, [["append", 1, 2]], [["w", 1, 2]], [["poll"]]]"#;
        let args = json::from_str(args).unwrap();
        let mut names: Vec<_> = WORKLOADS.iter().flat_map(|it| it.ops).map(|op| op.f).collect();
        names.sort_unstable();
        names.dedup();
        let mut calls = Vec::new();
        for f in names {
            let keyless = args.list().unwrap().iter().map(|arg| Call::new(f, arg.clone()));
            calls.extend(keyless.flat_map(|call| [call.clone().on("k0"), call]));
        }
        let histories: Vec<_> = calls.into_iter().map(with_unknown_outcome).collect();
        for spec in CHECKERS {
            let checker = spec.checker(&BTreeMap::new()).unwrap();
            for history in &histories {
                let (op, reason) =
                    (history.row(0), checker.check(history, &Limits::default()).reason);
                let expected = match checker.object() {
                    Some(_) => reason.contains("left out").then_some(UnknownCause::Ignored),
                    None => reason.contains("cannot read").then_some(UnknownCause::Malformed),
                };
                assert_eq!(checker.rejects(history, op), expected, "{}: {op}: {reason}", spec.name);
            }
        }
    }
}
