//! [`Flow`]: one TCP connection, whose bytes are decoded by their sequence numbers.
//!
//! Invariant: each end receives a prefix of the other's bytes, and then a delay or the end of the
//! connection. No byte is forged, and none passes after one that is held or dropped. A flow uses
//! neither descriptors nor the clock.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use danso_protocols::{Decoder, Event, Side, TopicNames};

use super::packet::{ACK, FIN, Layout, RST, SYN, long};
use super::{reply, segment};
use crate::network::calls::{Order, Orders, Sent, Ticket};
use crate::network::{CallObserver, Close, Decision, HeldMessage, Party, Route};

/// The most bytes that wait in one direction. The sender retransmits those beyond it.
const MAX_HELD_BYTES: usize = 256 << 10;

/// A frame that enters the link between two ports.
pub(super) struct Outgoing {
    pub(super) from: usize,
    pub(super) to: usize,
    pub(super) frame: Vec<u8>,
}

/// What all flows share.
pub(super) struct Context {
    /// The offset of the IP packet in a frame.
    pub(super) offset: usize,
    pub(super) observer: Box<dyn CallObserver>,
    pub(super) orders: Orders,
    /// The frames to send in place of those that were taken.
    pub(super) outgoing: Vec<Outgoing>,
}

/// One end, and what it sends.
struct End {
    port: usize,
    party: Party,
    tcp_port: u16,
    /// The headers of its SYN, from which segments are forged; empty before that.
    syn: Vec<u8>,
    /// The sequence numbers of the first byte that is not decoded, and of the first that has not
    /// passed.
    decoded: u32,
    passed: u32,
    has_finished: bool,
    /// The id of its latest reply.
    reply: u64,
    held: Option<Held>,
    /// How a fault has ended the connection for it.
    closed: Option<Close>,
}

struct Held {
    number: u64,
    frames: Vec<Vec<u8>>,
    bytes: usize,
    /// The sequence number after them.
    next: u32,
}

/// See the [module](self).
pub(super) struct Flow {
    key: u64,
    pub(super) number: u64,
    /// The client and the server.
    ends: [End; 2],
    sent: Arc<[Sent; 2]>,
    decoder: Option<Decoder>,
    holds: u64,
    is_reset: bool,
    /// The hold of the reply after which the connection is to end.
    closing: Option<Ticket>,
}

/// Whether the sequence number `a` comes after `b`.
fn is_after(a: u32, b: u32) -> bool {
    a.wrapping_sub(b).cast_signed() > 0
}

fn other(side: Side) -> Side {
    if side == Side::Client { Side::Server } else { Side::Client }
}

impl Flow {
    /// A connection from the first of these ports and parties to the second, before its SYN.
    pub(super) fn new(
        key: u64,
        number: u64,
        ends: [(usize, Party); 2],
        topics: TopicNames,
    ) -> Flow {
        let ends = ends.map(|(port, party)| End {
            port,
            party,
            tcp_port: 0,
            syn: Vec::new(),
            decoded: 0,
            passed: 0,
            has_finished: false,
            reply: 0,
            held: None,
            closed: None,
        });
        Flow {
            key,
            number,
            ends,
            sent: Arc::default(),
            decoder: Some(Decoder::new(topics)),
            holds: 0,
            is_reset: false,
            closing: None,
        }
    }

    /// The side that sends from this port of the switch.
    pub(super) fn side(&self, port: usize) -> Side {
        if self.ends[0].port == port { Side::Client } else { Side::Server }
    }

    pub(super) fn is_held(&self) -> bool {
        self.ends.iter().any(|end| end.held.is_some())
    }

    /// Whether nothing more is to be decoded, held or dropped. A flow that a fault has cut stays,
    /// because the kernel of a killed process still retransmits.
    pub(super) fn is_over(&self) -> bool {
        let has_ended = self.is_reset || self.ends.iter().all(|end| end.has_finished);
        let is_cut = self.ends.iter().any(|end| end.closed.is_some());
        (has_ended || self.decoder.is_none()) && !is_cut && !self.is_held()
    }

    /// Handles a segment of `side`. Returns whether it passes unchanged.
    pub(super) fn pass(&mut self, side: Side, frame: &[u8], context: &mut Context) -> bool {
        let Some(ticket) = self.closing else { return self.admit(side, frame, context) };
        if side != ticket.side
            && self.has_new_data(side, &frame[context.offset..])
            && !self.is_in_reply(ticket)
        {
            // Only this shows that a burst has ended.
            self.apply(ticket, Order::Cut(Close::Fin), context);
        }
        if self.admit(side, frame, context) {
            self.send(side, frame.to_vec(), context);
        }
        self.close_if_replied(context);
        false
    }

