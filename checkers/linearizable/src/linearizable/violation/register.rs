//! The known anomalies of a register, and their names.
//!
//! All are about an operation *x* that needs a value *v* (a read that returned it, a
//! compare-and-set that succeeded from it) which the register cannot have held then. The *writers*
//! of *v* are the operations that leave it and began before *x* completed; an operation whose
//! outcome is unknown but whose value was read counts as completed when that read did.
//!
//! | name | what happened |
//! | --- | --- |
//! | `thin-air` | no operation ever left *v*, and it is not the initial value; or those that did needed such a value |
//! | `aborted-read` | the first, but an operation that failed and began before *x* ended would have left it |
//! | `future-read` | every operation that left *v* began after *x* had ended |
//! | `stale-read` | all writers of *v* had ended before the write of another value began, and that had ended before *x* began |
//! | `lost-write` | a stale read, where no operation saw the other value from then on and later operations saw *v* as well |
//! | `resurrected-value` | a stale read, where the other value was seen before *x*, but later operations saw *v* and not the other value |
//! | `non-monotonic-read` | all writers of *v* had ended before an operation began that saw another value, and that had ended before *x* began |
//! | `lost-update` | *x* is a compare-and-set, and *v* had been replaced as in a stale or non-monotonic read; or two compare-and-sets succeeded from *v* although it was written only once |
//!
//! If no pattern matches, the search removes operations
//! ([`minimize`](danso_checkers_common::minimize)), and `stale-read`, `non-monotonic-read` and
//! `lost-update` are tried on the rest, ignoring writers of unknown outcome: the search has shown
//! that these cannot explain it either. If still no pattern matches, the anomaly is called
//! `non-linearizable`.
//!
//! An element of a set is a register, too: it is in the set or not. Its anomalies have other names.
//!
//! Every sentence is true of the whole history, not only of the operations that are listed.

mod origins;

use std::collections::BTreeMap;

use danso_checkers_common::index::Row;
use danso_vocab::{Evidence, Figure, Value};

use super::super::object::{Access, Item, Object, ValueIdx};
use super::super::search::reduce::with_evidence;
use super::super::unwritten::{Unwritten, Wording};
use super::cycle::{self, ValueWriter};
use super::pattern::Pattern;
use super::unwritten::unwritten;
use super::words::{self, answered, before, who, whose};
use super::{RecordedObject, last_right};

/// The pattern that the operation `stuck` completes, if any.
pub(super) fn find(
    whole: &RecordedObject<'_, '_>,
    object: &Object<'_>,
    stuck: &Item,
) -> Option<Pattern> {
    let items = with_evidence(object, &object.items);
    let case = RegisterCase::new(whole, object, &items, stuck, false)?;
    let found = case.out_of_nowhere(whole).or_else(|| case.replaced());
    if case.element.is_some() {
        return found;
    }
    found.or_else(|| case.taken_twice()).or_else(|| case.without_origin())
}

/// The pattern that `stuck` completes in `core`, which is known to be refuted and minimal.
pub(super) fn find_in(
    whole: &RecordedObject<'_, '_>,
    object: &Object<'_>,
    core: &[Item],
    stuck: &Item,
) -> Option<Pattern> {
    let items = with_evidence(object, core);
    let case = RegisterCase::new(whole, object, &items, stuck, true)?;
    case.replaced().or_else(|| Some(Pattern::new(case.name_in_set()?, vec![stuck.row], None)))
}

/// What is known about the operation and the value.
struct RegisterCase<'c, 'h> {
    object: &'c Object<'h>,
    /// The items looked at, with deadlines where there is evidence.
    items: &'c [Item],
    x: Item,
    value: ValueIdx,
    /// The element, if the register is an element of a set.
    element: Option<Value>,
    /// Whether the value is the initial one.
    initial: bool,
    /// All operations that leave the value.
    all: Vec<Item>,
    /// When all those had completed that can come before *x*.
    written: Option<u64>,
    /// Whether the items are known to be refuted, so that writers of unknown outcome cannot explain
    /// it.
    refuted: bool,
}

