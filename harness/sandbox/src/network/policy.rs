//! [`Policy`]: the faults on one directed link. Plain data; the backends apply it.

use std::time::Duration;

use super::Ability;

/// The faults on a directed link. The default lets all traffic pass unchanged. "Packet" means a
/// real packet in the switch; a relay does not process packets, and its [`Ability`]s define which
/// faults it supports.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Policy {
    /// Whether traffic passes at all.
    pub block: Block,
    /// The delay of packets.
    pub delay: Delay,
    /// Packets that are dropped.
    pub loss: Chance,
    /// Packets that are duplicated.
    pub duplicate: Chance,
    /// Packets that are reordered: they overtake packets delayed before them or, without a delay,
    /// are overtaken by the next packet.
    pub reorder: Chance,
    /// Packets in which one bit after the IP header is flipped.
    pub corrupt: Chance,
    /// Whether the flipped bit is in the payload and the checksum is updated, so that the receiver
    /// accepts the packet. Packets without a payload stay unchanged.
    pub fix_checksum: bool,
    /// The bandwidth in bits per second; excess packets wait in a queue and are dropped when it is
    /// full.
    pub bandwidth: Option<u64>,
    /// The maximum length of IP packets in bytes. Longer ones are dropped without notifying the
    /// sender (a path-MTU black hole).
    pub longest: Option<u32>,
    /// TCP segments that cause a reset of both ends.
    pub reset: Chance,
    /// How much later than its data the close of a connection arrives.
    pub linger: Duration,
    /// Faults in HTTP responses.
    pub http: Option<Http>,
}

/// Whether traffic passes. If several faults apply to a link, the greatest value wins.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Block {
    /// All traffic passes.
    #[default]
    Open,
    /// All traffic waits, and passes in order when the link opens again.
    Hold,
    /// All traffic is rejected, and senders are notified by a reset or "unreachable".
    Reject,
    /// All packets are dropped and connections stall; senders are not notified.
    Drop,
}

/// How often a fault affects packets.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Chance {
    /// The fraction of affected packets, 0 to 1.
    pub share: f64,
    /// The correlation with the previous packet, from 0 (none) to below 1: faults occur in bursts,
    /// but affect the same fraction of packets.
    pub correlation: f64,
}

/// A random delay.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Delay {
    /// The mean.
    pub mean: Duration,
    /// The amount of variation: half the width (uniform), the standard deviation (normal), the
    /// scale of the tail (pareto).
    pub jitter: Duration,
    /// The distribution of the variation.
    pub distribution: Distribution,
}

/// The distribution of a delay's jitter. Negative delays count as zero.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Distribution {
    /// All delays in the range are equally likely.
    #[default]
    Uniform,
    /// A normal distribution.
    Normal,
    /// Mostly close to the mean, occasionally far above it (shape 3).
    Pareto,
}

/// Faults in HTTP responses.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Http {
    /// The fraction of affected responses, 0 to 1.
    pub share: f64,
    /// The fault.
    pub fault: HttpFault,
}

/// A fault in an HTTP response.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum HttpFault {
    /// The client receives this status and no body in place of the node's response. The node has
    /// executed the request.
    Status(u16),
    /// The response is delayed.
    Delay(Duration),
    /// The connection closes after this many bytes of the body.
    Truncate(u32),
}

impl Policy {
    /// Drops all traffic without notifying senders.
    pub const CUT: Policy = Policy::blocked(Block::Drop);

    /// Blocks traffic in this way, without other faults.
    pub const fn blocked(block: Block) -> Policy {
        const NEVER: Chance = Chance { share: 0.0, correlation: 0.0 };
        const DELAY: Delay = Delay {
            mean: Duration::ZERO,
            jitter: Duration::ZERO,
            distribution: Distribution::Uniform,
        };
        Policy {
            block,
            delay: DELAY,
            loss: NEVER,
            duplicate: NEVER,
            reorder: NEVER,
            corrupt: NEVER,
            fix_checksum: false,
            bandwidth: None,
            longest: None,
            reset: NEVER,
            linger: Duration::ZERO,
            http: None,
        }
    }

