//! `hold`: holds back the traffic of links, or of one of their TCP connections. Over TCP a message
//! is overtaken only by messages on other connections.
//!
//! Holding one connection needs the switch. Connections are numbered as they first carry data after
//! the fault has begun. So at a `send` point, the first is that of the write, unless another thread
//! sends at the same moment. With a direction, acknowledgements in that direction wait too. A new
//! connection that replaces the held one is not held.

use danso_record::fault_kind;
use danso_sandbox::network::{Ability, Block, ConnectionFilter, HeldConnection, Policy};
use danso_vocab::words::counted;
use danso_vocab::{NodeId, Value};

use super::active::{Active, Effect, Inject, inject};
use super::args::Args;
use super::choices::Choices;
use super::links::{DIRECTION, LinkSelector, WITH, apply, one_way, pairs_of};
use super::packets::NODES;
use super::{Arg, ArgKind, Nemesis, idle};
use crate::target::need::Need;

const RANDOM: &str = "random";
/// The greatest number of a connection.
const MAX_CONNECTION: u64 = 1_000;
/// A random connection is one of this many: links seldom have more that are busy.
const RANDOM_CONNECTIONS: u64 = 4;
/// How many segments to wait for each of them, before any connection is taken.
const SEGMENTS_PER_CONNECTION: u64 = 6;

/// See the [module](self).
pub(super) static HOLD: Nemesis = Nemesis {
    needs: |args| {
        let one_way = one_way(args).then_some(Need::Link(Ability::OneWay));
        let ability = if is_single(args) { Ability::HoldConnection } else { Ability::Hold };
        [Need::Link(ability)].into_iter().chain(one_way).collect()
    },
    ..Nemesis::new(
        fault_kind::HOLD,
        "holds traffic back and releases all of it, in order, at the end",
        &[
            NODES,
            WITH,
            DIRECTION,
            Arg::new(
                "connection",
                ArgKind::NumberOrRandom,
                "hold only one TCP connection: the N-th that carries data, or a random one",
            )
            .computed("all of them; with port or seed, a random one")
            .example("2"),
            Arg::new(
                "port",
                ArgKind::Integer { min: 1, max: 65_535 },
                "hold only one TCP connection, to this port",
            )
            .example("2380"),
            Arg::new(
                "seed",
                ArgKind::Integer { min: 0, max: 1_000 },
                "selects the random connection",
            )
            .computed("random")
            .example("7"),
        ],
        read,
    )
};

/// Whether these arguments select one connection.
fn is_single(args: Args<'_>) -> bool {
    ["connection", "port", "seed"].iter().any(|name| args.get(name).is_some())
}

fn read(args: &mut Choices<'_>) -> Result<Inject, String> {
    if !is_single(args.args) {
        return apply(args, Policy::blocked(Block::Hold));
    }
    let port = args.optional("port", 1..=65_535, None)?.map(|port| port as u16);
    let (nth, or_segment) = if args.args.get("connection").is_none_or(|it| it.str() == Some(RANDOM))
    {
        args.keep("connection", RANDOM);
        let nth = 1 + args.number("seed", 0..=1_000, |rng| rng.below(1_000))? % RANDOM_CONNECTIONS;
        (nth, Some(nth * SEGMENTS_PER_CONNECTION))
    } else if args.args.get("seed").is_some() {
        return Err("seed selects a random connection: remove either seed or connection".to_owned());
    } else {
        let nth = args.number("connection", 1..=MAX_CONNECTION, |_| 1);
        (nth.map_err(|why| format!("{why}, or \"{RANDOM}\""))?, None)
    };
    let reach = LinkSelector::parse(args)?;
    reach.keep(args);
    inject(async move |cluster, nodes: Vec<NodeId>| {
        let links = reach.links(&nodes, &cluster.nodes());
        let filter = ConnectionFilter { links: links.clone(), port, nth: nth as usize, or_segment };
        let release = cluster.network.hold_connection(filter).map_err(|e| e.to_string())?;
        let detail = Value::from_entries([("links", pairs_of(&links))]);
        Ok(Active::new(nodes, detail, async move {
            Ok(idle::allow(effect(&release(), port), &cluster, &links))
        }))
    })
}

fn effect(report: &HeldConnection, port: Option<u16>) -> Effect {
    let HeldConnection { ends, candidates, held, passed } = report;
    let to_port = port.map(|port| format!(" to port {port}")).unwrap_or_default();
    let words = match (ends, candidates) {
        (Some((from, to)), _) => format!(
            "{} of the connection between {from} and {to} held back; {} \
             of their other connections passed",
            counted(held, "packet"),
            counted(passed, "packet")
        ),
        (None, 0) => format!("no TCP connection{to_port} carried data"),
        (None, 1) => format!("only 1 TCP connection{to_port} carried data"),
        (None, _) => format!("only {candidates} TCP connections{to_port} carried data"),
    };
    Effect { observed: ends.is_some(), words }
}
