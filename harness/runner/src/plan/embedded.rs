//! Bundled tests of real systems: the test files of `targets/external` and the files beside them
//! are part of the binary, so `danso run etcd` works without a checkout.

use std::fs::Permissions;
use std::hash::Hasher;
use std::io::{self, Write};
use std::os::unix::fs::{DirBuilderExt, MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use fnv::FnvHasher;
use include_dir::{Dir, DirEntry, File, include_dir};

static FILES: Dir<'_> = include_dir!("$CARGO_MANIFEST_DIR/../../targets/external");

/// The folder of the scripts that several systems use.
const COMMON: &str = "common";

/// The embedded files cannot be written to their folder.
#[derive(Debug, thiserror::Error)]
#[error("{}: cannot unpack the bundled tests: {cause}; set TMPDIR to another folder", folder.display())]
pub struct UnpackError {
    folder: PathBuf,
    cause: io::Error,
}

/// A bundled test of a real system.
pub struct EmbeddedTest {
    /// The name by which `danso run` selects it.
    pub name: String,
    /// The text of its test file.
    pub text: &'static str,
}

impl EmbeddedTest {
    /// The system that it tests: its name up to the first hyphen.
    pub fn system(&self) -> &str {
        self.name.split_once('-').map_or(&self.name, |(system, _)| system)
    }

    /// What it checks: the first line of the file.
    pub fn about(&self) -> &'static str {
        self.comment().next().unwrap_or_default()
    }

    /// The rest of the comment at the start of the file, as one line.
    pub fn description(&self) -> String {
        self.comment().skip(1).filter(|line| !line.is_empty()).collect::<Vec<_>>().join(" ")
    }

    fn comment(&self) -> impl Iterator<Item = &'static str> {
        self.text.lines().map_while(|line| line.strip_prefix('#')).map(str::trim)
    }
}

/// All tests, sorted by name.
pub fn tests() -> Vec<EmbeddedTest> {
    let files = FILES.files().filter(|file| file.path().extension().is_some_and(|e| e == "toml"));
    let test = |file: &'static File<'_>| EmbeddedTest {
        name: file.path().with_extension("").to_string_lossy().into_owned(),
        text: file.contents_utf8().unwrap_or_default(),
    };
    let mut tests: Vec<_> = files.map(test).collect();
    tests.sort_by(|a, b| a.name.cmp(&b.name));
    tests
}

/// The text of the file at this path from `targets/external`.
pub fn text(path: &str) -> Option<&'static str> {
    FILES.get_file(path)?.contents_utf8()
}

/// A file of a system: its path beside the test file, its contents and its mode.
pub(crate) type EmbeddedFile = (&'static Path, &'static [u8], u32);

/// A copy of a bundled test that works in any folder.
pub struct TestCopy {
    /// The names and texts of its test files: the test, those that a hunt of it draws from, and
    /// those that they extend.
    pub tests: Vec<(String, String)>,
    /// The files that they name. Scripts come with all files of their folder, since they may use
    /// each other.
    pub parts: Vec<EmbeddedFile>,
}

/// Copies the test of a system as `NAME.toml`, and the test files that it needs as
/// `NAME.OTHER.toml`. `None` if there is no such system.
pub fn copy(system: &str, name: &str) -> Option<TestCopy> {
    let mut files = vec![format!("{system}.toml")];
    // The `hunt.also` of a file that is only extended has no effect.
    for path in [&["hunt", "also"][..], &["extends"]] {
        let mut done = 0;
        while done < files.len() {
            for other in named_files(text(&files[done])?, path) {
                if !files.contains(&other) {
                    files.push(other);
                }
            }
            done += 1;
        }
    }
    let new_name = |file: &String| match files.iter().position(|it| it == file) {
        Some(0) => format!("{name}.toml"),
        Some(_) => format!("{name}.{file}"),
        None => file.trim_end_matches(".toml").to_owned(),
    };
    let mut tests = Vec::new();
    for file in &files {
        let old = text(file)?;
        let named = [named_files(old, &["extends"]), named_files(old, &["hunt", "also"])].concat();
        let rename = |text: String, other: &String| {
            text.replace(&format!("\"{other}\""), &format!("\"{}\"", new_name(other)))
        };
        tests.push((new_name(file), named.iter().fold(old.to_owned(), rename)));
    }
    let mut parts = Vec::new();
    for dir in FILES.dirs() {
        if tests.iter().any(|(_, text)| text.contains(&format!("{}/", dir.path().display()))) {
            all(dir, &mut parts);
        }
    }
    // A README describes the original tests, and its links need a checkout.
    parts.retain(|(path, ..)| !path.ends_with("README.md"));
    let uses_common =
        |part: &EmbeddedFile| String::from_utf8_lossy(part.1).contains(&format!("../{COMMON}"));
    if parts.iter().any(uses_common) && !parts.iter().any(|part| part.0.starts_with(COMMON)) {
        all(FILES.get_dir(COMMON)?, &mut parts);
    }
    Some(TestCopy { tests, parts })
}

/// The test files that a test names in the key with this path.
fn named_files(test: &str, path: &[&str]) -> Vec<String> {
    let test = toml::from_str::<toml::Table>(test).ok().map(toml::Value::Table);
    let value = test.as_ref().and_then(|test| path.iter().try_fold(test, |it, key| it.get(*key)));
    let names = match value {
        Some(toml::Value::Array(names)) => names.as_slice(),
        one => one.map(std::slice::from_ref).unwrap_or_default(),
    };
    let names = names.iter().filter_map(toml::Value::as_str);
    names.filter(|name| FILES.get_file(name).is_some()).map(str::to_owned).collect()
}

