//! The stored list of exports, which only grows.

use std::collections::BTreeSet;
use std::path::Path;

use super::Library;

const HEADER: &str = "\
# The exported Rust items, by their public paths. Users rely on each line.
# `DANSO_UPDATE_DOCS=1 cargo test -p danso-tidy --test exports` adds new items, and removes none.
";

impl Library<'_> {
    /// Compares the exports with the list in `file`, and adds new ones to it if `may_add`.
    ///
    /// # Errors
    ///
    /// If a stored line is no longer true, in which case the file stays as it is; if an export is not
    /// in the list; or if the file cannot be read or written.
    pub fn check_list(&self, file: &Path, may_add: bool) -> Result<(), String> {
        let name = file.display();
        let text = std::fs::read_to_string(file).map_err(|error| format!("{name}: {error}"))?;
        let stored: BTreeSet<_> =
            text.lines().filter(|line| !line.starts_with('#')).map(str::to_owned).collect();
        let current = self.exports(&stored);
        let removed = lines("- ", stored.difference(&current));
        let added = lines("+ ", current.difference(&stored));
        if !removed.is_empty() {
            return Err(format!(
                "{removed}{added}These exports (-) have disappeared or changed. Restore them, and \
                 give a changed item a new name. Only if no program can notice the change, or the \
                 item was never released, delete its line from {name}."
            ));
        }
        if added.is_empty() {
            return Ok(());
        }
        if !may_add {
            return Err(format!(
                "{added}These exports are new, and every later version must keep them. If users do \
                 not need them, make them private or #[doc(hidden)]. Otherwise add them to {name}: \
                 run this test with DANSO_UPDATE_DOCS=1."
            ));
        }
        // Members follow their item.
        let mut sorted = Vec::from_iter(&current);
        sorted.sort_by_key(|line| line.split_once(": "));
        std::fs::write(file, HEADER.to_owned() + &lines("", sorted.into_iter()))
            .map_err(|error| format!("{name}: {error}"))
    }
}

fn lines<'a>(prefix: &str, lines: impl Iterator<Item = &'a String>) -> String {
    lines.flat_map(|line| [prefix, line, "\n"]).collect()
}
