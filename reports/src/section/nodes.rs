//! The states  and the events of each node.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use danso_record::notes::{Exit, NodeNote, NodeState, RunNote};
use danso_record::timeline::{ListedEvent, NodeEvent};
use danso_record::{Record, inert, serving_node};
use danso_vocab::history::Counts;
use danso_vocab::point::ARG;
use danso_vocab::time::human;
use danso_vocab::words::number;
use danso_vocab::{NodeId, Time};
use maud::{Html, html};

use crate::explorer::lanes::{self, Lane};
use crate::label::percent;
use crate::layout::scroller;
use crate::link;

/// The maximum number of lines about one node; the events have all.
const MAX_EVENTS: usize = 40;

pub(crate) fn render(record: &Record<'_>) -> Option<Html> {
    let nodes = nodes(record);
    if nodes.is_empty() {
        return None;
    }
    Some(html! {
        (table(record, &nodes))
        div .nodes { @for node in &nodes { (card(record, node)) } }

    })
}

/// The data about one node.
struct Node<'r> {
    id: NodeId,
    lane: Lane,
    /// What its card lists.
    listed: Vec<&'r ListedEvent<'r>>,
    events: Vec<NodeEvent<'r>>,
    requests: Counts,
}

fn nodes<'r>(record: &'r Record<'_>) -> Vec<Node<'r>> {
    let planned = record.plan.map_or(0, |plan| plan.target.nodes());
    let mut ids: BTreeSet<NodeId> = NodeId::all(planned).into_iter().collect();
    ids.extend(record.timeline.named_nodes());
    let mut listed: BTreeMap<NodeId, Vec<_>> = BTreeMap::new();
    for event in &record.timeline.listing {
        // The timeline and the tables show leaders and missed points.
        if !matches!(event.what, Some(RunNote::Leaders | RunNote::PointMissed(_))) {
            for id in event.nodes {
                listed.entry(*id).or_default().push(event);
            }
        }
    }
    let mut requests: BTreeMap<NodeId, Counts> = BTreeMap::new();
    for op in record.history.ops() {
        if let Some(id) = serving_node(op) {
            requests.entry(id).or_default().add(op.status());
        }
    }
    let mut lanes = lanes::lanes(record);
    ids.extend(requests.keys().chain(lanes.keys()));
    ids.extend(record.logs.iter().map(|log| log.node));
    let node = |id| Node {
        id,
        lane: lanes.remove(&id).unwrap_or_default(),
        listed: listed.remove(&id).unwrap_or_default(),
        events: record.timeline.nodes.until(id, record.history.end()).collect(),
        requests: requests.remove(&id).unwrap_or_default(),
    };
    ids.into_iter().map(node).collect()
}

impl Node<'_> {
    fn starts(&self) -> usize {
        self.events.iter().filter(|event| event.what == NodeNote::Up).count()
    }

    fn crashes(&self) -> usize {
        self.events.iter().filter(|event| matches!(event.what, NodeNote::Crashed(_))).count()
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
        let mut words = Vec::new();
        for event in &self.events {
            if let NodeNote::Version(version) = event.what {
                let version = inert::clip(version, 60);
                words.push(if words.is_empty() {
                    version
                } else {
                    format!("then {version} from {}", event.time)
                });
            }
        }
        words.truncate(MAX_EVENTS);
        words.join(", ")
    }

    fn last(&self) -> Option<NodeState> {
        self.lane.states.last().map(|(_, _, state)| *state)
    }
}

fn table(record: &Record<'_>, nodes: &[Node<'_>]) -> Html {
    let led = nodes.iter().any(|node| !node.lane.leads.is_empty());
    let requests = nodes.iter().any(|node| node.requests.total() > 0);
    let versions = nodes.iter().any(|node| !node.versions().is_empty());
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
                            td .num { (node.starts().saturating_sub(1)) }
                            td .num { (node.crashes()) }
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

fn status(state: Option<NodeState>) -> Html {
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

fn card(record: &Record<'_>, node: &Node<'_>) -> Html {
    let id = record.names().name(node.id);
    let listed = &node.listed;
    let crashes = node.crashes();
    let mut ever_up = false;
    html! {
        article .node aria-label={ "Node " (id) } {
            h3 { (id) @if crashes > 0 { span .badge.invalid { span aria-hidden="true" { "✗ " } "crashed" @if crashes > 1 { " " (crashes) "×" } } } }
            @if listed.is_empty() { p .none { "No events were recorded." } }
            ol .story {
                @for event in listed.iter().take(MAX_EVENTS) {
                    (line(record, event, &mut ever_up))
                }
            }
            @if listed.len() > MAX_EVENTS { p .none { "… and " (listed.len() - MAX_EVENTS) " more events." } }
        }
    }
}

fn line(record: &Record<'_>, event: &ListedEvent<'_>, ever_up: &mut bool) -> Html {
    let time = event.time;
    let of_node = if let Some(RunNote::Node(what)) = event.what { Some(what) } else { None };
    let words = match of_node {
        Some(NodeNote::Up) if *ever_up => "restarted".to_owned(),
        Some(NodeNote::Up) => "up".to_owned(),
        Some(NodeNote::Down("")) => "down".to_owned(),
        Some(NodeNote::Down(how)) => format!("down: {}", inert::clip(how, 200)),
        Some(NodeNote::Paused) => "paused".to_owned(),
        Some(NodeNote::Resumed) => "resumed".to_owned(),
        Some(NodeNote::Crashed(Exit { status: "", .. })) => "crashed".to_owned(),
        Some(NodeNote::Crashed(exit)) => format!("crashed: {}", inert::clip(exit.status, 200)),
        Some(NodeNote::Exited(exit) | NodeNote::StartedTooEarly(exit)) => {
            format!("exited: {}", inert::clip(exit.status, 200))
        }
        Some(NodeNote::Version(version)) => format!("version {}", inert::clip(version, 60)),
        _ if matches!(event.what, Some(RunNote::Healed(_))) => "healed".to_owned(),
        _ => {
            let detail = |name, before| {
                Some(format!("{before}{}", inert::clip(event.details.get(name)?.str()?, 160)))
            };
            let details = [detail("name", " "), detail(ARG, " at ")].into_iter().flatten();
            inert::clip(event.name, 60) + &details.collect::<String>()
        }
    };
    *ever_up |= of_node == Some(NodeNote::Up);
    let crashed = matches!(of_node, Some(NodeNote::Crashed(_)));
    let stderr = match of_node {
        Some(
            NodeNote::Crashed(exit) | NodeNote::Exited(exit) | NodeNote::StartedTooEarly(exit),
        ) => exit.stderr,
        _ => "",
    };
    let around = Duration::from_millis(500);
    let from = Time(time.0.saturating_sub(Time::from(around).0));
    html! {
        li .crash[crashed] {
            time { (link::span(record, from, time + around, time.to_string())) } " "
            @if let Some(id) = event.fault { b { (id) } " " }
            (words)
            @if !stderr.is_empty() {
                pre .tail tabindex="0" { (inert::block(stderr, 4 << 10)) }
            }
        }
    }
}
