//! [`Hints`]: guesses of which operation comes first, for models of which only the steps are known.
//!
//! An operation *produces* the rare numbers and texts in its argument, and another one *consumes* them
//! if they occur in its result. The order of two producers often shows only much later, at their
//! consumers: a search that tries the orders of *k* such pairs in between needs 2^*k* states. So the
//! model is asked which order explains these four operations alone. The answer is assumed for all pairs
//! with the same names and the same real-time order, as long as samples agree.
//!
//! Hints only decide what is tried first. Finding them is linear in the size of all values.

use std::collections::BTreeSet;

use danso_vocab::Value;
use index_vec::{IndexSlice, IndexVec, index_vec};
use rustc_hash::FxHashMap;

use super::super::object::erased::{ErasedModel, State};
use super::super::object::{Item, Object};
use super::timeline::ItemIdx;

/// A value with more producers says nothing about any of them.
const MAX_PRODUCERS: usize = 4;

/// The pairs of one kind about which the model is asked.
const SAMPLES: u8 = 8;

/// The different lengths of arguments that are looked for inside a text.
const MAX_LENGTHS: usize = 16;

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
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
}

/// What the model said about pairs of one kind.
#[derive(Default)]
struct Samples {
    count: u8,
    /// Whether the assumed order was ever possible, and the opposite one.
    is_possible: [bool; 2],
}

/// The names of two producers and their consumers, and the real-time order among them.
type PairKind = ([Option<u16>; 4], [bool; 6]);

/// See the [module](self).
pub(super) struct Hints<'h> {
    model: &'h ErasedModel,
    object: &'h Object<'h>,
    items: &'h IndexSlice<ItemIdx, [Item]>,
    pub(super) links: IndexVec<ItemIdx, Links>,
    samples: FxHashMap<PairKind, Samples>,
}

impl<'h> Hints<'h> {
    pub(super) fn new(model: &'h ErasedModel, object: &'h Object<'h>, items: &'h [Item]) -> Self {
        let (links, samples) = (index_vec![Links::default(); items.len()], FxHashMap::default());
        let mut hints = Hints { model, object, items: IndexSlice::new(items), links, samples };
        hints.link();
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
        let (mut commute, init) = (FxHashMap::default(), self.model.init());
        let mut updates = items.indices().filter(|at| self.links[*at].produces);
        let filled = updates.find_map(|at| self.step(&init, at).filter(|next| *next != init));
        for (at, item) in items.iter_enumerated() {
            let Some(ret) = &object.class(item).ret else { continue };
            let may_observe = !object.class(item).observer && object.class(item).arg.is_nil();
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

    /// An order that is found with these steps is replayed with the real ones.
    pub(super) fn step(&self, state: &State, item: ItemIdx) -> Option<State> {
        let class = self.object.class(&self.items[item]);
        self.model.probe(state, class.f, &class.arg, class.ret())
    }

    fn after(&self, items: [ItemIdx; 2]) -> Option<State> {
        items.into_iter().try_fold(self.model.init(), |state, item| self.step(&state, item))
    }

    /// Whether `a` probably comes before `b`.
    pub(super) fn precedes(&mut self, a: ItemIdx, b: ItemIdx) -> bool {
        let (one, two) = (&self.links[a], &self.links[b]);
        if two.previous == Some(a) || two.sources.contains(&a) {
            return true;
        }
        // What it observes holds again only after the value is consumed.
        if one.observes && two.produces {
            return two.consumer.is_none_or(|it| self.items[a].res < self.items[it].inv);
        }
        let is_needed = one.consumer.is_some() || self.items[a].is_required();
        if !one.produces || !two.produces || !is_needed || one.consumer == two.consumer {
            return false;
        }
        let ops = [Some(a), Some(b), one.consumer, two.consumer];
        let names = ops.map(|op| op.map(|op| self.object.op(&self.items[op]).f_id()));
        let is_before = |(x, y): (usize, usize)| {
            ops[x].zip(ops[y]).is_some_and(|(x, y)| self.items[x].res < self.items[y].inv)
        };
        let kind = (names, [(2, 3), (3, 2), (2, 1), (3, 0), (0, 3), (1, 2)].map(is_before));
        if let Some(samples) = self.samples.get(&kind).filter(|it| it.count == SAMPLES) {
            return samples.is_possible == [true, false];
        }
        let ops: Vec<ItemIdx> =
            BTreeSet::from_iter(ops.into_iter().flatten()).into_iter().collect();
        let found = [(a, b), (b, a)].map(|pair| self.has_order(&self.model.init(), &ops, pair));
        let samples = self.samples.entry(kind).or_default();
        samples.count += 1;
        samples.is_possible = [0, 1].map(|at| samples.is_possible[at] || found[at]);
        samples.is_possible == [true, false]
    }

    /// Whether these few operations have an order from this state that includes the pair.
    fn has_order(&self, state: &State, ops: &[ItemIdx], pair: (ItemIdx, ItemIdx)) -> bool {
        let can_begin = |first: &ItemIdx| {
            let rest: Vec<ItemIdx> = ops.iter().copied().filter(|op| op != first).collect();
            let is_earlier = |op: &ItemIdx| {
                (*op, *first) == pair || self.items[*op].res < self.items[*first].inv
            };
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
