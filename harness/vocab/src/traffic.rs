//! [`Message`]: the sender, receiver, size, time and fate of data on the network. The lines of a
//! space-time diagram.

use std::fmt;

use strum::IntoStaticStr;

/// Packets that one end of a connection sent to the other at once, with the same fate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Message {
    /// When the first of its packets was sent, ns since the network was opened.
    pub sent: u64,
    /// When the first of its packets arrived; `None` if none did.
    pub arrived: Option<u64>,
    /// The sender: a node, `clients`, `control`.
    pub from: String,
    /// The intended receiver.
    pub to: String,
    /// `tcp`, `udp`, `icmp`, or a number.
    pub protocol: String,
    /// Source and destination port; 0 where there are none.
    pub ports: (u16, u16),
    /// Its payload without any header, bytes.
    pub bytes: u64,
    /// The number of its packets.
    pub packets: u64,
    /// TCP flags that were set in any of them, out of `S` (opens the connection), `F` (closes it),
    /// `R` (resets it); empty if none was.
    pub flags: String,
    /// Its fate.
    pub fate: Fate,
}

/// The fate of a packet. Where several apply, the last in this list.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum Fate {
    /// It arrived as it was sent.
    Passed,
    /// It arrived late.
    Delayed,
    /// It waited for its link to open.
    Held,
    /// It arrived after one that was sent later, or before one that was sent earlier.
    Reordered,
    /// It arrived twice.
    Doubled,
    /// It arrived with a flipped bit.
    Corrupted,
    /// Both ends received a reset instead.
    Reset,
    /// It was rejected, and its sender notified.
    Rejected,
    /// It was dropped without notification.
    Dropped,
}

impl Fate {
    /// All of them.
    pub const ALL: [Fate; 9] = [
        Fate::Passed,
        Fate::Delayed,
        Fate::Held,
        Fate::Reordered,
        Fate::Doubled,
        Fate::Corrupted,
        Fate::Reset,
        Fate::Rejected,
        Fate::Dropped,
    ];

    /// The word in files and reports.
    pub fn word(self) -> &'static str {
        self.into()
    }
}

impl fmt::Display for Fate {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(self.word())
    }
}
