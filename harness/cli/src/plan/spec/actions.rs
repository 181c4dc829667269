//! Reads `[actions]`. The target validates them: they are among its options.

use danso_adapters::ACTIONS;
use danso_vocab::Value;

use super::values::values;
use super::{Spec, setting};

/// The kinds of targets that can have actions.
const KINDS: [&str; 4] = ["process", "compose", "ssh", "external"];

impl Spec {
    /// Applies the tables `[actions.NAME]`.
    pub(super) fn take_actions(&mut self, tables: Option<toml::Table>) -> anyhow::Result<()> {
        let Some(tables) = tables else { return Ok(()) };
        if tables.is_empty() {
            self.options.remove(ACTIONS);
            return Ok(());
        }
        if !KINDS.contains(&self.target.as_str()) {
            let why = format!(
                "only targets of kind {} have actions: remove [actions], or use [faults.NAME]",
                KINDS.join(", ")
            );
            return Err(self.blame(Some(setting(&[ACTIONS])), &why));
        }
        let tables = values(&tables).map_err(|mistake| self.mistaken(mistake, &[ACTIONS]))?;
        self.options.insert(ACTIONS.to_owned(), Value::Map(tables));
        Ok(())
    }
}
