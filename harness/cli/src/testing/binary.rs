//! Finds the `danso` binary: it starts and supervises nodes, so that none outlives a test.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use danso_runner::common::error::usage;

/// The environment variable with its path.
const VARIABLE: &str = "DANSO_BIN";
const NAME: &str = "danso";
const INSTALL: &str = "cargo install --locked --path harness/cli";

/// The danso binary: the value of `DANSO_BIN`, or beside the running program (cargo puts tests and
/// examples into folders of `target/debug`), or in `PATH`, or the debug build in the checkout of
/// this library. Of the last three, the first with the version of this library is used.
///
/// # Errors
/// If there is none, or one of another version.
pub(super) fn find() -> anyhow::Result<PathBuf> {
    let candidates = match std::env::var_os(VARIABLE) {
        Some(path) => vec![PathBuf::from(path)],
        None => {
            let library = Path::new(env!("CARGO_MANIFEST_DIR"));
            [beside(), in_path(), in_checkout(library)].into_iter().flatten().collect()
        }
    };
    first_suitable(candidates)
}

/// The first of `candidates` with the version of this library, or else the error of the first one.
fn first_suitable(candidates: Vec<PathBuf>) -> anyhow::Result<PathBuf> {
    let mut first_error = None;
    for path in candidates {
        match suits(&path) {
            Ok(()) => return Ok(path),
            Err(error) => first_error = first_error.or(Some(error)),
        }
    }
    Err(first_error.unwrap_or_else(|| {
        usage(format!(
            "the danso binary, which starts the nodes, is not beside this program, in PATH or in \
             the checkout of the library: run `cargo build` or `{INSTALL}` in that checkout, or \
             set {VARIABLE} to its path"
        ))
    }))
}

fn beside() -> Option<PathBuf> {
    let program = std::env::current_exe().ok()?;
    let folders = program.ancestors().skip(1).take(2).chain(profile_folder(&program));
    folders.map(|folder| folder.join(NAME)).find(|path| path.is_file())
}

/// Cargo's build folder, `target` as a rule, if it has built this program.
pub(super) fn built_in() -> Option<PathBuf> {
    let program = std::env::current_exe().ok()?;
    profile_folder(&program)?.parent().map(Path::to_owned)
}

/// The folder such as `target/debug`, if the program is a test or an example that Cargo has built there.
fn profile_folder(program: &Path) -> Option<&Path> {
    let folder = program.parent()?;
    if folder.ends_with("deps") || folder.ends_with("examples") {
        return folder.parent();
    }
    // As in `target/debug/build/PACKAGE/HASH/out`.
    let build = folder.ancestors().nth(3)?;
    if folder.ends_with("out") && build.ends_with("build") { build.parent() } else { None }
}

fn in_path() -> Option<PathBuf> {
    let path = std::env::var_os("PATH")?;
    std::env::split_paths(&path).map(|folder| folder.join(NAME)).find(|path| path.is_file())
}

/// The binary that `cargo build` or `cargo run` has built in the checkout whose folder
/// `harness/cli` is `library`.
fn in_checkout(library: &Path) -> Option<PathBuf> {
    let checkout = library.ancestors().nth(2)?;
    let path = checkout.join("target/debug").join(NAME);
    (library.ends_with("harness/cli") && path.is_file()).then_some(path)
}

/// Fails unless it is a danso of this library's version: they exchange messages.
fn suits(path: &Path) -> anyhow::Result<()> {
    let ours = env!("CARGO_PKG_VERSION");
    let mut asked = Command::new(path);
    asked.arg("--version").stdin(Stdio::null()).stderr(Stdio::null());
    let output = asked.output().map_err(|e| {
        usage(format!("{}: {e}; set {VARIABLE} to the path of danso", path.display()))
    })?;
    let output = String::from_utf8_lossy(&output.stdout);
    if output.trim() == format!("{NAME} {ours}") {
        return Ok(());
    }
    let line = output.lines().next().unwrap_or_default().trim();
    let is = if line.starts_with(&format!("{NAME} ")) { line } else { "not danso" };
    Err(usage(format!(
        "{} is {is}, but this is the library danso {ours}: run `{INSTALL}` in a checkout of that \
         version, or set {VARIABLE} to the path of its binary",
        path.display()
    )))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn other_programs_than_danso_are_refused() {
        let refused = |path: &str| suits(Path::new(path)).unwrap_err().to_string();
        assert!(refused("/nonexistent/danso").contains("DANSO_BIN"));
        let output = refused("/bin/true");
        assert!(output.contains("/bin/true is not danso"), "{output}");
        assert!(output.contains("cargo install --locked --path"), "{output}");
    }

    #[test]
    fn the_folder_of_the_profile_is_found_in_each_layout() {
        for program in ["deps/it-1", "examples/sums", "build/shop/1/out/it-1"] {
            let profile = Path::new("/shop/target/debug");
            assert_eq!(profile_folder(&profile.join(program)), Some(profile));
        }
        assert_eq!(profile_folder(Path::new("/home/ann/shop/out/it")), None);
        assert!(built_in().is_some(), "Cargo has built this test");
    }

    #[test]
    fn the_debug_build_of_the_checkout_is_found() {
        let checkout = tempfile::tempdir().unwrap();
        let library = checkout.path().join("harness/cli");
        assert_eq!(in_checkout(&library), None);
        let binary = checkout.path().join("target/debug/danso");
        std::fs::create_dir_all(binary.parent().unwrap()).unwrap();
        std::fs::write(&binary, "").unwrap();
        assert_eq!(in_checkout(&library), Some(binary));
        assert_eq!(in_checkout(&checkout.path().join("vendor/danso")), None);
    }

    #[test]
    fn a_binary_of_another_version_is_skipped() {
        let dir = tempfile::tempdir().unwrap();
        let with_version = |version: &str| {
            let (source, path) = (dir.path().join("source"), dir.path().join(version));
            std::fs::write(&source, format!("#!/bin/sh\necho danso {version}\n")).unwrap();
            // A file that this process wrote could still be open in the child of another test.
            let copied = Command::new("install").arg(&source).arg(&path).status();
            assert!(copied.unwrap().success());
            path
        };
        let old = with_version("0.0.1");
        let current = with_version(env!("CARGO_PKG_VERSION"));
        assert_eq!(first_suitable(vec![old.clone(), current.clone()]).unwrap(), current);
        let refused = |candidates| first_suitable(candidates).unwrap_err().to_string();
        assert!(refused(vec![old, "/bin/true".into()]).contains("is danso 0.0.1"));
        assert!(refused(Vec::new()).contains("cargo build"));
    }
}
