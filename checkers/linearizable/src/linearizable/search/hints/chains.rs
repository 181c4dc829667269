//! Chains: all operations that mention one id, in an order that the model accepts of them alone.
//!
//! A job is submitted, claimed, returned and claimed again. Values alone do not say which of these
//! operations follows which, nor that a claim of unknown outcome must have got the job.

use std::collections::BTreeMap;

use rustc_hash::{FxHashMap, FxHashSet};

use super::super::super::object::erased::State;
use super::super::timeline::ItemIdx;
use super::{Atom, Hints, Links, atoms};

/// The operations of a chain, and the values of an argument or a result that may be ids, at most.
const MAX_LENGTH: usize = 12;
const MAX_FIELDS: usize = 4;

/// A field holds ids if a value occurs in it at most this often on average.
const MAX_REPEATS: usize = 4;

/// The steps that are tried for one chain.
const MAX_STEPS: usize = 200;

/// The operations of unknown outcome without an id that are tried in a chain.
const MAX_HIDDEN: usize = 24;

impl<'h> Hints<'h> {
    /// Replaces the links of the operations that form chains.
    pub(super) fn link_chains(&mut self) {
        let (items, init, groups) = (self.items, self.model.init(), self.by_id());
        let with_id: FxHashSet<ItemIdx> = groups.values().flatten().copied().collect();
        let is_hidden = |at: &ItemIdx| !items[*at].is_required() && !with_id.contains(at);
        let hidden: Vec<ItemIdx> = items.indices().filter(is_hidden).collect();
        for (id, mut group) in groups {
            if !(2..=MAX_LENGTH).contains(&group.len()) || self.budget.stop.is_tripped() {
                continue;
            }
            group.retain(|at| {
                !items[*at].is_required() || self.step(&init, *at) != Some(init.clone())
            });
            group.sort_by_key(|at| items[*at].res);
            let Some(last) = group.iter().rfind(|at| items[**at].is_required()) else { continue };
            let begun = &hidden[..hidden.partition_point(|at| items[*at].inv < items[*last].res)];
            let mut all = group.clone();
            all.extend(begun.iter().rev().take(MAX_HIDDEN));
            let mut steps = MAX_STEPS;
            if let Some(chain) =
                (0..=3).find_map(|unknown| self.chain(&init, &all, unknown, &mut steps))
            {
                // The links of a value that is written once and then read are right already.
                if group.iter().filter(|at| self.writes(**at, id)).count() > 1
                    || !self.links[chain[0]].produces
                {
                    self.adopt(id, &group, &chain);
                }
                self.chains.insert(id, chain.into_iter().filter(|at| group.contains(at)).collect());
            }
        }
        // An operation ends its chain if none with its name is ever followed.
        let name = |at: ItemIdx| self.object.class(&items[at]).f;
        let followed = self.chains.values().flat_map(|chain| chain.iter().rev().skip(1));
        let followed: FxHashSet<&str> = followed.copied().map(name).collect();
        for (at, links) in self.links.iter_mut_enumerated() {
            if !links.setup.is_empty() && !followed.contains(name(at)) {
                (links.produces, links.sources) = (false, Vec::from_iter(links.previous));
            }
        }
    }

    /// Whether a quarter of the operations are in chains.
    pub(in super::super) fn has_chains(&self) -> bool {
        4 * self.chains.values().map(Vec::len).sum::<usize>() >= self.items.len()
    }

    /// Whether this value is in the argument of an operation.
    fn writes(&self, item: ItemIdx, id: Atom<'h>) -> bool {
        let mut found = Vec::new();
        atoms(&self.object.class(&self.items[item]).arg, &mut found);
        found.contains(&id)
    }

