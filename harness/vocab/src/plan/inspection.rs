//! [`InspectionRequest`]: the checks, log patterns and assertions of a test.

use serde::{Deserialize, Serialize};

use crate::Value;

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
}
