//! [`Restarts`]: partial restarts on the schedule of Luby, Sinclair and Zuckerman (1993): when the
//! search makes its latest decisions again, and in which order.

use super::MoveOrder;

/// The number of configurations that fail before a restart, at least.
const MIN_FAILURES: u64 = 500;
/// The number of events whose decisions are made again, at least.
const MIN_EVENTS: u32 = 300;
/// The number of restarts that only go back by events.
const EVENT_ONLY_RESTARTS: usize = 12;
/// The orders of candidates, in turn.
const ORDERS: [MoveOrder; 4] =
    [MoveOrder::Open, MoveOrder::Swaps, MoveOrder::Pools, MoveOrder::Deadline];

/// A dead end is usually caused by one decision not long ago, but trying all decisions since then may
/// take exponential time. So after some failures the search goes back a little and continues in another
/// order; sometimes it tries longer, and goes back further.
///
/// The decision may also be the use of an operation of unknown outcome that is missing now, any time
/// ago. So later, where there are many such operations, half of the restarts go back to a use instead.
pub(super) struct Restarts {
    taken: usize,
}

impl Restarts {
    pub(super) const FIRST: MoveOrder = ORDERS[0];

    pub(super) fn new() -> Restarts {
        Restarts { taken: 0 }
    }

    fn factor(&self) -> u64 {
        luby(self.taken.max(1) as u64)
    }

    /// The number of configurations that may fail before the next restart.
    pub(super) fn max_failures(&self) -> u64 {
        MIN_FAILURES * self.factor()
    }

    /// The number of events to go back.
    pub(super) fn events(&self) -> u32 {
        MIN_EVENTS.saturating_mul(u32::try_from(self.factor()).unwrap_or(u32::MAX))
    }

    /// The number of uses to go back, if not that of events.
    pub(super) fn uses(&self) -> Option<usize> {
        let by_uses = self.taken >= EVENT_ONLY_RESTARTS && self.taken / ORDERS.len() % 2 == 1;
        by_uses.then(|| 2 * self.factor() as usize)
    }

    /// Begins the next restart.
    pub(super) fn next(&mut self) -> MoveOrder {
        self.taken += 1;
        ORDERS[self.taken % ORDERS.len()]
    }
}

/// The sequence 1, 1, 2, 1, 1, 2, 4, 1, … of Luby, Sinclair and Zuckerman (1993), counted from 1:
/// limits in these proportions cost little more than the best one would.
fn luby(mut at: u64) -> u64 {
    loop {
        let bits = u64::BITS - at.leading_zeros();
        if at == (1 << bits) - 1 {
            return 1 << (bits - 1);
        }
        at -= (1 << (bits - 1)) - 1;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn limits_grow_slowly_and_return_to_the_least() {
        let limits: Vec<u64> = (1..=15).map(luby).collect();
        assert_eq!(limits, [1, 1, 2, 1, 1, 2, 4, 1, 1, 2, 1, 1, 2, 4, 8]);
        let mut restarts = Restarts::new();
        assert_eq!(restarts.next(), MoveOrder::Swaps);
        assert_eq!((restarts.max_failures(), restarts.events()), (MIN_FAILURES, MIN_EVENTS));
        (1..3).for_each(|_| _ = restarts.next());
        assert_eq!(
            (restarts.max_failures(), restarts.events()),
            (2 * MIN_FAILURES, 2 * MIN_EVENTS)
        );
        (3..EVENT_ONLY_RESTARTS).for_each(|_| _ = restarts.next());
        assert_eq!((restarts.max_failures(), restarts.uses()), (MIN_FAILURES, Some(2)));
    }
}