    fn has_new_data(&self, side: Side, packet: &[u8]) -> bool {
        Layout::parse(packet).is_some_and(|layout| {
            let next = long(packet, layout.transport + 4).wrapping_add(layout.length() as u32);
            layout.length() > 0 && is_after(next, self.ends[side as usize].passed)
        })
    }

    fn is_in_reply(&self, ticket: Ticket) -> bool {
        self.decoder
            .as_ref()
            .is_some_and(|it| it.is_in_reply(self.ends[ticket.side as usize].reply))
    }

    /// Ends the connection if that was ordered, and the last byte of the reply has passed.
    fn close_if_replied(&mut self, context: &mut Context) {
        let Some(ticket) = self.closing else { return };
        if self.ends[ticket.side as usize].has_finished {
            self.closing = None;
        } else if !self.is_in_reply(ticket)
            && !self.decoder.as_ref().is_some_and(Decoder::is_opaque)
        {
            self.apply(ticket, Order::Cut(Close::Fin), context);
        }
    }

    /// [`Flow::pass`], without regard to the end of a reply.
    fn admit(&mut self, side: Side, frame: &[u8], context: &mut Context) -> bool {
        let arrives = self.ends[other(side) as usize].closed.is_none();
        let packet = &frame[context.offset..];
        let Some(layout) = Layout::parse(packet) else { return true };
        let (flags, sequence) = (layout.flags(packet), long(packet, layout.transport + 4));
        let is_only_ack = layout.length() == 0 && flags & (FIN | RST | SYN) == 0;
        let end = &mut self.ends[side as usize];
        if let Some(close) = end.closed {
            // The forged end may have been lost. After a FIN, only more data causes a reset.
            if close != Close::Fin || !is_only_ack {
                let answer = reply::reset(frame, context.offset, layout);
                answer.into_iter().for_each(|answer| self.send(other(side), answer, context));
            }
            return false;
        }
        if flags & SYN != 0 && end.syn.is_empty() {
            end.tcp_port = layout.ports(packet).0;
            end.syn = reply::like(frame, context.offset, layout, (0, 0), 0);
            (end.decoded, end.passed) = (sequence.wrapping_add(1), sequence.wrapping_add(1));
        }
        let next = sequence.wrapping_add(layout.length() as u32 + u32::from(flags & FIN != 0));
        let sent = &self.sent[side as usize];
        if flags & SYN != 0 || is_after(next, sent.position()) {
            sent.next.store(next, Ordering::Relaxed);
        }
        if flags & (FIN | RST) != 0 {
            sent.has_closed.store(true, Ordering::Relaxed);
        }
        if let Some(held) = end.held.as_mut().filter(|_| !is_only_ack) {
            let is_new = is_after(next, held.next) || flags & RST != 0;
            if is_new && !is_after(sequence, held.next) && held.bytes < MAX_HELD_BYTES {
                held.frames.push(frame.to_vec());
                (held.bytes, held.next) = (held.bytes + frame.len(), next);
            }
            return false;
        }
        self.is_reset |= flags & RST != 0;
        if !is_only_ack && flags & (SYN | RST) == 0 && !end.syn.is_empty() {
            let data = &packet[layout.payload..layout.end];
            if let Some(at) = self.decode(side, sequence, data, context) {
                let [before, frames] = segment::divide(frame, context.offset, at);
                before.into_iter().for_each(|frame| self.send(side, frame, context));
                let end = &mut self.ends[side as usize];
                end.held = Some(Held { number: self.holds, frames, bytes: frame.len(), next });
                end.passed = at;
                return false;
            }
            let end = &mut self.ends[side as usize];
            end.passed = if arrives && is_after(next, end.passed) { next } else { end.passed };
            end.has_finished |= flags & FIN != 0;
        }
        arrives
    }

