//! [`EgressQueue`]: where packets leave the switch and are counted.

use std::os::fd::OwnedFd;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use danso_vocab::traffic::Fate;
use nix::errno::Errno;
use nix::unistd::write;

use super::meta::{Exit, PacketMeta};
use super::table::LinkTable;
use super::tap::Tap;
use super::{now, segment};

/// The maximum number of bytes that wait on all links together.
const MAX_QUEUED_BYTES: usize = 512 << 20;

/// A port: its file descriptor and the last byte of its address.
#[derive(Debug)]
pub(super) struct Port {
    pub(super) fd: OwnedFd,
    pub(super) host: u8,
}

/// The output side of all ports.
pub(super) struct EgressQueue {
    /// The offset of the IP packet in a frame.
    pub(super) offset: usize,
    pub(super) ports: Arc<Vec<Port>>,
    pub(super) table: Arc<LinkTable>,
    /// The number of waiting bytes.
    pub(super) waiting: usize,
    pub(super) tap: Option<Tap>,
}

impl EgressQueue {
    /// The exit of one link.
    pub(super) fn egress(&mut self, from: usize, to: usize) -> Egress<'_> {
        Egress { link: from * self.ports.len() + to, from, to, gate: self }
    }

    /// Writes a frame to a party; returns whether its kernel accepted it.
    fn hand(&mut self, to: usize, frame: &[u8]) -> bool {
        if let Some(tap) = &mut self.tap {
            tap.frame(to, now(), frame);
        }
        loop {
            match write(&self.ports[to].fd, frame) {
                Ok(_) => return true,
                Err(Errno::EINTR) => {}
                Err(error) => {
                    self.table.lost.fetch_add(1, Ordering::Relaxed);
                    tracing::debug!(port = self.ports[to].host, %error, "a packet is lost");
                    return false;
                }
            }
        }
    }
}

/// The exit of one link.
pub(super) struct Egress<'a> {
    gate: &'a mut EgressQueue,
    link: usize,
    from: usize,
    to: usize,
}

impl Egress<'_> {
    fn log(&mut self, frame: &[u8], meta: PacketMeta, ends: Option<Fate>) {
        if let Some(tap) = &mut self.gate.tap {
            tap.fate(self.link, now(), frame, meta, ends);
        }
    }
}

impl Exit for Egress<'_> {
    fn deliver(&mut self, frame: &[u8], meta: PacketMeta) {
        if self.gate.hand(self.to, frame) {
            let packets = segment::count(frame, self.gate.offset);
            self.gate.table.passed(self.link, packets);
            self.log(frame, meta, None);
        } else {
            self.log(frame, meta, Some(Fate::Dropped));
        }
    }

    fn answer(&mut self, frame: &[u8]) {
        self.gate.hand(self.from, frame);
    }

    fn stop(&mut self, frame: &[u8], meta: PacketMeta, refused: bool) {
        self.gate.table.stopped(self.link, segment::count(frame, self.gate.offset));
        self.log(frame, meta, Some(if refused { Fate::Rejected } else { Fate::Dropped }));
    }

    fn discard(&mut self, frame: &[u8], meta: PacketMeta) {
        self.log(frame, meta, Some(Fate::Dropped));
    }

    fn touch(&mut self) {
        self.gate.table.touched(self.link);
    }

    fn hold(&mut self, frame: &[u8]) {
        self.gate.table.stopped(self.link, segment::count(frame, self.gate.offset));
    }

    fn reserve(&mut self, bytes: usize) -> bool {
        let granted = self.gate.waiting + bytes <= MAX_QUEUED_BYTES;
        self.gate.waiting += if granted { bytes } else { 0 };
        granted
    }

    fn release(&mut self, bytes: usize) {
        self.gate.waiting -= bytes;
    }
}
