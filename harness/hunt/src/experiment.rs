//! What the strategies share: the injections of experiments, and what a run shows about them.

pub(crate) mod actions;
pub(crate) mod chain;
pub(crate) mod chain_kind;
pub(crate) mod conditions;
pub(crate) mod coverage;
pub(crate) mod faults;
pub(crate) mod observe;
pub(crate) mod purpose;
pub(crate) mod run_kind;
pub(crate) mod sequence;
pub(crate) mod servers;
pub(crate) mod site;

pub(crate) use self::observe::Observation;
pub(crate) use self::purpose::{Purpose, Suspect};
pub(crate) use self::sequence::AGAIN;
