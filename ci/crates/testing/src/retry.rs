//! Tests that depend on how real processes interleave, and may need another attempt.
//!
//! Each retry is printed, appended to the file that `DANSO_RETRY_LOG` names, and listed by
//! `ci/test`, so that a test that becomes less reliable is noticed before it fails.

use crate::log;

/// Calls `attempt` with 1, 2, … until it succeeds, and returns its value. The first line of an error
/// is recorded as the reason for the retry. A wrong result must panic instead: that is never retried.
///
/// # Panics
/// If all `attempts` fail.
#[track_caller]
pub fn retry<T>(attempts: u32, mut attempt: impl FnMut(u32) -> Result<T, String>) -> T {
    let mut number = 1;
    loop {
        let error = match attempt(number) {
            Ok(value) => return value,
            Err(error) => error,
        };
        assert!(number < attempts, "all {attempts} attempts failed; the last: {error}");
        let (test, reason) = (log::test_name(), error.lines().next().unwrap_or_default());
        let text = format!("attempt {number} of {attempts}: {reason}");
        log::show(&format!("retried {test}: {text}"));
        log::append("DANSO_RETRY_LOG", &test, &text);
        number += 1;
    }
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    /// Runs [`example`] as `ci/nightly` does. Returns whether it passed, and the list of retries.
    fn run_example(failures: u32) -> (bool, String) {
        let output = Command::new("bash")
            .args(["-ec", ". ci/runner/count-skips; \"$0\" --exact retry::tests::example"])
            .arg(std::env::current_exe().unwrap())
            .env("EXAMPLE_FAILURES", failures.to_string())
            .current_dir(crate::root())
            .output()
            .unwrap();
        let printed = String::from_utf8(output.stdout).unwrap();
        (output.status.success(), printed.split_once("Tests retried: ").unwrap().1.to_owned())
    }

    #[test]
    fn example() {
        let failures = std::env::var("EXAMPLE_FAILURES").map_or(0, |text| text.parse().unwrap());
        let last = retry(2, |n| if n > failures { Ok(n) } else { Err("missed\ndetails".into()) });
        assert_eq!(last, failures + 1);
    }

    #[test]
    fn retries_are_listed_and_limited() {
        let listed = "1\n  retry::tests::example: attempt 1 of 2: missed\n";
        assert_eq!(run_example(0), (true, "0\n".to_owned()));
        assert_eq!(run_example(1), (true, listed.to_owned()));
        assert_eq!(run_example(2), (false, listed.to_owned()));
    }
}
