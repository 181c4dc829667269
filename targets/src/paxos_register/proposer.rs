//! The proposer of one key: one ballot at a time, for all changes that accumulated during the
//! previous one.

use std::collections::BTreeSet;

use danso_vocab::{NodeId, Rng, Value};

use super::acceptor::Reply;
use super::ballot::Ballot;
use super::register::{ChangeId, Inclusion, Register};
use super::settings::Settings;
use crate::kit::register::Action;
use crate::kit::{Response, Ticket};

/// How many lost ballots in a row double the pause.
const MAX_BACKOFF_EXPONENT: u32 = 5;

/// A client's request that is waiting for its result.
#[derive(Debug)]
pub(super) struct Change {
    pub(super) ticket: Ticket,
    pub(super) id: ChangeId,
    pub(super) action: Action,
    pub(super) deadline: u64,
    /// The version to which it was first added in an accept phase. `None`: it cannot have had an
    /// effect yet.
    since: Option<u64>,
}

impl Change {
    pub(super) fn new(ticket: Ticket, id: ChangeId, action: Action, deadline: u64) -> Change {
        Change { ticket, id, action, deadline, since: None }
    }

    /// The answer to a request that no majority accepted in time.
    fn late(self) -> (Ticket, Response) {
        let response = match self.since {
            None => Response::error(503, "no-quorum", true),
            Some(_) => Response::error(503, "unknown", false),
        };
        (self.ticket, response)
    }
}

#[derive(Debug)]
enum Phase {
    /// The last accepted ballot and register among the promises so far.
    Prepare { last: Ballot, register: Register },
    /// The register to be accepted, and the answers to send then; in the order of the changes.
    Accept { register: Register, answers: Vec<Response> },
}

/// A ballot in progress.
#[derive(Debug)]
struct Round {
    ballot: Ballot,
    changes: Vec<Change>,
    phase: Phase,
    agreed: BTreeSet<NodeId>,
    refused: BTreeSet<NodeId>,
    repeat_at: u64,
}

/// A request of a proposer to the acceptors.
#[derive(Debug)]
pub(super) enum AcceptorRequest {
    Prepare(Ballot),
    Accept(Ballot, Register),
}

/// A proposer.
#[derive(Debug, Default)]
pub(super) struct Proposer {
    waiting: Vec<Change>,
    round: Option<Round>,
    /// The highest ballot in a refusal.
    preempted_by: Ballot,
    losses: u32,
    resume_at: u64,
}

/// The output of a proposer: requests with their recipients, and answers.
#[derive(Debug, Default)]
pub(super) struct Effects {
    pub(super) requests: Vec<(NodeId, AcceptorRequest)>,
    pub(super) answers: Vec<(Ticket, Response)>,
}

impl Proposer {
    /// Adds a change.
    pub(super) fn add(&mut self, change: Change) {
        self.waiting.push(change);
    }

    /// Whether it has no work.
    pub(super) fn is_idle(&self) -> bool {
        self.round.is_none() && self.waiting.is_empty()
    }

    /// When it has work to do even if no message arrives.
    pub(super) fn due(&self) -> u64 {
        let waiting = self.waiting.iter().map(|c| c.deadline).min().unwrap_or(u64::MAX);
        match &self.round {
            Some(round) => {
                let first = round.changes.iter().map(|c| c.deadline).min().unwrap_or(0);
                round.repeat_at.min(first).min(waiting)
            }
            None if self.waiting.is_empty() => u64::MAX,
            None => self.resume_at.min(waiting),
        }
    }

    /// Answers requests that have timed out, repeats lost messages, and starts a ballot if
    /// possible. `promised` is the highest ballot known to this node's own acceptor.
    pub(super) fn tick(
        &mut self,
        now: u64,
        (me, all): (NodeId, &[NodeId]),
        promised: Ballot,
        (settings, rng): (&Settings, &mut Rng),
        effects: &mut Effects,
    ) {
        self.expire(now, effects);
        if self.round.is_none() && now >= self.resume_at && !self.waiting.is_empty() {
            // §2.2, phase 1 (a): a proposer selects a number and sends a prepare request. Its own
            // acceptor remembers the highest one it has used, so no number is used twice.
            self.round = Some(Round {
                ballot: promised.max(self.preempted_by).next(me),
                changes: std::mem::take(&mut self.waiting),
                phase: Phase::Prepare { last: Ballot::default(), register: Register::default() },
                agreed: BTreeSet::new(),
                refused: BTreeSet::new(),
                repeat_at: now,
            });
        }
        let Some(round) = self.round.as_mut().filter(|r| now >= r.repeat_at) else { return };
        if round.refused.is_empty() {
            round.repeat_at = now + settings.repeat;
            round.broadcast(all, effects);
        } else {
            // The acceptors that have not refused do not answer either.
            self.back_off_after_conflict(now, settings, rng);
        }
    }

