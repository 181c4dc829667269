//! The states and the last output of each node.

pub(super) mod logs;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use danso_vocab::event::note;
use danso_vocab::history::Counts;
use danso_vocab::point::{ARG, POINT_MISSED, VERSION};
use danso_vocab::time::human;
use danso_vocab::{NodeId, Note, Time, Value};
use maud::{Markup, html};

use crate::explorer::lanes::{self, Lane, NodeState};
use crate::label::{number, percent};
use crate::layout::scroller;
use crate::{NODE_EXITED, Record, inert, link, windows};

/// The maximum number of lines about one node; the events have all.
const MAX_EVENTS: usize = 40;

pub(crate) fn render(record: &Record<'_>) -> Option<Markup> {
    let nodes = nodes(record);
    if nodes.is_empty() {
        return None;
    }
    Some(html! {
        (table(record, &nodes))
        div .nodes { @for node in &nodes { (card(record, node)) } }
        (logs::render(record))
    })
}

/// The data about one node.
struct Node<'r> {
    id: NodeId,
    lane: Lane,
    notes: Vec<(Time, &'r Note)>,
    requests: Counts,
}

fn nodes<'r>(record: &Record<'r>) -> Vec<Node<'r>> {
    let planned = record.plan.map_or(0, |plan| plan.target.nodes());
    let mut ids: BTreeSet<NodeId> = NodeId::all(planned).into_iter().collect();
    let mut notes: BTreeMap<NodeId, Vec<(Time, &Note)>> = BTreeMap::new();
    for (_, time, what) in record.history.notes() {
        for id in &what.nodes {
            ids.insert(*id);
            // The plots, the timeline and the table show clocks and leaders.
            if ![note::CLOCK_OFFSET, note::LEADER, POINT_MISSED].contains(&&*what.f) {
                notes.entry(*id).or_default().push((time, what));
            }
        }
    }
    let mut requests: BTreeMap<NodeId, Counts> = BTreeMap::new();
    for op in record.history.ops() {
        if let Some(id) = crate::serving_node(op) {
            requests.entry(id).or_default().add(op.status());
        }
    }
    let mut lanes = lanes::lanes(record, &windows::all(record));
    ids.extend(requests.keys().chain(lanes.keys()));
    ids.extend(record.logs.iter().map(|log| log.node));
    let node = |id| Node {
        id,
        lane: lanes.remove(&id).unwrap_or_default(),
        notes: notes.remove(&id).unwrap_or_default(),
        requests: requests.remove(&id).unwrap_or_default(),
    };
    ids.into_iter().map(node).collect()
}

impl Node<'_> {
    fn count(&self, f: &str) -> usize {
        self.notes.iter().filter(|(_, what)| what.f == f).count()
    }

    /// The total time in a state.
    fn spent(&self, wanted: NodeState) -> Duration {
        let of = self.lane.states.iter().filter(|(_, _, state)| *state == wanted);
        of.map(|(from, to, _)| *to - *from).sum()
    }

    fn led(&self) -> Duration {
        self.lane.leads.iter().map(|(from, to)| *to - *from).sum()
    }

    /// The versions that it ran, each with the time of its first start: `3.4, then 3.5 from 4.1 s`.
    fn versions(&self) -> String {
        let notes = self.notes.iter().filter(|(_, what)| what.f == VERSION).take(MAX_EVENTS);
        let words = |(i, (time, what)): (usize, &(Time, &Note))| match i {
            0 => version(what),
            _ => format!("then {} from {time}", version(what)),
        };
        notes.enumerate().map(words).collect::<Vec<_>>().join(", ")
    }

    fn last(&self) -> Option<NodeState> {
        self.lane.states.last().map(|(_, _, state)| *state)
    }
}

fn version(note: &Note) -> String {
    inert::clip(note.value.str().unwrap_or_default(), 60)
}

