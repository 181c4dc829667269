//! Terms, votes and pre-votes (paper 5.2 and 5.4.1; thesis 9.6).

use std::collections::BTreeSet;

use danso_vocab::NodeId;

use super::message::{Message, PreVoteResponse, VoteRequest, VoteResponse};
use super::{Data, Event, Raft, Role};

impl<C: Data, S: Data> Raft<C, S> {
    /// Starts an election, or first asks for pre-votes whether it could win one.
    pub(super) fn campaign(&mut self, now: u64) {
        self.reset_election_timer(now);
        self.leader = None;
        self.votes = BTreeSet::from([self.config.id]);
        if self.config.pre_vote {
            self.role = Role::PreCandidate;
            self.request_votes(now);
            if self.is_majority(&self.votes) {
                self.become_candidate(now);
            }
        } else {
            self.become_candidate(now);
        }
    }

    /// A node that is not a member waits until a leader adds it.
    pub(super) fn wait_for_leader(&mut self, now: u64) {
        self.leader = None;
        self.role = Role::Follower;
        self.reset_election_timer(now);
    }

    /// Becomes a candidate for the next term.
    fn become_candidate(&mut self, now: u64) {
        self.term += 1;
        self.vote = Some(self.config.id);
        self.role = Role::Candidate;
        self.votes = BTreeSet::from([self.config.id]);
        self.reset_election_timer(now);
        self.events.push(Event::Became(Role::Candidate, self.term));
        self.request_votes(now);
        if self.is_majority(&self.votes) {
            self.become_leader(now);
        }
    }

    /// Asks all members that have not granted a vote yet. Repeated until the election is over: a
    /// lost request must not cost a whole election timeout (5.5: retry indefinitely).
    pub(super) fn request_votes(&mut self, now: u64) {
        self.vote_request_due = now + self.config.heartbeat;
        let last = self.log.last();
        let message = match self.role {
            Role::PreCandidate => Message::PreVote(VoteRequest { term: self.term + 1, last }),
            _ => Message::RequestVote(VoteRequest { term: self.term, last }),
        };
        for member in self.members.nodes.difference(&self.votes) {
            if *member != self.config.id {
                self.messages.push((*member, message.clone()));
            }
        }
    }

    pub(super) fn on_pre_vote(&mut self, now: u64, from: NodeId, m: VoteRequest) {
        // A node that receives messages from a leader does not help to depose it: this prevents a
        // node that returns from a partition from disrupting the others (thesis 9.6).
        let granted = !self.has_recent_leader(now) && self.would_vote(from, m);
        let answer = PreVoteResponse { term: self.term, ballot: m.term, granted };
        self.send(from, Message::PreVoteResponse(answer));
    }

    /// Whether this node is the leader, or has received a message from a leader within the shortest
    /// election timeout.
    pub(super) fn has_recent_leader(&self, now: u64) -> bool {
        match (self.role, self.last_heard) {
            (Role::Leader, _) => true,
            (_, Some(last_heard)) => now < last_heard + self.config.election_min,
            (_, None) => false,
        }
    }

    pub(super) fn on_pre_vote_response(&mut self, now: u64, from: NodeId, m: PreVoteResponse) {
        if self.role != Role::PreCandidate || !m.granted || m.ballot != self.term + 1 {
            return;
        }
        self.votes.insert(from);
        if self.is_majority(&self.votes) {
            self.become_candidate(now);
        }
    }

    pub(super) fn on_request_vote(&mut self, now: u64, from: NodeId, m: VoteRequest) {
        let granted = self.would_vote(from, m);
        if granted {
            if self.vote.is_none() {
                self.events.push(Event::VotedFor(from, self.term));
            }
            self.vote = Some(from);
            self.reset_election_timer(now);
        }
        self.send(from, Message::VoteResponse(VoteResponse { term: self.term, granted }));
    }

    pub(super) fn on_vote_response(&mut self, now: u64, from: NodeId, m: VoteResponse) {
        if self.role != Role::Candidate || !m.granted || m.term != self.term {
            return;
        }
        self.votes.insert(from);
        if self.is_majority(&self.votes) {
            self.become_leader(now);
        }
    }

    /// Whether this node may vote for `from` in that election: one vote per term, and only for a
    /// log that is at least as up to date as its own (5.4.1). It cannot have voted yet in a term
    /// later than its own.
    fn would_vote(&self, from: NodeId, m: VoteRequest) -> bool {
        let free = m.term > self.term || self.vote.is_none_or(|v| v == from);
        m.term >= self.term && free && m.last >= self.log.last()
    }

    /// Becomes a follower in a term whose leader is not known yet.
    pub(super) fn become_follower(&mut self, now: u64, term: u64) {
        let newer = term > self.term;
        if newer {
            self.term = term;
            self.vote = None;
            self.leader = None;
        }
        if newer || self.role == Role::Candidate {
            self.events.push(Event::Became(Role::Follower, self.term));
        }
        if self.role == Role::Leader {
            self.leader_state = None;
            self.reads.refuse_all();
            self.reset_election_timer(now);
        }
        self.role = Role::Follower;
        self.votes.clear();
    }

    /// Records a message from the leader of this term.
    pub(super) fn heard_from_leader(&mut self, now: u64, leader: NodeId) {
        if self.role != Role::Follower {
            self.become_follower(now, self.term);
        }
        self.leader = Some(leader);
        self.last_heard = Some(now);
        self.reset_election_timer(now);
    }

    /// Draws a new election timeout (5.2: randomised, so that split votes are rare).
    pub(super) fn reset_election_timer(&mut self, now: u64) {
        let timeout = self.rng.between(self.config.election_min, self.config.election_max);
        self.election_due = now + timeout;
    }
}
