//! [`InspectionRequest`]: the checks, log patterns and assertions of a test.

use serde::{Deserialize, Serialize};

use crate::{Value, Waiver};

/// The settings as in the test file.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct InspectionRequest {
    /// The tables `[[check]]`.
    pub checks: Vec<Value>,
    /// `expect.logs-lack`.
    pub logs_lack: Vec<String>,
    /// `expect.assertions`.
    pub assertions: bool,
    /// `expect.refusals`. An empty list says that no error is a refusal.
    pub refusals: Option<Vec<String>>,
    /// `expect.waive`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub waivers: Vec<Waiver>,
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
            && self.waivers.is_empty()
            && self.finding.is_empty()
    }

    /// `expect.waive` as in the test file, if it has that key.
    pub fn written_waivers(&self) -> Option<Value> {
        let texts: Vec<_> = self.waivers.iter().map(Waiver::to_string).collect();
        (!texts.is_empty()).then(|| texts.into())
    }

    /// Whether the test declares this error as a refusal; `None` if it does not list its refusals.
    pub fn declares_refusal(&self, error: &str) -> Option<bool> {
        Some(self.refusals.as_ref()?.iter().any(|text| error.contains(text.as_str())))
    }
}
