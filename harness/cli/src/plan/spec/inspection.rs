//! Reads `[[check]]`, `expect.logs-lack` and `assertions`.

use danso_vocab::Value;
use danso_vocab::stored::InspectionRequest;

use super::tables::{Patterns, TestFile};
use super::values::values;
use super::{Spec, setting};

impl Spec {
    /// Applies these keys of a test file.
    pub(super) fn take_inspection(&mut self, file: &mut TestFile) -> anyhow::Result<()> {
        if let Some(tables) = file.check.take() {
            let table = |(i, table): (usize, &toml::Table)| {
                let mistaken = |mistake| self.mistaken(mistake, &["check", &i.to_string()]);
                values(table).map(Value::Map).map_err(mistaken)
            };
            self.inspection.checks =
                tables.iter().enumerate().map(table).collect::<Result<_, _>>()?;
        }
        match file.expect.logs_lack.take() {
            None => {}
            Some(Patterns::One(pattern)) => self.inspection.logs_lack = vec![pattern],
            Some(Patterns::More(patterns)) => self.inspection.logs_lack = patterns,
        }
        if file.assertions.is_some() && file.expect.assertions.is_some() {
            let why = "`assertions` is also in [expect]: remove one";
            return Err(self.blame(Some(setting(&["assertions"])), why));
        }
        let assertions = file.expect.assertions.or(file.assertions);
        self.inspection.assertions = assertions.unwrap_or(self.inspection.assertions);
        Ok(())
    }

    /// Moves `assertions` from `[target]`, where it has the same meaning, to the inspection.
    pub(super) fn take_target_assertions(&mut self) {
        if self.declared
            && let Some(assertions) = self.options.get("assertions").and_then(Value::bool)
        {
            self.options.remove("assertions");
            self.inspection.assertions = assertions;
        }
    }

    /// What the plan stores of these keys.
    pub(crate) fn inspection_request(&self) -> InspectionRequest {
        let needs_dir = !self.declared && !self.inspection.checks.is_empty();
        InspectionRequest { dir: self.dir().filter(|_| needs_dir), ..self.inspection.clone() }
    }
}
