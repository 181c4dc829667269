//! [`Items`]: reduces a saga whose steps occur once for each item to sagas without items.
//!
//! A *group* is a set of steps with the same items. A *projection* has the effects of one item of each
//! group, and those of all other steps. A saga is legal if all its projections are, and end alike.
//! Every rule relates two steps, by their times, so an item is only combined with the earliest and
//! the latest items of other groups: the number of projections is linear in that of items.
//!
//! `idempotent` and `effect.id` apply within one item, and amounts are added up over all items. An
//! item that an optional step refused, such as one that is sold out, needs no further step. If two
//! steps name the same field but share no item in any saga, the verdict is unknown.

use std::collections::{BTreeMap, BTreeSet};

use danso_checkers_common::brief::brief;
use danso_vocab::words::joined;

use super::case::Case;
use super::violation::Mark;
use crate::effects::log::{Attempt, Effect, EffectIdx, Log};
use crate::table::{SagaTable, members};

/// The groups of a table, as sets of steps.
pub(crate) struct Items(Vec<u32>);

/// The effects of a group, by item.
type Group<'a> = BTreeMap<&'a str, Vec<EffectIdx>>;

impl Items {
    /// Steps have the same items if they name the same field, and have some item in common.
    pub(crate) fn new(table: &SagaTable, log: &Log) -> Items {
        let mut groups: Vec<u32> = Vec::new();
        for step in members(table.mask(|step| step.item.is_some())) {
            let shared = log.shared_items.iter().filter(|steps| *steps & 1 << step != 0);
            let own = shared.fold(1 << step, |all, steps| all | steps) & same_field(table, step);
            let merged = groups.extract_if(.., |it| *it & own != 0).fold(own, |all, it| all | it);
            groups.push(merged);
        }
        Items(groups)
    }

    /// The sets of several steps with the same items.
    pub(crate) fn shared(&self) -> impl Iterator<Item = u32> {
        self.0.iter().copied().filter(|steps| steps.count_ones() > 1)
    }

    /// The note about steps that name the same field, but whose items were not compared.
    pub(crate) fn note(&self, table: &SagaTable, log: &Log) -> Option<String> {
        self.0.iter().find_map(|group| {
            let one = members(group & log.seen[0]).next()?;
            let other = members(same_field(table, one) & log.seen[0] & !group).next()?;
            let [one, other] = [one, other].map(|step| &table.steps[step].name);
            Some(format!(
                "{one} and {other} have no item in common, so each was judged with its own"
            ))
        })
    }

    /// Visits the projections of a saga; without items, that is the saga itself.
    pub(crate) fn for_each(&self, case: &Case<'_>, mut visit: impl FnMut(&Case<'_>)) {
        let groups: Vec<_> = self.0.iter().map(|steps| (*steps, case.by_item(*steps))).collect();
        let (steps, groups): (Vec<u32>, Vec<Group<'_>>) =
            groups.into_iter().filter(|(_, items)| !items.is_empty()).unzip();
        if groups.is_empty() {
            return visit(case);
        }
        let (effects, bounds) = (&case.log.effects, bounds(case));
        let is_common =
            |at: &EffectIdx| steps.iter().all(|it| it & effects[*at].action.mask() == 0);
        let common: Vec<EffectIdx> = case.effects.iter().copied().filter(is_common).collect();
        let extremes: BTreeSet<&str> =
            bounds.iter().filter_map(|at| effects[*at].item.as_deref()).collect();
        let firsts: Vec<&Vec<EffectIdx>> =
            groups.iter().filter_map(|it| it.values().next()).collect();
        let is_aborting =
            groups.iter().flat_map(Group::values).flatten().map(|at| &effects[*at]).any(|it| {
                it.is_proven() && it.action.is_undo && it.action.mask() & case.mandatory() != 0
            });
        let mut project = |chosen: &[(usize, &Vec<EffectIdx>)]| {
            let mut items = firsts.clone();
            chosen.iter().for_each(|(group, item)| items[*group] = item);
            let own: Vec<EffectIdx> = items.into_iter().flatten().chain(&common).copied().collect();
            let mut projection = case.projection(&own, &bounds);
            projection.is_aborting = is_aborting;
            visit(&projection);
        };
        for (at, group) in groups.iter().enumerate() {
            for item in group.values() {
                project(&[(at, item)]);
                for (other, items) in groups.iter().enumerate().filter(|(other, _)| *other != at) {
                    for extreme in extremes.iter().filter_map(|name| items.get(name)) {
                        project(&[(at, item), (other, extreme)]);
                    }
                }
            }
        }
    }
}

