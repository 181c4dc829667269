//! Selects the lines of a log that a reader will look for: those around anomalies, faults and
//! crashes.

use std::collections::BTreeSet;
use std::time::Duration;

use danso_record::notes::FailedRehearsal;
use danso_record::timeline::Period;
use danso_record::{Anomaly, Record, Stamped};
use danso_vocab::Time;
use danso_vocab::compact::{CompactCollect, CompactSort};

/// The time before and after each event.
const CONTEXT_TIME: Duration = Duration::from_millis(500);
/// The maximum numbers of anomalies with lines, and of the operations of each.
const MAX_ANOMALIES: usize = 20;
const MAX_OPS: usize = 4;
/// The maximum number of lines of one log: for one anomaly, and for all faults and crashes.
const ANOMALY_LINES: usize = 24;
const EVENT_LINES: usize = 200;
/// The maximum number of bytes of a line.
const MAX_LINE_BYTES: usize = 400;

/// The lines of one log that a report contains, in their order. Each anomaly has its own share of
/// them, so that a long log of faults does not displace its lines.
pub fn select(lines: &[(Time, &str)], record: &Record<'_>) -> Vec<Stamped> {
    let Record { history, judgement, .. } = *record;
    let times = Times::new(lines.iter().map(|(time, _)| *time));
    let mut names = BTreeSet::new();
    let anomalies = judgement.anomalies();
    let (firsts, others): (Vec<_>, Vec<_>) = anomalies.partition(|a| names.insert(&a.name));
    let anomalies = firsts.into_iter().chain(others).take(MAX_ANOMALIES);
    let mut kept: BTreeSet<usize> =
        anomalies.flat_map(|a| times.nearest(&periods(record, a), ANOMALY_LINES)).collect_set();

    if FailedRehearsal::from_history(history).is_some() {
        kept.extend(lines.len().saturating_sub(ANOMALY_LINES)..lines.len());
    }

    let crashes = record.timeline.nodes.crashes();
    let faults = judgement.faults.iter().flat_map(|fault| [fault.start, fault.stop]).flatten();
    let events = crashes.map(|crash| crash.time).chain(faults).take(EVENT_LINES);
    kept.extend(times.nearest(&events.map(|time| (time, time)).collect::<Vec<_>>(), EVENT_LINES));

    let stamped = |(time, line): (Time, &str)| Stamped {
        time,
        line: line[..line.floor_char_boundary(MAX_LINE_BYTES)].to_owned(),
    };
    kept.into_iter().map(|position| stamped(lines[position])).collect()
}

/// The periods of the first operations of an anomaly, and of the faults between them. The rows of a
/// saga are read much later, so their own times count: those of the anomaly itself, then the last ones.
pub(crate) fn periods(record: &Record<'_>, anomaly: &Anomaly) -> Vec<Period> {
    let Record { history, judgement, .. } = *record;
    let mut rows = anomaly.saga_rows();
    rows.compact_sort_by_key(|row| !row.problem.is_empty());
    let times = rows.iter().filter(|row| row.op.is_none()).filter_map(|row| record.time_of(row));
    let periods: Vec<Period> = times.rev().take(MAX_OPS).map(|time| (time, time)).collect();
    if !periods.is_empty() {
        return periods;
    }
    let ops = anomaly.ops.iter().filter_map(|id| history.op(*id)).take(MAX_OPS);
    let mut periods: Vec<Period> =
        ops.map(|op| (op.inv_time(), op.res_time().unwrap_or(op.inv_time()))).collect();
    let extent = periods.iter().map(|it| it.0).min()..periods.iter().map(|it| it.1).max();
    let between = judgement.faults.iter().filter(|fault| extent.contains(&fault.start));
    periods.extend(between.filter_map(|fault| fault.start.zip(fault.stop)).take(MAX_OPS));
    periods
}

/// The times of lines with their positions, in the order of time.
pub(crate) struct Times(Vec<(Time, usize)>);

impl Times {
    pub(crate) fn new(times: impl Iterator<Item = Time>) -> Times {
        let mut sorted: Vec<_> = times.zip(0..).collect();
        sorted.sort();
        Times(sorted)
    }

    /// The positions of at most `limit` lines around these periods. The periods take turns, and each
    /// takes the lines nearest to its ends first.
    pub(crate) fn nearest(&self, periods: &[Period], limit: usize) -> BTreeSet<usize> {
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
