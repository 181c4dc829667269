//! Reads `[actions]`. The target validates them: they are among its options.

use danso_adapters::ACTIONS;
use danso_config::ConfigError;
use danso_vocab::Value;

use super::Spec;
use super::tables::AnyTable;
use super::values::values;

impl Spec {
    /// Applies the tables `[actions.NAME]`.
    pub(super) fn take_actions(&mut self, tables: &AnyTable) -> Result<(), ConfigError> {
        if tables.is_empty() {
            return Ok(());
        }
        if danso_adapters::find(&self.target).is_none() {
            let why = format!(
                "only targets of kind {} have actions: remove [actions], or use [faults.NAME]",
                danso_adapters::KINDS.iter().map(|kind| kind.name).collect::<Vec<_>>().join(", ")
            );
            return Err(ConfigError::new(why).at(ACTIONS));
        }
        let tables = values(tables).map_err(|mistake| mistake.at(ACTIONS))?;
        self.options.insert(ACTIONS.to_owned(), Value::Map(tables));
        Ok(())
    }
}
