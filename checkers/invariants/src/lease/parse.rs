//! The arguments and results of operations on leases.

use std::time::Duration;

use danso_checkers_common::known::Fit;
use danso_vocab::{Op, Value};

/// Whether the result of a renewal means that the lease exists; `None` if it has another form.
pub fn is_renewed(result: &Value) -> Option<bool> {
    result.bool().or(result.int().map(|ttl| ttl > 0))
}

/// The TTL in the argument of a grant: `ttl-ms`, or else `ttl` in seconds.
pub(super) fn ttl(arg: &Value) -> Option<Duration> {
    let number = |value: &Value| u64::try_from(value.int()?).ok();
    match arg.get("ttl-ms") {
        Some(ms) => number(ms).map(Duration::from_millis),
        None => number(arg.get("ttl")?).map(Duration::from_secs),
    }
}

/// How an operation fits the checker.
pub(super) fn fit(op: Op<'_>) -> Fit {
    let (arg, ret) = (op.arg(), op.ret());
    let has = |name: &str| arg.get(name).is_some_and(|value| !value.is_nil());
    let (fits, expected) = match op.f() {
        "grant" => (
            ttl(&arg).is_some() && ret.is_none_or(|id| !id.is_nil()),
            "expected {ttl-ms}, and the id of the lease as the result",
        ),
        "attach" => (has("lease") && has("value"), "expected {lease, value}"),
        "renew" => (
            has("lease") && ret.is_none_or(|ret| is_renewed(&ret).is_some()),
            "expected {lease}, and as the result true or the TTL, or false or 0 if the lease does \
             not exist",
        ),
        "revoke" => (has("lease"), "expected {lease}"),
        "read" => return Fit::Known,
        _ => return Fit::Unknown,
    };
    if fits { Fit::Known } else { Fit::Malformed(expected) }
}
