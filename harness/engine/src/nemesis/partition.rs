//! `partition`: cuts links between nodes; packets are dropped, connections stall.

use std::collections::BTreeSet;

use danso_record::fault_kind;
use danso_sandbox::network::{Ability, Block, Link, Party, Policy};
use danso_vocab::{NodeId, Nodes, Value};

use super::active::{Active, Inject, inject};
use super::choices::Choices;
use super::links::{DIRECTION, LinkSelector, ShapedLinks, WITH, one_way, pairs_of};
use super::select::Pool;
use super::{Arg, ArgDefault, ArgKind, DrawContext, Impairs, Nemesis};
use crate::target::need::Need;

/// See the [module](self).
pub(super) static PARTITION: Nemesis = Nemesis {
    needs: |args| {
        let word = |name| args.get(name).and_then(Value::str);
        let cut = match word("mode") {
            Some("reject") => Ability::Reject,
            Some("hold") => Ability::Hold,
            _ => Ability::Cut,
        };
        let directed = match word("shape") {
            Some("links") => !args.get("cut").or(args.get("links")).is_some_and(is_symmetric),
            shape => matches!(shape, Some("one-way" | "majorities-ring")),
        };
        let one_way = (directed || one_way(args)).then_some(Need::Link(Ability::OneWay));
        [Need::Link(cut)].into_iter().chain(one_way).collect()
    },
    impairs: |_| Impairs::Links,
    nodes: None,
    ..Nemesis::new(
        fault_kind::PARTITION,
        "cuts links between nodes, both directions or one",
        &[
            Arg::new("shape", ArgKind::Word(SHAPES), "which links are cut")
                .computed("random")
                .example(r#""halves""#),
            Arg::new(
                "nodes",
                ArgKind::Selector,
                "with shape one, one-way or bridge: the isolated nodes, or the bridge; with other shapes: the roles to divide",
            )
            .computed("one")
            .example(r#""minority""#),
            Arg { default: ArgDefault::Computed("both; for one-way, in or out"), ..DIRECTION },
            Arg {
                about: "with shape one, one-way or primaries: what the nodes are cut off from",
                ..WITH
            },
            Arg::new(
                "mode",
                ArgKind::Word(MODES),
                "what happens to packets (reject: the sender gets an error)",
            )
            .default(r#""drop""#)
            .example(r#""reject""#),
            Arg::new("groups", ArgKind::NodeLists, "the groups whose nodes still reach each other")
                .example(r#"[["n1", "n2"], ["n3"]]"#),
            Arg::new("links", ArgKind::NodeLists, "the directed links to cut")
                .example(r#"[["n1", "n2"]]"#),
        ],
        read,
    )
};

const MODES: &[&str] = &["drop", "reject", "hold"];

const SHAPES: &[&str] = &[
    "one",
    "halves",
    "random-halves",
    "majority",
    "majorities-ring",
    "minority-third",
    "bridge",
    "primaries",
    "one-way",
    "groups",
    "links",
];

/// Whether a list of links has the reverse of each.
fn is_symmetric(links: &Value) -> bool {
    let links = links.list().unwrap_or_default().iter().filter_map(Value::list);
    let ends: BTreeSet<_> = links.map(|link| (link.first(), link.last())).collect();
    ends.iter().all(|&(from, to)| ends.contains(&(to, from)))
}

/// What is decided about a partition when a run is planned.
#[derive(Clone)]
enum Cut {
    /// These links.
    Links(Vec<Link>),
    /// The links around the nodes that are selected later.
    Around(LinkSelector),
    /// The selected nodes connect two halves of the others, which cannot reach each other. These
    /// spared nodes belong to neither half.
    Bridged(Vec<NodeId>),
}

impl Cut {
    /// The links to cut, once the nodes are known.
    fn links(&self, nodes: &[NodeId], members: &[NodeId]) -> Vec<Link> {
        match self {
            Cut::Links(links) => links.clone(),
            Cut::Around(reach) => reach.links(nodes, members),
            Cut::Bridged(spared) => {
                let others = members.iter().copied().filter(|n| !nodes.contains(n));
                let others: Vec<_> = others.filter(|n| !spared.contains(n)).collect();
                let (left, right) = others.split_at(others.len() / 2);
                between(left, right)
            }
        }
    }
}

fn read(args: &mut Choices<'_>) -> Result<Inject, String> {
    let (shape, cut) = if args.planning.is_some() { plan(args)? } else { planned(args)? };
    args.keep("shape", shape);
    match &cut {
        Cut::Links(links) => args.keep("cut", pairs_of(links)),
        Cut::Around(reach) => reach.keep(args),
        Cut::Bridged(_) => {}
    }
    // A run checks again that a single node has links to cut.
    if args.members.len() < 2 {
        args.keep("with", "clients");
    }
    let block = match args.word("mode", MODES, |_| "drop")? {
        "reject" => Block::Reject,
        "hold" => Block::Hold,
        _ => Block::Drop,
    };
    let same = cut.clone();
    let links = move |nodes: &[NodeId], members: &[NodeId]| same.links(nodes, members);
    args.links = Some((Box::new(links), Policy::blocked(block)));
    inject(async move |cluster, nodes: Vec<NodeId>| {
        let links = cut.links(&nodes, &cluster.nodes());
        if links.is_empty() {
            return Err("there is no link to cut".to_owned());
        }
        let shaped = ShapedLinks::begin(cluster, links, Policy::blocked(block))?;
        let detail = Value::from_entries([("cut", pairs_of(&shaped.links))]);
        Ok(Active::new(nodes, detail, async move { shaped.end() }))
    })
}

/// Draws a partition: its shape, and what it cuts.
fn plan<'a>(args: &mut Choices<'a>) -> Result<(&'a str, Cut), String> {
    let (given, is_alone) = (args.args, args.members.len() < 2);
    if is_alone && !matches!(given.get("with").and_then(Value::str), Some("clients" | "all")) {
        return Err("a partition needs at least 2 nodes, or with = \"clients\"".to_owned());
    }
    let shape = match given.get("shape") {
        Some(shape) => shape.str().ok_or_else(|| format!("shape = {shape} is not a word"))?,
        None if given.get("groups").is_some() => "groups",
        None if given.get("links").is_some() => "links",
        None if given.get("nodes").is_some() || is_alone => "one",
        None => {
            let usual = ["one", "halves", "majority", "majorities-ring", "one-way"];
            let can = |c: &DrawContext<'_>| {
                // A platform rejects what it cannot do, and another shape is drawn.
                let platform = c.capabilities.platform.is_some();
                platform || c.capabilities.backend.can(Ability::OneWay)
            };
            let usual = if args.planning.is_some_and(can) { &usual[..] } else { &usual[..3] };
            let left = args.pool.nodes().len();
            match usual[args.rng.below(usual.len() as u64) as usize] {
                "halves" if left < 2 => "one",
                "majority" if left < 3 => "one",
                "majorities-ring" if left < 3 && !args.pool.spared.is_empty() => "one",
                shape => shape,
            }
        }
    };
    let (nodes, cut) = draw_shape(shape, args)?;
    let limited = !args.pool.spared.is_empty() || given.get("with").is_some();
    if limited && matches!(&cut, Cut::Links(links) if links.is_empty()) {
        return Err(format!("shape `{shape}` cuts no link between these nodes: select more"));
    }
    args.nodes = nodes;
    Ok((shape, cut))
}

/// Reads a planned partition.
fn planned<'a>(args: &Choices<'a>) -> Result<(&'a str, Cut), String> {
    let shape = args.args.get("shape").and_then(Value::str).unwrap_or("one");
    let cut = match args.args.get("cut") {
        Some(cut) => Cut::Links(pairs(cut, &args.pool)?),
        None if shape == "bridge" => Cut::Bridged(args.pool.spared.clone()),
        None => Cut::Around(LinkSelector::parse(args)?),
    };
    Ok((shape, cut))
}

fn draw_shape(shape: &str, args: &mut Choices<'_>) -> Result<(Nodes, Cut), String> {
    let (given, members) = (args.args, args.members);
    let selects = matches!(shape, "one" | "one-way" | "bridge" | "groups" | "links");
    // The other shapes divide all nodes, or those of the roles in `nodes`.
    if let Some(nodes) = args.pool.of_roles(given.get("nodes")).filter(|_| !selects) {
        args.pool.keep_only(&nodes)?;
    }
    let mut reach = LinkSelector::parse(args)?;
    let (pool, rng) = (&mut args.pool, &mut *args.rng);
    if shape == "one-way" && given.get("direction").is_none() {
        reach.direction = ["in", "out"][rng.below(2) as usize];
    }
    let nodes = pool.nodes();
    let mut order = nodes.clone();
    let half = nodes.len() / 2;
    let around = |who: Nodes| match &who {
        Nodes::These(side) => {
            let links = reach.links(side, members);
            (who, Cut::Links(links))
        }
        _ => (who, Cut::Around(reach)),
    };
    Ok(match shape {
        "one" | "one-way" => around(pool.select(given.get("nodes"), "one", rng)?),
        "primaries" => around(Nodes::Primaries),
        "halves" => around(Nodes::These(nodes[..half].to_vec())),
        "random-halves" => {
            rng.shuffle(&mut order);
            order.truncate(half);
            order.sort();
            around(Nodes::These(order))
        }
        "majority" => around(pool.select(None, "minority", rng)?),
        "minority-third" => around(pool.select(None, "minority-third", rng)?),
        "majorities-ring" => {
            rng.shuffle(&mut order);
            (Nodes::These(nodes), Cut::Links(ring(&order)))
        }
        "bridge" => {
            if nodes.len() < 3 {
                return Err("shape `bridge` needs at least 3 nodes".to_owned());
            }
            let chosen = match pool.select(given.get("nodes"), "one", rng)? {
                Nodes::These(chosen) => chosen,
                later => return Ok((later, Cut::Bridged(pool.spared.clone()))),
            };
            let bridge = chosen[0];
            order.retain(|n| *n != bridge);
            rng.shuffle(&mut order);
            let (left, right) = order.split_at(order.len() / 2);
            (Nodes::These(vec![bridge]), Cut::Links(between(left, right)))
        }
        "groups" => {
            let groups = groups(given.get("groups"), pool)?;
            let mut links = Vec::new();
            for (i, left) in groups.iter().enumerate() {
                for right in &groups[i + 1..] {
                    links.extend(between(left, right));
                }
            }
            (Nodes::These(groups.concat()), Cut::Links(links))
        }
        "links" => {
            let links = pairs(given.get("links").unwrap_or(&Value::Nil), pool)?;
            if links.is_empty() {
                return Err("links needs at least one link [\"n1\", \"n2\"]".to_owned());
            }
            let ends = links.iter().flat_map(|l| [l.from, l.to]);
            let touched: BTreeSet<_> = ends.filter_map(node_of).collect();
            (Nodes::These(touched.into_iter().collect()), Cut::Links(links))
        }
        other => {
            return Err(format!("there is no shape `{other}`; there are: {}", SHAPES.join(", ")));
        }
    })
}

/// All links between two groups.
fn between(left: &[NodeId], right: &[NodeId]) -> Vec<Link> {
    let both = |a: NodeId, b: NodeId| [Link::nodes(a, b), Link::nodes(b, a)];
    left.iter().flat_map(|a| right.iter().flat_map(move |b| both(*a, *b))).collect()
}

/// Every node receives from a majority, and no two from the same one: on a ring of all nodes, each
/// receives from the window of majority size that has it in the middle.
fn ring(order: &[NodeId]) -> Vec<Link> {
    let n = order.len();
    let majority = n / 2 + 1;
    let mut links = Vec::new();
    for i in 0..n {
        let owner = order[(i + majority / 2) % n];
        let window: Vec<NodeId> = (0..majority).map(|k| order[(i + k) % n]).collect();
        let unheard = order.iter().filter(|o| !window.contains(o));
        links.extend(unheard.map(|o| Link::nodes(*o, owner)));
    }
    links
}

fn groups(list: Option<&Value>, pool: &Pool<'_>) -> Result<Vec<Vec<NodeId>>, String> {
    let list = list.and_then(Value::list).unwrap_or_default();
    let mut groups = Vec::new();
    for group in list {
        group.list().ok_or_else(|| format!("group {group} is not a list of nodes"))?;
        groups.push(pool.named(group)?);
    }
    let mut seen = BTreeSet::new();
    match groups.concat().into_iter().find(|n| !seen.insert(*n)) {
        Some(twice) => Err(format!("{twice} is in two groups")),
        None if groups.len() < 2 => Err("groups needs at least 2 groups".to_owned()),
        None => Ok(groups),
    }
}

/// Reads a list of directed links. A role stands for each of its nodes.
fn pairs(list: &Value, pool: &Pool<'_>) -> Result<Vec<Link>, String> {
    let mut links = Vec::new();
    for link in list.list().unwrap_or_default() {
        let (a, b) = link.pair().ok_or_else(|| format!("{link} is not a link [\"n1\", \"n2\"]"))?;
        let (senders, receivers) = (parties(a, pool)?, parties(b, pool)?);
        let single = senders.len() == 1 && receivers.len() == 1;
        for from in senders {
            let others = receivers.iter().filter(|to| single || **to != from);
            links.extend(others.map(|to| Link { from, to: *to }));
        }
    }
    Ok(links)
}

/// An end of a link: members, or the clients.
fn parties(value: &Value, pool: &Pool<'_>) -> Result<Vec<Party>, String> {
    if value.str() == Some("clients") {
        return Ok(vec![Party::Clients]);
    }
    Ok(pool.named(value)?.into_iter().map(Party::Node).collect())
}

fn node_of(party: Party) -> Option<NodeId> {
    if let Party::Node(node) = party { Some(node) } else { None }
}
