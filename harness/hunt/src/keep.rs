//! The last stage: what outlasts a hunt, its corpus and the tests of its findings.

pub(crate) mod answers;
pub(crate) mod configuration;
pub(crate) mod corpus;
pub(crate) mod focus;
pub(crate) mod narrow;
pub(crate) mod queue;
pub(crate) mod recorded;
pub(crate) mod regression;
pub(crate) mod reproducer;
pub(crate) mod store;
pub(crate) mod symptoms;
pub(crate) mod tally;
