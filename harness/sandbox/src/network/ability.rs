//! [`Ability`]: the faults that a backend can inject into a link. As a table, so that unsupported
//! faults are rejected during planning, before a network is opened.

use std::fmt;

use super::Backend;

/// A fault or feature that a backend may support.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Ability {
    /// All traffic is dropped; senders are not notified.
    Cut,
    /// One direction is cut, the other is not; acknowledgements count as traffic.
    OneWay,
    /// All traffic is rejected; senders are notified.
    Reject,
    /// Traffic is held back and delivered later.
    Hold,
    /// One TCP connection is held back while the others of its link continue.
    HoldConnection,
    /// Connections are reset.
    Reset,
    /// The close of a connection arrives late.
    Linger,
    /// Traffic arrives late.
    Delay,
    /// The bandwidth is limited.
    Bandwidth,
    /// Packets are dropped.
    Loss,
    /// Packets arrive twice.
    Duplicate,
    /// Packets are reordered.
    Reorder,
    /// Bits are flipped.
    Corrupt,
    /// Long packets are dropped.
    Longest,
    /// HTTP responses are replaced, delayed or truncated.
    Http,
    /// UDP is supported like TCP.
    Udp,
    /// Nodes may have IPv6 addresses.
    Ipv6,
    /// Traffic can be written to a file.
    Capture,
    /// The calls between nodes are decoded, and can be held or dropped.
    Calls,
}

impl Ability {
    /// All abilities, in the order of the tables.
    pub const ALL: [Ability; 19] = [
        Ability::Cut,
        Ability::OneWay,
        Ability::Reject,
        Ability::Hold,
        Ability::HoldConnection,
        Ability::Reset,
        Ability::Linger,
        Ability::Delay,
        Ability::Bandwidth,
        Ability::Loss,
        Ability::Duplicate,
        Ability::Reorder,
        Ability::Corrupt,
        Ability::Longest,
        Ability::Http,
        Ability::Udp,
        Ability::Ipv6,
        Ability::Capture,
        Ability::Calls,
    ];

    /// The name in tables and errors.
    pub fn word(self) -> &'static str {
        match self {
            Ability::Cut => "cut",
            Ability::OneWay => "one-way cut",
            Ability::Reject => "reject",
            Ability::Hold => "hold and release",
            Ability::HoldConnection => "hold one connection",
            Ability::Reset => "reset",
            Ability::Linger => "slow close",
            Ability::Delay => "delay",
            Ability::Bandwidth => "bandwidth",
            Ability::Loss => "loss",
            Ability::Duplicate => "duplicate",
            Ability::Reorder => "reorder",
            Ability::Corrupt => "corrupt",
            Ability::Longest => "blackhole of long packets",
            Ability::Http => "HTTP faults",
            Ability::Udp => "UDP",
            Ability::Ipv6 => "IPv6",
            Ability::Capture => "capture",
            Ability::Calls => "calls between services",
        }
    }
}

impl fmt::Display for Ability {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(self.word())
    }
}

impl Backend {
    /// The backends that `--network` can choose, best first.
    pub const ALL: [Backend; 4] = [Backend::Switch, Backend::Nft, Backend::Proxy, Backend::None];

    /// Whether this backend supports the ability.
    pub fn can(self, ability: Ability) -> bool {
        match self {
            // HTTP responses are not visible at packet level.
            Backend::Switch => !matches!(ability, Ability::Http),
            // Rules of the kernel's packet filter accept or drop packets, but cannot delay them.
            Backend::Nft => matches!(
                ability,
                Ability::Cut
                    | Ability::OneWay
                    | Ability::Reject
                    | Ability::Bandwidth
                    | Ability::Loss
                    | Ability::Longest
                    | Ability::Udp
            ),
            // A relay processes the bytes of connections, not the packets and acknowledgements that
            // carry them.
            Backend::Proxy => matches!(
                ability,
                Ability::Cut
                    | Ability::Reject
                    | Ability::Hold
                    | Ability::Reset
                    | Ability::Linger
                    | Ability::Delay
                    | Ability::Bandwidth
                    | Ability::Http
            ),
            Backend::None => matches!(ability, Ability::Udp),
            // Like `nft`, but a real interface merges packets before the filter can check their
            // original length; in addition the kernel's network emulator (netem).
            Backend::Hosts => matches!(
                ability,
                Ability::Cut
                    | Ability::OneWay
                    | Ability::Reject
                    | Ability::Bandwidth
                    | Ability::Loss
                    | Ability::Delay
                    | Ability::Duplicate
                    | Ability::Reorder
                    | Ability::Corrupt
                    | Ability::Udp
            ),
        }
    }

    /// The backends that support the ability, for error messages: `switch or proxy`.
    pub fn supporting(ability: Ability) -> String {
        let can = Backend::ALL.into_iter().filter(|b| b.can(ability));
        can.map(Backend::word).collect::<Vec<_>>().join(" or ")
    }
}

/// The abilities of all backends: one row per ability, which says for each backend whether it
/// supports the ability, in the order of [`Backend::ALL`].
pub fn table() -> [(Ability, [bool; Backend::ALL.len()]); Ability::ALL.len()] {
    Ability::ALL.map(|ability| (ability, Backend::ALL.map(|backend| backend.can(ability))))
}

/// The table of abilities as text, with aligned columns.
pub fn table_text() -> String {
    let first = Ability::ALL.map(|ability| ability.word().len()).into_iter().max().unwrap_or(0);
    let mut text = format!("{:first$}", "");
    for backend in Backend::ALL {
        text += &format!("  {:>6}", backend.word());
    }
    for (ability, can) in table() {
        text += &format!("\n{:first$}", ability.word());
        for can in can {
            text += &format!("  {:>6}", if can { "yes" } else { "-" });
        }
    }
    text + "\n"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_table_says_what_the_backends_say() {
        for (ability, can) in table() {
            for (backend, can) in Backend::ALL.into_iter().zip(can) {
                assert_eq!(can, backend.can(ability), "{backend:?} {ability:?}");
            }
        }
        let text = table_text();
        assert_eq!(text.lines().count(), Ability::ALL.len() + 1);
        let widths: Vec<_> = text.lines().map(|line| line.trim_end().len()).collect();
        assert!(widths.iter().all(|width| *width == widths[0]), "{text}");
        let row = text.lines().find(|line| line.starts_with("HTTP")).unwrap();
        assert_eq!(row.split_whitespace().collect::<Vec<_>>()[2..], ["-", "-", "yes", "-"]);
    }

    #[test]
    fn what_cannot_be_done_to_streams_is_refused_there() {
        assert!(!Backend::Proxy.can(Ability::OneWay));
        assert_eq!(Backend::supporting(Ability::OneWay), "switch or nft");
        assert_eq!(Backend::supporting(Ability::Http), "proxy");
    }
}
