//! Locks and leaders of clusters: what a client holds, and how long that is certain.
//!
//! A client can hold a leased lock with certainty only for a limited time; a resource is protected
//! by the fencing token that comes with the lock. These checkers verify the consequences:
//! [`LeaseLock`] and [`Leader`]. A plain mutex is a model (`mutex`, `fenced-mutex`).

mod leader;
mod lease;

pub use leader::Leader;
pub use lease::LeaseLock;

use danso_checkers_common::spec::{Spec, whole};
use danso_vocab::{Checker, ParamSpec};

/// The checker `lock`.
pub const LOCK: Spec<dyn Checker> = Spec {
    name: "lock",
    about: "acquire -> {token}, release token, write and read {token, value}: one holder at a time",
    params: &[ParamSpec {
        name: "lease",
        about: "how long a lock is held if it is not released, as in 10ms or in ns; 0 means unlimited",
        default: || 0.into(),
    }],
    make: |params| {
        let lease = params.duration("lease")?.as_nanos();
        whole(LeaseLock::new(u64::try_from(lease).unwrap_or(u64::MAX)))
    },
};

/// The checker `leader`.
pub const LEADER: Spec<dyn Checker> = Spec {
    name: "leader",
    about: "campaign -> {term, leader}, leader -> {term, leader}: one leader a term",
    params: &[ParamSpec {
        name: "linearizable",
        about: "whether terms must not decrease from one client's observation to another's",
        default: || false.into(),
    }],
    make: |params| {
        let leader = Leader::new();
        whole(if params.flag("linearizable")? { leader.linearizable() } else { leader })
    },
};
