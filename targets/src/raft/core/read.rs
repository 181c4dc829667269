//! Linearizable reads without log entries: ReadIndex (thesis 6.4).
//!
//! A leader that receives a read (1) waits until it has committed an entry of its own term, since
//! before that it does not know which entries are committed; (2) records its commit index; (3)
//! confirms that it is still the leader: a majority must answer a message sent after that moment;
//! (4) answers from its state once that has applied the recorded index. All reads of a batch share
//! one round, and any AppendEntries serves as the round's heartbeat.
//!
//! With leases (thesis 6.4.1) step 3 needs no round while a majority has answered recently: a node
//! that has received a message from a leader does not vote for the shortest election timeout, by
//! its own clock, and neither does a node that has just started. So no other leader is elected
//! until that much time after the answered message was *sent*, divided by how much faster another
//! clock may run. This does not need correct clocks, but clocks that run at about the same speed
//! and do not jump: monotonic ones.

use std::collections::{BTreeSet, VecDeque};

use super::replication::LeaderState;
use super::{Bug, Data, Raft, Role};
use crate::kit::Now;

/// The maximum number of sent messages remembered for a lease. A message that was dropped from this
/// list cannot extend the lease.
const MAX_SENT: usize = 1_024;

/// Identifies a read between [`Raft::read`] and [`Raft::take_reads`].
pub(crate) type ReadId = u64;

/// Reads in progress.
#[derive(Debug, Default)]
pub(super) struct Reads {
    /// Not part of a round yet.
    fresh: Vec<ReadId>,
    /// Part of a round: the `seq` that must be answered, the index that must be applied.
    asked: VecDeque<(u64, u64, Vec<ReadId>)>,
    confirmed: Vec<(ReadId, u64)>,
    refused: Vec<ReadId>,
}

impl LeaderState {
    /// Records that the current `seq` was sent at `time`.
    pub(super) fn note_sent(&mut self, time: u64) {
        if self.sent.len() >= MAX_SENT {
            self.sent.pop_front();
        }
        self.sent.push_back((self.seq, time));
    }
}

impl Reads {
    /// Refuses all reads: this node is not the leader any more.
    pub(super) fn refuse_all(&mut self) {
        self.refused.append(&mut self.fresh);
        self.refused.extend(self.asked.drain(..).flat_map(|(_, _, ids)| ids));
    }
}

impl<C: Data, S: Data> Raft<C, S> {
    /// Accepts a read. Returns `false` if this node is not the leader.
    pub(crate) fn read(&mut self, id: ReadId) -> bool {
        if self.role != Role::Leader {
            return false;
        }
        let alone =
            self.has_committed_in_term() && self.is_majority(&BTreeSet::from([self.config.id]));
        if self.config.bug == Some(Bug::StaleRead) || alone {
            self.reads.confirmed.push((id, self.commit));
        } else {
            self.reads.fresh.push(id);
        }
        true
    }

    /// The clock that measures leases.
    pub(super) fn lease_clock(&self, now: Now) -> u64 {
        if self.config.bug == Some(Bug::LeaseNoSkew) { now.wall } else { now.mono }
    }

    /// Confirms the waiting reads if no other leader can have been elected at `now`.
    pub(crate) fn read_by_lease(&mut self, now: Now) {
        let clock = self.lease_clock(now);
        let lease_start = self.leader_state.as_ref().and_then(|l| l.lease_start);
        let Some((lease, lease_start)) = self.config.lease.zip(lease_start) else { return };
        if clock < lease_start + lease && self.has_committed_in_term() {
            let commit = self.commit;
            self.reads.confirmed.extend(self.reads.fresh.drain(..).map(|id| (id, commit)));
        }
    }

    /// Reads that may be answered, each once the index beside it is applied; and reads that must be
    /// refused.
    pub(crate) fn take_reads(&mut self) -> (Vec<(ReadId, u64)>, Vec<ReadId>) {
        (std::mem::take(&mut self.reads.confirmed), std::mem::take(&mut self.reads.refused))
    }

    /// Whether reads wait for a round that can begin now.
    pub(super) fn wants_round(&self) -> bool {
        !self.reads.fresh.is_empty() && self.has_committed_in_term()
    }

    /// Assigns the waiting reads to the round that `seq`, about to be sent, begins.
    pub(super) fn begin_round(&mut self, seq: u64) {
        let ids = std::mem::take(&mut self.reads.fresh);
        self.reads.asked.push_back((seq, self.commit, ids));
    }

    /// Confirms the reads of all rounds up to `seq`, which a majority, including this node, has
    /// answered.
    pub(super) fn confirm_rounds(&mut self, seq: u64) {
        if let Some(leader_state) = &mut self.leader_state {
            while let Some((_, time)) = leader_state.sent.pop_front_if(|(sent, _)| *sent <= seq) {
                leader_state.lease_start = Some(time);
            }
        }
        while let Some((needed, index, ids)) = self.reads.asked.pop_front() {
            if needed > seq {
                self.reads.asked.push_front((needed, index, ids));
                break;
            }
            self.reads.confirmed.extend(ids.into_iter().map(|id| (id, index)));
        }
    }
}
