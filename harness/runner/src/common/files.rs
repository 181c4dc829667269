//! Writes files, and names folders.

use std::fs::Permissions;
use std::io::{self, Write};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use anyhow::Context;
use tempfile::NamedTempFile;

/// The folders in which commands store their results by default.
pub const OUTPUT_FOLDERS: [&str; 3] = ["danso-runs", "danso-hunts", "danso-suites"];

/// Writes a file so that it exists completely or not at all.
///
/// # Errors
/// If it cannot be written; the incomplete file is removed.
pub fn write_whole(path: &Path, bytes: &[u8]) -> anyhow::Result<()> {
    let write = || {
        let mut fresh = beside(path, "")?;
        fresh.write_all(bytes)?;
        fresh.persist(path).map(drop).map_err(io::Error::from)
    };
    write().with_context(|| format!("{} cannot be written", path.display()))
}

/// A new hidden file in the folder of `path`, whose name has this suffix. It is removed when it is dropped.
///
/// # Errors
/// If it cannot be created.
pub fn beside(path: &Path, suffix: &str) -> io::Result<NamedTempFile> {
    let folder = path.parent().unwrap_or(Path::new(""));
    let usual = Permissions::from_mode(0o666);
    tempfile::Builder::new().prefix(".danso-").suffix(suffix).permissions(usual).tempfile_in(folder)
}

/// The first of `STEM.EXTENSION`, `STEM-2.EXTENSION` and so on whose stem no file with one of these extensions has.
pub fn free_name(stem: &str, extensions: &[&str]) -> PathBuf {
    let is_used = |stem: &str| {
        extensions.iter().any(|it| Path::new(&format!("{stem}.{it}")).symlink_metadata().is_ok())
    };
    let (mut name, mut number) = (stem.to_owned(), 1);
    while is_used(&name) {
        number += 1;
        name = format!("{stem}-{number}");
    }
    format!("{name}.{}", extensions[0]).into()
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
