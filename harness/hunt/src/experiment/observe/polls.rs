//! Finds the calls that a timer makes, such as the polls of a relay or a projection.
//!
//! A poll may be a burst of calls, and a row has a sample of each burst. So the period is the usual
//! time between samples. It only chooses the length of a hold.

use std::time::Duration;

use danso_vocab::point::{Point, PointRow};

use super::Observation;

/// Every hold outlasts a shorter period. Calls that the load makes all the time have shorter gaps too.
const MIN_PERIOD: Duration = Duration::from_millis(300);
/// Calls with a shorter gap belong to one poll.
const BURST: Duration = Duration::from_millis(150);
/// A call is periodic if at least this many gaps, and two thirds of all, are close to their median.
const MIN_GAPS: usize = 3;
const TOLERANCE: f64 = 0.15;

impl Observation {
    /// The longest period of the other calls to the callee of `write` from other roles. A poll that
    /// claims what it reads looks like a write, so those count too.
    pub(crate) fn poll_period(&self, write: &Point) -> Option<Duration> {
        let (_, written, _) = write.as_request()?;
        let is_reader = |row: &&PointRow| {
            row.point != *write
                && self.is_between_roles(&row.point)
                && row.point.as_request().is_some_and(|(_, callee, _)| callee == written)
        };
        self.requests.iter().filter(is_reader).filter_map(period).max()
    }
}

fn period(row: &PointRow) -> Option<Duration> {
    let mut gaps = Vec::from_iter(row.samples.windows(2).map(|pair| pair[1].time - pair[0].time));
    gaps.retain(|gap| *gap >= BURST);
    gaps.sort();
    let median = *gaps.get(gaps.len() / 2)?;
    let is_regular = |gap: &&Duration| gap.abs_diff(median) <= median.mul_f64(TOLERANCE);
    let regular = gaps.iter().filter(is_regular).count();
    (median >= MIN_PERIOD && regular >= MIN_GAPS && regular * 3 >= gaps.len() * 2).then_some(median)
}

#[cfg(test)]
mod tests {
    use danso_vocab::NodeId;
    use danso_vocab::point::Sample;

    use super::*;

    /// The period in ms that a write to `db` must outlast, beside calls at these times.
    fn poll_period(calls: &[(&str, &[u64])]) -> Option<u128> {
        let row = |(name, times): &(&str, &[u64])| {
            let sample = |(nth, ms): (u64, &u64)| Sample {
                nth,
                time: Duration::from_millis(*ms).into(),
                during_start: false,
            };
            PointRow {
                node: NodeId(1),
                point: name.parse().unwrap(),
                count: times.len() as u64,
                during_start: 0,
                samples: (1..).zip(*times).map(sample).collect(),
            }
        };
        let requests = calls.iter().map(row).collect();
        let observed = Observation { requests, ..Observation::default() };
        observed.poll_period(&"api -> db COMMIT".parse().unwrap()).map(|period| period.as_millis())
    }

    #[test]
    fn the_slowest_periodic_reader_of_the_callee_counts() {
        let bursts: &[u64] = &[460, 1_460, 1_464, 1_468, 2_500, 3_520];
        let fast: &[u64] = &[0, 400, 800, 1_200];
        assert_eq!(poll_period(&[("api -> db GET", fast)]), Some(400));
        let both = [("api -> db GET", fast), ("worker -> db SELECT", bursts)];
        assert_eq!(poll_period(&both), Some(1_020));
        for other in ["worker -> cache GET", "db -> db PING", "api -> db COMMIT"] {
            assert_eq!(poll_period(&[(other, bursts)]), None, "{other}");
        }
    }

    #[test]
    fn calls_of_the_load_are_not_periodic() {
        let (constant, irregular) = ([0, 210, 430, 640, 850], [0, 350, 1_400, 2_000, 4_100, 4_500]);
        for times in [&constant[..], &irregular, &[0, 1_000, 2_000]] {
            assert_eq!(poll_period(&[("worker -> db SELECT", times)]), None, "{times:?}");
        }
    }
}
