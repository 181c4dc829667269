//! The coordinator: it asks for votes, decides, and repeats the decision until all participants
//! confirm it.

use std::collections::{BTreeMap, BTreeSet};

use danso_vocab::{NodeId, Rng, Value};

use super::accounts;
use super::message::{Message, Record, SubTransaction, TxId, Vote, Work};
use super::settings::{Bug, Settings};
use crate::kit::{Ready, Response, Ticket};

/// The maximum pause before a transaction that conflicted with another is retried, in ns.
const MAX_BACKOFF: u64 = 15_000_000;

/// The maximum number of transactions in progress.
const MAX_IN_FLIGHT: usize = 1_024;

/// A client's request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ClientRequest {
    Transfer { from: u64, to: u64, amount: i64 },
    Read,
}

/// A client's transaction, which may need several attempts.
#[derive(Clone, Debug)]
struct Transaction {
    ticket: Ticket,
    operation: ClientRequest,
    age: Option<TxId>,
    deadline: u64,
}

/// An attempt whose votes are not complete.
#[derive(Debug)]
struct Attempt {
    transaction: Transaction,
    parts: BTreeMap<NodeId, SubTransaction>,
    voted: BTreeSet<NodeId>,
    balances: Vec<(u64, i64)>,
    deadline: u64,
    repeat_at: u64,
}

/// A decision to commit that some participants have not confirmed.
#[derive(Debug)]
struct Decision {
    participants: BTreeSet<NodeId>,
    repeat_at: u64,
}

/// The coordinator.
#[derive(Debug)]
pub(super) struct Coordinator {
    settings: Settings,
    participants: Vec<NodeId>,
    rng: Rng,
    /// The id of the next attempt.
    next: TxId,
    attempts: BTreeMap<TxId, Attempt>,
    decided: BTreeMap<TxId, Decision>,
    /// Transactions to be retried, and when.
    later: Vec<(u64, Transaction)>,
    pub(super) ready: Ready<Message, Record>,
}

impl Coordinator {
    /// A coordinator in its `start`-th run. Attempts without a decision are not restored: presumed
    /// abort (Mohan et al. §3.1), so the answer to a participant that asks is that they were
    /// aborted.
    pub(super) fn new(
        settings: Settings,
        participants: Vec<NodeId>,
        rng: Rng,
        start: u32,
        records: Vec<Record>,
        now: u64,
    ) -> Coordinator {
        let mut decided = BTreeMap::new();
        for record in records {
            match record {
                Record::Commit { id, participants } => {
                    let participants: BTreeSet<_> = participants.into_iter().map(NodeId).collect();
                    decided.insert(id, Decision { participants, repeat_at: now });
                }
                Record::End { id } => drop(decided.remove(&id)),
                _ => {}
            }
        }
        Coordinator {
            settings,
            participants,
            rng,
            next: TxId(start, 1),
            attempts: BTreeMap::new(),
            decided,
            later: Vec::new(),
            ready: Ready::default(),
        }
    }

    /// Processes a client's request.
    pub(super) fn request(&mut self, now: u64, ticket: Ticket, operation: ClientRequest) {
        if self.attempts.len() + self.later.len() >= MAX_IN_FLIGHT {
            return self.ready.answer(ticket, Response::error(429, "overloaded", true));
        }
        let deadline = now + self.settings.request_timeout;
        self.begin(now, Transaction { ticket, operation, age: None, deadline });
    }

    fn begin(&mut self, now: u64, mut transaction: Transaction) {
        let id = self.next;
        self.next.1 += 1;
        let age = *transaction.age.get_or_insert(id);
        let part = |node: NodeId, work: Work| (node, SubTransaction { id, age, work });
        let parts = match transaction.operation {
            ClientRequest::Read => self.participants.iter().map(|n| part(*n, Work::Read)).collect(),
            ClientRequest::Transfer { from, to, amount } => {
                let mut moves: BTreeMap<NodeId, Vec<(u64, i64)>> = BTreeMap::new();
                for (account, amount) in [(from, -amount), (to, amount)] {
                    let node = accounts::home(account, &self.participants);
                    moves.entry(node).or_default().push((account, amount));
                }
                moves.into_iter().map(|(node, moves)| part(node, Work::Move(moves))).collect()
            }
        };
        let attempt = Attempt {
            transaction,
            parts,
            voted: BTreeSet::new(),
            balances: Vec::new(),
            deadline: now + self.settings.vote_timeout,
            repeat_at: now,
        };
        self.attempts.insert(id, attempt);
    }

    /// Processes a participant's message.
    pub(super) fn receive(&mut self, now: u64, from: NodeId, message: Message) {
        match message {
            Message::Vote { id, vote } => self.vote(now, from, id, vote),
            Message::Done { id } => {
                let Some(decision) = self.decided.get_mut(&id) else { return };
                decision.participants.remove(&from);
                if decision.participants.is_empty() {
                    self.decided.remove(&id);
                    self.record(Record::End { id });
                }
            }
            Message::DecisionRequest { id } => {
                let commit = self.decided.contains_key(&id);
                // An attempt that is still being voted on has no decision. An unknown attempt was
                // aborted, since a commit is remembered until all participants have it.
                if commit || !self.attempts.contains_key(&id) {
                    self.ready.messages.push((from, Message::Decide { id, commit }));
                }
            }
            Message::Prepare { .. } | Message::Decide { .. } => {}
        }
    }

