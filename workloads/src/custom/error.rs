//! [`TableError`]: the released form of a [`ConfigError`], which only public functions return.

use std::fmt;

use danso_config::ConfigError;
use danso_vocab::ParamError;

/// A mistake in a table that describes a workload.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TableError {
    /// The path of the setting within the table; entries of lists are numbered from 0.
    pub at: Vec<String>,
    /// What is wrong, and the fix.
    pub why: String,
}

impl TableError {
    /// A mistake in the value at hand.
    pub fn new(why: impl Into<String>) -> TableError {
        TableError { at: Vec::new(), why: why.into() }
    }

    /// The same mistake, seen from the table that has the value under `name`.
    #[must_use]
    pub fn at(mut self, name: &str) -> TableError {
        self.at.insert(0, name.to_owned());
        self
    }
}

impl From<ParamError> for TableError {
    fn from(error: ParamError) -> TableError {
        ConfigError::from(error).into()
    }
}

impl From<ConfigError> for TableError {
    fn from(error: ConfigError) -> TableError {
        TableError { at: error.at, why: error.why }
    }
}

impl From<TableError> for ConfigError {
    fn from(error: TableError) -> ConfigError {
        ConfigError::new(error.why).within(&error.at)
    }
}

impl fmt::Display for TableError {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        ConfigError::from(self.clone()).fmt(out)
    }
}

impl std::error::Error for TableError {}
