//! [`QuietPeriod`]: a period of the load without faults, in which operations failed beyond the deadline.

use danso_vocab::{History, Note, Time, Value};

use super::Recovery;
use crate::notes::DamagedNote;

/// The name of the note.
const NOTE: &str = "quiet-period";

/// A period without faults in which the system did not recover. The others have no note.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct QuietPeriod {
    /// From when all nodes were known to be ready.
    pub ready: Time,
    /// The fault before it, and the recorded operations that failed.
    pub recovery: Recovery,
}

impl QuietPeriod {
    /// Its note.
    pub fn note(&self) -> Note {
        let ready = Value::Int(self.ready.0.cast_signed());
        Note::new(
            NOTE,
            Value::from_entries([("ready", ready), ("failed", self.recovery.to_value())]),
        )
    }

    /// Those of a run, in order.
    ///
    /// # Errors
    /// If one of their notes is damaged.
    pub fn all(history: &History) -> Result<Vec<QuietPeriod>, DamagedNote> {
        let notes = history.notes().filter(|(_, _, note)| note.f == NOTE);
        let read = |(index, _, note): (u32, Time, &Note)| {
            let period = QuietPeriod::from_value(&note.value);
            period.ok_or_else(|| DamagedNote::new(index, "it lacks the counts of its period"))
        };
        notes.map(read).collect()
    }

    fn from_value(value: &Value) -> Option<QuietPeriod> {
        let ready = Time(value.get("ready")?.int()?.try_into().ok()?);
        Some(QuietPeriod { ready, recovery: Recovery::from_value(value.get("failed")?)? })
    }
}
