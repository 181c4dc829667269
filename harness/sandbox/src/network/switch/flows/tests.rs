use std::sync::{Arc, Mutex};

use danso_protocols::Event;
use danso_vocab::NodeId;
use proptest::prelude::*;

use super::super::packet::tests::{tcp, transport_checksum};
use super::super::packet::{FIN, RST, VNET_HEADER, long, put_word};
use super::super::segment::set_checksum;
use super::*;
use crate::network::{Close, Decision, HeldMessage, Route};
use crate::task::lock;

const REQUEST: &[u8] = b"POST /a HTTP/1.1\r\nContent-Length: 2\r\n\r\nhi";
const REPLY: &[u8] = b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok";
const CALLS: usize = 4;

/// Holds the messages with these numbers.
struct Holder(Vec<usize>, usize, Arc<Mutex<Vec<HeldMessage>>>);

impl CallObserver for Holder {
    fn message(&mut self, _: Route, _: Event, hold: &dyn Fn() -> HeldMessage) -> Decision {
        self.1 += 1;
        if !self.0.contains(&self.1) {
            return Decision::Pass;
        }
        lock(&self.2).push(hold());
        Decision::Hold
    }

    fn resumed(&mut self, _: u64, _: Party) {}

    fn ended(&mut self, _: u64, _: bool) {}
}

/// Two ends that send their streams through the flows, and what each has received.
struct World {
    flows: Flows,
    held: Arc<Mutex<Vec<HeldMessage>>>,
    orders: Arc<Mutex<Vec<(Ticket, Order)>>>,
    streams: [Vec<u8>; 2],
    /// The sequence number of the first byte of both streams.
    first: u32,
    sent: [usize; 2],
    /// How much of each stream has arrived, and the flags of the end that followed it.
    arrived: [usize; 2],
    ends: [u8; 2],
}

impl World {
    fn new(holds: Vec<usize>, first: u32) -> World {
        let (held, orders) = (Arc::default(), Arc::new(Mutex::new(Vec::new())));
        let (parties, queue) = ([1, 2].map(|id| Party::Node(NodeId(id))), Arc::clone(&orders));
        let observer = Box::new(Holder(holds, 0, Arc::clone(&held)));
        let order = Arc::new(move |ticket, order| lock(&queue).push((ticket, order)));
        let flows = Flows::new(&parties, VNET_HEADER, observer, order);
        let streams = [REQUEST, REPLY].map(|message| message.repeat(CALLS));
        let (sent, arrived, ends) = Default::default();
        let mut world = World { flows, held, orders, streams, first, sent, arrived, ends };
        world.segment(0, first.wrapping_sub(1), SYN, &[]);
        world.segment(1, first.wrapping_sub(1), SYN | ACK, &[]);
        world
    }

    fn segment(&mut self, from: usize, sequence: u32, flags: u8, data: &[u8]) {
        let mut packet = tcp(4, sequence, flags, data);
        if from == 1 {
            put_word(&mut packet, 20, 7411);
            put_word(&mut packet, 22, 4000);
            let layout = Layout::parse(&packet).unwrap();
            set_checksum(&mut packet, layout);
        }
        let frame = [&[0; VNET_HEADER], &packet[..]].concat();
        if self.flows.pass(from, 1 - from, &frame) {
            self.receive(from, &frame);
        }
        self.settle();
    }

    /// Sends up to `length` new bytes, after up to `again` that were sent before. The server answers
    /// only complete requests.
    fn send(&mut self, from: usize, again: usize, length: usize) {
        let limit = [CALLS * REQUEST.len(), self.arrived[0] / REQUEST.len() * REPLY.len()][from];
        let start = self.sent[from].saturating_sub(again);
        self.sent[from] = (self.sent[from] + length).min(limit);
        let data = self.streams[from][start..self.sent[from]].to_vec();
        self.segment(from, self.first.wrapping_add(start as u32), ACK, &data);
    }

    fn settle(&mut self) {
        let orders = std::mem::take(&mut *lock(&self.orders));
        orders.into_iter().for_each(|(ticket, order)| self.flows.apply(ticket, order));
        for Outgoing { from, frame, .. } in self.flows.take_outgoing() {
            self.receive(from, &frame);
        }
    }

    fn receive(&mut self, from: usize, frame: &[u8]) {
        let packet = &frame[VNET_HEADER..];
        let layout = Layout::parse(packet).unwrap();
        assert_eq!(transport_checksum(packet, layout), 0);
        let at = long(packet, layout.transport + 4).wrapping_sub(self.first) as usize;
        let (data, flags) = (&packet[layout.payload..], layout.flags(packet) & (FIN | RST));
        if !data.is_empty() {
            assert_eq!(self.ends[from], 0, "data follows the end");
            assert!(at <= self.arrived[from], "bytes were skipped");
            assert_eq!(data, &self.streams[from][at..at + data.len()]);
            self.arrived[from] = self.arrived[from].max(at + data.len());
        }
        if flags != 0 && self.ends[from] == 0 {
            assert_eq!(at, self.arrived[from], "a kernel would ignore this end");
            self.ends[from] = flags;
        }
    }

    fn order(&mut self, order: impl Fn(&HeldMessage)) {
        lock(&self.held).last().into_iter().for_each(order);
        self.settle();
    }
}

