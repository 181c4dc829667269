//! [`ConnectionHolds`]: single TCP connections whose packets wait in front of their links.
//!
//! Invariant: the packets of a connection enter their link in the order in which they were sent. A
//! released hold therefore keeps taking packets until the forwarding thread has removed it. Without
//! holds a packet costs one atomic load.

use std::collections::BTreeSet;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};

use super::meta::{Exit, Marks, PacketMeta};
use super::packet::Layout;
use super::segment;
use crate::network::{ConnectionFilter, Endpoint, HeldConnection, Link, Party};
use crate::task::lock;

/// The maximum number of bytes that wait for one connection. TCP retransmits those beyond it.
const MAX_QUEUED_BYTES: usize = 32 << 20;

/// The holds of one switch, shared between the faults and the forwarding thread.
#[derive(Debug)]
pub(super) struct ConnectionHolds {
    /// The parties, by the numbers of their ports.
    parties: Vec<Party>,
    /// Whether there is a hold.
    active: AtomicBool,
    /// The next id, and the holds.
    holds: Mutex<(u64, Vec<Hold>)>,
}

#[derive(Debug)]
struct Hold {
    id: u64,
    filter: ConnectionFilter,
    /// The connections that have carried data, each with its lesser end first.
    seen: BTreeSet<(Endpoint, Endpoint)>,
    segments: u64,
    report: HeldConnection,
    waiting: Vec<Waiting>,
    bytes: usize,
    released: bool,
}

/// A frame that waits, and the numbers of its ports.
#[derive(Debug)]
pub(super) struct Waiting {
    pub(super) from: usize,
    pub(super) to: usize,
    pub(super) meta: PacketMeta,
    pub(super) frame: Vec<u8>,
}

impl ConnectionHolds {
    pub(super) fn new(parties: Vec<Party>) -> ConnectionHolds {
        ConnectionHolds { parties, active: AtomicBool::new(false), holds: Mutex::default() }
    }

    /// Whether any packet may have to wait.
    pub(super) fn is_active(&self) -> bool {
        self.active.load(Ordering::Acquire)
    }

    /// Begins a hold, and returns its id.
    pub(super) fn add(&self, mut filter: ConnectionFilter) -> u64 {
        filter.links.sort();
        let (next, holds) = &mut *lock(&self.holds);
        *next += 1;
        holds.push(Hold {
            id: *next,
            filter,
            seen: BTreeSet::new(),
            segments: 0,
            report: HeldConnection::default(),
            waiting: Vec::new(),
            bytes: 0,
            released: false,
        });
        self.active.store(true, Ordering::Release);
        *next
    }

    /// Ends a hold; the forwarding thread must then be woken.
    pub(super) fn release(&self, id: u64) -> HeldConnection {
        let (_, holds) = &mut *lock(&self.holds);
        let Some(hold) = holds.iter_mut().find(|hold| hold.id == id) else {
            return HeldConnection::default();
        };
        hold.released = true;
        hold.report.clone()
    }

    /// Removes the holds that have ended, and returns their frames in order.
    pub(super) fn take_released(&self) -> Vec<Waiting> {
        let (_, holds) = &mut *lock(&self.holds);
        let ended = holds.extract_if(.., |hold| hold.released);
        let waiting = ended.flat_map(|hold| hold.waiting).collect();
        self.active.store(!holds.is_empty(), Ordering::Release);
        waiting
    }

    /// Takes a frame that belongs to a held connection; returns whether it did. Its IP packet starts
    /// at `offset`.
    pub(super) fn take(
        &self,
        (from, to): (usize, usize),
        (frame, offset): (&[u8], usize),
        meta: PacketMeta,
        exit: &mut impl Exit,
    ) -> bool {
        let packet = &frame[offset..];
        let Some(layout) = Layout::parse(packet).filter(|layout| layout.is_tcp()) else {
            return false;
        };
        let (source, destination) = layout.ports(packet);
        let sender = Endpoint { party: self.parties[from], port: source };
        let receiver = Endpoint { party: self.parties[to], port: destination };
        let packets = segment::count(frame, offset);
        for hold in &mut lock(&self.holds).1 {
            if !hold.selects(sender, receiver, layout.length() > 0, packets) {
                continue;
            }
            if hold.bytes + frame.len() > MAX_QUEUED_BYTES {
                exit.stop(frame, meta, false);
                return true;
            }
            exit.hold(frame);
            hold.bytes += frame.len();
            let meta = PacketMeta { marks: meta.marks.with(Marks::HELD), ..meta };
            hold.waiting.push(Waiting { from, to, meta, frame: frame.to_vec() });
            return true;
        }
        false
    }
}

impl Hold {
    /// Counts these packets, and returns whether they must wait.
    fn selects(&mut self, from: Endpoint, to: Endpoint, has_data: bool, packets: u64) -> bool {
        let ConnectionFilter { links, port, nth, or_segment } = &self.filter;
        if links.binary_search(&Link { from: from.party, to: to.party }).is_err() {
            return false;
        }
        let has_port = port.is_none_or(|port| from.port == port || to.port == port);
        if self.report.ends.is_none() && has_data && has_port && !self.released {
            self.seen.insert((from.min(to), from.max(to)));
            self.segments += 1;
            self.report.candidates = self.seen.len();
            if self.seen.len() == *nth || Some(self.segments) == *or_segment {
                self.report.ends = Some((from, to));
            }
        }
        let Some((one, other)) = self.report.ends else { return false };
        let is_held = (from, to) == (one, other) || (from, to) == (other, one);
        if is_held {
            self.report.held += packets;
        } else if [from.party, to.party].iter().all(|it| [one.party, other.party].contains(it)) {
            self.report.passed += packets;
        }
        is_held
    }
}

#[cfg(test)]
mod tests {
    use danso_vocab::NodeId;

    use super::*;

    /// Which of these segments wait; each is from a port of n1 to a port of n2, or back if negative.
    fn held(
        port: Option<u16>,
        nth: usize,
        or_segment: Option<u64>,
        segments: &[(i32, u16, bool)],
    ) -> String {
        let (n1, n2) = (NodeId(1), NodeId(2));
        let holds = ConnectionHolds::new(Vec::new());
        let links = vec![Link::nodes(n2, n1), Link::nodes(n1, n2)];
        holds.add(ConnectionFilter { links, port, nth, or_segment });
        let mut hold = lock(&holds.holds).1.remove(0);
        let fates = segments.iter().map(|&(client, server, has_data)| {
            let near = Endpoint { party: Party::Node(n1), port: client.unsigned_abs() as u16 };
            let far = Endpoint { party: Party::Node(n2), port: server };
            let (from, to) = if client < 0 { (far, near) } else { (near, far) };
            if hold.selects(from, to, has_data, 1) { 'H' } else { '.' }
        });
        fates.collect()
    }

    #[test]
    fn only_the_selected_connection_waits() {
        let segments = [
            (3, 80, false),
            (1, 80, true),
            (-1, 80, true),
            (2, 81, true),
            (3, 80, true),
            (-2, 81, false),
            (1, 80, true),
        ];
        assert_eq!(held(None, 1, None, &segments), ".HH...H");
        assert_eq!(held(None, 2, None, &segments), "...H.H.");
        assert_eq!(held(Some(80), 2, None, &segments), "....H..");
        assert_eq!(held(Some(81), 2, None, &segments), ".......");
        assert_eq!(held(None, 4, Some(2), &segments), "..H...H");
    }
}
