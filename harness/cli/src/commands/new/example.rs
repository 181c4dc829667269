//! `danso new example`: writes an example of the manual, for users without a checkout.

use std::path::Path;

use danso_runner::common::error::usage;
use include_dir::{Dir, File, include_dir};

use super::{create_parent, write};

// Cargo notices changes to these files, but not new ones. A new example also changes `NAMES`.
static EXAMPLES: Dir<'_> = include_dir!("$CARGO_MANIFEST_DIR/../../docs/examples");

/// The folders of `docs/examples` that work without the others.
const NAMES: [&str; 19] = [
    "admin",
    "calls",
    "checks",
    "compose",
    "crash",
    "django",
    "effects",
    "jobs",
    "kubernetes",
    "maelstrom",
    "models",
    "nights",
    "replicas",
    "saga",
    "seats",
    "services",
    "ssh",
    "timers",
    "uploads",
];

/// Writes the files of an example into a new folder of its name.
pub(super) fn write_example(name: &str) -> anyhow::Result<()> {
    let Some(folder) = EXAMPLES.get_dir(name).filter(|_| NAMES.contains(&name)) else {
        return Err(usage(format!("unknown example `{name}`; there are {}", NAMES.join(", "))));
    };
    if Path::new(name).symlink_metadata().is_ok() {
        return Err(usage(format!("{name} exists already: remove it, or use another folder")));
    }
    folder.files().try_for_each(write_file)
}

fn write_file(file: &File<'_>) -> anyhow::Result<()> {
    let mode = if file.contents().starts_with(b"#!") { 0o755 } else { 0o644 };
    create_parent(file.path())?;
    write(&file.path().to_string_lossy(), file.contents(), mode)?;
    println!("{}", file.path().display());
    Ok(())
}
