//! `kill` and `stop`: end nodes, at once or on request, and start them again when the fault is
//! over, with the same data unless their disks are to be emptied. `nodes = "all"` is a failure of
//! the whole cluster.

use std::sync::Arc;

use danso_record::fault_kind;
use danso_vocab::{NodeId, Value};

use super::active::{Active, Effect, Inject, inject, on_data};
use super::args::{Args, time};
use super::choices::Choices;
use super::lifecycle::{Termination, all_down, bring_up, not_kept_down, take_down};
use super::{Arg, ArgKind, Nemesis, select::NODES};
use crate::cluster::Cluster;
use crate::target::need::Need;

const RESTART: Arg = Arg::new(
    "restart",
    ArgKind::Boolean,
    "start them again when the fault heals, not after the load",
)
.default("true")
.example("false");
const WIPE: Arg = Arg::new("wipe", ArgKind::Boolean, "empty their disks while they are down")
    .default("false")
    .example("true");

/// Nodes that end at once.
pub(super) static KILL: Nemesis = Nemesis {
    needs,
    ..Nemesis::new(
        fault_kind::KILL,
        "kills nodes (SIGKILL) and starts them again with the same data",
        &[NODES, RESTART, WIPE],
        |args| read(args, |_| Ok(Termination::Kill)),
    )
};

/// Nodes that may clean up before they end.
pub(super) static STOP: Nemesis = Nemesis {
    needs,
    ..Nemesis::new(
        fault_kind::STOP,
        "asks nodes to stop (SIGTERM) and starts them again with the same data",
        &[
            NODES,
            RESTART,
            WIPE,
            Arg::new("grace", ArgKind::Duration, "how long they may take before they are killed")
                .computed(
                    "stop.grace of the node if it is set, else 10s with an image and 5s without",
                )
                .example(r#""1s""#),
        ],
        |args| read(args, stop),
    )
};

fn needs(args: Args<'_>) -> Vec<Need> {
    vec![if args.get("wipe") == Some(&true.into()) { Need::Here } else { Need::Processes }]
}

fn stop(args: &mut Choices<'_>) -> Result<Termination, String> {
    let grace = args.args.duration("grace")?;
    if let Some(grace) = grace {
        args.keep("grace", time(grace));
    }
    Ok(Termination::Stop(grace))
}

fn read(
    args: &mut Choices<'_>,
    termination: fn(&mut Choices<'_>) -> Result<Termination, String>,
) -> Result<Inject, String> {
    let (restart, wipe) = (args.option("restart", true)?, args.option("wipe", false)?);
    let termination = termination(args)?;
    let fault = inject(move |cluster, nodes| terminate(cluster, nodes, termination, restart, wipe));
    if wipe { on_data(fault?) } else { fault }
}

async fn terminate(
    cluster: Arc<Cluster>,
    nodes: Vec<NodeId>,
    termination: Termination,
    restart: bool,
    wipe: bool,
) -> Result<Active, String> {
    let mut ended = take_down(&cluster, &nodes, termination).await;
    if wipe {
        let down = all_down(&cluster, &nodes);
        if let Err(error) = down.and_then(|()| nodes.iter().try_for_each(|n| cluster.wipe(*n))) {
            bring_up(&cluster, &nodes).await?;
            return Err(error);
        }
        ended.iter_mut().for_each(|words| words.push_str(", disk emptied"));
    }
    let hit = not_kept_down(&cluster, &nodes, 1);
    let detail = Value::from_entries([("ended", ended.clone().into())]);
    Ok(Active::new(nodes.clone(), detail, async move {
        // Without a restart they stay held; nodes that are down after the load are started then.
        if restart {
            bring_up(&cluster, &nodes).await?;
        }
        Ok(Effect::on(&hit, &ended))
    }))
}
