//! The steps of an explanation as bars over time, in a lane for each node.
//!
//! Operations take milliseconds and faults seconds, so the axis keeps the order of all moments, but
//! shortens long distances.

use std::collections::BTreeMap;

use danso_record::explanation::{ExplanationStep, StepKind};
use danso_vocab::Time;
use danso_vocab::compact::{CompactCollect, CompactSort};
use maud::{Markup, html};

/// The width of a moment, in the units of [`Axis`].
const MOMENT: f64 = 2.0;

/// The position of each moment.
struct Axis {
    positions: BTreeMap<u64, f64>,
    width: f64,
}

impl Axis {
    fn new(periods: impl Iterator<Item = (u64, u64)>) -> Axis {
        let mut axis = Axis { positions: BTreeMap::new(), width: 0.0 };
        for moment in periods.flat_map(<[u64; 2]>::from).collect_set() {
            let distance = axis.positions.last_key_value().map_or(0, |(last, _)| moment - last);
            axis.width += (distance as f64 / 1e7).ln_1p();
            axis.positions.insert(moment, axis.width);
            axis.width += MOMENT;
        }
        axis
    }

    fn style(&self, (from, to): (u64, u64), row: usize) -> String {
        let [left, right] =
            [self.positions[&from], self.positions[&to] + MOMENT].map(|x| 100.0 * x / self.width);
        format!("left:{left:.2}%;width:{:.2}%;--row:{row}", right - left)
    }
}

struct Bar<'s> {
    /// That of its step, from 1.
    number: usize,
    step: &'s ExplanationStep,
    period: (u64, u64),
}

impl Bar<'_> {
    fn lanes(&self) -> Vec<&str> {
        match (&self.step.node, &self.step.affected[..]) {
            (Some(node), _) => vec![node],
            (None, []) if self.step.kind == StepKind::Fault => vec!["faults"],
            (None, []) => vec!["clients"],
            (None, nodes) => nodes.iter().map(String::as_str).collect(),
        }
    }
}

/// The row of each bar within its lane, so that none overlaps another.
fn rows(bars: &[&Bar<'_>]) -> Vec<usize> {
    let mut ends = Vec::new();
    let place = |bar: &&Bar<'_>| {
        let row = ends.iter().position(|end| *end < bar.period.0).unwrap_or(ends.len());
        ends.resize(ends.len().max(row + 1), 0);
        ends[row] = bar.period.1;
        row
    };
    bars.iter().map(place).collect()
}

/// Nothing if the steps have no real times. With a `name`, a bar selects the input `NAME-NUMBER`.
pub(super) fn render(steps: &[&ExplanationStep], name: Option<&str>) -> Markup {
    let drawn =
        (1..).zip(steps).filter(|(_, step)| ![StepKind::Log, StepKind::Loss].contains(&step.kind));
    let mut bars: Vec<_> = drawn
        .filter_map(|(number, step)| {
            Some(Bar { number, step, period: step.period_ns.or(step.time_ns.map(|ns| (ns, ns)))? })
        })
        .collect();
    bars.compact_sort_by_key(|bar| bar.period);
    let end = bars.iter().map(|bar| bar.period.1).max().unwrap_or(0);
    if bars.len() < 2 || end < super::text::LEAST_TIME_NS {
        return html! {};
    }
    let axis = Axis::new(bars.iter().map(|bar| bar.period));
    html! {
        div .node-lanes role="img" aria-label="The steps over time, in a lane for each node" {
            @for lane in bars.iter().flat_map(Bar::lanes).collect_set() {
                @let own = Vec::from_iter(bars.iter().filter(|bar| bar.lanes().contains(&lane)));
                @let rows = rows(&own);
                b { (lane) }
                div style={ "--rows:" (rows.iter().max().unwrap_or(&0) + 1) } {
                    @for (Bar { number, step, period }, row) in own.into_iter().zip(rows) {
                        label .is-wrong[step.wrong].is-right[step.right].is-fault[step.fault.is_some()]
                            for=[name.map(|name| format!("{name}-{number}"))] style=(axis.style(*period, row))
                            title={ (Time(period.0)) " to " (Time(period.1)) ": " (step.text) } {
                            // A bar shows those of the three parts that fit whole.
                            @let (name, rest) = step.text.split_once(' ').unwrap_or((&step.text, ""));
                            i { (number) } " " span { (name) } " " span { (rest) }
                        }
                    }
                }
            }
            small { span { (Time(bars[0].period.0)) } span { "long times are shortened" } span { (Time(end)) } }
        }
    }
}
