//! Support for the tests of all crates: what a test requires, how tests wait, retry and exclude
//! each other, and where the reference histories are.

pub mod histories;
pub mod lock;
mod log;
pub mod random;
mod retry;
mod skip;
pub mod wait;

use std::path::{Path, PathBuf};

pub use retry::retry;
pub use skip::{Requirement, skip};

/// The root of the repository.
pub fn root() -> PathBuf {
    let manifest = Path::new(env!("CARGO_MANIFEST_DIR"));
    manifest.ancestors().nth(3).expect("this crate is three folders below the root").to_owned()
}

/// Whether tests run at full length, as in `ci/nightly`. A test that only runs there is
/// `#[ignore = "nightly"]`; this is for tests that then try more cases.
pub fn is_nightly() -> bool {
    std::env::var_os("DANSO_NIGHTLY").is_some()
}

/// The text of a file of the manual, by its path from `docs/`. Only the binary embeds these.
pub fn manual_file(path: &str) -> Option<&'static str> {
    Some(std::fs::read_to_string(root().join("docs").join(path)).ok()?.leak())
}
