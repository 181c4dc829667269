//! The strategies of a hunt. Each proposes runs and learns from their results. None knows another one,
//! or its share of the time.

pub(crate) mod calls;
pub(crate) mod pairs;
pub(crate) mod points;
pub(crate) mod random;
pub(crate) mod replicas;
