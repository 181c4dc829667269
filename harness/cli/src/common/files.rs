//! Writes files, and names folders.

use std::path::Path;

use anyhow::Context;

/// The folders in which commands store their results by default.
pub(crate) const OUTPUT_FOLDERS: [&str; 3] = ["danso-runs", "danso-hunts", "danso-suites"];

/// Writes a file so that it exists completely or not at all.
///
/// # Errors
/// If it cannot be written; the incomplete file is removed.
pub(crate) fn write_whole(path: &Path, bytes: &[u8]) -> anyhow::Result<()> {
    let fresh = path.with_extension("new");
    let written = std::fs::write(&fresh, bytes).and_then(|()| std::fs::rename(&fresh, path));
    if written.is_err() {
        // Half a file is worse than none; a failure to remove it is reported below.
        let _ = std::fs::remove_file(&fresh);
    }
    written.with_context(|| format!("{} cannot be written", path.display()))
}

/// `name` without characters that are unsuitable for a folder; `fallback` if only dots are left.
pub(crate) fn folder_name(name: &str, fallback: &str) -> String {
    let valid = |c: char| c.is_alphanumeric() || "-_.+".contains(c);
    let name: String = name.chars().map(|c| if valid(c) { c } else { '-' }).collect();
    if name.trim_matches('.').is_empty() { fallback.to_owned() } else { name }
}
