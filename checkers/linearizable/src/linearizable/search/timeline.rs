//! [`Timeline`]: the events of one object in order; [`Cursor`]: the operations open at one of them.

use danso_checkers_common::index_types;
use index_vec::{IndexVec, index_vec};

use super::super::object::events::sink;
use super::super::object::{ClassIdx, Item, Object};

index_types! {
    /// A position among the items from which a [`Timeline`] was built.
    pub(crate) struct ItemIdx;
    /// A position on a [`Timeline`].
    pub(crate) struct EventIdx;
    /// A position in [`Timeline::pools`].
    pub(crate) struct PoolIdx;
    /// The bit of an open operation in a mask; it is reused after the operation has responded.
    pub(crate) struct Slot;
}

impl EventIdx {
    /// The first event.
    pub(crate) const FIRST: EventIdx = EventIdx::from_raw_unchecked(0);
    /// Later than every event.
    pub(crate) const NEVER: EventIdx = EventIdx::from_raw_unchecked(u32::MAX);
}

impl PoolIdx {
    /// Its bit in a summary of a set of pools. Pools share the 64 bits in rotation.
    pub(crate) fn bit(self) -> u64 {
        1 << (self.raw() % 64)
    }
}

/// The events of one object. Operations that may never be linearized have no events: they are
/// grouped into [`Pool`]s.
pub(crate) struct Timeline {
    /// Item << 1 | whether it is the response.
    events: IndexVec<EventIdx, u32>,
    entries: IndexVec<ItemIdx, OpenOp>,
    /// The event after the last invocation of each class; the first event if there is none.
    pub(crate) invoked_until: IndexVec<ClassIdx, EventIdx>,
    /// The number of slots: the greatest number of operations open at once.
    pub(crate) slots: usize,
    /// The operations that may or may not take effect.
    pub(crate) pools: IndexVec<PoolIdx, Pool>,
}

/// Interchangeable operations that may be linearized at any time after their invocation, or never.
pub(crate) struct Pool {
    /// The class they share.
    pub(crate) class: ClassIdx,
    /// The items, by invocation.
    pub(crate) items: Vec<ItemIdx>,
    /// By item: the event before which it was invoked.
    since: Vec<EventIdx>,
}

impl Pool {
    /// Its items, each after the event before which it was invoked.
    pub(crate) fn invocations(&self) -> impl Iterator<Item = (EventIdx, ItemIdx)> {
        self.since.iter().copied().zip(self.items.iter().copied())
    }

    /// The item to use at `event` after `used` others.
    pub(crate) fn next(&self, used: u32, event: EventIdx) -> Option<ItemIdx> {
        let used = used as usize;
        (*self.since.get(used)? <= event).then(|| self.items[used])
    }
}

/// An event: its item, and whether it is the invocation or the response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TimelineEvent {
    Invocation(ItemIdx),
    Response(ItemIdx),
}

impl Timeline {
    /// The timeline of these items of `object`. With `merge`, operations that may never take effect
    /// and that the model cannot tell apart share a pool.
    pub(crate) fn new(object: &Object<'_>, items: &[Item], merge: bool) -> Timeline {
        let entry = |(at, it): (usize, &Item)| {
            let (item, class, observer) = (ItemIdx::new(at), it.class, object.class(it).observer);
            OpenOp { item, class, observer, slot: Slot::from_raw(u32::MAX), end: EventIdx::NEVER }
        };
        let mut line = Timeline {
            events: IndexVec::with_capacity(2 * items.len()),
            entries: items.iter().enumerate().map(entry).collect(),
            invoked_until: index_vec![EventIdx::FIRST; object.classes.len()],
            slots: 0,
            pools: IndexVec::new(),
        };
        let mut free = Vec::new();
        let mut pool_of = index_vec![None; object.classes.len()];
        // Completions that share a stamp are deadlines set by the same event: any order is correct.
        for (i, is_end) in object.events(items) {
            let (item, at) = (ItemIdx::new(i), line.end());
            if !items[i].is_required() {
                let known = pool_of[items[i].class].filter(|_| merge);
                pool_of[items[i].class] = Some(line.add_to_pool(item, at, known));
                continue;
            }
            let entry = &mut line.entries[item];
            if is_end {
                entry.end = at;
                free.push(entry.slot);
            } else {
                line.invoked_until[entry.class] = at + 1;
                entry.slot = free.pop().unwrap_or_else(|| {
                    line.slots += 1;
                    Slot::new(line.slots - 1)
                });
            }
            line.events.push(item.raw() << 1 | u32::from(is_end));
        }
        line
    }

