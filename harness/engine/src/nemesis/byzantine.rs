//! `byzantine`: nodes are malicious. They sign what they send, so they must cooperate: the target
//! has a hook for each behaviour, and `behave`, which ends it and returns how often the node did
//! what, as a JSON object.

use std::sync::Arc;

use danso_record::fault_kind;
use danso_vocab::codec::json;
use danso_vocab::{NodeId, Nodes, Value};

use super::active::{Active, Effect, Inject, inject, none_failed};
use super::choices::Choices;
use super::{Arg, ArgKind, Nemesis, select::NODES};
use crate::cluster::Cluster;
use crate::target::need::Need;

const MODES: [&str; 3] = ["equivocate", "replay", "withhold"];

/// See the [module](self).
pub(super) static BYZANTINE: Nemesis = Nemesis {
    needs: |args| {
        let asked = |mode: &&str| args.get("mode").is_none_or(|given| given.str() == Some(*mode));
        let modes = MODES.into_iter().filter(asked).map(Need::Hook);
        modes.chain([Need::Hook("behave"), Need::Processes]).collect()
    },
    // Few systems are expected to tolerate it.
    chosen_by_auto: false,
    nodes: None,
    ..Nemesis::new(
        fault_kind::BYZANTINE,
        "makes nodes malicious: they contradict themselves, repeat old messages or withhold some",
        &[
            NODES.computed("the last nodes: fewer than a third, at least one"),
            Arg::new("mode", ArgKind::Word(&MODES), "what the nodes do")
                .computed("random")
                .example(r#""equivocate""#),
        ],
        read,
    )
};

fn read(args: &mut Choices<'_>) -> Result<Inject, String> {
    if args.args.get("nodes").is_some() {
        args.select("one")?;
    } else if args.planning.is_some() {
        // The same nodes each time: what they said before stays in force when others become
        // malicious.
        let tolerated = (args.members.len().saturating_sub(1) / 3).max(1);
        args.nodes = Nodes::These(args.pool.nodes().into_iter().rev().take(tolerated).collect());
    }
    let mode = args.word("mode", &MODES, |rng| MODES[rng.below(3) as usize])?;
    inject(move |cluster, nodes| begin(cluster, nodes, mode))
}

async fn begin(cluster: Arc<Cluster>, nodes: Vec<NodeId>, mode: &str) -> Result<Active, String> {
    for node in &nodes {
        if let Err(error) = cluster.hook(mode, *node).await {
            tracing::warn!(%error, "the node cannot be made Byzantine");
        }
    }
    Ok(Active::new(nodes.clone(), Value::Nil, async move {
        let (mut done, mut failed, mut total) = (Vec::new(), Vec::new(), 0);
        for node in nodes {
            match cluster.hook("behave", node).await {
                Ok(answer) => {
                    let counts = json::from_str(&answer).unwrap_or_default();
                    total += counts
                        .map()
                        .into_iter()
                        .flatten()
                        .filter_map(|(_, n)| n.int())
                        .sum::<i64>();
                    done.push(format!("{node}: {answer}"));
                }
                // A node that has terminated is honest when it starts again.
                Err(_) if cluster.processes.pid(node).is_none() => {
                    done.push(format!("{node} is down"))
                }
                Err(error) => failed.push(error),
            }
        }
        none_failed(&failed)?;
        Ok(Effect { observed: total > 0, words: done.join(", ") })
    }))
}
