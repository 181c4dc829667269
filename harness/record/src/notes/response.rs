//! [`UnexpectedResponse`]: a response that the test file does not provide for.

use serde::{Deserialize, Serialize};

use super::recorded::Recorded;

/// The first unexpected response of an operation with one status. The `http` client records it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UnexpectedResponse {
    /// The name of the operation.
    pub operation: String,
    /// The method and the path of the request.
    pub request: String,
    /// The status of the response.
    pub status: u16,
    /// Where it redirects to.
    pub location: Option<String>,
    /// The beginning of its body.
    pub body: String,
}

impl Recorded for UnexpectedResponse {
    const NOTE: &str = "unexpected-response";
}