    /// Whether traffic passes unchanged.
    pub fn is_clean(&self) -> bool {
        *self == Policy::default()
    }

    /// Combines two policies: delays add up, independent probabilities combine, and the stricter of
    /// two limits applies.
    #[must_use]
    pub fn and(self, other: Policy) -> Policy {
        let tighter = |a: Option<u64>, b: Option<u64>| a.into_iter().chain(b).min();
        Policy {
            block: self.block.max(other.block),
            delay: self.delay.and(other.delay),
            loss: self.loss.and(other.loss),
            duplicate: self.duplicate.and(other.duplicate),
            reorder: self.reorder.and(other.reorder),
            corrupt: self.corrupt.and(other.corrupt),
            fix_checksum: self.fix_checksum || other.fix_checksum,
            bandwidth: tighter(self.bandwidth, other.bandwidth),
            longest: self.longest.into_iter().chain(other.longest).min(),
            reset: self.reset.and(other.reset),
            linger: self.linger + other.linger,
            http: other.http.or(self.http),
        }
    }

    /// The abilities that a backend needs for this policy.
    pub fn needs(&self) -> impl Iterator<Item = Ability> {
        let happens = |c: Chance| c.share > 0.0;
        [
            (self.block == Block::Drop, Ability::Cut),
            (self.block == Block::Reject, Ability::Reject),
            (self.block == Block::Hold, Ability::Hold),
            (self.delay != Delay::default(), Ability::Delay),
            (happens(self.loss), Ability::Loss),
            (happens(self.duplicate), Ability::Duplicate),
            (happens(self.reorder), Ability::Reorder),
            (happens(self.corrupt), Ability::Corrupt),
            (self.bandwidth.is_some(), Ability::Bandwidth),
            (self.longest.is_some(), Ability::Longest),
            (happens(self.reset), Ability::Reset),
            (!self.linger.is_zero(), Ability::Linger),
            (self.http.is_some(), Ability::Http),
        ]
        .into_iter()
        .filter_map(|(wanted, ability)| wanted.then_some(ability))
    }
}

impl Chance {
    /// Affects this fraction of packets, each independently.
    pub const fn new(share: f64) -> Chance {
        Chance { share, correlation: 0.0 }
    }

    fn and(self, other: Chance) -> Chance {
        Chance {
            share: 1.0 - (1.0 - self.share) * (1.0 - other.share),
            correlation: self.correlation.max(other.correlation),
        }
    }
}

impl Delay {
    fn and(self, other: Delay) -> Delay {
        let shape = if other.jitter > self.jitter { other } else { self };
        Delay {
            mean: self.mean + other.mean,
            jitter: self.jitter + other.jitter,
            distribution: shape.distribution,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_default_needs_nothing_and_changes_nothing() {
        let policy = Policy { loss: Chance::new(0.5), longest: Some(900), ..Policy::CUT };
        assert_eq!(policy.and(Policy::default()), policy);
        assert_eq!(Policy::default().and(policy), policy);
        assert_eq!(Policy::default().needs().count(), 0);
        assert!(Policy::default().is_clean() && !policy.is_clean());
    }

    #[test]
    fn both_at_once_is_the_worse_of_both() {
        let slow = Policy { bandwidth: Some(9), loss: Chance::new(0.5), ..Policy::default() };
        let slower = Policy { bandwidth: Some(5), loss: Chance::new(0.5), ..Policy::default() };
        let both = slow.and(slower);
        assert_eq!((both.bandwidth, both.loss.share), (Some(5), 0.75));
        assert_eq!(Policy::blocked(Block::Hold).and(Policy::CUT).block, Block::Drop);
        assert_eq!(both.needs().collect::<Vec<_>>(), [Ability::Loss, Ability::Bandwidth]);
    }
}
