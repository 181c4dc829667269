//! The operations of counters, ticket counters and logs.

use danso_vocab::Value;

/// The number that `f(arg)` adds to a counter; `None` if it is not such an operation.
pub fn added(f: &str, arg: &Value) -> Option<i64> {
    let by = || if arg.is_nil() { Some(1) } else { arg.int() };
    match f {
        "add" => arg.int(),
        "inc" | "increment" => by(),
        "dec" | "decrement" => by()?.checked_neg(),
        _ => None,
    }
}

/// Whether this is the name of the operation of a ticket counter.
pub(crate) fn fetches(f: &str) -> bool {
    matches!(f, "fetch-and-increment" | "fai" | "inc" | "next" | "generate")
}

/// The offset in an append's result, if there is one.
pub fn offset(ret: &Value) -> Option<i64> {
    ret.int().or_else(|| ret.get("offset")?.int())
}
