//! AppendEntries, conflict back-off and the commit rule (paper 5.3 and 5.4.2).
//!
//! A leader has at most one message with entries in flight to each peer; while it waits for the
//! answer it still sends empty ones as heartbeats and for reads. An answer to a later message than
//! the one with entries shows that the latter, or its answer, was lost.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use danso_vocab::NodeId;

use super::members::Members;
use super::message::{AppendEntries, AppendResponse, AppendResult, InstallSnapshot, Message};
use super::{Bug, Content, Data, Event, Position, Raft, Role};
use crate::kit::Now;

/// State that only a leader has.
#[derive(Debug)]
pub(super) struct LeaderState {
    /// The last `seq` sent.
    pub(super) seq: u64,
    pub(super) peers: BTreeMap<NodeId, Progress>,
    /// Whether the commit index has advanced in this term.
    committed: bool,
    /// The send time of each `seq` that a majority has not answered yet, if leases are used.
    pub(super) sent: VecDeque<(u64, u64)>,
    /// The send time of the last `seq` that a majority has answered.
    pub(super) lease_start: Option<u64>,
}

/// The replication progress of a peer.
#[derive(Clone, Copy, Debug)]
pub(super) struct Progress {
    /// The next index to send (nextIndex).
    pub(super) next: u64,
    /// The logs match up to this index (matchIndex).
    pub(super) matched: u64,
    /// The `seq` of the message with entries or snapshot that has not been answered.
    pub(super) waiting: Option<u64>,
    /// The highest `seq` it answered.
    pub(super) answered: u64,
    /// When to send a message even if there are no entries for the peer.
    pub(super) heartbeat_due: u64,
}

impl<C: Data, S: Data> Raft<C, S> {
    /// Becomes leader after winning an election.
    pub(super) fn become_leader(&mut self, now: u64) {
        self.role = Role::Leader;
        self.leader = Some(self.config.id);
        let sent = VecDeque::new();
        let peers = BTreeMap::new();
        self.leader_state =
            Some(LeaderState { seq: 0, peers, committed: false, sent, lease_start: None });
        self.sync_progress(now);
        self.events.push(Event::Became(Role::Leader, self.term));
        // Entries of earlier terms are committed only along with one of this term (5.4.2), so the
        // leader must append one even without a client request.
        self.log.append(self.term, Content::Nothing);
        self.advance_commit();
    }

    /// Appends a command to the log and returns its position; `None` if this node is not the
    /// leader.
    pub(crate) fn propose(&mut self, command: C) -> Option<Position> {
        if self.role != Role::Leader {
            return None;
        }
        let index = self.log.append(self.term, Content::Command(command));
        self.advance_commit();
        Some(Position { term: self.term, index })
    }

    /// Updates the peers to the current members: only they receive messages from now on.
    pub(super) fn sync_progress(&mut self, now: u64) {
        let Some(leader_state) = &mut self.leader_state else { return };
        let progress = Progress {
            next: self.log.last().index + 1,
            matched: 0,
            waiting: None,
            answered: 0,
            heartbeat_due: now,
        };
        leader_state.peers.retain(|peer, _| self.members.nodes.contains(peer));
        for member in self.members.nodes.iter().filter(|m| **m != self.config.id) {
            leader_state.peers.entry(*member).or_insert(progress);
        }
    }

    /// Steps down if this leader is not a member any more and that change is committed.
    pub(super) fn step_down_if_removed(&mut self, now: u64) {
        let member = self.members.nodes.contains(&self.config.id);
        if self.role == Role::Leader && !member && self.members.at <= self.commit {
            self.become_follower(now, self.term);
            self.leader = None;
        }
    }

    /// When the next heartbeat is due.
    pub(super) fn heartbeat_due(&self) -> u64 {
        let peers = self.leader_state.iter().flat_map(|l| l.peers.values());
        peers.map(|p| p.heartbeat_due).min().unwrap_or(u64::MAX)
    }

    /// Sends each peer the entries it lacks or a heartbeat that is due, and begins a round for
    /// waiting reads.
    pub(super) fn send_appends(&mut self, now: Now) {
        let round = self.wants_round();
        let Some(mut leader_state) = self.leader_state.take() else { return };
        leader_state.seq += 1;
        let clock = self.lease_clock(now);
        let now = now.mono;
        let mut sent = false;
        if round {
            self.begin_round(leader_state.seq);
        }
        let last = self.log.last().index;
        for (peer, progress) in &mut leader_state.peers {
            let entries = progress.waiting.is_none() && progress.next <= last;
            if entries || round || now >= progress.heartbeat_due {
                let message = self.message_for(progress, leader_state.seq, entries);
                progress.heartbeat_due = now + self.config.heartbeat;
                self.messages.push((*peer, message));
                sent = true;
            }
        }
        if sent && self.config.lease.is_some() {
            leader_state.note_sent(clock);
        }
        self.leader_state = Some(leader_state);
    }

    fn message_for(&self, progress: &mut Progress, seq: u64, entries: bool) -> Message<C, S> {
        if entries {
            progress.waiting = Some(seq);
        }
        let prev = match self.log.term(progress.next - 1) {
            Some(term) => Position { index: progress.next - 1, term },
            // Only the snapshot contains what the peer lacks. While the snapshot is in flight,
            // heartbeats start at the log's base.
            None => match self.snapshot.as_ref().filter(|_| entries) {
                Some(snapshot) => {
                    let snapshot = snapshot.clone();
                    return Message::InstallSnapshot(InstallSnapshot {
                        term: self.term,
                        seq,
                        snapshot,
                    });
                }
                None => self.log.base(),
            },
        };
        let max = if entries { self.config.max_entries } else { 0 };
        Message::AppendEntries(AppendEntries {
            term: self.term,
            seq,
            prev,
            entries: self.log.slice(prev.index + 1, max),
            commit: self.commit,
        })
    }

