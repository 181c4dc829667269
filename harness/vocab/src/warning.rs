//! Warnings: problems of a run that do not decide its verdict, but that its user must know. They
//! are notes of the history, so every later report of the run has them too. What could hide a
//! violation is [`Unchecked`](crate::Unchecked) instead.

use crate::{History, Note};

/// The note of a warning; its value is the text.
const WARNING: &str = "warning";
/// The note of a failed teardown; its value is the error.
const TEARDOWN_FAILED: &str = "teardown-failed";

/// A warning: one sentence that says what is wrong, then what to do.
pub fn note(text: &str) -> Note {
    Note::new(WARNING, text)
}

/// The warning that the target's teardown has failed.
pub fn teardown_failed(error: &str) -> Note {
    Note::new(TEARDOWN_FAILED, error)
}

/// The text of this note, if it is a warning.
pub fn text(note: &Note) -> Option<String> {
    let text = match &*note.f {
        WARNING => note.value.str()?.to_owned(),
        TEARDOWN_FAILED => format!("teardown failed: {}", note.value.str()?),
        _ => return None,
    };
    Some(text.lines().map(str::trim).collect::<Vec<_>>().join(" "))
}

/// The warnings of a run, one line each. They may quote the system under test.
pub fn all(history: &History) -> Vec<String> {
    history.notes().filter_map(|(_, _, note)| text(note)).collect()
}
