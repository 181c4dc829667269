//! Sets of which an operation read all elements. Otherwise each element is a register.

use std::borrow::Cow;

use danso_checkers_common::index::Row;
use danso_vocab::{Evidence, Op, Status, Value};
use rustc_hash::{FxHashMap, FxHashSet};

use super::super::object::Item;
use super::MAX_CONFIRMED_OPS;
use super::case::PatternCase;
use super::pattern::Pattern;
use super::words::before;
use crate::alphabet::set::SetWord;

/// The number of earlier reads that are compared.
const MAX_COMPARED_READS: usize = 100;

/// The pattern that *x* completes on a set.
pub(super) fn set(case: &PatternCase<'_, '_>) -> Option<Pattern> {
    let unknown = || case.named("stale-read").filter(|_| case.minimal && case.whole.chosen);
    stale_read(case).or_else(unknown)
}

/// An element that a read lacks although it must have been in the set, or shows although it cannot
/// have been.
fn stale_read(case: &PatternCase<'_, '_>) -> Option<Pattern> {
    let shown = elements(case, case.x)?;
    let pattern = missing(case, &shown).or_else(|| remaining(case, &shown))?;
    with_origins(case, pattern)
}

/// The pattern with the operations that added what its reads show. Without them, these reads would be
/// impossible anyway. `None` if an element comes from elsewhere, which is another anomaly.
fn with_origins(case: &PatternCase<'_, '_>, mut pattern: Pattern) -> Option<Pattern> {
    let is_listed = |item: &&Item| pattern.rows.contains(&item.row);
    let listed = || case.items.iter().filter(is_listed);
    // When the first read that shows an element ended: it had been added before.
    let mut shown: FxHashMap<&Value, u64> = FxHashMap::default();
    for item in listed() {
        for element in elements(case, item).into_iter().flatten() {
            let end = shown.entry(element).or_insert(item.res);
            *end = item.res.min(*end);
        }
    }
    let mut origins: FxHashMap<&Value, &Item> = FxHashMap::default();
    for item in case.others() {
        let class = case.class(item);
        let adds = SetWord::parse(class.f) == Some(SetWord::Add) && !denied(class.ret.as_ref());
        if adds && shown.get(&class.arg).is_some_and(|end| item.inv < *end) {
            let origin = origins.entry(&class.arg).or_insert(item);
            if item.res < origin.res {
                *origin = item;
            }
        }
    }
    if origins.len() < shown.len() {
        return None;
    }
    // A read that lacks one of these elements, although it took effect after the operation that added
    // it had ended, would be an anomaly of its own.
    let contradicts = |read: &Item| {
        let Some(shown) = elements(case, read) else { return false };
        let added = shown.iter().filter_map(|element| Some(origins.get(element)?.inv));
        let begin = added.fold(read.inv, u64::max);
        origins.iter().any(|(element, add)| add.res < begin && !shown.contains(element))
    };
    if listed().any(contradicts) {
        return None;
    }
    if pattern.rows.len() + origins.len() > MAX_CONFIRMED_OPS {
        let others =
            format!("the operations that added the {} elements shown are not listed", shown.len());
        pattern.evidence.push(Evidence::Text(others));
        return Some(pattern);
    }
    let mut origins: Vec<Row> = origins.into_values().map(|item| item.row).collect();
    origins.retain(|row| !pattern.rows.contains(row));
    origins.sort_unstable();
    pattern.rows.extend(origins);
    Some(pattern)
}

/// Whether an operation found that there was nothing to change.
fn denied(ret: Option<&Value>) -> bool {
    ret.and_then(Value::bool) == Some(false)
}

/// The elements that a read returned.
fn elements<'c>(case: &PatternCase<'c, '_>, read: &Item) -> Option<FxHashSet<&'c Value>> {
    if SetWord::parse(case.class(read).f) != Some(SetWord::Read) {
        return None;
    }
    match case.ret(read)? {
        Value::List(all) => Some(all.iter().collect()),
        Value::Nil => Some(FxHashSet::default()),
        _ => None,
    }
}

