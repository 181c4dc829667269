//! [`each`]: work on many hosts, on a limited number of them at the same time: logging in costs
//! processor time on this machine, and copies share its network.

use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};

/// The number of hosts at the same time.
const MAX_PARALLEL_HOSTS: usize = 16;

/// Does `work` for every item. Returns the results in the order of the items, or all errors.
pub(super) fn each<T: Sync, R: Send>(
    items: &[T],
    work: impl Fn(usize, &T) -> Result<R, String> + Sync,
) -> Result<Vec<R>, String> {
    let (next, done) = (AtomicUsize::new(0), Mutex::new(Vec::new()));
    std::thread::scope(|scope| {
        for _ in 0..items.len().min(MAX_PARALLEL_HOSTS) {
            scope.spawn(|| {
                loop {
                    let at = next.fetch_add(1, Ordering::Relaxed);
                    let Some(item) = items.get(at) else { return };
                    let result = work(at, item);
                    done.lock().unwrap_or_else(|poisoned| poisoned.into_inner()).push((at, result));
                }
            });
        }
    });
    let mut done = done.into_inner().unwrap_or_else(|poisoned| poisoned.into_inner());
    done.sort_by_key(|(at, _)| *at);
    let (mut results, mut failed) = (Vec::new(), Vec::new());
    for (_, result) in done {
        match result {
            Ok(result) => results.push(result),
            Err(why) => failed.push(why),
        }
    }
    if failed.is_empty() { Ok(results) } else { Err(failed.join("; ")) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn results_keep_the_order_and_errors_are_complete() {
        let items: Vec<usize> = (0..100).collect();
        let running = AtomicUsize::new(0);
        let doubled = each(&items, |at, item| {
            assert!(running.fetch_add(1, Ordering::SeqCst) < MAX_PARALLEL_HOSTS);
            std::thread::yield_now();
            running.fetch_sub(1, Ordering::SeqCst);
            Ok(at + item)
        });
        assert_eq!(doubled.unwrap(), items.iter().map(|i| 2 * i).collect::<Vec<_>>());
        let failed =
            each(&items, |_, item| if item % 50 == 7 { Err(item.to_string()) } else { Ok(()) });
        assert_eq!(failed.unwrap_err(), "7; 57");
    }
}