    fn vote(&mut self, now: u64, from: NodeId, id: TxId, vote: Vote) {
        let Some(attempt) = self.attempts.get_mut(&id) else { return };
        match vote {
            Vote::Yes(mut balances) => {
                if attempt.voted.insert(from) {
                    attempt.balances.append(&mut balances);
                }
                if attempt.voted.len() == attempt.parts.len() {
                    self.commit(now, id);
                }
            }
            Vote::Conflict => {
                let Some(transaction) = self.abort(id) else { return };
                let at = now + self.rng.below(MAX_BACKOFF);
                self.later.push((at, transaction));
            }
            Vote::Insufficient => {
                if let Some(transaction) = self.abort(id) {
                    let refused = Response::error(409, "insufficient", true);
                    self.ready.answer(transaction.ticket, refused);
                }
            }
        }
    }

    /// Bernstein et al. §7.4: if all votes are yes, the coordinator decides to commit by persisting
    /// the decision, and only then sends it.
    fn commit(&mut self, now: u64, id: TxId) {
        let Some(attempt) = self.attempts.remove(&id) else { return };
        let participants: BTreeSet<NodeId> = attempt.parts.keys().copied().collect();
        let answer = match attempt.transaction.operation {
            ClientRequest::Read => {
                let balances = attempt.balances.iter().map(|(a, b)| (a.to_string(), (*b).into()));
                // All locks were held when the last vote arrived, and nothing was changed: commit
                // and abort are equivalent, and the decision need not be remembered (Mohan et al.
                // §3.1).
                self.send_decision(&participants, id, true);
                Response::ok(Value::Map(balances.collect()))
            }
            ClientRequest::Transfer { .. } => {
                let numbers: BTreeSet<_> = participants.iter().map(|n| n.0).collect();
                self.record(Record::Commit { id, participants: numbers });
                self.ready.notices.push(format!("committed {}.{}", id.0, id.1));
                self.send_decision(&participants, id, true);
                let repeat_at = now + self.settings.repeat;
                self.decided.insert(id, Decision { participants, repeat_at });
                Response::done()
            }
        };
        self.ready.answer(attempt.transaction.ticket, answer);
    }

    /// Presumed abort (Mohan et al. §3.1): the decision is not persisted, and participants need not
    /// confirm it.
    fn abort(&mut self, id: TxId) -> Option<Transaction> {
        let attempt = self.attempts.remove(&id)?;
        let participants: BTreeSet<_> = attempt.parts.keys().copied().collect();
        self.send_decision(&participants, id, false);
        Some(attempt.transaction)
    }

    fn send_decision(&mut self, participants: &BTreeSet<NodeId>, id: TxId, commit: bool) {
        let decide = |n: &NodeId| (*n, Message::Decide { id, commit });
        self.ready.messages.extend(participants.iter().map(decide));
    }

    fn record(&mut self, record: Record) {
        if self.settings.bug != Some(Bug::CoordinatorAmnesia) {
            self.ready.records.push(record);
        }
    }

    /// Does all work that is due.
    pub(super) fn tick(&mut self, now: u64) {
        for (_, transaction) in self.later.extract_if(.., |(at, _)| *at <= now).collect::<Vec<_>>()
        {
            if now >= transaction.deadline {
                let busy = Response::error(503, "busy", true);
                self.ready.answer(transaction.ticket, busy);
            } else {
                self.begin(now, transaction);
            }
        }
        let late = self.attempts.iter().filter(|(_, a)| a.deadline <= now).map(|(id, _)| *id);
        for id in late.collect::<Vec<_>>() {
            if let Some(transaction) = self.abort(id) {
                let aborted = Response::error(503, "no-vote", true);
                self.ready.answer(transaction.ticket, aborted);
            }
        }
        self.repeat(now);
    }

    /// Repeats requests and decisions to the participants that have not answered.
    fn repeat(&mut self, now: u64) {
        let messages = &mut self.ready.messages;
        let low = self.attempts.keys().next().copied().unwrap_or(self.next);
        for attempt in self.attempts.values_mut().filter(|a| a.repeat_at <= now) {
            attempt.repeat_at = now + self.settings.repeat;
            let silent = attempt.parts.iter().filter(|(n, _)| !attempt.voted.contains(n));
            messages
                .extend(silent.map(|(n, part)| (*n, Message::Prepare { low, part: part.clone() })));
        }
        for (id, decision) in self.decided.iter_mut().filter(|(_, d)| d.repeat_at <= now) {
            decision.repeat_at = now + self.settings.repeat;
            let decide = |n: &NodeId| (*n, Message::Decide { id: *id, commit: true });
            messages.extend(decision.participants.iter().map(decide));
        }
    }

    pub(super) fn due(&self) -> u64 {
        let attempts = self.attempts.values().map(|a| a.repeat_at.min(a.deadline));
        let decided = self.decided.values().map(|d| d.repeat_at);
        let later = self.later.iter().map(|(at, _)| *at);
        attempts.chain(decided).chain(later).min().unwrap_or(u64::MAX)
    }

    pub(super) fn status(&self, id: NodeId) -> Value {
        Value::from_entries([
            ("id", id.to_string().into()),
            ("role", "coordinator".into()),
            ("voting", (self.attempts.len() as i64).into()),
            ("decided", (self.decided.len() as i64).into()),
        ])
    }

    pub(super) fn records(&self) -> Vec<Record> {
        if self.settings.bug == Some(Bug::CoordinatorAmnesia) {
            return Vec::new();
        }
        let commit = |(id, decision): (&TxId, &Decision)| Record::Commit {
            id: *id,
            participants: decision.participants.iter().map(|n| n.0).collect(),
        };
        self.decided.iter().map(commit).collect()
    }
}