fn table(record: &Record<'_>, nodes: &[Node<'_>]) -> Markup {
    let led = nodes.iter().any(|node| !node.lane.leads.is_empty());
    let requests = nodes.iter().any(|node| node.requests.total() > 0);
    let versions = nodes.iter().any(|node| node.count(VERSION) > 0);
    // The time before a node's first start does not count as downtime.
    let share = |node: &Node<'_>, part: Duration| {
        let from = node.lane.states.first().map_or(Time::ZERO, |(from, ..)| *from);
        let whole = Time::from(record.history.end() - from).0;
        percent(Time::from(part).0.min(whole), whole)
    };
    scroller(
        "Nodes",
        &html! {
            table {
                thead { tr {
                    th { "node" } th { "final state" } th .num { "up" } th .num { "down" } th .num { "paused" }
                    th .num { "restarts" } th .num { "crashes" }
                    @if led { th .num { "leader" } }
                    @if requests { th .num { "operations" } th .num { "ok" } th .num { "fail" } th .num { "info" } }
                    @if versions { th { "versions" } }
                } }
                tbody {
                    @for node in nodes {
                        tr {
                            th scope="row" { (record.names().name(node.id)) }
                            td { (status(node.last())) }
                            td .num { @if !node.lane.states.is_empty() { (share(node, node.spent(NodeState::Up))) } }
                            td .num { (duration_cell(node.spent(NodeState::Down) + node.spent(NodeState::Crashed))) }
                            td .num { (duration_cell(node.spent(NodeState::Paused))) }
                            td .num { (node.count(note::NODE_UP).saturating_sub(1)) }
                            td .num { (node.count(note::NODE_CRASHED)) }
                            @if led { td .num { (share(node, node.led())) } }
                            @if requests {
                                td .num { (number(node.requests.total())) }
                                @for n in [node.requests.ok, node.requests.fail, node.requests.info] {
                                    td .num { (percent(n, node.requests.total())) }
                                }
                            }
                            @if versions { td .prose { (node.versions()) } }
                        }
                    }
                }
            }
        },
    )
}

fn duration_cell(time: Duration) -> String {
    if time.is_zero() { "–".to_owned() } else { human(time) }
}

fn status(state: Option<NodeState>) -> Markup {
    let (class, sign) = match state {
        Some(NodeState::Up) => ("valid", "▲"),
        Some(NodeState::Down) => ("unknown", "▼"),
        Some(NodeState::Crashed) => ("invalid", "✗"),
        Some(NodeState::Paused) => ("interrupted", "‖"),
        None => return html! { "not recorded" },
    };
    html! {
        span .badge.(class) {
            span aria-hidden="true" { (sign) " " } (state.map_or("", NodeState::word))
        }
    }
}

fn card(record: &Record<'_>, node: &Node<'_>) -> Markup {
    let (id, notes) = (record.names().name(node.id), &node.notes);
    let crashes = node.count(note::NODE_CRASHED);
    let mut ever_up = false;
    html! {
        article .node aria-label={ "Node " (id) } {
            h3 { (id) @if crashes > 0 { span .badge.invalid { span aria-hidden="true" { "✗ " } "crashed" @if crashes > 1 { " " (crashes) "×" } } } }
            @if notes.is_empty() { p .none { "No events were recorded." } }
            ol .story {
                @for (time, note) in notes.iter().take(MAX_EVENTS) {
                    (line(record, *time, note, &mut ever_up))
                }
            }
            @if notes.len() > MAX_EVENTS { p .none { "… and " (notes.len() - MAX_EVENTS) " more events." } }
        }
    }
}

fn line(record: &Record<'_>, time: Time, what: &Note, ever_up: &mut bool) -> Markup {
    let crashed = what.f == note::NODE_CRASHED;
    let words = match &*what.f {
        note::NODE_UP if *ever_up => "restarted".to_owned(),
        note::NODE_UP => "up".to_owned(),
        note::NODE_DOWN => match what.value.str() {
            Some(how) => format!("down: {}", inert::clip(how, 200)),
            None => "down".to_owned(),
        },
        note::NODE_PAUSED => "paused".to_owned(),
        note::NODE_RESUMED => "resumed".to_owned(),
        note::NODE_CRASHED => match what.value.get("status") {
            Some(Value::Str(status)) => format!("crashed: {}", inert::clip(status, 200)),
            Some(status) => format!("crashed: {}", inert::clip(status, 200)),
            None => "crashed".to_owned(),
        },
        NODE_EXITED => {
            let status = what.value.get("status").and_then(Value::str).unwrap_or_default();
            format!("exited: {}", inert::clip(status, 200))
        }
        note::HEAL => "healed".to_owned(),
        VERSION => format!("version {}", version(what)),
        f => {
            let detail = |name, before| {
                Some(format!("{before}{}", inert::clip(what.value.get(name)?.str()?, 160)))
            };
            let details = [detail("name", " "), detail(ARG, " at ")].into_iter().flatten();
            inert::clip(f, 60) + &details.collect::<String>()
        }
    };
    *ever_up |= what.f == note::NODE_UP;
    let stderr = what.value.get("stderr").and_then(|v| v.str()).unwrap_or_default();
    let around = Duration::from_millis(500);
    let from = Time(time.0.saturating_sub(Time::from(around).0));
    html! {
        li .crash[crashed] {
            time { (link::span(record, from, time + around, time.to_string())) } " "
            @if let Some(id) = what.fault { b { (id) } " " }
            (words)
            @if (crashed || what.f == NODE_EXITED) && !stderr.is_empty() {
                pre .tail tabindex="0" { (inert::block(stderr, 4 << 10)) }
            }
        }
    }
}
