//! Descriptions of operations.

use danso_checkers_common::brief::brief;
use danso_vocab::time::human;

use super::super::object::{Access, Item, Object};

/// An operation as text: `p4's read of k3 (#812)`.
pub(super) fn who(object: &Object<'_>, item: &Item) -> String {
    describe(object, item, true)
}

/// An operation as text without its key, where the text already names it.
pub(super) fn whose(object: &Object<'_>, item: &Item) -> String {
    describe(object, item, false)
}

fn describe(object: &Object<'_>, item: &Item, keyed: bool) -> String {
    let op = object.op(item);
    let (process, f, id) = (op.process(), op.f(), op.id());
    let of = |word: &str| match object.key.as_ref().filter(|_| keyed) {
        // A bare number could be taken for a value.
        Some(key) if key.int().is_some() => format!(" {word} key {key}"),
        Some(key) => format!(" {word} {key}"),
        None => String::new(),
    };
    match object.access(item) {
        Some(Access::Writes(_)) if op.arg().is_nil() && f != "write" => {
            format!("{process}'s {f}{} ({id})", of("of"))
        }
        Some(Access::Writes(value)) if *object.value(value) == *op.arg() => {
            format!("{process}'s {f} of {}{} ({id})", op.arg(), of("to"))
        }
        Some(Access::Swaps { old, new }) if op.arg().pair().is_some() => {
            let (old, new) = (object.value(old), object.value(new));
            format!("{process}'s {f}{} from {old} to {new} ({id})", of("of"))
        }
        _ if op.arg().is_nil() => format!("{process}'s {f}{} ({id})", of("of")),
        _ => format!("{process}'s {f} {}{} ({id})", brief(op.arg()), of("on")),
    }
}

/// The result of an operation as text: `returned 2`, `succeeded`.
pub(super) fn answered(object: &Object<'_>, item: &Item) -> String {
    match (object.access(item), object.op(item).ret()) {
        (Some(Access::Misses(_)), _) => "was refused".to_owned(),
        (Some(Access::Reads(_)), Some(ret)) if ret.bool().is_some() => format!("returned {ret}"),
        (Some(Access::Reads(value)), _) => format!("returned {}", *object.value(value)),
        (Some(_), _) | (None, None) => "succeeded".to_owned(),
        (None, Some(ret)) => format!("returned {}", brief(ret)),
    }
}

/// How long the first operation had completed before the second began: `1.204 s before`.
pub(super) fn before(object: &Object<'_>, first: &Item, second: &Item) -> String {
    let (first, second) = (object.op(first), object.op(second));
    let gap = first.res_time().map(|end| second.inv_time() - end);
    match gap.filter(|gap| !gap.is_zero()) {
        Some(gap) => format!("{} before", human(gap)),
        None => "before".to_owned(),
    }
}
