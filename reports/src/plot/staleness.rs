//! The age of the values that reads returned, over time.

use std::time::Duration;

use danso_vocab::time::human;
use danso_vocab::words::number;
use danso_vocab::{History, Plan, Time};
use plotters::element::Circle;
use plotters::style::Color;

use super::{Backdrop, INFO, Plot, logarithmic, render_svg};
use crate::label::percent;
use crate::staleness::measure;

const HEIGHT: u32 = 200;
/// The maximum number of points: the stalest, and an even sample of the rest.
const MAX_POINTS: usize = 2000;
const STALEST: usize = 300;

/// The plot, for registers whose writes have distinct values. `None` for other workloads, and if
/// every read was current and the plan does not expect otherwise.
pub(super) fn draw(history: &History, plan: Option<&Plan>, backdrop: &Backdrop) -> Option<Plot> {
    let ages = measure(history)?;
    let total = ages.len() as u64;
    let consistency = plan.and_then(|plan| plan.workload.params.get("consistency"));
    let weak = consistency.is_some_and(|c| c.str() != Some("linearizable"));
    let stale = ages.into_iter().filter(|(_, age)| *age > 0);
    let stale = stale.map(|(row, age)| (history.row(row).inv_time(), Duration::from_nanos(age)));
    let mut stale: Vec<(Time, Duration)> = stale.collect();
    let Some(worst) = stale.iter().map(|s| s.1).max() else {
        let all = format!("All {} reads returned the current value.", number(total));
        return (weak && total > 0).then(|| Plot::new("Staleness", String::new(), all));
    };
    let count = stale.len() as u64;
    if stale.len() > MAX_POINTS {
        stale.sort_by_key(|s| std::cmp::Reverse(s.1));
        let rest = stale.split_off(STALEST);
        let room = MAX_POINTS - STALEST;
        stale.extend((0..room).map(|i| rest[i * rest.len() / room]));
    }
    stale.retain(|(at, _)| at.secs() <= backdrop.end());
    if stale.is_empty() {
        return None;
    }
    let points: Vec<(f64, f64)> =
        stale.iter().map(|(at, by)| (at.secs(), by.as_secs_f64().max(1e-9))).collect();
    let low = points.iter().map(|p| p.1).fold(f64::INFINITY, f64::min);
    let svg = render_svg("Staleness of reads over time", "", HEIGHT, |area| {
        let mut chart = logarithmic(area, backdrop, HEIGHT, low..worst.as_secs_f64(), 5)?;
        chart.draw_series(points.iter().map(|p| Circle::new(*p, 2, INFO.filled())))?;
        Ok(())
    })?;
    let mut caption = format!(
        "The staleness of a read is the time between the acknowledgement of a write that replaced \
         its value and its own invocation. {} of {} reads were stale ({}), by at most {}; the others \
         are not drawn. This measurement does not affect the verdict.",
        number(count),
        number(total),
        percent(count, total),
        human(worst)
    );
    if count as usize > MAX_POINTS {
        caption.push_str(&format!(
            " The plot shows {} reads: the stalest and an even sample.",
            number(MAX_POINTS as u64)
        ));
    }
    Some(Plot::new("Staleness", svg, caption))
}
