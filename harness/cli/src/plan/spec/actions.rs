//! Reads `[actions]`. The target validates them: they are among its options.

use danso_adapters::ACTIONS;
use danso_config::ConfigError;
use danso_vocab::Value;

use super::Spec;
use super::tables::AnyTable;
use super::values::values;

/// The kinds of targets that can have actions.
const KINDS: [&str; 4] = ["process", "compose", "ssh", "external"];

impl Spec {
    /// Applies the tables `[actions.NAME]`.
    pub(super) fn take_actions(&mut self, tables: &AnyTable) -> Result<(), ConfigError> {
        if tables.is_empty() {
            return Ok(());
        }
        if !KINDS.contains(&self.target.as_str()) {
            let why = format!(
                "only targets of kind {} have actions: remove [actions], or use [faults.NAME]",
                KINDS.join(", ")
            );
            return Err(ConfigError::new(why).at(ACTIONS));
        }
        let tables = values(tables).map_err(|mistake| mistake.at(ACTIONS))?;
        self.options.insert(ACTIONS.to_owned(), Value::Map(tables));
        Ok(())
    }
}
