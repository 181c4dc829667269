//! The coordinator of the transactions that clients send to this node: two-phase commit over the
//! shards, with a snapshot from the oracle.
//!
//! | step | requests |
//! | --- | --- |
//! | `Begin` | the oracle's time, which is the snapshot |
//! | `Read` | the values that the transaction reads, at that time |
//! | `Prepare` | all shards that it changes prepare it |
//! | `Commit` | the oracle commits it; then the client gets the result |
//! | `Finish` | the shards apply the changes |
//!
//! All requests can be repeated. A transaction that conflicts with another begins again.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use danso_vocab::{NodeId, Rng, Value};

use super::group::{Command, Group, Query};
use super::oracle::{TxnId, first_id};
use super::reply::Reply;
use super::settings::{Bug, Level, ORACLE, Settings};
use super::shard::{SubTransaction, stored};
use crate::kit::json::Held;
use crate::kit::txn::{self, MicroOp, MicroOpKind};
use crate::kit::{Response, Ticket};
use crate::raft::answer::Answer;
use crate::raft::node::{Request, RequestOf};

/// Pause before a request is repeated, in ns.
const RETRY_DELAY: u64 = 3_000_000;

/// The maximum pause before a transaction begins again, in ns.
const MAX_BACKOFF: u64 = 15_000_000;

/// The maximum number of transactions in progress.
const MAX_IN_FLIGHT: usize = 1_024;

/// A request to a group.
#[derive(Clone, Debug)]
pub(super) struct Call {
    pub(super) group: usize,
    pub(super) request: RequestOf<Group>,
}

impl Call {
    /// A command for a group.
    pub(super) fn command(group: usize, command: Command) -> Call {
        Call { group, request: Request::Apply(command, None) }
    }

    fn query(group: usize, query: Query) -> Call {
        Call { group, request: Request::Read(query) }
    }
}

/// The current step of a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum TxnPhase {
    Begin,
    Read,
    Prepare,
    Commit,
    Finish,
}

/// A transaction in progress.
#[derive(Debug)]
struct Transaction {
    /// `None` if the client has got its response.
    ticket: Option<Ticket>,
    ops: Vec<MicroOp>,
    deadline: u64,
    step: TxnPhase,
    /// The time of its snapshot, then of its commit.
    at: u64,
    values: BTreeMap<String, Held>,
    /// The shards that prepare it.
    shards: BTreeSet<usize>,
    /// The number of requests of this step without a reply.
    waiting: usize,
}

/// The coordinator.
pub(super) struct Coordinator {
    settings: Settings,
    rng: Rng,
    next: TxnId,
    /// The group that has the keys from each key on, as far as this node knows.
    routes: BTreeMap<String, usize>,
    transactions: BTreeMap<TxnId, Transaction>,
    /// The requests without a reply.
    open: BTreeMap<u64, (TxnId, Call)>,
    /// Requests to be sent at a later time.
    later: Vec<(u64, TxnId, Call)>,
    numbers: u64,
    /// Requests to be sent now, with their numbers.
    pub(super) calls: Vec<(u64, Call)>,
    pub(super) answers: Vec<(Ticket, Response)>,
}

impl Coordinator {
    /// A coordinator in the `start`-th run of its node.
    pub(super) fn new(settings: Settings, rng: Rng, id: NodeId, start: u32) -> Coordinator {
        let ranges = settings.rules().into_iter().filter_map(|r| Some((r.range?.start, r.group)));
        Coordinator {
            routes: ranges.collect(),
            settings,
            rng,
            next: first_id(id, start),
            transactions: BTreeMap::new(),
            open: BTreeMap::new(),
            later: Vec::new(),
            numbers: 0,
            calls: Vec::new(),
            answers: Vec::new(),
        }
    }

    /// The number of transactions in progress.
    pub(super) fn len(&self) -> usize {
        self.transactions.len()
    }

