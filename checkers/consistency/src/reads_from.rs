//! [`ReadsFrom`]: the operations on registers, and the writes that each read may show.
//!
//! A value can be written more than once. Then a read shows one of several writes, and a level
//! allows the history if it does for one of them: [`ReadsFrom::execution`] returns the result of each
//! choice.
//!
//! An operation of unknown outcome took effect if another one reads what it wrote. Otherwise it is
//! left out, since every level that allows the history with it also allows it without.
//!
//! Not every choice of writes is tried. A level holds if it does under a guess, and is violated if
//! it fails even without the reads of repeated values. Otherwise it is `unknown`.

mod candidates;
mod unique;
mod unwritten;

use std::borrow::Cow;

use danso_checkers_common::index::{Row, indices};
use danso_checkers_common::limits::check_time;
use danso_vocab::{History, Limits, Op};
use index_vec::IndexVec;

use super::execution::{Access, Execution, Source};
use super::ids::{KeyIdx, OpIdx, ProcessIdx};
use super::rule::{Rule, SearchResult};

/// The reads-from relations that a history admits; see the [module](self).
pub(super) struct ReadsFrom<'h> {
    history: &'h History,
    all: Execution,
    /// Whether `all` is the only execution: there is nothing to choose, and nothing to leave out.
    is_unique: bool,
    /// Whether each operation certainly took effect.
    certain: IndexVec<OpIdx, bool>,
    /// Reads that show one of several writes.
    choices: Vec<(OpIdx, Vec<Source>)>,
    /// Reads that may show one of too many writes, with two likely ones. They count as reads only
    /// with a guess.
    ambiguous: Vec<(OpIdx, [Source; GUESSES])>,
    /// Why they do not show which.
    ambiguity: Option<String>,
    /// A read of a value that no write can have left.
    unwritten: Option<OpIdx>,
}

/// The number of guesses for reads that may show one of too many writes.
pub(super) const GUESSES: usize = 2;

impl<'h> ReadsFrom<'h> {
    fn op(&self, at: OpIdx) -> Op<'h> {
        self.all.ops[at].row.op(self.history)
    }

    /// Why some reads do not show which write they saw.
    pub(super) fn ambiguity(&self) -> Option<&str> {
        self.ambiguity.as_deref()
    }

    /// Operations that violate a level whichever writes the reads show.
    pub(super) fn find_violation(&self, rule: Rule, limits: &Limits) -> SearchResult {
        self.find_violation_with(None, rule, limits)
    }

    /// Like [`ReadsFrom::find_violation`], with a guess for the ambiguous reads.
    pub(super) fn find_violation_with(
        &self,
        guess: Option<usize>,
        rule: Rule,
        limits: &Limits,
    ) -> SearchResult {
        let (mut found, mut exceeded) = (Vec::new(), None);
        for choice in 0..self.choices.iter().map(|(_, writes)| writes.len()).product() {
            check_time(&limits.stop)?;
            let Some(execution) = self.execution(choice, guess) else { continue };
            match (rule.find_violation)(&execution, limits) {
                Ok(None) => return Ok(None),
                Ok(Some(ops)) => found.extend(ops),
                Err(limit) => exceeded = Some(limit),
            }
        }
        exceeded.map_or(Ok(Some(found)), Err)
    }

    /// The execution with one of the choices. `None` if that is impossible, since a
    /// compare-and-set that took effect read a value that was never written. Without a guess, reads
    /// that may show one of too many writes are left out: what violates a level then does so in any
    /// case.
    fn execution(&self, mut choice: usize, guess: Option<usize>) -> Option<Cow<'_, Execution>> {
        if self.is_unique {
            return Some(Cow::Borrowed(&self.all));
        }
        let mut ops = self.all.ops.clone();
        if let Some(guess) = guess {
            for (read, likely) in &self.ambiguous {
                ops[*read].read_from = likely[guess];
            }
        }
        for (read, writes) in &self.choices {
            ops[*read].read_from = writes[choice % writes.len()];
            choice /= writes.len();
        }
        let mut took_effect = self.certain.clone();
        let reads_uncertain = |at: &OpIdx| {
            took_effect[*at] && ops[*at].source().is_some_and(|write| !took_effect[write])
        };
        let mut pending: Vec<OpIdx> = indices(ops.len()).filter(reads_uncertain).collect();
        while let Some(at) = pending.pop() {
            if ops[at].read_from == Source::IMPOSSIBLE {
                return None;
            }
            if let Some(write) = ops[at].source().filter(|write| !took_effect[*write]) {
                took_effect[write] = true;
                pending.push(write);
            }
        }
        for (op, took_effect) in ops.iter_mut().zip(took_effect) {
            if !took_effect {
                (op.read_from, op.writes) = (Source::NOTHING, false);
            }
        }
        Some(Cow::Owned(Execution { ops, ..self.all }))
    }

    /// The execution, if there is only one choice.
    pub(super) fn only_execution(&self) -> Option<Cow<'_, Execution>> {
        self.execution(0, None).filter(|_| self.choices.is_empty())
    }

    /// Some of the operations, in ascending order. Reads that may show one of too many writes do
    /// not count as reads there, and the others must come with all writes that they may show.
    pub(super) fn subset(&self, kept: &[OpIdx]) -> ReadsFrom<'h> {
        let ops = || kept.iter().map(|at| self.all.ops[*at]);
        let keys = sorted_set(ops().map(|op| op.key));
        let processes = sorted_set(ops().map(|op| op.process));
        let renumbered = |at: OpIdx| kept.binary_search(&at).ok().map(OpIdx::new);
        let source = |source: Source| match source.write() {
            Some(write) => renumbered(write).map_or(Source::NOTHING, Source::from),
            None => source,
        };
        let subset = ops().map(|op| Access {
            process: ProcessIdx::new(processes.partition_point(|other| *other < op.process)),
            key: KeyIdx::new(keys.partition_point(|other| *other < op.key)),
            read_from: source(op.read_from),
            ..op
        });
        let choices = self.choices.iter().filter_map(|(read, writes)| {
            Some((renumbered(*read)?, writes.iter().copied().map(source).collect()))
        });
        ReadsFrom {
            history: self.history,
            all: Execution { ops: subset.collect(), keys: keys.len(), processes: processes.len() },
            is_unique: false,
            certain: kept.iter().map(|at| self.certain[*at]).collect(),
            choices: choices.collect(),
            ambiguous: Vec::new(),
            ambiguity: None,
            unwritten: None,
        }
    }

    /// The rows of all operations.
    pub(super) fn rows(&self) -> Vec<Row> {
        self.all.ops.iter().map(|op| op.row).collect()
    }

    /// The operations that may have written what a read shows.
    pub(super) fn sources(&self, read: OpIdx) -> impl Iterator<Item = OpIdx> + '_ {
        let choice = self.choices.iter().find(|(other, _)| *other == read);
        let several = choice.into_iter().flat_map(|(_, writes)| writes.iter().copied());
        let one = self.all.ops[read].source().filter(|_| choice.is_none());
        several.filter_map(Source::write).chain(one)
    }

    /// The number of operations.
    pub(super) fn len(&self) -> usize {
        self.all.ops.len()
    }
}

fn sorted_set<T: Ord>(items: impl Iterator<Item = T>) -> Vec<T> {
    let mut all: Vec<T> = items.collect();
    all.sort_unstable();
    all.dedup();
    all
}
