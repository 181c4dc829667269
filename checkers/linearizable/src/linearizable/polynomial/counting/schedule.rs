//! Counters with steps of one size, each as late as possible.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use danso_checkers_common::index::Row;
use danso_checkers_common::rows::Rows;

use super::super::ranks::events;
use super::super::{DecideOptions, Decision, Subhistory};
use super::{CounterOp, CounterParser, conflict};

/// The number of steps that a read of `value` saw, if a number of steps can produce the value.
fn seen(initial: i64, size: i64, value: i64) -> Option<i64> {
    let distance = value.saturating_sub(initial);
    match (distance.checked_div(size), distance.checked_rem(size)) {
        (Some(steps), Some(0)) => Some(steps),
        (Some(_), _) => None,
        // More steps than any history contains.
        (None, _) => Some(i64::MAX),
    }
}

/// Decides a counter on which all steps have this size.
pub(super) fn decide(
    initial: i64,
    size: i64,
    part: &Subhistory<'_>,
    options: &DecideOptions,
) -> Decision {
    let parser = CounterParser::new(part.history, initial);
    // Steps that began and are not counted yet: end << 32 | position, and those that never end.
    let (mut ending, mut unknown) = (BinaryHeap::new(), Vec::new());
    let mut done = vec![false; part.rows.len()];
    let (mut count, mut steps, mut forced) = (0_i64, Vec::new(), Vec::new());
    for (i, (place, end)) in events(part).enumerate() {
        options.poll(i)?;
        if end && done[place] {
            continue;
        }
        let row = part.rows[place];
        let op = part.op(row);
        let mut needed = count;
        match (parser.parse(op)?, end) {
            (CounterOp::Nothing, _) => {}
            (CounterOp::Add(_), false) if op.is_ok() => {
                ending.push(Reverse(u64::from(op.res_rank()) << 32 | place as u64));
            }
            (CounterOp::Add(_), false) => unknown.push(place as u32),
            // All steps that completed earlier are counted, so this is the first to complete.
            (CounterOp::Add(_), true) => needed += 1,
            (CounterOp::Read(value), false) => match seen(initial, size, value) {
                Some(seen) if seen >= count => done[place] = seen == count,
                // It saw less than had been counted when it began.
                _ => return Err(conflict(part, row, &forced)),
            },
            // When the read began, the count was below the value it saw; if it no longer is, it
            // passed that value.
            (CounterOp::Read(value), true) => {
                needed = seen(initial, size, value).unwrap_or(-1);
                forced.extend((needed > count).then_some(row));
            }
        }
        while count < needed {
            let first = ending.pop().map(|Reverse(first)| first as u32).or_else(|| unknown.pop());
            // Otherwise the read saw more than had begun when it completed.
            let first = first.ok_or_else(|| conflict(part, row, &[]))? as usize;
            done[first] = true;
            steps.extend(options.witness.then(|| part.rows[first]));
            count += 1;
        }
    }
    // Each step is followed by the reads that saw this number of steps, by invocation.
    Ok(options.witness.then(|| {
        let reads = part.happened().filter_map(|op| {
            let Ok(CounterOp::Read(value)) = parser.parse(op) else { return None };
            Some((u32::try_from(seen(initial, size, value)?).ok()?, Row::from(op)))
        });
        Rows::new(steps.len() + 1, (1_u32..).zip(steps.iter().copied()).chain(reads)).into_items()
    }))
}
