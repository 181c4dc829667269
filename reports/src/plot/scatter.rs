//! The latency of each operation, over time.

use danso_vocab::words::number;
use danso_vocab::{History, Op, Status};
use plotters::element::{Circle, Cross, TriangleMarker};
use plotters::style::Color;

use super::{Backdrop, Plot, colour, logarithmic, render_svg};

const HEIGHT: u32 = 340;
/// The maximum number of points: the slowest, all of unknown outcome (but at most `MAX_INFO_POINTS`), and
/// an even sample of the rest. Failed operations get their share but at least `MIN_FAIL_POINTS`: a rare
/// failure must be visible, and a frequent one (a compare that did not match) must not hide the
/// successful ones.
const MAX_POINTS: usize = 4000;
const MAX_INFO_POINTS: usize = 1200;
const MIN_FAIL_POINTS: usize = 400;
const SLOWEST: usize = 400;

/// A point to draw.
struct Point {
    at: f64,
    took: f64,
    status: Status,
}

/// Every operation with a response, or a representative selection of them.
pub(super) fn draw(history: &History, backdrop: &Backdrop) -> Option<Plot> {
    let (points, total) = choose(history);
    let low = points.iter().map(|p| p.took).fold(f64::INFINITY, f64::min);
    let high = points.iter().map(|p| p.took).fold(0.0, f64::max);
    if points.is_empty() || high <= 0.0 {
        return None;
    }
    let svg = render_svg("Latency of operations over time, by outcome", "", HEIGHT, |area| {
        let mut chart = logarithmic(area, backdrop, HEIGHT, low..high, 8)?;
        let shown = || points.iter().filter(|p| p.at <= backdrop.end());
        let of = |status: Status| shown().filter(move |p| p.status == status);
        let at = |p: &Point| (p.at, p.took);
        chart.draw_series(of(Status::Fail).map(|p| Cross::new(at(p), 3, colour(p.status))))?;
        chart.draw_series(
            of(Status::Ok).map(|p| Circle::new(at(p), 2, colour(p.status).filled())),
        )?;
        chart.draw_series(
            of(Status::Info).map(|p| TriangleMarker::new(at(p), 4, colour(p.status).filled())),
        )?;
        Ok(())
    })?;
    let unanswered = history.len() - total;
    let mut caption = if points.len() == total {
        format!("All {} answered operations.", number(total as u64))
    } else {
        format!(
            "{} of {} answered operations: the slowest, those with an unknown outcome, and an even sample of the rest.",
            number(points.len() as u64),
            number(total as u64)
        )
    };
    if unanswered > 0 {
        caption
            .push_str(&format!(" {} operations were never answered.", number(unanswered as u64)));
    }
    Some(Plot::new("Latency", svg, caption))
}

/// The points to draw, and the total number.
fn choose(history: &History) -> (Vec<Point>, usize) {
    let answered: Vec<Op<'_>> = history.ops().filter(|op| op.latency().is_some()).collect();
    let took = |op: &Op<'_>| op.latency().unwrap_or_default();
    let of = |status| answered.iter().copied().filter(move |op| op.status() == status);
    let mut chosen: Vec<Op<'_>> = Vec::new();
    let (info, fail): (Vec<_>, Vec<_>) = (of(Status::Info).collect(), of(Status::Fail).collect());
    // Leaves room for the slowest and the same number of others.
    let share = (MAX_POINTS - MAX_INFO_POINTS - 2 * SLOWEST) * fail.len() / answered.len().max(1);
    chosen.extend(sample(&info, MAX_INFO_POINTS));
    chosen.extend(sample(&fail, share.max(MIN_FAIL_POINTS)));
    let mut ok: Vec<Op<'_>> = of(Status::Ok).collect();
    let room = MAX_POINTS - chosen.len();
    if ok.len() > room {
        ok.sort_by_key(|op| (std::cmp::Reverse(took(op)), op.row()));
        let mut rest = ok.split_off(SLOWEST);
        rest.sort_by_key(|op| op.row());
        ok.extend(sample(&rest, room - SLOWEST));
    }
    chosen.extend(ok);
    chosen.sort_by_key(|op| op.row());
    let point = |op: Op<'_>| Point {
        at: op.inv_time().secs(),
        // A logarithmic scale has no zero.
        took: took(&op).as_secs_f64().max(1e-9),
        status: op.status(),
    };
    (chosen.into_iter().map(point).collect(), answered.len())
}

/// At most `max` of them, evenly distributed.
fn sample<'h>(ops: &[Op<'h>], max: usize) -> Vec<Op<'h>> {
    if ops.len() <= max {
        return ops.to_vec();
    }
    (0..max).map(|i| ops[i * ops.len() / max]).collect()
}

#[cfg(test)]
mod tests {
    use danso_vocab::{Call, HistoryBuilder, Outcome, Process, Time};

    use super::*;

    #[test]
    fn the_odd_and_the_slow_are_kept() {
        let mut builder = HistoryBuilder::new();
        for i in 0..10_000u64 {
            let process = Process(i as u32);
            let call = Call::new("read", ());
            builder.invoke(Time(i * 1000), process, None, &call.f, None, call.arg).unwrap();
            let slow = if i == 5_003 { 900 } else { 1 };
            let outcome = match i {
                77 => Outcome::Info("x".into()),
                78 => Outcome::Fail("x".into()),
                _ => Outcome::Ok(1.into()),
            };
            builder.complete(Time(i * 1000 + slow), process, None, outcome).unwrap();
        }
        let (points, total) = choose(&builder.finish());
        assert_eq!((points.len(), total), (MAX_POINTS, 10_000));
        assert!(points.iter().any(|p| p.took > 8e-7), "the slowest");
        for status in [Status::Info, Status::Fail] {
            assert_eq!(points.iter().filter(|p| p.status == status).count(), 1);
        }
    }

    #[test]
    fn any_mixture_fits() {
        for (ok, fail, info) in [(900, 90_000, 9_000), (1, 20_000, 0), (0, 0, 9_000), (5_000, 1, 1)]
        {
            let mut builder = HistoryBuilder::new();
            for i in 0..ok + fail + info {
                let (time, process) = (Time(u64::from(i)), Process(i));
                builder.invoke(time, process, None, "f", None, ().into()).unwrap();
                let outcome = match i {
                    i if i < ok => Outcome::Ok(().into()),
                    i if i < ok + fail => Outcome::Fail("x".into()),
                    _ => Outcome::Info("x".into()),
                };
                builder.complete(time, process, None, outcome).unwrap();
            }
            let (points, total) = choose(&builder.finish());
            assert_eq!(total, (ok + fail + info) as usize);
            assert!((1000..=MAX_POINTS).contains(&points.len()), "{} points", points.len());
        }
    }
}
