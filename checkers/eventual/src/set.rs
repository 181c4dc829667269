//! Sets: a replica ends with the elements that were added and not removed.

use std::borrow::Cow;
use std::collections::BTreeMap;

use danso_checkers_common::limits::CheckError;
use danso_checkers_common::marks;
use danso_checkers_common::numbering::stored;
use danso_checkers_common::objects::{retyped, type_mismatch};
use danso_linearizable::models::lin_set::{LinSet, SetWord};
use danso_vocab::words::counted_as;
use danso_vocab::{Evidence, Op, OpId, Status, Value};
use index_vec::{IndexVec, index_vec};
use rustc_hash::{FxHashMap, FxHashSet};

use super::elements::{ElementIdx, Elements};
use super::final_reads::FinalReads;
use super::key::{KeyHistory, Read, UpdateIdx, may_have_happened};
use super::observed;
use super::report::{Findings, describe_read, describe_update, of_key};

/// The evidence for one element, given its updates.
#[derive(Clone, Copy)]
struct ElementState {
    /// The first invocation among the additions that may have happened; a failed addition if there
    /// is none.
    first: Option<UpdateIdx>,
    may_have_happened: bool,
    /// An acknowledged addition that no removal can have taken away.
    kept: Option<UpdateIdx>,
    /// All its additions were certainly removed.
    removed: bool,
}

/// Judges a key of a set.
///
/// # Errors
/// If an element is read in another form than it was added.
pub(super) fn judge(
    key: &KeyHistory<'_>,
    finals: &FinalReads<'_, '_>,
    elements: &mut Elements,
    report: &mut Findings,
) -> Result<(), CheckError> {
    for id in &key.doubled {
        report.anomaly("duplicate-element", key, || {
            (vec![*id], format!("the read {id}{} lists an element twice", of_key(key)), Vec::new())
        });
    }
    let mut updates = Updates::new(key, elements);
    updates.observe(key, finals, elements);
    let states = updates.states(key, elements.len());
    unexplained(key, &states, elements, report)?;
    let mut reported = FxHashSet::default();
    for (replica, read) in finals {
        if !reported.insert(read.state) {
            continue;
        }
        let members = elements.members(read.state);
        let name = || format!("{replica} ended");
        for (element, state) in states.iter_enumerated() {
            let has =
                |read: &Read<'_>| elements.members(read.state).binary_search(&element).is_ok();
            let is_in = members.binary_search(&element).is_ok();
            let is_due = |op: Op<'_>| !op.is_ok() || op.res_rank() < read.op.inv_rank();
            if let Some(kept) = state.kept.filter(|at| !is_in && is_due(key.updates[*at])) {
                let add = key.updates[kept];
                report.may_be_late(1);
                report.anomaly("lost-element", key, || {
                    let because = format!(
                        "{} without {}{} ({}), but {} was acknowledged and no removal can have \
                         observed it",
                        name(),
                        add.arg(),
                        of_key(key),
                        read.op.id(),
                        describe_update(add)
                    );
                    let [shown, missing] =
                        ["has", "lacks"].map(|verb| format!("{verb} {}", add.arg()));
                    (
                        vec![read.op.id(), add.id()],
                        because,
                        key.marks(add, read.op, &has, [&shown, &missing]),
                    )
                });
            }
            if state.removed && is_in && updates.history_of(key, element).into_iter().all(is_due) {
                report.may_be_late(1);
                report.anomaly("resurrected-element", key, || {
                    let value = elements.value(element);
                    let history = updates.history_of(key, element);
                    let took =
                        |op: &&Op<'_>| removes(**op) && op.is_ok() && tags(**op) != Some(&[]);
                    let because = format!(
                        "{} with {value}{} ({}), but acknowledged removals had observed its {}; \
                         the last removal is {}",
                        name(),
                        of_key(key),
                        read.op.id(),
                        counted_as(
                            history.iter().filter(|op| !removes(**op)).count(),
                            "addition",
                            "additions"
                        ),
                        history
                            .iter()
                            .rev()
                            .find(took)
                            .copied()
                            .map(describe_update)
                            .unwrap_or_default(),
                    );
                    // If there are many updates, the last ones are enough to show what happened.
                    let last = history.iter().rev().take(12).rev().map(|op| op.id());
                    let seen = history.iter().rev().find_map(|op| updates.observed.get(&op.row()));
                    let reasoning = seen.map(|op| {
                        format!(
                            "{} showed it before a removal at the same node began",
                            describe_read(*op, key)
                        )
                    });
                    let ops = [read.op.id()].into_iter().chain(last).chain(seen.map(|op| op.id()));
                    let labels =
                        [format!("lacks {value}"), format!("has {value}, which was removed")];
                    let marks = history.iter().rev().filter(took).take(1).flat_map(|removal| {
                        key.marks(*removal, read.op, &|read| !has(read), [&labels[0], &labels[1]])
                    });
                    let has_tags = history.iter().any(|op| removes(*op) && tags(*op).is_some());
                    let legend = has_tags.then(|| {
                        "an addition returns its tag, and a removal the tags that it removed"
                            .to_owned()
                    });
                    (
                        ops.collect(),
                        because,
                        [reasoning.map(Evidence::Reasoning), legend.map(Evidence::Text)]
                            .into_iter()
                            .flatten()
                            .chain(marks)
                            .collect(),
                    )
                });
            }
        }
    }
    Ok(())
}

