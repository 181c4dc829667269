//! The offsets of nodes' clocks, as read from inside the nodes.

use std::collections::BTreeMap;

use danso_record::Timeline;
use danso_vocab::NodeId;
use maud::html;
use plotters::element::{Circle, PathElement};
use plotters::style::Color;

use super::{Backdrop, HUES, Plot, linear, render_svg};

const HEIGHT: u32 = 200;
/// The maximum number of readings of one node that are drawn.
const MAX_POINTS: usize = 2000;

/// `None` if no clock was read.
pub(super) fn offsets(timeline: &Timeline<'_>, backdrop: &Backdrop) -> Option<Plot> {
    let mut nodes: BTreeMap<NodeId, Vec<(f64, f64)>> = BTreeMap::new();
    for &(time, node, ahead) in
        timeline.clock_offsets.iter().filter(|(time, ..)| time.secs() <= backdrop.end())
    {
        nodes.entry(node).or_default().push((time.secs(), ahead as f64 / 1e9));
    }
    let all = || nodes.values().flatten().map(|p| p.1);
    let (low, high) = (all().reduce(f64::min)?, all().reduce(f64::max)?);
    // The axis must not magnify the noise of an accurate clock.
    let room = ((high - low) * 0.12).max(0.002);
    let svg = render_svg("Clock offsets over time, by node", "", HEIGHT, |area| {
        let range = low.min(0.0) - room..high.max(0.0) + room;
        let mut chart = linear(area, backdrop, HEIGHT, range, 5, &|s| signed(*s))?;
        for (i, points) in nodes.values().enumerate() {
            let hue = HUES[i % HUES.len()];
            let every = points.len().div_ceil(MAX_POINTS);
            let points = || points.iter().copied().step_by(every);
            chart.draw_series([PathElement::new(steps(points()), hue.stroke_width(2))])?;
            chart.draw_series(points().map(|p| Circle::new(p, 2, hue.filled())))?;
        }
        Ok(())
    })?;
    let caption = "The offset of each node's wall clock from the true time, measured inside the node. \
                 The line is constant between measurements.";
    let mut plot = Plot::new("Clock offsets", svg, caption.to_owned());
    plot.legend = Some(html! {
        p .legend {
            @for (i, id) in nodes.keys().enumerate() {
                span class={ "swatch hue" (i % HUES.len()) } { (backdrop.names.name(*id)) }
            }
        }
    });
    Some(plot)
}

/// Each reading is drawn as constant until the next one.
fn steps(points: impl Iterator<Item = (f64, f64)>) -> Vec<(f64, f64)> {
    let mut line: Vec<(f64, f64)> = Vec::new();
    for (at, ahead) in points {
        if let Some((_, last)) = line.last().copied() {
            line.push((at, last));
        }
        line.push((at, ahead));
    }
    line
}

fn signed(secs: f64) -> String {
    let ms = (secs * 1e6).round() / 1e3;
    match ms.abs() {
        0.0 => "0".to_owned(),
        ..1000.0 => format!("{ms:+} ms"),
        _ => format!("{:+} s", ms / 1e3),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn offsets_have_signs() {
        assert_eq!(signed(0.25), "+250 ms");
        assert_eq!(signed(-0.0005), "-0.5 ms");
        assert_eq!(signed(-60.0), "-60 s");
        assert_eq!(signed(1e-9), "0");
    }

    #[test]
    fn a_reading_stands_until_the_next() {
        let line = steps([(0.0, 0.0), (1.0, 5.0)].into_iter());
        assert_eq!(line, [(0.0, 0.0), (1.0, 0.0), (1.0, 5.0)]);
    }
}
