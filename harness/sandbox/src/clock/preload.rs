//! The method where ptrace is not permitted: a library that is preloaded into every dynamically
//! linked program of a node and overrides the C library's clock functions. It reads the same page.
//!
//! It does not affect programs that load no shared libraries, nor Go programs, which call the vDSO
//! directly: those are rejected. Nor does it affect calls inside the C library.

use std::ffi::OsStr;
use std::fs::Permissions;
use std::io::{self, Read};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use super::elf::{self, Linking};

/// The library; empty where it could not be built.
const LIBRARY: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/clock.so"));
/// The environment variable that passes the path of the page to the library.
const PAGE_VARIABLE: &str = "DANSO_CLOCK";
/// The environment variable that passes the path of the library to the loader.
const LOADER_VARIABLE: &str = "LD_PRELOAD";

/// The library, written to a file that every node can load.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Library {
    path: PathBuf,
}

impl Library {
    /// Writes the library into `folder`.
    ///
    /// # Errors
    /// If it cannot be written, if the loader would not find it, or if this danso was built without
    /// it.
    pub fn write(folder: &Path) -> io::Result<Library> {
        if LIBRARY.is_empty() {
            return Err(io::Error::other("this danso was built without the library for it"));
        }
        let path = folder.canonicalize()?.join("clock.so");
        if path.to_string_lossy().contains([' ', ':']) || path.to_str().is_none() {
            let words = format!("{} has a space or a colon: no loader finds it", path.display());
            return Err(io::Error::other(words));
        }
        std::fs::write(&path, LIBRARY)?;
        // Independent of the umask and of the user that the nodes run as.
        std::fs::set_permissions(&path, Permissions::from_mode(0o755))?;
        Ok(Library { path })
    }

    /// The variables that make a program load the library and read the page at `page`. A preload
    /// list that is already set is kept.
    pub fn environment(&self, page: &Path, env: &[(String, String)]) -> [(String, String); 2] {
        let given = env.iter().rev().find(|(name, _)| name == LOADER_VARIABLE);
        let before = match given {
            Some((_, value)) => value.clone(),
            None => std::env::var(LOADER_VARIABLE).unwrap_or_default(),
        };
        let own = self.path.display().to_string();
        let all = if before.is_empty() { own } else { format!("{own}:{before}") };
        [(LOADER_VARIABLE.to_owned(), all), (PAGE_VARIABLE.to_owned(), page.display().to_string())]
    }

    /// Whether the process at `dir` in /proc has loaded the library and mapped the page at `page`.
    pub(super) fn is_in(&self, dir: &Path, page: &Path) -> io::Result<bool> {
        let maps = std::fs::read_to_string(dir.join("maps"))?;
        let has = |path: &Path| maps.lines().any(|l| l.ends_with(&*path.to_string_lossy()));
        Ok(has(&self.path) && has(page))
    }

    /// The wall clock reading, in nanoseconds, of a program started now with the page at `page`.
    ///
    /// # Errors
    /// If the program `date` cannot be run.
    pub(super) fn witness(&self, page: &Path) -> io::Result<i64> {
        let mut command = Command::new("date");
        command.arg("+%s%N").envs(self.environment(page, &[])).stdin(Stdio::null());
        let output = command.output()?;
        let text = String::from_utf8_lossy(&output.stdout).into_owned();
        text.trim().parse().map_err(|_| io::Error::other(format!("date says {text:?}")))
    }
}