/// Reports reads that show elements whose every add began later or failed.
fn unexplained(
    key: &KeyHistory<'_>,
    states: &IndexVec<ElementIdx, ElementState>,
    elements: &Elements,
    report: &mut Findings,
) -> Result<(), CheckError> {
    // Of the reads with this state, the one that ended first has the fewest possible explanations.
    let mut earliest: Vec<Option<Op<'_>>> = vec![None; elements.sets()];
    for read in &key.reads {
        if let Some(slot) = earliest.get_mut(read.state as usize)
            && slot.is_none_or(|op| read.op.res_rank() < op.res_rank())
        {
            *slot = Some(read.op);
        }
    }
    let mut reported: IndexVec<ElementIdx, _> = index_vec![false; states.len()];
    for (set, read) in earliest.into_iter().enumerate() {
        let Some(read) = read else { continue };
        for element in elements.members(set as i64) {
            let state = states[*element];
            let add = state.first.map(|add| key.updates[add]);
            let late = add.is_some_and(|add| add.inv_rank() > read.res_rank());
            if (state.may_have_happened && !late)
                || std::mem::replace(&mut reported[*element], true)
            {
                continue;
            }
            if add.is_none() {
                let value = elements.value(*element);
                let added = |retyped: &Value| {
                    let state = elements.find(retyped).and_then(|retyped| states.get(retyped));
                    state.is_some_and(|state| state.first.is_some())
                };
                if let Some(retyped) = retyped(&value).filter(added) {
                    return Err(CheckError::Input(type_mismatch(read, &value, &retyped)));
                }
            }
            let aborted = add.is_some() && !state.may_have_happened;
            let name = if aborted { "aborted-read" } else { "invented-value" };
            report.anomaly(name, key, || {
                let why = match add {
                    None => "no operation adds it".to_owned(),
                    Some(add) if aborted => {
                        format!("every add of it failed ({})", describe_update(add))
                    }
                    Some(add) => {
                        format!(
                            "{}, the first add of it that did not fail, began later",
                            describe_update(add)
                        )
                    }
                };
                let ops: Vec<OpId> = [read].into_iter().chain(add).map(Op::id).collect();
                let (reader, value) = (describe_read(read, key), elements.value(*element));
                let mark =
                    marks::wrong(read, format_args!("has {value}, which had not been added"));
                (ops, format!("{reader} shows {value}, but {why}"), vec![mark])
            });
        }
    }
    Ok(())
}

/// The updates of a set, by element.
struct Updates<'h> {
    /// Pairs of an element and an index into the key's updates.
    by_element: Vec<(ElementIdx, UpdateIdx)>,
    /// Tags that acknowledged removals took away.
    taken: FxHashSet<(ElementIdx, &'h Value)>,
    /// The rows of the additions that were read and then removed, each with that read.
    observed: BTreeMap<usize, Op<'h>>,
}

