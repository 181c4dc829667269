//! [`Timeline`]: the events of one object in order; [`Cursor`]: the operations open at one of them.

use super::super::object::{Item, Object};

/// The invocations and completions of these items in order: the position of the item, and whether
/// it is the completion.
pub(crate) fn events(items: &[Item]) -> impl Iterator<Item = (usize, bool)> + use<> {
    // A stamp has 33 bits. Numbers are sorted and merged much faster than pairs.
    let event = |stamp: u64, at: usize| stamp << 31 | at as u64;
    let [mut begins, mut ends] = [(); 2].map(|()| Vec::with_capacity(items.len() + 1));
    for (at, item) in items.iter().enumerate() {
        begins.push(event(item.inv, at));
        if item.must() {
            ends.push(event(item.res, at));
        }
    }
    // They are in order already, unless that is the order in which a coarse clock saw them.
    begins.sort_unstable();
    sort_nearly_sorted(&mut ends);
    let (len, mut begun, mut ended) = (begins.len() + ends.len(), 0, 0);
    begins.push(u64::MAX);
    ends.push(u64::MAX);
    (0..len).map(move |_| {
        let is_end = ends[ended] >> 31 < begins[begun] >> 31;
        let event = std::hint::select_unpredictable(is_end, ends[ended], begins[begun]);
        (begun, ended) = (begun + usize::from(!is_end), ended + usize::from(is_end));
        (event as usize & ((1 << 31) - 1), is_end)
    })
}

/// Insertion sort, as long as that is fast: an operation completes near the time when it began.
fn sort_nearly_sorted(numbers: &mut [u64]) {
    let mut moves = 0;
    for at in 1..numbers.len() {
        moves += at - sink(&mut numbers[..=at], |number| *number);
        if moves > 32 * numbers.len() {
            return numbers.sort_unstable();
        }
    }
}

/// Moves the last element to its place among the others, which are sorted. Returns that place.
fn sink<T: Copy, K: Ord>(sorted: &mut [T], key: impl Fn(&T) -> K) -> usize {
    let mut at = sorted.len() - 1;
    let last = sorted[at];
    while at > 0 && key(&sorted[at - 1]) > key(&last) {
        sorted[at] = sorted[at - 1];
        at -= 1;
    }
    sorted[at] = last;
    at
}

/// The events of one object. Operations that may never be linearized have no events: they are
/// grouped into [`Pool`]s.
pub(crate) struct Timeline {
    /// Item << 1 | whether it is the response.
    events: Vec<u32>,
    /// By item.
    entries: Vec<Open>,
    /// By class: one more than the event of its last invocation; 0 if there is none.
    pub(crate) invoked_until: Vec<u32>,
    /// The number of slots: the greatest number of operations open at once.
    pub(crate) slots: usize,
    /// The operations that may or may not take effect.
    pub(crate) pools: Vec<Pool>,
}

/// Interchangeable operations that may be linearized at any time after their invocation, or never.
pub(crate) struct Pool {
    /// The class they share.
    pub(crate) class: u32,
    /// The items, by invocation.
    pub(crate) items: Vec<u32>,
    /// By item: the event before which it was invoked.
    since: Vec<u32>,
}

impl Pool {
    /// The item to use at `event` after `used` others.
    pub(crate) fn next(&self, used: u32, event: u32) -> Option<u32> {
        let used = used as usize;
        (*self.since.get(used)? <= event).then(|| self.items[used])
    }
}

/// An event: its item, and whether it is the invocation or the response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum End {
    Invocation(u32),
    Response(u32),
}

impl Timeline {
    /// The timeline of these items of `object`. With `merge`, operations that may never take effect
    /// and that the model cannot tell apart share a pool.
    pub(crate) fn new(object: &Object<'_>, items: &[Item], merge: bool) -> Timeline {
        let entry = |(at, it): (usize, &Item)| {
            let (item, class, observer) = (at as u32, it.class, object.class(it).observer);
            Open { item, class, observer, slot: u32::MAX, end: u32::MAX }
        };
        let mut line = Timeline {
            events: Vec::with_capacity(2 * items.len()),
            entries: items.iter().enumerate().map(entry).collect(),
            invoked_until: vec![0; object.classes.len()],
            slots: 0,
            pools: Vec::new(),
        };
        let mut free = Vec::new();
        let mut pool_of = vec![usize::MAX; object.classes.len()];
        // Completions that share a stamp are deadlines set by the same event: any order is correct.
        for (i, is_end) in events(items) {
            let at = line.events.len() as u32;
            if !items[i].must() {
                line.pool(i, at, merge, &mut pool_of);
                continue;
            }
            let entry = &mut line.entries[i];
            if is_end {
                entry.end = at;
                free.push(entry.slot);
            } else {
                line.invoked_until[entry.class as usize] = at + 1;
                entry.slot = free.pop().unwrap_or_else(|| {
                    line.slots += 1;
                    line.slots as u32 - 1
                });
            }
            line.events.push((i as u32) << 1 | u32::from(is_end));
        }
        line
    }

