//! The dependency graph, with the cycle or the violated edge in it.

use std::collections::BTreeSet;

use danso_record::{Record, inert};
use danso_vocab::figure::{Graph, Vertex};
use maud::{Html, html};

use super::bend::{self, Rect, px};
use super::subgraph::{DrawnEdge, Subgraph, select_subgraph};
use super::{circle, edges, layered};
use crate::layout::scroller;
use crate::link;

/// The maximum number of vertices of a ring.
const MAX_RING_VERTICES: usize = 10;
/// The maximum length of a line in a box, and the number of its lines.
const MAX_LABEL_CHARS: usize = 48;
const MAX_LABEL_LINES: usize = 6;
/// The maximum number of places for which lanes are drawn.
const MAX_LANES: usize = 12;
/// The height of a box with one line, and that of each further line.
const HEIGHT: f64 = 38.0;
const LINE_HEIGHT: f64 = 15.0;
/// The margin around the drawing.
const MARGIN: f64 = 14.0;
/// The width to the left of the lanes, for their names.
const LANE_NAME_WIDTH: f64 = 118.0;

pub(super) fn render(record: &Record<'_>, graph: &Graph, number: usize) -> Option<Html> {
    let subgraph = select_subgraph(graph);
    if subgraph.vertices.is_empty() {
        return None;
    }
    let places = places(&subgraph.vertices);
    let pairs: Vec<(usize, usize)> = subgraph.edges.iter().map(|e| (e.from, e.to)).collect();
    let sizes: Vec<(f64, f64)> =
        subgraph.vertices.iter().map(|v| size(v, places.is_some())).collect();
    let forward = acyclic_edges(subgraph.vertices.len(), &subgraph.edges);
    let ring = subgraph.vertices.len() <= MAX_RING_VERTICES
        && is_strongly_connected(subgraph.vertices.len(), &pairs);
    let lanes_of = places.as_ref().filter(|_| !ring);
    let (boxes, borders) = if ring {
        (circle::place(&sizes, &cycle_order(subgraph.vertices.len(), &subgraph.edges)), Vec::new())
    } else {
        let lane = |place: &Option<String>, names: &[String]| {
            names.iter().position(|name| Some(name) == place.as_ref()).unwrap_or(0)
        };
        let lanes: Option<Vec<usize>> =
            lanes_of.map(|names| subgraph.vertices.iter().map(|v| lane(&v.place, names)).collect());
        let placed = layered::place(&sizes, &forward, lanes.as_deref());
        (placed.boxes, placed.lanes)
    };
    let curves = bend::curves(&boxes, &pairs);
    let labels = edges::labels(&subgraph.edges, &curves, &boxes);
    let names = lanes_of.map(Vec::as_slice).unwrap_or_default();
    let bounds = Bounds::new(&boxes, &curves, &labels, &borders);
    let (width, height) = (bounds.width(), bounds.height());
    let view = format!("{:.0} {:.0} {width:.0} {height:.0}", bounds.left, bounds.top);
    let left_out = graph.vertices.len() - subgraph.vertices.len();
    let picture = html! {
        svg .graph width=(format!("{width:.0}")) height=(format!("{height:.0}")) viewBox=(view)
            role="group" aria-label=(summary(&subgraph)) {
            @for (i, name) in names.iter().enumerate() {
                (lane(name, borders[i], borders[i + 1], &bounds))
            }
            @for (edge, curve) in subgraph.edges.iter().zip(&curves) { (edges::arrow(edge.edge, curve)) }
            @for (vertex, own) in subgraph.vertices.iter().zip(&boxes) {
                (node(record, vertex, own, guilty(&subgraph, vertex), lanes_of.is_none()))
            }
            @for label in &labels { (label.draw()) }
        }
    };
    Some(html! {
        figure .reasons aria-labelledby={ "graph-" (number) } {
            h4 id={ "graph-" (number) } { "Dependency graph" }
            (scroller("Graph, scrolls sideways", &picture))
            (edges::legend(&subgraph.edges))
            @if left_out > 0 {
                p .none {
                    "The figure shows the " (subgraph.vertices.len()) " of " (graph.vertices.len())
                    " vertices nearest to the anomaly; results.json lists all of them."
                }
            }
            (edges::list(record, &subgraph))
        }
    })
}

