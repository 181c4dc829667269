//! What the kind and the arguments of a planned fault say about it. The engine injects faults by
//! these facts, and the judge evaluates a run by them.

mod after_ready;
mod required;

pub use self::after_ready::{AFTER_READY, after_ready, set_after_ready};
pub use self::required::{EFFECT, FAILOVER, RequiredEffect, expects_failover};