/// Whether the preloaded library can change the clock of a program.
///
/// # Errors
/// The reason why not, in one line.
pub fn check_compatible(program: &Path) -> Result<(), String> {
    let file = find(program, std::env::var_os("PATH").as_deref());
    let mut interpreted = file;
    // The interpreter of a script may be a script too, but the depth is limited.
    for _ in 0..4 {
        let mut bytes = Vec::new();
        let named = |e: io::Error| format!("{}: {e}", interpreted.display());
        let file = std::fs::File::open(&interpreted).map_err(named)?;
        file.take(1 << 30).read_to_end(&mut bytes).map_err(named)?;
        let shown = interpreted.display();
        match elf::linking(&bytes) {
            Linking::Dynamic => return Ok(()),
            Linking::Static => {
                return Err(format!(
                    "{shown} is linked statically: without ptrace its clock cannot be reached"
                ));
            }
            Linking::Go => {
                return Err(format!(
                    "{shown} is a Go program: without ptrace its clock cannot be reached"
                ));
            }
            Linking::Other => match interpreter(&bytes) {
                Some(next) => interpreted = next,
                None => return Err(format!("{shown} is not a program that this machine can run")),
            },
        }
    }
    Err(format!("{} has too many levels of interpreters", program.display()))
}

/// The program a script names in its first line.
fn interpreter(script: &[u8]) -> Option<PathBuf> {
    let line = script.strip_prefix(b"#!")?.split(|b| *b == b'\n').next()?;
    let line = String::from_utf8_lossy(line).into_owned();
    Some(PathBuf::from(line.split_whitespace().next()?))
}

/// The file that a program name refers to.
fn find(program: &Path, path: Option<&OsStr>) -> PathBuf {
    if program.components().count() > 1 {
        return program.to_owned();
    }
    let folders = path.map(|p| std::env::split_paths(p).collect::<Vec<_>>()).unwrap_or_default();
    let mut files = folders.into_iter().map(|folder| folder.join(program));
    files.find(|f| f.is_file()).unwrap_or_else(|| program.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::clock::{Clock, Skew};

    const HOUR: i64 = 3_600 * 1_000_000_000;

    #[test]
    fn a_preloaded_program_has_the_pages_clock() {
        let dir = tempfile::tempdir().unwrap();
        let library = match Library::write(dir.path()) {
            Ok(library) => library,
            Err(error) => return danso_testing::skip(&format!("clock faults: {error}")),
        };
        let date = find(Path::new("date"), std::env::var_os("PATH").as_deref());
        if let Err(reason) = check_compatible(&date) {
            return danso_testing::skip(&format!("clock faults: {reason}"));
        }
        let clock = Clock::create(&dir.path().join("clock")).unwrap();
        for ahead in [0, HOUR, -HOUR] {
            clock.reset();
            clock.apply(Skew::Bump(ahead)).unwrap();
            let before = crate::clock::skew::now(libc::CLOCK_REALTIME);
            let reading = library.witness(&clock.path()).unwrap();
            let after = crate::clock::skew::now(libc::CLOCK_REALTIME);
            assert!((before + ahead..=after + ahead).contains(&reading), "{}", reading - before);
        }
        clock.reset();
        clock.apply(Skew::Freeze { monotonic: false }).unwrap();
        std::thread::sleep(std::time::Duration::from_millis(2));
        let frozen = library.witness(&clock.path()).unwrap();
        assert_eq!(library.witness(&clock.path()).unwrap(), frozen);
    }

    #[test]
    fn what_is_preloaded_anyway_still_is() {
        let library = Library { path: "/run/clock.so".into() };
        let env = [(LOADER_VARIABLE.to_owned(), "/lib/a.so".to_owned())];
        let [(_, all), (_, page)] = library.environment(Path::new("/page"), &env);
        assert_eq!((all.as_str(), page.as_str()), ("/run/clock.so:/lib/a.so", "/page"));
    }

    #[test]
    fn programs_that_cannot_be_reached_are_refused() {
        let dir = tempfile::tempdir().unwrap();
        let script = dir.path().join("script");
        std::fs::write(&script, "#!/bin/sh -e\ndate\n").unwrap();
        assert_eq!(
            check_compatible(&script).is_ok(),
            check_compatible(Path::new("/bin/sh")).is_ok()
        );
        let text = dir.path().join("text");
        std::fs::write(&text, "no program").unwrap();
        assert!(check_compatible(&text).unwrap_err().contains("is not a program"));
        assert!(check_compatible(Path::new("/no/such")).unwrap_err().contains("/no/such"));
    }
}
