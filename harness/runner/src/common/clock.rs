//! The wall clock.

use std::time::SystemTime;

use danso_vocab::Timestamp;

/// The current date and time.
#[expect(clippy::disallowed_methods, reason = "the one place where this crate reads the date")]
pub fn now() -> Timestamp {
    Timestamp::from(SystemTime::now())
}
