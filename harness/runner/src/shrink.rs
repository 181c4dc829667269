//! Shrinks violations: to small histories, and to small tests that reproduce them.

pub mod deadline;
pub mod history;
pub mod others;
mod pairs;
pub mod regression;
pub mod rerun;
pub mod saga;
pub mod schedule;
pub mod sequence;
pub mod settings;
pub mod sought;
pub mod summary;
pub mod test_file;
