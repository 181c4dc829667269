//! [`Configuration`]: what makes two plans tests of the same system. Their loads may differ.

use danso_vocab::{Plan, Value};

/// The keys of a test that define its system, with their values.
#[derive(Clone, Debug, Default)]
pub(crate) struct Configuration(Vec<(String, Value)>);

impl Configuration {
    /// That of a plan. It resolves the folder of the test, so it needs the file system.
    pub(crate) fn from_plan(plan: &Plan) -> Configuration {
        let mut keys = Vec::from_iter(
            plan.settings.choice.iter().map(|(name, it)| (format!("settings.{name}"), it.clone())),
        );
        for (name, mut value) in plan.target.options.clone() {
            if name == "dir"
                && let Some(Ok(folder)) = value.str().map(std::fs::canonicalize)
            {
                value = Value::from(&*folder.to_string_lossy());
            }
            keys.push((name, value));
        }
        keys.extend([
            ("kind".to_owned(), plan.target.name.as_str().into()),
            ("nodes".to_owned(), Value::Int(plan.target.nodes().into())),
            ("workload".to_owned(), plan.workload.name.as_str().into()),
            ("load.client".to_owned(), format!("{:?}", plan.load.resilience).into()),
        ]);
        keys.retain(|(_, value)| !value.is_nil());
        Configuration(keys)
    }

    /// The first key in which it differs from another one.
    pub(crate) fn difference(&self, other: &Configuration) -> Option<String> {
        let mut keys = self.0.iter().chain(&other.0);
        let differing = keys.find(|key| !self.0.contains(key) || !other.0.contains(key));
        differing.map(|(name, _)| name.clone())
    }

    /// Whether both are the same system.
    pub(crate) fn matches(&self, other: &Configuration) -> bool {
        self.difference(other).is_none()
    }
}
