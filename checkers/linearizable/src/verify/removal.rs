//! [`RemovalRules`]: which operations of an object can only be left out together with others.
//!
//! A part of a history proves something about the whole only if every linearization of the whole,
//! restricted to the part, is a linearization of the part. Otherwise an omitted enqueue makes a
//! correct dequeue look like a phantom, and an omitted dequeue makes a correct queue look out of
//! order. What may go depends on what the model says about its operations:
//!
//! - **Failed operations, and reads with unknown results,** constrain nothing and may go.
//! - **Registers.** An operation *p* that leaves a value may go if every remaining operation that
//!   needs the value (or another than the value, if it missed) either completed before *p* began,
//!   or began after the completion of a remaining operation that itself began after *p* completed,
//!   and that certainly changed the value or needs another one. Proof: take a linearization of the
//!   whole and a remaining operation *x* in it. The last change before *x* remains too, or that
//!   operation would lie between them, where the value does not change. So *x* sees the same value
//!   without the omitted operations. On request one writer of each needed value stays, too, so that
//!   the anomaly does not become another one.
//! - **Containers.** All operations on an element go or none: without the element, the remaining
//!   operations take the others in the same order, and operations that found nothing still find
//!   nothing. Removals with unknown results may go if all remaining elements are known to have been
//!   taken: then no such removal took one of them.
//! - **Sets** are independent registers, some of which may be read at once: all changes of an
//!   element go or none. If any go, then also every operation that returned a list with the
//!   element: that operation must be one that is possible in the same way without the others.
//! - **Operations that read a value that no operation had written** are refuted on their own: no
//!   omitted operation could explain them.
//! - **Everything else** (counters, locks): observers may go, every change stays; but see
//!   [`RemovalRules::new`] for independent parts and for later events.

use danso_checkers_common::index::Row;
use danso_checkers_common::minimize::Removal;
use danso_checkers_common::numbering::Values;
use danso_vocab::{DataFlow, History, Model, Op, Parts, RegisterAccess, Status, Unit, Value};
use rustc_hash::{FxHashMap, FxHashSet};

use super::cover::{Cover, ValueIdx};
use super::{DecodedOp, is_register};
use crate::alphabet::container::nothing;

/// What an operation does, with values and elements as numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Effect {
    /// It constrains nothing.
    Nothing,
    /// It accesses a register.
    Accesses(RegisterAccess<ValueIdx>),
    Puts(ValueIdx),
    Takes(ValueIdx),
    Peeks(ValueIdx),
    /// It found nothing.
    Lacks,
    /// It changes nothing, but its result is not analysed.
    Sees,
    /// It may change the state in any way.
    Changes,
}

impl Effect {
    fn needs(self) -> Option<ValueIdx> {
        if let Effect::Accesses(access) = self { access.needs() } else { None }
    }

    fn leaves(self) -> Option<ValueIdx> {
        if let Effect::Accesses(access) = self { access.leaves() } else { None }
    }
}

/// An operation.
#[derive(Clone, Copy, Debug)]
struct RuleOp {
    row: Row,
    inv: u32,
    /// [`History::NEVER`] if it may never have taken effect.
    res: u32,
    effect: Effect,
}

