//! The known anomalies of objects that number their operations, and of sources of ids.
//!
//! | objects | name | what happened |
//! | --- | --- | --- |
//! | sources of ids | `duplicate-id` | an id was returned twice |
//! | ticket counters | `lost-update` | a number was returned twice |
//! | logs | `divergent-offset` | operations disagree about the value at an offset |
//! | | `duplicate-delivery` | a value that was appended once is at two offsets |
//! | | `stale-read`, `future-read` | a read lacks an entry that was there, or has one that was not |
//! | both | `reordered` | a number is smaller than one of an operation that had ended before |
//! | | `skipped` | too few operations can have come before one with a number |
//! | | `thin-air` | the same, whatever the others did |

use std::cell::LazyCell;

use danso_checkers_common::brief::brief;
use danso_vocab::{Op, Status, Value};
use rustc_hash::{FxHashMap, FxHashSet};

use super::super::object::Item;
use super::case::PatternCase;
use super::pattern::Pattern;
use super::words::{answered, before};
use crate::alphabet::numbers::offset;

pub(super) fn id(case: &PatternCase<'_, '_>) -> Option<Pattern> {
    twice(case, "duplicate-id")
}

/// *x* returned the same as another operation.
fn twice(case: &PatternCase<'_, '_>, name: &'static str) -> Option<Pattern> {
    let ret = case.ret(case.x)?;
    let first = case.others().find(|item| case.ret(item) == Some(ret))?;
    let (x, first_by, ret) = (case.who(case.x), case.whose(first), brief(ret));
    case.pattern(name, [first], format!("{x} and {first_by} both returned {ret}"))
}

pub(super) fn ticket(case: &PatternCase<'_, '_>) -> Option<Pattern> {
    let number = |item: &Item| case.ret(item).and_then(Value::int);
    let mine = number(case.x)?;
    let greater = |item: &&Item| item.res < case.x.inv && number(item) > Some(mine);
    if let Some(other) = case.others().find(greater) {
        let because = format!("{} and had {}", case.although(other), answered(case.object, other));
        return case.pattern("reordered", [other], because);
    }
    let initial = case.initial().parse::<i64>().ok()?;
    twice(case, "lost-update").or_else(|| too_few(case, mine, initial))
}

/// Too few operations can have come before *x*, which has this number. `None` if there are enough, so
/// that something else keeps them from it.
fn too_few(case: &PatternCase<'_, '_>, mine: i64, initial: i64) -> Option<Pattern> {
    let needed = i128::from(mine) - i128::from(initial);
    let (x, reads) = (case.object.op(case.x), case.whole.model.is_read(case.class(case.x).f));
    let before = |op: &Op<'_>| {
        let number = op.ret().as_deref().and_then(offset);
        op.status() != Status::Fail
            && !case.whole.model.is_read(op.f())
            && op.id() != x.id()
            && op.inv_rank() < x.res_rank()
            && number.is_none_or(|number| number < mine)
    };
    // A read also needs the operation that it saw.
    let missing = needed + i128::from(reads) - case.whole.ops().filter(before).count() as i128;
    if !case.whole.chosen || needed >= 0 && missing <= 0 {
        return None;
    }
    let possible = (0..case.whole.rows.len() as i128).contains(&needed);
    let name = if possible { "skipped" } else { "thin-air" };
    let because = match needed {
        ..0 => format!("{} although the object began at {}", case.did(), case.initial()),
        _ => format!("{} although too few operations can have come before it", case.did()),
    };
    case.pattern(name, case.others(), because)
}

/// Logs: only operations that a procedure chose, since the others may append a value twice.
pub(super) fn log(case: &PatternCase<'_, '_>) -> Option<Pattern> {
    if !case.whole.chosen {
        return None;
    }
    let x = case.x;
    let entries: Vec<_> = case.items.iter().flat_map(|item| entries(case, item)).collect();
    let mine = entries.iter().filter(|entry| entry.item.row == x.row);
    let by_offset: FxHashMap<i64, &Entry<'_>> = mine.clone().map(|it| (it.at, it)).collect();
    let by_value: FxHashMap<&Value, &Entry<'_>> = mine.clone().map(|it| (it.value, it)).collect();
    let differs = |entry: &&Entry<'_>| {
        let same = by_offset.get(&entry.at);
        entry.item.row != x.row
            && same.is_some_and(|mine| mine.value != entry.value || mine.appends && entry.appends)
    };
    if let Some(other) = entries.iter().find(differs) {
        let (mine, at) = (by_offset[&other.at], other.at);
        let mut because = format!(
            "{} and {} disagree about offset {at}: the former has {} there, the latter {}",
            case.who(x),
            case.whose(other.item),
            brief(mine.value),
            brief(other.value)
        );
        if let Some(append) = lost(case, other, mine).or_else(|| lost(case, mine, other)) {
            let (value, id) = (brief(append.arg()), append.id());
            because += &format!(
                "; the acknowledged append of {value} ({id}) was lost: no later read shows it"
            );
        }
        return case.pattern("divergent-offset", [other.item], because);
    }
    let too_often = LazyCell::new(|| too_often(case, &entries));
    let moved = |entry: &&Entry<'_>| {
        by_value.get(entry.value).is_some_and(|it| it.at != entry.at)
            && too_often.contains(entry.value)
    };
    if let Some(Entry { at, item, value, .. }) = entries.iter().find(moved) {
        let (who, whose, there) = (case.who(x), case.whose(item), by_value[value].at);
        let because = format!(
            "{who} has value {} at offset {there}, {whose} has it at offset {at}, and it was appended less often",
            brief(value)
        );
        return case.pattern("duplicate-delivery", case.others(), because);
    }
    let reads = case.class(x).f == "read";
    let earlier = case.others().filter(|item| item.res < x.inv).max_by_key(|item| item.res);
    let later = case.others().filter(|item| case.class(item).f == "append" && item.inv > x.res);
    if let Some(pattern) = earlier.filter(|_| reads).and_then(|earlier| lacking(case, earlier)) {
        return Some(pattern);
    }
    if let Some(earlier) = earlier {
        let name = if reads { "stale-read" } else { "reordered" };
        let mut because = case.although(earlier);
        if let Some(last) = entries.iter().rfind(|entry| entry.item.row == earlier.row) {
            because += &format!(", with {} at offset {}", brief(last.value), last.at);
        } else if case.class(earlier).f == "read" {
            because += &format!(", and {}", answered(case.object, earlier));
        }
        let rest = case.others().filter(|item| item.row != earlier.row);
        return case.pattern(name, [earlier].into_iter().chain(rest), because);
    }
    if let Some(later) = later.min_by_key(|item| item.inv).filter(|_| reads) {
        let (did, whose) = (case.did(), case.whose(later));
        let because = format!(
            "{did} although it had finished {} {whose} began",
            before(case.object, x, later)
        );
        return case.pattern("future-read", case.others(), because);
    }
    too_few(case, *by_offset.keys().max()?, 0)
}

