//! What the code of an error says about its operation, in every client.

use danso_vocab::error_code::ErrorCode;

/// The codes of errors that are refusals in every client. Details may follow a colon.
const REFUSALS: [ErrorCode; 3] =
    [ErrorCode::Declined, ErrorCode::Mismatch, ErrorCode::Insufficient];

/// Errors that do not depend on the call itself: another attempt may succeed.
const TRANSIENT_ERRORS: [&str; 9] = [
    "no-response",
    "connection-lost",
    "timeout",
    "overloaded",
    "no-leader",
    "not-leader",
    "not-serving",
    "stopping",
    "unavailable",
];

/// Whether the code of this error makes it a refusal.
pub fn is_refusal(error: &str) -> bool {
    REFUSALS.iter().any(|code| code.is_code_of(error))
}

/// Whether the client gave up waiting for an answer.
pub fn is_timeout(error: &str) -> bool {
    matches!(ErrorCode::word_of(error), "timeout" | "attempt-timeout")
}

/// Whether another attempt may succeed. A client may add why it has no connection.
pub fn is_transient(reason: &str) -> bool {
    TRANSIENT_ERRORS.contains(&reason) || ErrorCode::NoConnection.is_code_of(reason)
}
