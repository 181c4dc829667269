//! Selects the lines of a long log that a reader will look for: those around anomalies, faults, and the
//! starts and ends of its node.

use std::collections::BTreeSet;
use std::time::Duration;

use danso_record::notes::NodeNote;
use danso_record::timeline::Period;
use danso_record::{Anomaly, Record, Stamped, fatal};
use danso_vocab::{NodeId, Time};

/// The time before and after each event.
const CONTEXT_TIME: Duration = Duration::from_millis(500);
/// The maximum numbers of anomalies with lines, and of the operations of each.
const MAX_ANOMALIES: usize = 20;
const MAX_OPS: usize = 6;
/// The bytes of the log of a report, which its nodes share, and those that the markup of a line takes.
const LOG_BYTES: usize = 400 << 10;
const MARKUP_BYTES: usize = 64;
/// The most moments of each sort around which lines are kept.
const MAX_MOMENTS: usize = 200;
/// The maximum number of bytes of a line.
const MAX_LINE_BYTES: usize = 400;

/// The lines of one log of a node that a report contains, in their order: all, if they fit. Otherwise
/// proofs, faults and starts each have their share, so that none displaces the others.
pub fn select(node: NodeId, lines: &[(Time, &str)], record: &Record<'_>) -> Vec<Stamped> {
    let room = LOG_BYTES / record.plan.map_or(1, |plan| usize::from(plan.target.nodes()).max(1));
    let bytes: usize =
        lines.iter().map(|(_, line)| MARKUP_BYTES + line.len().min(MAX_LINE_BYTES)).sum();
    let stamped = |&(time, line): &(Time, &str)| Stamped {
        time,
        line: line[..line.floor_char_boundary(MAX_LINE_BYTES)].to_owned(),
    };
    if bytes <= room {
        return lines.iter().map(stamped).collect();
    }
    let share = lines.len() * room / bytes / 4;
    let times = Times::new(lines.iter().map(|(time, _)| *time));
    let near = |moments: &mut dyn Iterator<Item = Time>| {
        times.nearest(&Vec::from_iter(moments.take(MAX_MOMENTS).map(|time| (time, time))), share)
    };
    let mut names = BTreeSet::new();
    let (firsts, others): (Vec<_>, Vec<_>) =
        record.judgement.anomalies().partition(|it| names.insert(&it.name));
    let anomalies = firsts.into_iter().chain(others).take(MAX_ANOMALIES);
    let mut kept =
        times.nearest(&Vec::from_iter(anomalies.flat_map(|it| periods(record, it))), share);
    let steps = record.judgement.explanations.iter().flat_map(|it| &it.steps);
    kept.extend(near(&mut steps.filter_map(|step| step.time_ns).map(Time)));
    kept.extend(near(&mut record.windows.iter().flat_map(|fault| [fault.start, fault.stop])));
    let events = record.timeline.nodes.until(node, record.history.end());
    kept.extend(near(
        &mut lines
            .last()
            .map(|(time, _)| *time)
            .into_iter()
            .chain(events.clone().map(|it| it.time)),
    ));
    let failures = events.filter(|it| {
        matches!(it.what, NodeNote::Crashed(_) | NodeNote::Exited(_) | NodeNote::NotRecovered(_))
    });
    for failure in failures.rev().take(MAX_ANOMALIES) {
        let (from, to) = record.timeline.nodes.output_period(node, failure.time);
        let first = lines.partition_point(|(time, _)| *time < from);
        let output: Vec<_> = lines[first..]
            .iter()
            .take_while(|(time, _)| *time <= to)
            .map(|(_, line)| *line)
            .collect();
        let fatal = fatal::first(&output).into_iter().flat_map(|(at, _)| [at, at + 1]);
        kept.extend(fatal.chain(output.len().checked_sub(1)).map(|at| first + at));
    }
    kept.into_iter().filter_map(|position| lines.get(position)).map(stamped).collect()
}

