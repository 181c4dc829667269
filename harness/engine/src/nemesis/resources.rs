//! `cpu` and `memory`: give nodes less of these resources, through control groups.
//!
//! Version 1 of control groups cannot set a limit below the unreclaimable memory of a node. The
//! limit is then that amount, and has an effect only when the node allocates more.

use std::sync::Arc;

use danso_sandbox::process::cgroup::{CgroupEvents, Controller, Groups, LimitId};
use danso_vocab::words::times;
use danso_vocab::{NodeId, Value};

use super::active::{Active, Effect, inject, none_failed};
use super::lifecycle::{end_limit, reach_from_count};
use super::{Arg, ArgKind, Impairs, Nemesis, select::NODES};
use crate::cluster::Cluster;
use crate::target::need::Need;

const MIB: u64 = 1 << 20;

/// Less processor time.
pub(super) static CPU: Nemesis = Nemesis {
    needs: |_| vec![Need::Cpu],
    // An idle node needs no processor time: no effect would be observed.
    chosen_by_auto: false,
    impairs: |_| Impairs::Nothing,
    ..Nemesis::new(
        "cpu",
        "limits the CPU time of nodes",
        &[
            NODES,
            Arg::new(
                "percent",
                ArgKind::Integer { min: 1, max: 10_000 },
                "the limit, in percent of one processor",
            )
            .computed("random, 1 to 5")
            .example("10"),
        ],
        |args| {
            let drawn = args.rng.between(1, 5);
            let percent = args.number("percent", 1..=10_000, |_| drawn)?;
            inject(move |cluster, nodes| {
                apply_limit(cluster, nodes, Controller::Cpu, Some(percent))
            })
        },
    )
};

/// Less memory.
pub(super) static MEMORY: Nemesis = Nemesis {
    needs: |_| vec![Need::Memory],
    // Memory that the kernel can reclaim is not missed: no effect would be observed.
    chosen_by_auto: false,
    ..Nemesis::new(
        "memory",
        "limits nodes to less memory than they use; the kernel may kill them",
        &[
            NODES,
            Arg::new("max", ArgKind::Integer { min: 1, max: 1 << 40 }, "the limit in MiB")
                .computed("half of what the node uses")
                .example("64"),
        ],
        |args| {
            let max = args.optional("max", 1..=1 << 40, None)?.map(|max| max * MIB);
            inject(move |cluster, nodes| apply_limit(cluster, nodes, Controller::Memory, max))
        },
    )
};

/// A limit in force on one node.
struct Limited {
    node: NodeId,
    held: LimitId,
    /// As the kernel reports it.
    limit: u64,
    before: CgroupEvents,
}

/// Limits nodes to `max` percent or bytes, or to half of the memory they use.
async fn apply_limit(
    cluster: Arc<Cluster>,
    nodes: Vec<NodeId>,
    controller: Controller,
    max: Option<u64>,
) -> Result<Active, String> {
    let groups = groups(&cluster)?;
    let mut limits = Vec::new();
    for node in nodes.iter().copied() {
        let limit = || -> std::io::Result<Limited> {
            let half = || groups.memory(node).map(|used| (used / 2).max(MIB));
            let max = max.map_or_else(half, Ok)?;
            let before = groups.seen(node, controller)?;
            let (held, limit) = groups.limit(node, controller, max)?;
            Ok(Limited { node, held, limit, before })
        };
        match limit() {
            Ok(limit) => limits.push(limit),
            Err(error) => {
                release(groups, &limits)?;
                return Err(format!("{node}: {error}"));
            }
        }
    }
    let unit = if controller == Controller::Cpu { "%" } else { " bytes" };
    let words = limits.iter().map(|l| format!("{}: {}{unit}", l.node, l.limit));
    let detail = Value::from_entries([("limits", words.collect::<Vec<_>>().into())]);
    Ok(Active::with_evidence(nodes, detail, async move {
        let groups = self::groups(&cluster)?;
        let seen: Vec<_> = limits.iter().map(|l| groups.seen(l.node, controller)).collect();
        release(groups, &limits)?;
        let mut observed = true;
        let mut words = Vec::new();
        let mut reaches = Vec::new();
        for (Limited { node, before, .. }, seen) in limits.iter().zip(seen) {
            let seen = seen.map_err(|e| e.to_string())?;
            let count = seen.times.saturating_sub(before.times);
            let killed = seen.killed.saturating_sub(before.killed);
            observed &= count + killed > 0;
            reaches.push((*node, reach_from_count(count + killed)));
            words.push(match controller {
                Controller::Cpu => format!("{node} was throttled {}", times(count)),
                Controller::Memory => format!(
                    "{node} was refused memory {}, {killed} of its processes killed",
                    times(count)
                ),
            });
        }
        let effect = Effect { observed, words: words.join(", ") };
        match controller {
            Controller::Cpu => Ok((effect, None)),
            Controller::Memory => end_limit(&cluster, effect, &reaches).await,
        }
    }))
}

fn groups(cluster: &Cluster) -> Result<&Groups, String> {
    cluster.groups.as_ref().ok_or_else(|| "this run was given no control groups".to_owned())
}

fn release(groups: &Groups, limits: &[Limited]) -> Result<(), String> {
    let released = limits.iter().map(|l| groups.release(&l.held));
    let failed: Vec<_> = released.filter_map(Result::err).map(|e| e.to_string()).collect();
    none_failed(&failed)
}
