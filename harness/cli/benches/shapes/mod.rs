//! Generated histories that resemble recorded ones.

pub(crate) mod containers;
pub(crate) mod contended;
pub(crate) mod counter;
pub(crate) mod lock;
pub(crate) mod log;
pub(crate) mod programs;
pub(crate) mod register;
pub(crate) mod text;
pub(crate) mod transactions;
pub(crate) mod turns;
