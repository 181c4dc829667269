//! [`CallObserver`]: receives the calls that the switch decodes, and may hold their messages.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};

use danso_protocols::{Event, Side};

use super::Party;

/// The TCP connection and the direction of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Route {
    /// The number of the connection in the run.
    pub connection: u64,
    /// Its sender.
    pub from: Party,
    /// Its receiver.
    pub to: Party,
    /// Whether the nodes of one cluster may use the protocol for their replication.
    pub may_replicate: bool,
}

/// What an observer decides about a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Decision {
    /// It continues.
    Pass,
    /// It waits, with all that its sender sends after it, for an order of its [`HeldMessage`].
    Hold,
    /// It continues, and its connection is no longer decoded.
    Ignore,
}

/// Runs on the forwarding thread, so it must not block.
pub trait CallObserver: Send {
    /// Whether it also receives the calls between the clients and nodes.
    fn observes_clients(&self) -> bool {
        false
    }

    /// A message is about to pass. To hold it, call `hold` and return [`Decision::Hold`].
    fn message(&mut self, route: Route, event: Event, hold: &dyn Fn() -> HeldMessage) -> Decision;

    /// The messages that `sender` has sent on this connection are no longer held.
    fn resumed(&mut self, connection: u64, sender: Party);

    /// The requests of a connection get no more replies; with `is_cut`, because of a fault.
    fn ended(&mut self, connection: u64, is_cut: bool);
}

/// How the receiver of a dropped message learns that its connection has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Close {
    /// By an RST.
    Reset,
    /// By a FIN, as if its peer had closed the connection.
    Fin,
    /// Only by the RST that answers its next segment, as if the host of its peer had rebooted.
    HalfOpen,
}

/// What happens to a held message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Order {
    Resume,
    /// It continues. A FIN follows the last byte of the reply that it begins, and its sender is
    /// reset. `Resume` withdraws this order.
    CloseAfterReply,
    /// It is dropped, and its sender is reset.
    Cut(Close),
    /// Its sender is reset. The receiver does not notice that, and nothing reaches the sender again.
    ResetSender,
}

/// The place of a held message in the switch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Ticket {
    pub(super) key: u64,
    pub(super) connection: u64,
    pub(super) side: Side,
    /// Distinguishes successive holds of one direction.
    pub(super) hold: u64,
}

/// Passes an order to the forwarding thread.
pub(super) type Orders = Arc<dyn Fn(Ticket, Order) + Send + Sync>;

/// What an end of a connection has sent, whether or not that has passed.
#[derive(Debug, Default)]
pub struct Sent {
    /// The sequence number after its last byte.
    pub(super) next: AtomicU32,
    pub(super) has_closed: AtomicBool,
    pub(super) is_cut: AtomicBool,
}

impl Sent {
    /// A number that changes with new data, and not with retransmissions.
    pub fn position(&self) -> u32 {
        self.next.load(Ordering::Relaxed)
    }

    /// Whether a fault has ended the connection for this end.
    pub fn is_cut(&self) -> bool {
        self.is_cut.load(Ordering::Relaxed)
    }

    /// Whether it includes a FIN or an RST.
    pub fn has_closed(&self) -> bool {
        self.has_closed.load(Ordering::Relaxed)
    }
}

/// A message that has not reached its receiver. It continues when this is dropped.
pub struct HeldMessage {
    pub(super) ticket: Ticket,
    pub(super) orders: Orders,
    /// By the client and by the server.
    pub(super) sent: Arc<[Sent; 2]>,
    /// The ports of its sender and of its receiver.
    pub ports: [u16; 2],
    /// Whether the protocol is encrypted or unknown.
    pub is_opaque: bool,
}

impl HeldMessage {
    /// What its sender and its receiver have sent on its connection.
    pub fn sent(&self) -> [&Sent; 2] {
        let sender = self.ticket.side as usize;
        [&self.sent[sender], &self.sent[1 - sender]]
    }

    /// Lets it continue, unless it was dropped.
    pub fn resume(&self) {
        (self.orders)(self.ticket, Order::Resume);
    }

    /// Lets a reply continue, and ends the connection after its last byte. If the protocol is opaque,
    /// that is when its receiver next sends data.
    pub fn close_after_reply(&self) {
        (self.orders)(self.ticket, Order::CloseAfterReply);
    }

    /// Ends the connection, and drops the message if it is still held.
    pub fn cut(&self, close: Close) {
        (self.orders)(self.ticket, Order::Cut(close));
    }

    /// Ends the connection for the sender only. The message can still be resumed.
    pub fn reset_sender(&self) {
        (self.orders)(self.ticket, Order::ResetSender);
    }
}

impl Drop for HeldMessage {
    fn drop(&mut self) {
        self.resume();
    }
}

impl fmt::Debug for HeldMessage {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.ticket.fmt(out)
    }
}
