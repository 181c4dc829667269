//! The known anomalies of objects other than registers, and their names.
//!
//! | objects | name | what happened |
//! | --- | --- | --- |
//! | containers | `duplicate-delivery` | an element that was added once was taken twice |
//! | | `stale-read` | an operation returned an element that was gone, or not next |
//! | | `non-empty` | an operation found nothing although there was an element all the time |
//! | | `lost-element` | others left in an order that is possible only without an element that never did |
//! | | `reordered` | elements left in an impossible order |
//! | sets that are read as a whole | `stale-read` | a read lacks an element, or shows one that was removed |
//! | counters | `stale-read` | a read lacks steps that had ended before it began |
//! | | `lost-update` | the same, and every read after all steps had ended lacks some, too |
//! | | `future-read` | a read includes more steps than had begun |
//! | | `thin-air` | no number of steps results in the value read |
//!
//! `numbers.rs` and `locks.rs` have those of the other objects.

use danso_vocab::{Op, Ret, Status, Value};

use super::super::object::{Class, Item, Object};
use super::pattern::Pattern;
use super::words::{answered, before, who, whose};
use super::{Whole, locks, numbers, sets};
use crate::models::counter::added;
use crate::models::words::{inserted, nothing};

type Find = fn(&Case<'_, '_>) -> Option<Pattern>;

/// The patterns of each model.
const TABLE: &[(&[&str], Find)] = &[
    (&["fifo-queue", "drained-queue", "stack", "priority-queue", "bag"], container),
    (&["lin-set"], set),
    (&["counter"], counter),
    (&["fetch-and-increment"], numbers::ticket),
    (&["unique-ids"], numbers::id),
    (&["append-log"], numbers::log),
    (&["mutex", "fenced-mutex", "owner-aware-mutex", "reentrant-mutex"], locks::lock),
    (&["rw-lock", "semaphore"], locks::lock),
];

/// The pattern that `x` completes among these operations, which are refuted; `minimal` if none of
/// them can be removed.
pub(super) fn find(
    whole: &Whole<'_, '_>,
    object: &Object<'_>,
    items: &[Item],
    x: &Item,
    minimal: bool,
) -> Option<Pattern> {
    let name = whole.model.name();
    let (_, pattern) = TABLE.iter().find(|(models, _)| models.contains(&name))?;
    pattern(&Case { whole, object, items, x, minimal })
}

/// The operations to explain.
pub(super) struct Case<'c, 'h> {
    pub(super) whole: &'c Whole<'c, 'h>,
    pub(super) object: &'c Object<'h>,
    pub(super) items: &'c [Item],
    pub(super) x: &'c Item,
    minimal: bool,
}

impl<'c, 'h> Case<'c, 'h> {
    /// All operations but *x*.
    pub(super) fn others(&self) -> impl Iterator<Item = &'c Item> {
        let x = self.x.row;
        self.items.iter().filter(move |item| item.row != x)
    }

    pub(super) fn class(&self, item: &Item) -> &'c Class<'h> {
        self.object.class(item)
    }

    pub(super) fn ret(&self, item: &Item) -> Option<&'c Value> {
        self.class(item).ret.as_ref()
    }

    pub(super) fn who(&self, item: &Item) -> String {
        who(self.object, item)
    }

    pub(super) fn whose(&self, item: &Item) -> String {
        whose(self.object, item)
    }

    /// *x* and its result.
    pub(super) fn did(&self) -> String {
        format!("{} {}", self.who(self.x), answered(self.object, self.x))
    }

    /// That `earlier` had ended before *x* began.
    pub(super) fn although(&self, earlier: &Item) -> String {
        let before = before(self.object, earlier, self.x);
        format!("{} although {} had finished {before} it began", self.did(), self.whose(earlier))
    }

    /// The anomaly that *x* and these operations show.
    pub(super) fn pattern<'i>(
        &self,
        name: &'static str,
        others: impl IntoIterator<Item = &'i Item>,
        because: String,
    ) -> Option<Pattern> {
        let others = others.into_iter().map(|item| item.row);
        let rows = std::iter::once(self.x.row).chain(others).collect();
        Some(Pattern::new(name, rows, Some(because)))
    }

    /// What the only operation did that can have added an element before *x* and `taken` ended.
    /// `None` if there are several: the history has more operations than those to explain.
    fn added_once(&self, element: &Value, taken: &Item) -> Option<&'static str> {
        let end = |item: &Item| self.object.op(item).res_rank();
        let end = end(self.x).max(end(taken));
        let (mut before, mut later) = (0, 0);
        for op in self.whole.ops().filter(|op| adds(*op, element)) {
            *if op.inv_rank() < end { &mut before } else { &mut later } += 1;
        }
        let did = if later == 0 { "added it" } else { "had added it by then" };
        (before == 1).then_some(did)
    }

    /// The anomaly that all operations show, with the general sentence.
    fn named(&self, name: &'static str) -> Option<Pattern> {
        Some(Pattern::new(name, vec![self.x.row], None))
    }

    /// The object before the first operation, as text.
    pub(super) fn initial(&self) -> String {
        self.whole.model.describe(&self.whole.model.init())
    }
}

