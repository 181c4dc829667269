//! The logs of skips, retries, deferrals and shortened tests, which `main.py` or `count-skips` of
//! `ci/runner` creates and reads.

use std::fs::OpenOptions;
use std::io::Write;

/// The name of the current test, or else the place of the call.
#[track_caller]
pub(crate) fn test_name() -> String {
    match std::thread::current().name() {
        Some(name) if name != "main" => name.to_owned(),
        _ => std::panic::Location::caller().to_string(),
    }
}

/// Prints a line. Unlike `eprintln!`, this is not captured, so it is shown although the test passes.
pub(crate) fn show(line: &str) {
    std::io::stderr().write_all(format!("{line}\n").as_bytes()).expect("standard error is open");
}

/// Appends a line about a test to the file that this environment variable names, if it is set.
pub(crate) fn append(variable: &str, test: &str, text: &str) {
    if let Some(log) = std::env::var_os(variable) {
        let file = OpenOptions::new().create(true).append(true).open(log);
        let line = format!("{test}\t{text}\n");
        file.and_then(|mut file| file.write_all(line.as_bytes())).expect("the log can be written");
    }
}
