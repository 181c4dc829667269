//! What several checkers need.

pub mod assignment;
pub mod brief;
pub mod derived;
pub mod figure;
pub mod finding;
pub mod index;
pub mod known;
pub mod late;
pub mod limits;
pub mod marks;
pub mod minimize;
pub mod numbering;
pub mod objects;
pub mod paths;
pub mod rows;
pub mod spec;
#[cfg(feature = "testing")]
pub mod testing;
#[cfg(feature = "testing")]
#[allow(clippy::unwrap_used, reason = "only tests use it")]
pub mod truth;
