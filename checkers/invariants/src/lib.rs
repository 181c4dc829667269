//! Whether sets, queues, banks, locks, leases, watches and logs keep what they promise: what was
//! acknowledged is compared with what is read, without an order of all operations.
//!
//! | module | checks |
//! | --- | --- |
//! | [`mod@delivery`] | queues |
//! | [`accounting`] | sets, banks, and writes seen in two orders |
//! | [`locks`], [`lease`] | fencing tokens and leaders; keys with leases |
//! | [`watch`] | watches and revisions |
//! | [`kafka`], [`hash_chain`] | logs with offsets; chains of blocks |

pub mod accounting;
mod backtrack;
pub mod delivery;
pub mod hash_chain;
pub mod kafka;
pub mod lease;
pub mod locks;
mod running_max;
#[cfg(test)]
mod testing;
pub mod watch;

pub use delivery::delivery;
