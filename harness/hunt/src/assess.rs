//! The third stage: what the runs say about the verdict of the hunt.

pub(crate) mod attribution;
pub(crate) mod doubts;
pub(crate) mod outcome;
