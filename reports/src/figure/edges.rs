//! The arrows of a graph: their styles by kind, their labels, and a list of them as text.

use danso_record::{Record, inert};
use danso_vocab::figure::Edge;
use maud::{Html, html};

use super::bend::{Curve, Rect, length, px};
use super::subgraph::{DrawnEdge, Subgraph};
use crate::link;

/// With more edges than this only those in the cycle or violated are labelled; the legend explains
/// the others.
const MAX_LABELLED_EDGES: usize = 10;
/// The maximum length of a reason that is shown next to its kind.
const MAX_REASON_CHARS: usize = 24;
/// The number of edges in the visible part of the list, and its maximum length.
const MAX_EXPANDED_EDGES: usize = 8;
const MAX_LISTED_EDGES: usize = 120;
/// The possible positions of a label along its arrow, best first.
const LABEL_POSITIONS: [f64; 7] = [0.5, 0.42, 0.58, 0.34, 0.66, 0.26, 0.74];

/// The kinds with a style of their own, and their meaning.
const KINDS: [(&str, &str, &str); 8] = [
    ("ww", "ww", "overwrote the other's write"),
    ("wr", "wr", "read the other's write"),
    ("rw", "rw", "overwrote a value that the other read"),
    ("rt", "rt", "began after the other completed"),
    ("realtime", "rt", "began after the other completed"),
    ("process", "process", "later in the same process"),
    ("required", "required", "the definition requires this order"),
    ("observed", "observed", "this order was observed"),
];

/// The CSS class of a kind. The name of a kind from a checker never becomes markup itself.
fn class(kind: &str) -> &'static str {
    KINDS.iter().find(|(name, ..)| *name == kind).map_or("other", |(_, class, _)| class)
}

/// A line with its arrowhead.
pub(super) fn arrow(edge: &Edge, curve: &Curve) -> Html {
    let Curve { from, control, to } = curve;
    let line = format!(
        "M{} {}Q{} {} {} {}",
        px(from.0),
        px(from.1),
        px(control.0),
        px(control.1),
        px(to.0),
        px(to.1)
    );
    html! {
        g .edge.(class(&edge.kind)).guilty[edge.guilty] {
            title { (inert::clip(&edge.kind, 40)) ": " (inert::clip(&edge.words, 200)) }
            path .line d=(line) {}
            path .head d=(head(curve)) {}
        }
    }
}

/// A triangle at the end, pointing along the curve.
fn head(curve: &Curve) -> String {
    let (dx, dy) = (curve.to.0 - curve.control.0, curve.to.1 - curve.control.1);
    let length = length(dx, dy);
    let (ux, uy) = (dx / length, dy / length);
    let (x, y) = curve.to;
    let side = |turn: f64| (x - 10.0 * ux - turn * 4.5 * uy, y - 10.0 * uy + turn * 4.5 * ux);
    let ((ax, ay), (bx, by)) = (side(1.0), side(-1.0));
    format!("M{} {}L{} {}L{} {}Z", px(x), px(y), px(ax), px(ay), px(bx), px(by))
}

/// A short text on an arrow.
pub(super) struct Label {
    pub(super) rect: Rect,
    words: String,
    guilty: bool,
}

impl Label {
    pub(super) fn draw(&self) -> Html {
        let Rect { x, y, width, height } = self.rect;
        html! {
            g .label.guilty[self.guilty] aria-hidden="true" {
                rect x=(px(x - width / 2.0)) y=(px(y - height / 2.0)) width=(px(width)) height=(px(height)) rx="4" {}
                text x=(px(x)) y=(px(y + 4.0)) text-anchor="middle" { (self.words) }
            }
        }
    }
}

