//! Reads `[[check]]`, and the keys of `[expect]` that say what is inspected.

use danso_config::ConfigError;
use danso_vocab::Value;
use danso_vocab::plan::InspectionRequest;

use super::Spec;
use super::tables::{OneOrMore, TestFile};
use super::values::values;

impl Spec {
    /// Applies these keys of a test file.
    pub(super) fn take_inspection(&mut self, file: &TestFile) -> Result<(), ConfigError> {
        for (i, table) in file.check.iter().flatten().enumerate() {
            let check = values(table).map_err(|error| error.at(&i.to_string()).at("check"))?;
            self.inspection.checks.push(Value::Map(check));
        }
        let patterns = file.expect.logs_lack.as_ref();
        self.inspection.logs_lack = patterns.map(OneOrMore::to_vec).unwrap_or_default();
        self.inspection.finding = file.expect.finding.iter().flat_map(OneOrMore::to_vec).collect();
        self.inspection.refusals = file.expect.refusals.as_ref().map(OneOrMore::to_vec);
        if self.inspection.refusals.iter().flatten().any(|text| text.trim().is_empty()) {
            let why = "an empty text would make every error a refusal: write [] if there are none";
            return Err(ConfigError::new(why).at("refusals").at("expect"));
        }
        for text in file.expect.waive.iter().flat_map(OneOrMore::to_vec) {
            let waiver = text
                .parse()
                .map_err(|why: String| ConfigError::new(why).at("waive").at("expect"))?;
            self.inspection.waivers.push(waiver);
        }
        if file.assertions.is_some() && file.expect.assertions.is_some() {
            let why = "`assertions` is also in [expect]: remove one";
            return Err(ConfigError::new(why).at("assertions"));
        }
        // The key has the same meaning in `[target]`.
        let of_target = self.options.get("assertions").and_then(Value::bool);
        let of_target = of_target.filter(|_| self.declared);
        if of_target.is_some() {
            self.options.remove("assertions");
        }
        let assertions = file.expect.assertions.or(file.assertions).or(of_target);
        self.inspection.assertions = assertions.unwrap_or_default();
        Ok(())
    }

    /// `expect.finding`.
    pub fn finding(&self) -> &[String] {
        &self.inspection.finding
    }

    /// Forgets what the file expects of its own schedule.
    pub fn expect_valid(&mut self) {
        self.verdict = danso_vocab::Verdict::Valid;
        self.anomalies.clear();
        self.inspection.finding.clear();
    }

    /// What the plan stores of these keys.
    pub(crate) fn inspection_request(&self) -> InspectionRequest {
        let needs_dir = !self.declared && !self.inspection.checks.is_empty();
        InspectionRequest { dir: self.dir().filter(|_| needs_dir), ..self.inspection.clone() }
    }
}
