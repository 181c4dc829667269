//! A whole node without its shell: the protocol, the state machine, and the waiting requests.
//!
//! [`Node::step`] processes one input; [`Node::ready`], called once after a batch of them, returns
//! what to persist, to send and to answer, in that order. The same code runs under the HTTP shell
//! and in the simulation.

#[cfg(test)]
use std::sync::Arc;

use danso_vocab::{NodeId, Rng};

use super::answer::{Answer, Error};
use super::bug::Bug;
use super::core::{Change, ChangeError, Config, Content, Output, Position, Raft, Role};
use super::disk::Record;
use super::machine::Machine;
use super::replica::{Op, Replica};
use super::settings::Limits;
use super::time::LogClock;
pub(crate) use super::traffic::{
    Envelope, Input, Protocol, Ready, RecordOf, Request, RequestOf, RestoredState, Status,
};
use super::waiters::{Failed, Origin, Waiters};
use crate::kit::Now;

/// How often waiting requests are checked for timeouts, in ns.
const TIMEOUT_CHECK_INTERVAL: u64 = 50_000_000;

/// A node.
pub(crate) struct Node<M: Machine> {
    id: NodeId,
    bug: Option<Bug>,
    limits: Limits,
    rules: M::Rules,
    raft: Protocol<M>,
    replica: Replica<M>,
    applied: u64,
    time: LogClock,
    waiters: Waiters<M::Query>,
    sweep_due: u64,
    answers: Vec<(u64, Answer<M::Reply>)>,
    envelopes: Vec<(NodeId, Envelope<M>)>,
    /// The applied entries, for the checks of the simulation.
    #[cfg(test)]
    pub(crate) applied_entries: Vec<Arc<super::core::Entry<Op<M::Command>>>>,
}

impl<M: Machine> Node<M> {
    /// A node that starts at `now` with the state restored from its disk.
    pub(crate) fn new(
        config: Config,
        limits: Limits,
        rules: M::Rules,
        rng: Rng,
        restored: RestoredState<M>,
        now: Now,
    ) -> Node<M> {
        let snapshot = restored.snapshot.as_ref();
        let replica = snapshot.map_or_else(Replica::default, |s| s.state.clone());
        let applied = snapshot.map_or(0, |s| s.last.index);
        Node {
            id: config.id,
            bug: config.bug,
            limits,
            rules,
            raft: Raft::new(config, rng, restored, now.mono),
            replica,
            applied,
            time: LogClock::default(),
            waiters: Waiters::new(u64::from(limits.boot) << 32),
            sweep_due: now.mono,
            answers: Vec::new(),
            envelopes: Vec::new(),
            #[cfg(test)]
            applied_entries: Vec::new(),
        }
    }

    /// Processes one input.
    pub(crate) fn step(&mut self, now: Now, input: Input<M>) {
        match input {
            Input::Request(ticket, request) => self.request(now, Origin::Local(ticket), request),
            Input::Envelope(from, Envelope::Raft(message)) => {
                self.raft.receive(now.mono, from, message);
            }
            Input::Envelope(from, Envelope::Forward { id, request }) => {
                self.request(now, Origin::Remote(from, id), request);
            }
            Input::Envelope(from, Envelope::Answer { id, answer }) => {
                if let Some((origin, writes)) = self.waiters.take_forwarded(id, from) {
                    self.answer(origin, answer.relayed(writes));
                }
            }
        }
    }

    /// All output after the inputs so far, at `now`.
    pub(crate) fn ready(&mut self, now: Now) -> Ready<M> {
        self.raft.tick(now.mono);
        self.apply();
        self.raft.read_by_lease(now);
        self.finish_reads(now);
        let lost = self.waiters.led_by(self.raft.leader(), self.raft.term());
        self.fail(lost);
        if now.mono >= self.sweep_due {
            self.sweep_due = now.mono + TIMEOUT_CHECK_INTERVAL;
            let late = self.waiters.expire(now.mono);
            self.fail(late);
        }
        self.snapshot_if_due();
        let mut output = self.raft.flush(now);
        let mut envelopes = std::mem::take(&mut self.envelopes);
        envelopes.extend(output.messages.drain(..).map(|(to, m)| (to, Envelope::Raft(m))));
        let events = std::mem::take(&mut output.events);
        let answers = std::mem::take(&mut self.answers);
        Ready { events, records: self.records(output), envelopes, answers }
    }

