//! [`Hints`]: guesses of which operation comes first, for models of which only the steps are known.
//!
//! An operation *produces* the rare numbers and texts in its argument, and another one *consumes* them
//! if they occur in its result. The order of two producers often shows only much later, at their
//! consumers: a search that tries the orders of *k* such pairs in between needs 2^*k* states. So the
//! model is asked which order explains these four operations alone. The answer is assumed for all pairs
//! with the same names and the same real-time order, as long as samples agree.
//!
//! For a model that says nothing about its operations, `chains.rs` and `effects.rs` guess more.
//!
//! Hints only decide what is tried first. Finding them is linear in the size of all values.

mod chains;
mod effects;

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use danso_vocab::Value;
use index_vec::{IndexSlice, IndexVec, index_vec};
use rustc_hash::{FxHashMap, FxHashSet};

use super::super::object::erased::{ErasedModel, State};
use super::super::object::{ClassIdx, Item, Object};
use super::Budget;
use super::timeline::ItemIdx;
use effects::Effects;

/// A value with more producers says nothing about any of them.
const MAX_PRODUCERS: usize = 4;

/// The pairs of one kind about which the model is asked.
const SAMPLES: u8 = 8;

/// The different lengths of arguments that are looked for inside a text.
const MAX_LENGTHS: usize = 16;

/// The work of a step, in moves of the exact engines, and how many times as long a slow one takes if it
/// was not announced.
const STEP_WORK: u64 = 3;
const ROUND_TRIP_FACTOR: u64 = 2;

/// The number of operations whose effects are looked at before the search.
const SAMPLED_OPS: usize = 128;

/// The number of slow steps that are kept.
const MAX_CACHED: usize = 1 << 18;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Atom<'v> {
    Number(i64),
    Text(&'v str),
}

fn atoms<'v>(value: &'v Value, all: &mut Vec<Atom<'v>>) {
    match value {
        Value::Int(number) => all.push(Atom::Number(*number)),
        Value::Str(text) => all.push(Atom::Text(text)),
        Value::List(list) => list.iter().for_each(|value| atoms(value, all)),
        Value::Map(map) => map.values().for_each(|value| atoms(value, all)),
        _ => {}
    }
}

/// How an operation relates to others through values.
#[derive(Clone, Default)]
pub(super) struct Links {
    pub(super) produces: bool,
    /// Whether it probably only observes, although the model does not say so: a dequeue of nothing.
    pub(super) observes: bool,
    /// The last operation that consumes a value of it.
    pub(super) consumer: Option<ItemIdx>,
    /// The producer of the value before its own in a list or text.
    previous: Option<ItemIdx>,
    /// The producers of what it consumes.
    pub(super) sources: Vec<ItemIdx>,
    /// Instead, if that producer needs earlier operations, so that the value may be equal by chance.
    pub(super) possible_source: Option<ItemIdx>,
    /// The operations that make it possible, from the initial state.
    setup: Vec<ItemIdx>,
    /// If any operation of unknown outcome may be its consumer: the stamp by which one was.
    consumed_by: Option<u64>,
}

/// What the model said about pairs of one kind.
#[derive(Default)]
struct Samples {
    count: u8,
    /// Whether the assumed order was ever possible, and the opposite one.
    is_possible: [bool; 2],
}

/// The names of two producers and their consumers, which of the latter have an unknown outcome, and
/// the real-time order among them.
type PairKind = ([Option<u16>; 4], [bool; 2], [bool; 6]);

type Times = (u64, u64);

/// See the [module](self).
pub(super) struct Hints<'h> {
    model: &'h ErasedModel,
    object: &'h Object<'h>,
    items: &'h IndexSlice<ItemIdx, [Item]>,
    pub(super) links: IndexVec<ItemIdx, Links>,
    samples: FxHashMap<PairKind, Samples>,
    /// `None` if the model says which operations only observe.
    effects: Option<Effects>,
    /// The stamps between which each operation probably takes effect.
    times: IndexVec<ItemIdx, Times>,
    chains: FxHashMap<Atom<'h>, Vec<ItemIdx>>,
    /// The operations that precede each, because the opposite order has led to a dead end.
    learned: FxHashMap<ItemIdx, Vec<ItemIdx>>,
    slow_steps: RefCell<FxHashMap<(State, ClassIdx), Option<State>>>,
    budget: &'h Budget,
}