/// A read of the whole log that lacks an earlier append, which reported no offset.
fn lacking(case: &PatternCase<'_, '_>, append: &Item) -> Option<Pattern> {
    let (read, value) = (case.object.op(case.x), &case.class(append).arg);
    let is_silent = case.class(append).f == "append" && case.ret(append).and_then(offset).is_none();
    if !is_silent || !read.arg().is_nil() || shows(read, value) {
        return None;
    }
    let is_lost = !case.whole.ops().any(|op| op.res_rank() > read.inv_rank() && shows(op, value));
    let because = format!(
        "{} lacks {} although {} had finished {} it began{}",
        case.who(case.x),
        brief(value),
        case.whose(append),
        before(case.object, append, case.x),
        if is_lost { "; no later read has it" } else { "" }
    );
    case.pattern(if is_lost { "lost-write" } else { "stale-read" }, [append], because)
}

/// Whether an operation reads this value from a log.
fn shows(op: Op<'_>, value: &Value) -> bool {
    let has = |ret: &Value| ret == value || ret.list().is_some_and(|all| all.contains(value));
    op.f() == "read" && op.ret().is_some_and(|ret| has(&ret))
}

/// The acknowledged append of an entry, if another one has replaced it and no read shows it again.
fn lost<'h>(case: &PatternCase<'_, 'h>, entry: &Entry<'_>, by: &Entry<'_>) -> Option<Op<'h>> {
    let (old, new) = (case.object.op(entry.item), case.object.op(by.item));
    let later = || case.whole.ops().filter(|op| op.inv_rank() > old.res_rank());
    let is_replaced = old.res_rank() < new.inv_rank() || later().any(|op| shows(op, by.value));
    let is_gone = !later().any(|op| op.res_rank() >= new.inv_rank() && shows(op, entry.value));
    let is_its = |op: &Op<'_>| op.f() == "append" && op.is_ok() && *op.arg() == *entry.value;
    let append = match entry.appends {
        true => Some(old),
        false => case.whole.ops().filter(is_its).find(|op| op.inv_rank() < old.res_rank()),
    };
    append.filter(|_| is_replaced && is_gone && entry.value != by.value)
}

/// The values that are at more offsets than they were appended.
fn too_often<'c>(case: &PatternCase<'_, '_>, entries: &[Entry<'c>]) -> FxHashSet<&'c Value> {
    let mut values = FxHashMap::<&Value, (FxHashSet<i64>, usize)>::default();
    for entry in entries {
        values.entry(entry.value).or_default().0.insert(entry.at);
    }
    for op in case.whole.ops().filter(|op| op.f() == "append" && op.status() != Status::Fail) {
        if let Some((offsets, appends)) = values.get_mut(&*op.arg()) {
            offsets.extend(op.ret().as_deref().and_then(offset));
            *appends += 1;
        }
    }
    values
        .into_iter()
        .filter(|(_, (offsets, appends))| offsets.len() > *appends)
        .map(|it| it.0)
        .collect()
}

/// What an operation reports about an offset.
struct Entry<'c> {
    at: i64,
    value: &'c Value,
    item: &'c Item,
    appends: bool,
}

fn entries<'c>(case: &PatternCase<'c, '_>, item: &'c Item) -> Vec<Entry<'c>> {
    let class = case.class(item);
    let entry = |at, value, appends| Entry { at, value, item, appends };
    match (class.ret.as_ref(), class.arg.int()) {
        (Some(ret), _) if class.f == "append" => {
            offset(ret).map(|at| entry(at, &class.arg, true)).into_iter().collect()
        }
        (Some(ret), Some(at)) if !ret.is_nil() => vec![entry(at, ret, false)],
        (Some(Value::List(all)), None) => {
            (0..).zip(all).map(|(at, value)| entry(at, value, false)).collect()
        }
        _ => Vec::new(),
    }
}