    /// The records that persist this output.
    fn records(&self, output: Output<Op<M::Command>, Replica<M>>) -> Vec<RecordOf<M>> {
        let mut records: Vec<_> = output.hard.map(Record::Hard).into_iter().collect();
        records.extend(output.snapshot.map(|(snapshot, base)| Record::Snapshot(snapshot, base)));
        if self.bug != Some(Bug::NoFsyncLog) {
            records.extend(output.entries.into_iter().map(Record::Entry));
        }
        records
    }

    /// Records equivalent to all that were persisted so far.
    pub(crate) fn compact(&self) -> Vec<RecordOf<M>> {
        self.records(self.raft.full_state())
    }

    /// When [`Node::ready`] has work to do even if no input arrives.
    pub(crate) fn due(&self) -> u64 {
        let sweep = if self.waiters.is_empty() { u64::MAX } else { self.sweep_due };
        self.raft.due().min(sweep)
    }

    /// The status of this node.
    pub(crate) fn status(&self) -> Status {
        let leads = self.raft.role() == Role::Leader;
        Status {
            id: self.id,
            role: self.raft.role(),
            term: self.raft.term(),
            leader: self.raft.leader(),
            serving: if leads {
                self.raft.has_committed_in_term()
            } else {
                self.raft.leader().is_some()
            },
            commit: self.raft.commit(),
            applied: self.applied,
            last: self.raft.log().last().index,
            snapshot: self.raft.snapshot().map_or(0, |s| s.last.index),
            members: self.raft.members().iter().copied().collect(),
        }
    }

    /// This replica's state of the machine; it may lag behind the leader's.
    pub(crate) fn machine(&self) -> &M {
        self.replica.machine()
    }

    /// The internal state: protocol, replicated state, and the last applied index.
    #[cfg(test)]
    pub(crate) fn inspect(&self) -> (&Protocol<M>, &Replica<M>, u64) {
        (&self.raft, &self.replica, self.applied)
    }

    fn dedupes(&self) -> bool {
        self.bug != Some(Bug::DupApply)
    }

    fn request(&mut self, now: Now, origin: Origin, request: RequestOf<M>) {
        if let Request::Apply(_, Some(session)) = &request
            && self.dedupes()
            && let Some(reply) = self.replica.remembered(session)
        {
            // A retry of a command that was already applied: it need not go through the log again.
            let reply = reply.clone();
            return self.answer(origin, Answer::Reply(reply));
        }
        let writes = !matches!(request, Request::Read(_));
        if self.waiters.is_full() {
            return self.fail([(origin, Error::Overloaded, writes)]);
        }
        if self.raft.role() != Role::Leader {
            return self.forward(now, origin, request, writes);
        }
        let deadline = now.mono + self.limits.request_timeout;
        match request {
            Request::Read(query) => {
                let id = self.waiters.number();
                self.raft.read(id);
                self.waiters.read(id, query, origin, deadline);
            }
            Request::Apply(command, session) => {
                let time = self.time(now);
                if let Some(at) = self.raft.propose(Op { command, session, time }) {
                    self.waiters.propose(at, origin, deadline);
                }
            }
            Request::Change(change) => self.change(now, origin, change),
        }
    }

    /// Starts a membership change.
    fn change(&mut self, now: Now, origin: Origin, change: Change) {
        match self.raft.change(now.mono, change) {
            // The bug: answers without waiting until the change is committed.
            Ok(_) if self.bug == Some(Bug::JointSkip) => self.answer_members(origin),
            Ok(at) => self.waiters.propose(at, origin, now.mono + self.limits.request_timeout),
            Err(ChangeError::Already) => self.answer_members(origin),
            Err(ChangeError::NotLeader) => self.fail([(origin, Error::NotLeader, true)]),
            Err(ChangeError::Busy) => self.fail([(origin, Error::Busy, true)]),
            Err(ChangeError::Unknown) => self.fail([(origin, Error::UnknownNode, true)]),
            Err(ChangeError::LastMember) => self.fail([(origin, Error::LastMember, true)]),
        }
    }

    fn answer_members(&mut self, origin: Origin) {
        let members = self.raft.members().iter().map(|n| n.0).collect();
        self.answer(origin, Answer::Members(members));
    }