impl<'h> Hints<'h> {
    pub(super) fn new(
        model: &'h ErasedModel,
        object: &'h Object<'h>,
        items: &'h [Item],
        is_opaque: bool,
        budget: &'h Budget,
    ) -> Self {
        let (links, samples) = (index_vec![Links::default(); items.len()], FxHashMap::default());
        let effects = is_opaque.then(|| Effects::new(object));
        let mut hints = Hints {
            model,
            object,
            items: IndexSlice::new(items),
            links,
            samples,
            effects,
            times: items.iter().map(|item| (item.inv, item.res)).collect(),
            chains: FxHashMap::default(),
            learned: FxHashMap::default(),
            slow_steps: RefCell::default(),
            budget,
        };
        hints.link();
        if is_opaque {
            hints.link_chains();
            // An operation that is taken for an observer would meet no state that it changes.
            let mut state = model.init();
            for at in hints.items.indices().take(SAMPLED_OPS) {
                state = hints.step(&state, at).unwrap_or(state);
            }
        }
        hints
    }

    fn link(&mut self) {
        let (object, items, mut found) = (self.object, self.items, Vec::new());
        let mut producers = FxHashMap::<Atom<'_>, Vec<ItemIdx>>::default();
        for (at, item) in items.iter_enumerated().filter(|(_, it)| !object.class(it).observer) {
            atoms(&object.class(item).arg, &mut found);
            found.drain(..).for_each(|atom| producers.entry(atom).or_default().push(at));
        }
        producers.retain(|_, all| all.len() <= MAX_PRODUCERS);
        producers.values().flatten().for_each(|at| self.links[*at].produces = true);
        let length = |atom: &Atom<'_>| if let Atom::Text(text) = atom { text.len() } else { 0 };
        let lengths: BTreeSet<usize> = producers.keys().map(length).collect();
        let dependent = self.dependent_names();
        let (mut commute, init) = (FxHashMap::default(), self.model.init());
        let mut updates = items.indices().filter(|at| self.links[*at].produces);
        let filled = updates.find_map(|at| self.step(&init, at).filter(|next| *next != init));
        for (at, item) in items.iter_enumerated() {
            let Some(ret) = &object.class(item).ret else { continue };
            let may_observe = !object.class(item).observer
                && (object.class(item).arg.is_nil()
                    || self.effects.is_some() && !self.links[at].produces);
            self.links[at].observes = may_observe
                && self.step(&init, at).as_ref() == Some(&init)
                && filled.as_ref().is_some_and(|state| self.step(state, at).is_none());
            match ret.str().filter(|text| !producers.contains_key(&Atom::Text(text))) {
                Some(text) => found.extend(pieces(text, &lengths, &producers)),
                None => atoms(ret, &mut found),
            }
            let is_flat = |list: &[Value]| list.len() == found.len();
            let is_sequence = ret.str().is_some() || ret.list().is_some_and(is_flat);
            for all in found.drain(..).filter_map(|atom| producers.get(&atom)) {
                let mut begun = all.iter().copied().filter(|other| items[*other].inv < item.res);
                let unused = begun.clone().find(|other| self.links[*other].consumer.is_none());
                let source = unused.filter(|_| !object.class(item).observer).or(begun.next_back());
                let Some(source) = source.filter(|_| !all.contains(&at)) else { continue };
                if dependent.contains(object.class(&items[source]).f) {
                    if ret.list().is_none() {
                        self.links[source].consumer = Some(at);
                        self.links[at].possible_source = Some(source);
                    }
                    continue;
                }
                let previous = self.links[at].sources.last().copied().filter(|previous| {
                    let names = [*previous, source].map(|it| object.class(&items[it]).f);
                    let ask = || self.after([*previous, source]) == self.after([source, *previous]);
                    is_sequence && *previous != source && !*commute.entry(names).or_insert_with(ask)
                });
                (self.links[source].consumer, self.links[source].previous) = (Some(at), previous);
                self.links[at].sources.push(source);
            }
        }
    }

