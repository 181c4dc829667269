//! The state machine: locks with leases, resources they guard, elections.
//!
//! A lease expires by the log's time, which never runs too fast ([`crate::raft::time`]): a client
//! that measures the lease from before its request never relies on it for too long. It may still
//! *notice* the expiry too late: a client that was paused can write after its lease. The resource
//! is protected by the **fencing token** that comes with the lock: it refuses a smaller token than
//! it has seen (Kleppmann, *How to do distributed locking*, 2016; Burrows, *The Chubby lock
//! service*, OSDI 2006, 2.4: sequencers). Tokens are log indices, so they increase.
//!
//! An election is a lock whose token is a term: a candidate leads a term of its own until its lease
//! expires or it resigns, so a term has one leader.

use std::collections::BTreeMap;

use danso_vocab::Value;
use serde::{Deserialize, Serialize};

use super::settings::Bug;
use crate::kit::json;
use crate::raft::{LogTime, Machine};

/// The state machine.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Locks {
    locks: BTreeMap<String, Lease>,
    resources: BTreeMap<String, FencedValue>,
    elections: BTreeMap<String, Term>,
}

/// A lock that a client holds, or held.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Lease {
    owner: String,
    token: u64,
    /// The expiry by the log's time, in ns.
    over: u64,
}

/// The value of a resource, and the token by which it was written.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct FencedValue {
    token: u64,
    #[serde(with = "json")]
    value: Value,
}

/// The last term of an election.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Term {
    term: u64,
    leader: String,
    over: u64,
}

/// A command. Times in ns.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Command {
    /// Acquires a lock if it is free.
    Acquire { lock: String, owner: String, ttl: u64 },
    /// Releases a lock.
    Release { lock: String, token: u64 },
    /// Writes to a guarded resource.
    Write {
        resource: String,
        token: u64,
        #[serde(with = "json")]
        value: Value,
    },
    /// Becomes leader of a new term if there is no leader, or extends the caller's term.
    Campaign { election: String, candidate: String, ttl: u64 },
    /// Gives up the leadership.
    Resign { election: String, candidate: String },
}

/// A query.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Query {
    /// Returns the holder of a lock.
    Holder { lock: String },
    /// Returns the value of a resource.
    Resource { resource: String },
    /// Returns the leader of an election.
    Leader { election: String },
}

/// A reply.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Reply {
    /// The command succeeded.
    Done,
    /// The caller holds the lock, with this token.
    Token(u64),
    /// Another client holds the lock.
    Held,
    /// The caller does not hold the lock (any more).
    NotHeld,
    /// The resource has seen a greater token.
    StaleToken,
    /// Another candidate leads.
    Led,
    /// The holder of a lock, and its token.
    Holder { owner: String, token: u64 },
    /// The value of a resource, and the token by which it was written.
    Found {
        token: u64,
        #[serde(with = "json")]
        value: Value,
    },
    /// The current term and its leader.
    Leader { term: u64, leader: String },
    /// The lock, resource or election has no holder, value or leader.
    Nothing,
}

impl Machine for Locks {
    type Rules = Option<Bug>;
    type Command = Command;
    type Query = Query;
    type Reply = Reply;

    fn apply(&mut self, bug: &Option<Bug>, at: LogTime, command: &Command) -> Reply {
        match command {
            Command::Acquire { lock, owner, ttl } => {
                if self.locks.get(lock).is_some_and(|lease| at.time < lease.over) {
                    return Reply::Held;
                }
                let lease = Lease { owner: owner.clone(), token: at.index, over: at.time + ttl };
                self.locks.insert(lock.clone(), lease);
                Reply::Token(at.index)
            }
            Command::Release { lock, token } => match self.locks.get(lock) {
                Some(lease) if lease.token == *token && at.time < lease.over => {
                    self.locks.remove(lock);
                    Reply::Done
                }
                _ => Reply::NotHeld,
            },
            Command::Write { resource, token, value } => {
                let seen = self.resources.get(resource).map_or(0, |guarded| guarded.token);
                if *token < seen && *bug != Some(Bug::NoFencing) {
                    return Reply::StaleToken;
                }
                let guarded = FencedValue { token: *token, value: value.clone() };
                self.resources.insert(resource.clone(), guarded);
                Reply::Done
            }
            Command::Campaign { election, candidate, ttl } => {
                let over = at.time + ttl;
                let last = self.elections.get_mut(election);
                let term = match last {
                    Some(reign) if at.time < reign.over && reign.leader == *candidate => {
                        reign.over = over;
                        reign.term
                    }
                    Some(reign) if at.time < reign.over => return Reply::Led,
                    last => {
                        let term = last.map_or(0, |reign| reign.term) + 1;
                        let reign = Term { term, leader: candidate.clone(), over };
                        self.elections.insert(election.clone(), reign);
                        term
                    }
                };
                Reply::Leader { term, leader: candidate.clone() }
            }
            Command::Resign { election, candidate } => match self.elections.get_mut(election) {
                Some(reign) if at.time < reign.over && reign.leader == *candidate => {
                    // The term is remembered, so that no candidate leads it again.
                    reign.over = at.time;
                    Reply::Done
                }
                _ => Reply::NotHeld,
            },
        }
    }

    fn query(&self, _: &Option<Bug>, time: u64, query: &Query) -> Reply {
        match query {
            Query::Holder { lock } => match self.locks.get(lock) {
                Some(lease) if time < lease.over => {
                    Reply::Holder { owner: lease.owner.clone(), token: lease.token }
                }
                _ => Reply::Nothing,
            },
            Query::Resource { resource } => match self.resources.get(resource) {
                Some(FencedValue { token, value }) => {
                    Reply::Found { token: *token, value: value.clone() }
                }
                None => Reply::Nothing,
            },
            Query::Leader { election } => match self.elections.get(election) {
                Some(reign) if time < reign.over => {
                    Reply::Leader { term: reign.term, leader: reign.leader.clone() }
                }
                _ => Reply::Nothing,
            },
        }
    }
}
