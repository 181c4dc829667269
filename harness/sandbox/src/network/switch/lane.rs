//! [`Lane`]: one directed link with an active policy. Uses neither descriptors nor the clock: the
//! caller passes the time, and an [`Exit`] receives the packets that leave.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use danso_vocab::Rng;

use super::close::{self, SplitSegment};
use super::meta::{Exit, Marks, PacketMeta};
use super::packet::Layout;
use super::{corrupt, reply};
use crate::network::draw::CorrelatedChance;
use crate::network::{Block, Policy};

/// How long a packet waits to be overtaken if no other arrives, in nanoseconds.
const REORDER_TIMEOUT_NS: u64 = 20_000_000;
/// The maximum number of packets that wait to be overtaken.
const MAX_PARKED: usize = 64;
/// The size of the queue for limited bandwidth: what the link sends in this time, in nanoseconds,
/// but at least some full packets, in bytes.
const QUEUE_TIME: u64 = 100_000_000;
const QUEUE_BYTES: usize = 30 * 1500;
/// The maximum number of bytes that wait on one link.
const MAX_QUEUED_BYTES: usize = 32 << 20;
/// The overhead of a waiting packet in bytes.
const OVERHEAD: usize = 96;

/// Converts to nanoseconds; saturates after centuries.
fn nanos(duration: Duration) -> u64 {
    u64::try_from(duration.as_nanos()).unwrap_or(u64::MAX / 4).min(u64::MAX / 4)
}

struct Waiting {
    at: u64,
    meta: PacketMeta,
    frame: Box<[u8]>,
}

/// An unmodified frame that waits for the link to open.
pub(super) struct Held {
    pub(super) meta: PacketMeta,
    pub(super) frame: Vec<u8>,
}

/// The state of one directed link.
pub(super) struct Lane {
    /// The offset of the IP packet in a frame.
    offset: usize,
    rng: Rng,
    loss: CorrelatedChance,
    duplicate: CorrelatedChance,
    reorder: CorrelatedChance,
    corrupt: CorrelatedChance,
    reset: CorrelatedChance,
    /// When the link has sent everything accepted so far, in nanoseconds.
    free_at: u64,
    /// When the last packet of the ordered queue leaves.
    last_at: u64,
    /// In order of departure.
    queue: VecDeque<Waiting>,
    /// Delayed ends of connections, by departure and number.
    late: BTreeMap<(u64, u64), Waiting>,
    numbered: u64,
    /// Packets that wait to be overtaken, the oldest first.
    parked: Vec<Waiting>,
    held: VecDeque<Held>,
    /// The size of everything that waits here.
    bytes: usize,
}

impl Lane {
    /// Creates an empty lane. `rng` is the source of all its random decisions.
    pub(super) fn new(offset: usize, rng: Rng) -> Lane {
        Lane {
            offset,
            rng,
            loss: CorrelatedChance::default(),
            duplicate: CorrelatedChance::default(),
            reorder: CorrelatedChance::default(),
            corrupt: CorrelatedChance::default(),
            reset: CorrelatedChance::default(),
            free_at: 0,
            last_at: 0,
            queue: VecDeque::new(),
            late: BTreeMap::new(),
            numbered: 0,
            parked: Vec::new(),
            held: VecDeque::new(),
            bytes: 0,
        }
    }

    /// When the next packet is due, in nanoseconds.
    pub(super) fn due(&self, policy: &Policy) -> Option<u64> {
        if policy.block == Block::Hold {
            return None;
        }
        let queued = self.queue.front().map(|w| w.at);
        let late = self.late.keys().next().map(|(at, _)| *at);
        let parked = self.parked.first().map(|w| w.at);
        queued.into_iter().chain(late).chain(parked).min()
    }

    /// Handles a frame on a closed link.
    pub(super) fn block(
        &mut self,
        block: Block,
        frame: &[u8],
        meta: PacketMeta,
        exit: &mut impl Exit,
    ) {
        if block == Block::Hold && self.reserve(frame.len(), exit) {
            let meta = PacketMeta { marks: meta.marks.with(Marks::HELD), ..meta };
            exit.hold(frame);
            self.held.push_back(Held { meta, frame: frame.to_vec() });
            return;
        }
        let refused = block == Block::Reject;
        exit.stop(frame, meta, refused);
        if refused && let Some(answer) = reply::refusal(frame, self.offset) {
            exit.answer(&answer);
        }
    }