/// The labels, each at a position on its arrow where it covers nothing, if there is one.
pub(super) fn labels(edges: &[DrawnEdge<'_>], curves: &[Curve], boxes: &[Rect]) -> Vec<Label> {
    let mut labels: Vec<Label> = Vec::new();
    let mut order: Vec<usize> = (0..edges.len()).collect();
    order.sort_by_key(|i| !edges[*i].edge.guilty);
    for i in order {
        let edge = edges[i].edge;
        if !edge.guilty && edges.len() > MAX_LABELLED_EDGES {
            continue;
        }
        let covers = |rect: &Rect| {
            boxes.iter().chain(labels.iter().map(|l| &l.rect)).filter(|o| o.meets(rect)).count()
        };
        let best = |words: String| {
            let width = 6.8 * words.chars().count() as f64 + 10.0;
            let spot = |t: f64| {
                let (x, y) = curves[i].at(t);
                let rect = Rect { x, y, width, height: 17.0 };
                (covers(&rect), rect)
            };
            let (covered, rect) = LABEL_POSITIONS.map(spot).into_iter().min_by_key(|(n, _)| *n)?;
            Some((covered, Label { rect, words, guilty: edge.guilty }))
        };
        // Reasons that fit nowhere appear only in the list.
        let wordy = best(words(edge)).filter(|(covered, _)| *covered == 0);
        let label = wordy.or_else(|| best(inert::brief(&edge.kind, 16)));
        labels.extend(label.map(|(_, label)| label));
    }
    labels
}

fn words(edge: &Edge) -> String {
    let kind = inert::brief(&edge.kind, 16);
    let words = inert::brief(&edge.words, MAX_REASON_CHARS + 1);
    if edge.guilty && !words.is_empty() && words.chars().count() <= MAX_REASON_CHARS {
        format!("{kind}: {words}")
    } else {
        kind
    }
}

/// The styles that occur.
pub(super) fn legend(edges: &[DrawnEdge<'_>]) -> Html {
    let mut seen: Vec<(&'static str, String)> = Vec::new();
    for DrawnEdge { edge, .. } in edges {
        let known = KINDS.iter().find(|(name, ..)| *name == edge.kind);
        let words = match known {
            Some((name, _, meaning)) => format!("{name}: {meaning}"),
            None => inert::brief(&edge.kind, 40),
        };
        let class = class(&edge.kind);
        if seen.len() < 12 && !seen.iter().any(|(_, other)| *other == words) {
            seen.push((class, words));
        }
    }
    let any_guilty = edges.iter().any(|e| e.edge.guilty);
    html! {
        p .legend {
            @for (class, words) in &seen { span { (sample(class, false)) (words) } }
            @if any_guilty { span { (sample("other", true)) "part of the anomaly" } }
        }
    }
}

fn sample(class: &str, guilty: bool) -> Html {
    html! {
        svg .graph.sample width="34" height="12" viewBox="0 0 34 12" aria-hidden="true" {
            g .edge.(class).guilty[guilty] {
                path .line d="M1 6H24" {}
                path .head d="M33 6L23 1.5L23 10.5Z" {}
            }
        }
    }
}

/// Every edge as text, those in the cycle or violated first: an alternative for readers who cannot
/// see the drawing.
pub(super) fn list(record: &Record<'_>, subgraph: &Subgraph<'_>) -> Html {
    let mut edges: Vec<&DrawnEdge<'_>> = subgraph.edges.iter().collect();
    edges.sort_by_key(|e| !e.edge.guilty);
    if edges.is_empty() {
        return html! {};
    }
    html! {
        details open[edges.len() <= MAX_EXPANDED_EDGES] {
            summary { "As a list: " (edges.len()) " " @if edges.len() == 1 { "edge" } @else { "edges" } }
            ul .edges {
                @for edge in edges.iter().take(MAX_LISTED_EDGES) {
                    li .guilty[edge.edge.guilty] {
                        (end(record, subgraph, edge.from)) " → " (end(record, subgraph, edge.to)) " "
                        b { (inert::clip(&edge.edge.kind, 40)) }
                        @if !edge.edge.words.is_empty() { " " (link::prose(record, &inert::clip(&edge.edge.words, 200))) }
                    }
                }
            }
            @if edges.len() > MAX_LISTED_EDGES { p .none { "… and " (edges.len() - MAX_LISTED_EDGES) " more." } }
        }
    }
}

fn end(record: &Record<'_>, subgraph: &Subgraph<'_>, at: usize) -> Html {
    let vertex = subgraph.vertices[at];
    let words = inert::clip(&vertex.words, 60);
    match vertex.op {
        Some(op) => link::op(record, op, words),
        None => html! { (words) },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn edge(kind: &'static str, words: &str, guilty: bool) -> Edge {
        Edge { from: 0, to: 1, kind: kind.into(), words: words.to_owned(), guilty }
    }

    #[test]
    fn an_unknown_kind_has_a_style_too() {
        assert_eq!(class("ww"), "ww");
        assert_eq!(class("\"><script>"), "other");
        assert_eq!(words(&edge("ww", "x: 3 then 4", true)), "ww: x: 3 then 4");
        assert_eq!(words(&edge("ww", &"long ".repeat(9), true)), "ww");
        assert_eq!(words(&edge("ww", "short", false)), "ww");
    }

    #[test]
    fn labels_of_parallel_arrows_do_not_cover_each_other() {
        let boxes = [0.0, 300.0].map(|x| Rect { x, y: 0.0, width: 80.0, height: 38.0 });
        let edges = [edge("ww", "a", true), edge("rw", "b", true), edge("rt", "", false)];
        let drawn: Vec<DrawnEdge<'_>> =
            edges.iter().map(|edge| DrawnEdge { from: 0, to: 1, edge }).collect();
        let curves = super::super::bend::curves(&boxes, &[(0, 1); 3]);
        let labels = labels(&drawn, &curves, &boxes);
        assert_eq!(labels.len(), 3);
        for (i, label) in labels.iter().enumerate() {
            assert!(!boxes.iter().any(|b| b.meets(&label.rect)));
            assert!(!labels[..i].iter().any(|other| other.rect.meets(&label.rect)));
        }
    }
}
