//! The loop around a [node](super::Node): collect inputs, step, persist once, send and answer.
//!
//! Requests accumulate while the disk is busy, so that one fsync and one message to each peer serve
//! all of them.

use std::collections::BTreeMap;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use danso_vocab::NodeId;
use tokio::sync::{mpsc, oneshot};
use tokio::time::Instant;

use super::encoded::{Encoded, Output, list};
use super::http::Response;
use super::inbound::{Inbound, Reply};
use super::journal::Journal;
use super::log::log_line;
use super::peers::Outbox;
use super::{Now, Ticket};

/// The maximum number of inputs in one step.
const MAX_BATCH: usize = 1_024;

/// A node with its disk and its peers.
pub(super) struct Driver {
    node: Box<dyn Encoded>,
    journal: Journal,
    outbox: Outbox,
    inbound: mpsc::Receiver<Inbound>,
    clocks: Clocks,
    clients: BTreeMap<Ticket, oneshot::Sender<Response>>,
    tickets: u64,
}

impl Driver {
    /// A driver of this node.
    pub(super) fn new(
        node: Box<dyn Encoded>,
        journal: Journal,
        outbox: Outbox,
        inbound: mpsc::Receiver<Inbound>,
        clocks: Clocks,
    ) -> Driver {
        let clients = BTreeMap::new();
        Driver { node, journal, outbox, inbound, clocks, clients, tickets: 0 }
    }

    /// Runs until the disk fails or all senders of inputs are dropped.
    pub(super) async fn run(mut self) -> Result<(), String> {
        let mut batch = Vec::new();
        loop {
            let due = self.clocks.instant(self.node.due());
            tokio::select! {
                n = self.inbound.recv_many(&mut batch, MAX_BATCH) => if n == 0 { return Ok(()) },
                () = tokio::time::sleep_until(due) => {}
            }
            // Let other tasks deliver the inputs they already have before the next write.
            tokio::task::yield_now().await;
            while batch.len() < MAX_BATCH
                && let Ok(more) = self.inbound.try_recv()
            {
                batch.push(more);
            }
            let now = self.clocks.now();
            let mut slots = Vec::new();
            for inbound in batch.drain(..) {
                self.handle_inbound(now, inbound, &mut slots);
            }
            self.flush(now, slots)?;
        }
    }

    fn handle_inbound(&mut self, now: Now, inbound: Inbound, slots: &mut Vec<PendingReply>) {
        match inbound {
            Inbound::Request { request, reply } => {
                self.tickets += 1;
                let ticket = Ticket(self.tickets);
                self.clients.insert(ticket, reply);
                self.node.request(now, ticket, request);
            }
            Inbound::Messages { from, messages, reply } => {
                match (self.node.deliver(now, from, &messages), reply) {
                    (Ok(()), Some(reply)) => {
                        slots.push(PendingReply { to: from, messages: Vec::new(), reply });
                    }
                    (Ok(()), None) => {}
                    (Err(unread), Some(reply)) => drop(reply.send(Err(unread))),
                    (Err(unread), None) => {
                        log_line(&format!("cannot read what {from} answers: {unread}"))
                    }
                }
            }
            // A send fails only if the receiver does not wait for the result any more.
            Inbound::Health(reply) => drop(reply.send(self.node.health())),
            Inbound::Status(reply) => drop(reply.send(self.node.status())),
        }
    }

    fn flush(&mut self, now: Now, mut slots: Vec<PendingReply>) -> Result<(), String> {
        let Output { messages, answers, notices } = self.node.ready(now, &mut self.journal)?;
        for (to, message) in messages {
            match slots.iter_mut().find(|slot| slot.to == to) {
                Some(slot) => slot.messages.push(message),
                None => self.outbox.send(to, message),
            }
        }
        for PendingReply { messages, reply, .. } in slots {
            let body = if messages.is_empty() { Vec::new() } else { list(&messages) };
            // If the peer has timed out, its messages are lost, which the protocol tolerates.
            let _ = reply.send(Ok(body));
        }
        for (ticket, response) in answers {
            if let Some(client) = self.clients.remove(&ticket) {
                // A send fails only if the client has disconnected.
                let _ = client.send(response);
            }
        }
        notices.iter().for_each(|line| log_line(line));
        if self.journal.is_long() {
            self.node.compact(&mut self.journal)?;
        }
        Ok(())
    }
}

/// A peer that waits for the response to its POST.
struct PendingReply {
    to: NodeId,
    /// Each as JSON.
    messages: Vec<Vec<u8>>,
    reply: Reply,
}

/// A node's clocks.
#[derive(Clone, Copy, Debug)]
pub(super) struct Clocks {
    start: Instant,
}

impl Clocks {
    /// Clocks that start now.
    pub(super) fn start() -> Clocks {
        Clocks { start: Instant::now() }
    }

    /// The current time of both clocks.
    #[expect(clippy::disallowed_methods, reason = "a node has a wall clock, and it may be wrong")]
    pub(super) fn now(self) -> Now {
        let wall = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        let ns = |d: Duration| u64::try_from(d.as_nanos()).unwrap_or(u64::MAX);
        Now { mono: ns(self.start.elapsed()), wall: ns(wall) }
    }

    fn instant(self, mono: u64) -> Instant {
        // A wait of one day is equivalent to waiting for ever; the limit prevents an overflow.
        self.start + Duration::from_nanos(mono).min(self.start.elapsed() + DAY)
    }
}

const DAY: Duration = Duration::from_secs(86_400);
