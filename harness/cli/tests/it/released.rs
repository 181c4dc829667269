//! The files that each release recorded with its own binary, by the script `released/record`.

use std::path::{Path, PathBuf};

use serde_json::Value;
use tempfile::TempDir;

use crate::harness::{danso, nightly, project, results, shell};

mod apps;
mod former_names;
mod hunts;
mod pins;
mod plans;
mod run_folders;

/// The folders of the releases, oldest first. All but the first are named after their commits.
const RELEASES: [&str; 7] =
    ["runs", "61b86b71", "35cfd464", "82139489", "d3d07adc", "1d9f9a9b", "006362dd"];

/// The first release whose users' programs still work.
const BASELINE: &str = "006362dd";

/// The folder in which the files were recorded.
const RECORDED_IN: &str = "/tmp/example";

fn folder() -> PathBuf {
    project().join("harness/cli/tests/it/released")
}

/// This release and the later ones.
fn since(first: &str) -> Vec<&'static str> {
    assert!(RELEASES.contains(&first), "{first} is not a release");
    RELEASES.into_iter().skip_while(|release| *release != first).collect()
}

/// For slow tests: this release and the newest one, and in a nightly run those in between.
fn sample_since(first: &str) -> Vec<&'static str> {
    let all = since(first);
    match all[..] {
        [oldest, .., newest] if !nightly() => vec![oldest, newest],
        _ => all,
    }
}

fn is_before(release: &str, other: &str) -> bool {
    !since(other).contains(&release)
}

/// A copy of the files of a release and of the system that it tested.
fn copy(release: &str) -> TempDir {
    println!("release {release}");
    let dir = tempfile::tempdir().unwrap();
    let copy = format!("cp -R '{}'/{{{release},system}}/* .", folder().display());
    let relocate =
        format!(r#"find . -name plan.json -exec sed -i "s,{RECORDED_IN},$PWD,g" {{}} +"#);
    shell(dir.path(), &format!("{copy}; {relocate}")).exits(0);
    dir
}

fn read_json(path: &Path) -> Value {
    serde_json::from_slice(&std::fs::read(path).unwrap()).unwrap()
}

/// The elements of a list; none if the field is absent.
fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn exit_code(results: &Value) -> i32 {
    ["valid", "invalid", "unknown"].iter().position(|it| results["verdict"] == *it).unwrap() as i32
}

/// What `danso plan --json` prints; `None` if this machine lacks one of the faults.
fn planned(dir: &Path, args: &[&str]) -> Option<Value> {
    let ran = danso(dir, &[&["plan", "--json"], args].concat());
    (!ran.lacks_fault()).then(|| serde_json::from_str(&ran.exits(0).out).unwrap())
}

#[test]
fn the_version_is_that_of_the_changelog_and_of_no_earlier_release() {
    let printed = danso(&project(), &["--version"]).out;
    let version = printed.trim().strip_prefix("danso ").unwrap();
    let changelog = std::fs::read_to_string(project().join("CHANGELOG.md")).unwrap();
    assert_eq!(changelog.lines().find_map(|line| line.strip_prefix("## ")), Some(version));
    for release in RELEASES {
        let stored = results(&folder().join(release).join("append"));
        let released = stored["environment"]["danso"].as_str().unwrap();
        assert_ne!(released, version, "raise the version in Cargo.toml: {release} has this one");
    }
}

/// Each release lists the fields that it added. The tests of `json` compare the output of the
/// commands with the manual.
#[test]
fn json_fields_keep_their_names_and_types() {
    for release in since("35cfd464") {
        let added = std::fs::read_to_string(folder().join(release).join("json-fields.tsv"));
        for line in added.unwrap().lines() {
            let words: Vec<_> = line.split('\t').collect();
            let field = (words[1].to_owned(), words[2].to_owned());
            assert!(crate::json::table(words[0]).contains(&field), "{release}: {line}");
        }
    }
}
