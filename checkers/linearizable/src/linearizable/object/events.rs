//! The invocations and completions of an object in order.

use std::borrow::Cow;

use super::{Item, Object};

impl Object<'_> {
    /// The invocations and completions of these items in order: the position of the item, and whether
    /// it is the completion. Those of [`Object::items`] are sorted only once.
    pub(crate) fn events(&self, items: &[Item]) -> impl Iterator<Item = (usize, bool)> + use<'_> {
        let events: Cow<'_, [u32]> = match std::ptr::eq(items, &*self.items) {
            true => self.events.get_or_init(|| sorted(items)).into(),
            false => sorted(items).into(),
        };
        (0..events.len()).map(move |at| (events[at] as usize >> 1, events[at] & 1 == 1))
    }
}

/// Item << 1 | whether it is the completion.
fn sorted(items: &[Item]) -> Vec<u32> {
    // A stamp has 33 bits. Numbers are sorted and merged much faster than pairs.
    let event = |stamp: u64, at: usize| stamp << 31 | at as u64;
    let [mut begins, mut ends] = [(); 2].map(|()| Vec::with_capacity(items.len() + 1));
    for (at, item) in items.iter().enumerate() {
        begins.push(event(item.inv, at));
        if item.is_required() {
            ends.push(event(item.res, at));
        }
    }
    // They are in order already, unless that is the order in which a coarse clock saw them.
    begins.sort_unstable();
    sort_nearly_sorted(&mut ends);
    let (len, mut begun, mut ended) = (begins.len() + ends.len(), 0, 0);
    begins.push(u64::MAX);
    ends.push(u64::MAX);
    let next = |_| {
        let is_end = ends[ended] >> 31 < begins[begun] >> 31;
        let event = std::hint::select_unpredictable(is_end, ends[ended], begins[begun]);
        (begun, ended) = (begun + usize::from(!is_end), ended + usize::from(is_end));
        (event as u32) << 1 | u32::from(is_end)
    };
    (0..len).map(next).collect()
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
pub(crate) fn sink<T: Copy, K: Ord>(sorted: &mut [T], key: impl Fn(&T) -> K) -> usize {
    let mut at = sorted.len() - 1;
    let last = sorted[at];
    while at > 0 && key(&sorted[at - 1]) > key(&last) {
        sorted[at] = sorted[at - 1];
        at -= 1;
    }
    sorted[at] = last;
    at
}
