//! The former names in the settings of a suite. What they mean depends on its tests.

use std::path::Path;

use danso_migrate::names::Kinds;
use danso_migrate::test_file::{self, Rename};
use danso_runner::common::error::usage;
use danso_runner::plan::spec::former_names::advice;
use danso_runner::plan::spec::places::Places;
use danso_runner::plan::spec::{is_test_file, migration, text};
use serde_json::json;

use super::file::{SuiteToml, TestEntry};

/// The former names in a suite file.
///
/// # Errors
/// If it is not a valid suite, or cannot be migrated: the position.
pub(crate) fn in_suite(file: &Places) -> anyhow::Result<Vec<Rename>> {
    let suite: SuiteToml = text::parse(file)?;
    let folder = Path::new(&file.file).parent().unwrap_or(Path::new(""));
    let tests: Vec<_> = suite.test.iter().map(|entry| kinds(entry, &suite, folder)).collect();
    test_file::in_suite(&file.text, &tests).map_err(|it| migration::refused(file, &it))
}

/// Fails at the first former name in the suite file at `path`.
pub(super) fn reject(path: &str) -> anyhow::Result<()> {
    let file = text::read(path)?;
    match in_suite(&file)?.first() {
        Some(first) => Err(usage(format!("{}: {}", file.at(first.at), advice(&first.name, path)))),
        None => Ok(()),
    }
}

/// The kinds of each test of an entry, with each of its workloads. A wrong pattern of `files` is
/// reported when the suite runs.
fn kinds(entry: &TestEntry, suite: &SuiteToml, folder: &Path) -> Vec<Kinds> {
    let settings = entry.settings(&suite.defaults);
    if settings.set.is_empty() {
        return Vec::new();
    }
    let path = |name: &String| folder.join(name).to_string_lossy().into_owned();
    let named = entry.target.iter().chain(&entry.targets).chain(&entry.file);
    let named = named.map(|name| if is_test_file(name) { path(name) } else { name.clone() });
    let matched = entry.files.iter().filter_map(|it| glob::glob(&path(it)).ok()).flatten();
    let matched = matched.flatten().map(|file| file.to_string_lossy().into_owned());
    let workloads = match entry.workloads.as_slice() {
        [] => vec![settings.workload.as_ref()],
        several => several.iter().map(Some).collect(),
    };
    let mut all = Vec::new();
    for test in named.chain(matched) {
        let own = migration::kinds(&test);
        let chosen = workloads.iter().map(|name| Kinds::from_test(&json!({ "workload": name })));
        all.extend(chosen.map(|chosen| chosen.or(&own)));
    }
    all
}
