//! [`Shortfall`]: traffic that a network lost or did not record, without any policy causing it.

use std::fmt;

use super::Party;

/// Traffic that a network lost, or did not record in its files. All zero on a machine that is fast
/// enough.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Shortfall {
    /// Packets that a party's kernel dropped before the network read them, because the queue was
    /// full.
    pub unread: Vec<(Party, u64)>,
    /// Packets that a receiver's kernel did not accept, and packets that could not be read.
    pub lost: u64,
    /// Packets to addresses outside of this network: broadcasts, other networks.
    pub strays: u64,
    /// Packets missing from captures, because the file is full or the disk too slow.
    pub uncaptured: u64,
    /// Packets and messages missing from the traffic log, for the same reasons.
    pub unlogged: u64,
}

impl Shortfall {
    /// Whether packets were lost that no policy dropped.
    pub fn is_loss(&self) -> bool {
        self.lost > 0 || self.unread.iter().any(|(_, count)| *count > 0)
    }
}

impl fmt::Display for Shortfall {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut words: Vec<String> = self
            .unread
            .iter()
            .filter(|(_, count)| *count > 0)
            .map(|(party, count)| format!("{count} packets of {party} dropped before the switch"))
            .collect();
        for (count, what) in [
            (self.lost, "packets lost by the kernel"),
            (self.strays, "packets to unknown addresses"),
            (self.uncaptured, "packets not captured"),
            (self.unlogged, "messages not in the traffic log"),
        ] {
            if count > 0 {
                words.push(format!("{count} {what}"));
            }
        }
        if words.is_empty() {
            words.push("nothing".to_owned());
        }
        out.write_str(&words.join(", "))
    }
}

#[cfg(test)]
mod tests {
    use danso_vocab::NodeId;

    use super::*;

    #[test]
    fn only_what_is_missing_is_said() {
        let n1 = Party::Node(NodeId(1));
        assert_eq!(Shortfall::default().to_string(), "nothing");
        let some = Shortfall {
            unread: vec![(n1, 7), (Party::Clients, 0)],
            strays: 2,
            ..Shortfall::default()
        };
        assert_eq!(
            some.to_string(),
            "7 packets of n1 dropped before the switch, 2 packets to unknown addresses"
        );
        assert!(some.is_loss() && !Shortfall { strays: 9, ..Shortfall::default() }.is_loss());
    }
}
