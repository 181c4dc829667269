//! [`InspectionRequest`]: the checks, log patterns and assertions of a test, as a plan stores them.

use crate::Value;

/// The settings as in the test file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct InspectionRequest {
    /// The tables `[[check]]`.
    pub checks: Vec<Value>,
    /// `expect.logs-lack`.
    pub logs_lack: Vec<String>,
    /// `expect.assertions`.
    pub assertions: bool,
    /// `expect.refusals`. An empty list says that no error is a refusal.
    pub refusals: Option<Vec<String>>,
    /// `expect.finding`.
    pub finding: Vec<String>,
    /// The folder of the test file, if there are checks and the target does not have it as `dir`.
    pub dir: Option<String>,
}

impl InspectionRequest {
    /// Whether it asks for nothing.
    pub fn is_empty(&self) -> bool {
        self.checks.is_empty()
            && self.logs_lack.is_empty()
            && !self.assertions
            && self.refusals.is_none()
            && self.finding.is_empty()
    }

    /// Whether the test declares this error as a refusal; `None` if it does not list its refusals.
    pub fn declares_refusal(&self, error: &str) -> Option<bool> {
        Some(self.refusals.as_ref()?.iter().any(|text| error.contains(text.as_str())))
    }

    pub(super) fn from_stored(stored: &Value) -> InspectionRequest {
        let get = |name: &str| stored.get(name);
        let list = |name: &str| get(name).and_then(Value::list).unwrap_or_default();
        let text = |value: &Value| value.str().map_or_else(|| value.to_string(), str::to_owned);
        InspectionRequest {
            checks: list("check").to_vec(),
            logs_lack: list("logs-lack").iter().map(text).collect(),
            assertions: get("assertions").and_then(Value::bool).unwrap_or_default(),
            refusals: get("refusals").map(|_| list("refusals").iter().map(text).collect()),
            finding: list("finding").iter().map(text).collect(),
            dir: get("dir").map(text),
        }
    }

    /// `None` if it is empty.
    pub(super) fn to_stored(&self) -> Option<Value> {
        if self.is_empty() {
            return None;
        }
        let entries = [
            ("check", (!self.checks.is_empty()).then(|| self.checks.clone().into())),
            ("logs-lack", (!self.logs_lack.is_empty()).then(|| self.logs_lack.clone().into())),
            ("assertions", self.assertions.then_some(true.into())),
            ("refusals", self.refusals.clone().map(Value::from)),
            ("finding", (!self.finding.is_empty()).then(|| self.finding.clone().into())),
            ("dir", self.dir.clone().map(Value::Str)),
        ];
        let given = entries.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?)));
        Some(Value::Map(given.collect()))
    }
}