/// Whether an operation may have added this element to a container: it neither failed nor was refused.
fn adds(op: Op<'_>, element: &Value) -> bool {
    *op.arg() == *element
        && op.status() != Status::Fail
        && inserted(op.ret().as_deref().map_or(Ret::Unknown, Ret::Saw))
}

fn container(case: &Case<'_, '_>) -> Option<Pattern> {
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
            && let Some(added) = case.added_once(element, taken)
        {
            let (one, other, put_by) = (case.who(x), case.whose(taken), case.whose(put));
            if !removes(x) {
                let did = case.did();
                let because = format!("{did} although {other} had taken {element} before it began");
                return case.pattern("stale-read", [taken, put], because);
            }
            let because =
                format!("{one} and {other} both took {element}, although only {put_by} {added}");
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
        case.class(item).arg.is_nil() && case.ret(item).is_some_and(nothing) && item.must()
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

fn set(case: &Case<'_, '_>) -> Option<Pattern> {
    let unknown = || case.named("stale-read").filter(|_| case.minimal && case.whole.chosen);
    sets::set(case).or_else(unknown)
}

fn counter(case: &Case<'_, '_>) -> Option<Pattern> {
    let (x, did) = (case.x, case.did());
    let value = i128::from(case.ret(x)?.int()?);
    let initial = i128::from(case.initial().parse::<i64>().ok()?);
    // The number of all steps, and their size if they have the same.
    let happened = |op: &Op<'_>| op.status() != Status::Fail;
    let step = |op: Op<'_>| added(op.f(), &op.arg()).map(i128::from);
    let steps = || case.whole.ops().filter(happened).filter_map(step);
    let first = steps().next().unwrap_or(1);
    let size = Some(first).filter(|size| *size != 0 && steps().all(|other| other == *size));
    if case.minimal {
        return size.and_then(|_| case.named("stale-read"));
    }
    // The least or greatest value that *x* can have seen, and the steps that prove it.
    let bound = |least: bool| {
        let by = |item: &Item| added(case.class(item).f, &case.class(item).arg).map(i128::from);
        let counts = |item: &&Item| match by(item) {
            Some(by) if (by > 0) == least => item.res < x.inv,
            Some(_) => item.inv < x.res,
            None => false,
        };
        let steps: Vec<&Item> = case.items.iter().rev().filter(counts).collect();
        (initial + steps.iter().filter_map(|item| by(item)).sum::<i128>(), steps)
    };
    let ((least, low), (most, high)) = (bound(true), bound(false));
    let is_low = value < least;
    let word = if is_low { "least" } else { "most" };
    let (bound, proof) = if is_low { (least, &low) } else { (most, &high) };
    let beyond =
        format!("{did} although the steps before it and beside it leave at {word} {bound}");
    let Some(size) = size else {
        return match (is_low, value > most) {
            (true, _) if is_lost(case, initial, is_low) => case.pattern("lost-update", low, beyond),
            (true, _) => case.pattern("stale-read", low, beyond),
            (false, true) => case.pattern("future-read", high, beyond),
            (false, false) => None,
        };
    };
    let goes_up = size > 0;
    if (value - initial) % size != 0 {
        let because = format!("{did} although it began at {initial} and all steps are {size}");
        return case.pattern("thin-air", if goes_up { high } else { low }, because);
    }
    if value != initial && (value > initial) != goes_up {
        let word = if goes_up { "up" } else { "down" };
        let because = format!("{did} although it began at {initial} and only goes {word}");
        return case.pattern("thin-air", [], because);
    }
    let name = match (is_low, value > most) {
        (false, false) => return None,
        // It lacks steps that had ended.
        _ if is_low == goes_up && is_lost(case, initial, is_low) => "lost-update",
        _ if is_low == goes_up => "stale-read",
        _ if (value - initial) / size > steps().count() as i128 => "thin-air",
        _ => "future-read",
    };
    case.pattern(name, proof.iter().copied(), beyond)
}

/// Whether every read that began after all acknowledged steps had ended lacks some of them.
fn is_lost(case: &Case<'_, '_>, initial: i128, is_low: bool) -> bool {
    let (mut end, mut sum) = (0, initial);
    for op in case.whole.ops().filter(|op| op.status() != Status::Fail) {
        let Some(by) = added(op.f(), &op.arg()) else { continue };
        if op.is_ok() {
            end = op.res_rank().max(end);
        }
        // Others may have taken effect if that does not explain it.
        if op.is_ok() || (by > 0) != is_low {
            sum += i128::from(by);
        }
    }
    let seen = |op: Op<'_>| op.ret().and_then(|ret| ret.int()).map(i128::from);
    let reads = case.whole.ops().filter(|op| op.f() == "read" && op.is_ok() && op.inv_rank() > end);
    let mut last = reads.filter_map(seen).peekable();
    last.peek().is_some() && last.all(|value| if is_low { value < sum } else { value > sum })
}
