//! The state of a packet in transit, and the exit of a link.

/// The faults applied to a packet.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Marks(pub(super) u8);

impl Marks {
    pub(super) const HELD: Marks = Marks(1);
    pub(super) const DELAYED: Marks = Marks(2);
    pub(super) const OVERTAKEN: Marks = Marks(4);
    pub(super) const DUPLICATED: Marks = Marks(8);
    pub(super) const CORRUPTED: Marks = Marks(16);
    pub(super) const RESET: Marks = Marks(32);

    pub(super) fn with(self, other: Marks) -> Marks {
        Marks(self.0 | other.0)
    }

    pub(super) fn has(self, other: Marks) -> bool {
        self.0 & other.0 != 0
    }
}

/// The state of a packet in transit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct PacketMeta {
    /// When it was sent, in nanoseconds.
    pub(super) since: u64,
    /// The faults applied to it.
    pub(super) marks: Marks,
}

/// The exit of a lane.
pub(super) trait Exit {
    /// Delivers a frame to the receiver.
    fn deliver(&mut self, frame: &[u8], meta: PacketMeta);
    /// Sends a reply to the sender.
    fn answer(&mut self, frame: &[u8]);
    /// Drops a frame. `refused` says whether the sender is notified.
    fn stop(&mut self, frame: &[u8], meta: PacketMeta, refused: bool);
    /// Counts a packet, when the first fault is applied to it.
    fn touch(&mut self);
    /// Counts a packet that waits for its link to open.
    fn hold(&mut self, frame: &[u8]);
    /// Drops a packet that was waiting for its link to open.
    fn discard(&mut self, frame: &[u8], meta: PacketMeta);
    /// Reserves memory for a waiting packet; the limit applies to all links together.
    fn reserve(&mut self, bytes: usize) -> bool;
    /// Releases reserved memory.
    fn release(&mut self, bytes: usize);
}
