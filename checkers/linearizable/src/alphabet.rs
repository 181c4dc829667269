//! The operations of the bundled models: their names, and the meaning of their arguments and results.
//!
//! The models, the procedures that decide them without search and the explanations all read a history
//! through these functions, so that they agree about it.

pub(crate) mod container;
pub(crate) mod lock;
pub(crate) mod numbers;
pub(crate) mod register;
pub(crate) mod set;
