//! Why one transaction on rows depends on another, and what is wrong with single reads.

use danso_vocab::Op;

use super::reads::{Observation, ReadAnomaly, RowRead, RowReads, SeenVersion};
use crate::cases::{Access, CycleStep, Evidence, Justification};
use crate::graph::EdgeKinds;
use crate::ids::{KeyId, TxnId, TxnName};

impl RowReads<'_, '_> {
    /// What a transaction read of a row: `T4 read row x as 5`.
    fn describe(&self, txn: TxnId, key: KeyId, shows: Observation) -> String {
        let (name, key) = (TxnName::from(self.rows.txns[txn].op), self.rows.key(key));
        match shows {
            Observation::Value(None) => format!("{name} read row {key} as absent"),
            Observation::Value(value) => {
                format!("{name} read row {key} as {}", self.rows.shown(value))
            }
            Observation::Not(predicate) => {
                let sought = self.rows.describe_predicate(predicate);
                format!("{name} searched for {sought} and did not find row {key}")
            }
        }
    }

    pub(super) fn because(&self, local: &ReadAnomaly) -> String {
        let read = self.describe(local.txn, local.key, local.shows);
        let writer =
            local.writer.map(|writer| TxnName::from(self.rows.txns[writer].op).to_string());
        let writer = writer.unwrap_or_default();
        match local.name {
            "missed-own-write" => {
                format!("{read}, which contradicts its own last write of that row")
            }
            "internal" => format!("{read}, although it had itself written another value"),
            "G1a" => format!("{read}, but {writer}, which wrote that state, failed"),
            "G1b" => {
                format!(
                    "{read}, but {writer}, which wrote that state, overwrote it before it committed"
                )
            }
            "future-read" => format!("{read} before it wrote that state itself"),
            "predicate-read-miss" => {
                format!("{read}, although that row existed from the start and always matched")
            }
            _ => format!("{read}, but no transaction wrote that state"),
        }
    }
}

/// The transactions, if the reads that several versions explain see these versions.
#[derive(Clone, Copy)]
pub(super) struct RowEvidence<'r> {
    pub(super) reads: &'r RowReads<'r, 'r>,
    pub(super) versions: &'r [SeenVersion],
}

impl RowEvidence<'_> {
    /// The reads of a transaction, each with whether it is only assumed which version it shows.
    fn reads_of(&self, txn: TxnId) -> impl Iterator<Item = (RowRead, bool)> {
        let exact = self.reads.all(&[]).count();
        let all = self.reads.all(self.versions).enumerate();
        all.filter(move |(_, read)| read.txn == txn).map(move |(at, read)| (read, at >= exact))
    }

    /// The transaction that wrote the version of a read, unless it is the initial one.
    fn source(&self, read: &RowRead) -> Option<TxnId> {
        read.seen.and_then(|_| self.reads.writer(read))
    }

    fn text(&self, step: CycleStep, to: TxnId) -> Option<String> {
        let (reads, CycleStep { from, kind, key, earlier }) = (self.reads, step);
        let (a, b) = (self.name(from), self.name(to));
        if kind == EdgeKinds::WW {
            let key = self.key(key?);
            return Some(match earlier {
                Some(_) => {
                    format!("{a} wrote row {key}, so it would precede {b}, which also wrote it")
                }
                None => format!("{a} initialized row {key}, so it precedes {b}, which wrote it"),
            });
        }
        let fits = |(read, _): &(RowRead, bool)| match kind {
            EdgeKinds::WR => {
                key.is_none_or(|key| key == read.key) && reads.writer(read) == Some(from)
            }
            _ => key == Some(read.key) && self.source(read) == earlier,
        };
        let (read, is_assumed) =
            self.reads_of(if kind == EdgeKinds::WR { to } else { from }).find(fits)?;
        let seen = reads.describe(read.txn, read.key, read.shows);
        let key = self.key(read.key);
        let saw = if is_assumed { "and is assumed to have seen" } else { "so it saw" };
        let then = if is_assumed { ", so it" } else { " and" };
        Some(match (kind, earlier) {
            (EdgeKinds::WR, _) => format!("{seen}, {saw} the write of {a}{then} follows {a}"),
            (_, None) => {
                format!("{seen}, {saw} the initial state{then} precedes {b}, which wrote row {key}")
            }
            (_, Some(earlier)) => {
                let earlier = self.name(earlier);
                format!(
                    "{seen}, {saw} the write of {earlier}{then} would precede {b}, which wrote row \
                     {key}"
                )
            }
        })
    }
}

impl Evidence for RowEvidence<'_> {
    fn op(&self, txn: TxnId) -> Op<'_> {
        self.reads.rows.txns[txn].op
    }

    fn accesses(&self, txn: TxnId) -> Vec<Access> {
        self.reads.rows.accesses(txn)
    }

    fn key(&self, key: KeyId) -> String {
        self.reads.rows.key(key).to_owned()
    }

    fn is_ordered(&self, _: KeyId, _: TxnId, _: TxnId) -> bool {
        false
    }

    fn why(&self, step: CycleStep, to: TxnId) -> Justification {
        let (a, b) = (self.name(step.from), self.name(to));
        let text = self.text(step, to);
        debug_assert!(text.is_some(), "{a} {} {b}", step.kind.label());
        let text = text.unwrap_or_else(|| format!("{b} depends on {a}"));
        Justification { text, witnesses: step.earlier.into_iter().collect() }
    }
}