    /// Executes a client's transaction.
    pub(super) fn request(&mut self, now: u64, ticket: Ticket, ops: Vec<MicroOp>) {
        if self.transactions.len() >= MAX_IN_FLIGHT {
            return self.answers.push((ticket, Response::error(429, "overloaded", true)));
        }
        let transaction = Transaction {
            ticket: Some(ticket),
            ops,
            deadline: now + self.settings.raft.request_timeout,
            step: TxnPhase::Begin,
            at: 0,
            values: BTreeMap::new(),
            shards: BTreeSet::new(),
            waiting: 1,
        };
        self.begin(now, transaction);
    }

    fn begin(&mut self, at: u64, transaction: Transaction) {
        let id = self.next;
        self.next += 1;
        self.transactions.insert(id, transaction);
        self.later.push((at, id, Call::query(ORACLE, Query::Time)));
    }

    fn send(&mut self, id: TxnId, call: Call) {
        self.numbers += 1;
        self.open.insert(self.numbers, (id, call.clone()));
        self.calls.push((self.numbers, call));
    }

    /// Processes the answer to a request.
    pub(super) fn answered(&mut self, now: u64, number: u64, answer: Answer<Reply>) {
        let Some((id, call)) = self.open.remove(&number) else { return };
        let Some(transaction) = self.transactions.get_mut(&id) else { return };
        match answer {
            Answer::Reply(Reply::Wait) | Answer::Refused(_) | Answer::Members(_) => {
                return self.later.push((now + RETRY_DELAY, id, call));
            }
            Answer::Reply(Reply::Conflict | Reply::Decided(None)) => return self.retry(now, id),
            Answer::Reply(Reply::Moved { from, to }) => {
                self.routes.insert(from, to);
                return self.retry(now, id);
            }
            Answer::Reply(Reply::NotAList) => return self.refuse(id, txn::not_a_list()),
            Answer::Reply(Reply::Time(at) | Reply::Decided(Some(at))) => transaction.at = at,
            Answer::Reply(Reply::Values(values)) => transaction.values.extend(values),
            Answer::Reply(Reply::Done) => {}
        }
        transaction.waiting -= 1;
        if transaction.waiting == 0 {
            self.advance(id);
        }
    }

    /// Starts the next step of a transaction, because its last one is complete.
    fn advance(&mut self, id: TxnId) {
        let Some(mut transaction) = self.transactions.remove(&id) else { return };
        let mut calls = Vec::new();
        while calls.is_empty() {
            (transaction.step, calls) = match transaction.step {
                TxnPhase::Begin => (TxnPhase::Read, self.reads(&transaction)),
                TxnPhase::Read => (TxnPhase::Prepare, self.parts(id, &transaction)),
                TxnPhase::Prepare if transaction.shards.is_empty() => {
                    // It changes nothing: it takes effect at the time of its snapshot.
                    return self.succeed(&mut transaction);
                }
                TxnPhase::Prepare => {
                    let oldest = self.transactions.keys().next().map_or(id, |first| id.min(*first));
                    let commit = Command::Commit { txn: id, oldest };
                    (TxnPhase::Commit, vec![Call::command(ORACLE, commit)])
                }
                TxnPhase::Commit => {
                    self.succeed(&mut transaction);
                    let finish = Command::Finish { txn: id, commit: Some(transaction.at) };
                    let shards = transaction.shards.iter();
                    (TxnPhase::Finish, shards.map(|s| Call::command(*s, finish.clone())).collect())
                }
                TxnPhase::Finish => return,
            };
            if transaction.step == TxnPhase::Prepare {
                transaction.shards = calls.iter().map(|call| call.group).collect();
            }
        }
        transaction.waiting = calls.len();
        self.transactions.insert(id, transaction);
        calls.into_iter().for_each(|call| self.send(id, call));
    }

    /// The requests for the values that a transaction reads.
    fn reads(&self, transaction: &Transaction) -> Vec<Call> {
        let mut groups = BTreeMap::<usize, BTreeSet<String>>::new();
        for op in transaction.ops.iter().filter(|op| op.kind == MicroOpKind::Read) {
            let key = stored(&op.key());
            groups.entry(self.route(&key)).or_default().insert(key);
        }
        let query = |(group, keys)| Call::query(group, Query::Read { keys, at: transaction.at });
        groups.into_iter().map(query).collect()
    }

