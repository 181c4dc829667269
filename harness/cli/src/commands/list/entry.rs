//! [`Entry`]: an item of a list, as JSON and as text.

use danso_vocab::{ParamSpec, Value, codec};
use serde::Serialize;

use crate::terminal::table;

/// The columns at which the texts of details start: after names, and after flags with values.
const NAME_COLUMN: usize = 18;
const FLAG_COLUMN: usize = 44;
const INDENT: usize = 2;

/// An item of a list. Each kind has only some of the details.
#[derive(Default, Serialize)]
pub(super) struct Entry {
    pub(super) kind: &'static str,
    pub(super) name: String,
    pub(super) about: String,
    /// The real system that it tests.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) system: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) expect: Option<Expected>,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(super) description: String,
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    pub(super) nodes: &'static [u16],
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) workloads: Vec<&'static str>,
    /// Settings with which a target runs its workloads.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) presets: Vec<Preset>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) targets: Option<Vec<&'static str>>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) checkers: Vec<CheckerSummary>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) operations: Vec<Named>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) needs: Option<Vec<String>>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) args: Vec<Named>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) options: Vec<Setting>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) params: Vec<Setting>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) bugs: Vec<Named>,
}

/// The result that a test expects.
#[derive(Serialize)]
pub(super) struct Expected {
    pub(super) verdict: String,
    pub(super) anomalies: Vec<String>,
}

#[derive(Serialize)]
pub(super) struct Named {
    pub(super) name: &'static str,
    pub(super) about: String,
}

#[derive(Serialize)]
pub(super) struct CheckerSummary {
    pub(super) name: &'static str,
    pub(super) about: &'static str,
    pub(super) anomalies: Vec<&'static str>,
}

#[derive(Serialize)]
pub(super) struct Preset {
    pub(super) workload: &'static str,
    /// As for `--set`.
    pub(super) path: String,
    #[serde(serialize_with = "as_json")]
    pub(super) value: Value,
}

/// An option of a target, or a parameter of a workload or model.
#[derive(Serialize)]
pub(super) struct Setting {
    pub(super) name: &'static str,
    #[serde(serialize_with = "as_json")]
    pub(super) default: Value,
    pub(super) about: &'static str,
}

impl From<&ParamSpec> for Setting {
    fn from(spec: &ParamSpec) -> Setting {
        Setting { name: spec.name, default: (spec.default)(), about: spec.about }
    }
}

fn as_json<S: serde::Serializer>(value: &Value, serializer: S) -> Result<S::Ok, S::Error> {
    let json = serde_json::from_str::<serde_json::Value>(&codec::json::to_string(value));
    json.map_err(serde::ser::Error::custom)?.serialize(serializer)
}

impl Entry {
    pub(super) fn new(
        kind: &'static str,
        name: impl Into<String>,
        about: impl Into<String>,
    ) -> Entry {
        Entry { kind, name: name.into(), about: about.into(), ..Entry::default() }
    }

    /// The details as indented lines.
    pub(super) fn details(&self) -> Vec<String> {
        let paragraphs = self.facts().into_iter().flat_map(|fact| {
            let mut lines = table::wrap(&fact, 2 * INDENT);
            // Only continued lines have the deeper indentation.
            lines.iter_mut().take(1).for_each(|first| first.replace_range(..INDENT, ""));
            lines
        });
        let mut lines = table::wrap(&self.description, INDENT);
        lines.extend(paragraphs);
        for Named { name, about } in self.operations.iter().chain(&self.args) {
            lines.extend(table::row(INDENT, name, NAME_COLUMN, about));
        }
        let params = if self.kind == "model" { "--param " } else { "--set params." };
        for (flag, settings) in [("--set options.", &self.options), (params, &self.params)] {
            for Setting { name, default, about } in settings {
                lines.extend(table::row(
                    INDENT,
                    &format!("{flag}{name}={default}"),
                    FLAG_COLUMN,
                    about,
                ));
            }
        }
        let widest = self.bugs.iter().map(|bug| bug.name.len()).max().unwrap_or_default();
        for Named { name, about } in &self.bugs {
            let column = INDENT + "--bug ".len() + widest + 1;
            lines.extend(table::row(INDENT, &format!("--bug {name}"), column, about));
        }
        lines
    }

    /// The details that are not tables.
    fn facts(&self) -> Vec<String> {
        let mut facts = Vec::new();
        if let Some(Expected { verdict, anomalies }) = &self.expect {
            facts.push(match anomalies.as_slice() {
                [] => format!("expected: {verdict}"),
                anomalies => format!("expected: {verdict} with {}", anomalies.join(" or ")),
            });
        }
        if self.system.is_some() {
            let name = &self.name;
            facts.push(format!("danso new target my-{name} --from {name}: copies its test file"));
        }
        if !self.nodes.is_empty() {
            let sizes: Vec<_> = self.nodes.iter().map(u16::to_string).collect();
            facts.push(format!("nodes: {}", sizes.join(", ")));
        }
        if !self.workloads.is_empty() {
            facts.push(format!("workloads: {}", self.workloads.join(", ")));
        }
        for Preset { workload, path, value } in &self.presets {
            facts.push(format!("{workload} runs with {path}={value}"));
        }
        facts.extend(self.targets.as_deref().map(|targets| match targets {
            [] => "targets: your own, described in a test file".to_owned(),
            targets => format!("targets: {}", targets.join(", ")),
        }));
        for CheckerSummary { name, about, anomalies } in &self.checkers {
            facts.push(format!("checker: {name}: {about}"));
            facts.push(format!("anomalies: {}", anomalies.join(", ")));
        }
        facts.extend(self.needs.as_deref().map(|needs| match needs {
            [] => "needs nothing".to_owned(),
            needs => format!("needs {}", needs.join(", ")),
        }));
        facts
    }
}