/// The places in order of appearance, if every vertex has one and lanes would distinguish them.
fn places(vertices: &[&Vertex]) -> Option<Vec<String>> {
    let mut places: Vec<String> = Vec::new();
    for vertex in vertices {
        let place = vertex.place.as_ref()?;
        if !places.contains(place) {
            places.push(place.clone());
        }
    }
    (2..=MAX_LANES).contains(&places.len()).then_some(places)
}

/// Whether every vertex can reach every other.
fn is_strongly_connected(n: usize, edges: &[(usize, usize)]) -> bool {
    let all = |step: fn(&(usize, usize)) -> (usize, usize)| {
        let mut seen = BTreeSet::from([0]);
        let mut next = vec![0];
        while let Some(vertex) = next.pop() {
            for (from, to) in edges.iter().map(step) {
                if from == vertex && seen.insert(to) {
                    next.push(to);
                }
            }
        }
        seen.len() == n
    };
    n > 1 && all(|e| *e) && all(|(from, to)| (*to, *from))
}

/// The edges without those that close cycles: edges in the anomaly's cycle are removed first.
fn acyclic_edges(n: usize, edges: &[DrawnEdge<'_>]) -> Vec<(usize, usize)> {
    let mut order: Vec<&DrawnEdge<'_>> = edges.iter().collect();
    order.sort_by_key(|edge| edge.edge.guilty);
    let mut reach = vec![vec![false; n]; n];
    let mut kept = Vec::new();
    for DrawnEdge { from, to, .. } in order {
        if from == to || reach[*to][*from] {
            continue;
        }
        kept.push((*from, *to));
        let after: Vec<bool> = (0..n).map(|v| v == *to || reach[*to][v]).collect();
        for (v, row) in reach.iter_mut().enumerate() {
            if v == *from || row[*from] {
                row.iter_mut().zip(&after).for_each(|(cell, add)| *cell |= add);
            }
        }
    }
    kept
}

/// The vertices in the order of the anomaly's cycle, then all others.
fn cycle_order(n: usize, edges: &[DrawnEdge<'_>]) -> Vec<usize> {
    let mut order: Vec<usize> = Vec::new();
    let first = edges.iter().find(|e| e.edge.guilty).map_or(0, |e| e.from);
    let mut next = Some(first);
    while let Some(vertex) = next {
        order.push(vertex);
        next = edges
            .iter()
            .find(|e| e.edge.guilty && e.from == vertex && !order.contains(&e.to))
            .map(|e| e.to);
    }
    let rest: Vec<usize> = (0..n).filter(|v| !order.contains(v)).collect();
    order.extend(rest);
    order
}

fn guilty(subgraph: &Subgraph<'_>, vertex: &Vertex) -> bool {
    let own = |at: usize| std::ptr::eq(subgraph.vertices[at], vertex);
    subgraph.edges.iter().any(|e| e.edge.guilty && (own(e.from) || own(e.to)))
}

/// The small text below a vertex's label.
fn below(vertex: &Vertex, with_place: bool) -> String {
    let place = vertex.place.as_ref().filter(|_| with_place).map(|p| inert::brief(p, 16));
    let op = vertex.op.map(|op| op.to_string());
    place.into_iter().chain(op).collect::<Vec<_>>().join(" ")
}

/// The lines of a box. Each read or write of a transaction begins one.
fn lines(vertex: &Vertex) -> Vec<String> {
    let words = inert::brief(&vertex.words, MAX_LABEL_CHARS * MAX_LABEL_LINES);
    if words.chars().count() <= MAX_LABEL_CHARS {
        return vec![words];
    }
    let mut lines = Vec::<String>::new();
    for word in words.split(' ') {
        let fits = |line: &String| line.chars().count() + word.chars().count() < MAX_LABEL_CHARS;
        match lines.last_mut() {
            Some(line) if fits(line) && !line.ends_with(',') => *line += &format!(" {word}"),
            _ => lines.push(inert::brief(word, MAX_LABEL_CHARS)),
        }
    }
    if lines.len() > MAX_LABEL_LINES {
        lines.splice(MAX_LABEL_LINES - 1.., ["…".to_owned()]);
    }
    lines
}

fn size(vertex: &Vertex, lanes: bool) -> (f64, f64) {
    let lines = lines(vertex);
    let words = lines.iter().map(|line| line.chars().count()).max().unwrap_or(0);
    let below = below(vertex, !lanes).chars().count();
    let width = (7.4 * words as f64).max(6.2 * below as f64) + 22.0;
    (width, HEIGHT + LINE_HEIGHT * (lines.len() - 1) as f64)
}

fn node(record: &Record<'_>, vertex: &Vertex, own: &Rect, guilty: bool, place: bool) -> Html {
    let (left, top) = (own.x - own.width / 2.0, own.y - own.height / 2.0);
    let below = below(vertex, place);
    let baseline = top + if below.is_empty() { 23.0 } else { 17.0 };
    let drawn = html! {
        g .vertex.guilty[guilty] {
            title { (inert::clip(&vertex.words, 200)) }
            rect x=(px(left)) y=(px(top)) width=(px(own.width)) height=(px(own.height)) rx="7" {}
            @for (at, line) in lines(vertex).iter().enumerate() {
                text x=(px(own.x)) y=(px(baseline + LINE_HEIGHT * at as f64)) text-anchor="middle" { (line) }
            }
            @if !below.is_empty() {
                text .small x=(px(own.x)) y=(px(top + own.height - 6.0)) text-anchor="middle" { (below) }
            }
        }
    };
    match vertex.op {
        Some(op) => link::op(record, op, drawn),
        None => drawn,
    }
}

fn lane(name: &str, top: f64, bottom: f64, bounds: &Bounds) -> Html {
    html! {
        rect .lane x=(px(bounds.left)) y=(px(top + 2.0)) width=(px(bounds.width())) height=(px(bottom - top - 4.0)) rx="6" {}
        text .lanename x=(px(bounds.left + 10.0)) y=(px((top + bottom) / 2.0 + 4.0)) { (inert::brief(name, 14)) }
    }
}

/// The description for readers who cannot see the drawing.
fn summary(subgraph: &Subgraph<'_>) -> String {
    let guilty: Vec<String> = subgraph
        .edges
        .iter()
        .filter(|e| e.edge.guilty)
        .map(|e| {
            let words = |at: usize| inert::brief(&subgraph.vertices[at].words, MAX_LABEL_CHARS);
            format!("{} before {} ({})", words(e.from), words(e.to), inert::brief(&e.edge.kind, 20))
        })
        .collect();
    let size =
        format!("Graph of {} vertices and {} edges", subgraph.vertices.len(), subgraph.edges.len());
    match guilty.len() {
        0 => size,
        n => format!("{size}. Edges of the anomaly: {}", guilty[..n.min(12)].join(", ")),
    }
}

/// The extent of the drawing.
struct Bounds {
    left: f64,
    right: f64,
    top: f64,
    bottom: f64,
}

impl Bounds {
    fn new(
        boxes: &[Rect],
        curves: &[bend::Curve],
        labels: &[edges::Label],
        borders: &[f64],
    ) -> Bounds {
        let mut bounds = Bounds {
            left: f64::INFINITY,
            right: f64::NEG_INFINITY,
            top: borders.first().copied().unwrap_or(f64::INFINITY),
            bottom: borders.last().copied().unwrap_or(f64::NEG_INFINITY),
        };
        for own in boxes.iter().chain(labels.iter().map(|label| &label.rect)) {
            bounds.reach(own.x - own.width / 2.0, own.y - own.height / 2.0);
            bounds.reach(own.x + own.width / 2.0, own.y + own.height / 2.0);
        }
        for curve in curves {
            for i in 0..=12 {
                let (x, y) = curve.at(f64::from(i) / 12.0);
                bounds.reach(x, y);
            }
        }
        if !borders.is_empty() {
            bounds.left -= LANE_NAME_WIDTH;
        }
        bounds.left -= MARGIN;
        bounds.right += MARGIN;
        bounds.top -= MARGIN;
        bounds.bottom += MARGIN;
        bounds
    }

    fn reach(&mut self, x: f64, y: f64) {
        self.left = self.left.min(x);
        self.right = self.right.max(x);
        self.top = self.top.min(y);
        self.bottom = self.bottom.max(y);
    }

    fn width(&self) -> f64 {
        self.right - self.left
    }

    fn height(&self) -> f64 {
        self.bottom - self.top
    }
}

#[cfg(test)]
mod tests {
    use danso_vocab::figure::Edge;

    use super::*;
    use crate::figure::subgraph::MAX_VERTICES;

    fn graph(n: usize, edges: &[(u32, u32, bool)]) -> Graph {
        let vertex = |i| Vertex { words: format!("T{i}"), place: None, op: None };
        let edge = |(from, to, guilty): &(u32, u32, bool)| Edge {
            from: *from,
            to: *to,
            kind: "ww".into(),
            words: String::new(),
            guilty: *guilty,
        };
        Graph { vertices: (0..n).map(vertex).collect(), edges: edges.iter().map(edge).collect() }
    }

    #[test]
    fn a_big_graph_shrinks_to_what_is_wrong() {
        let chain: Vec<_> = (0..99).map(|i| (i, i + 1, i == 50)).collect();
        let graph = graph(100, &chain);
        let subgraph = select_subgraph(&graph);
        assert_eq!(subgraph.vertices.len(), MAX_VERTICES);
        assert!(subgraph.edges.iter().any(|e| e.edge.guilty));
        assert_eq!(subgraph.edges.len(), MAX_VERTICES - 1, "a stretch of the chain");
    }

    #[test]
    fn a_cycle_is_distinguished_from_what_leads_into_one() {
        assert!(is_strongly_connected(3, &[(0, 1), (1, 2), (2, 0)]));
        assert!(!is_strongly_connected(3, &[(0, 1), (1, 2), (2, 1)]));
        assert!(!is_strongly_connected(1, &[]));
        let graph = graph(3, &[(0, 2, true), (2, 1, true), (1, 0, true)]);
        assert_eq!(cycle_order(3, &select_subgraph(&graph).edges), [0, 2, 1]);
    }

    #[test]
    fn breaking_circles_takes_guilty_edges_first() {
        let graph = graph(3, &[(1, 0, true), (0, 1, false), (1, 2, false), (2, 2, false)]);
        assert_eq!(acyclic_edges(3, &select_subgraph(&graph).edges), [(0, 1), (1, 2)]);
    }

    #[test]
    fn a_long_label_has_a_line_for_each_read_and_write() {
        let words = "T812: read key 17 as [… 3 4 5 6 7 8 9 10], append 11 to key 18".to_owned();
        assert_eq!(
            lines(&Vertex { words, place: None, op: None }),
            ["T812: read key 17 as [… 3 4 5 6 7 8 9 10],", "append 11 to key 18"]
        );
    }

    #[test]
    fn an_edge_to_nowhere_is_left_out() {
        assert_eq!(select_subgraph(&graph(2, &[(0, 7, true), (0, 1, false)])).edges.len(), 1);
    }
}
