//! Finds the test files and the plans in a folder and below it.
//!
//! A file is a test if it has `target.kind`, extends a test, or has mostly the keys of one. So a
//! test with a mistake is an error, and is not skipped. A file that leaves its target, client or
//! workload to the tests that extend it is skipped. Links to folders, danso's output, dependencies
//! and caches are not searched.

use crate::common::files::children;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use serde::Serialize;

use crate::common::error::usage;
use crate::plan::options::TestOptions;
use crate::plan::spec::recognize::{self, Content};
use crate::plan::spec::{Spec, is_test_file};
use crate::plan::{is_plan_file, planner, read_plan};

/// A TOML file that is not run, or a folder that is not searched.
#[derive(Debug, Serialize)]
pub struct SkippedPath {
    /// The file or folder.
    pub path: String,
    /// Why it was skipped.
    pub reason: String,
}

/// The result of the search, in alphabetical order.
#[derive(Default)]
pub struct FolderContents {
    /// The paths of the test files.
    pub tests: Vec<String>,
    /// The paths of the plans. A hunt writes one if no test file can express a finding.
    pub plans: Vec<String>,
    /// The paths of the suite files, which are also among the skipped ones.
    pub suites: Vec<String>,
    /// What is not a test.
    pub skipped: Vec<SkippedPath>,
    /// The canonical paths of the files that tests extend.
    pub bases: BTreeSet<PathBuf>,
}

impl FolderContents {
    /// Searches `folder`, except for the output folder `out`.
    ///
    /// # Errors
    /// If it cannot be read, or if there is no test.
    pub fn search(folder: &Path, out: &Path) -> anyhow::Result<FolderContents> {
        let (shown, mut found) = (folder.display(), FolderContents::list(folder, out)?);
        for test in std::mem::take(&mut found.tests) {
            let is_base = Path::new(&test).canonicalize().is_ok_and(|it| found.bases.contains(&it));
            if is_base && recognize::is_partial(&test) && !can_be_planned(&test) {
                found.skip(test, "only a part of the tests that extend it");
            } else {
                found.tests.push(test);
            }
        }
        found.skipped.sort_by(|a, b| a.path.cmp(&b.path));
        if found.tests.is_empty() && found.plans.is_empty() {
            let skipped = found.skipped.iter().take(5);
            let skipped = skipped.map(|it| format!("; skipped {}: {}", it.path, it.reason));
            return Err(usage(format!(
                "{shown}: no .toml file has a [target] table or extends a test: name another \
                 folder or a suite file{}",
                skipped.collect::<Vec<_>>().concat()
            )));
        }
        Ok(found)
    }

    /// The same, but there may be no test, and partial ones are included.
    ///
    /// # Errors
    /// If the folder cannot be read.
    pub fn list(folder: &Path, out: &Path) -> anyhow::Result<FolderContents> {
        let mut found = FolderContents::default();
        let paths =
            children(folder).map_err(|error| usage(format!("{}: {error}", folder.display())))?;
        found.visit(&paths, out.canonicalize().ok().as_deref());
        Ok(found)
    }

    fn visit(&mut self, paths: &[PathBuf], out: Option<&Path>) {
        for path in paths.iter().filter(|path| !path.ends_with(".git")) {
            let name = path.strip_prefix(".").unwrap_or(path).to_string_lossy().into_owned();
            if path.is_dir() {
                let inside = match reason_to_skip(path, out) {
                    Some(reason) => Err(reason.to_owned()),
                    None => children(path).map_err(|error| error.to_string()),
                };
                match inside {
                    Ok(paths) => self.visit(&paths, out),
                    Err(reason) => self.skip(name + "/", &reason),
                }
            } else if is_test_file(&name) {
                // Reading a named pipe would block.
                let content = if path.exists() && !path.is_file() {
                    Content::Other("not a regular file")
                } else {
                    // An unreadable file counts as a test, so that the caller reports the error.
                    recognize::content(&name).unwrap_or(Content::Test { base: None })
                };
                match content {
                    Content::Test { base } => {
                        self.bases.extend(base);
                        self.tests.push(name);
                    }
                    Content::Suite => {
                        self.suites.push(name.clone());
                        self.skip(name, "a suite file");
                    }
                    Content::Other(reason) => self.skip(name, reason),
                }
            } else if is_plan(path) {
                self.plans.push(name);
            }
        }
    }

    fn skip(&mut self, path: String, reason: &str) {
        self.skipped.push(SkippedPath { path, reason: reason.to_owned() });
    }
}

fn reason_to_skip(folder: &Path, out: Option<&Path>) -> Option<&'static str> {
    let has = |name: &str| folder.join(name).is_file();
    if folder.is_symlink() {
        Some("a symbolic link")
    } else if crate::common::files::OUTPUT_FOLDERS.iter().any(|it| folder.ends_with(it))
        || out.is_some_and(|out| folder.canonicalize().is_ok_and(|it| it == out))
        || has("plan.json") && has("history.jsonl")
        || has("index.html") && has("suite.json")
        || has("report.html") && has("hunt.json")
    {
        Some("output of danso")
    } else if folder.ends_with("node_modules") || has("pyvenv.cfg") || has("CACHEDIR.TAG") {
        Some("installed packages or a cache")
    } else {
        None
    }
}

fn is_plan(file: &Path) -> bool {
    const MAX_BYTES: u64 = 1 << 20;
    let name = file.to_string_lossy();
    is_plan_file(&name)
        && file.metadata().is_ok_and(|it| it.is_file() && it.len() <= MAX_BYTES)
        && read_plan(&name).is_ok()
}

fn can_be_planned(test: &str) -> bool {
    let options = TestOptions { test: test.to_owned(), ..TestOptions::default() };
    Spec::from_options(&options).and_then(|spec| planner::draw(&spec, 0)).is_ok()
}
