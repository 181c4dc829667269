//! `membership`: nodes leave the cluster and join again, through the target's own operations.

use std::sync::Arc;

use danso_record::fault_kind;
use danso_vocab::{NodeId, Value};

use super::active::{Active, Effect, inject, none_failed, on_data};
use super::lifecycle::{Termination, all_down, bring_up, take_down};
use super::select::NODES;
use super::{Arg, ArgKind, Nemesis};
use crate::cluster::Cluster;
use crate::target::need::Need;

const MODES: [&str; 2] = ["leave", "replace"];

/// See the [module](self).
pub(super) static MEMBERSHIP: Nemesis = Nemesis {
    needs: |args| {
        let mut needs = vec![Need::Processes, Need::Hook("leave"), Need::Hook("join")];
        if args.get("mode").and_then(Value::str) != Some("leave") {
            // It empties the node's folder.
            needs.push(Need::Here);
        }
        needs
    },
    ..Nemesis::new(
        fault_kind::MEMBERSHIP,
        "removes nodes from the cluster and adds them again, or replaces them with empty ones",
        &[NODES, Arg::new("mode", ArgKind::Word(&MODES), "leave: the node joins again when the fault heals; replace: it joins with an empty disk").computed("random").example(r#""leave""#)],
        |args| {
            let drawn = MODES[args.rng.below(2) as usize];
            let replace = args.word("mode", &MODES, |_| drawn)? == "replace";
            let fault = inject(move |cluster, nodes| leave(cluster, nodes, replace));
            if replace { on_data(fault?) } else { fault }
        },
    )
};

async fn leave(cluster: Arc<Cluster>, nodes: Vec<NodeId>, empty: bool) -> Result<Active, String> {
    // Another change could add a node again before its disk is emptied, or remove a node with which
    // the empty one has a quorum of the former members. Correct systems lose data then.
    let lock = cluster.membership.clone();
    let guard: Box<dyn Send> =
        if empty { Box::new(lock.write_owned().await) } else { Box::new(lock.read_owned().await) };
    let (mut left, mut answers) = (Vec::new(), Vec::new());
    for node in nodes {
        match cluster.hook("leave", node).await {
            Ok(answer) => {
                left.push(node);
                answers.push(format!("{node} left: {answer}"));
            }
            Err(error) if left.is_empty() => return Err(error),
            Err(error) => answers.push(error),
        }
    }
    let detail = Value::from_entries([("said", answers.clone().into())]);
    Ok(Active::new(left.clone(), detail, async move {
        let mut failed = Vec::new();
        // A node that cannot join does not prevent the others from joining.
        for node in left {
            let ready = if empty { replace(&cluster, node).await } else { Ok(()) };
            let joined = match ready {
                Ok(()) => cluster.hook("join", node).await,
                Err(error) => Err(error),
            };
            match joined {
                Ok(answer) => answers.push(format!("{node} joined: {answer}")),
                Err(error) => failed.push(error),
            }
        }
        drop(guard);
        none_failed(&failed)?;
        Ok(Effect { observed: true, words: answers.join(", ") })
    }))
}

/// Kills `node`, empties its disk and starts it again, unless another fault keeps it down.
async fn replace(cluster: &Cluster, node: NodeId) -> Result<(), String> {
    take_down(cluster, &[node], Termination::Kill).await;
    let emptied = all_down(cluster, &[node]).and_then(|()| cluster.wipe(node));
    bring_up(cluster, &[node]).await.and(emptied)
}
