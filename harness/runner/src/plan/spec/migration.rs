//! Reads and writes the files in which `danso migrate` replaces former names.

use std::io::Write;
use std::path::Path;

use danso_migrate::names::Kinds;
use danso_migrate::test_file::{self, Refusal, Rename};

use super::extends::{MAX_FILES, locate};
use super::places::Places;
use super::tree::Tree;
use super::{is_test_file, text};
use crate::common::error::usage;
use crate::plan::embedded;

/// The kinds of a test that is named as for `danso run`, as far as its files can be read. Whatever
/// is wrong with them is reported when the test is planned.
pub fn kinds(test: &str) -> Kinds {
    let first = match is_test_file(test) {
        true => Some(test.to_owned()),
        false => embedded::unpacked(test).ok().flatten().map(|it| it.display().to_string()),
    };
    let Some(first) = first else { return Kinds::from_test(&Tree::from_target(test).root) };
    let read = |path: String| Some((text::tree(&text::read(&path).ok()?).ok()?, path));
    let chain = std::iter::successors(read(first), |(root, path)| {
        read(locate(root["extends"].as_str()?, path).ok()?)
    });
    chain.take(MAX_FILES).fold(Kinds::default(), |own, (base, _)| own.or(&Kinds::from_test(&base)))
}

/// The former names in a test file.
///
/// # Errors
/// If it is not TOML, or cannot be migrated: the position.
pub fn in_test(file: &Places) -> anyhow::Result<Vec<Rename>> {
    text::tree(file)?;
    test_file::in_test(&file.text, &kinds(&file.file)).map_err(|it| refused(file, &it))
}

/// The error about a file that cannot be migrated.
pub fn refused(file: &Places, refusal: &Refusal) -> anyhow::Error {
    usage(format!("{}: {}", file.at(refusal.at), refusal.why))
}

/// Gives a file today's names. It is written in place, so it keeps its owner, permissions and links,
/// and it keeps its encoding.
///
/// # Errors
/// If it is in a run folder, or cannot be written.
pub fn rewrite(file: &Places, renames: &[Rename]) -> anyhow::Result<()> {
    let name = &file.file;
    let failed = |error: std::io::Error| usage(format!("{name} cannot be rewritten: {error}"));
    let path = std::fs::canonicalize(name).map_err(failed)?;
    if path.ancestors().any(is_run_folder) {
        return Err(usage(format!(
            "{name} has former names, but is in a run folder, which danso does not change: migrate \
             a copy of it in another folder"
        )));
    }
    replace(&path, &test_file::apply(&file.text, renames)).map_err(failed)
}

fn is_run_folder(folder: &Path) -> bool {
    let has = |name: &str| folder.join(name).exists();
    has("plan.json") && has("history.jsonl") && (has("results.json") || has("nodes"))
}

fn replace(path: &Path, text: &str) -> std::io::Result<()> {
    let marked = format!("\u{feff}{text}");
    let bytes: Vec<u8> = match std::fs::read(path)?[..] {
        [0xFF, 0xFE, ..] => marked.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        [0xFE, 0xFF, ..] => marked.encode_utf16().flat_map(u16::to_be_bytes).collect(),
        [0xEF, 0xBB, 0xBF, ..] => marked.into(),
        _ => text.into(),
    };
    // One write without truncating first, so that a killed danso leaves no empty file.
    let mut file = std::fs::File::options().write(true).open(path)?;
    file.write_all(&bytes)?;
    file.set_len(bytes.len() as u64)?;
    file.sync_all()
}
