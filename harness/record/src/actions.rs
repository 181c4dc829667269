//! [`FailedActions`]: the administrative actions that never succeeded, although no fault was in their way.

use std::collections::BTreeMap;
use std::time::Duration;

use danso_vocab::results::FaultReport;
use danso_vocab::{Injection, Plan, Property, Unchecked, Value};

use crate::fault::is_action;

/// How long after a fault the system may still refuse an action, as while it elects a leader.
const RECOVERY: Duration = Duration::from_secs(2);

/// For each action its last error, unless it has succeeded.
#[derive(Debug, Default)]
pub struct FailedActions(BTreeMap<String, Option<String>>);

impl FailedActions {
    /// Adds the actions of a run.
    pub fn count(&mut self, plan: &Plan, faults: &[FaultReport]) {
        let planned = || plan.schedule.injections.iter().zip(faults);
        for (injection, report) in planned() {
            if !is_action(&injection.fault) || report.stop.is_none() {
                continue;
            }
            let name = injection.fault.args.get("name").and_then(Value::str);
            let Some(name) = name else { continue };
            let may_explain = |(fault, other): (&Injection, &FaultReport)| {
                !is_action(&fault.fault)
                    && other.took_effect()
                    && other.start <= report.stop
                    && other.stop.is_none_or(|stop| report.start <= Some(stop + RECOVERY))
            };
            if !report.took_effect() && planned().any(may_explain) {
                continue;
            }
            let error = self.0.entry(name.to_owned()).or_insert(Some(String::new()));
            *error = (error.is_some() && !report.took_effect()).then(|| report.effect.clone());
        }
    }

    /// Their names, each with its last error.
    pub fn errors(&self) -> BTreeMap<String, String> {
        self.0.iter().filter_map(|(name, error)| Some((name.clone(), error.clone()?))).collect()
    }
}

/// What such [errors](FailedActions::errors) leave unchecked.
pub fn unchecked(errors: &BTreeMap<String, String>) -> impl Iterator<Item = Unchecked> {
    errors.iter().map(|(name, error)| {
        let reason = format!("this action never succeeded ({error}): correct [actions.{name}]");
        Property::Actions.unchecked(reason).of(name)
    })
}