#[test]
fn a_pipeline_is_cut_at_the_start_of_a_message() {
    let mut world = World::new(vec![2], 7);
    world.send(0, 0, usize::MAX / 2);
    world.send(0, usize::MAX, 0);
    assert_eq!((world.arrived, world.ends), ([REQUEST.len(), 0], [0, 0]));
    world.order(|held| held.cut(Close::Fin));
    assert_eq!((world.arrived, world.ends), ([REQUEST.len(), 0], [FIN, RST]));
}

#[test]
fn a_late_request_arrives_after_its_sender_was_reset() {
    let mut world = World::new(vec![1], u32::MAX - 9);
    world.send(0, 0, REQUEST.len());
    world.order(HeldMessage::reset_sender);
    assert_eq!((world.arrived, world.ends), ([0, 0], [0, RST]));
    world.order(HeldMessage::resume);
    world.send(1, 0, REPLY.len());
    assert_eq!((world.arrived, world.ends), ([REQUEST.len(), 0], [0, RST]));
    world.order(|held| held.cut(Close::Reset));
    assert_eq!(world.ends, [RST, RST]);
}

/// Sends a request, and its reply byte by byte, with the order to close after it.
fn close_after(request: &[u8], reply: &[u8]) -> World {
    let mut world = World::new(vec![2], 0);
    world.streams = [request.repeat(2), reply.to_vec()];
    world.segment(0, 0, ACK, request);
    let mut is_ordered = false;
    for (at, byte) in reply.iter().enumerate() {
        world.segment(1, at as u32, ACK, &[*byte]);
        if !is_ordered && !lock(&world.held).is_empty() {
            world.order(HeldMessage::close_after_reply);
            is_ordered = true;
        }
    }
    assert_eq!((is_ordered, world.arrived[1]), (true, reply.len()));
    world
}

#[test]
fn a_connection_is_closed_after_the_last_byte_of_a_reply() {
    let chunked = b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n0\r\n\r\n";
    assert_eq!(close_after(REQUEST, REPLY).ends, [RST, FIN]);
    assert_eq!(close_after(REQUEST, chunked).ends, [RST, FIN]);
    assert_eq!(close_after(b"*2\r\n$3\r\nGET\r\n$1\r\na\r\n", b"$2\r\nok\r\n").ends, [RST, FIN]);
    assert_eq!(
        close_after(REQUEST, b"HTTP/1.0 200 OK\r\n\r\nuntil the server closes").ends,
        [0, 0]
    );
}

#[test]
fn a_reply_in_an_unknown_protocol_ends_with_the_next_request() {
    let mut world = close_after(b"get a\n", b"one\ntwo\n");
    assert_eq!(world.ends, [0, 0]);
    world.segment(0, 6, ACK, b"get a\n");
    assert_eq!((world.arrived[0], world.ends), (6, [RST, FIN]));
}

#[test]
fn a_half_open_connection_acknowledges_only_what_has_arrived() {
    let mut world = World::new(vec![2], 0);
    world.send(0, 0, REQUEST.len());
    world.send(1, 0, REPLY.len());
    world.order(HeldMessage::reset_sender);
    world.send(0, 0, 5);
    let ticket = lock(&world.held)[0].ticket;
    world.flows.apply(ticket, Order::Cut(Close::HalfOpen));
    let packet = world.flows.take_outgoing().remove(0).frame.split_off(VNET_HEADER);
    assert_eq!(
        long(&packet, Layout::parse(&packet).unwrap().transport + 8) as usize,
        REQUEST.len()
    );
}

#[test]
fn a_retransmission_is_not_new_data() {
    let mut world = World::new(vec![1], u32::MAX - 9);
    let position = |world: &World| lock(&world.held)[0].sent()[0].position();
    world.send(0, 0, REQUEST.len());
    let first = position(&world);
    world.send(0, REQUEST.len(), 0);
    assert_eq!(position(&world), first);
    world.send(0, 0, 1);
    assert_ne!(position(&world), first);
}

#[test]
fn the_number_of_flows_is_limited() {
    let mut flows = World::new(Vec::new(), 1).flows;
    (0..3 * MAX_FLOWS as u64)
        .for_each(|key| flows.open(key, [(0, Party::Clients), (1, Party::Node(NodeId(1)))]));
    assert!((MAX_FLOWS / 2..=MAX_FLOWS).contains(&flows.flows.len()));
}

proptest! {
    /// `World::receive` asserts it. Without a cut, everything arrives in the end.
    #[test]
    fn each_end_sees_a_prefix_of_the_bytes_of_the_other(
        holds in prop::collection::vec(1..=2 * CALLS, 0..4), first: u32, may_cut: bool,
        steps in prop::collection::vec((0..16usize, 0..30usize, 0..100usize), 0..60),
    ) {
        let mut world = World::new(holds, first);
        for (step, again, length) in steps {
            match step {
                10 if may_cut => world.order(|held| held.cut(Close::Reset)),
                11 if may_cut => world.order(|held| held.cut(Close::Fin)),
                12 if may_cut => world.order(HeldMessage::reset_sender),
                13 | 14 if may_cut => world.order(HeldMessage::close_after_reply),
                10.. => world.order(HeldMessage::resume),
                _ => world.send(step % 2, again, length),
            }
        }
        for round in 0..4 * CALLS {
            lock(&world.held).clear();
            world.settle();
            world.send(round % 2, 0, 1_000);
        }
        prop_assert!(may_cut || world.arrived == [REQUEST, REPLY].map(|it| CALLS * it.len()));
    }
}