impl RuleOp {
    fn is_required(&self) -> bool {
        self.res != History::NEVER
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ObjectKind {
    Register,
    Container,
    Other,
}

/// Which operations of an object must go or stay together, so that a refuted part refutes the
/// whole.
pub struct RemovalRules {
    acts: Vec<RuleOp>,
    kind: ObjectKind,
    /// The rank of the last event taken into account; [`History::NEVER`] for all events.
    upto: u32,
    /// The initial value of a register.
    initial: Option<ValueIdx>,
    /// Whether one writer of each needed value stays.
    sources: bool,
    /// Positions of operations that read a value that no operation had written.
    unwritten: Vec<usize>,
    /// Positions of operations that returned several elements, with these.
    lists: Vec<(usize, Vec<ValueIdx>)>,
}

impl Removal for RemovalRules {
    fn is_removable(&self, i: usize) -> bool {
        self.is_removable(i)
    }

    fn release(&self, kept: &mut [bool]) {
        self.release(kept);
    }
}

impl RemovalRules {
    /// The rules for these operations of one object, by invocation. Looks only at those independent
    /// parts of it that the operations in the rows `about` touch, and only at events up to the rank
    /// `upto`, since a linearization begins with a linearization of these. Operations that were
    /// open at that point may not have taken effect.
    pub(crate) fn new<'h, M: Model + ?Sized>(
        model: &M,
        ops: impl IntoIterator<Item = Op<'h>>,
        about: &[Row],
        upto: u32,
    ) -> RemovalRules {
        let ops = ops.into_iter().filter(|op| op.inv_rank() <= upto);
        let ops = of_parts(model, ops.map(|op| DecodedOp::new(model, op)).collect(), about);
        let mut ids = Values::default();
        let idle = |held: &DecodedOp<'_>| {
            let op = held.op;
            op.status() == Status::Fail || op.status() == Status::Info && model.is_read(op.f())
        };
        let counted = || ops.iter().filter(|held| !idle(held));
        let is_set =
            |held: &DecodedOp<'_>| element(model, held).is_some() || listed(model, held).is_some();
        let is_set = !is_register(model, counted()) && counted().all(is_set);
        let kind = if is_set {
            ObjectKind::Container
        } else if is_register(model, counted()) {
            ObjectKind::Register
        } else {
            let mut any = false;
            let reported = counted().all(|held| match unit(model, held, &mut ids) {
                Effect::Changes => !held.op.is_ok(),
                effect => {
                    any |= matches!(effect, Effect::Puts(_) | Effect::Takes(_));
                    true
                }
            });
            if any && reported { ObjectKind::Container } else { ObjectKind::Other }
        };
        let mut act = |held: &DecodedOp<'_>| {
            let effect = match (kind, held.access(model)) {
                _ if idle(held) => Effect::Nothing,
                (ObjectKind::Register, Some(access)) => {
                    Effect::Accesses(access.numbered(|value: &Value| number(&mut ids, value)))
                }
                (_, access) if is_set => {
                    match element(model, held).map(|part| number(&mut ids, part)) {
                        Some(element) if access.is_some_and(|it| it.leaves().is_some()) => {
                            Effect::Puts(element)
                        }
                        Some(element) => Effect::Peeks(element),
                        None => Effect::Lacks,
                    }
                }
                _ => unit(model, held, &mut ids),
            };
            let res = if held.end > upto { History::NEVER } else { held.end };
            RuleOp { row: Row::from(held.op), inv: held.inv, res, effect }
        };
        let acts: Vec<RuleOp> = ops.iter().map(&mut act).collect();
        let initial =
            ops.iter().zip(&acts).find_map(|(held, act)| initial(model, held, act.effect));
        let unwritten = match kind {
            ObjectKind::Register => Vec::new(),
            ObjectKind::Container | ObjectKind::Other => unwritten(model, &ops, &acts),
        };
        let mut lists = Vec::new();
        for (i, held) in ops.iter().enumerate().filter(|(_, held)| is_set && !idle(held)) {
            let list = listed(model, held).unwrap_or_default();
            lists.push((i, list.iter().map(|value| number(&mut ids, value)).collect()));
        }
        RemovalRules { acts, kind, upto, initial, sources: false, unwritten, lists }
    }

    /// These rules, and in addition that one writer of each needed value stays.
    pub(crate) fn with_sources(self) -> RemovalRules {
        RemovalRules { sources: true, ..self }
    }

    /// Whether every operation that may change the state has to stay.
    pub(crate) fn keep_all_changes(&self) -> bool {
        self.kind == ObjectKind::Other
    }

    /// The number of operations to choose from.
    pub fn len(&self) -> usize {
        self.acts.len()
    }

    /// Whether there are no operations to choose from.
    pub fn is_empty(&self) -> bool {
        self.acts.is_empty()
    }

    /// The rows of the operations that `kept` marks.
    pub fn rows(&self, kept: &[bool]) -> Vec<u32> {
        self.kept_rows(kept).into_iter().map(Row::raw).collect()
    }

    /// [`RemovalRules::rows`] as typed indices.
    pub(crate) fn kept_rows(&self, kept: &[bool]) -> Vec<Row> {
        let marked = self.acts.iter().zip(kept).filter(|(_, kept)| **kept);
        marked.map(|(act, _)| act.row).collect()
    }

    /// Marks the operations of these rows that are among those to choose from.
    pub fn marked(&self, raw: &[u32]) -> Vec<bool> {
        self.mark_rows(&raw.iter().copied().map(Row::from_raw).collect::<Vec<_>>())
    }

    /// [`RemovalRules::marked`] for typed indices.
    pub(crate) fn mark_rows(&self, rows: &[Row]) -> Vec<bool> {
        self.acts.iter().map(|act| rows.contains(&act.row)).collect()
    }

    /// The rank of the last event taken into account: operations that complete later stay open.
    pub fn upto(&self) -> u32 {
        self.upto
    }

    /// Whether a refutation of the kept operations refutes the whole, for the same reason.
    pub fn hold(&self, kept: &[bool]) -> bool {
        self.broken(kept).is_empty()
    }

    /// Marks every operation that has to stay with the kept ones.
    pub fn complete(&self, kept: &mut [bool]) {
        loop {
            let broken = self.broken(kept);
            if broken.is_empty() {
                return;
            }
            broken.iter().for_each(|(gone, _)| kept[*gone] = true);
        }
    }

    /// Unmarks every operation that cannot stay without the omitted ones.
    pub fn release(&self, kept: &mut [bool]) {
        loop {
            let broken = self.broken(kept);
            if broken.is_empty() {
                return;
            }
            broken.iter().for_each(|(_, by)| kept[*by] = false);
        }
    }

    /// Pairs of an omitted operation and a kept one that requires it.
    fn broken(&self, kept: &[bool]) -> Vec<(usize, usize)> {
        // Operations that constrain nothing, or began after the completion, only serve as
        // explanation.
        let beside = |x: &usize, i: usize| {
            i == *x
                || self.acts[i].effect == Effect::Nothing
                || self.acts[i].inv > self.acts[*x].res
        };
        let alone = |x: &&usize| (0..self.len()).all(|i| !kept[i] || beside(x, i));
        if self.unwritten.iter().filter(|x| kept[**x]).any(|x| alone(&x)) {
            return Vec::new();
        }
        match self.kind {
            ObjectKind::Register => self.unread(kept),
            ObjectKind::Container => self.torn(kept),
            ObjectKind::Other => {
                let gone = (0..self.len()).filter(|i| !kept[*i] && !self.is_removable(*i));
                let gone: Vec<usize> = gone.collect();
                let mut stays = (0..self.len()).filter(|i| kept[*i]);
                let (Some(&first), Some(by)) = (gone.first(), stays.next()) else {
                    return Vec::new();
                };
                let pairs = gone.iter().map(|gone| (*gone, by));
                pairs.chain(stays.map(|by| (first, by))).collect()
            }
        }
    }

    /// Whether the rules can ever allow that this operation is omitted.
    pub(crate) fn is_removable(&self, i: usize) -> bool {
        let effect = self.acts[i].effect;
        let sees = matches!(effect, Effect::Sees | Effect::Lacks | Effect::Peeks(_));
        self.kind != ObjectKind::Other || sees || effect == Effect::Nothing
    }

    /// On a register: an omitted operation whose value a kept one may have needed.
    fn unread(&self, kept: &[bool]) -> Vec<(usize, usize)> {
        let mut needing = FxHashMap::<ValueIdx, Vec<usize>>::default();
        let (mut missing, mut left) = (Vec::new(), FxHashSet::default());
        let mut certain = Vec::new();
        for (i, act) in self.acts.iter().enumerate().filter(|(i, _)| kept[*i]) {
            if let Some(value) = act.effect.needs() {
                needing.entry(value).or_default().push(i);
            }
            left.extend(act.effect.leaves());
            match act.effect {
                Effect::Accesses(RegisterAccess::Misses(value)) => missing.push((i, value)),
                Effect::Accesses(access) if act.is_required() => {
                    let reads = access.needs().filter(|_| access.leaves().is_none());
                    certain.push((act.inv, act.res, reads));
                }
                _ => {}
            }
        }
        let cover = Cover::new(certain);
        let mut broken = Vec::new();
        let mut writers = FxHashMap::<ValueIdx, Vec<usize>>::default();
        for (i, act) in self.acts.iter().enumerate() {
            let Some(value) = act.effect.leaves() else { continue };
            writers.entry(value).or_default().push(i);
            if kept[i] {
                continue;
            }
            let missed = missing.iter().filter(|(_, v)| *v != value).map(|(x, _)| *x);
            let needed = needing.get(&value).into_iter().flatten().copied();
            let may_see = |x: &usize| {
                let x = &self.acts[*x];
                x.res > act.inv && !cover.between(act.res, value, x.inv)
            };
            broken.extend(needed.chain(missed).filter(may_see).map(|x| (i, x)));
        }
        for (value, readers) in needing {
            if !self.sources || left.contains(&value) || self.initial == Some(value) {
                continue;
            }
            for x in readers {
                let before = |i: &&usize| self.acts[**i].inv < self.acts[x].res && **i != x;
                let of_value = writers.get(&value).into_iter().flatten();
                let last = of_value.clone().filter(before).max_by_key(|i| self.acts[**i].inv);
                let writer = last.or_else(|| of_value.filter(|i| **i != x).min());
                broken.extend(writer.map(|writer| (*writer, x)));
            }
        }
        broken
    }

    /// In a container: an element of which some operations stay and others do not.
    fn torn(&self, kept: &[bool]) -> Vec<(usize, usize)> {
        let mut staying = FxHashMap::<ValueIdx, Vec<usize>>::default();
        let (mut unsure, mut open, mut musts) =
            (Vec::new(), FxHashMap::<ValueIdx, i64>::default(), Vec::new());
        for (i, act) in self.acts.iter().enumerate().filter(|(i, _)| kept[*i]) {
            match act.effect {
                Effect::Puts(element) => *open.entry(element).or_default() += 1,
                Effect::Takes(element) if act.is_required() => {
                    *open.entry(element).or_default() -= 1
                }
                Effect::Sees => unsure.push(i),
                _ => {}
            }
            if let Effect::Puts(e) | Effect::Takes(e) | Effect::Peeks(e) = act.effect {
                staying.entry(e).or_default().push(i);
            }
            if act.is_required() {
                musts.push(i);
            }
        }
        for (i, elements) in self.lists.iter().filter(|(i, _)| kept[*i]) {
            elements.iter().for_each(|element| staying.entry(*element).or_default().push(*i));
        }
        let all_taken = open.values().all(|left| *left <= 0);
        let mut broken = Vec::new();
        for (i, act) in self.acts.iter().enumerate().filter(|(i, _)| !kept[*i]) {
            match act.effect {
                Effect::Puts(element) | Effect::Takes(element) => {
                    let same = staying.get(&element).into_iter().flatten();
                    broken.extend(same.chain(&unsure).map(|by| (i, *by)));
                }
                Effect::Changes if !all_taken => {
                    let later = musts.iter().filter(|by| self.acts[**by].res > act.inv);
                    broken.extend(later.map(|by| (i, *by)));
                }
                _ => {}
            }
        }
        broken
    }
}

