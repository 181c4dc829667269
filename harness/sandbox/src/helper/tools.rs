//! What the helper processes share.

use std::ffi::OsString;
use std::io::{self, Write};
use std::path::PathBuf;
use std::sync::OnceLock;

/// The argument that makes the danso binary run a helper.
pub const WORD: &str = "internal";

static BINARY: OnceLock<PathBuf> = OnceLock::new();

/// Sets the path of the danso binary for a program that is not danso itself.
pub fn set_binary(path: PathBuf) {
    // All runs of a program use the same one.
    BINARY.get_or_init(|| path);
}

/// The path of the danso binary: this program's own, unless another one was set.
///
/// # Errors
/// If it cannot be determined.
pub fn binary() -> io::Result<PathBuf> {
    BINARY.get().cloned().map_or_else(std::env::current_exe, Ok)
}

/// The arguments of a helper, after its name.
pub(crate) type Args = Vec<OsString>;

/// Begins the errors of helpers.
pub(crate) const ERROR_LABEL: &str = "danso internal: ";

/// Reports an error on a helper's stderr.
pub(crate) fn print_error(words: &str) {
    // A closed stderr is not a reason to fail.
    let _ = writeln!(io::stderr(), "{ERROR_LABEL}{words}");
}
