//! [`Slots`]: the times at which the workers of a load with a rate invoke operations.
//!
//! Time is divided into rounds, in each of which every worker has one slot, so the mean rate is exact.
//! For each round the seed gives an order of the workers, which is cut into groups. The workers of a
//! group start at random times within its part of the round. In half of the groups, two or more of
//! them start at the same time instead: a burst. A worker computes its slot alone, in constant time.

use std::time::Duration;

use danso_vocab::Rng;

/// How far a worker may be behind and still catch up. That compensates for the jitter of timers and
/// answers; the operations that were due during an outage are skipped.
const MAX_BACKLOG: Duration = Duration::from_millis(100);
/// The size of a group, and so of the largest burst. Simple servers have a listen backlog of 5.
const GROUP: u64 = 5;
const SHUFFLE_STEPS: u32 = 8;
const NS_PER_SECOND: u128 = 1_000_000_000;

/// The rate of a load.
#[derive(Clone, Copy)]
pub(crate) struct Rate {
    /// Operations per second, all workers together.
    pub(crate) per_second: u32,
    /// The seed of the start times.
    pub(crate) seed: u64,
}

/// The start of one operation.
pub(super) struct Slot {
    /// The time since the load began.
    pub(super) at: Duration,
    /// The seed that the workers of its burst have in common, if it is part of one.
    pub(super) burst: Option<u64>,
}

/// The slots of one worker.
pub(super) struct Slots {
    rate: Rate,
    workers: u64,
    worker: u64,
    round: u64,
}

impl Slots {
    pub(super) fn new(rate: Rate, workers: u32, worker: u32) -> Slots {
        let rate = Rate { per_second: rate.per_second.max(1), ..rate };
        Slots { rate, workers: workers.max(1).into(), worker: worker.into(), round: 0 }
    }

    /// The next slot. Of those more than [`MAX_BACKLOG`] before `now`, only the last one is used.
    pub(super) fn peek(&mut self, now: Duration) -> Slot {
        let elapsed = now.saturating_sub(MAX_BACKLOG).as_nanos();
        let due = (elapsed * u128::from(self.rate.per_second) / NS_PER_SECOND) as u64;
        self.round = self.round.max(due.saturating_sub(self.worker) / self.workers);
        self.drawn()
    }

    /// Like [`Slots::peek`], and moves on to the next round.
    pub(super) fn take(&mut self, now: Duration) -> Slot {
        let slot = self.peek(now);
        self.round += 1;
        slot
    }

    /// The time of this position in the current round, ns.
    fn time(&self, position: u64) -> u64 {
        let number = u128::from(self.round) * u128::from(self.workers) + u128::from(position);
        u64::try_from(number * NS_PER_SECOND / u128::from(self.rate.per_second)).unwrap_or(u64::MAX)
    }

    fn drawn(&self) -> Slot {
        let mut round = Rng::new(self.rate.seed.wrapping_add(self.round));
        let position = self.position(&mut round);
        let first = position - position % GROUP;
        let size = GROUP.min(self.workers - first);
        let mut group = Rng::new(round.bits().wrapping_add(first));
        let together = if size > 1 && group.chance(1, 2) { group.between(2, size) } else { 0 };
        let common = group.bits();
        let burst = (position - first < together).then_some(common);
        let mut times = if burst.is_some() { group } else { Rng::new(common ^ position) };
        let at = times.between(self.time(first), self.time(first + size));
        Slot { at: Duration::from_nanos(at), burst }
    }

    /// The worker's position in a random order of all workers, by the swap-or-not shuffle (Hoang,
    /// Morris and Rogaway), which needs no table.
    fn position(&self, rng: &mut Rng) -> u64 {
        (0..SHUFFLE_STEPS).fold(self.worker, |position, _| {
            let partner = (rng.below(self.workers) + self.workers - position) % self.workers;
            let swaps = (rng.bits() >> (position.max(partner) % 64)) & 1 == 1;
            if swaps { partner } else { position }
        })
    }
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use super::*;

    #[test]
    fn operations_that_were_due_during_an_outage_are_skipped() {
        // The second of two workers, each with a slot every 100 ms.
        let mut slots = Slots::new(Rate { per_second: 20, seed: 1 }, 2, 1);
        let mut round = |now| slots.take(Duration::from_millis(now)).at.as_millis() / 100;
        assert_eq!([0, 50, 290, 300].map(&mut round), [0, 1, 2, 3]);
        assert_eq!([10_000; 3].map(&mut round), [98, 99, 100]);
    }

    /// The slots of all workers in 100 s at 60 operations per second, each of which takes 10 ms.
    fn load(workers: u32, seed: u64) -> Vec<(u32, Duration, Option<u64>)> {
        let of_worker = |worker| {
            let mut slots = Slots::new(Rate { per_second: 60, seed }, workers, worker);
            let mut now = Duration::ZERO;
            std::iter::from_fn(move || {
                let Slot { at, burst } = slots.take(now);
                now = now.max(at) + Duration::from_millis(10);
                (at < Duration::from_secs(100)).then_some((worker, at, burst))
            })
        };
        (0..workers).flat_map(of_worker).collect()
    }

    #[test]
    fn drawn_times_keep_the_rate_and_depend_only_on_the_seed() {
        for workers in [1, 2, 3, 6, 10, 100] {
            assert_eq!(load(workers, 1).len(), 6_000, "{workers}");
            assert_eq!(load(workers, 1), load(workers, 1));
            assert_ne!(load(workers, 1), load(workers, 2));
        }
    }

    #[test]
    fn any_two_workers_start_together_in_some_burst() {
        for workers in [2, 3, 6, 7, 10] {
            let mut bursts = BTreeMap::<_, Vec<u32>>::new();
            for (worker, at, burst) in load(workers, 1).into_iter().filter(|it| it.2.is_some()) {
                bursts.entry((at, burst)).or_default().push(worker);
            }
            assert!(bursts.values().all(|burst| (2..=5).contains(&burst.len())), "{workers}");
            let in_bursts: usize = bursts.values().map(Vec::len).sum();
            assert!((1_500..3_300).contains(&in_bursts), "{workers}: {in_bursts}");
            let pairs = bursts.values().flat_map(|burst| {
                burst.iter().flat_map(move |one| burst.iter().map(move |other| (one, other)))
            });
            assert_eq!(pairs.collect::<BTreeSet<_>>().len() as u32, workers * workers);
        }
    }
}
