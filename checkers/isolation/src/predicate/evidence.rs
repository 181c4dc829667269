//! Why one transaction on rows depends on another, and what is wrong with single reads.

use danso_vocab::Op;

use super::super::cases::{Evidence, Reason, Step};
use super::super::graph::Kinds;
use super::reads::{Fault, Place, Read, Reads, Shows};

impl Reads<'_, '_> {
    /// What a transaction reads of a row: `#4 reads 5 from x`.
    fn what(&self, txn: u32, key: u32, shows: Shows) -> String {
        let (id, key) = (self.rows.txns[txn as usize].op.id(), self.rows.key(key));
        match shows {
            Shows::Value(None) => format!("{id} finds no row {key}"),
            Shows::Value(value) => format!("{id} reads {} from {key}", self.rows.shown(value)),
            Shows::Not(predicate) => {
                let sought = self.rows.sought(predicate);
                format!("{id} searches for {sought} and does not find {key}")
            }
        }
    }

    pub(super) fn because(&self, fault: &Fault) -> String {
        let what = self.what(fault.txn, fault.key, fault.shows);
        let writer = fault.writer.map(|writer| self.rows.txns[writer as usize].op.id().to_string());
        let writer = writer.unwrap_or_default();
        match fault.name {
            "missed-own-write" => {
                format!("{what}, which contradicts its own last write of that row")
            }
            "internal" => format!("{what}, although it has written another value itself"),
            "G1a" => format!("{what}, as {writer} left it, which failed"),
            "G1b" => format!("{what}, as {writer} left it only until its next write"),
            "future-read" => format!("{what}, but writes that only later"),
            "predicate-read-miss" => {
                format!("{what}, although it was there from the start and always satisfied this")
            }
            _ => format!("{what}, but no transaction left it so"),
        }
    }
}

/// The transactions, if the reads that several versions explain see these places.
#[derive(Clone, Copy)]
pub(super) struct RowEvidence<'r> {
    pub(super) reads: &'r Reads<'r, 'r>,
    pub(super) places: &'r [Place],
}

impl RowEvidence<'_> {
    /// The reads of a transaction, each with whether it is only assumed which version it shows.
    fn reads_of(&self, txn: u32) -> impl Iterator<Item = (Read, bool)> {
        let exact = self.reads.all(&[]).count();
        let all = self.reads.all(self.places).enumerate();
        all.filter(move |(_, read)| read.txn == txn).map(move |(at, read)| (read, at >= exact))
    }

    /// The transaction that wrote the version of a read, unless it is the initial one.
    fn source(&self, read: &Read) -> Option<u32> {
        read.place.and_then(|_| self.reads.writer(read))
    }

    fn words(&self, step: Step, to: u32) -> Option<String> {
        let (reads, Step { from, kind, key, earlier }) = (self.reads, step);
        let (a, b) = (self.op(from).id(), self.op(to).id());
        if kind == Kinds::WW {
            let key = self.key(key?);
            return Some(match earlier {
                Some(_) => format!("{b} would write row {key} after {a}"),
                None => format!("{b} writes row {key} after {a} has initialized it"),
            });
        }
        let fits = |(read, _): &(Read, bool)| match kind {
            Kinds::WR => key.is_none_or(|key| key == read.key) && reads.writer(read) == Some(from),
            _ => key == Some(read.key) && self.source(read) == earlier,
        };
        let (read, is_assumed) =
            self.reads_of(if kind == Kinds::WR { to } else { from }).find(fits)?;
        let what = reads.what(read.txn, read.key, read.shows);
        let assumed = if is_assumed { "assumed to be " } else { "" };
        Some(match (kind, earlier) {
            (Kinds::WR, _) => format!("{what}, {assumed}as {a} left it"),
            (_, None) => format!("{what}, {assumed}as it was at first, and {b} writes that row"),
            (_, Some(earlier)) => {
                let earlier = self.op(earlier).id();
                format!("{what}, {assumed}as {earlier} left it, which {b} would overwrite")
            }
        })
    }
}

impl Evidence for RowEvidence<'_> {
    fn op(&self, txn: u32) -> Op<'_> {
        self.reads.rows.txns[txn as usize].op
    }

    fn summary(&self, txn: u32) -> String {
        self.reads.rows.summary(txn)
    }

    fn key(&self, key: u32) -> String {
        self.reads.rows.key(key).to_owned()
    }

    fn is_ordered(&self, _: u32, _: u32, _: u32) -> bool {
        false
    }

    fn why(&self, step: Step, to: u32) -> Reason {
        let (a, b) = (self.op(step.from).id(), self.op(to).id());
        let words = self.words(step, to);
        debug_assert!(words.is_some(), "{a} {} {b}", step.kind.word());
        let words = words.unwrap_or_else(|| format!("{b} depends on {a}"));
        Reason { words, witnesses: step.earlier.into_iter().collect() }
    }
}