impl<'c, 'h> RegisterCase<'c, 'h> {
    fn new(
        whole: &RecordedObject<'_, '_>,
        object: &'c Object<'h>,
        items: &'c [Item],
        stuck: &Item,
        refuted: bool,
    ) -> Option<RegisterCase<'c, 'h>> {
        let value = object.access(stuck)?.needs()?;
        let x = *object.items.iter().find(|item| item.row == stuck.row)?;
        let leaves = |item: &&Item| object.leaves(item) == Some(value) && item.row != x.row;
        let all: Vec<Item> = items.iter().filter(leaves).copied().collect();
        let hopeless = |writer: &Item| refuted && !object.op(writer).is_ok();
        let writers = all.iter().filter(|item| item.inv < x.res && !hopeless(item));
        let written = writers.map(|item| item.res).max();
        let initial = object.initial == Some(value);
        let element = whole.is_set().then(|| object.class(&x).arg.clone());
        Some(RegisterCase { object, items, x, value, element, initial, all, written, refuted })
    }

    fn v(&self) -> &Value {
        self.object.value(self.value)
    }

    fn did(&self) -> String {
        format!("{} {}", who(self.object, &self.x), answered(self.object, &self.x))
    }

    fn pattern(&self, name: &'static str, others: &[Row], because: String) -> Pattern {
        let mut rows = vec![self.x.row];
        for row in others {
            if !rows.contains(row) {
                rows.push(*row);
            }
        }
        Pattern::new(name, rows, Some(because))
    }

