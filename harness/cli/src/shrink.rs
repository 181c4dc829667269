//! Shrinks violations: to small histories, and to small tests that reproduce them.

mod deadline;
pub(crate) mod history;
pub(crate) mod regression;
pub(crate) mod rerun;
pub(crate) mod saga;
pub(crate) mod schedule;
pub(crate) mod sequence;
pub(crate) mod settings;
pub(crate) mod summary;
pub(crate) mod test_file;
