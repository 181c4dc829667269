//! `--merge`: several files as one history.
//!
//! The files may have different formats. If a folder contains `operations.json` files of etcd's
//! tests, only those are read.

use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use danso_import::history::{self, MergeError, ReadOptions, read_merged};

use super::place;
use crate::common::error::usage;

/// The file of each client in the results of etcd's robustness tests.
const ETCD_FILE: &str = "operations.json";
/// Extensions of files that can be histories. That of a compression may follow.
const HISTORIES: [&str; 9] =
    ["jsonl", "ndjson", "json", "csv", "tsv", "edn", "log", "txt", "history"];
const COMPRESSIONS: [&str; 3] = ["gz", "zst", "zstd"];

/// Reads these files, and those in these folders, as one history.
///
/// # Errors
/// If one cannot be read, or they are not compatible: file, line, column and the fix.
pub(super) fn read(paths: &[PathBuf], options: &ReadOptions) -> anyhow::Result<history::Loaded> {
    let (files, notices) = files(paths)?;
    let inputs = files.iter().map(|path| LazyFile { path, file: None });
    let mut loaded = read_merged(inputs, options)
        .map_err(|MergeError { input, error, .. }| usage(place(&files[input], &error)))?;
    loaded.notices.extend(notices);
    Ok(loaded)
}

/// These files and those in these folders, and notices about files that were left out.
pub(super) fn files(paths: &[PathBuf]) -> anyhow::Result<(Vec<PathBuf>, Vec<String>)> {
    let (mut files, mut notices) = (Vec::new(), Vec::new());
    for path in paths {
        if path.is_dir() {
            let found = folder(path)?;
            notices.extend(found.notice);
            files.extend(found.files);
        } else {
            files.push(path.clone());
        }
    }
    Ok((files, notices))
}

/// The name of several files in messages.
pub(super) fn name(paths: &[PathBuf]) -> String {
    match paths {
        [] => String::new(),
        [one] => one.display().to_string(),
        [first, rest @ ..] => format!("{} and {} more", first.display(), rest.len()),
    }
}

struct Found {
    files: Vec<PathBuf>,
    /// Says which files were left out, if any.
    notice: Option<String>,
}

/// The histories in a folder and its subfolders, in order of their names.
fn folder(root: &Path) -> anyhow::Result<Found> {
    let failed = |path: &Path, error: io::Error| usage(format!("{}: {error}", path.display()));
    let mut files = Vec::new();
    let mut todo = vec![root.to_owned()];
    while let Some(folder) = todo.pop() {
        for entry in std::fs::read_dir(&folder).map_err(|e| failed(&folder, e))? {
            let entry = entry.map_err(|e| failed(&folder, e))?;
            // A link may form a loop.
            let kind = entry.file_type().map_err(|e| failed(&entry.path(), e))?;
            if kind.is_dir() {
                todo.push(entry.path());
            } else if entry.path().is_file() && is_history(&entry.path()) {
                files.push(entry.path());
            }
        }
    }
    let all = files.len();
    if files.iter().any(|file| file.ends_with(ETCD_FILE)) {
        files.retain(|file| file.ends_with(ETCD_FILE));
    }
    let notice = (files.len() < all).then(|| {
        let (read, left) = (files.len(), all - files.len());
        format!(
            "{}: read the {read} files named {ETCD_FILE}, not the {left} others; to read those, name them",
            root.display()
        )
    });
    files.sort();
    if files.is_empty() {
        let endings = HISTORIES.join(", .");
        return Err(usage(format!(
            "{}: there is no file in this folder whose name ends with .{endings}",
            root.display()
        )));
    }
    Ok(Found { files, notice })
}

fn is_history(path: &Path) -> bool {
    let ending = |path: &Path| path.extension()?.to_str().map(str::to_lowercase);
    let packed = ending(path).is_some_and(|ending| COMPRESSIONS.contains(&ending.as_str()));
    let path = if packed { path.with_extension("") } else { path.to_owned() };
    ending(&path).is_some_and(|ending| HISTORIES.contains(&ending.as_str()))
}

/// A file that is opened when it is read: there may be more files than a process may have open.
struct LazyFile<'p> {
    path: &'p Path,
    file: Option<Box<dyn Read>>,
}

impl Read for LazyFile<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let file = match &mut self.file {
            Some(file) => file,
            None if self.path == Path::new("-") => self.file.insert(Box::new(io::stdin().lock())),
            None => self.file.insert(Box::new(File::open(self.path)?)),
        };
        file.read(buffer)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn folders_are_searched_for_histories() {
        let dir = tempfile::tempdir().unwrap();
        let write = |name: &str| {
            let path = dir.path().join(name);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, "").unwrap();
        };
        let found = || -> Vec<String> {
            let files = folder(dir.path()).unwrap().files;
            let name =
                |file: &PathBuf| file.strip_prefix(dir.path()).unwrap().display().to_string();
            files.iter().map(name).collect()
        };
        assert!(folder(dir.path()).is_err());
        ["b.csv", "a/c.jsonl.gz", "a/README.md", "notes"].into_iter().for_each(write);
        assert_eq!(found(), ["a/c.jsonl.gz", "b.csv"]);
        assert_eq!(folder(dir.path()).unwrap().notice, None);
        ["client-1/operations.json", "client-1/watch.json", "client-2/operations.json"]
            .into_iter()
            .for_each(write);
        assert_eq!(found(), ["client-1/operations.json", "client-2/operations.json"]);
        let notice = folder(dir.path()).unwrap().notice.unwrap();
        assert!(notice.contains("the 2 files named operations.json, not the 3 others"), "{notice}");
    }
}
