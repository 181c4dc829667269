//! The state machine of a Raft group. All groups have the same one: the first is the oracle, the
//! others are shards.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::oracle::{Oracle, TxnId};
use super::range::Range;
use super::reply::Reply;
use super::settings::{Bug, Rules};
use super::shard::{Shard, SubTransaction, Versions};
use crate::raft::{LogTime, Machine};

/// The state of a group.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Group {
    oracle: Oracle,
    pub(super) shard: Shard,
}

/// A command. A repeated one has no further effect.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Command {
    /// The oracle commits a transaction, unless it is decided.
    Commit { txn: TxnId, oldest: TxnId },
    /// The oracle aborts a transaction, unless it is decided.
    Abort { txn: TxnId },
    /// A shard prepares its part of a transaction.
    Prepare { txn: TxnId, part: SubTransaction },
    /// The transaction is committed at this time, or aborted.
    Finish { txn: TxnId, commit: Option<u64> },
    /// A shard splits, or continues to do so.
    Split,
    /// A group becomes the shard of a range.
    Adopt { range: Range, values: BTreeMap<String, Versions> },
    /// The sibling has the keys that moved.
    Adopted,
}

/// A query.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Query {
    /// The oracle's last timestamp.
    Time,
    /// The values of these keys at this time.
    Read { keys: BTreeSet<String>, at: u64 },
}

impl Machine for Group {
    type Rules = Rules;
    type Command = Command;
    type Query = Query;
    type Reply = Reply;

    fn apply(&mut self, rules: &Rules, at: LogTime, command: &Command) -> Reply {
        match command {
            Command::Commit { txn, oldest } => {
                let time = match rules.bug {
                    Some(Bug::ClockSkew) => at.time,
                    _ => self.oracle.time() + 1,
                };
                Reply::Decided(self.oracle.commit(*txn, *oldest, time))
            }
            Command::Abort { txn } => Reply::Decided(self.oracle.abort(*txn)),
            Command::Prepare { txn, part } => self.shard.prepare(rules, *txn, part),
            Command::Finish { txn, commit } => {
                self.shard.finish(*txn, *commit);
                Reply::Done
            }
            Command::Split => {
                self.shard.split(rules);
                Reply::Done
            }
            Command::Adopt { range, values } => {
                self.shard.adopt(rules, range, values);
                Reply::Done
            }
            Command::Adopted => {
                self.shard.adopted();
                Reply::Done
            }
        }
    }

    fn query(&self, rules: &Rules, time: u64, query: &Query) -> Reply {
        match query {
            Query::Time if rules.bug == Some(Bug::ClockSkew) => Reply::Time(time),
            Query::Time => Reply::Time(self.oracle.time()),
            Query::Read { keys, at } => self.shard.read(rules, keys, *at),
        }
    }
}
