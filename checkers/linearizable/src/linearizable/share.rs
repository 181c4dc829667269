//! [`in_rounds`]: divides the time among objects, so that a hard one does not delay all others.
//!
//! Checkers have no clock, so a [`Share`] counts work. An object that exceeds its share begins again in
//! the next round, with a larger one. A search that ends within its share is the same as one without a
//! limit, so verdicts and explanations do not depend on the shares.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering::Relaxed};

use danso_vocab::Stop;

/// The work for an object in the first round, and for each of its operations: about 50 ms, and more
/// than a search without much backtracking needs.
const FIRST_SHARE: u64 = 250_000;
const SHARE_PER_OP: u64 = 500;

/// The factor by which the shares grow. Work that is repeated is a small part of the next share.
const GROWTH: u64 = 8;

/// The work of one search, in moves that it has tried.
#[derive(Clone, Debug, Default)]
pub(crate) struct Share {
    spent: Arc<AtomicU64>,
    /// The limit, and the flag that is tripped there.
    limit: Option<(u64, Stop)>,
}

impl Share {
    /// A share with this limit, and the flag that is tripped there or with `stop`.
    pub(super) fn new(limit: Option<u64>, stop: &Stop) -> (Share, Stop) {
        let limit = limit.map(|limit| (limit, stop.child()));
        let stop = limit.as_ref().map_or(stop, |(_, stop)| stop).clone();
        (Share { spent: Arc::default(), limit }, stop)
    }

    pub(super) fn spend(&self, work: u64) {
        let spent = self.spent.fetch_add(work, Relaxed) + work;
        if let Some((_, stop)) = self.limit.as_ref().filter(|(limit, _)| spent > *limit) {
            stop.trip();
        }
    }

    pub(super) fn spent(&self) -> u64 {
        self.spent.load(Relaxed)
    }
}

/// The result of a search within a share.
pub(super) trait Attempt: Send {
    /// Whether it ended because its share or the time was used up.
    fn is_interrupted(&self) -> bool;

    /// [`Share::spent`].
    fn work(&self) -> u64;
}

/// The results for objects with these numbers of operations. `attempt` gets the position of one, and
/// the limit of its work as long as another one waits for a thread.
pub(super) fn in_rounds<T: Attempt>(
    sizes: &[usize],
    threads: usize,
    stop: &Stop,
    attempt: &(dyn Fn(usize, Option<u64>) -> T + Sync),
) -> Vec<T> {
    let mut results: Vec<Option<T>> = sizes.iter().map(|_| None).collect();
    let mut open: Vec<usize> = (0..sizes.len()).collect();
    if threads > 1 {
        // The largest first, so that no thread is left with a large one at the end.
        open.sort_by_key(|at| std::cmp::Reverse(sizes[*at]));
    }
    let mut factor = 1_u64;
    while !open.is_empty() {
        let (next, undecided) = (AtomicUsize::new(0), AtomicUsize::new(open.len()));
        let decide = |&at: &usize| {
            let share = (FIRST_SHARE + SHARE_PER_OP * sizes[at] as u64).saturating_mul(factor);
            let result = attempt(at, (undecided.load(Relaxed) > threads).then_some(share));
            undecided.fetch_sub(usize::from(!result.is_interrupted()), Relaxed);
            (at, result)
        };
        let worker = || -> Vec<(usize, T)> {
            let taken = std::iter::from_fn(|| open.get(next.fetch_add(1, Relaxed)));
            taken.take_while(|_| factor == 1 || !stop.is_tripped()).map(decide).collect()
        };
        for (at, result) in on_threads(threads.min(open.len()), &worker) {
            // The time may have ended an attempt before it got as far as the previous one.
            let is_better = |old: &T| !result.is_interrupted() || result.work() >= old.work();
            if results[at].as_ref().is_none_or(is_better) {
                results[at] = Some(result);
            }
        }
        open.retain(|at| {
            !stop.is_tripped() && results[*at].as_ref().is_some_and(T::is_interrupted)
        });
        factor = factor.saturating_mul(GROWTH);
    }
    results.into_iter().flatten().collect()
}

/// All that `worker` returns on this number of threads.
fn on_threads<T: Send>(threads: usize, worker: &(dyn Fn() -> Vec<T> + Sync)) -> Vec<T> {
    if threads <= 1 {
        return worker();
    }
    std::thread::scope(|scope| {
        let running: Vec<_> = (0..threads).map(|_| scope.spawn(worker)).collect();
        let ended = running.into_iter().map(|thread| thread.join());
        ended.flat_map(|it| it.unwrap_or_else(|panic| std::panic::resume_unwind(panic))).collect()
    })
}
