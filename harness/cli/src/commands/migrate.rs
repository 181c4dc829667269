//! `danso migrate`: replaces former names in test files and suites.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use clap::Args;
use danso_runner::common::error::usage;
use danso_runner::common::files::OUTPUT_FOLDERS;
use danso_runner::plan::folder::FolderContents;
use danso_runner::plan::spec::recognize::{self, Content};
use danso_runner::plan::spec::{is_test_file, migration, text};
use danso_vocab::words::counted;

use crate::commands::exit::Exit;
use crate::suite::former_names::in_suite;
use crate::terminal::{self, say};

/// Which files.
#[derive(Args)]
pub(crate) struct MigrateArgs {
    /// Test files, suites, or folders to search for them.
    #[arg(value_name = "PATH", required = true)]
    paths: Vec<PathBuf>,
}

pub(crate) const EXAMPLES: &str = "\
Examples:
  danso migrate shop.toml     one test, without the files that it extends
  danso migrate .             all tests and suites in this folder and below it

Only the names change: comments and layout stay. Run folders are never changed.";

/// Migrates every file that it can, and reports the others.
pub(crate) fn migrate(args: &MigrateArgs) -> anyhow::Result<Exit> {
    let mut files = Vec::new();
    for path in &args.paths {
        files.extend(files_at(path)?);
    }
    let mut seen = BTreeSet::new();
    files.retain(|file| seen.insert(std::fs::canonicalize(file).unwrap_or_else(|_| file.into())));
    let (mut changed, mut exit) = (0_usize, Exit::Valid);
    for file in &files {
        match migrate_file(file) {
            Ok(has_changed) => changed += usize::from(has_changed),
            Err(error) => {
                terminal::error(&error);
                exit = exit.max(Exit::from_error(&error));
            }
        }
    }
    say!("changed {changed} of {}", counted(files.len(), "file"));
    Ok(exit)
}

/// The files of danso that a path stands for.
fn files_at(path: &Path) -> anyhow::Result<Vec<String>> {
    let name = path.to_string_lossy().into_owned();
    let failed = |error: std::io::Error| usage(format!("{name}: {error}"));
    let canonical = path.canonicalize().map_err(failed)?;
    if path.is_dir() {
        let found = FolderContents::list(path, Path::new(OUTPUT_FOLDERS[0]))?;
        // A base may have too few keys to be recognized by them.
        let bases = found.bases.iter().filter_map(|base| base.strip_prefix(&canonical).ok());
        let bases = bases.map(|base| path.join(base).to_string_lossy().into_owned());
        return Ok(found.tests.into_iter().chain(found.suites).chain(bases).collect());
    }
    let is_ours = path.is_file()
        && is_test_file(&name)
        && (!matches!(recognize::content(&name)?, Content::Other(_))
            || recognize::has_only_keys_of_a_test(&name));
    if !is_ours {
        say!("note: skipped {name}: neither a test file nor a suite");
    }
    Ok(Vec::from_iter(is_ours.then_some(name)))
}

/// Returns whether the file had former names.
fn migrate_file(path: &str) -> anyhow::Result<bool> {
    let file = text::read(path)?;
    let renames = match recognize::content(path)? {
        Content::Suite => in_suite(&file)?,
        _ => migration::in_test(&file)?,
    };
    if !renames.is_empty() {
        migration::rewrite(&file, &renames)?;
    }
    for rename in &renames {
        say!("{}: {}", file.at(rename.at), rename.name);
    }
    Ok(!renames.is_empty())
}
