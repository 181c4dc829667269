//! `limit-files` and `limit-file-size`: running processes may open no more files, or write no
//! larger ones. Lowers only soft limits, since a hard one could not be raised again.

use std::sync::Arc;

use danso_sandbox::process::{LimitedResource, LoweredLimit, Reach, open_files};
use danso_vocab::results::FaultStatus;
use danso_vocab::{NodeId, Value};

use super::active::{Active, Effect, Inject, inject, none_failed};
use super::arg::MAX_INTEGER;
use super::choices::Choices;
use super::lifecycle::end_limit;
use super::limit_watch::{NodeLimit, Watcher};
use super::{Arg, ArgKind, Nemesis, select::NODES};
use crate::cluster::Cluster;
use crate::target::need::Need;

/// The default size of the largest file, in bytes.
const DEFAULT_FILE_SIZE: u64 = 1 << 20;

/// No more files.
pub(super) static FILES: Nemesis = Nemesis {
    needs: |_| vec![Need::Here],
    ..Nemesis::new(
        "limit-files",
        "limits how many files and connections nodes can open (EMFILE)",
        &[
            NODES,
            Arg::new(
                "max",
                ArgKind::Integer { min: 0, max: MAX_INTEGER },
                "the limit of open file descriptors",
            )
            .computed("as many as the main process has open")
            .example("32"),
        ],
        |args| read(args, LimitedResource::Files, None),
    )
};

/// No larger files.
pub(super) static FILE_SIZE: Nemesis = Nemesis {
    needs: |_| vec![Need::Here],
    ..Nemesis::new(
        "limit-file-size",
        "limits how large files of nodes can grow (EFBIG, SIGXFSZ)",
        &[
            NODES,
            Arg::new("max", ArgKind::Integer { min: 0, max: MAX_INTEGER }, "the limit in bytes")
                .default("1048576")
                .example("4096"),
        ],
        |args| read(args, LimitedResource::FileSize, Some(DEFAULT_FILE_SIZE)),
    )
};

fn read(
    args: &mut Choices<'_>,
    resource: LimitedResource,
    default: Option<u64>,
) -> Result<Inject, String> {
    let max = args.optional("max", 0..=MAX_INTEGER, default)?;
    inject(move |cluster, nodes| lower(cluster, nodes, resource, max))
}

async fn lower(
    cluster: Arc<Cluster>,
    nodes: Vec<NodeId>,
    resource: LimitedResource,
    max: Option<u64>,
) -> Result<Active, String> {
    let (mut limits, mut seen, mut watchers) = (Vec::new(), Vec::new(), Vec::new());
    for node in &nodes {
        let main = cluster.processes.pid(*node);
        let max = max.or_else(|| main.and_then(open_files)).unwrap_or(DEFAULT_FILE_SIZE);
        let limit = NodeLimit { cluster: cluster.clone(), node: *node, resource, max };
        let lowered = Watcher::start(limit).await.and_then(|watcher| {
            let lowered = cluster.lowered_limits.lower(&cluster.processes, *node, resource, max);
            Ok((watcher, lowered.map_err(|error| error.to_string())?))
        });
        match lowered {
            Ok((watcher, (limit, soft))) => {
                limits.push(limit);
                watchers.push((*node, watcher));
                // If all processes had lower limits already, nothing was lowered.
                if soft.iter().map(|(_, soft)| *soft).max() == Some(max) {
                    seen.push(format!("{node}: at most {max} in {} processes", soft.len()));
                }
            }
            Err(error) => {
                restore(&cluster, &limits)?;
                return Err(format!("{node}: {error}"));
            }
        }
    }
    let detail = Value::from_entries([("limits", seen.clone().into())]);
    Ok(Active::with_evidence(nodes.clone(), detail, async move {
        restore(&cluster, &limits)?;
        let mut reaches = Vec::new();
        for (node, watcher) in watchers {
            reaches.push((node, watcher.finish().await?));
        }
        let mut effect = Effect::on(&nodes, &seen);
        let reached = reaches.iter().filter(|(_, reach)| *reach == Reach::Reached);
        let reached: Vec<_> = reached.map(|(node, _)| format!("{node} reached it")).collect();
        if effect.observed && reached.is_empty() {
            effect.words = FaultStatus::Applied.effect(&effect.words);
        }
        end_limit(&cluster, effect.and(reached), &reaches).await
    }))
}

fn restore(cluster: &Cluster, limits: &[LoweredLimit]) -> Result<(), String> {
    let released = limits.iter().map(|l| cluster.lowered_limits.release(&cluster.processes, l));
    let failed: Vec<_> = released.filter_map(Result::err).map(|e| e.to_string()).collect();
    none_failed(&failed)
}
