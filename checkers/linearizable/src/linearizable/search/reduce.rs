//! [`Reductions`]: techniques that make the search small, each provably without effect on the
//! verdict.
//!
//! They are partial-order and symmetry reductions of our own. Each keeps, for every configuration
//! that can be completed, at least one move to another such configuration. [`reduce`] applies those
//! that need no search, in O(*n* log *n*) for each pass; the others restrict the moves.

use std::borrow::Cow;

use index_vec::index_vec;

use super::super::object::{Access, Item, Object};

/// Which reductions to use. The product searches with all of them, and confirms refutations with
/// fewer. Each has its own switch so that tests can compare it with an oracle on its own, where no
/// other reduction can hide a mistake in it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Reductions {
    /// Linearize an observer as soon as it is possible. Moving it there changes no state and
    /// frees an obligation.
    pub(crate) eager_observers: bool,
    /// Of open operations the model cannot tell apart, try only the one with the earliest
    /// deadline: if another is used first, exchange the two.
    pub(crate) twins: bool,
    /// Leave out operations of unknown outcome whose effect no operation could have observed.
    pub(crate) unobserved: bool,
    /// Count used operations of unknown outcome by class instead of naming them.
    pub(crate) pools: bool,
    /// Give an operation of unknown outcome a deadline where another operation proves that it took
    /// effect.
    pub(crate) evidence: bool,
    /// Never replace a register's value that an operation still needs and none can write in time.
    pub(crate) needed_values: bool,
    /// Linearize a write that no operation can observe any more just before the next write, and try
    /// it separately only when it must respond.
    pub(crate) blind_writes: bool,
    /// Use an operation of unknown outcome only if an invoked operation may observe its effect.
    pub(crate) lazy_unknowns: bool,
    /// Treat a configuration as dead if one that used fewer operations and is otherwise the same is
    /// dead.
    pub(crate) dominance: bool,
    /// Decide first with unlimited use of operations of unknown outcome.
    pub(crate) unlimited_uses: bool,
}

impl Reductions {
    /// All of them.
    pub(crate) const ALL: Reductions = Reductions {
        eager_observers: true,
        twins: true,
        unobserved: true,
        pools: true,
        evidence: true,
        needed_values: true,
        blind_writes: true,
        lazy_unknowns: true,
        dominance: true,
        unlimited_uses: true,
    };

    /// Only reductions that do not reason about values: slower, and nearly
    /// independent of the rest, so that each can check the other.
    pub(crate) const CLASSIC: Reductions =
        Reductions { eager_observers: true, twins: true, pools: true, ..Reductions::NONE };

    /// None of them: the plain search, which only remembers dead configurations.
    pub(crate) const NONE: Reductions = Reductions {
        eager_observers: false,
        twins: false,
        unobserved: false,
        pools: false,
        evidence: false,
        needed_values: false,
        blind_writes: false,
        lazy_unknowns: false,
        dominance: false,
        unlimited_uses: false,
    };
}

/// The items that remain to be linearized, with deadlines, after the reductions that need no
/// search.
pub(crate) fn reduce<'i>(
    object: &Object<'_>,
    items: &'i [Item],
    reductions: Reductions,
) -> Cow<'i, [Item]> {
    let mut items = Cow::Borrowed(items);
    if !object.register || items.iter().all(Item::is_required) {
        return items;
    }
    if reductions.evidence {
        // Operations that completed respond soon enough: an earlier deadline saves no search.
        evidence(object, &mut items, |item| !item.is_required());
    }
    if reductions.unobserved {
        unobserved(object, items.to_mut());
    }
    items
}

/// These items of a register, each with the earliest deadline that another one proves.
pub(crate) fn with_evidence<'i>(object: &Object<'_>, items: &'i [Item]) -> Cow<'i, [Item]> {
    let mut items = Cow::Borrowed(items);
    if object.register {
        evidence(object, &mut items, |_| true);
    }
    items
}

/// If only one operation can leave a value and an operation that took effect needs the value, the
/// former took effect too, before the latter completed.
fn evidence(object: &Object<'_>, items: &mut Cow<'_, [Item]>, applies: fn(&Item) -> bool) {
    // By class: the number of its items, and the last of them.
    let mut members = index_vec![(0_u32, 0); object.classes.len()];
    for (i, item) in (0_u32..).zip(items.iter()) {
        let members = &mut members[item.class];
        *members = (members.0 + 1, i);
    }
    let mut establishers = index_vec![Establisher::None; object.values.len()];
    for (class, (count, i)) in object.classes.iter().zip(members).filter(|(_, of)| of.0 > 0) {
        if let Some(value) = class.access.and_then(Access::leaves) {
            let who = &mut establishers[value];
            *who = match *who {
                Establisher::None if count == 1 => Establisher::One(i as usize),
                _ => Establisher::Several,
            };
        }
    }
    if let Some(value) = object.initial {
        establishers[value] = Establisher::Several;
    }
    let counts = |who: &Establisher| matches!(who, Establisher::One(i) if applies(&items[*i]));
    if !establishers.iter().any(counts) {
        return;
    }
    let items = items.to_mut();
    // Earliest completion first, so that the first deadline found for an operation is the tightest.
    let mut todo: Vec<usize> =
        object.events(items).filter(|(_, end)| *end).map(|(i, _)| i).collect();
    todo.reverse();
    while let Some(i) = todo.pop() {
        let Some(value) = object.needs(&items[i]) else { continue };
        let Establisher::One(w) = establishers[value] else { continue };
        // Just before the event that completes the other operation; that event may itself be such a
        // deadline.
        let deadline = (items[i].res - 1) | 1;
        // A deadline before the operation's own invocation is a contradiction, which is left to the
        // search.
        if applies(&items[w]) && deadline < items[w].res && deadline > items[w].inv {
            items[w].res = deadline;
            todo.push(w);
        }
    }
}

/// The positions of the items that can leave a value.
#[derive(Clone, Copy)]
enum Establisher {
    None,
    One(usize),
    Several,
}

/// Drops operations that may not have taken effect and whose value no operation can observe
/// afterwards. In any linearization such an operation is followed by an unconditional write, by the
/// end, or by operations of unknown outcome that change nothing; so it can be removed.
fn unobserved(object: &Object<'_>, items: &mut Vec<Item>) {
    loop {
        // By value: the latest completion of an operation that needs it; and the latest completion
        // of one that needs another value, with that value, and of one that needs yet another.
        let mut needed = index_vec![0; object.values.len()];
        let mut missed = index_vec![0; object.values.len()];
        for item in items.iter() {
            let access = object.access(item);
            if let Some(value) = access.and_then(Access::needs) {
                needed[value] = item.res.max(needed[value]);
            }
            if let Some(Access::Misses(value)) = access {
                missed[value] = item.res.max(missed[value]);
            }
        }
        let (mut first, mut second) = ((0, None), 0);
        for (value, &end) in missed.iter_enumerated() {
            if end > first.0 {
                second = first.0;
                first = (end, Some(value));
            } else if end > second {
                second = end;
            }
        }
        let before = items.len();
        items.retain(|item| {
            let value = object.leaves(item);
            let Some(value) = value.filter(|_| !item.is_required()) else { return true };
            let missed = if first.1 == Some(value) { second } else { first.0 };
            needed[value] > item.inv || missed > item.inv
        });
        if items.len() == before {
            return;
        }
    }
}
