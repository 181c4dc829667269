//! The log's time: the clock for leases and timeouts of a state machine.
//!
//! A leader stamps every command with a time when it appends it. All replicas see the same stamps,
//! so everything derived from them is deterministic.
//!
//! A stamp is not a wall-clock time. A new leader continues from the last stamp in its log and adds
//! the time its own monotonic clock has measured since its election. The last stamp was assigned
//! before that, so **between two entries the log's time never advances more than real time**
//! (provided that monotonic clocks run at the right speed; their absolute value does not matter).
//! Therefore nothing expires too early: a lease of one second lasts at least one second. It may
//! last longer, since the time does not advance while there is no leader.

use super::core::Raft;
use super::machine::Machine;
use super::replica::{Op, Replica};
use crate::kit::Now;

/// The starting point of a leader's time.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct LogClock {
    /// The term in which it measures time.
    term: u64,
    /// The log's time at the starting point.
    base: u64,
    /// The leader's own monotonic clock at the starting point.
    since: u64,
}

impl LogClock {
    /// The current time of the log; valid at a leader.
    pub(super) fn time<M: Machine>(
        &mut self,
        now: Now,
        raft: &Raft<Op<M::Command>, Replica<M>>,
        replica: &Replica<M>,
    ) -> u64 {
        if self.term != raft.term() {
            *self =
                LogClock { term: raft.term(), base: last_stamp(raft, replica), since: now.mono };
        }
        self.base + now.mono.saturating_sub(self.since)
    }
}

/// The time of the last command in the log, applied or not.
fn last_stamp<M: Machine>(raft: &Raft<Op<M::Command>, Replica<M>>, replica: &Replica<M>) -> u64 {
    let log = raft.log();
    let unapplied = (log.base().index + 1..=log.last().index).rev();
    let last = unapplied.filter_map(|i| log.get(i)).find_map(|e| e.command().map(|op| op.time));
    last.unwrap_or(0).max(replica.time())
}
