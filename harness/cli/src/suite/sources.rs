//! From the arguments of `danso suite` to a [`SuiteFile`].

use std::path::{Path, PathBuf};

use danso_runner::common::error::usage;
use danso_runner::plan::folder::{FolderContents, SkippedPath};
use danso_runner::plan::lookup;
use danso_runner::plan::spec::{is_test_file, no_such};

use super::file::{SuiteFile, TestEntry};
use super::former_names;

/// Reads a suite file, or makes a suite of folders and targets. Also returns what the folders contain
/// besides tests. They are searched except for the output folder `out`.
///
/// # Errors
/// If a source does not exist or has no test, or a file is one of several.
pub(super) fn read(
    sources: &[PathBuf],
    out: &Path,
) -> anyhow::Result<(SuiteFile, Vec<SkippedPath>)> {
    let is_alone = sources.len() == 1;
    let mut names = Vec::new();
    let mut entries = Vec::new();
    let mut skipped = Vec::new();
    for source in sources {
        let word = source.to_string_lossy().into_owned();
        if source.is_dir() {
            let found = FolderContents::search(source, out)?;
            // Several folders may have files with the same name.
            let omitted = if is_alone { source } else { Path::new("") };
            let files = found.tests.into_iter().chain(found.plans);
            entries.extend(files.map(|file| file_entry(file, omitted)));
            skipped.extend(found.skipped);
            names.push(folder_name(source));
        } else if !source.exists() && !is_test_file(&word) && !word.contains('/') {
            entries.push(target_entry(&word)?);
            names.push(word);
        } else if is_alone {
            let suite = SuiteFile::open(source)?;
            former_names::reject(&word)?;
            return Ok((suite, Vec::new()));
        } else {
            return Err(usage(format!(
                "{word} is not a folder or a target: a suite file must be the only argument"
            )));
        }
    }
    Ok((SuiteFile::from_entries(suite_name(&names), entries), skipped))
}

/// A test file or a plan, which is named by its path below the folder `omitted`. A plan keeps its extension,
/// since a test file may have its name.
fn file_entry(file: String, omitted: &Path) -> TestEntry {
    let omitted = omitted.strip_prefix(".").unwrap_or(omitted);
    let path = Path::new(&file);
    let mut name = path.strip_prefix(omitted).unwrap_or(path).to_owned();
    if is_test_file(&file) {
        name.set_extension("");
    }
    TestEntry::from_file(name.to_string_lossy().into_owned(), file)
}

fn target_entry(name: &str) -> anyhow::Result<TestEntry> {
    let known = lookup::target_names();
    let known: Vec<&str> = known.iter().map(String::as_str).collect();
    if !known.contains(&name) {
        return Err(usage(no_such("file, folder or target", name, &known)));
    }
    Ok(TestEntry::from_target(name.to_owned()))
}

/// The name also is that of a folder above the nodes, whose Unix sockets need short paths.
fn suite_name(sources: &[String]) -> String {
    const MAX_NAMED: usize = 4;
    if sources.len() > MAX_NAMED {
        format!("{}+{}-more", sources[0], sources.len() - 1)
    } else {
        sources.join("+")
    }
}

fn folder_name(folder: &Path) -> String {
    let absolute = folder.canonicalize().unwrap_or_default();
    absolute.file_name().unwrap_or_default().to_string_lossy().into_owned()
}