    pub(super) fn on_append_entries(&mut self, now: u64, from: NodeId, m: AppendEntries<C>) {
        let whole = m.entries.iter().zip(m.prev.index + 1..).all(|(e, index)| e.index == index);
        // Two leaders in one term mean that an election was incorrect; there is no correct answer.
        if (m.term == self.term && self.role == Role::Leader) || !whole {
            return;
        }
        let result = if m.term < self.term {
            // The term in the answer makes the sender step down.
            AppendResult::Conflict { prev: m.prev.index, index: m.prev.index, term: None }
        } else {
            self.heard_from_leader(now, from);
            self.append_entries(&m)
        };
        self.send(
            from,
            Message::AppendResponse(AppendResponse { term: self.term, seq: m.seq, result }),
        );
    }

    /// Stores a leader's entries in the log (5.3).
    fn append_entries(&mut self, m: &AppendEntries<C>) -> AppendResult {
        let prev = m.prev.index;
        match self.log.term(prev) {
            Some(term) if term == m.prev.term => {}
            Some(term) => {
                let index = self.log.first_of_term_at(prev);
                return AppendResult::Conflict { prev, index, term: Some(term) };
            }
            None if prev > self.log.base().index => {
                let index = self.log.last().index + 1;
                return AppendResult::Conflict { prev, index, term: None };
            }
            // Before the base everything is committed, and so identical on all nodes.
            None => {}
        }
        for entry in &m.entries {
            match self.log.term(entry.index) {
                Some(term) if term == entry.term => continue,
                Some(_) if entry.index > self.log.base().index => self.overwrite(entry.index),
                None if entry.index > self.log.base().index => {}
                _ => continue,
            }
            if let Content::Members(nodes) = &entry.content {
                let nodes: BTreeSet<_> = nodes.iter().map(|n| NodeId(*n)).collect();
                self.members = Members { nodes, at: entry.index };
            }
            self.log.push(entry.clone());
        }
        let index = prev + m.entries.len() as u64;
        // Only entries known to match the leader's log count as committed here.
        self.commit = self.commit.max(m.commit.min(index).min(self.log.last().index));
        AppendResult::Matched { index }
    }

    /// Drops entries that conflict with the leader's log, starting at `index`.
    fn overwrite(&mut self, index: u64) {
        if index <= self.commit {
            // Leader completeness (5.4.3) rules this out unless a bug is configured: then the node
            // continues, like an implementation without this check.
            assert!(
                self.config.bug.is_some(),
                "refusing to drop entry {index}: {} is committed",
                self.commit
            );
            self.commit = index - 1;
        }
        self.log.truncate(index);
        self.look_up_members();
    }

    pub(super) fn on_append_response(&mut self, from: NodeId, m: AppendResponse) {
        let last = self.log.last().index;
        let Some(progress) = self.answered(from, m.term, m.seq) else { return };
        match m.result {
            AppendResult::Matched { index } => {
                progress.matched = progress.matched.max(index.min(last));
                progress.next = progress.next.max(progress.matched + 1);
                self.advance_commit();
            }
            AppendResult::Conflict { prev, index, term } if prev + 1 == progress.next => {
                if prev <= progress.matched {
                    // Either an old answer arrived late, or the peer has lost entries it had
                    // acknowledged. Starting over is correct in the first case and the only option
                    // in the second.
                    progress.matched = 0;
                }
                let hint = term.and_then(|t| self.log.last_of_term(t, prev)).map(|i| i + 1);
                let next = hint.unwrap_or(index).clamp(1, prev.max(1));
                if let Some(progress) =
                    self.leader_state.as_mut().and_then(|l| l.peers.get_mut(&from))
                {
                    progress.next = next.max(progress.matched + 1);
                }
            }
            AppendResult::Conflict { .. } => {}
        }
    }

    /// Records that a peer has answered `seq` in this term. `None` if the answer does not apply to
    /// the current state of this node.
    pub(super) fn answered(&mut self, from: NodeId, term: u64, seq: u64) -> Option<&mut Progress> {
        if term != self.term {
            return None;
        }
        let progress = self.leader_state.as_mut()?.peers.get_mut(&from)?;
        progress.answered = progress.answered.max(seq);
        if progress.waiting.is_some_and(|w| seq >= w) {
            progress.waiting = None;
        }
        // This node does not need an answer from itself.
        let leader_state = self.leader_state.as_ref()?;
        let round = self
            .quorum_value(|node| leader_state.peers.get(&node).map_or(u64::MAX, |p| p.answered));
        self.confirm_rounds(round);
        self.leader_state.as_mut()?.peers.get_mut(&from)
    }

    /// Commits the entries that a majority has (5.3), if the last of them is of this term (5.4.2).
    pub(super) fn advance_commit(&mut self) {
        let Some(leader_state) = &self.leader_state else { return };
        let last = self.log.last().index;
        let held = match self.config.bug {
            Some(Bug::CommitMinority) => last,
            // A node that is not in `peers` is this node itself.
            _ => {
                self.quorum_value(|node| leader_state.peers.get(&node).map_or(last, |p| p.matched))
            }
        };
        let own_term =
            self.log.term(held) == Some(self.term) || self.config.bug == Some(Bug::CommitOldTerm);
        if held > self.commit && own_term {
            self.commit = held;
            let first = self
                .leader_state
                .as_mut()
                .is_some_and(|l| !std::mem::replace(&mut l.committed, true));
            if first {
                self.events.push(Event::FirstCommit { index: held, term: self.term });
            }
        }
    }
}
