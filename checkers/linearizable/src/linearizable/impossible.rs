//! Refuting without search: an operation on a register that no order at all can explain.
//!
//! An operation that needs a value *v* needs an operation that left it. The operation is impossible
//! if every operation that leaves *v*, and may come before it, had completed before another one
//! began that certainly found or left a different value, and that one had completed before the
//! operation began. One sweep over the events finds the first such operation, in O(*n*); it decides
//! most invalid histories.

use super::object::{Access, Item, Object};
use super::search::reduce::with_evidence;
use super::search::timeline::events;

/// The first operation, by response, that no order can explain, if there is one.
pub(super) fn find(object: &Object<'_>) -> Option<Item> {
    if !object.register {
        return None;
    }
    let items = with_evidence(object, &object.items);
    let mut sweep = Sweep::new(object);
    for (at, is_end) in events(&items) {
        let Some(touch) = object.access(&items[at]) else { continue };
        if !is_end {
            sweep.begin(at, &items[at], touch);
        } else if sweep.is_unexplained(at, touch) {
            return Some(object.items[at]);
        } else {
            sweep.end(&items[at], touch);
        }
    }
    None
}

/// The invocation of an operation that certainly found or left a value, together with the value.
type Sight = (u64, u32);

/// Not a stamp: before everything. Stamps are shifted so that no event is this early.
const NEVER_YET: u64 = 0;
const INITIALLY: u64 = 1;
const SHIFT: u64 = 2;

struct Sweep {
    /// Of the completed operations, the latest sights of two different values.
    first: Sight,
    second: Sight,
    /// By value: the latest invocation of a completed operation that found another value.
    missed: Vec<u64>,
    /// By value: the latest completion of an operation that leaves it and has begun.
    left: Vec<u64>,
    /// By item: the latest invocation of an operation that had completed before this one began, and
    /// that certainly found or left another value than this one needs.
    since: Vec<u64>,
}

impl Sweep {
    fn new(object: &Object<'_>) -> Sweep {
        let mut left = vec![NEVER_YET; object.values.len()];
        if let Some(initial) = object.initial {
            left[initial as usize] = INITIALLY;
        }
        Sweep {
            first: (NEVER_YET, u32::MAX),
            second: (NEVER_YET, u32::MAX),
            missed: vec![NEVER_YET; object.values.len()],
            left,
            since: vec![NEVER_YET; object.items.len()],
        }
    }

    fn begin(&mut self, at: usize, item: &Item, touch: Access) {
        if let Some(value) = touch.needs() {
            let other = if self.first.1 == value { self.second.0 } else { self.first.0 };
            self.since[at] = other.max(self.missed[value as usize]);
        }
        if let Some(value) = touch.leaves() {
            let end = item.res.saturating_add(SHIFT);
            self.left[value as usize] = end.max(self.left[value as usize]);
        }
    }

    fn end(&mut self, item: &Item, touch: Access) {
        let began = item.inv + SHIFT;
        let value = match touch {
            Access::Reads(value) | Access::Writes(value) | Access::Swaps { new: value, .. } => {
                value
            }
            Access::Misses(value) => {
                self.missed[value as usize] = began.max(self.missed[value as usize]);
                return;
            }
        };
        if self.first.1 == value {
            self.first.0 = began.max(self.first.0);
        } else if began > self.first.0 {
            self.second = self.first;
            self.first = (began, value);
        } else if began > self.second.0 {
            self.second = (began, value);
        }
    }

    /// Whether no operation can have left the value this operation needs, now that it completes.
    fn is_unexplained(&self, at: usize, touch: Access) -> bool {
        touch.needs().is_some_and(|value| self.left[value as usize] <= self.since[at])
    }
}
