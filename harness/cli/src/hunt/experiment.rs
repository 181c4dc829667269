//! What the strategies share: the injections of experiments, and what a run shows about them.

pub(super) mod actions;
pub(super) mod observe;
pub(super) mod purpose;
pub(super) mod sequence;

pub(super) use self::observe::Observation;
pub(super) use self::purpose::{Purpose, Suspect};
pub(super) use self::sequence::AGAIN;