/// The periods of the first operations of an anomaly, and of the faults between them. The rows of a
/// saga are read much later, so their own times count: those of the anomaly itself, then the last ones.
fn periods(record: &Record<'_>, anomaly: &Anomaly) -> Vec<Period> {
    let Record { history, judgement, .. } = *record;
    if let Some(failure) = &anomaly.failure {
        return vec![(failure.time, failure.time)];
    }
    let mut rows = anomaly.saga_rows();
    rows.sort_by_key(|row| !row.problem.is_empty());
    let times = rows.iter().filter(|row| row.op.is_none()).filter_map(|row| record.time_of(row));
    let periods: Vec<Period> = times.rev().take(MAX_OPS).map(|time| (time, time)).collect();
    if !periods.is_empty() {
        return periods;
    }
    let ids = anomaly.marks().map(|mark| mark.op).chain(anomaly.ops.iter().copied());
    let ops = ids.filter_map(|id| history.op(id)).take(MAX_OPS);
    let mut periods: Vec<Period> =
        ops.map(|op| (op.inv_time(), op.res_time().unwrap_or(op.inv_time()))).collect();
    let extent = periods.iter().map(|it| it.0).min()..periods.iter().map(|it| it.1).max();
    let between = judgement.faults.iter().filter(|fault| extent.contains(&fault.start));
    periods.extend(between.filter_map(|fault| fault.start.zip(fault.stop)).take(MAX_OPS));
    periods
}

/// The times of lines with their positions, in the order of time.
struct Times(Vec<(Time, usize)>);

impl Times {
    fn new(times: impl Iterator<Item = Time>) -> Times {
        let mut sorted: Vec<_> = times.zip(0..).collect();
        sorted.sort();
        Times(sorted)
    }

    /// The positions of at most `limit` lines around these periods. The periods take turns, and each
    /// takes the lines nearest to its ends first.
    fn nearest(&self, periods: &[Period], limit: usize) -> BTreeSet<usize> {
        let ranked: Vec<_> = periods.iter().map(|period| self.ranked(*period, limit)).collect();
        let in_turns = (0..limit).flat_map(|rank| ranked.iter().filter_map(move |r| r.get(rank)));
        let mut kept = BTreeSet::new();
        for position in in_turns {
            if kept.len() == limit {
                break;
            }
            kept.insert(*position);
        }
        kept
    }

    /// The positions of the first `limit` lines around a period, by their distance from its ends.
    fn ranked(&self, (from, to): Period, limit: usize) -> Vec<usize> {
        let mut near = BTreeSet::new();
        for end in [from, to] {
            let at = self.0.partition_point(|(time, _)| *time < end);
            let lines = self.0.iter().enumerate().take(at + limit).skip(at.saturating_sub(limit));
            for (i, (time, position)) in lines {
                if from <= *time + CONTEXT_TIME && *time <= to + CONTEXT_TIME {
                    near.insert((time.0.abs_diff(end.0), i.abs_diff(at), *position));
                }
            }
        }
        let mut seen = BTreeSet::new();
        let positions = near.into_iter().map(|(_, _, position)| position);
        positions.filter(|position| seen.insert(*position)).take(limit).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(millis: u64) -> Time {
        Time(millis * 1_000_000)
    }

    #[test]
    fn lines_within_half_a_second_of_a_period_are_near() {
        let times = Times::new([400, 1000, 2500, 4400, 4600, 900].map(at).into_iter());
        assert_eq!(times.nearest(&[(at(1400), at(4000))], 10), [1, 2, 3, 5].into());
        assert_eq!(times.nearest(&[], 10), [].into());
    }

    #[test]
    fn many_lines_at_one_period_leave_room_for_another() {
        let times = Times::new((0..1000).chain([9000, 9100]).map(at));
        let periods = [(at(500), at(500)), (at(9050), at(9050))];
        assert_eq!(times.nearest(&periods, 5), [499, 500, 501, 1000, 1001].into());
    }
}