    /// Decodes the new bytes of a segment, up to a message that is held. Returns the sequence number
    /// from which nothing may pass.
    fn decode(
        &mut self,
        side: Side,
        first: u32,
        data: &[u8],
        context: &mut Context,
    ) -> Option<u32> {
        let decoder = self.decoder.as_mut().filter(|_| !data.is_empty())?;
        let ports = [side, other(side)].map(|side| self.ends[side as usize].tcp_port);
        let (connection, to) = (self.number, self.ends[other(side) as usize].party);
        let end = &mut self.ends[side as usize];
        if is_after(first, end.decoded) {
            // The queue of the interface has dropped a segment.
            decoder.give_up();
            context.observer.ended(connection, false);
            end.decoded = first;
        }
        while let Some(rest @ [_, ..]) = data.get(end.decoded.wrapping_sub(first) as usize..) {
            let (length, event) = decoder.feed(side, rest);
            let start = end.decoded;
            end.decoded = start.wrapping_add(length as u32);
            // No message after the last reply may be held, since it would be dropped.
            let Some(event) = event.filter(|_| self.closing.is_none()) else { continue };
            if let Event::Reply(reply) = &event {
                end.reply = reply.id;
            }
            let route =
                Route { connection, from: end.party, to, may_replicate: decoder.may_replicate() };
            let ticket = Ticket { key: self.key, connection, side, hold: self.holds + 1 };
            let hold = || HeldMessage {
                ticket,
                orders: context.orders.clone(),
                sent: self.sent.clone(),
                ports,
                is_opaque: decoder.is_opaque(),
            };
            match context.observer.message(route, event, &hold) {
                Decision::Pass => {}
                Decision::Hold => {
                    self.holds += 1;
                    return Some(start);
                }
                Decision::Ignore => {
                    self.decoder = None;
                    return None;
                }
            }
        }
        None
    }

    /// Carries out an order for the hold of `ticket`.
    pub(super) fn apply(&mut self, ticket: Ticket, order: Order, context: &mut Context) {
        let side = ticket.side;
        match order {
            Order::Resume => {
                self.closing.take_if(|closing| *closing == ticket);
                self.resume(ticket, context);
            }
            Order::CloseAfterReply => {
                self.closing = Some(ticket);
                self.resume(ticket, context);
                self.close_if_replied(context);
            }
            Order::ResetSender => self.close(side, Close::Reset, context),
            Order::Cut(close) => {
                self.close(side, Close::Reset, context);
                self.close(other(side), close, context);
                self.ends.iter_mut().for_each(|end| end.held = None);
                (self.decoder, self.closing) = (None, None);
                context.observer.ended(self.number, true);
            }
        }
    }

    fn resume(&mut self, ticket: Ticket, context: &mut Context) {
        let side = ticket.side;
        let end = &mut self.ends[side as usize];
        let Some(held) = end.held.take_if(|held| held.number == ticket.hold) else {
            return;
        };
        context.observer.resumed(self.number, end.party);
        // What a sender has sent before it was reset still arrives.
        let closed = end.closed.take();
        for frame in held.frames {
            if self.admit(side, &frame, context) {
                self.send(side, frame, context);
            }
        }
        self.ends[side as usize].closed = closed;
    }

    /// Ends the connection for `side`, right after the bytes that it has received.
    fn close(&mut self, side: Side, close: Close, context: &mut Context) {
        if self.ends[side as usize].closed.is_some() {
            return;
        }
        let (own, peer) = (&self.ends[side as usize], &self.ends[other(side) as usize]);
        if let Some(layout) = peer.syn.get(context.offset..).and_then(Layout::parse) {
            let flags = match close {
                Close::Reset => ACK | RST,
                Close::Fin => ACK | FIN,
                // It covers only what the peer has received. A retransmission of the rest gets the RST.
                Close::HalfOpen => ACK,
            };
            let numbers = (peer.passed, own.passed);
            let forged = reply::like(&peer.syn, context.offset, layout, numbers, flags);
            self.send(other(side), forged, context);
        }
        self.ends[side as usize].closed = Some(close);
        self.sent[side as usize].is_cut.store(true, Ordering::Relaxed);
    }

    /// Sends a frame as `side`. An end that was closed gets only resets.
    fn send(&self, side: Side, frame: Vec<u8>, context: &mut Context) {
        let (from, to) = (&self.ends[side as usize], &self.ends[other(side) as usize]);
        let packet = &frame[context.offset..];
        if to.closed.is_none()
            || Layout::parse(packet).is_some_and(|it| it.flags(packet) & RST != 0)
        {
            context.outgoing.push(Outgoing { from: from.port, to: to.port, frame });
        }
    }
}
