//! What the status of a response proves about the effect of its request.

use danso_vocab::Status;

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

/// An HTTP status (RFC 9110, RFC 6585). Other codes than these prove nothing: a gateway may give up
/// while the server continues, and a redirect may lead to the result or to a login.
pub fn http(code: i64) -> Status {
    match code {
        200..=299 => Status::Ok,
        400..=407 | 409..=417 | 421..=423 | 426 | 428 | 429 | 431 => Status::Fail,
        _ => Status::Info,
    }
}

/// Whether an HTTP status may come from a client or gateway that stopped waiting for the server.
/// They use 408, 504, and codes that IANA has not assigned, such as 460, 499 and 524.
pub fn is_http_timeout(code: i64) -> bool {
    matches!(code, 0 | 408 | 432..=450 | 452..=499 | 504 | 512..=599)
}

/// Whether a gRPC status says that the caller stopped waiting.
pub fn is_grpc_timeout(code: i64) -> bool {
    matches!(code, 1 | 4)
}

/// A gRPC status. `RESOURCE_EXHAUSTED` is not a refusal: it also reports a response that is too large.
pub fn grpc(code: i64) -> Status {
    match code {
        0 => Status::Ok,
        3 | 5..=7 | 9..=12 | 16 => Status::Fail,
        _ => Status::Info,
    }
}

/// The gRPC status with a name such as `NOT_FOUND`, `NotFound` or `StatusCode.NOT_FOUND`.
pub fn grpc_code(name: &str) -> Option<i64> {
    let name = name.rsplit('.').next()?.to_lowercase().replace(['_', ' '], "");
    let name = if name == "canceled" { "cancelled" } else { &name };
    (0..).zip(GRPC_NAMES).find_map(|(code, known)| (known == name).then_some(code))
}
