//! The strategies of a hunt. Each proposes runs and learns from their results. None knows another one,
//! or its share of the time.

pub(super) mod calls;
pub(super) mod pairs;
pub(super) mod points;
pub(super) mod random;
pub(super) mod replicas;
