//! [`UnsupportedCall`]: a call that failed only because its node uses danso's disk.

use std::time::Duration;

use danso_vocab::{History, NodeId, Note, Time, Value};

const NOTE: &str = "unsupported-call";

/// A call that failed only because its node uses danso's disk.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnsupportedCall {
    /// The node that made it.
    pub node: NodeId,
    /// Its name, with the argument that the disk lacks.
    pub call: String,
    /// When the node first made it.
    pub first: Time,
}

impl UnsupportedCall {
    /// Its note.
    pub fn note(self) -> Note {
        let at = i64::try_from(self.first.0).unwrap_or(i64::MAX);
        Note::new(NOTE, Value::from_entries([("call", self.call.into()), ("at", at.into())]))
            .nodes([self.node])
    }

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
