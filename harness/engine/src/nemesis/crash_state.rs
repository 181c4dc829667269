//! [`CrashState`]: what a power failure did to the changes that were not synced.

use danso_sandbox::disk::{Aftermath, ChangeList};
use danso_vocab::{NodeId, Note, Value};

/// Its entry in the note of the injection. Reports read it too.
pub(super) const UNSYNCED: &str = "unsynced";

/// What a power failure did to the changes that were not synced.
/// Each list has the latest changes of each node, in order; if there were
/// more, its last line counts them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct CrashState {
    /// One line for each write, size or name that survived.
    pub survived: Vec<String>,
    /// One line for each that did not, and for the pages that a failed sync had dropped.
    pub lost: Vec<String>,
    /// Whether the model `journal` forbids this state.
    pub needs_posix: bool,
}

impl CrashState {
    /// Reads it from the note of a power failure. `None` for other notes, and for disks on loop
    /// devices.
    pub fn from_note(note: &Note) -> Option<CrashState> {
        let state = note.value.get(UNSYNCED)?;
        let lines = |name| {
            let lines = state.get(name)?.list()?.iter();
            lines.map(|line| line.str().map(str::to_owned)).collect::<Option<_>>()
        };
        let needs_posix = state.get("needs-posix")?.bool()?;
        Some(CrashState { survived: lines("survived")?, lost: lines("lost")?, needs_posix })
    }

    pub(super) fn new(nodes: &[(NodeId, Aftermath)]) -> CrashState {
        CrashState {
            survived: lines(nodes.iter().map(|(node, it)| (*node, &it.survived))),
            lost: lines(nodes.iter().map(|(node, it)| (*node, &it.lost))),
            needs_posix: nodes.iter().any(|(_, it)| it.needs_posix),
        }
    }

    pub(super) fn into_value(self) -> Value {
        Value::from_entries([
            ("survived", self.survived.into()),
            ("lost", self.lost.into()),
            ("needs-posix", self.needs_posix.into()),
        ])
    }
}

fn lines<'a>(lists: impl Iterator<Item = (NodeId, &'a ChangeList)>) -> Vec<String> {
    let (mut lines, mut omitted) = (Vec::new(), 0);
    for (node, list) in lists {
        lines.extend(list.lines.iter().map(|line| format!("{node}: {line}")));
        omitted += list.omitted;
    }
    match omitted {
        0 => {}
        1 => lines.push("and 1 earlier change".to_owned()),
        _ => lines.push(format!("and {omitted} earlier changes")),
    }
    lines
}
