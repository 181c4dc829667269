//! Monotonic atomic view, read atomic and causal consistency, for every way to explain the reads.

use danso_checkers_common::rows::Rows;
use danso_vocab::Stop;

use super::super::levels::searched;
use super::super::reach::Stopped;
use super::super::report::LATE;
use super::super::views::{Answer, View};
use super::super::weak::{Flow, INITIAL, Level};
use super::explained::{Explained, Refutation, TOO_MANY};
use super::reads::{Place, Read, Reads};

/// Whether one of the explanations satisfies a level.
pub(super) fn decide<'r>(
    view: View,
    reads: &'r Reads<'r, 'r>,
    explained: &'r Explained,
    stop: &'r Stop,
) -> Answer<'r> {
    search(view, reads, explained, stop).unwrap_or(Answer::Undecided(LATE))
}

fn search<'r>(
    view: View,
    reads: &'r Reads<'r, 'r>,
    explained: &'r Explained,
    stop: &'r Stop,
) -> Result<Answer<'r>, Stopped> {
    let ruled_out = |refutation: Refutation<'r>| {
        let explain = move || refutation.explain(view.anomaly, reads, stop);
        Answer::RuledOut(searched(view.anomaly), Box::new(explain))
    };
    let violation = |places, repeats| view.violation(&flow(reads, places, repeats), stop);
    if let Some(cases) = violation(&[], false)? {
        return Ok(ruled_out(vec![(&[][..], cases)].into()));
    }
    if reads.choices.is_empty() {
        return Ok(Answer::Allowed);
    }
    // Only this level depends on when a read is made, so that a repetition may need another version.
    let repeats = view.level == Level::MonotonicAtomicView
        && reads.choices.iter().any(|choice| !choice.repeats.is_empty());
    let (mut found, mut is_complete) = (Vec::new(), explained.is_complete());
    for places in explained.places() {
        match violation(places, false)? {
            Some(cases) => found.push((places, cases)),
            None if repeats && violation(places, true)?.is_some() => is_complete = false,
            None => return Ok(Answer::Allowed),
        }
    }
    Ok(if is_complete { ruled_out(found.into()) } else { Answer::Undecided(TOO_MANY) })
}

/// What transactions read from each other if reads see these places. With `repeats`, reads that were
/// merged with an earlier one see the same as that one; otherwise they are left out.
fn flow(reads: &Reads<'_, '_>, places: &[Place], repeats: bool) -> Flow {
    let rows = reads.rows;
    let chosen = reads.choices.iter().zip(places).filter(|_| repeats);
    let again = chosen.flat_map(|(choice, place)| {
        choice.repeats.iter().map(|step| Read { step: *step, place: *place, ..choice.read })
    });
    let mut all: Vec<Read> = reads.all(places).chain(again).collect();
    all.sort_by_key(|read| (read.txn, read.step));
    let written = Rows::new(rows.txns.len(), reads.versions.iter().map(|v| (v.writer, v.key)));
    let (mut flow, mut all) = (Flow::new(rows.keys()), all.into_iter().peekable());
    for txn in 0..rows.txns.len() as u32 {
        while let Some(read) = all.next_if(|read| read.txn == txn) {
            let from =
                read.place.map_or(INITIAL, |version| reads.versions[version as usize].writer);
            // A search reads its rows in no known order.
            match all.peek().is_some_and(|next| (next.txn, next.step) == (txn, read.step)) {
                true => flow.read_with_next(read.key, from),
                false => flow.read(read.key, from),
            }
        }
        written.of(txn).iter().for_each(|key| flow.write(*key));
        flow.next();
    }
    flow.sessions(|txn| rows.txns[txn as usize].op.process().0);
    flow
}
