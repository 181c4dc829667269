//! Rejects the former names in a test. `danso_migrate` knows them.

use danso_config::ConfigError;
use danso_migrate::names::{self, FormerName, Kinds};
use serde_json::json;

use super::tree::Tree;
use crate::common::shell;

impl Tree {
    /// Fails at the first former name, whether a file or the command line has it.
    pub(super) fn reject_former_names(&self) -> anyhow::Result<()> {
        let found = names::find(&self.root, &Kinds::from_test(&self.root));
        let Some(name) = found.first() else { return Ok(()) };
        let why = match self.origins.file_with(&name.path) {
            Some(file) => advice(name, file),
            None => name.to_string(),
        };
        let error = ConfigError::new(why).within(&name.path);
        Err(self.origins.report(&if name.is_key { error.about_key() } else { error }))
    }

    /// The message about an entry of `without` in `file`, if it is the former name of a key here.
    pub(super) fn former_entry(&self, entry: &str, file: &str) -> Option<String> {
        let found = names::find(&json!({ "without": [entry] }), &Kinds::from_test(&self.root));
        found.first().map(|name| advice(name, file))
    }
}

/// The message about a former name in a file.
pub fn advice(name: &FormerName, file: &str) -> String {
    format!("{name}: run `{}`", shell::quote(["danso", "migrate", file]))
}
