//! The workloads whose effects may be late, so that a run repeats their closing operations in rounds.
//!
//! Most have a parameter that bounds the delay, such as `settle`. If a test gives it, the closing
//! operations run once, and what they lack is lost. Linearizability, isolation, session guarantees and
//! bounded staleness never get a second round.

use std::collections::BTreeMap;
use std::time::Duration;

use danso_vocab::time::parse_duration;
use danso_vocab::{Params, Value};

pub use crate::closing_round::Round;
use crate::{custom, levels};

/// The models of `[workload]` that judge by the last reads.
const LATE_MODELS: [&str; 9] = [
    "set",
    "set-full",
    "total-queue",
    "eventual-register",
    "last-write-register",
    "g-counter",
    "pn-counter",
    "g-set",
    "or-set",
];

/// How the closing operations of a workload are repeated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Repetition {
    /// The shortest pause between two rounds.
    pub pause: Duration,
    /// Whether they remove what they return. Then no later round can contradict a complete one.
    pub consumes: bool,
    /// Whether they read the state of replicas, so that the same read may reach another one next time.
    #[doc(hidden)]
    pub reads_replicas: bool,
}

/// The parameter of a workload that bounds the delay, and its value while a run waits in rounds.
pub fn bound(workload: &str) -> Option<(&'static str, Value)> {
    match workload {
        "set" | "g-set" | "broadcast" | "crdt-set" | "crdt-counter" | "register" | "append"
        | "counter" | "shop" | "kafka" => Some(("settle", 0.into())),
        "queue" => Some(("drain-timeout", 2.into())),
        custom::NAME => Some(("settle", "0s".into())),
        _ => None,
    }
}

/// That parameter and its time, if these parameters have it and effects could be late without it.
#[doc(hidden)]
pub fn given_bound(
    workload: &str,
    params: &BTreeMap<String, Value>,
) -> Option<(&'static str, Duration)> {
    let (name, _) = repetition(workload, params).and(bound(workload))?;
    let time = match params.get(name)? {
        Value::Int(seconds) if name == "drain-timeout" => {
            Duration::from_secs(seconds.unsigned_abs())
        }
        Value::Int(millis) => Duration::from_millis(millis.unsigned_abs()),
        text => parse_duration(text.str()?).ok()?,
    };
    Some((name, time))
}

/// `None` if the effects of a workload with these parameters must not be late.
pub fn repetition(workload: &str, params: &BTreeMap<String, Value>) -> Option<Repetition> {
    let params = Params::stored(params.clone());
    let level = params.get(levels::NAME);
    let may_be_late = match workload {
        "shop" | "kafka" | "queue" | "batch" => true,
        "set" if level.is_nil() => params.get("judge").str() != Some("linearizable"),
        custom::NAME => has_late_model(&params),
        _ => bound(workload).is_some() && levels::converging(level).is_some(),
    };
    // Replicas get time to overwrite what a round has shown.
    let ms = if matches!(workload, "queue" | "batch") { 250 } else { 1_000 };
    let has_consumers = matches!(workload, "shop" | "kafka" | "queue" | "batch")
        || params.get("model").str() == Some("total-queue");
    may_be_late.then_some(Repetition {
        pause: Duration::from_millis(ms),
        consumes: workload == "queue",
        reads_replicas: !has_consumers,
    })
}

/// Whether a workload with a built-in model requires that its replicas converge.
pub fn converges(workload: &str, params: &BTreeMap<String, Value>) -> bool {
    let params = Params::stored(params.clone());
    match custom::builtin_model(&params) {
        Some((model, _)) if workload == custom::NAME => {
            model.name != "total-queue" && has_late_model(&params)
        }
        _ => {
            workload.starts_with("crdt-") || levels::converging(params.get(levels::NAME)).is_some()
        }
    }
}

/// Whether an effect that the system repeats after the load is an anomaly.
pub fn forbids_duplicates(workload: &str, params: &BTreeMap<String, Value>) -> bool {
    let text = |name: &str| params.get(name).and_then(Value::str);
    match workload {
        "batch" | "kafka" | "saga-orders" | crate::saga::NAME => true,
        "set" => matches!(text("judge"), Some("all" | "linearizable")),
        "queue" => matches!(text("guarantee"), Some("at-most-once" | "exactly-once")),
        custom::NAME => text("model") == Some("set-full"),
        _ => false,
    }
}

/// Whether a `[workload]` has closing operations to repeat, and a model that accepts late effects.
fn has_late_model(params: &Params) -> bool {
    let Ok(definition) = custom::Definition::parse(params.all()) else { return false };
    let repeats = definition.operations().iter().any(|op| op.is_repeated());
    let Some((model, given)) = custom::builtin_model(params) else {
        return repeats
            && (custom::program_level(params).is_some() || definition.compares_replicas());
    };
    let accepts = match given.get(levels::NAME) {
        Some(level) => levels::converging(level).is_some(),
        None => LATE_MODELS.contains(&model.name) && !given.contains_key("consistency-models"),
    };
    let is_bounded = given.contains_key("grace") || given.get("linearizable") == Some(&true.into());
    accepts && !is_bounded && repeats
}

/// The parameters of the checkers that find out what a round lacks: without the levels that waiting
/// cannot repair, which may take long to decide.
pub fn measuring(params: &Params) -> Params {
    fn narrow(params: &mut BTreeMap<String, Value>) {
        if let Some(level) = params.get(levels::NAME).and_then(levels::converging) {
            params.insert(levels::NAME.to_owned(), level.into());
            params.remove(levels::STALENESS.name);
        }
    }
    let mut all = params.all().clone();
    narrow(&mut all);
    if let Some(Value::Map(of_model)) = all.get_mut("params") {
        narrow(of_model);
    }
    Params::stored(all)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::WORKLOADS;

    fn waits(name: &str, given: &[(&str, &str)]) -> bool {
        let given = given.iter().map(|(name, value)| ((*name).to_owned(), (*value).into()));
        let params = Params::complete(crate::find(name).unwrap().params, &given.collect());
        repetition(name, params.unwrap().all()).is_some()
    }

    #[test]
    fn only_promises_about_the_end_get_more_rounds() {
        let all: Vec<_> = WORKLOADS.iter().map(|w| w.name).filter(|w| waits(w, &[])).collect();
        let expected = "set queue batch shop crdt-counter crdt-set broadcast g-set kafka";
        assert_eq!(all.join(" "), expected);
        assert!(waits("set", &[("judge", "all")]) && !waits("set", &[("judge", "linearizable")]));
        for name in ["register", "append", "counter", "set", "g-set"] {
            for level in ["eventual", "all", "causal,eventual"] {
                assert!(waits(name, &[("consistency", level)]), "{name}: {level}");
            }
            for level in ["linearizable", "causal", "bounded-staleness"] {
                assert!(!waits(name, &[("consistency", level)]), "{name}: {level}");
            }
        }
        assert!(!waits("txn-list-append", &[("consistency", "all")]));
    }

    #[test]
    fn every_bound_is_known() {
        for workload in WORKLOADS {
            let mut names = workload.params.iter().map(|param| param.name);
            let own = names.find(|name| matches!(*name, "settle" | "drain-timeout"));
            assert_eq!(bound(workload.name).map(|(name, _)| name), own, "{}", workload.name);
        }
    }
}
