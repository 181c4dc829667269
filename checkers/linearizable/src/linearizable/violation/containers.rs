//! The known anomalies of queues, stacks, priority queues and bags.
//!
//! | name | what happened |
//! | --- | --- |
//! | `duplicate-delivery` | an element that was added once was taken twice |
//! | `stale-read` | an operation returned an element that was gone, or not next |
//! | `non-empty` | an operation found nothing although there was an element all the time |
//! | `lost-element` | others left in an order that is possible only without an element that never did |
//! | `reordered` | elements left in an impossible order |

use danso_vocab::{Op, Ret, Status, Value};

use super::super::object::Item;
use super::case::PatternCase;
use super::pattern::Pattern;
use crate::alphabet::container::{inserted, nothing};

/// Whether an operation may have added this element to a container: it neither failed nor was refused.
fn adds(op: Op<'_>, element: &Value) -> bool {
    *op.arg() == *element
        && op.status() != Status::Fail
        && inserted(op.ret().as_deref().map_or(Ret::Unknown, Ret::Saw))
}

/// What the only operation did that can have added an element before *x* and `taken` ended.
/// `None` if there are several: the history has more operations than those to explain.
fn added_once(case: &PatternCase<'_, '_>, element: &Value, taken: &Item) -> Option<&'static str> {
    let end = |item: &Item| case.object.op(item).res_rank();
    let end = end(case.x).max(end(taken));
    let (mut before, mut later) = (0, 0);
    for op in case.whole.ops().filter(|op| adds(*op, element)) {
        *if op.inv_rank() < end { &mut before } else { &mut later } += 1;
    }
    let did = if later == 0 { "added it" } else { "had added it by then" };
    (before == 1).then_some(did)
}

/// The pattern that *x* completes in a container.
pub(super) fn container(case: &PatternCase<'_, '_>) -> Option<Pattern> {
    let removes = |item: &Item| {
        let class = case.class(item);
        class.arg.is_nil() && !case.whole.model.is_read(class.f)
    };
    let x = case.x;
    let ret = case.ret(x).filter(|_| case.class(x).arg.is_nil());
    if let Some(element) = ret.filter(|ret| !nothing(ret)) {
        let mut puts = case.others().filter(|item| adds(case.object.op(item), element));
        let took = |item: &&Item| removes(item) && case.ret(item) == Some(element);
        let taken = case.others().find(took).filter(|taken| removes(x) || taken.res < x.inv);
        if let (Some(taken), Some(put), None) = (taken, puts.next(), puts.next())
            && let Some(added) = added_once(case, element, taken)
        {
            let (one, other, put_by) = (case.who(x), case.whose(taken), case.whose(put));
            if !removes(x) {
                let did = case.did();
                let because =
                    format!("{did} although {other} had taken element {element} before it began");
                return case.pattern("stale-read", [taken, put], because);
            }
            let because = format!(
                "{one} and {other} both took element {element}, although only {put_by} {added}"
            );
            return case.pattern("duplicate-delivery", [taken, put], because);
        }
    }
    // The models have no capacity, so a refusal is impossible whatever happens to other elements.
    let is_refused = |item: &Item| {
        let class = case.class(item);
        !class.arg.is_nil() && !inserted(class.ret())
    };
    if !case.minimal || case.items.iter().any(is_refused) {
        return None;
    }
    let left = |op: Op<'_>| {
        let removed = |other: Op<'_>| {
            let took = other.ret_id() == Some(op.arg_id()) && other.arg().is_nil();
            took && !case.whole.model.is_read(other.f())
        };
        !op.arg().is_nil() && !case.whole.ops().any(removed)
    };
    let peeks = case.items.iter().any(|item| case.whole.model.is_read(case.class(item).f));
    let finds_nothing = |item: &&Item| {
        case.class(item).arg.is_nil() && case.ret(item).is_some_and(nothing) && item.is_required()
    };
    let empty = case.items.iter().find(finds_nothing);
    let name = match empty {
        Some(empty) => return Some(Pattern::new("non-empty", vec![empty.row], None)),
        _ if peeks && case.whole.model.name() != "priority-queue" => "stale-read",
        _ if case.items.iter().any(|item| left(case.object.op(item))) => "lost-element",
        _ => "reordered",
    };
    case.named(name)
}