    /// The requests to prepare a transaction; none if it only reads.
    fn parts(&self, id: TxnId, transaction: &Transaction) -> Vec<Call> {
        let mut parts = BTreeMap::<usize, SubTransaction>::new();
        let (reads, writes): (Vec<_>, Vec<_>) =
            transaction.ops.iter().partition(|op| op.kind == MicroOpKind::Read);
        for op in &writes {
            let key = stored(&op.key());
            let part = parts.entry(self.route(&key)).or_default();
            part.writes.entry(key).or_default().push((*op).clone());
        }
        let checks_reads =
            self.settings.level == Level::Serializable && self.settings.bug != Some(Bug::WriteSkew);
        for op in reads.iter().filter(|_| checks_reads && !writes.is_empty()) {
            let key = stored(&op.key());
            let part = parts.entry(self.route(&key)).or_default();
            if !part.writes.contains_key(&key) {
                part.reads.insert(key);
            }
        }
        let prepare = |(group, part)| {
            let part = SubTransaction { at: transaction.at, ..part };
            Call::command(group, Command::Prepare { txn: id, part })
        };
        parts.into_iter().map(prepare).collect()
    }

    fn route(&self, key: &str) -> usize {
        let before = self.routes.range::<str, _>((Bound::Unbounded, Bound::Included(key)));
        before.last().map_or(ORACLE + 1, |(_, group)| *group)
    }

    /// Answers the client, if it is still waiting.
    fn succeed(&mut self, transaction: &mut Transaction) {
        let Some(ticket) = transaction.ticket.take() else { return };
        let values = &transaction.values;
        let read = |key: &str| values.get(&stored(key)).map_or(Value::Nil, |held| held.0.clone());
        let response = match txn::execute(&transaction.ops, read) {
            Some((results, _)) => txn::response(results),
            None => txn::not_a_list(),
        };
        self.answers.push((ticket, response));
    }

    /// Ends an attempt that is not committed and never will be.
    fn abort(&mut self, id: TxnId) -> Option<Transaction> {
        let transaction = self.transactions.remove(&id)?;
        for shard in &transaction.shards {
            // If this request is lost, the leader of the shard aborts the transaction later.
            self.send(id, Call::command(*shard, Command::Finish { txn: id, commit: None }));
        }
        Some(transaction)
    }

    fn refuse(&mut self, id: TxnId, response: Response) {
        let ticket = self.abort(id).and_then(|transaction| transaction.ticket);
        self.answers.extend(ticket.map(|ticket| (ticket, response)));
    }

    /// Begins again, if the client is still waiting.
    fn retry(&mut self, now: u64, id: TxnId) {
        let Some(transaction) = self.abort(id).filter(|t| t.ticket.is_some()) else { return };
        let again = Transaction {
            step: TxnPhase::Begin,
            values: BTreeMap::new(),
            shards: BTreeSet::new(),
            waiting: 1,
            ..transaction
        };
        let at = now + self.rng.below(MAX_BACKOFF);
        self.begin(at, again);
    }

    /// Does all work that is due.
    pub(super) fn tick(&mut self, now: u64) {
        for (_, id, call) in self.later.extract_if(.., |(at, ..)| *at <= now).collect::<Vec<_>>() {
            if self.transactions.contains_key(&id) {
                self.send(id, call);
            }
        }
        let mut refused = Vec::new();
        for (id, transaction) in &mut self.transactions {
            if transaction.ticket.is_none() || transaction.deadline > now {
                continue;
            }
            if transaction.step == TxnPhase::Commit {
                // Only the oracle knows whether it is committed, so the coordinator goes on.
                let unknown = Response::error(504, "timeout", false);
                self.answers.extend(transaction.ticket.take().map(|ticket| (ticket, unknown)));
            } else {
                refused.push(*id);
            }
        }
        refused.into_iter().for_each(|id| self.refuse(id, Response::error(409, "aborted", true)));
    }

    pub(super) fn due(&self) -> u64 {
        let later = self.later.iter().map(|(at, ..)| *at);
        let waiting = self.transactions.values().filter(|t| t.ticket.is_some());
        later.chain(waiting.map(|t| t.deadline)).min().unwrap_or(u64::MAX)
    }
}
