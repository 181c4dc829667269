//! The evidence in files: rows, spans of traces, and histories of workflows.

mod attributes;
mod conventions;
mod failed_outcomes;
mod families;
mod files;
pub(crate) mod illustration;
pub(crate) mod recorded;
pub(crate) mod spans;
mod window;
pub(crate) mod workflows;