    /// Adds an item to this pool, or else to a new one. Returns the pool.
    fn add_to_pool(&mut self, item: ItemIdx, since: EventIdx, pool: Option<PoolIdx>) -> PoolIdx {
        let class = self.entries[item].class;
        let empty = || Pool { class, items: Vec::new(), since: Vec::new() };
        let pool = pool.unwrap_or_else(|| self.pools.push(empty()));
        self.pools[pool].items.push(item);
        self.pools[pool].since.push(since);
        pool
    }

    /// This order, with the operations of each pool used in turn; `None` if a pool has too few of
    /// them, or one begins too late.
    pub(crate) fn each_once(&self, order: &[ItemIdx]) -> Option<Vec<ItemIdx>> {
        let mut pool_of = index_vec![None; self.entries.len()];
        for (p, pool) in self.pools.iter_enumerated() {
            pool.items.iter().for_each(|item| pool_of[*item] = Some(p));
        }
        let mut used = index_vec![0_usize; self.pools.len()];
        // The latest invocation so far of an operation from a pool.
        let mut begun = EventIdx::FIRST;
        let mut distinct = Vec::with_capacity(order.len());
        for &item in order {
            let Some(p) = pool_of[item] else {
                if self.entry(item).end < begun {
                    return None;
                }
                distinct.push(item);
                continue;
            };
            let pool = &self.pools[p];
            begun = begun.max(*pool.since.get(used[p])?);
            distinct.push(pool.items[used[p]]);
            used[p] += 1;
        }
        Some(distinct)
    }

    /// The number of events.
    pub(crate) fn len(&self) -> usize {
        self.events.len()
    }

    /// The position after the last event.
    pub(crate) fn end(&self) -> EventIdx {
        self.events.next_idx()
    }

    /// The event at `at`, if there is one.
    pub(crate) fn event_at(&self, at: EventIdx) -> Option<TimelineEvent> {
        (at < self.end()).then(|| self.event(at))
    }

    /// The event at `at`.
    pub(crate) fn event(&self, at: EventIdx) -> TimelineEvent {
        let event = self.events[at];
        let item = ItemIdx::from_raw(event >> 1);
        if event & 1 == 0 { TimelineEvent::Invocation(item) } else { TimelineEvent::Response(item) }
    }

    /// What the search needs to know of an item.
    pub(crate) fn entry(&self, item: ItemIdx) -> OpenOp {
        self.entries[item]
    }
}

/// An operation that must be linearized, invoked before the cursor and not responded before it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct OpenOp {
    pub(crate) item: ItemIdx,
    pub(crate) class: ClassIdx,
    /// Whether its class is an observer.
    pub(crate) observer: bool,
    /// Unique among the operations open at the same time.
    pub(crate) slot: Slot,
    /// The event of its response.
    pub(crate) end: EventIdx,
}

/// A position on a timeline and the operations open there, earliest deadline first. Moving costs
/// time proportional to the distance, so that a depth-first search needs no copies of the list.
pub(crate) struct Cursor<'t> {
    line: &'t Timeline,
    /// The next event.
    pub(crate) at: EventIdx,
    /// The operations invoked before it, by response, and how many of them have responded.
    invoked: Vec<OpenOp>,
    responded: usize,
}

impl<'t> Cursor<'t> {
    pub(crate) fn new(line: &'t Timeline) -> Cursor<'t> {
        Cursor {
            line,
            at: EventIdx::FIRST,
            invoked: Vec::with_capacity(line.events.len() / 2),
            responded: 0,
        }
    }

    /// The open operations, by response.
    pub(crate) fn open(&self) -> &[OpenOp] {
        &self.invoked[self.responded..]
    }

    /// Moves to an event, in either direction.
    pub(crate) fn seek(&mut self, at: EventIdx) {
        while self.at < at {
            self.forward();
        }
        while self.at > at {
            self.back();
        }
    }

    /// Moves past the next event.
    #[inline(always)]
    pub(crate) fn forward(&mut self) {
        match self.line.event(self.at) {
            TimelineEvent::Invocation(item) => {
                self.invoked.push(self.line.entry(item));
                sink(&mut self.invoked, |open| open.end);
            }
            TimelineEvent::Response(_) => self.responded += 1,
        }
        self.at += 1;
    }

    fn back(&mut self) {
        self.at -= 1;
        match self.line.event(self.at) {
            TimelineEvent::Invocation(item) => {
                let place = self.invoked.iter().rposition(|open| open.item == item);
                self.invoked.remove(place.expect("it was invoked before the cursor"));
            }
            TimelineEvent::Response(_) => self.responded -= 1,
        }
    }
}
