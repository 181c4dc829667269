//! Tests that cannot run on this machine.
//!
//! Rust's test harness has no way to skip a running test, so a skip is printed, appended to the file
//! that `DANSO_SKIP_LOG` names, and counted by `ci/test`. With `DANSO_NO_SKIPS=1` it fails the test,
//! unless `ci/runner/allowed-skips` lists the requirement.

use crate::log;

const ALLOWED: &str = include_str!("../../../runner/allowed-skips");

/// States what a test requires: a `bool` that must be true, or an `Option`, whose value is returned.
/// Otherwise the test is skipped. The text names what is missing, then how to provide it.
///
/// ```
/// fn test() {
///     let home = danso_testing::require!(std::env::var_os("HOME"), "a home folder: set HOME");
///     assert!(!home.is_empty());
/// }
/// ```
#[macro_export]
macro_rules! require {
    ($requirement:expr, $($missing:tt)+) => {
        match $crate::Requirement::into_option($requirement) {
            Some(value) => value,
            None => {
                $crate::skip(&format!($($missing)+));
                return Default::default();
            }
        }
    };
}

/// What [`require!`] accepts.
pub trait Requirement {
    /// What the test gets if the requirement is met.
    type Value;

    /// `None` if it is not met.
    fn into_option(self) -> Option<Self::Value>;
}

impl Requirement for bool {
    type Value = ();

    fn into_option(self) -> Option<()> {
        self.then_some(())
    }
}

impl<T> Requirement for Option<T> {
    type Value = T;

    fn into_option(self) -> Option<T> {
        self
    }
}

/// Records that the current test, or a part of it, cannot run without what `missing` names.
///
/// # Panics
/// If this skip is not allowed, or cannot be recorded.
#[track_caller]
pub fn skip(missing: &str) {
    let missing = missing.split_whitespace().collect::<Vec<_>>().join(" ");
    let is_strict = std::env::var_os("DANSO_NO_SKIPS").is_some_and(|value| value == "1");
    assert!(
        !is_strict || is_listed(ALLOWED, &missing),
        "this test requires {missing}\nDANSO_NO_SKIPS=1 allows only the skips in ci/runner/allowed-skips"
    );
    let test = log::test_name();
    log::show(&format!("skipped {test}: requires {missing}"));
    log::append("DANSO_SKIP_LOG", &test, &missing);
}

/// Whether a line of `list` that is not a comment is the beginning of `missing`.
fn is_listed(list: &str, missing: &str) -> bool {
    let mut entries = list.lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
    entries.any(|entry| missing.starts_with(entry))
}

#[cfg(test)]
mod tests {
    use std::process::{Command, Output};

    /// Runs [`example`] in a process of its own, in which it lacks `missing`. Returns the log too.
    fn run_example(missing: &str, no_skips: &str) -> (Output, String) {
        let log = tempfile::NamedTempFile::new().unwrap();
        let output = Command::new(std::env::current_exe().unwrap())
            .args(["--exact", "skip::tests::example"])
            .envs([("EXAMPLE_LACKS", missing), ("DANSO_NO_SKIPS", no_skips)])
            .env("DANSO_SKIP_LOG", log.path())
            .output()
            .unwrap();
        (output, std::fs::read_to_string(log.path()).unwrap())
    }

    #[test]
    fn example() {
        let missing = std::env::var("EXAMPLE_LACKS").unwrap_or_default();
        assert_eq!(require!(missing.is_empty().then_some(7), "{missing}"), 7);
    }

    #[test]
    fn a_skip_is_shown_and_recorded() {
        let (output, log) = run_example("etcd: install it", "0");
        assert!(output.status.success());
        assert_eq!(log, "skip::tests::example\tetcd: install it\n");
        assert!(String::from_utf8_lossy(&output.stderr).contains("requires etcd: install it"));
    }

    #[test]
    fn without_skips_only_the_listed_ones_pass() {
        assert!(!run_example("etcd: install it", "1").0.status.success());
        let (output, log) = run_example("a kernel without netem", "1");
        assert!(output.status.success() && log.contains("netem"));
        assert!(run_example("ci/nightly: it runs a command", "1").0.status.success());
    }
}