    /// The log's time; valid at a leader.
    fn time(&mut self, now: Now) -> u64 {
        if self.bug == Some(Bug::WallTime) {
            return now.wall;
        }
        self.time.time(now, &self.raft, &self.replica)
    }

    /// Forwards a client's request to the leader. One hop only: a request that another node
    /// forwarded is refused here, so that two nodes that each consider the other the leader do not
    /// forward it back and forth.
    fn forward(&mut self, now: Now, origin: Origin, request: RequestOf<M>, writes: bool) {
        match (self.raft.leader(), origin) {
            (Some(leader), Origin::Local(_)) => {
                let id = self.waiters.number();
                let deadline = now.mono + self.limits.request_timeout;
                let term = self.raft.term();
                self.waiters.forward(id, origin, writes, (leader, term), deadline);
                self.envelopes.push((leader, Envelope::Forward { id, request }));
            }
            (Some(_), Origin::Remote(..)) => self.fail([(origin, Error::NotLeader, writes)]),
            (None, _) => self.fail([(origin, Error::NoLeader, writes)]),
        }
    }

    /// Applies committed entries, and answers the requests that waited for them.
    fn apply(&mut self) {
        if let Some(snapshot) = self.raft.snapshot()
            && snapshot.last.index > self.applied
        {
            self.replica = snapshot.state.clone();
            self.applied = snapshot.last.index;
            let covered = self.waiters.covered(self.applied);
            self.fail(covered);
        }
        while self.applied < self.raft.commit() {
            let Some(entry) = self.raft.log().get(self.applied + 1).cloned() else { break };
            #[cfg(test)]
            self.applied_entries.push(entry.clone());
            self.applied = entry.index;
            let dedupe = self.dedupes();
            let op = entry.command();
            let ended = op.map(|op| self.replica.apply(&self.rules, entry.index, op, dedupe));
            let at = Position { term: entry.term, index: entry.index };
            let (met, missed) = self.waiters.applied(at);
            for origin in met {
                match (ended.clone(), &entry.content) {
                    (Some(Ok(reply)), _) => self.answer(origin, Answer::Reply(reply)),
                    (Some(Err(_)), _) => self.fail([(origin, Error::Superseded, true)]),
                    (None, Content::Members(members)) => {
                        let members = members.iter().copied().collect();
                        self.answer(origin, Answer::Members(members));
                    }
                    (None, _) => {}
                }
            }
            self.fail(missed.into_iter().map(|origin| (origin, Error::Overwritten, true)));
        }
    }

    /// Answers reads whose leader is confirmed: the entries they must see are already applied.
    fn finish_reads(&mut self, now: Now) {
        let (confirmed, refused) = self.raft.take_reads();
        for (id, index) in confirmed {
            debug_assert!(self.bug.is_some() || self.applied >= index, "reads see {index}");
            if let Some((query, origin)) = self.waiters.take_read(id) {
                let time = self.time(now);
                let reply = self.replica.machine().query(&self.rules, time, &query);
                self.answer(origin, Answer::Reply(reply));
            }
        }
        for id in refused {
            if let Some((_, origin)) = self.waiters.take_read(id) {
                self.fail([(origin, Error::NotLeader, false)]);
            }
        }
    }

    fn snapshot_if_due(&mut self) {
        let every = self.limits.snapshot_every;
        let taken = self.raft.snapshot().map_or(0, |s| s.last.index);
        if every == 0 || self.applied < taken + every {
            return;
        }
        let Some(term) = self.raft.log().term(self.applied) else { return };
        let last = match self.bug {
            Some(Bug::SnapshotLosesTail) => self.raft.log().last(),
            _ => Position { term, index: self.applied },
        };
        self.raft.compact(last, self.replica.clone(), every / 4);
    }

    fn fail(&mut self, failed: impl IntoIterator<Item = Failed>) {
        // A node that has just lost the leadership is not a useful hint.
        let leader = self.raft.leader();
        for (origin, error, writes) in failed {
            self.answer(origin, error.refusal(writes, leader));
        }
    }

    fn answer(&mut self, origin: Origin, answer: Answer<M::Reply>) {
        match origin {
            Origin::Local(ticket) => self.answers.push((ticket, answer)),
            Origin::Remote(to, id) => self.envelopes.push((to, Envelope::Answer { id, answer })),
        }
    }
}

#[cfg(test)]
#[path = "node_tests.rs"]
mod tests;
