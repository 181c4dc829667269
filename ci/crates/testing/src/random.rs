//! The number and the seed of the cases of randomized tests.

use std::sync::Once;

use crate::log;

fn variable(name: &str) -> Option<u64> {
    let text = std::env::var(name).ok()?;
    Some(text.parse().unwrap_or_else(|_| panic!("{name} must be a number, not `{text}`")))
}

/// The part of `count` cases that runs: all, unless `ci/test` sets `DANSO_CASES_DIVISOR`.
pub fn reduced(count: u64) -> u64 {
    static LOGGED: Once = Once::new();
    let divisor = variable("DANSO_CASES_DIVISOR").unwrap_or(1);
    if divisor > 1 {
        LOGGED.call_once(|| {
            log::append("DANSO_SHORTENED_LOG", &log::test_name(), "runs a part of its cases")
        });
    }
    count.div_ceil(divisor)
}

/// Whether only a part of the usual cases runs.
pub fn is_reduced() -> bool {
    reduced(2) < 2
}

/// The number of random histories: `DANSO_FUZZ_CASES` if it is set, otherwise [`reduced`].
pub fn cases(usual: u64) -> u64 {
    variable("DANSO_FUZZ_CASES").unwrap_or_else(|| reduced(usual))
}

/// The seed of random cases: `DANSO_FUZZ_SEED` if it is set.
pub fn seed(usual: u64) -> u64 {
    variable("DANSO_FUZZ_SEED").unwrap_or(usual)
}

/// The length up to which all histories are tried: `DANSO_EXHAUSTIVE_OPS` if it is set.
pub fn exhaustive_ops(usual: usize) -> usize {
    variable("DANSO_EXHAUSTIVE_OPS").map_or(usual - usize::from(is_reduced()), |ops| ops as usize)
}

/// Asserts that the random cases included enough of some kind. This tests the generator, and
/// applies only to the usual number of cases or more.
#[macro_export]
macro_rules! assert_coverage {
    ($($assertion:tt)+) => {
        if !$crate::random::is_reduced() {
            assert!($($assertion)+);
        }
    };
}