    /// Processes an acceptor's answer to `ballot`.
    pub(super) fn on_reply(
        &mut self,
        now: u64,
        all: &[NodeId],
        from: NodeId,
        (ballot, reply): (Ballot, Reply),
        (settings, rng): (&Settings, &mut Rng),
        effects: &mut Effects,
    ) {
        let majority = all.len() / 2 + 1;
        let Some(round) = self.round.as_mut().filter(|r| r.ballot == ballot) else { return };
        match (reply, &mut round.phase) {
            (Reply::Promise { accepted, register: theirs }, Phase::Prepare { last, register }) => {
                if accepted > *last {
                    (*last, *register) = (accepted, theirs);
                }
                round.agreed.insert(from);
                if round.agreed.len() == majority {
                    round.propose(effects);
                    round.repeat_at = now + settings.repeat;
                    round.broadcast(all, effects);
                }
            }
            (Reply::Accepted, Phase::Accept { answers, .. }) => {
                round.agreed.insert(from);
                // §2.2: a value is chosen when a majority has accepted it.
                if round.agreed.len() == majority {
                    let tickets = round.changes.iter().map(|c| c.ticket);
                    effects.answers.extend(tickets.zip(answers.drain(..)));
                    (self.round, self.losses, self.resume_at) = (None, 0, now);
                }
            }
            (Reply::Refuse { promised }, _) => {
                self.preempted_by = self.preempted_by.max(promised);
                round.refused.insert(from);
                if round.refused.len() > all.len() - majority {
                    self.back_off_after_conflict(now, settings, rng);
                }
            }
            _ => {}
        }
    }

    /// §2.4: two proposers can prevent each other from ever finishing; a random pause, whose
    /// maximum doubles each time, resolves that.
    fn back_off_after_conflict(&mut self, now: u64, settings: &Settings, rng: &mut Rng) {
        let Some(round) = self.round.take() else { return };
        let newer = std::mem::replace(&mut self.waiting, round.changes);
        self.waiting.extend(newer);
        self.losses += 1;
        let max = settings.back_off << self.losses.min(MAX_BACKOFF_EXPONENT);
        self.resume_at = now + rng.below(max);
    }

    fn expire(&mut self, now: u64, effects: &mut Effects) {
        effects
            .answers
            .extend(self.waiting.extract_if(.., |c| c.deadline <= now).map(Change::late));
        let Some(round) = &mut self.round else { return };
        while let Some(at) = round.changes.iter().position(|c| c.deadline <= now) {
            effects.answers.push(round.changes.remove(at).late());
            if let Phase::Accept { answers, .. } = &mut round.phase {
                answers.remove(at);
            }
        }
        if round.changes.is_empty() {
            self.round = None;
        }
    }
}

impl Round {
    /// Sends the request to all acceptors that have not answered.
    fn broadcast(&self, all: &[NodeId], effects: &mut Effects) {
        for node in all {
            if self.agreed.contains(node) || self.refused.contains(node) {
                continue;
            }
            let ask = match &self.phase {
                Phase::Prepare { .. } => AcceptorRequest::Prepare(self.ballot),
                Phase::Accept { register, .. } => {
                    AcceptorRequest::Accept(self.ballot, register.clone())
                }
            };
            effects.requests.push((*node, ask));
        }
    }

    /// §2.2, phase 2 (a), as in CASPaxos §2.2: with the promises of a majority the proposer changes
    /// the value of the highest-numbered proposal among them, or the empty one, and asks the
    /// acceptors to accept the result. A read changes nothing, but its result must be accepted as
    /// well.
    fn propose(&mut self, effects: &mut Effects) {
        let Phase::Prepare { register, .. } = &mut self.phase else { return };
        let mut register = std::mem::take(register);
        let mut answers = Vec::new();
        let changes = std::mem::take(&mut self.changes);
        for mut change in changes {
            match apply(&mut register, &mut change) {
                Some(answer) => {
                    answers.push(answer);
                    self.changes.push(change);
                }
                None => effects.answers.push(change.late()),
            }
        }
        self.phase = Phase::Accept { register, answers };
        self.agreed.clear();
        self.refused.clear();
    }
}

/// Applies a change and returns the answer to send if the result is accepted; `None` if it is
/// impossible to determine whether the register already includes the change.
fn apply(register: &mut Register, change: &mut Change) -> Option<Response> {
    if let Some(since) = change.since {
        match register.has(change.id, since) {
            Inclusion::Yes => return Some(Response::done()),
            Inclusion::No => {}
            Inclusion::Unknown => return None,
        }
    }
    let new = match &change.action {
        Action::Read => {
            let value = register.value.clone();
            return Some(Response::ok(Value::from_entries([("value", value)])));
        }
        Action::Cas { old, .. } if *old != register.value => {
            return Some(Response::error(409, "mismatch", true));
        }
        Action::Write(new) | Action::Cas { new, .. } => new.clone(),
    };
    change.since.get_or_insert(register.version);
    register.change(change.id, new);
    Some(Response::done())
}
