//! [`UnsupportedCall`]: a call that failed only because its node uses danso's disk.

use std::time::Duration;

use danso_vocab::{History, NodeId, Note, Time, Value, warning};

use super::Cluster;

const NOTE: &str = "unsupported-call";

/// A call that failed only because its node uses danso's disk.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct UnsupportedCall {
    /// The node that made it.
    pub node: NodeId,
    /// Its name, with the argument that the disk lacks.
    pub call: String,
    /// When the node first made it.
    pub first: Time,
}

impl UnsupportedCall {
    /// Those of a run.
    pub fn all(history: &History) -> Vec<UnsupportedCall> {
        let read = |note: &Note| {
            let nanos = note.value.get("at")?.int()?.try_into().ok()?;
            let (node, call) = (*note.nodes.first()?, note.value.get("call")?.str()?.to_owned());
            Some(UnsupportedCall { node, call, first: Duration::from_nanos(nanos).into() })
        };
        history
            .notes()
            .filter(|(.., note)| note.f == NOTE)
            .filter_map(|(.., it)| read(it))
            .collect()
    }
}

impl Cluster {
    /// A note and a warning for each such call so far. `now` reads the clock of the history.
    pub(crate) fn unsupported_calls(&self, now: impl Fn() -> Time) -> Vec<Note> {
        let mut notes = Vec::new();
        for node in self.nodes() {
            let Some(disk) = self.disks.get(node) else { continue };
            // Before the request, so that no call seems later than the exit that it caused.
            let (name, now) = (self.roles.label(node), now().since_start());
            let calls = disk.unsupported_calls().unwrap_or_else(|error| {
                notes.push(warning::note(&format!("the disk of {name} does not answer: {error}")));
                Vec::new()
            });
            for (call, ago) in calls {
                notes.push(warning::note(&format!(
                    "{name} called {call}, which danso's disk lacks; if it has no fallback, use \
                     disk = \"loop\" for power failures, and no other disk faults"
                )));
                let at = i64::try_from(now.saturating_sub(ago).as_nanos()).unwrap_or(i64::MAX);
                let value = Value::from_entries([("call", call.into()), ("at", at.into())]);
                notes.push(Note::new(NOTE, value).nodes([node]));
            }
        }
        notes
    }
}
