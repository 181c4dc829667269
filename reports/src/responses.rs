//! The first unexpected response of each operation and status, which the `http` client records.

use danso_record::inert;
use danso_record::notes::{Recorded, UnexpectedResponse};
use danso_vocab::History;

/// A response that the test file does not provide for.
pub(crate) struct ShownResponse {
    /// The operation, the request and the status, as one inert line.
    pub(crate) heading: String,
    /// The beginning of the body. It is not inert yet.
    pub(crate) body: String,
}

/// Those of a run, in order.
pub(crate) fn unexpected(history: &History) -> Vec<ShownResponse> {
    let responses =
        UnexpectedResponse::intact(history).into_iter().filter_map(|(time, node, response)| {
            let UnexpectedResponse { operation, request, status, location, body } = response;
            let [f, request] = [operation, request].map(|text| inert::brief(text, 120));
            let mut heading = format!("{f} at {time}: {} answered {request} with {status}", node?);
            if let Some(to) = location {
                heading += &format!(", redirecting to {}", inert::brief(to, 120));
            }
            Some(ShownResponse { heading, body })
        });
    responses.collect()
}
