//! What faults of links share: which links around the selected nodes they affect, and policies that
//! apply to links until the fault heals.

use std::sync::Arc;
use std::time::Duration;

use danso_record::fault_kind;
use danso_sandbox::network::shaping::ShapeGuard;
use danso_sandbox::network::{Backend, Block, Http, HttpFault, Link, LinkStats, Party, Policy};
use danso_vocab::point::{self, Point};
use danso_vocab::{NodeId, Value};

use super::active::{Active, Effect, Inject, inject};
use super::args::Args;
use super::choices::Choices;
use super::select::list;
use super::{Arg, ArgKind, idle};
use crate::cluster::Cluster;
use crate::target::capabilities::Capabilities;

const PARTIES: &[&str] = &["peers", "clients", "all"];
const DIRECTIONS: &[&str] = &["both", "in", "out"];

/// The argument for the other ends.
pub(super) const WITH: Arg =
    Arg::new("with", ArgKind::WordOrNames(PARTIES), "the other ends of the links")
        .default(r#""peers""#)
        .example(r#""clients""#);
/// The argument for the direction.
pub(super) const DIRECTION: Arg = Arg::new(
    "direction",
    ArgKind::Word(DIRECTIONS),
    "the direction of the traffic, as seen by the nodes",
)
.default(r#""both""#)
.example(r#""in""#);

/// A choice of links around nodes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct LinkSelector {
    with: FarEnds,
    pub(super) direction: &'static str,
    /// The nodes that the fault cannot select.
    spared: Vec<NodeId>,
}

/// The other ends of the links.
#[derive(Clone, Debug, PartialEq, Eq)]
enum FarEnds {
    /// One of [`PARTIES`].
    Parties(&'static str),
    Nodes(Vec<NodeId>),
}

impl LinkSelector {
    /// Reads the arguments.
    pub(super) fn parse(choices: &Choices<'_>) -> Result<LinkSelector, String> {
        let args = choices.args;
        let default = if choices.members.len() == 1 { "clients" } else { "peers" };
        let with = match (args.word("with", PARTIES), args.get("with")) {
            (Err(not_a_word), Some(names)) => match choices.pool.named(names) {
                Ok(nodes) if !nodes.is_empty() => FarEnds::Nodes(nodes),
                Ok(_) => return Err(not_a_word),
                Err(why) => return Err(format!("{not_a_word}, or nodes or roles: {why}")),
            },
            (word, _) => FarEnds::Parties(word?.unwrap_or(default)),
        };
        let selects = args.get("nodes").or(args.get("shape")).is_some();
        if matches!(with, FarEnds::Nodes(_)) && choices.planning.is_some() && !selects {
            return Err("with names only one end of the links: add nodes, the other end".to_owned());
        }
        Ok(LinkSelector {
            with,
            spared: choices.pool.spared.clone(),
            direction: args.word("direction", DIRECTIONS)?.unwrap_or("both"),
        })
    }

    /// All links, in both directions.
    pub(super) fn everything() -> LinkSelector {
        LinkSelector { with: FarEnds::Parties("all"), direction: "both", spared: Vec::new() }
    }

    /// Keeps the choice in the plan.
    pub(super) fn keep(&self, args: &mut Choices<'_>) {
        match &self.with {
            FarEnds::Parties(word) => args.keep("with", *word),
            FarEnds::Nodes(nodes) => args.keep("with", list(nodes)),
        }
        args.keep("direction", self.direction);
    }

    /// The links between `side` and all others it reaches. If `side` contains all nodes that are not
    /// spared, also the links among them.
    pub(super) fn links(&self, side: &[NodeId], nodes: &[NodeId]) -> Vec<Link> {
        let everyone = nodes.iter().all(|n| side.contains(n) || self.spared.contains(n));
        let is_far = |node: &NodeId| match &self.with {
            FarEnds::Parties(word) => *word != "clients" && (everyone || !side.contains(node)),
            FarEnds::Nodes(far) => far.contains(node),
        };
        let mut links = Vec::new();
        for near in side {
            let peers = nodes.iter().filter(|n| *n != near && is_far(n)).map(|n| Party::Node(*n));
            let clients = matches!(self.with, FarEnds::Parties("clients" | "all"));
            let clients = clients.then_some(Party::Clients);
            for far in peers.chain(clients) {
                if self.direction != "in" {
                    links.push(Link { from: Party::Node(*near), to: far });
                }
                if self.direction != "out" {
                    links.push(Link { from: far, to: Party::Node(*near) });
                }
            }
        }
        links.sort();
        links.dedup();
        links
    }
}

/// Whether a fault with these arguments affects one direction of links only.
pub(super) fn one_way(args: Args<'_>) -> bool {
    matches!(args.get("direction").and_then(Value::str), Some("in" | "out"))
}

/// Whether a fault of links with these arguments reaches those of the clients, even at a single node.
pub(super) fn reaches_clients(kind: &str, args: Args<'_>, capabilities: &Capabilities) -> bool {
    let point = args.get(point::ARG).and_then(|point| point.str()?.parse::<Point>().ok());
    match args.get("with").and_then(Value::str) {
        Some(with) => ["clients", "all"].contains(&with),
        None if kind == fault_kind::RESET => capabilities.aims_at_clients,
        None => point.is_some_and(|point| point.names_clients()),
    }
}

/// The longest possible delay: sums of such delays are still valid times.
const MAX_DELAY: Duration = Duration::from_secs(3_600);

/// Applies `policy` to the links that the arguments describe, until the fault heals.
pub(super) fn apply(args: &mut Choices<'_>, policy: Policy) -> Result<Inject, String> {
    let response = match policy.http {
        Some(Http { fault: HttpFault::Delay(by), .. }) => by,
        _ => Duration::ZERO,
    };
    let times = [policy.delay.mean, policy.delay.jitter, policy.linger, response];
    if times.iter().any(|t| *t > MAX_DELAY) {
        return Err(format!("the longest possible delay is {MAX_DELAY:?}"));
    }
    let reach = LinkSelector::parse(args)?;
    reach.keep(args);
    let same = reach.clone();
    args.links = Some((Box::new(move |nodes, members| same.links(nodes, members)), policy));
    inject(async move |cluster, nodes: Vec<NodeId>| {
        let links = reach.links(&nodes, &cluster.nodes());
        let shaped = ShapedLinks::begin(cluster, links, policy)?;
        let detail = Value::from_entries([("links", pairs_of(&shaped.links))]);
        Ok(Active::new(nodes, detail, async move { shaped.end() }))
    })
}

/// Directed links as pairs `[from to]`.
pub(super) fn pairs_of(links: &[Link]) -> Value {
    let ends = |l: &Link| [l.from.to_string(), l.to.to_string()].into();
    Value::List(links.iter().map(ends).collect())
}

/// Links to which a policy applies.
pub(super) struct ShapedLinks {
    pub(super) links: Vec<Link>,
    cluster: Arc<Cluster>,
    policy: Policy,
    guard: ShapeGuard,
    before: LinkStats,
}

impl ShapedLinks {
    /// Applies `policy`, in addition to those of other faults.
    pub(super) fn begin(
        cluster: Arc<Cluster>,
        links: Vec<Link>,
        policy: Policy,
    ) -> Result<ShapedLinks, String> {
        let before = cluster.network.total(&links);
        let policies = links.iter().map(|l| (*l, policy)).collect();
        let guard = cluster.shaper.shape(policies).map_err(|e| e.to_string())?;
        Ok(ShapedLinks { links, cluster, policy, guard, before })
    }

    /// Suspends the policy, or applies it again.
    pub(super) fn set(&self, on: bool) -> Result<(), String> {
        let policies = self.links.iter().filter(|_| on).map(|l| (*l, self.policy)).collect();
        self.guard.replace(policies).map_err(|e| e.to_string())
    }

    /// Removes the policy and returns what the network counted since it began.
    pub(super) fn end(self) -> Result<Effect, String> {
        // Counted before the release: traffic that a hold releases was held.
        let now = self.cluster.network.total(&self.links);
        self.guard.remove().map_err(|e| e.to_string())?;
        let stopped = now.stopped.saturating_sub(self.before.stopped);
        // A blocked link passes nothing that could be affected in another way.
        let touched = match self.policy.block {
            Block::Open => now.touched.saturating_sub(self.before.touched),
            _ => 0,
        };
        let (one, unit, ended) = match self.cluster.network.backend() {
            Backend::Proxy => {
                ("chunk, connection or response", "chunks, connections or responses", "held back")
            }
            _ if self.policy.block == Block::Hold => ("packet", "packets", "held back"),
            _ => ("packet", "packets", "dropped"),
        };
        let unit = if matches!((stopped, touched), (1, 0) | (_, 1)) { one } else { unit };
        let words = match (stopped, touched) {
            (0, 0) if self.policy.block == Block::Open => "no traffic matched".to_owned(),
            (0, 0) => "no packets were sent over the cut links".to_owned(),
            (s, 0) => format!("{s} {unit} {ended}"),
            (0, t) => format!("{t} {unit} affected"),
            (s, t) => format!("{t} {unit} affected, {s} {ended}"),
        };
        let effect = Effect { observed: stopped + touched > 0, words };
        Ok(idle::allow(effect, &self.cluster, &self.links))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn links(side: u16, with: &'static str, direction: &'static str) -> usize {
        let nodes = NodeId::all(3);
        let selector = LinkSelector { with: FarEnds::Parties(with), direction, spared: Vec::new() };
        selector.links(&nodes[..usize::from(side)], &nodes).len()
    }

    #[test]
    fn links_are_counted_once() {
        assert_eq!(links(1, "peers", "both"), 4);
        assert_eq!(links(1, "peers", "in"), 2);
        assert_eq!(links(2, "peers", "both"), 4, "not those between the two");
        assert_eq!(links(3, "peers", "both"), 6, "all, since all are selected");
        assert_eq!(links(3, "peers", "out"), 6, "what one says another hears");
        assert_eq!(links(1, "clients", "both"), 2);
        assert_eq!(links(3, "all", "both"), 12);
    }
}
