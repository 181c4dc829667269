//! Looks for signs of `sync` and `syncfs` in nodes whose calls cannot be intercepted. Their FUSE
//! disks do not notice these calls, and may lose data that a real disk would keep.
//!
//! With such a sign, the verdict is `unknown` in place of an anomaly. Compiled programs are not
//! searched, so without a sign each anomaly still mentions these calls.

use std::collections::BTreeSet;
use std::path::Path;

use danso_record::notes::NodeNote;
use danso_sandbox::disk::DiskKind;
use danso_vocab::Note;

use super::Cluster;
use crate::target::Member;

/// The size of the largest script that is searched.
const MAX_SCRIPT_BYTES: u64 = 1 << 20;

impl Cluster {
    /// The notes of all such nodes.
    pub(crate) fn unseen_syncs(&self) -> Vec<Note> {
        let is_unseen = |member: &&Member| {
            !self.points.intercept_syncs()
                && self.disks.get(member.id).is_some_and(|disk| disk.way() == DiskKind::Fuse)
        };
        let note = |member: &Member| {
            NodeNote::SyncsUnseen(self.caller_of_sync(member).as_deref()).note().nodes([member.id])
        };
        self.members.iter().filter(is_unseen).map(note).collect()
    }

    /// Searches the command of a node, its `files`, and the scripts on this machine that they name.
    fn caller_of_sync(&self, member: &Member) -> Option<String> {
        // The start of the node reports errors.
        let command = self.target.program.command(member).ok()??;
        let files = self.target.config.files(member).ok()?;
        let mut texts = command.args;
        // On its own, this is more likely the value of an option.
        texts.retain(|argument| argument != "sync");
        texts.push(command.program.display().to_string());
        texts.extend(files.into_iter().map(|(_, text)| text));
        if texts.iter().any(|text| calls_sync(text)) {
            return Some("its command or configuration".to_owned());
        }
        let words = texts.iter().flat_map(|text| text.split([' ', '\n', '\'', '"', ';']));
        let paths: BTreeSet<_> =
            words.chain(texts.iter().map(String::as_str)).map(Path::new).collect();
        let script = paths.into_iter().filter(|path| path.is_absolute()).find(|path| {
            path.metadata()
                .is_ok_and(|it| it.is_file() && (1..=MAX_SCRIPT_BYTES).contains(&it.len()))
                && std::fs::read_to_string(path).is_ok_and(|text| calls_sync(&text))
        });
        Some(script?.file_name()?.display().to_string())
    }
}

/// Whether a script names one of the calls, or runs `sync` for more than single files.
fn calls_sync(script: &str) -> bool {
    let lines = script.lines().filter(|line| !line.trim_start().starts_with('#'));
    lines.flat_map(|line| line.split([';', '&', '|'])).any(|command| {
        let mut words = command.split_whitespace();
        let runs_sync = words.next().is_some_and(|it| it == "sync" || it.ends_with("bin/sync"))
            && matches!(words.next(), None | Some("-f" | "--file-system"));
        runs_sync || ["syncfs", "os.sync()"].iter().any(|call| command.contains(call))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn syncs_of_single_files_do_not_count() {
        for script in ["cp a b && sync; exec db", "/bin/sync -f .", " os.sync()", "method = syncfs"]
        {
            assert!(calls_sync(script), "{script}");
        }
        for script in ["sync log", "sync = true", "db --mode sync", "file.sync()", "# no syncfs"] {
            assert!(!calls_sync(script), "{script}");
        }
    }
}