fn same_field(table: &SagaTable, step: usize) -> u32 {
    let own = table.steps[step].item.as_ref();
    table.mask(|other| other.item.as_ref().zip(own).is_some_and(|(a, b)| a.is(b)))
}

/// For each action, the effects and the other attempts that begin and end first and last.
fn bounds(case: &Case<'_>) -> Vec<EffectIdx> {
    let mut least = BTreeMap::new();
    for (&at, effect) in case.effects.iter().zip(case.all()) {
        let keys = effect.time.map_or([i128::MAX; 4], |it| [it.start, it.end, -it.start, -it.end]);
        for (side, key) in keys.into_iter().enumerate() {
            let known = least.entry((effect.action, effect.is_proven(), side)).or_insert((key, at));
            *known = (key, at).min(*known);
        }
    }
    least.into_values().map(|(_, at)| at).collect()
}

impl<'a> Case<'a> {
    /// The effects of these steps for each item that one of them was tried for. The compensation of
    /// any other item has no effect, unless rows record only real effects.
    fn by_item(&self, steps: u32) -> Group<'a> {
        let mut items = Group::new();
        for (&at, effect) in self.effects.iter().zip(self.all()) {
            if let Some(item) = effect.item.as_deref().filter(|_| effect.action.mask() & steps != 0)
            {
                items.entry(item).or_default().push(at);
            }
        }
        let is_tried = |it: &Effect| {
            let is_skipped =
                it.attempt == Attempt::Refused && self.table.steps[it.action.step()].optional;
            if it.action.is_undo {
                it.is_proven() && self.table.has_only_effects()
            } else {
                !is_skipped
            }
        };
        items.retain(|_, all| all.iter().any(|at| is_tried(&self.log.effects[*at])));
        items
    }

    /// Visits the effects of each item of a step, or else the whole saga.
    pub(crate) fn for_each_item(&self, step: usize, mut visit: impl FnMut(&Case<'_>)) {
        let items = self.table.steps[step].item.as_ref().map(|_| self.by_item(1 << step));
        match items.filter(|items| !items.is_empty()) {
            Some(items) => items.values().for_each(|own| visit(&self.projection(own, &[]))),
            None => visit(self),
        }
    }

    /// The items of a projection that a violation is about, as the end of its sentence.
    pub(crate) fn item_words(&self, items: &Items, mark: &Mark) -> String {
        let nodes = self.nodes();
        let step = |event| {
            let effect = nodes.iter().find(|node| node.event == event).and_then(|node| node.effect);
            effect.map_or(0, |effect| effect.action.mask())
        };
        let steps = match *mark {
            Mark::None => 0,
            Mark::Cycle => u32::MAX,
            Mark::Rows(ref places, _) => self
                .all()
                .filter(|it| places.contains(&it.place))
                .fold(0, |all, it| all | it.action.mask()),
            Mark::Reversed(a, b) | Mark::Late(a, b) | Mark::Forbidden(a, b) => step(a) | step(b),
            Mark::Repeated(_, action, _) => action.mask(),
            Mark::Missing(gap) => gap.action.mask(),
        };
        let item = |group: &u32| {
            self.all().filter(|it| it.action.mask() & group != 0).find_map(|it| it.item.as_ref())
        };
        let names: Vec<_> =
            items.0.iter().filter(|it| *it & steps != 0).filter_map(item).map(brief).collect();
        match names.len() {
            0 => String::new(),
            1 => format!(" (item {})", names[0]),
            _ => format!(" (items {})", joined(names, "and")),
        }
    }
}
