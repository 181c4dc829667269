//! Runs with clock faults, whose rows have the readings of simulated clocks.

use danso_testing::assert_coverage;
use danso_testing::random::{cases, seed};
use danso_vocab::clock_change::ClockChange;
use danso_vocab::{Finding, NodeId, Rng, Time, Value, Verdict};

use super::{EPOCH, Recorder, expect, trip};

const MS: i64 = 1_000_000;
const RIGHT: [&str; 4] = ["book_flight", "book_hotel", "cancel_hotel", "cancel_flight"];
const WRONG: [&str; 4] = ["book_flight", "book_hotel", "cancel_flight", "cancel_hotel"];

/// A fault of one clock. Times are in ms of the run.
#[derive(Clone, Copy, Debug)]
struct Fault {
    node: u16,
    from: i64,
    until: i64,
    by: i64,
    /// Whether the clock reaches that offset only at the end.
    is_gradual: bool,
}

impl Fault {
    fn offset(self, time: i64) -> i64 {
        if !(self.from..=self.until).contains(&time) {
            0
        } else if self.is_gradual {
            self.by * (time - self.from) / (self.until - self.from)
        } else {
            self.by
        }
    }

    fn change(self) -> ClockChange {
        let start = if self.is_gradual { 0 } else { self.by };
        ClockChange {
            from: (EPOCH * 1_000 + self.from) * MS,
            until: (EPOCH * 1_000 + self.until) * MS,
            least: start.min(self.by) * MS,
            most: start.max(self.by) * MS,
        }
    }
}

/// One aborted saga, with a step every 101 ms from `begin` on. `zone` is added to each timestamp.
fn run(steps: [&str; 4], begin: i64, faults: &[Fault], zone: i64) -> Finding {
    let row = |(position, step): (i64, &str)| {
        let (time, node) = (begin + 101 * position, 1 + u16::from(step.ends_with("hotel")));
        let own = faults.iter().filter(|fault| fault.node == node);
        let at = EPOCH * 1_000 + zone + time + own.map(|fault| fault.offset(time)).sum::<i64>();
        Value::from_entries([("saga", "s".into()), ("step", step.into()), ("at", at.into())])
    };
    let rows = Vec::from_iter((0..).zip(steps).map(row));
    let mut run = Recorder::new(trip("shared-clock = true"));
    run.start("s", "cancelled");
    let mut faults = faults.to_vec();
    faults.sort_by_key(|fault| fault.until);
    for fault in faults {
        run.now = (fault.until * MS) as u64;
        let change = fault.change().note().nodes([NodeId(fault.node)]);
        run.note("clock", "");
        run.builder.note(Time(run.now), change).unwrap();
    }
    run.closing().wait().effects(rows.clone()).effects(rows).finding()
}

#[test]
fn an_order_is_wrong_only_if_it_is_wrong_at_all_true_times() {
    let ahead = Fault { node: 1, from: 1_000, until: 2_000, by: 5_000, is_gradual: false };
    expect(&run(RIGHT, 1_200, &[ahead], 0), "unchecked saga-order", "timestamps ambiguous");
    expect(&run(WRONG, 3_000, &[ahead], 0), "wrong-compensation-order", "");
    // The changed clock has shown these times too.
    expect(&run(WRONG, 6_200, &[ahead], 0), "unchecked saga-order", "timestamps ambiguous");
    // Local time would never fall into the period of a fault.
    expect(&run(RIGHT, 1_200, &[ahead], 3_600_000), "unchecked saga-order", "declare max-skew");
}

#[test]
fn no_clock_faults_make_a_right_order_wrong() {
    let mut rng = Rng::new(seed(1)).split("clock faults");
    let (all, mut found) = (cases(3_000), 0);
    for _ in 0..all {
        let (count, begin) = (rng.between(1, 4), rng.below(4_000) as i64);
        let mut fault = || {
            let from = rng.below(4_000) as i64;
            Fault {
                node: rng.between(1, 2) as u16,
                from,
                until: from + rng.between(1, 1_500) as i64,
                by: rng.below(6_000) as i64 - 3_000,
                is_gradual: rng.chance(1, 2),
            }
        };
        let faults: Vec<_> = (0..count).map(|_| fault()).collect();
        let right = run(RIGHT, begin, &faults, 0);
        assert_ne!(right.verdict, Verdict::Invalid, "{begin} {faults:?}: {}", right.reason);
        found += u64::from(run(WRONG, begin, &faults, 0).verdict == Verdict::Invalid);
    }
    assert_coverage!(found > all / 4, "{found} of {all}");
}