    /// Handles a packet, which must not be a super-packet, on an open link.
    pub(super) fn pass(
        &mut self,
        policy: &Policy,
        now: u64,
        frame: &mut [u8],
        mut meta: PacketMeta,
        exit: &mut impl Exit,
    ) {
        let rng = &mut self.rng;
        let reset = self.reset.sample(policy.reset, rng);
        let lost = self.loss.sample(policy.loss, rng);
        let corrupt = self.corrupt.sample(policy.corrupt, rng);
        let twice = self.duplicate.sample(policy.duplicate, rng);
        let overtakes = self.reorder.sample(policy.reorder, rng);
        let length = frame.len() - self.offset;
        if lost || policy.longest.is_some_and(|longest| length > longest as usize) {
            exit.stop(frame, meta, false);
            return;
        }
        let layout = Layout::parse(&frame[self.offset..]);
        if reset
            && let Some(layout) = layout
            && let Some(answer) = reply::reset(frame, self.offset, layout)
        {
            exit.touch();
            exit.answer(&answer);
            let onward = reply::abort(frame, self.offset, layout);
            meta.marks = meta.marks.with(Marks::RESET);
            self.queue_up(policy, now, &onward, meta, exit);
            return;
        }
        let mut end = None;
        if corrupt && let Some(layout) = layout {
            let packet = &mut frame[self.offset..];
            let flipped = if policy.fix_checksum {
                corrupt::flip_and_fix_checksum(packet, layout, &mut self.rng)
            } else {
                corrupt::flip(packet, layout, &mut self.rng)
            };
            if flipped {
                mark(&mut meta, Marks::CORRUPTED, exit);
            }
        } else if !policy.linger.is_zero()
            && let Some(layout) = layout
        {
            end = close::part(frame, self.offset, layout);
        }
        if let Some(SplitSegment { data, end }) = end {
            let at = now.saturating_add(nanos(policy.linger));
            let mut meta = meta;
            mark(&mut meta, Marks::DELAYED, exit);
            self.linger(at, end, meta, exit);
            let Some(mut data) = data else { return };
            self.copies(policy, now, &mut data, meta, (twice, overtakes), exit);
        } else {
            self.copies(policy, now, frame, meta, (twice, overtakes), exit);
        }
    }

    fn copies(
        &mut self,
        policy: &Policy,
        now: u64,
        frame: &mut [u8],
        mut meta: PacketMeta,
        (twice, overtakes): (bool, bool),
        exit: &mut impl Exit,
    ) {
        if twice {
            mark(&mut meta, Marks::DUPLICATED, exit);
        }
        for _ in 0..=usize::from(twice) {
            let delayed = !policy.delay.mean.is_zero() || !policy.delay.jitter.is_zero();
            if overtakes && delayed {
                mark(&mut meta, Marks::OVERTAKEN, exit);
                exit.deliver(frame, meta);
            } else if overtakes && self.parked.len() < MAX_PARKED {
                self.park(now, frame, meta, exit);
            } else {
                self.queue_up(policy, now, frame, meta, exit);
                self.unpark(policy, now, exit);
            }
        }
    }

    /// Queues a packet in order: after the packets that the bandwidth limit or a delay holds back.
    fn queue_up(
        &mut self,
        policy: &Policy,
        now: u64,
        frame: &[u8],
        mut meta: PacketMeta,
        exit: &mut impl Exit,
    ) {
        let mut at = now;
        if let Some(rate) = policy.bandwidth {
            if self.free_at.saturating_sub(now) > room(rate) {
                exit.stop(frame, meta, false);
                return;
            }
            let time = line_time(frame.len() - self.offset, rate);
            self.free_at = self.free_at.max(now).saturating_add(time);
            at = self.free_at;
        }
        at = at.saturating_add(nanos(policy.delay.draw(&mut self.rng))).max(self.last_at);
        self.last_at = at;
        if at <= now && self.queue.is_empty() {
            exit.deliver(frame, meta);
        } else if self.reserve(frame.len(), exit) {
            mark(&mut meta, Marks::DELAYED, exit);
            self.queue.push_back(Waiting { at, meta, frame: frame.into() });
        } else {
            exit.stop(frame, meta, false);
        }
    }

    fn park(&mut self, now: u64, frame: &[u8], mut meta: PacketMeta, exit: &mut impl Exit) {
        if !self.reserve(frame.len(), exit) {
            exit.stop(frame, meta, false);
            return;
        }
        mark(&mut meta, Marks::OVERTAKEN, exit);
        let at = now.saturating_add(REORDER_TIMEOUT_NS);
        self.parked.push(Waiting { at, meta, frame: frame.into() });
    }

    /// Queues the parked packets, which have now been overtaken, the latest first.
    fn unpark(&mut self, policy: &Policy, now: u64, exit: &mut impl Exit) {
        while let Some(waiting) = self.parked.pop() {
            self.forget(waiting.frame.len(), exit);
            self.queue_up(policy, now, &waiting.frame, waiting.meta, exit);
        }
    }

