//! Refuting without search: an operation on a register that no order at all can explain.
//!
//! The criterion is our own, a necessary condition of the zones of Gibbons and Korach (1997) that
//! also holds where values repeat. An operation that needs a value *v* needs an operation that left
//! it. The operation is impossible if every operation that leaves *v*, and may come before it, had
//! completed before another one began that certainly found or left a different value, and that one
//! had completed before the operation began. One sweep over the events finds the first such
//! operation, in O(*n*); it decides most invalid histories.

use std::hint::select_unpredictable;

use danso_vocab::Time;
use index_vec::{IndexVec, index_vec};

use super::object::{Access, ClassIdx, Item, Object, OpClass, ValueIdx};
use super::search::reduce::with_evidence;

/// The first operation, by response, that no order can explain, if there is one.
pub(super) fn find(object: &Object<'_>) -> Option<Item> {
    sweep(object, |_, _| true)
}

/// The reads of values that had been overwritten, the one whose value had been gone longest first.
pub(super) fn stalest(object: &Object<'_>) -> Vec<Item> {
    // The invocations of acknowledged writes, each with the earliest end of it and the later ones.
    let writes =
        object.items.iter().filter(|item| item.is_required() && object.leaves(item).is_some());
    let mut writes: Vec<(u64, Option<Time>)> =
        writes.map(|item| (item.inv + SHIFT, object.op(item).res_time())).collect();
    writes.sort_unstable();
    for at in (1..writes.len()).rev() {
        writes[at - 1].1 = writes[at - 1].1.min(writes[at].1);
    }
    let mut stale = Vec::new();
    sweep(object, |read, left| {
        let gone = writes.get(writes.partition_point(|(begun, _)| *begun <= left));
        let (gone, begun) = (gone.and_then(|(_, end)| *end), object.op(&read).inv_time());
        if left != NEVER_YET && matches!(object.access(&read), Some(Access::Reads(_))) {
            stale.extend(gone.filter(|gone| *gone < begun).map(|gone| (begun - gone, read)));
        }
        false
    });
    stale.sort_by_key(|(age, _)| std::cmp::Reverse(*age));
    stale.into_iter().map(|(_, read)| read).collect()
}

/// The first impossible operation that `accept` accepts. That also gets the latest completion of an
/// operation that leaves its value.
fn sweep(object: &Object<'_>, mut accept: impl FnMut(Item, u64) -> bool) -> Option<Item> {
    if !object.register {
        return None;
    }
    let items = with_evidence(object, &object.items);
    let none = ValueIdx::new(object.values.len());
    let flatten = |class: &OpClass<'_>| Some(FlatAccess::new(class.access?, none));
    let accesses: IndexVec<ClassIdx, FlatAccess> =
        object.classes.iter().map(flatten).collect::<Option<_>>()?;
    let mut sweep = Sweep::new(object);
    for (at, is_end) in object.events(&items) {
        let touch = accesses[items[at].class];
        if !is_end {
            sweep.begin(at, &items[at], touch);
        } else if sweep.left[touch.needs] <= sweep.since[at] {
            // No operation can have left the value that this one needs, now that it completes.
            if accept(object.items[at], sweep.left[touch.needs]) {
                return Some(object.items[at]);
            }
        } else {
            sweep.end(&items[at], touch);
        }
    }
    None
}

/// An [`Access`] that can be used without a branch on its kind, which could not be predicted.
#[derive(Clone, Copy)]
struct FlatAccess {
    /// The value that it needs, and the one that it leaves. `none` stands for no value, and counts as
    /// left at all times.
    needs: ValueIdx,
    leaves: ValueIdx,
    /// The value after it, or the one that it did not find.
    after: Result<ValueIdx, ValueIdx>,
}

impl FlatAccess {
    fn new(access: Access, none: ValueIdx) -> FlatAccess {
        let after = match access {
            Access::Reads(value) | Access::Writes(value) => Ok(value),
            Access::Swaps { new, .. } => Ok(new),
            Access::Misses(value) => Err(value),
        };
        let (needs, leaves) = (access.needs().unwrap_or(none), access.leaves().unwrap_or(none));
        FlatAccess { needs, leaves, after }
    }
}

/// The invocation of an operation that certainly found or left a value, together with the value.
type Observation = (u64, ValueIdx);

/// Not a stamp: before everything. Stamps are shifted so that no event is this early.
const NEVER_YET: u64 = 0;
/// When the initial value is left.
const INITIALLY: u64 = 1;
/// What is added to every stamp.
const SHIFT: u64 = 2;

struct Sweep {
    /// Of the completed operations, the latest observation, and the time of the latest one of
    /// another value.
    first: Observation,
    second: u64,
    /// By value: the latest invocation of a completed operation that found another value.
    missed: IndexVec<ValueIdx, u64>,
    /// By value: the latest completion of an operation that leaves it and has begun.
    left: IndexVec<ValueIdx, u64>,
    /// By item: the latest invocation of an operation that had completed before this one began, and
    /// that certainly found or left another value than this one needs.
    since: Vec<u64>,
}

impl Sweep {
    fn new(object: &Object<'_>) -> Sweep {
        let mut left = index_vec![NEVER_YET; object.values.len()];
        left.push(u64::MAX);
        if let Some(initial) = object.initial {
            left[initial] = INITIALLY;
        }
        Sweep {
            first: (NEVER_YET, ValueIdx::from_raw(u32::MAX)),
            second: NEVER_YET,
            missed: index_vec![NEVER_YET; left.len()],
            left,
            since: vec![NEVER_YET; object.items.len()],
        }
    }

    fn begin(&mut self, at: usize, item: &Item, FlatAccess { needs, leaves, .. }: FlatAccess) {
        let other = select_unpredictable(self.first.1 == needs, self.second, self.first.0);
        self.since[at] = other.max(self.missed[needs]);
        let left = &mut self.left[leaves];
        *left = item.res.saturating_add(SHIFT).max(*left);
    }

    fn end(&mut self, item: &Item, touch: FlatAccess) {
        let began = item.inv + SHIFT;
        match touch.after {
            Ok(value) => {
                let other = select_unpredictable(self.first.1 == value, NEVER_YET, self.first.0);
                self.second = self.second.max(other.min(began));
                self.first = select_unpredictable(began > self.first.0, (began, value), self.first);
            }
            Err(value) => self.missed[value] = began.max(self.missed[value]),
        }
    }
}
