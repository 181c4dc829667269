//! [`MountedBinary`]: danso's binary in the image of a node, where it is the stand-in. It brings its
//! dynamic loader and libraries, because the image may have another C library, or none.

use std::path::{Path, PathBuf};
use std::process::Command;

/// The folder of these files in the image.
const FOLDER: &str = "/.danso";

/// See the [module](self).
pub(super) struct MountedBinary {
    /// The path of each file in the image, and on this machine.
    pub(super) files: Vec<(PathBuf, PathBuf)>,
    /// The path of the loader in the image; `None` if the binary is statically linked.
    loader: Option<PathBuf>,
}

impl MountedBinary {
    /// Asks the loader for the libraries of `exe`, as `ldd` does.
    ///
    /// # Errors
    /// If it cannot be started, or a library is missing.
    pub(super) fn new(exe: &Path) -> Result<MountedBinary, String> {
        // A statically linked binary ignores the variable, and only prints its version.
        let mut command = Command::new(exe);
        command.arg("--version").env("LD_TRACE_LOADED_OBJECTS", "1").env_remove("LD_PRELOAD");
        let output = command.output().map_err(|error| format!("{}: {error}", exe.display()))?;
        let mut binary = MountedBinary::parse(exe, &String::from_utf8_lossy(&output.stdout));
        for (_, path) in &mut binary.files {
            *path = path.canonicalize().map_err(|error| format!("{}: {error}", path.display()))?;
        }
        Ok(binary)
    }

    fn parse(exe: &Path, listing: &str) -> MountedBinary {
        let folder = Path::new(FOLDER);
        let (mut files, mut loader) = (vec![(folder.join("danso"), exe.to_owned())], None);
        for (entry, _) in listing.lines().filter_map(|line| line.trim().rsplit_once(" (0x")) {
            let (name, path) = entry.split_once(" => ").unwrap_or((entry, entry));
            // The vDSO has no file.
            let Some(file) = Path::new(name).file_name().filter(|_| path.contains('/')) else {
                continue;
            };
            if name.starts_with('/') && file.as_encoded_bytes().starts_with(b"ld") {
                loader = Some(folder.join(file));
            }
            files.push((folder.join(file), path.into()));
        }
        MountedBinary { files, loader }
    }

    /// The program that starts danso in the image, and its first arguments.
    pub(super) fn command(&self) -> (PathBuf, Vec<String>) {
        let danso = format!("{FOLDER}/danso");
        match &self.loader {
            Some(loader) => (loader.clone(), vec!["--library-path".into(), FOLDER.into(), danso]),
            None => (danso.into(), Vec::new()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_dynamically_linked_binary_is_started_by_its_loader() {
        let exe = Path::new("/bin/danso");
        for loader in ["/lib64/ld.so.2", "/lib64/ld.so.2 => /usr/lib/ld.so.2"] {
            let listing = format!("\tvdso.so.1 (0x1)\n\tc.so => /a b/c.so (0x2)\n\t{loader} (0x3)");
            let binary = MountedBinary::parse(exe, &listing);
            assert_eq!(binary.files.len(), 3);
            assert_eq!(binary.files[1], ("/.danso/c.so".into(), "/a b/c.so".into()));
            assert_eq!(binary.command().0, Path::new("/.danso/ld.so.2"));
        }
        let alone = MountedBinary::parse(exe, "danso 0.1.0\n");
        assert_eq!(alone.command(), ("/.danso/danso".into(), Vec::new()));
    }
}
