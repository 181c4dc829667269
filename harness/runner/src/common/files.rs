//! Writes files, and names folders.

use std::io;
use std::path::{Path, PathBuf};

use anyhow::Context;

/// The folders in which commands store their results by default.
pub const OUTPUT_FOLDERS: [&str; 3] = ["danso-runs", "danso-hunts", "danso-suites"];

/// Writes a file so that it exists completely or not at all.
///
/// # Errors
/// If it cannot be written; the incomplete file is removed.
pub fn write_whole(path: &Path, bytes: &[u8]) -> anyhow::Result<()> {
    let fresh = path.with_extension("new");
    let written = std::fs::write(&fresh, bytes).and_then(|()| std::fs::rename(&fresh, path));
    if written.is_err() {
        // Half a file is worse than none; a failure to remove it is reported below.
        let _ = std::fs::remove_file(&fresh);
    }
    written.with_context(|| format!("{} cannot be written", path.display()))
}

/// `name` without characters that are unsuitable for a folder; `fallback` if only dots are left.
pub fn folder_name(name: &str, fallback: &str) -> String {
    let valid = |c: char| c.is_alphanumeric() || "-_.+".contains(c);
    let name: String = name.chars().map(|c| if valid(c) { c } else { '-' }).collect();
    if name.trim_matches('.').is_empty() { fallback.to_owned() } else { name }
}

/// The paths of the entries of a folder, in alphabetical order.
///
/// # Errors
/// If it cannot be read.
pub fn children(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let paths = std::fs::read_dir(folder)?.map(|entry| entry.map(|entry| entry.path()));
    let mut paths = paths.collect::<io::Result<Vec<_>>>()?;
    paths.sort();
    Ok(paths)
}

/// The path from `folder` to `to`. Both are canonical.
pub fn relative(folder: &Path, to: &Path) -> PathBuf {
    let common = folder.iter().zip(to).take_while(|(a, b)| a == b).count();
    folder.iter().skip(common).map(|_| "..".as_ref()).chain(to.iter().skip(common)).collect()
}