    fn linger(&mut self, at: u64, end: Vec<u8>, meta: PacketMeta, exit: &mut impl Exit) {
        if !self.reserve(end.len(), exit) {
            exit.stop(&end, meta, false);
            return;
        }
        self.numbered += 1;
        let waiting = Waiting { at, meta, frame: end.into() };
        self.late.insert((at, self.numbered), waiting);
    }

    /// Delivers all packets that are due.
    pub(super) fn drain(&mut self, policy: &Policy, now: u64, exit: &mut impl Exit) {
        if policy.block == Block::Hold {
            return;
        }
        if self.parked.first().is_some_and(|first| first.at <= now) {
            self.unpark(policy, now, exit);
        }
        while let Some(waiting) = self.queue.pop_front_if(|first| first.at <= now) {
            self.forget(waiting.frame.len(), exit);
            exit.deliver(&waiting.frame, waiting.meta);
        }
        while let Some(first) = self.late.first_entry()
            && first.key().0 <= now
        {
            let waiting = first.remove();
            self.forget(waiting.frame.len(), exit);
            exit.deliver(&waiting.frame, waiting.meta);
        }
    }

    /// Applies a new policy. Returns the held frames, which must be sent again.
    pub(super) fn change(
        &mut self,
        policy: &Policy,
        now: u64,
        exit: &mut impl Exit,
    ) -> VecDeque<Held> {
        match policy.block {
            // All packets keep waiting.
            Block::Hold => return VecDeque::new(),
            Block::Drop | Block::Reject => self.clear(exit),
            Block::Open if policy.is_clean() => {
                self.make_due(now);
                self.late_due(now);
                self.drain(policy, now, exit);
                (self.free_at, self.last_at) = (0, 0);
            }
            Block::Open => {
                // No packet waits longer than one that arrives now may have to.
                let line = now.saturating_add(policy.bandwidth.map_or(0, room));
                self.free_at = self.free_at.min(line);
                let delay = nanos(policy.delay.mean) + nanos(policy.delay.jitter);
                self.make_due(line.saturating_add(delay));
                if policy.linger.is_zero() {
                    self.late_due(now);
                }
                self.drain(policy, now, exit);
            }
        }
        let held = std::mem::take(&mut self.held);
        for held in &held {
            self.forget(held.frame.len(), exit);
        }
        held
    }

    /// Makes all queued and parked packets due at `at` or earlier.
    fn make_due(&mut self, at: u64) {
        self.last_at = self.last_at.min(at);
        for waiting in self.queue.iter_mut().chain(&mut self.parked) {
            waiting.at = waiting.at.min(at);
        }
    }

    fn late_due(&mut self, at: u64) {
        let late = std::mem::take(&mut self.late);
        self.late = late.into_iter().map(|((due, n), w)| ((due.min(at), n), w)).collect();
    }

    /// Drops all packets in transit.
    fn clear(&mut self, exit: &mut impl Exit) {
        let queue = std::mem::take(&mut self.queue);
        let late = std::mem::take(&mut self.late).into_values();
        let parked = std::mem::take(&mut self.parked);
        for waiting in queue.into_iter().chain(late).chain(parked) {
            exit.stop(&waiting.frame, waiting.meta, false);
        }
        for held in std::mem::take(&mut self.held) {
            exit.discard(&held.frame, held.meta);
        }
        exit.release(self.bytes);
        (self.bytes, self.free_at, self.last_at) = (0, 0, 0);
    }

    fn reserve(&mut self, length: usize, exit: &mut impl Exit) -> bool {
        let cost = length + OVERHEAD;
        let granted = self.bytes + cost <= MAX_QUEUED_BYTES && exit.reserve(cost);
        self.bytes += if granted { cost } else { 0 };
        granted
    }

    fn forget(&mut self, length: usize, exit: &mut impl Exit) {
        self.bytes -= length + OVERHEAD;
        exit.release(length + OVERHEAD);
    }
}

/// How long a link with `rate` bits per second needs for this many bytes, in nanoseconds.
fn line_time(bytes: usize, rate: u64) -> u64 {
    let time = bytes as u128 * 8 * 1_000_000_000 / u128::from(rate.max(1));
    u64::try_from(time).unwrap_or(u64::MAX / 4)
}

/// The maximum backlog of a link with this rate, in nanoseconds.
fn room(rate: u64) -> u64 {
    QUEUE_TIME.max(line_time(QUEUE_BYTES, rate))
}

/// Marks a packet; only the first mark is counted.
fn mark(meta: &mut PacketMeta, marks: Marks, exit: &mut impl Exit) {
    if meta.marks.0 & !Marks::HELD.0 == 0 {
        exit.touch();
    }
    meta.marks = meta.marks.with(marks);
}

#[cfg(test)]
mod tests;
