//! [`DelayQueue`]: delayed operations. They wait in one queue and not in a thread each, so that a
//! slow disk can delay many operations at the same time.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::io;
use std::sync::{Arc, Condvar, Mutex};
use std::time::{Duration, Instant};

use crate::task;
use crate::task::lock;

type Job = Box<dyn FnOnce() + Send>;

struct Waiting {
    due: Instant,
    /// Keeps jobs with the same due time in order.
    turn: u64,
    job: Job,
}

impl PartialEq for Waiting {
    fn eq(&self, other: &Self) -> bool {
        (self.due, self.turn) == (other.due, other.turn)
    }
}

impl Eq for Waiting {}

impl PartialOrd for Waiting {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Waiting {
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        (self.due, self.turn).cmp(&(other.due, other.turn))
    }
}

#[derive(Default)]
struct Queue {
    waiting: BinaryHeap<Reverse<Waiting>>,
    turn: u64,
    /// Ignore delays: all jobs are due at once.
    skip_delays: bool,
}

/// A queue of delayed operations and the thread that executes them.
#[derive(Clone)]
pub(super) struct DelayQueue(Arc<(Mutex<Queue>, Condvar)>);

impl DelayQueue {
    /// Starts the thread, which runs as long as the process.
    pub(super) fn new() -> io::Result<DelayQueue> {
        let later = DelayQueue(Arc::default());
        let shared = later.0.clone();
        task::spawn_thread("later", move || work(&shared))?;
        Ok(later)
    }

    /// Executes `job` after `delay`.
    pub(super) fn after(&self, delay: Duration, job: Job) {
        let (queue, bell) = &*self.0;
        let mut queue = lock(queue);
        queue.turn += 1;
        let waiting = Waiting { due: Instant::now() + delay, turn: queue.turn, job };
        queue.waiting.push(Reverse(waiting));
        bell.notify_one();
    }

    /// While on, nothing is delayed: a killed node exits only when its disk has answered all its
    /// requests.
    pub(super) fn skip_delays(&self, on: bool) {
        let (queue, bell) = &*self.0;
        lock(queue).skip_delays = on;
        bell.notify_one();
    }
}

fn work((queue, bell): &(Mutex<Queue>, Condvar)) {
    let mut held = lock(queue);
    loop {
        let now = Instant::now();
        let skip_delays = held.skip_delays;
        let wait = held.waiting.peek().map(|Reverse(w)| w.due.saturating_duration_since(now));
        held = match wait {
            Some(wait) if wait.is_zero() || skip_delays => {
                if let Some(Reverse(waiting)) = held.waiting.pop() {
                    drop(held);
                    (waiting.job)();
                    held = lock(queue);
                }
                held
            }
            Some(wait) => bell.wait_timeout(held, wait).unwrap_or_else(|e| e.into_inner()).0,
            None => bell.wait(held).unwrap_or_else(|e| e.into_inner()),
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn jobs_run_in_order_of_their_time_and_at_once_in_a_hurry() {
        let later = DelayQueue::new().unwrap();
        let (sender, receiver) = std::sync::mpsc::channel();
        for (millis, word) in [(60_000, "never"), (200, "second"), (1, "first")] {
            let sender = sender.clone();
            later
                .after(Duration::from_millis(millis), Box::new(move || sender.send(word).unwrap()));
        }
        assert_eq!(receiver.recv().unwrap(), "first");
        assert_eq!(receiver.recv().unwrap(), "second");
        later.skip_delays(true);
        assert_eq!(receiver.recv().unwrap(), "never");
    }
}