impl<'h> Updates<'h> {
    fn new(key: &KeyHistory<'h>, elements: &mut Elements) -> Updates<'h> {
        let mut by_element: Vec<(ElementIdx, UpdateIdx)> = Vec::with_capacity(key.updates.len());
        let mut taken = FxHashSet::default();
        for (place, op) in key.updates.iter_enumerated() {
            let element = elements.id(&op.arg());
            by_element.push((element, place));
            let tags = tags(*op).filter(|_| removes(*op)).unwrap_or_default();
            taken.extend(tags.iter().map(|tag| (element, tag)));
        }
        by_element.sort_unstable();
        Updates { by_element, taken, observed: BTreeMap::new() }
    }

    /// Finds what reads prove about the removals of the elements that a replica ends with.
    fn observe(&mut self, key: &KeyHistory<'h>, finals: &FinalReads<'_, '_>, elements: &Elements) {
        let left: FxHashSet<_> =
            finals.iter().flat_map(|(_, read)| elements.members(read.state)).collect();
        for element in left {
            let (mut removals, adds): (Vec<_>, Vec<_>) =
                self.history_of(key, *element).into_iter().partition(|op| removes(*op));
            removals.retain(|op| op.is_ok() && tags(*op).is_none());
            if !removals.is_empty() {
                let reads = key
                    .reads
                    .iter()
                    .filter(|it| elements.members(it.state).binary_search(element).is_ok());
                let reads: Vec<_> = reads.map(|read| read.op).collect();
                self.observed.extend(observed::removed(&adds, &removals, &reads));
            }
        }
    }

    fn states(&self, key: &KeyHistory<'_>, elements: usize) -> IndexVec<ElementIdx, ElementState> {
        let mut states = index_vec![ElementState { first: None, may_have_happened: false, kept: None, removed: false }; elements];
        for updates in self.by_element.chunk_by(|a, b| a.0 == b.0) {
            states[updates[0].0] = self.state(key, updates);
        }
        states
    }

    /// The evidence for an element with these updates; see [`super::Object::OrSet`].
    fn state(&self, key: &KeyHistory<'_>, updates: &[(ElementIdx, UpdateIdx)]) -> ElementState {
        let ops = || updates.iter().map(|(_, place)| (*place, key.updates[*place]));
        let removals = Removals::new(
            ops().map(|(_, op)| op).filter(|op| removes(*op) && may_have_happened(*op)),
        );
        let adds = || ops().filter(|(_, op)| !removes(*op));
        let live = || adds().filter(|(_, op)| may_have_happened(*op));
        let is_taken = |tag: &Value| self.taken.contains(&(updates[0].0, tag));
        let kept = |add: Op<'_>| match tag(add, !self.taken.is_empty()) {
            Some(tag) => !is_taken(&tag) && removals.untagged_end < Some(add.inv_rank()),
            None => removals.end < Some(add.inv_rank()),
        };
        let removed = |add: Op<'_>| {
            let before = |ranks: &FxHashMap<u16, u32>| {
                let rank = add.node().and_then(|node| ranks.get(&node.0));
                rank.is_some_and(|rank| add.res_rank() < *rank)
            };
            match tag(add, !self.taken.is_empty()) {
                Some(tag) => is_taken(&tag) || before(&removals.untagged_at),
                None => before(&removals.at),
            }
        };
        ElementState {
            first: live().next().or_else(|| adds().next()).map(|(place, _)| place),
            may_have_happened: live().next().is_some(),
            kept: live().find(|(_, add)| add.is_ok() && kept(*add)).map(|(place, _)| place),
            removed: live().next().is_some()
                && live().all(|(_, add)| {
                    add.is_ok() && removed(add) || self.observed.contains_key(&add.row())
                }),
        }
    }

    /// The additions and removals of an element that may have happened, by invocation.
    fn history_of(&self, key: &KeyHistory<'h>, element: ElementIdx) -> Vec<Op<'h>> {
        let from = self.by_element.partition_point(|(e, _)| *e < element);
        let to = self.by_element.partition_point(|(e, _)| *e <= element);
        let ops = self.by_element[from..to].iter().map(|(_, place)| key.updates[*place]);
        ops.filter(|op| may_have_happened(*op)).collect()
    }
}

/// For the removals of one element that may have happened: the latest end, and the latest
/// invocation at each node; and the same for only those that do not report which tags they removed.
/// Ranks.
#[derive(Default)]
struct Removals {
    end: Option<u32>,
    untagged_end: Option<u32>,
    at: FxHashMap<u16, u32>,
    untagged_at: FxHashMap<u16, u32>,
}

impl Removals {
    fn new<'h>(removals: impl Iterator<Item = Op<'h>>) -> Removals {
        let mut all = Removals::default();
        for op in removals {
            let tagged = tags(op).is_some();
            let node = op.node().filter(|_| op.status() == Status::Ok);
            let later = |ranks: &mut FxHashMap<u16, u32>| {
                if let Some(node) = node {
                    let rank = ranks.entry(node.0).or_default();
                    *rank = op.inv_rank().max(*rank);
                }
            };
            all.end = all.end.max(Some(op.res_rank()));
            later(&mut all.at);
            if !tagged {
                all.untagged_end = all.untagged_end.max(Some(op.res_rank()));
                later(&mut all.untagged_at);
            }
        }
        all
    }
}

/// Whether this is a removal.
fn removes(op: Op<'_>) -> bool {
    LinSet::word(op.f()) == Some(SetWord::Remove)
}

/// The result of an update, unless it only repeats the argument, as Jepsen's completions do.
fn result(update: Op<'_>) -> Option<Cow<'_, Value>> {
    update.ret().filter(|ret| *ret != update.arg())
}

/// The tags that a removal returned, if it returned a list of them.
fn tags(removal: Op<'_>) -> Option<&[Value]> {
    stored(result(removal)?)?.list()
}

/// The tag that an addition returned, if any. `has_tags` says that some removal returned tags.
fn tag(add: Op<'_>, has_tags: bool) -> Option<Value> {
    // A counter that serves as the tag may equal the element.
    let ret = if has_tags { add.ret() } else { result(add) }?;
    matches!(&*ret, Value::Int(_) | Value::Str(_) | Value::List(_)).then(|| ret.into_owned())
}