    /// The name of an anomaly of a set's element.
    fn name_in_set(&self) -> Option<&'static str> {
        self.element.as_ref()?;
        Some(match self.object.access(&self.x) {
            Some(Access::Swaps { .. }) if self.initial => "double-add",
            Some(Access::Swaps { .. }) => "double-remove",
            // It is missing, and no operation removed it.
            _ if self.initial && self.all.is_empty() => "lost-element",
            _ => "stale-read",
        })
    }

    fn out_of_nowhere(&self, whole: &RecordedObject<'_, '_>) -> Option<Pattern> {
        let first = self.all.iter().min_by_key(|item| item.inv).copied();
        if self.initial || first.is_some_and(|first| first.inv < self.x.res) {
            return None;
        }
        let found = Unwritten { item: self.x, value: self.v().clone(), later: first };
        let wording = match self.element {
            Some(_) => Wording::for_model(whole.model.name()),
            None => Wording::REGISTER,
        };
        Some(unwritten(whole, self.object, &found, &wording))
    }

    /// Compare-and-sets that made the value only from each other's values, or from one that no
    /// operation wrote.
    fn without_origin(&self) -> Option<Pattern> {
        let (mut values, mut makers) = (vec![self.value], Vec::new());
        let mut next = 0;
        while let Some(&value) = values.get(next) {
            next += 1;
            if self.object.initial == Some(value) {
                return None;
            }
            for item in self.items {
                let access = self.object.access(item)?;
                if access.leaves() == Some(value) {
                    // An unconditional write needs no value.
                    let needed = access.needs()?;
                    makers.push(item.row);
                    if !values.contains(&needed) {
                        values.push(needed);
                    }
                }
            }
        }
        let (did, v) = (self.did(), self.v());
        let because = format!(
            "{did}, but every operation that left {v} needed it or a value that no operation wrote"
        );
        Some(self.pattern("thin-air", &makers, because))
    }

    /// Whether all writers of the value come before `other` in every order.
    fn all_before(&self, other: &Item) -> bool {
        // An operation that replaces the value by compare-and-set comes after its only possible
        // writer.
        let takes = matches!(self.object.access(other), Some(Access::Swaps { old: v, .. }) if v == self.value);
        let only = self.all.len() + usize::from(self.initial) == 1;
        takes && only || self.written.is_none_or(|end| end < other.inv)
    }

    /// Whether one operation had completed before another began. Evidence that it took effect by
    /// then is not enough: the sentences claim that it had completed.
    fn ended(&self, item: &Item, before: &Item) -> bool {
        let op = self.object.op(item);
        op.is_ok() && u64::from(op.res_rank()) * 2 < before.inv
    }

    /// The operation that shows that the value had been replaced before *x* began: the latest that
    /// replaced it, or else the latest that saw another value. Where only a search proves that the
    /// value did not return, the later of the two gives more information.
    fn replaced(&self) -> Option<Pattern> {
        let known = |item: &&Item| self.ended(item, &self.x) && self.all_before(item);
        let replaces = |item: &&Item| self.object.leaves(item).is_some_and(|v| v != self.value);
        let sees = |item: &&Item| self.object.needs(item).is_some_and(|v| v != self.value);
        let known = || self.items.iter().filter(known);
        let write = known().filter(replaces).max_by_key(|item| item.inv);
        let read = known().filter(sees).max_by_key(|item| item.inv);
        match (write, read) {
            (Some(m), Some(z)) if self.refuted && z.inv > m.inv => self.by_read(z),
            (Some(m), _) => {
                let pattern = self.by_write(m)?;
                if pattern.name != "stale-read" || self.refuted || self.element.is_some() {
                    return Some(pattern);
                }
                // The first write that replaced the value shows how stale the read is.
                let first = known().filter(replaces).min_by_key(|item| item.res)?;
                Some(self.gone_by(first, &[], "stale-read", self.missed(first)))
            }
            (None, read) => read.and_then(|z| self.by_read(z)),
        }
    }

    /// Why the register cannot have held the value of *x*.
    fn gone(&self) -> String {
        match (self.refuted, &self.element) {
            (false, Some(element)) => {
                let did = if self.initial { "removed" } else { "added" };
                format!("no operation {did} {element} in between")
            }
            (false, None) => format!("no operation wrote {} in between", self.v()),
            (true, _) => format!("no order of these {} operations explains both", self.items.len()),
        }
    }

    /// That *x* missed the write `m`.
    fn missed(&self, m: &Item) -> String {
        let (did, whose) = (self.did(), whose(self.object, m));
        let before = before(self.object, m, &self.x);
        format!("{did} although {whose} had finished {before} it began, and {}", self.gone())
    }

    fn by_write(&self, m: &Item) -> Option<Pattern> {
        let new = self.object.leaves(m).unwrap_or(self.value);
        let saw_new = |item: &&Item| {
            item.is_required() && item.res > m.inv && self.object.needs(item) == Some(new)
        };
        let saw = || self.items.iter().filter(saw_new);
        let seen = saw().find(|item| self.ended(item, &self.x));
        // Readers compare the sentence with the recorded times, which have no deadlines.
        let is_unseen =
            || saw().next().is_none() && !self.object.items.iter().any(|it| saw_new(&it));
        let (v, u) = (self.v(), self.object.value(new));
        let plain = self.missed(m);
        let after = || self.object.items.iter().filter(|it| it.is_required() && it.inv > m.res);
        let sees_old = |item: &&Item| self.object.needs(item) == Some(self.value);
        // If a third value is seen before and after the old one, that is stale, and the write need not be lost.
        let (mut first_seen, mut last_old) = (BTreeMap::new(), None::<&Item>);
        let is_overtaken = after().any(|it| {
            let Some(value) = self.object.needs(it) else { return false };
            if value == self.value {
                last_old = Some(it);
                return false;
            }
            let first = *first_seen.entry(value).or_insert(it.res);
            value != new && last_old.is_some_and(|old| first < old.inv && old.res < it.inv)
        });
        let other = after().filter(|it| !sees_old(it)).map(|it| it.res).max();
        let is_final = after().filter(|it| Some(it.inv) > other).count() > 1;
        let (name, because) = match (self.object.access(&self.x), self.again(new), seen) {
            _ if self.element.is_some() => (self.name_in_set()?, plain),
            (Some(Access::Swaps { .. }), ..) => ("lost-update", plain),
            _ if is_overtaken && !is_final => ("stale-read", plain),
            (_, None, _) if is_final && is_unseen() => {
                ("lost-write", format!("{plain}; none saw {u} any more"))
            }
            (_, Some(again), _) if is_unseen() => {
                ("lost-write", format!("{plain}; {again} {v} as well, and none saw {u} any more"))
            }
            (_, Some(again), Some(seen)) => {
                let id = self.object.op(seen).id();
                let because = format!("{plain}; {again} {v} as well, although {id} had seen {u}");
                ("resurrected-value", because)
            }
            _ => ("stale-read", plain),
        };
        Some(self.gone_by(m, &[], name, because))
    }

    fn by_read(&self, z: &Item) -> Option<Pattern> {
        let new = self.object.needs(z).unwrap_or(self.value);
        let (v, u) = (self.v(), self.object.value(new));
        let (did, whose) = (self.did(), whose(self.object, z));
        let before = before(self.object, z, &self.x);
        let seen = match self.element {
            Some(_) => answered(self.object, z),
            None => format!("seen {u}"),
        };
        let plain = format!(
            "{did} although {whose} had finished {before} it began and had {seen}, and {}",
            self.gone()
        );
        let (name, because) = match (self.object.access(&self.x), self.again(new)) {
            _ if self.element.is_some() => (self.name_in_set()?, plain),
            (Some(Access::Swaps { .. }), _) => ("lost-update", plain),
            (_, Some(again)) => ("resurrected-value", format!("{plain}; {again} {v} as well")),
            _ => ("non-monotonic-read", plain),
        };
        Some(self.gone_by(z, &self.origin(new, z), name, because))
    }

    /// How many operations after *x* saw its value, if some did and none saw `instead`. Only where
    /// all operations are examined: others may have seen more.
    fn again(&self, instead: ValueIdx) -> Option<String> {
        let again = self.later(self.value).len();
        let persists = !self.refuted && again > 0 && self.later(instead).is_empty();
        persists.then(|| match again {
            1 => "1 later operation saw".to_owned(),
            n => format!("{n} later operations saw"),
        })
    }

    /// The pattern in which `later` shows that the value was gone.
    fn gone_by(&self, later: &Item, more: &[Row], name: &'static str, because: String) -> Pattern {
        let origin = self.origin_before(later);
        let mut pattern = self.pattern(name, &[&[later.row], more, &origin].concat(), because);
        if self.element.is_none() {
            pattern.evidence.push(Evidence::Reasoning(self.where_from(&origin, later)));
        }
        pattern.label =
            match (&self.element, self.object.leaves(later).or(self.object.needs(later))) {
                (Some(element), _) if self.initial => Some(format!("misses {element}")),
                (Some(element), _) => Some(format!("{element} had been removed")),
                (None, new) => new.map(|new| {
                    let (old, last) = (self.v(), self.last_written(later, new));
                    format!(
                        "{}{} had replaced {old}",
                        self.object.value(new),
                        last.unwrap_or_default()
                    )
                }),
            };
        pattern.figure = self.cycle(later, &origin);
        pattern
    }

    /// ` and VALUE`, if the last right operation wrote that after `later` had ended with another.
    fn last_written(&self, later: &Item, new: ValueIdx) -> Option<String> {
        let last = last_right(self.object, self.object.op(&self.x))?;
        let Some(Access::Writes(value)) = self.object.access(last) else { return None };
        let is_newer = self.object.op(later).res_rank() < self.object.op(last).inv_rank();
        (is_newer && value != new).then(|| format!(" and {}", self.object.value(value)))
    }

    /// Two compare-and-sets from one value that was written once.
    fn taken_twice(&self) -> Option<Pattern> {
        let takes = |item: &&Item| matches!(self.object.access(item), Some(Access::Swaps { old: v, .. }) if v == self.value);
        if !takes(&&self.x) || self.all.len() + usize::from(self.initial) != 1 {
            return None;
        }
        let taken =
            |item: &&Item| takes(item) && item.row != self.x.row && self.object.op(item).is_ok();
        let other = self.items.iter().filter(taken).min_by_key(|item| item.res)?;
        // Of the two, the operation that responded later should not have succeeded.
        let (x, y) = if other.res > self.x.res { (other, &self.x) } else { (&self.x, other) };
        let (who, whose, v) = (who(self.object, x), whose(self.object, y), self.v());
        let once = match self.all.first() {
            Some(writer) => {
                let writer = words::whose(self.object, writer);
                format!("value {v} was written only once, by {writer}")
            }
            None => format!("{v} was the initial value and never written again"),
        };
        let because = format!("{who} and {whose} both succeeded although {once}");
        let mut rows = vec![x.row, y.row];
        rows.extend(self.all.first().map(|writer| writer.row));
        let figure = Some(cycle::taken(self.object, v, x, y, self.all.first()));
        let label = Some(format!("the second success from {v}"));
        Some(Pattern { figure, label, ..Pattern::new("lost-update", rows, Some(because)) })
    }

    /// The cycle: *x* comes after `later` in real time, and before it by its value. `None` where
    /// only a search proves that, since these operations alone do not show it.
    fn cycle(&self, later: &Item, origin: &[Row]) -> Option<Figure> {
        if self.refuted || self.element.is_some() {
            return None;
        }
        let only = self.all.len() + usize::from(self.initial) == 1;
        let touch = self.object.access(later);
        let taken = only && matches!(touch, Some(Access::Swaps { old: v, .. }) if v == self.value);
        let writer = self.items.iter().find(|item| Some(&item.row) == origin.first());
        let proof = |item| self.proof(item, later);
        let writer = writer.map(|item| ValueWriter { item, only, taken, proof: proof(item) });
        Some(cycle::gone(self.object, self.v(), &self.x, later, writer))
    }

    /// Why the value cannot have returned.
    fn where_from(&self, origin: &[Row], than: &Item) -> String {
        let (v, id) = (self.v(), self.object.op(than).id());
        match origin.first().map(|row| row.op(self.object.history).id()) {
            Some(writer) => format!("{writer} wrote {v}, and every order puts that before {id}"),
            None => format!("{v} was the initial value, and no operation had written it by then"),
        }
    }
}
