//! The tests reuse the crates that were built for the binary.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::collections::BTreeSet;
use std::process::Command;

/// The crates that Cargo builds for these arguments, except for macros, each with its features.
fn crates(arguments: &str) -> BTreeSet<(String, String)> {
    crates_and_macros(&format!("--edges no-proc-macro {arguments}"))
}

fn crates_and_macros(arguments: &str) -> BTreeSet<(String, String)> {
    let output = Command::new(env!("CARGO"))
        .args("tree --locked --prefix none --format {p}|{f}|".split(' '))
        .args(arguments.split(' '))
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let fields = |line: &str| {
        let mut fields = line.split('|').map(str::to_owned);
        fields.next().zip(fields.next())
    };
    String::from_utf8(output.stdout).unwrap().lines().filter_map(fields).collect()
}

#[test]
fn tests_enable_no_further_features_in_the_dependencies_of_the_binary() {
    let names: BTreeSet<_> = crates("-p danso --edges normal").into_iter().map(|it| it.0).collect();
    assert!(names.len() > 100);
    let built = crates("-p danso-features --edges normal");
    let tested = crates("--workspace --edges normal,dev");
    let differing = tested.symmetric_difference(&built).filter(|it| names.contains(&it.0));
    let differing = Vec::from_iter(differing);
    assert!(differing.is_empty(), "enable these in ci/crates/features/Cargo.toml: {differing:#?}");
}

/// Cargo builds a crate once for macros and programs if its features are equal, but with other flags
/// than for macros alone. A test that links such a crate therefore rebuilds every macro that uses it.
#[test]
fn tests_link_no_crate_that_the_binary_needs_only_for_macros() {
    let all = crates_and_macros("-p danso-features --edges normal");
    let linked = crates("-p danso-features --edges normal");
    let tested = crates("--workspace --edges normal,dev");
    let shared = Vec::from_iter(all.difference(&linked).filter(|used| tested.contains(used)));
    assert!(
        shared.is_empty(),
        "give these other features, or let danso depend on them: {shared:#?}"
    );
}
