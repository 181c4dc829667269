//! The services side by side, with an arc from each caller to each of its callees.

use std::collections::BTreeMap;

use danso_record::inert;
use danso_vocab::words::number;
use maud::{Html, html};

use crate::layout::scroller;

/// Sizes, in pixels.
const COLUMN: usize = 250;
const BOX: usize = 120;
const HEIGHT: usize = 32;
const LEVEL: usize = 26;
const MARGIN: usize = 8;
const MAX_SERVICES: usize = 12;
const MAX_NAME_CHARS: usize = 14;

/// The calls from one service to another.
#[derive(Default)]
pub(super) struct Edge {
    pub(super) distinct: u64,
    pub(super) calls: u64,
}

/// By caller and callee.
pub(super) type Edges<'a> = BTreeMap<(&'a str, &'a str), Edge>;

/// Callers before their callees, as far as cycles allow.
fn order<'a>(edges: &Edges<'a>) -> Vec<&'a str> {
    let mut rest: Vec<&str> = edges.keys().flat_map(|(from, to)| [*from, *to]).collect();
    rest.sort();
    rest.dedup();
    let mut order = Vec::new();
    while order.len() < MAX_SERVICES && !rest.is_empty() {
        let mut callers: BTreeMap<&str, usize> = BTreeMap::new();
        for (_, to) in edges.keys().filter(|(from, to)| from != to && !order.contains(from)) {
            *callers.entry(to).or_default() += 1;
        }
        let next = (0..rest.len()).min_by_key(|at| callers.get(rest[*at])).unwrap_or(0);
        order.push(rest.remove(next));
    }
    order
}

pub(super) fn render(edges: &Edges<'_>) -> Html {
    let services = order(edges);
    let column = |name: &str| services.iter().position(|service| *service == name);
    let placed = edges.iter().filter_map(|((from, to), it)| Some((column(from)?, column(to)?, it)));
    let mut arcs: Vec<(usize, usize, &Edge)> = placed.collect();
    if arcs.is_empty() {
        return html! {};
    }
    let omitted = edges.len() - arcs.len();
    arcs.sort_by_key(|(from, to, _)| from.abs_diff(*to));
    // An edge to the next service is straight. Each other one has its own level above the boxes.
    let (straight, raised): (Vec<_>, Vec<_>) =
        arcs.iter().partition(|(from, to, _)| from + 1 == *to);
    let left = |column: usize| MARGIN + COLUMN * column;
    let top = MARGIN + LEVEL * raised.len() + MARGIN;
    let (width, height) = (left(services.len() - 1) + BOX + MARGIN, top + HEIGHT + MARGIN);
    let name = |column: usize| inert::brief(services[column], MAX_NAME_CHARS);
    let counts = |edge: &Edge| format!("{} / {}", number(edge.distinct), number(edge.calls));
    // Longer arcs are attached nearer to the middle of a box, so that they cross fewer others.
    let port = |own: usize, other: usize, is_callee: bool| {
        let offset = (52 / own.abs_diff(other).max(1)).saturating_sub(8 * usize::from(is_callee));
        let middle = left(own) + BOX / 2;
        if other > own || (other == own && is_callee) { middle + offset } else { middle - offset }
    };
    let picture = html! {
        svg width=(width) height=(height) viewBox={ "0 0 " (width) " " (height) } role="img"
            aria-label="The services and their calls; the table below has the same data" {
            @for (from, to, edge) in straight {
                @let (start, end, y) = (left(from) + BOX, left(to), top + HEIGHT / 2);
                line .shaft x1=(start) x2=(end) y1=(y) y2=(y) {}
                path .head d={ "M" (end) " " (y) "l-9 -4v8z" } {}
                text x=(start.midpoint(end)) y=(y - 6) text-anchor="middle" { (counts(edge)) }
            }
            @for (level, &(from, to, edge)) in (1..).zip(&raised) {
                @let (start, end, y) = (port(from, to, false), port(to, from, true), top + 4 - LEVEL * level);
                path .shaft d={ "M" (start) " " (top) "V" (y) "H" (end) "V" (top) } {}
                path .head d={ "M" (end) " " (top) "l-4 -9h8z" } {}
                text x=(start.midpoint(end)) y=(y - 6) text-anchor="middle" { (counts(edge)) }
            }
            @for column in 0..services.len() {
                rect .party x=(left(column)) y=(top) width=(BOX) height=(HEIGHT) rx="6" {}
                text x=(left(column) + BOX / 2) y=(top + HEIGHT / 2 + 4) text-anchor="middle" { (name(column)) }
            }
        }
    };
    html! {
        figure .calls aria-labelledby="services-caption" {
            (scroller("Services, scrolls sideways", &picture))
            figcaption id="services-caption" {
                span { "An arrow leads from caller to callee, with the numbers of distinct calls / of all calls." }
                @if omitted > 0 { " " span { (omitted) " more arrows are left out." } }
            }
        }
    }
}