fn all(dir: &'static Dir<'_>, parts: &mut Vec<EmbeddedFile>) {
    parts.extend(dir.files().map(|file| (file.path(), file.contents(), mode(file.contents()))));
    dir.dirs().for_each(|dir| all(dir, parts));
}

/// The test file of a system, unpacked.
///
/// # Errors
/// If it cannot be unpacked: one line, with the fix.
pub(crate) fn unpacked(name: &str) -> Result<Option<PathBuf>, UnpackError> {
    let file = PathBuf::from(format!("{name}.toml"));
    if file.components().count() != 1 || FILES.get_file(&file).is_none() {
        return Ok(None);
    }
    let folder = folder();
    unpack(&folder)?;
    Ok(Some(folder.join(file)))
}

/// Whether there is a bundled test of this name, and `dir` is its folder.
pub(crate) fn is_unpacked_in(name: &str, dir: &str) -> bool {
    Path::new(dir) == folder() && FILES.get_file(format!("{name}.toml")).is_some()
}

/// Unpacks the files that a stored plan needs again, if their path is the one this binary uses.
///
/// # Errors
/// As [`unpacked`].
pub(crate) fn restore(dir: &Path) -> Result<(), UnpackError> {
    if dir != folder() {
        return Ok(());
    }
    unpack(dir)
}

/// The path: nodes that run as other users must be able to read it, so it is not in a home
/// directory.
fn folder() -> PathBuf {
    static HASH: LazyLock<u64> = LazyLock::new(|| {
        let mut hasher = FnvHasher::default();
        hash_files(&FILES, &mut hasher);
        hasher.finish()
    });
    let user = nix::unistd::geteuid();
    std::env::temp_dir().join(format!("danso-systems-{user}-{:016x}", *HASH))
}

/// Adds all names and contents to a hash.
fn hash_files(dir: &Dir<'_>, hasher: &mut FnvHasher) {
    for entry in dir.entries() {
        hasher.write(entry.path().as_os_str().as_encoded_bytes());
        match entry {
            DirEntry::File(file) => hasher.write(file.contents()),
            DirEntry::Dir(dir) => hash_files(dir, hasher),
        }
    }
}

fn unpack(folder: &Path) -> Result<(), UnpackError> {
    let written = private(folder).and_then(|()| write(&FILES, folder));
    written.map_err(|cause| UnpackError { folder: folder.to_owned(), cause })
}

/// Creates a folder that only this user can write to. Another user may have created it first: the
/// parent folder is shared.
fn private(folder: &Path) -> io::Result<()> {
    match std::fs::DirBuilder::new().mode(0o755).create(folder) {
        Err(error) if error.kind() != io::ErrorKind::AlreadyExists => return Err(error),
        _ => {}
    }
    let is = std::fs::symlink_metadata(folder)?;
    if is.is_dir() && is.uid() == nix::unistd::geteuid().as_raw() && is.mode() & 0o022 == 0 {
        return Ok(());
    }
    Err(io::Error::other("it belongs to another user"))
}

/// Writes the files that do not exist yet; each file completely or not at all.
fn write(dir: &Dir<'_>, folder: &Path) -> io::Result<()> {
    for entry in dir.entries() {
        let path = folder.join(entry.path());
        match entry {
            DirEntry::Dir(dir) => {
                private(&path)?;
                write(dir, folder)?;
            }
            DirEntry::File(file) => {
                let mode = mode(file.contents());
                let is = || std::fs::symlink_metadata(&path).map(|is| is.mode() & 0o777);
                let same = std::fs::read(&path).is_ok_and(|bytes| bytes == file.contents());
                if same && is()? == mode {
                    continue;
                }
                // Other threads and processes may be writing the same file.
                let mut fresh = tempfile::NamedTempFile::new_in(folder)?;
                fresh.write_all(file.contents())?;
                fresh.as_file().set_permissions(Permissions::from_mode(mode))?;
                fresh.persist(path)?;
            }
        }
    }
    Ok(())
}

/// Scripts are executable: the embedded files have no mode.
fn mode(contents: &[u8]) -> u32 {
    if contents.starts_with(b"#!") { 0o755 } else { 0o644 }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn several_threads_can_unpack_at_once() {
        let parent = tempfile::tempdir().unwrap();
        let folder = parent.path().join("systems");
        std::thread::scope(|threads| {
            for _ in 0..8 {
                threads.spawn(|| unpack(&folder).unwrap());
            }
        });
        assert_eq!(std::fs::read_dir(&folder).unwrap().count(), FILES.entries().len());
    }

    #[test]
    fn a_copy_has_the_scripts_of_its_system_without_the_readme() {
        let parts = copy("kafka", "mine").unwrap().parts;
        let has = |file: &str| parts.iter().any(|(path, ..)| *path == Path::new(file));
        assert!(has("kafka/install"));
        assert!(text("kafka/README.md").is_some() && !has("kafka/README.md"));
    }

    #[test]
    fn every_system_says_what_it_is_and_can_be_unpacked() {
        for test in tests() {
            let (name, about) = (&test.name, test.about());
            assert!(!about.is_empty(), "{name}.toml begins with no comment");
            assert!(danso_targets::find(name).is_err(), "{name} is a bundled target as well");
            let file = unpacked(name).unwrap().unwrap();
            assert!(file.is_file(), "{}", file.display());
            let script = file.with_file_name("redis/node.sh");
            assert_eq!(std::fs::metadata(script).unwrap().mode() & 0o777, 0o755);
        }
        assert_eq!(unpacked("../spec").unwrap(), None);
        assert_eq!(unpacked("nothing").unwrap(), None);
    }
}
