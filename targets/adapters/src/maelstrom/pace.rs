//! [`Pace`]: limits the datagrams in flight to one node.
//!
//! Datagrams that arrive at a full buffer are lost, and without a fault no message may be lost. So
//! a sender waits once a certain number of unacknowledged bytes is in flight. It does not wait
//! long: without an acknowledgement the link may be cut, and then a message must be lost and not
//! delayed. From then on it sends without waiting, until the next acknowledgement arrives.

use std::collections::VecDeque;

/// The overhead of a datagram besides its own bytes, approximately as a kernel counts it.
const OVERHEAD: usize = 2_048;
/// At least one of this many datagrams requests an acknowledgement.
const ACK_INTERVAL: u64 = 16;

/// The data in flight to one node.
#[derive(Debug)]
pub(super) struct Pace {
    window: usize,
    next: u64,
    in_flight: VecDeque<(u64, usize)>,
    cost: usize,
    /// Whether it sends without waiting for acknowledgements.
    blind: bool,
    since_ack_request: u64,
}

impl Pace {
    /// At most this many bytes may be in flight.
    pub(super) fn new(window: usize) -> Pace {
        Pace {
            window,
            next: 1,
            in_flight: VecDeque::new(),
            cost: 0,
            blind: false,
            since_ack_request: 0,
        }
    }

    /// Whether a datagram of this length may be sent now.
    pub(super) fn has_room(&self, length: usize) -> bool {
        self.blind || self.in_flight.is_empty() || self.cost + length + OVERHEAD <= self.window
    }

    /// Records that a datagram of this length is sent: returns its number, and whether it requests
    /// an acknowledgement.
    pub(super) fn send(&mut self, length: usize) -> (u64, bool) {
        let number = self.next;
        self.next += 1;
        if !self.blind {
            self.in_flight.push_back((number, length + OVERHEAD));
            self.cost += length + OVERHEAD;
        }
        self.since_ack_request += 1;
        let requests_ack = self.since_ack_request >= ACK_INTERVAL || self.cost >= self.window / 4;
        if requests_ack {
            self.since_ack_request = 0;
        }
        (number, requests_ack)
    }

    /// The datagram with this number has arrived: all earlier ones have arrived, too, or are lost.
    pub(super) fn arrived(&mut self, number: u64) {
        while let Some((first, cost)) = self.in_flight.front().copied()
            && first <= number
        {
            self.in_flight.pop_front();
            self.cost -= cost;
        }
        self.blind = false;
    }

    /// No acknowledgement has arrived for too long.
    pub(super) fn give_up(&mut self) {
        self.in_flight.clear();
        self.cost = 0;
        self.blind = true;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_window_is_kept_until_nothing_is_heard() {
        let mut pace = Pace::new(8 * OVERHEAD);
        let mut asked = Vec::new();
        while pace.has_room(0) {
            let (number, requests_ack) = pace.send(0);
            asked.extend(requests_ack.then_some(number));
        }
        assert_eq!(asked, [2, 3, 4, 5, 6, 7, 8]);
        pace.arrived(3);
        assert!(pace.has_room(3 * OVERHEAD - OVERHEAD) && !pace.has_room(3 * OVERHEAD));
        pace.arrived(2);
        pace.give_up();
        let numbers: Vec<u64> = (0..100).map(|_| pace.send(0).0).collect();
        assert!(pace.has_room(1 << 30) && numbers == (9..109).collect::<Vec<_>>());
        pace.arrived(50);
        assert!(!pace.has_room(9 * OVERHEAD) || pace.in_flight.is_empty());
        assert!(!pace.blind);
    }

    #[test]
    fn one_datagram_may_always_be_sent() {
        let mut pace = Pace::new(10);
        assert!(pace.has_room(60_000));
        assert_eq!(pace.send(60_000), (1, true));
        assert!(!pace.has_room(1));
        pace.arrived(1);
        assert!(pace.has_room(60_000));
    }

    #[test]
    fn a_quiet_link_asks_now_and_then() {
        let mut pace = Pace::new(1 << 30);
        assert_eq!((0..64).filter(|_| pace.send(1).1).count(), 4);
    }
}
