//! The folders in which Jepsen and Maelstrom store a test.

use std::path::{Path, PathBuf};

/// The files with the history. `history.txt` comes last, since it lacks times and flags.
const HISTORIES: [&str; 4] = ["history.edn", "history.jsonl", "history.json", "history.txt"];
const COMPRESSIONS: [&str; 4] = ["", ".gz", ".zst", ".zstd"];

/// The history of the test in this folder, or of the one that its link `latest` names.
pub(super) fn history(folder: &Path) -> Option<PathBuf> {
    let within = |folder: &Path| {
        let names =
            HISTORIES.iter().flat_map(|name| COMPRESSIONS.map(|end| format!("{name}{end}")));
        let found = names.map(|name| folder.join(name)).find(|file| file.is_file());
        // A run of danso is more than its history.
        found.filter(|_| !folder.join("plan.json").exists())
    };
    within(folder).or_else(|| within(&folder.join("latest")))
}
