//! What the status of a response proves about the effect of its request.

use super::attempt::Attempt;

/// The names of the gRPC status codes, from 0, without underscores.
const GRPC_NAMES: [&str; 17] = [
    "ok",
    "cancelled",
    "unknown",
    "invalidargument",
    "deadlineexceeded",
    "notfound",
    "alreadyexists",
    "permissiondenied",
    "resourceexhausted",
    "failedprecondition",
    "aborted",
    "outofrange",
    "unimplemented",
    "internal",
    "unavailable",
    "dataloss",
    "unauthenticated",
];

/// An HTTP status. 408 and 499 are timeouts. Of the redirects, only 303 reports a success.
pub(super) fn http(code: i64) -> Attempt {
    match code {
        200..=299 | 303 => Attempt::Done,
        408 | 499 => Attempt::Failed,
        400..=498 => Attempt::Refused,
        _ => Attempt::Failed,
    }
}

/// A gRPC status. `RESOURCE_EXHAUSTED` is not a refusal: it also reports a response that is too large.
pub(super) fn grpc(code: i64) -> Attempt {
    match code {
        0 => Attempt::Done,
        3 | 5..=7 | 9..=12 | 16 => Attempt::Refused,
        _ => Attempt::Failed,
    }
}

/// The gRPC status with a name such as `NOT_FOUND`, `NotFound` or `StatusCode.NOT_FOUND`.
pub(super) fn grpc_code(name: &str) -> Option<i64> {
    let name = name.rsplit('.').next()?.to_lowercase().replace(['_', ' '], "");
    let name = if name == "canceled" { "cancelled" } else { &name };
    (0..).zip(GRPC_NAMES).find_map(|(code, known)| (known == name).then_some(code))
}