/// The operations that may have done this before *x* ended.
fn happened<'c>(case: &PatternCase<'c, '_>, word: SetWord) -> impl Iterator<Item = Op<'c>> {
    let end = case.object.op(case.x).res_rank();
    case.whole.ops().filter(move |op| {
        SetWord::parse(op.f()) == Some(word)
            && op.status() != Status::Fail
            && op.inv_rank() < end
            && !denied(op.ret().as_deref())
    })
}

fn missing(case: &PatternCase<'_, '_>, shown: &FxHashSet<&Value>) -> Option<Pattern> {
    let x = case.x;
    let removed: FxHashSet<Cow<'_, Value>> =
        happened(case, SetWord::Remove).map(|op| op.arg()).collect();
    let lacks = |element: &Value| !shown.contains(element) && !removed.contains(element);
    let begin = case.object.op(x).inv_rank();
    let ended = |item: &&Item| {
        let op = case.object.op(item);
        op.is_ok() && op.res_rank() < begin
    };
    let word = |item: &Item| SetWord::parse(case.class(item).f);
    // One that found the element there needs another one that added it.
    let adds = |item: &&Item| {
        let class = case.class(item);
        word(item) == Some(SetWord::Add) && lacks(&class.arg) && !denied(class.ret.as_ref())
    };
    let who = case.who(x);
    if let Some(add) = case.others().filter(ended).find(adds) {
        let (element, whose) = (&case.class(add).arg, case.whose(add));
        let ended = |op: &Op<'_>| op.is_ok() && op.res_rank() < begin && lacks(&op.arg());
        let added = case.whole.ops().filter(|op| SetWord::parse(op.f()) == Some(SetWord::Add));
        let missing: FxHashSet<Cow<'_, Value>> = added.filter(ended).map(|op| op.arg()).collect();
        let more = match missing.len() - 1 {
            0 => String::new(),
            1 => "; the same is true of another element".to_owned(),
            more => format!("; the same is true of {more} other elements"),
        };
        let because = format!(
            "{who} lacks element {element} although {whose} had finished {} it began, and no operation removed {element}{more}",
            before(case.object, add, x)
        );
        return case.pattern("stale-read", [add], because);
    }
    let reads = case.others().filter(ended).filter(|item| word(item) == Some(SetWord::Read));
    let mut reads: Vec<&Item> = reads.collect();
    reads.sort_by_key(|read| std::cmp::Reverse(read.res));
    reads.into_iter().take(MAX_COMPARED_READS).find_map(|read| {
        let element = elements(case, read)?.into_iter().filter(|element| lacks(element)).min()?;
        let because = format!(
            "{who} lacks element {element} although {}, which shows it, had finished {} it began, and no operation removed {element}",
            case.whose(read),
            before(case.object, read, x)
        );
        case.pattern("stale-read", [read], because)
    })
}

fn remaining(case: &PatternCase<'_, '_>, shown: &FxHashSet<&Value>) -> Option<Pattern> {
    let x = case.x;
    let begin = case.object.op(x).inv_rank();
    let removes = |op: &Op<'_>| op.is_ok() && op.res_rank() < begin && shown.contains(&*op.arg());
    let remove = happened(case, SetWord::Remove).filter(removes).max_by_key(|op| op.inv_rank())?;
    let element = remove.arg();
    let mut adds = happened(case, SetWord::Add).filter(|op| op.arg() == element);
    if !adds.all(|add| add.is_ok() && add.res_rank() < remove.inv_rank()) {
        return None;
    }
    let remove = case.others().find(|item| item.row == Row::from(remove))?;
    let because = format!(
        "{} shows element {element} although {} had finished {} it began, and no operation added {element} in between",
        case.who(x),
        case.whose(remove),
        before(case.object, remove, x)
    );
    case.pattern("stale-read", [remove], because)
}
