//! Recorded histories with known verdicts.

use std::path::PathBuf;

/// A file or folder of the histories that were made for danso, which are part of the repository.
pub fn own(name: &str) -> PathBuf {
    crate::root().join("ci/suites/histories").join(name)
}

/// A file or folder of other projects' histories, which are not part of the repository. They are
/// in the folder that `DANSO_HISTORIES` names. If they are missing, a skip is recorded.
#[track_caller]
pub fn external(name: &str) -> Option<PathBuf> {
    let folder = std::env::var_os("DANSO_HISTORIES");
    let path = folder.map_or(crate::root().join("../shared/histories"), PathBuf::from).join(name);
    if !path.exists() {
        crate::skip(
            "other projects' histories: set DANSO_HISTORIES (see ci/suites/histories/README.md)",
        );
        return None;
    }
    Some(path)
}
