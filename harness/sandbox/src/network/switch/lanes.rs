//! [`Lanes`]: the lanes of all links, and the timers that determine when to process each.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use danso_vocab::Rng;

use super::lane::Lane;
use crate::network::Policy;

/// Lanes by link number, created when the first fault applies to a link.
pub(super) struct Lanes {
    slots: Vec<Option<Box<Slot>>>,
    /// When to process which lane. Entries that differ from the lane's `armed` time are stale.
    timers: BinaryHeap<Reverse<(u64, usize)>>,
    offset: usize,
    rng: Rng,
}

struct Slot {
    lane: Lane,
    /// When the timers process it next, in nanoseconds.
    armed: Option<u64>,
}

impl Lanes {
    /// Creates no lanes yet. Each lane gets a random stream that is split from `rng` by the link's
    /// number; `offset` is the offset of the IP packet in a frame.
    pub(super) fn new(links: usize, offset: usize, rng: Rng) -> Lanes {
        let slots = (0..links).map(|_| None).collect();
        Lanes { slots, timers: BinaryHeap::new(), offset, rng }
    }

    /// The lane of a link; created if necessary.
    pub(super) fn at(&mut self, link: usize) -> &mut Lane {
        let slot = self.slots[link].get_or_insert_with(|| {
            let rng = self.rng.split(&format!("link {link}"));
            Box::new(Slot { lane: Lane::new(self.offset, rng), armed: None })
        });
        &mut slot.lane
    }

    /// The lane of a link, if it was created.
    pub(super) fn get(&mut self, link: usize) -> Option<&mut Lane> {
        self.slots[link].as_mut().map(|slot| &mut slot.lane)
    }

    /// Sets a timer for the next due packet of the lane.
    pub(super) fn arm(&mut self, link: usize, policy: &Policy) {
        let Some(slot) = &mut self.slots[link] else { return };
        let due = slot.lane.due(policy);
        if due != slot.armed {
            slot.armed = due;
            self.timers.extend(due.map(|due| Reverse((due, link))));
        }
    }

    /// When the next timer is due, in nanoseconds. The timer may be stale.
    pub(super) fn next(&self) -> Option<u64> {
        self.timers.peek().map(|Reverse((due, _))| *due)
    }

    /// Returns a link on which a packet is due. Its timer must be set again.
    pub(super) fn due(&mut self, now: u64) -> Option<usize> {
        while self.next()? <= now {
            let Reverse((at, link)) = self.timers.pop()?;
            if let Some(slot) = &mut self.slots[link]
                && slot.armed == Some(at)
            {
                slot.armed = None;
                return Some(link);
            }
        }
        None
    }
}
