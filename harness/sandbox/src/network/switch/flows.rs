//! [`Flows`]: the TCP connections whose calls are decoded.

use std::collections::BTreeMap;

use danso_protocols::TopicNames;

use super::flow::{Context, Flow, Outgoing};
use super::packet::{ACK, Layout, SYN};
use crate::network::calls::{Order, Orders, Ticket};
use crate::network::{CallObserver, Party};

/// Beyond this many connections, the older half is no longer decoded. Most of those have ended
/// unnoticed.
const MAX_FLOWS: usize = 8_192;

/// See the [module](self).
pub(super) struct Flows {
    /// The party at each port of the switch, if its calls are decoded.
    parties: Vec<Option<Party>>,
    flows: BTreeMap<u64, Flow>,
    /// The number of connections so far.
    opened: u64,
    /// A client of Kafka learns the id of a topic on one connection, and uses it on another.
    topics: TopicNames,
    context: Context,
}

impl Flows {
    /// `offset` is that of the IP packet in a frame.
    pub(super) fn new(
        parties: &[Party],
        offset: usize,
        observer: Box<dyn CallObserver>,
        orders: Orders,
    ) -> Flows {
        let is_observed = |party: &Party| match party {
            Party::Node(_) => true,
            Party::Clients => observer.observes_clients(),
            Party::Control => false,
        };
        let parties = parties.iter().map(|party| Some(*party).filter(is_observed)).collect();
        let context = Context { offset, observer, orders, outgoing: Vec::new() };
        Flows { parties, flows: BTreeMap::new(), opened: 0, topics: TopicNames::default(), context }
    }

    /// Handles a frame between two ports. Returns whether it passes unchanged.
    pub(super) fn pass(&mut self, from: usize, to: usize, frame: &[u8]) -> bool {
        let (Some(sender), Some(receiver)) = (self.parties[from], self.parties[to]) else {
            return true;
        };
        let packet = &frame[self.context.offset..];
        let Some(layout) = Layout::parse(packet).filter(|it| it.is_tcp() && !it.fragment) else {
            return true;
        };
        let (source, destination) = layout.ports(packet);
        let end = |port: usize, tcp: u16| (port as u64) << 16 | u64::from(tcp);
        let (one, other) = (end(from, source), end(to, destination));
        let key = u64::from(layout.version) << 56 | one.min(other) << 28 | one.max(other);
        if layout.flags(packet) & (SYN | ACK) == SYN && from != to {
            self.open(key, [(from, sender), (to, receiver)]);
        }
        let Some(flow) = self.flows.get_mut(&key) else { return true };
        let passes = flow.pass(flow.side(from), frame, &mut self.context);
        if flow.is_over() {
            self.forget(key);
        }
        passes
    }

    fn open(&mut self, key: u64, ends: [(usize, Party); 2]) {
        self.forget(key);
        self.opened += 1;
        if self.flows.len() >= MAX_FLOWS {
            let mut numbers: Vec<u64> = self.flows.values().map(|flow| flow.number).collect();
            let (_, middle, _) = numbers.select_nth_unstable(MAX_FLOWS / 2);
            let old = self.flows.extract_if(.., |_, flow| flow.number < *middle && !flow.is_held());
            old.for_each(|(_, flow)| self.context.observer.ended(flow.number, false));
        }
        self.flows.insert(key, Flow::new(key, self.opened, ends, self.topics.clone()));
    }

    fn forget(&mut self, key: u64) {
        if let Some(flow) = self.flows.remove(&key) {
            self.context.observer.ended(flow.number, false);
        }
    }

    /// Carries out an order, unless its connection is gone.
    pub(super) fn apply(&mut self, ticket: Ticket, order: Order) {
        let flow = self.flows.get_mut(&ticket.key).filter(|it| it.number == ticket.connection);
        let Some(flow) = flow else { return };
        flow.apply(ticket, order, &mut self.context);
        if flow.is_over() {
            self.forget(ticket.key);
        }
    }

    /// The frames that must be sent now, in order.
    pub(super) fn take_outgoing(&mut self) -> Vec<Outgoing> {
        std::mem::take(&mut self.context.outgoing)
    }
}

#[cfg(test)]
mod tests;
