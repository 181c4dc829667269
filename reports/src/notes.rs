//! Reads the notes that a run records about checks, logs and assertions.

use danso_vocab::{History, Note, Value};

pub(crate) const ASSERTIONS_READ: &str = "assertions-read";

/// The messages of the `sometimes` and `reachable` assertions that never held.
pub(crate) fn never_held(history: &History) -> Vec<&str> {
    named(history, ASSERTIONS_READ).flat_map(|note| texts(note, "never_held")).collect()
}

pub(crate) fn named<'h>(
    history: &'h History,
    name: &'static str,
) -> impl Iterator<Item = &'h Note> {
    history.notes().map(|(_, _, note)| note).filter(move |note| note.f == name)
}

pub(crate) fn text<'n>(note: &'n Note, field: &str) -> Option<&'n str> {
    note.value.get(field)?.str()
}

pub(crate) fn texts<'n>(note: &'n Note, field: &str) -> Vec<&'n str> {
    let list = note.value.get(field).and_then(Value::list).unwrap_or_default();
    list.iter().filter_map(Value::str).collect()
}
