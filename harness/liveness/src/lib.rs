//! Whether operations work again after each fault, and whether each error has a cause.
//!
//! A system has an *obligation* for each kind of operation: at any node, at each node, and on each key. The
//! [`Monitor`] receives the events of a history, and says which obligations are still open and which were
//! missed. It has no clock of its own, and performs no I/O. So the engine asks it what to try next, and the
//! judge gets the same results by [replaying](Monitor::replay) the history.
//!
//! | module | what it does |
//! | --- | --- |
//! | `obligations` | what a test demands, and the subjects and failures of obligations |
//! | `conditions` | faults, nodes and phases; each change begins a *period* with new obligations |
//! | `attempt` | an operation as the monitor sees it, and the clock of an obligation |
//! | `silence` | errors in a row, which must end before the deadline |
//! | `series` | errors that mix with answers, which must not keep recurring |
//! | `place` | the obligations of one kind of operation at one node or at any |
//! | `refused_keys` | the keys on which it has only been refused since the last fault |
//! | `monitor` | events → places, and places → what to try next |
//! | `replay` | a history → events |
//!
//! `danso-judge` tests all of it with simulated systems.

mod attempt;
mod conditions;
mod monitor;
mod obligations;
mod place;
mod refused_keys;
mod replay;
mod series;
mod silence;

pub use self::monitor::{MAX_LOOKS, Monitor, Next};
pub use self::obligations::{Failure, Obligations, Shortfall, Subject};
pub use self::series::MAX_CLEAN_TIME;
pub use self::silence::LATE_ERRORS;
