//! Transactions, with their messages and records.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

/// Identifies an attempt at a transaction: the number of the coordinator's start, and a counter.
/// Never reused, and increasing over time.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub(super) struct TxId(pub(super) u32, pub(super) u64);

/// The work of a transaction at one participant.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Work {
    /// Adds these amounts to these accounts.
    Move(Vec<(u64, i64)>),
    /// Reads all accounts.
    Read,
}

impl Work {
    /// Whether both cannot be in progress at the same time: one changes accounts that the other
    /// uses.
    pub(super) fn conflicts(&self, other: &Work) -> bool {
        match (self, other) {
            (Work::Read, Work::Read) => false,
            (Work::Read, Work::Move(_)) | (Work::Move(_), Work::Read) => true,
            (Work::Move(a), Work::Move(b)) => a.iter().any(|(x, _)| b.iter().any(|(y, _)| x == y)),
        }
    }
}

/// A transaction at one participant.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct SubTransaction {
    pub(super) id: TxId,
    /// The id of its first attempt. An older transaction may wait for younger ones.
    pub(super) age: TxId,
    pub(super) work: Work,
}

/// A participant's vote.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Vote {
    /// It can commit at any time, even after a crash. Contains the balances it has read.
    Yes(Vec<(u64, i64)>),
    /// It conflicts with older transactions.
    Conflict,
    /// The balance is insufficient.
    Insufficient,
}

/// The messages between nodes.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Message {
    /// The coordinator asks for a vote. Attempts before `low` have ended.
    Prepare { low: TxId, part: SubTransaction },
    /// A participant votes.
    Vote { id: TxId, vote: Vote },
    /// The coordinator has decided.
    Decide { id: TxId, commit: bool },
    /// A participant has committed.
    Done { id: TxId },
    /// A participant in doubt asks for the decision.
    DecisionRequest { id: TxId },
}

/// The state that must survive a restart.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Record {
    /// The coordinator decided to commit, and these participants have not confirmed it yet.
    Commit { id: TxId, participants: BTreeSet<u16> },
    /// All participants have confirmed the commit.
    End { id: TxId },
    /// A participant voted yes.
    Prepared { low: TxId, part: SubTransaction },
    /// A participant committed.
    Committed { id: TxId, work: Work },
    /// A participant aborted.
    Aborted { id: TxId },
    /// The balances of a participant; `finished`: attempts from `low` on that have ended.
    State { balances: Vec<(u64, i64)>, low: TxId, finished: BTreeSet<TxId> },
}