    fn pool(&mut self, item: usize, since: u32, merge: bool, pool_of: &mut [usize]) {
        let class = self.entries[item].class;
        let known = pool_of[class as usize];
        let pool = if merge && known != usize::MAX {
            &mut self.pools[known]
        } else {
            pool_of[class as usize] = self.pools.len();
            self.pools.push(Pool { class, items: Vec::new(), since: Vec::new() });
            self.pools.last_mut().expect("one was just pushed")
        };
        pool.items.push(item as u32);
        pool.since.push(since);
    }

    /// The same order with the operations of each pool used in turn; `None` if a pool has too few
    /// of them, or one begins too late.
    pub(crate) fn each_once(&self, order: &[u32]) -> Option<Vec<u32>> {
        let mut pool_of = vec![None; self.entries.len()];
        for (p, pool) in self.pools.iter().enumerate() {
            pool.items.iter().for_each(|item| pool_of[*item as usize] = Some(p));
        }
        let mut used = vec![0; self.pools.len()];
        // The latest invocation so far of an operation from a pool.
        let mut begun = 0;
        let mut distinct = Vec::with_capacity(order.len());
        for &item in order {
            let Some(p) = pool_of[item as usize] else {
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
    pub(crate) fn len(&self) -> u32 {
        self.events.len() as u32
    }

    /// The event at `at`, if there is one.
    pub(crate) fn event_at(&self, at: u32) -> Option<End> {
        (at < self.len()).then(|| self.event(at))
    }

    /// The event at `at`.
    pub(crate) fn event(&self, at: u32) -> End {
        let event = self.events[at as usize];
        let item = event >> 1;
        if event & 1 == 0 { End::Invocation(item) } else { End::Response(item) }
    }

    /// What the search needs to know of an item.
    pub(crate) fn entry(&self, item: u32) -> Open {
        self.entries[item as usize]
    }
}

/// An operation that must be linearized, invoked before the cursor and not responded before it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Open {
    pub(crate) item: u32,
    pub(crate) class: u32,
    /// Whether its class is an observer.
    pub(crate) observer: bool,
    /// Unique among the operations open at the same time.
    pub(crate) slot: u32,
    /// The event of its response.
    end: u32,
}

/// A position on a timeline and the operations open there, earliest deadline first. Moving costs
/// time proportional to the distance, so that a depth-first search needs no copies of the list.
pub(crate) struct Cursor<'t> {
    line: &'t Timeline,
    /// The next event.
    pub(crate) at: u32,
    /// The operations invoked before it, by response, and how many of them have responded.
    invoked: Vec<Open>,
    responded: usize,
}

impl<'t> Cursor<'t> {
    pub(crate) fn new(line: &'t Timeline) -> Cursor<'t> {
        Cursor { line, at: 0, invoked: Vec::with_capacity(line.events.len() / 2), responded: 0 }
    }

    /// The open operations, by response.
    pub(crate) fn open(&self) -> &[Open] {
        &self.invoked[self.responded..]
    }

    /// Moves to an event, in either direction.
    pub(crate) fn seek(&mut self, at: u32) {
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
            End::Invocation(item) => {
                self.invoked.push(self.line.entry(item));
                sink(&mut self.invoked, |open| open.end);
            }
            End::Response(_) => self.responded += 1,
        }
        self.at += 1;
    }

    fn back(&mut self) {
        self.at -= 1;
        match self.line.event(self.at) {
            End::Invocation(item) => {
                let place = self.invoked.iter().rposition(|open| open.item == item);
                self.invoked.remove(place.expect("it was invoked before the cursor"));
            }
            End::Response(_) => self.responded -= 1,
        }
    }
}