fn number(ids: &mut Values, value: &Value) -> ValueIdx {
    ValueIdx::from_raw(ids.id(value))
}

/// The part of the object that an operation accesses, if it accesses one part, as a register.
fn element<'a, M: Model + ?Sized>(model: &M, held: &'a DecodedOp<'_>) -> Option<&'a Value> {
    held.access(model)?;
    match held.parts(model) {
        Parts::Of(parts) => <[&Value; 1]>::try_from(parts).ok().map(|[part]| part),
        Parts::All => None,
    }
}

/// The elements that an operation saw, if it returned a list of them.
fn listed<'a, M: Model + ?Sized>(model: &M, held: &'a DecodedOp<'_>) -> Option<&'a [Value]> {
    let ret = held.ret.as_deref()?;
    let list = if ret.is_nil() { &[] } else { ret.list()? };
    let flow = model.data_flow(held.op.f(), &held.arg, held.saw())?;
    (held.observes(model) && flow.reads.len() == list.len()).then_some(list)
}

/// The operation's effect on the elements of a container.
fn unit<M: Model + ?Sized>(model: &M, held: &DecodedOp<'_>, ids: &mut Values) -> Effect {
    let op = held.op;
    match model.unit(op.f(), &held.arg, held.saw()) {
        Unit::Of(element) if nothing(element) => Effect::Lacks,
        Unit::Of(element) if model.is_read(op.f()) => Effect::Peeks(number(ids, element)),
        Unit::Of(element) if *element == *held.arg => Effect::Puts(number(ids, element)),
        Unit::Of(element) => Effect::Takes(number(ids, element)),
        Unit::Observer if !op.is_ok() => Effect::Nothing,
        Unit::Observer if held.ret.as_deref().is_some_and(nothing) => Effect::Lacks,
        Unit::Observer => Effect::Sees,
        Unit::Fixed => Effect::Changes,
    }
}

