//! [`Orphans`]: the sockets that nodes have left in their kernel at a power failure.
//!
//! A real host would have lost them. So none of their segments passes, and the first one is answered
//! with a reset, which removes the socket. The kernel then resets whatever the peer still sends.

use std::collections::BTreeSet;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};

use super::packet::{Layout, RST, SYN};
use super::reply;
use crate::task::lock;

/// A port of the switch and a port of TCP, for the orphan and for its peer.
pub(super) type Ends = [(usize, u16); 2];

/// See the [module](self). Before the first power failure, a packet costs one atomic load.
#[derive(Debug, Default)]
pub(super) struct Orphans {
    has_any: AtomicBool,
    sockets: Mutex<BTreeSet<Ends>>,
}

impl Orphans {
    /// Replaces those at a port of the switch.
    pub(super) fn set(&self, port: usize, orphans: impl Iterator<Item = Ends>) {
        let mut sockets = lock(&self.sockets);
        sockets.retain(|[own, _]| own.0 != port);
        sockets.extend(orphans);
        self.has_any.store(!sockets.is_empty(), Ordering::Release);
    }

    /// The reset for the sender of a frame, if that is an orphan. The IP packet starts at `offset`.
    pub(super) fn answer(
        &self,
        from: usize,
        to: usize,
        frame: &[u8],
        offset: usize,
    ) -> Option<Vec<u8>> {
        if !self.has_any.load(Ordering::Acquire) {
            return None;
        }
        let packet = &frame[offset..];
        let layout = Layout::parse(packet).filter(|it| it.is_tcp() && !it.fragment)?;
        let (source, destination) = layout.ports(packet);
        let (ends, mut sockets) = ([(from, source), (to, destination)], lock(&self.sockets));
        if layout.flags(packet) & (SYN | RST) != 0 {
            // The orphan is gone, and its ports may be used again.
            sockets.remove(&ends);
        }
        sockets.contains(&ends).then(|| reply::reset(frame, offset, layout))?
    }
}
