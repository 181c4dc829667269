//! How danso names a Python class, a client or a model, and starts the driver that serves it.

use std::ffi::OsString;

/// Runs the driver, which arrives in the environment so that lists of processes stay readable. Files
/// in the working directory must not replace the modules that it imports.
const BOOTSTRAP: &str = "import os, sys; sys.path[:] = filter(None, sys.path); \
                         exec(compile(os.environ.pop('DANSO_DRIVER'), '<danso>', 'exec'))";

/// The arguments with which the interpreter runs a driver.
pub const ARGUMENTS: [&str; 3] = ["-B", "-c", BOOTSTRAP];

/// What to do if there is no interpreter.
pub const INSTALL: &str = "install Python 3.8 or later, or name it in DANSO_PYTHON";

/// The interpreter that the user has chosen.
pub fn interpreter() -> OsString {
    let python = std::env::var_os("DANSO_PYTHON").filter(|python| !python.is_empty());
    python.unwrap_or_else(|| "python3".into())
}

/// The variables that contain a driver. Its files are paths without `.py` and their contents; it
/// begins at `main` of `server`.
pub fn environment(files: &[(&str, &str)]) -> Vec<(String, String)> {
    let files = files.iter().map(|(path, source)| {
        (format!("DANSO_DRIVER_{}", path.replace('/', "_")), (*source).to_owned())
    });
    files.chain([("DANSO_DRIVER".into(), include_str!("python/bootstrap.py").into())]).collect()
}

/// The file and the class of `FILE.py` or `FILE.py:Class`.
pub fn split_class(text: &str) -> Option<(&str, String)> {
    let is_name = |name: &str| name.chars().all(|c| c.is_alphanumeric() || c == '_');
    let (file, name) =
        text.rsplit_once(':').filter(|(_, name)| is_name(name)).unwrap_or((text, ""));
    file.ends_with(".py").then(|| (file, name.to_owned()))
}
