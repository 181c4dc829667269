//! The effects and outcomes of sagas, whatever they were read from.

pub(crate) mod attempt;
pub(crate) mod cells;
pub(crate) mod clock;
pub(crate) mod log;
pub(crate) mod moment;
pub(crate) mod resolution;
pub(crate) mod rows;
pub(crate) mod survey;
pub(crate) mod unseen;
