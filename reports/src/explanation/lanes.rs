//! The steps of an explanation as bars over time, in a lane for each node, with the values that it
//! returned and its states.
//!
//! Operations take milliseconds and faults seconds, so the axis keeps the order of all moments, but
//! shortens long distances.

use std::collections::{BTreeMap, BTreeSet};

use danso_record::explanation::{ExplanationStep, StepKind};
use danso_vocab::Time;
use maud::{Html, html};

use super::nodes::{Nodes, Period};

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
        for moment in periods.flat_map(<[u64; 2]>::from).collect::<BTreeSet<_>>() {
            let distance = axis.positions.last_key_value().map_or(0, |(last, _)| moment - last);
            axis.width += (distance as f64 / 1e7).ln_1p();
            axis.positions.insert(moment, axis.width);
            axis.width += MOMENT;
        }
        axis
    }

    /// The style of a bar, which includes both of its moments.
    fn style(&self, (from, to): (u64, u64), row: usize) -> String {
        let extent = self.extent(self.positions[&from], self.positions[&to] + MOMENT);
        format!("{extent};--row:{row}")
    }

    /// The style of any other period.
    fn style_between(&self, (from, to, _): &Period) -> String {
        self.extent(self.position(from.0), self.position(to.0))
    }

    fn extent(&self, left: f64, right: f64) -> String {
        let [left, right] = [left, right].map(|x| 100.0 * x / self.width);
        format!("left:{left:.2}%;width:{:.2}%", right - left)
    }

    /// Any time is placed in proportion between the middles of the moments around it.
    fn position(&self, time: u64) -> f64 {
        let before = self.positions.range(..=time).next_back();
        let after = self.positions.range(time.saturating_add(1)..).next();
        match (before, after) {
            (Some((from, left)), Some((to, right))) => {
                left + MOMENT / 2.0 + (right - left) * (time - from) as f64 / (to - from) as f64
            }
            (Some(_), None) => self.width,
            (None, _) => 0.0,
        }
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
pub(super) fn render(steps: &[&ExplanationStep], nodes: &Nodes, name: Option<&str>) -> Html {
    let drawn =
        (1..).zip(steps).filter(|(_, step)| ![StepKind::Log, StepKind::Loss].contains(&step.kind));
    let mut bars: Vec<_> = drawn
        .filter_map(|(number, step)| {
            Some(Bar { number, step, period: step.period_ns.or(step.time_ns.map(|ns| (ns, ns)))? })
        })
        .collect();
    bars.sort_by_key(|bar| bar.period);
    let end = bars.iter().map(|bar| bar.period.1).max().unwrap_or(0);
    if bars.len() < 2 || end < super::text::LEAST_TIME_NS {
        return html! {};
    }
    let axis = Axis::new(bars.iter().map(|bar| bar.period));
    let names = bars.iter().flat_map(Bar::lanes).chain(nodes.lanes.keys().map(String::as_str));
    let states = nodes.lanes.values().flat_map(|lane| &lane.states).map(|(.., state)| state);
    html! {
        div .node-lanes role="img" aria-label="The steps over time, in a lane for each node" {
            @for lane in names.collect::<BTreeSet<_>>() {
                @let own = Vec::from_iter(bars.iter().filter(|bar| bar.lanes().contains(&lane)));
                @let rows = rows(&own);
                b { (lane) }
                @let node = nodes.lanes.get(lane);
                @let values = node.map(|node| &node.values[..]).unwrap_or_default();
                @let count = rows.iter().max().map_or(0, |last| last + 1) + usize::from(!values.is_empty());
                div style={ "--rows:" (count.max(1)) } {
                    @for period @ (from, _, value) in values {
                        span .returned style=(axis.style_between(period)) title={ "returned " (value) " at " (from) } { span { (value) } }
                    }
                    @for period @ (from, to, state) in node.iter().flat_map(|node| &node.states) {
                        span class={ "state is-" (state) } style=(axis.style_between(period)) title={ (state) " from " (from) " to " (to) } {}
                    }
                    @for (Bar { number, step, period }, row) in own.into_iter().zip(rows) {
                        label .is-wrong[step.wrong].is-right[step.right].is-fault[step.fault.is_some()]
                            for=[name.map(|name| format!("{name}-{number}"))] style=(axis.style(*period, row))
                            title={ (Time(period.0)) " to " (Time(period.1)) ": " (step.text) } {
                            // A bar shows those of the three parts that fit whole.
                            @let (name, rest) = step.text.split_once(' ').unwrap_or((&step.text, ""));
                            i { (number) } " " span { (name.trim_end_matches(':')) } " " span { (rest) }
                        }
                    }
                }
            }
            small {
                span { (Time(bars[0].period.0)) }
                span .legend {
                    @if let Some(read) = &nodes.read { span .swatch.returned { "latest result of " (read) } }
                    @for state in states.collect::<BTreeSet<_>>() { span class={ "swatch is-" (state) } { @if state == "leader" { "last known " } (state) } }
                    span { "long times are shortened" }
                }
                span { (Time(end)) }
            }
        }
        @if let Some(links) = &nodes.links { p .links { (links) } }
    }
}
