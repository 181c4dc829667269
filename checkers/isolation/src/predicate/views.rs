//! Monotonic atomic view, read atomic and causal consistency, for every way to explain the reads.

use danso_checkers_common::limits::LimitExceeded;
use danso_vocab::Stop;

use super::interpretations::{Interpretations, Refutation, TOO_MANY_INTERPRETATIONS};
use super::reads::{RowRead, RowReads, SeenVersion};
use crate::ids::TxnId;
use crate::index_rows::IndexRows;
use crate::levels::predicate_variant;
use crate::views::{LevelVerdict, ViewLevel};
use crate::weak::{ReadsFrom, WeakLevel};

/// Whether one of the explanations satisfies a level.
pub(super) fn decide<'r>(
    view: ViewLevel,
    reads: &'r RowReads<'r, 'r>,
    interpretations: &'r Interpretations,
    stop: &'r Stop,
) -> LevelVerdict<'r> {
    search(view, reads, interpretations, stop).unwrap_or_else(LevelVerdict::Undecided)
}

fn search<'r>(
    view: ViewLevel,
    reads: &'r RowReads<'r, 'r>,
    interpretations: &'r Interpretations,
    stop: &'r Stop,
) -> Result<LevelVerdict<'r>, LimitExceeded> {
    let ruled_out = |refutation: Refutation<'r>| {
        let explain = move || refutation.explain(view.anomaly, reads, stop);
        LevelVerdict::RuledOut(predicate_variant(view.anomaly), Box::new(explain))
    };
    let violation = |versions, repeats| view.violation(&reads_from(reads, versions, repeats), stop);
    if let Some(cases) = violation(&[], false)? {
        return Ok(ruled_out(vec![(&[][..], cases)].into()));
    }
    if reads.choices.is_empty() {
        return Ok(LevelVerdict::Allowed);
    }
    // Only this level depends on when a read is made, so that a repetition may need another version.
    let repeats = view.level == WeakLevel::MonotonicAtomicView
        && reads.choices.iter().any(|choice| !choice.repeats.is_empty());
    let (mut found, mut is_complete) = (Vec::new(), interpretations.is_complete());
    for versions in interpretations.versions() {
        match violation(versions, false)? {
            Some(cases) => found.push((versions, cases)),
            None if repeats && violation(versions, true)?.is_some() => is_complete = false,
            None => return Ok(LevelVerdict::Allowed),
        }
    }
    Ok(if is_complete {
        ruled_out(found.into())
    } else {
        LevelVerdict::Undecided(TOO_MANY_INTERPRETATIONS)
    })
}

/// What transactions read from each other if reads see these versions. With `repeats`, reads that were
/// merged with an earlier one see the same as that one; otherwise they are left out.
fn reads_from(reads: &RowReads<'_, '_>, versions: &[SeenVersion], repeats: bool) -> ReadsFrom {
    let rows = reads.rows;
    let chosen = reads.choices.iter().zip(versions).filter(|_| repeats);
    let again = chosen.flat_map(|(choice, seen)| {
        choice.repeats.iter().map(|step| RowRead { step: *step, seen: *seen, ..choice.read })
    });
    let mut all: Vec<RowRead> = reads.all(versions).chain(again).collect();
    all.sort_by_key(|read| (read.txn, read.step));
    let written = IndexRows::new(rows.txns.len(), reads.versions.iter().map(|v| (v.writer, v.key)));
    let (mut reads_from, mut all) = (ReadsFrom::new(rows.key_count()), all.into_iter().peekable());
    for txn in rows.txns.indices() {
        while let Some(read) = all.next_if(|read| read.txn == txn) {
            let from = read.seen.map_or(TxnId::INITIAL, |version| reads.versions[version].writer);
            // A search reads its rows in no known order.
            match all.peek().is_some_and(|next| (next.txn, next.step) == (txn, read.step)) {
                true => reads_from.read_with_next(read.key, from),
                false => reads_from.read(read.key, from),
            }
        }
        written[txn].iter().for_each(|key| reads_from.write(*key));
        reads_from.end_txn();
    }
    reads_from.set_sessions(|txn| rows.txns[txn].op.process());
    reads_from
}