    /// The operations that mention each id.
    fn by_id(&self) -> BTreeMap<Atom<'h>, Vec<ItemIdx>> {
        let mut fields = FxHashMap::<_, Vec<(Atom<'h>, ItemIdx)>>::default();
        for (at, item) in self.items.iter_enumerated() {
            let class = self.object.class(item);
            for (side, value) in [&class.arg].into_iter().chain(&class.ret).enumerate() {
                let mut found = Vec::new();
                atoms(value, &mut found);
                for (nth, atom) in found.iter().enumerate().filter(|_| found.len() <= MAX_FIELDS) {
                    fields.entry((class.f, side, nth)).or_default().push((*atom, at));
                }
            }
        }
        let mut groups = BTreeMap::<_, Vec<ItemIdx>>::new();
        for uses in fields.into_values() {
            let distinct: FxHashSet<Atom<'h>> = uses.iter().map(|(atom, _)| *atom).collect();
            if uses.len() <= MAX_REPEATS * distinct.len() {
                uses.into_iter().for_each(|(atom, at)| groups.entry(atom).or_default().push(at));
            }
        }
        for group in groups.values_mut() {
            group.sort_unstable();
            group.dedup();
        }
        groups
    }

    /// An order of the required ones of these operations, which come first and by response, and of at
    /// most `unknown` others.
    fn chain(
        &self,
        state: &State,
        ops: &[ItemIdx],
        unknown: usize,
        steps: &mut usize,
    ) -> Option<Vec<ItemIdx>> {
        let Some(due) = ops.first().map(|at| self.items[*at]).filter(|it| it.is_required()) else {
            return Some(Vec::new());
        };
        ops.iter().filter(|at| self.items[**at].inv < due.res).find_map(|&first| {
            let is_required = self.items[first].is_required();
            let unknown = unknown.checked_sub(usize::from(!is_required))?;
            *steps = steps.checked_sub(1)?;
            let next = self.step(state, first).filter(|next| is_required || next != state)?;
            let rest: Vec<ItemIdx> = ops.iter().copied().filter(|op| *op != first).collect();
            Some([vec![first], self.chain(&next, &rest, unknown, steps)?].concat())
        })
    }

    /// Links the operations of a `group` as in this chain, and narrows their times to fit it.
    fn adopt(&mut self, id: Atom<'h>, group: &[ItemIdx], chain: &[ItemIdx]) {
        for &at in group {
            self.links[at] = Links { produces: !chain.contains(&at), ..Links::default() };
        }
        for (nth, &at) in chain.iter().enumerate().filter(|(_, at)| group.contains(at)) {
            let (before, next) = (&chain[..nth], chain.get(nth + 1).copied());
            let known = before.iter().filter(|it| group.contains(it));
            let begin =
                known.clone().map(|it| self.items[*it].inv).fold(self.items[at].inv, u64::max);
            let end = chain[nth..].iter().map(|it| self.items[*it].res).fold(u64::MAX, u64::min);
            self.times[at] = (begin, end);
            let (produces, previous) = (self.writes(at, id), known.copied().next_back());
            let hidden = next.filter(|it| !group.contains(it));
            let evidence = chain[nth + 1..].iter().map(|it| self.items[*it].res).min();
            self.links[at] = Links {
                produces,
                consumer: next.filter(|_| produces),
                previous,
                sources: previous.filter(|_| !produces).into_iter().collect(),
                setup: before.to_vec(),
                consumed_by: hidden.and(evidence),
                ..Links::default()
            };
        }
    }

    /// For an operation of unknown outcome between these states: whether the next operation on the id
    /// that it returns is then possible. `None` if that says nothing.
    pub(in super::super) fn continues_chain(
        &self,
        item: ItemIdx,
        [before, after]: [&State; 2],
        is_pending: &dyn Fn(ItemIdx) -> bool,
    ) -> Option<bool> {
        if self.chains.is_empty() {
            return None;
        }
        let class = self.object.class(&self.items[item]);
        let (results, mut found) =
            (self.model.allowed_results(before, class.f, &class.arg)?, Vec::new());
        atoms(results.first().filter(|_| !self.links[item].produces)?, &mut found);
        let chain = found.iter().take(MAX_FIELDS).find_map(|id| self.chains.get(id))?;
        let pending = chain.iter().copied().filter(|at| is_pending(*at));
        let due = pending.clone().map(|at| self.items[at].res).min()?;
        let mut next = pending.filter(|at| self.items[*at].inv < due);
        let fits = |at| {
            self.step(after, at).is_some_and(|it| self.items[at].is_required() || it != *after)
        };
        match next.position(fits) {
            // The chain may have another order.
            Some(nth) => (nth == 0).then_some(true),
            None => Some(false),
        }
    }
}
