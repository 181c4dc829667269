//! `limit-files` and `limit-file-size`: running processes may open no more files, or write no
//! larger ones. Lowers only soft limits, since a hard one could not be raised again.

use std::sync::Arc;

use danso_sandbox::process::{LimitedResource, LoweredLimit, open_files};
use danso_sandbox::written::open_for_writing;
use danso_vocab::stored::FaultStatus;
use danso_vocab::{NodeId, Value};

use super::active::{Active, Effect, Inject, inject, none_failed};
use super::arg::MAX_INTEGER;
use super::choices::Choices;
use super::lifecycle::restart_crashed;
use super::outage::run_blocking;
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
            .aliases(&["most"])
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
                .aliases(&["most"])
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
    let (mut limits, mut seen, mut maxima) = (Vec::new(), Vec::new(), Vec::new());
    for node in &nodes {
        let main = cluster.processes.pid(*node);
        let max = max.or_else(|| main.and_then(open_files)).unwrap_or(DEFAULT_FILE_SIZE);
        match cluster.lowered_limits.lower(&cluster.processes, *node, resource, max) {
            Ok((limit, soft)) => {
                limits.push(limit);
                maxima.push((*node, max));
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
    Ok(Active::new(nodes.clone(), detail, async move {
        let watched = cluster.clone();
        let at_limit = move |(node, max)| is_at_limit(&watched, node, resource, max);
        let reached = run_blocking(move || Ok(maxima.into_iter().any(at_limit))).await;
        restore(&cluster, &limits)?;
        let restarted = restart_crashed(&cluster, &nodes).await?;
        let mut effect = Effect::on(&nodes, &seen);
        // The kernel does not count refused calls, so a limit may have been reached unnoticed.
        if effect.observed && !reached? && restarted.is_empty() {
            effect.words = FaultStatus::Applied.effect(&effect.words);
        }
        Ok(effect.and(restarted))
    }))
}

/// Whether a process of `node` can open no more files, or has a file open that cannot grow.
fn is_at_limit(cluster: &Cluster, node: NodeId, resource: LimitedResource, max: u64) -> bool {
    cluster.processes.processes(node).into_iter().any(|pid| match resource {
        LimitedResource::Files => open_files(pid) >= Some(max),
        LimitedResource::FileSize => {
            open_for_writing(pid).any(|(_, file)| file.is_file() && file.len() >= max)
        }
    })
}

fn restore(cluster: &Cluster, limits: &[LoweredLimit]) -> Result<(), String> {
    let released = limits.iter().map(|l| cluster.lowered_limits.release(&cluster.processes, l));
    let failed: Vec<_> = released.filter_map(Result::err).map(|e| e.to_string()).collect();
    none_failed(&failed)
}
