//! A shard: the newest versions of the values in a range of keys, and the transactions that are
//! prepared on them.
//!
//! Keys are stored with their characters in reverse order, so that consecutive numbers are in
//! different shards.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::oracle::TxnId;
use super::range::Range;
use super::reply::Reply;
use super::settings::{Bug, Level, Rules};
use crate::kit::json::Held;
use crate::kit::txn::MicroOp;

/// The number of versions kept of a value.
const MAX_VERSIONS: usize = 10;

/// The stored form of a key.
pub(super) fn stored(key: &str) -> String {
    key.chars().rev().collect()
}

/// The versions of a value by their timestamps, oldest first.
pub(crate) type Versions = Vec<(u64, Held)>;

/// The part of a transaction at one shard.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct SubTransaction {
    /// The time of its snapshot. Its commit gets a later timestamp.
    pub(super) at: u64,
    /// Keys that must not change until it is committed.
    pub(super) reads: BTreeSet<String>,
    pub(super) writes: BTreeMap<String, Vec<MicroOp>>,
}

/// A part that can be committed at any time.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Prepared {
    at: u64,
    reads: BTreeSet<String>,
    writes: BTreeMap<String, Held>,
}

/// The state of a shard.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Shard {
    /// Its keys, if they are not those of the beginning.
    pub(super) range: Option<Range>,
    pub(super) values: BTreeMap<String, Versions>,
    prepared: BTreeMap<TxnId, Prepared>,
    /// The number of transactions that were prepared here.
    pub(super) load: u64,
    /// The keys from this one on will move when no transaction is prepared on them.
    pub(super) leaving: Option<String>,
    /// The keys that have moved, until the sibling has them.
    pub(super) moving: Option<Range>,
}

impl Shard {
    /// The transactions that are prepared here.
    pub(super) fn prepared(&self) -> impl Iterator<Item = TxnId> {
        self.prepared.keys().copied()
    }

    /// Whether a transaction is prepared on a key from this one on.
    pub(super) fn is_in_use(&self, from: &str) -> bool {
        let keys = |p: &Prepared| p.reads.iter().chain(p.writes.keys()).any(|key| **key >= *from);
        self.prepared.values().any(keys)
    }

    /// Returns the values at a time.
    pub(super) fn read(&self, rules: &Rules, keys: &BTreeSet<String>, at: u64) -> Reply {
        if rules.bug != Some(Bug::StaleSplit)
            && let Some(elsewhere) = self.elsewhere(rules, keys.iter())
        {
            return elsewhere;
        }
        // A transaction commits later than its own snapshot: those with an older one may be
        // committed at `at` or before.
        let mut earlier = self.prepared.values().filter(|p| p.at < at);
        let open = earlier.any(|p| keys.iter().any(|key| p.writes.contains_key(key)));
        if open && rules.bug != Some(Bug::PartialRead) {
            return Reply::Wait;
        }
        let value = |key: &String| Some((key.clone(), self.value_at(key, at)?));
        keys.iter().map(value).collect::<Option<_>>().map_or(Reply::Conflict, Reply::Values)
    }

    /// The value of a key at a time; `None` if that version is not kept any more.
    fn value_at(&self, key: &str, at: u64) -> Option<Held> {
        let versions = self.values.get(key).map_or(&[][..], Vec::as_slice);
        match versions.iter().rev().find(|(time, _)| *time <= at) {
            Some((_, value)) => Some(value.clone()),
            None => (versions.len() < MAX_VERSIONS).then(Held::default),
        }
    }

    /// Prepares a part of a transaction: from now on it can be committed, whatever happens. At read
    /// committed the reply contains the values that it changes.
    pub(super) fn prepare(&mut self, rules: &Rules, txn: TxnId, part: &SubTransaction) -> Reply {
        match self.elsewhere(rules, part.reads.iter().chain(part.writes.keys())) {
            // It must not wait, because it may be prepared elsewhere and block others there.
            Some(Reply::Wait) => return Reply::Conflict,
            Some(moved) => return moved,
            None => {}
        }
        let mut others = self.prepared.iter().filter(|(id, _)| **id != txn);
        if others.any(|(_, other)| other.conflicts_with(part)) || self.is_outdated(rules, part) {
            return Reply::Conflict;
        }
        let (mut writes, mut newest) = (BTreeMap::new(), BTreeMap::new());
        for (key, ops) in &part.writes {
            let value = self.values.get(key).and_then(|versions| versions.last());
            let value = value.map_or_else(Held::default, |(_, value)| value.clone());
            let Some(new) = ops.iter().try_fold(value.0.clone(), |value, op| op.change(value))
            else {
                return Reply::NotAList;
            };
            writes.insert(key.clone(), Held(new));
            if rules.level == Level::ReadCommitted {
                newest.insert(key.clone(), value);
            }
        }
        self.load += 1;
        self.prepared.insert(txn, Prepared { at: part.at, reads: part.reads.clone(), writes });
        Reply::Values(newest)
    }

    /// Whether a value has changed since the snapshot that must not: the first to commit wins.
    fn is_outdated(&self, rules: &Rules, part: &SubTransaction) -> bool {
        let checked = rules.level != Level::ReadCommitted && rules.bug != Some(Bug::LostUpdate);
        let writes = part.writes.keys().filter(|_| checked);
        part.reads.iter().chain(writes).any(|key| {
            let newest = self.values.get(key).and_then(|versions| versions.last());
            newest.is_some_and(|(time, _)| *time > part.at)
        })
    }

    /// Completes a transaction that is committed at this time, or aborted.
    pub(super) fn finish(&mut self, txn: TxnId, commit: Option<u64>) {
        let Some(prepared) = self.prepared.remove(&txn) else { return };
        let Some(at) = commit else { return };
        for (key, value) in prepared.writes {
            let versions = self.values.entry(key).or_default();
            // If the network delivered the request to prepare it twice, it is already there.
            if versions.last().is_none_or(|(newest, _)| *newest < at) {
                versions.push((at, value));
                versions.drain(..versions.len().saturating_sub(MAX_VERSIONS));
            }
        }
    }

    /// Its keys; `None` if it has none yet.
    pub(super) fn range<'a>(&'a self, rules: &'a Rules) -> Option<&'a Range> {
        self.range.as_ref().or(rules.range.as_ref())
    }

    /// The reply if not all of these keys are here.
    fn elsewhere<'a>(
        &self,
        rules: &Rules,
        mut keys: impl Iterator<Item = &'a String>,
    ) -> Option<Reply> {
        let Some(range) = self.range(rules) else { return Some(Reply::Wait) };
        keys.find_map(|key| match (&range.end, &self.leaving) {
            (Some((from, to)), _) if key >= from => {
                Some(Reply::Moved { from: from.clone(), to: *to })
            }
            (_, Some(from)) if key >= from => Some(Reply::Wait),
            _ => None,
        })
    }
}

impl Prepared {
    /// Whether one changes what the other uses.
    fn conflicts_with(&self, part: &SubTransaction) -> bool {
        self.writes.keys().any(|key| part.reads.contains(key) || part.writes.contains_key(key))
            || self.reads.iter().any(|key| part.writes.contains_key(key))
    }
}
