//! [`InspectionRequest`]: the checks, log patterns and assertions of a test, as a plan stores them.

use std::collections::BTreeMap;

use danso_vocab::Value;

/// The settings as in the test file. A plan has them among the options of its target, because
/// programs construct plans, so that these cannot get another field.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct InspectionRequest {
    /// The tables `[[check]]`.
    pub checks: Vec<Value>,
    /// `expect.logs-lack`.
    pub logs_lack: Vec<String>,
    /// `expect.assertions`.
    pub assertions: bool,
    /// The folder of the test file, if there are checks and the target does not have it as `dir`.
    pub dir: Option<String>,
}

impl InspectionRequest {
    /// The name of the option. No target has one with a space.
    pub const OPTION: &str = "system checks";

    /// Whether it asks for nothing.
    pub fn is_empty(&self) -> bool {
        self.checks.is_empty() && self.logs_lack.is_empty() && !self.assertions
    }

    /// The request in the options of a plan's target.
    pub fn from_options(options: &BTreeMap<String, Value>) -> InspectionRequest {
        let get = |name: &str| options.get(Self::OPTION)?.get(name);
        let list = |name: &str| get(name).and_then(Value::list).unwrap_or_default();
        let text = |value: &Value| value.str().map_or_else(|| value.to_string(), str::to_owned);
        InspectionRequest {
            checks: list("check").to_vec(),
            logs_lack: list("logs-lack").iter().map(text).collect(),
            assertions: get("assertions").and_then(Value::bool).unwrap_or_default(),
            dir: get("dir").map(text),
        }
    }

    /// Adds it to the options of a plan's target, unless it is empty.
    pub fn store(&self, options: &mut BTreeMap<String, Value>) {
        if self.is_empty() {
            return;
        }
        let entries = [
            ("check", (!self.checks.is_empty()).then(|| self.checks.clone().into())),
            ("logs-lack", (!self.logs_lack.is_empty()).then(|| self.logs_lack.clone().into())),
            ("assertions", self.assertions.then_some(true.into())),
            ("dir", self.dir.clone().map(Value::Str)),
        ];
        let given = entries.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?)));
        options.insert(Self::OPTION.to_owned(), Value::Map(given.collect()));
    }
}
