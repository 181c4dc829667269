//! The loss, duplication and latency of simulated messages.

use danso_vocab::Rng;

use super::MS;

/// The behaviour of all links that are not cut. Times in ns.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Network {
    /// The percentage of messages between nodes that are lost until the faults heal.
    pub(crate) loss: u64,
    /// The percentage that is delivered twice.
    pub(crate) duplication: u64,
    /// The maximum latency of a message that is not delayed.
    pub(crate) latency: u64,
    /// One of this many messages is delayed.
    pub(crate) delay_odds: u64,
    /// The maximum latency of a delayed message.
    pub(crate) delay: u64,
    /// Whether loss and latency also apply to clients. Otherwise their links are fast, and lose only
    /// one answer in a hundred.
    pub(crate) affects_clients: bool,
}

impl Default for Network {
    fn default() -> Network {
        Network {
            loss: 4,
            duplication: 6,
            latency: 5 * MS,
            delay_odds: 20,
            delay: 200 * MS,
            affects_clients: false,
        }
    }
}

impl Network {
    /// How many copies of a message between nodes arrive.
    pub(super) fn copies(&self, healed: bool, rng: &mut Rng) -> usize {
        match rng.below(100) {
            drawn if drawn < self.loss => usize::from(healed),
            drawn if drawn < self.loss + self.duplication => 2,
            _ => 1,
        }
    }

    /// The latency of a message between nodes.
    pub(super) fn peer_latency(&self, rng: &mut Rng) -> u64 {
        let max = if rng.chance(1, self.delay_odds) { self.delay } else { self.latency };
        MS / 10 + rng.below(max)
    }

    /// The latency of a request or an answer.
    pub(super) fn client_latency(&self, rng: &mut Rng) -> u64 {
        if self.affects_clients { self.peer_latency(rng) } else { MS / 10 + rng.below(3 * MS) }
    }

    /// Whether a client's request is lost, unless the faults have healed.
    pub(super) fn loses_request(&self, rng: &mut Rng) -> bool {
        self.affects_clients && rng.chance(self.loss, 100)
    }

    /// Whether an answer to a client is lost, unless the faults have healed.
    pub(super) fn loses_answer(&self, rng: &mut Rng) -> bool {
        rng.chance(if self.affects_clients { self.loss } else { 1 }, 100)
    }
}