    /// The names of the producers that are mostly impossible in the initial state.
    fn dependent_names(&self) -> FxHashSet<&'h str> {
        let (init, mut votes) = (self.model.init(), FxHashMap::<&str, (u8, u8)>::default());
        let is_sample = |at: &ItemIdx| self.links[*at].produces && self.items[*at].is_required();
        for at in self.effects.iter().flat_map(|_| self.items.indices().rev().filter(is_sample)) {
            let (all, changes) = votes.entry(self.object.class(&self.items[at]).f).or_default();
            if *all < SAMPLES {
                *all += 1;
                *changes += u8::from(self.step(&init, at).is_some_and(|next| next != init));
            }
        }
        votes.into_iter().filter(|(_, (all, changes))| 2 * changes < *all).map(|it| it.0).collect()
    }

    /// Announces steps of these operations.
    pub(super) fn prefetch(&self, state: &State, items: impl Iterator<Item = ItemIdx>) {
        let is_new =
            |it: &&Item| !self.slow_steps.borrow().contains_key(&(state.clone(), it.class));
        let classes =
            items.map(|at| &self.items[at]).filter(is_new).map(|it| self.object.class(it));
        self.model.prefetch(&mut classes.map(|it| (state, it.f, &it.arg, it.ret())));
    }

    /// The number of values that only the result of an operation has, or only the one that the model
    /// expects in this state.
    pub(super) fn distance(&self, state: &State, item: ItemIdx) -> Option<usize> {
        let class = self.object.class(&self.items[item]);
        let seen = class.ret.as_ref().filter(|it| it.list().is_some() || it.map().is_some())?;
        let expected = self.model.allowed_results(state, class.f, &class.arg)?;
        let [seen, expected] = [seen, expected.first()?].map(|value| {
            let mut all = Vec::new();
            atoms(value, &mut all);
            FxHashSet::from_iter(all)
        });
        self.budget.share.spend(seen.len() as u64);
        Some(seen.symmetric_difference(&expected).count())
    }

    pub(super) fn learned_before(&self, item: ItemIdx) -> &[ItemIdx] {
        self.learned.get(&item).map_or(&[], Vec::as_slice)
    }

    /// Records that `first` precedes `second`. Returns whether that is new.
    pub(super) fn learn(&mut self, first: ItemIdx, second: ItemIdx) -> bool {
        let is_new = !self.learned_before(second).contains(&first);
        self.learned.entry(second).or_default().extend(is_new.then_some(first));
        is_new
    }

    pub(super) fn name(&self, item: ItemIdx) -> &str {
        self.object.class(&self.items[item]).f
    }

    /// An order that is found with these steps is replayed with the real ones.
    pub(super) fn step(&self, state: &State, item: ItemIdx) -> Option<State> {
        let class = self.object.class(&self.items[item]);
        let ask = || self.model.probe(state, class.f, &class.arg, class.ret());
        let Some(effects) = &self.effects else { return ask() };
        self.budget.share.spend(STEP_WORK);
        let (class, mut cache) = (self.items[item].class, self.slow_steps.borrow_mut());
        if cache.len() >= MAX_CACHED {
            cache.clear();
        }
        let next = match self.model.step_cost(state) {
            0 => ask(),
            cost => Option::clone(cache.entry((state.clone(), class)).or_insert_with(|| {
                self.budget.share.spend(ROUND_TRIP_FACTOR * cost);
                ask()
            })),
        };
        effects.record(class, next.as_ref()? != state);
        next
    }

    /// Whether operations like this one have been possible, and have never changed a state.
    pub(super) fn is_idle(&self, item: ItemIdx) -> bool {
        self.effects.as_ref().is_some_and(|effects| effects.is_idle(self.items[item].class))
    }

    /// Whether an operation probably only observes, although the model does not say so.
    pub(super) fn observes(&self, item: ItemIdx) -> bool {
        self.links[item].observes || self.is_idle(item)
    }

    fn after(&self, items: impl IntoIterator<Item = ItemIdx>) -> Option<State> {
        items.into_iter().try_fold(self.model.init(), |state, item| self.step(&state, item))
    }

    /// Whether `a` probably comes before `b`.
    pub(super) fn precedes(&mut self, a: ItemIdx, b: ItemIdx) -> bool {
        if self.learned_before(b).contains(&a) || self.learned_before(a).contains(&b) {
            return self.learned_before(b).contains(&a);
        }
        let (one, two) = (&self.links[a], &self.links[b]);
        // An unknown consumer may take effect as late as possible.
        let consumer = |of: &Links| {
            of.consumer.map(|it| (it, of.consumed_by.map_or(self.times[it], |by| (by - 1, by))))
        };
        if two.previous == Some(a)
            || two.sources.contains(&a)
            || two.possible_source == Some(a) && self.is_idle(b)
        {
            return true;
        }
        // What it observes holds again only after the value is consumed.
        if one.observes && two.produces {
            return consumer(two).is_none_or(|(_, times)| self.items[a].res < times.0);
        }
        let is_needed = one.consumer.is_some() || self.items[a].is_required();
        if !one.produces || !two.produces || !is_needed || one.consumer == two.consumer {
            return false;
        }
        if one.setup.contains(&b) || two.setup.contains(&a) {
            return two.setup.contains(&a);
        }
        let own = |it: ItemIdx| Some((it, (self.items[it].inv, self.items[it].res)));
        let ops = [own(a), own(b), consumer(one), consumer(two)];
        let names = ops.map(|op| op.map(|(op, _)| self.object.op(&self.items[op]).f_id()));
        let is_before =
            |(x, y): (usize, usize)| ops[x].zip(ops[y]).is_some_and(|((_, x), (_, y))| x.1 < y.0);
        let is_unknown = |at: usize| ops[at].is_some_and(|(op, _)| !self.items[op].is_required());
        let kind = (
            names,
            [2, 3].map(is_unknown),
            [(2, 3), (3, 2), (2, 1), (3, 0), (0, 3), (1, 2)].map(is_before),
        );
        if let Some(samples) = self.samples.get(&kind).filter(|it| it.count == SAMPLES) {
            return samples.is_possible == [true, false];
        }
        let ops = Vec::from_iter(BTreeMap::from_iter(ops.into_iter().flatten()));
        let setup = one.setup.iter().chain(&two.setup).copied();
        let Some(start) = self.after(setup) else { return false };
        let found = [(a, b), (b, a)].map(|pair| self.has_order(&start, &ops, pair));
        let samples = self.samples.entry(kind).or_default();
        samples.count += 1;
        samples.is_possible = [0, 1].map(|at| samples.is_possible[at] || found[at]);
        samples.is_possible == [true, false]
    }

    /// Whether these few operations have an order from this state that includes the pair.
    fn has_order(&self, state: &State, ops: &[(ItemIdx, Times)], pair: (ItemIdx, ItemIdx)) -> bool {
        let can_begin = |(first, (begin, _)): &(ItemIdx, Times)| {
            let rest: Vec<_> = ops.iter().copied().filter(|(op, _)| op != first).collect();
            let is_earlier =
                |(op, (_, end)): &(ItemIdx, Times)| (*op, *first) == pair || end < begin;
            !rest.iter().any(is_earlier)
                && self.step(state, *first).is_some_and(|next| self.has_order(&next, &rest, pair))
        };
        ops.is_empty() || ops.iter().any(can_begin)
    }
}

/// The produced texts that a longer one contains, from left to right.
fn pieces<'v>(
    text: &'v str,
    lengths: &BTreeSet<usize>,
    producers: &FxHashMap<Atom<'v>, Vec<ItemIdx>>,
) -> Vec<Atom<'v>> {
    let (mut at, mut found) = (0, Vec::new());
    while at < text.len() {
        let all = lengths.range(1..).take(MAX_LENGTHS).filter_map(|len| text.get(at..at + len));
        let piece = all.filter(|piece| producers.contains_key(&Atom::Text(piece))).last();
        found.extend(piece.map(Atom::Text));
        at += piece.map_or(1, str::len);
    }
    found
}