/// The initial value of a register, if this operation reveals it.
fn initial<M: Model + ?Sized>(model: &M, held: &DecodedOp<'_>, effect: Effect) -> Option<ValueIdx> {
    let value = effect.needs()?;
    held.ret.as_deref()?;
    held.step(model, &model.init()).map(|_| value)
}

/// The positions of operations that read a value which no other operation had written.
fn unwritten<M: Model + ?Sized>(model: &M, ops: &[DecodedOp<'_>], acts: &[RuleOp]) -> Vec<usize> {
    let mut flows: Vec<DataFlow<'_>> = Vec::with_capacity(ops.len());
    for (held, act) in ops.iter().zip(acts) {
        flows.push(match model.data_flow(held.op.f(), &held.arg, held.saw()) {
            _ if act.effect == Effect::Nothing => DataFlow::default(),
            Some(flow) => flow,
            None => return Vec::new(),
        });
    }
    // The first two writers: an operation does not explain its own read.
    let mut writers: FxHashMap<&Value, Vec<usize>> = FxHashMap::default();
    for (i, flow) in flows.iter().enumerate() {
        for value in &flow.writes {
            let writers = writers.entry(&**value).or_default();
            if writers.len() < 2 {
                writers.push(i);
            }
        }
    }
    let written = |i: usize, value: &Value| {
        let writer = writers.get(value).and_then(|all| all.iter().find(|writer| **writer != i));
        writer.is_some_and(|writer| acts[*writer].inv <= acts[i].res)
    };
    let lacks = |i: &usize| flows[*i].reads.iter().any(|value| !written(*i, value));
    (0..acts.len()).filter(|i| acts[*i].is_required()).filter(lacks).collect()
}

/// Those of `ops` that touch the same independent parts as the operations `about`, or parts tied to
/// them; all of them if any operation touches the object as a whole.
fn of_parts<'h, M: Model + ?Sized>(
    model: &M,
    mut ops: Vec<DecodedOp<'h>>,
    about: &[Row],
) -> Vec<DecodedOp<'h>> {
    let mut parts_of = Vec::with_capacity(ops.len());
    for held in &ops {
        let Parts::Of(parts) = held.parts(model) else { return ops };
        parts_of.push(parts.into_iter().cloned().collect::<Vec<Value>>());
    }
    let asked = |held: &DecodedOp<'_>| about.contains(&(Row::from(held.op)));
    let named = ops.iter().zip(&parts_of).filter(|(held, _)| asked(held));
    let mut chosen: FxHashSet<&Value> = named.flat_map(|(_, parts)| parts).collect();
    loop {
        let before = chosen.len();
        for parts in &parts_of {
            if parts.iter().any(|part| chosen.contains(part)) {
                chosen.extend(parts);
            }
        }
        if chosen.len() == before {
            break;
        }
    }
    let mut stays = parts_of.iter().map(|parts| parts.iter().any(|part| chosen.contains(part)));
    ops.retain(|_| stays.next() == Some(true));
    ops
}
