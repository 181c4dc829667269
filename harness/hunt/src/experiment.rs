//! What the strategies share: the injections of experiments, and what a run shows about them.

pub(crate) mod actions;
pub(crate) mod observe;
pub(crate) mod purpose;
pub(crate) mod sequence;

pub(crate) use self::observe::Observation;
pub(crate) use self::purpose::{Purpose, Suspect};
pub(crate) use self::sequence::AGAIN;
