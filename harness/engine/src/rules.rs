//! [`Rules`]: the version of the rules by which a plan is carried out and judged.

use std::collections::BTreeMap;
use std::time::Duration;

use danso_vocab::Value;

/// The version that new plans record. Plans without one have version 1.
const VERSION: i64 = 2;

/// Version 2 of the rules: operations start in bursts, generated faults wait until nodes serve, final
/// reads wait for late effects, and each kind of operation must succeed again after the last fault.
/// A plan without them runs, and is judged, as in the release that wrote it.
///
/// A plan has them among the options of its target, because programs construct plans, so that these
/// cannot get another field.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rules {
    /// `expect.deadline`: how long a run waits for late effects, and for operations to succeed again.
    pub deadline: Duration,
}

impl Default for Rules {
    fn default() -> Rules {
        Rules { deadline: Duration::from_secs(30) }
    }
}

impl Rules {
    /// The name of the option. No target has one with a space.
    pub const OPTION: &str = "run rules";
    /// The longest deadline.
    pub const MAX_DEADLINE: Duration = Duration::from_secs(3600);

    /// The rules in the options of a plan's target; `None` for version 1.
    pub fn from_options(options: &BTreeMap<String, Value>) -> Option<Rules> {
        let ms = options.get(Self::OPTION)?.get("deadline-ms").and_then(Value::int);
        let deadline = ms.and_then(|ms| u64::try_from(ms).ok()).map(Duration::from_millis);
        let deadline = deadline.unwrap_or(Rules::default().deadline);
        Some(Rules { deadline: deadline.min(Self::MAX_DEADLINE) })
    }

    /// Adds them to the options of a plan's target.
    pub fn store(&self, options: &mut BTreeMap<String, Value>) {
        let ms = i64::try_from(self.deadline.as_millis()).unwrap_or(i64::MAX);
        let stored = [("version", VERSION.into()), ("deadline-ms", ms.into())];
        options.insert(Self::OPTION.to_owned(), Value::from_entries(stored));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_plans_that_record_the_rules_have_them() {
        let mut options = BTreeMap::new();
        assert_eq!(Rules::from_options(&options), None);
        let rules = Rules { deadline: Duration::from_millis(1500) };
        rules.store(&mut options);
        assert_eq!(Rules::from_options(&options), Some(rules));
    }
}
