//! [`ClockChange`]: how a fault has changed wall clocks, so that a checker can interpret their readings.

use crate::{Note, Value};

/// The bounds of one change. Those of changes that overlap on a node add up. All are in nanoseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ClockChange {
    /// The clocks were unchanged before this true time since 1970.
    pub from: i64,
    /// And after this one.
    pub until: i64,
    /// The least by which they were ahead in between, unless they showed the true time.
    pub least: i64,
    /// The most.
    pub most: i64,
}

impl ClockChange {
    /// The name of its notes. Each is recorded when its change has ended, and has the nodes.
    pub const NOTE: &str = "clock-change";

    /// Its note, without nodes.
    pub fn note(self) -> Note {
        let ClockChange { from, until, least, most } = self;
        let fields = [("from", from), ("until", until), ("least", least), ("most", most)];
        Note::new(Self::NOTE, Value::from_entries(fields.map(|(name, ns)| (name, ns.into()))))
    }

    /// `None` for another note, or a damaged one.
    pub fn from_note(note: &Note) -> Option<ClockChange> {
        if note.f != Self::NOTE {
            return None;
        }
        let field = |name: &str| note.value.get(name)?.int();
        let (from, until) = (field("from")?, field("until")?);
        Some(ClockChange { from, until, least: field("least")?, most: field("most")? })
    }
}
