//! [`Queue`]: data of one direction of a connection that was read and not yet written. Bounded: the
//! reader waits when it is full.

use std::collections::VecDeque;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use tokio::sync::Notify;

/// The maximum number of bytes that wait because the link is closed or has limited bandwidth: not
/// much more than a socket buffers.
const MAX_BLOCKED_BYTES: usize = 256 << 10;
/// The maximum number of bytes in transit on a link with a delay: a link with high latency has more
/// data in flight.
const MAX_DELAYED_BYTES: usize = 8 << 20;
/// The overhead of an item in bytes.
const ITEM_OVERHEAD: usize = 64;

/// An item in transit.
#[derive(Debug)]
pub(super) struct Item {
    /// Its content.
    pub(super) node_events: StreamEvent,
    /// When it was read.
    pub(super) came: Instant,
    /// Its delay.
    pub(super) late: Duration,
}

/// The content of an item.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum StreamEvent {
    /// Bytes.
    Bytes(Vec<u8>),
    /// A regular close: the other direction may continue.
    Closed,
    /// The end of the whole connection, after all data sent before it.
    ConnectionEnd,
    /// A reset: the connection is over.
    Reset,
}

/// A queue between two halves of one task.
#[derive(Debug, Default)]
pub(super) struct Queue {
    inside: Mutex<QueueState>,
    came: Notify,
    went: Notify,
}

#[derive(Debug, Default)]
struct QueueState {
    items: VecDeque<Item>,
    bytes: usize,
}

impl Item {
    fn cost(&self) -> usize {
        match &self.node_events {
            StreamEvent::Bytes(bytes) => bytes.len() + ITEM_OVERHEAD,
            StreamEvent::Closed | StreamEvent::ConnectionEnd | StreamEvent::Reset => ITEM_OVERHEAD,
        }
    }
}

impl Queue {
    /// Appends an item; waits until there is space.
    pub(super) async fn push(&self, item: Item) {
        let room = if item.late.is_zero() { MAX_BLOCKED_BYTES } else { MAX_DELAYED_BYTES };
        loop {
            {
                let mut inside = self.inside.lock().unwrap_or_else(PoisonError::into_inner);
                if inside.bytes < room {
                    inside.bytes += item.cost();
                    inside.items.push_back(item);
                    break;
                }
            }
            self.went.notified().await;
        }
        self.came.notify_one();
    }

    /// Removes the next item; waits until there is one.
    pub(super) async fn pop(&self) -> Item {
        loop {
            {
                let mut inside = self.inside.lock().unwrap_or_else(PoisonError::into_inner);
                if let Some(item) = inside.items.pop_front() {
                    inside.bytes -= item.cost();
                    self.went.notify_one();
                    return item;
                }
            }
            self.came.notified().await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn item(length: usize) -> Item {
        let node_events = StreamEvent::Bytes(vec![0; length]);
        Item { node_events, came: Instant::now(), late: Duration::ZERO }
    }

    #[tokio::test]
    async fn who_reads_waits_when_it_is_full() {
        let queue = std::sync::Arc::new(Queue::default());
        queue.push(item(MAX_BLOCKED_BYTES)).await;
        let waiter = tokio::spawn({
            let queue = queue.clone();
            async move { queue.push(item(1)).await }
        });
        tokio::task::yield_now().await;
        assert!(!waiter.is_finished());
        assert_eq!(queue.pop().await.node_events, StreamEvent::Bytes(vec![0; MAX_BLOCKED_BYTES]));
        waiter.await.unwrap();
        assert_eq!(queue.pop().await.node_events, StreamEvent::Bytes(vec![0]));
    }
}
