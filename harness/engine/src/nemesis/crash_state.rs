//! Describes what a power failure did to the changes that were not synced.

use danso_record::notes::CrashState;
use danso_sandbox::disk::{Aftermath, ChangeList};
use danso_vocab::NodeId;

pub(super) fn crash_state(nodes: &[(NodeId, Aftermath)]) -> CrashState {
    CrashState {
        survived: lines(nodes.iter().map(|(node, it)| (*node, &it.survived))),
        lost: lines(nodes.iter().map(|(node, it)| (*node, &it.lost))),
        needs_posix: nodes.iter().any(|(_, it)| it.needs_posix),
        unsynced_renames: nodes
            .iter()
            .flat_map(|(node, it)| {
                it.unsynced_rename.iter().map(move |file| format!("{file} on {node}"))
            })
            .collect(),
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
