//! The stacks of nodes that no longer answer. They are taken when the run has all its evidence.
//! What nodes print from then on is not part of their logs.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use danso_record::notes::{Recorded, STACKS_FILE, Stacks, ThreadGroup};
use danso_record::{inert, stack};
use danso_sandbox::process::{ProcessStacks, ThreadState};
use danso_vocab::{NodeId, Note};
use futures_util::future::join_all;

use super::Cluster;

/// The most groups of threads in a note.
const MAX_GROUPS: usize = 12;

/// For each node that no longer answers, the operations that time out there.
pub(crate) type SilentNodes = BTreeMap<NodeId, BTreeSet<String>>;

impl Cluster {
    /// Whether its nodes are processes on this machine.
    pub(super) fn takes_stacks(&self) -> bool {
        self.network.remote().is_none()
    }

    /// Stores the stacks of those nodes that still run, and returns their notes. The cluster can only be
    /// stopped afterwards.
    pub(crate) async fn take_stacks(&self, mut nodes: SilentNodes) -> Vec<Note> {
        nodes.retain(|node, _| self.processes.pid(*node).is_some());
        if nodes.is_empty() || !self.takes_stacks() {
            return Vec::new();
        }
        self.close();
        // A signal may end a node, and its peers may report that.
        self.processes.divert_output();
        let notes = nodes.into_iter().map(|(node, operations)| async move {
            let processes = self.processes.take_stacks(node).await;
            let path = self.run_dir.node(node).join(STACKS_FILE);
            if let Err(error) = std::fs::write(&path, complete_text(&processes)) {
                tracing::warn!(%error, path = %path.display(), "stacks cannot be kept");
            }
            let mut threads = stack::threads(processes.iter().map(|process| &*process.printed));
            if threads.is_empty() {
                threads = kernel_states(processes.iter().flat_map(|process| &process.threads));
            }
            threads.truncate(MAX_GROUPS);
            Stacks { operations: Vec::from_iter(operations), threads }.note().nodes([node])
        });
        join_all(notes).await
    }
}

/// As in `named "worker", sleeping in futex_wait`.
fn describe(thread: &ThreadState) -> String {
    let mut words = format!("named {:?}, {}", inert::brief(&thread.name, 20), thread.state);
    words.extend(thread.function.iter().map(|function| format!(" in {function}")));
    words
}

/// The threads by their names and states, the most frequent first. The threads of a pool differ in a number, so
/// names are compared up to their first digit.
fn kernel_states<'a>(threads: impl Iterator<Item = &'a ThreadState>) -> Vec<ThreadGroup> {
    let mut alike = BTreeMap::<_, Vec<&ThreadState>>::new();
    for thread in threads {
        let stem = thread.name.split(|c: char| c.is_ascii_digit()).next().unwrap_or_default();
        alike.entry((stem, &thread.state, &thread.function)).or_default().push(thread);
    }
    let mut groups = Vec::new();
    for ((stem, ..), threads) in alike {
        let mut example = threads[0].clone();
        if threads.iter().any(|thread| thread.name != example.name) {
            example.name = format!("{stem}…");
        }
        groups.push(ThreadGroup {
            count: threads.len() as u64,
            state: describe(&example),
            frames: vec![],
        });
    }
    groups.sort_by_key(|group| Reverse(group.count));
    groups
}

fn complete_text(processes: &[ProcessStacks]) -> String {
    let mut text = String::new();
    for process in processes {
        text += &process.printed;
        text.extend(process.threads.iter().map(|it| format!("\na thread {}", describe(it))));
        text += "\n\n";
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_threads_of_a_pool_are_one_group() {
        let names = ["python3", "Thread-9 (proce", "Thread-10 (proc"];
        let threads = names.map(|name| ThreadState {
            name: name.to_owned(),
            state: "sleeping".to_owned(),
            function: None,
        });
        let groups = kernel_states(threads.iter());
        let groups: Vec<_> =
            groups.iter().map(|group| (group.count, group.state.as_str())).collect();
        assert_eq!(
            groups,
            [(2, r#"named "Thread-…", sleeping"#), (1, r#"named "python3", sleeping"#)]
        );
    }
}
