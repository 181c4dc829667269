//! The first stage: which run comes next.

pub(crate) mod required;
pub(crate) mod scheduler;
pub(crate) mod search;
pub(crate) mod single_outages;
pub(crate) mod strategy;
