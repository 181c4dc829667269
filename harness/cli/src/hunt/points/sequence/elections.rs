//! Cuts off several successive leaders at their first messages. Each is left with entries that few
//! others have, as in figure 8 of the Raft paper (Ongaro and Ousterhout, 2014).
//!
//! A probe would find a new leader too late. But without a leader, a node that sends several messages
//! to each peer is winning an election, or has just won it.

use std::time::Duration;

use danso_vocab::{NodeId, Rng, Value};

use super::step::Step;
use super::{FIRST, NO_OUTAGE, POINT, Sequencer};

/// The number of leaders that are cut off after the first one.
const LEADERS: usize = 4;
/// The bounds of the messages to each peer that a node may send: for the vote, perhaps a pre-vote, and
/// its first entries.
const MESSAGES: (u64, u64) = (1, 6);

impl Sequencer {
    /// Each leader returns when the next one is cut off.
    pub(super) fn elections(&self, point: &str, nodes: &[NodeId], rng: &mut Rng) -> Vec<Step> {
        let later = (2..=LEADERS).map(|number| format!("leader{number}"));
        let labels: Vec<String> =
            [FIRST, POINT].map(str::to_owned).into_iter().chain(later).collect();
        let peers = nodes.len() as u64 - 1;
        let step = |(i, label): (usize, &String)| {
            let next = labels.get(i + 1);
            let lasts = if next.is_some() { NO_OUTAGE } else { self.failover() * 2 };
            // An isolated leader goes on to append entries; a killed one has no stale messages.
            let is_isolated =
                self.allows("partition") && (i == 0 || self.outage.is_none() || rng.chance(1, 2));
            let mut step = self.cut_off(label, lasts, is_isolated);
            if let Some(next) = next {
                step = step.until(next, "injected");
            }
            let Some(previous) = labels[..i].last() else {
                let leader = step.with("nodes", "primaries").with("primary", Value::Int(1));
                // The search for the leader may take a part of this time.
                let leader = leader.time("for", self.failover() / 4);
                return leader.with("without-leader", nodes[0].to_string());
            };
            let nth = rng.between(MESSAGES.0 * peers + 1, MESSAGES.1 * peers);
            step.after(previous, "injected")
                .with("point", point)
                .with("nth", nth.cast_signed())
                .with("reached-by", "others")
                // Until the election, followers still write to the previous leader.
                .time("delay", self.failover() / 3)
                .time("armed-for", self.failover() * 5)
        };
        labels.iter().enumerate().map(step).collect()
    }

    fn cut_off(&self, label: &str, lasts: Duration, is_isolated: bool) -> Step {
        match is_isolated {
            true => Step::new("partition", label, lasts).with("shape", "one"),
            false => self.outage(label, lasts),
        }
    }
}
