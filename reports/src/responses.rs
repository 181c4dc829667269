//! The first unexpected response of each operation and status, which the `http` client records.

use danso_vocab::{History, Value};

use crate::{inert, notes};

const NOTE: &str = "unexpected-response";

/// A response that the test file does not provide for.
pub(crate) struct UnexpectedResponse<'h> {
    /// The operation, the request and the status, as one inert line.
    pub(crate) heading: String,
    /// The beginning of the body. It is not inert yet.
    pub(crate) body: &'h str,
}

/// Those of a run, in order.
pub(crate) fn unexpected(history: &History) -> Vec<UnexpectedResponse<'_>> {
    let notes = history.notes().filter(|(_, _, note)| note.f == NOTE);
    let responses = notes.filter_map(|(_, time, note)| {
        let field = |name| notes::text(note, name).map(|text| inert::brief(text, 120));
        let (f, request, node) = (field("operation")?, field("request")?, note.nodes.first()?);
        let status = note.value.get("status").and_then(Value::int)?;
        let mut heading = format!("{f} at {time}: {node} answered {request} with {status}");
        heading.extend(field("location").map(|to| format!(", redirecting to {to}")));
        Some(UnexpectedResponse { heading, body: notes::text(note, "body")? })
    });
    responses.collect()
}
