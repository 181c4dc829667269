//! `snapshot-restore`: restores the files of nodes to an older state. Needs only the files.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use danso_sandbox::disk::offline;
use danso_vocab::{NodeId, Value};

use super::active::{Active, Effect, inject};
use super::damage::{NODES, damaging, guard};
use super::outage::{Outage, run_blocking};
use super::{Arg, ArgKind, Nemesis};
use crate::cluster::{Cluster, Hold};

const GUARDS: &[&str] = &["minority", "none"];

/// See the [module](self).
pub(super) static SNAPSHOT_RESTORE: Nemesis = damaging(
    "snapshot-restore",
    "copies nodes' data while they are paused and restores the copy at the end",
    &[
        NODES,
        Arg::new("guard", ArgKind::Word(GUARDS), "the limit of the damage")
            .default(r#""minority""#)
            .example(r#""none""#),
    ],
    |args| {
        guard(args, GUARDS)?;
        inject(copy)
    },
);

async fn copy(cluster: Arc<Cluster>, nodes: Vec<NodeId>) -> Result<Active, String> {
    let (mut copies, mut sizes) = (BTreeMap::new(), BTreeMap::new());
    for node in &nodes {
        let data = cluster.data(*node);
        let to = beside(&data);
        copies.insert(*node, to.clone());
        match copy_one(&cluster, *node, data, to).await {
            Ok(bytes) => drop(sizes.insert(node.to_string(), bytes.cast_signed().into())),
            Err(reason) => {
                remove(copies).await;
                return Err(format!("{node}: {reason}"));
            }
        }
    }
    let detail = Value::from_entries([("copied", Value::Map(sizes))]);
    Ok(Active::new(nodes.clone(), detail, async move {
        let outage = Outage::begin(&cluster, nodes, false).await;
        let back = |node, data: PathBuf| {
            let copy = copies.get(&node).cloned().unwrap_or_default();
            move || {
                let different = offline::differences(&copy, &data)?.len();
                offline::put_back(&copy, &data)?;
                Ok(different)
            }
        };
        let restored = outage.each(&cluster, back).await;
        remove(copies).await;
        let restored = restored?;
        let words = restored.iter().map(|(node, files)| format!("{node}: {files} files restored"));
        let words = words.collect::<Vec<_>>().join("; ");
        Ok(Effect { observed: restored.iter().all(|(_, files)| *files > 0), words })
    }))
}

/// Copies the data of one node while it is paused. Returns the number of bytes.
async fn copy_one(
    cluster: &Cluster,
    node: NodeId,
    data: PathBuf,
    to: PathBuf,
) -> Result<u64, String> {
    // Held, so that the end of another pause does not resume the node during the copy.
    cluster.hold(node, Hold::Paused);
    let copied = match cluster.processes.pause(node).await {
        Ok(_) => run_blocking(move || offline::copy(&data, &to)).await,
        Err(error) => Err(error.to_string()),
    };
    if cluster.release(node, Hold::Paused) {
        let resumed = cluster.processes.resume(node).await;
        return copied.and_then(|bytes| resumed.map(|_| bytes).map_err(|e| e.to_string()));
    }
    copied
}

/// The path of the copy: a name that no other copy has.
fn beside(data: &Path) -> PathBuf {
    let mut name = data.file_name().unwrap_or_default().to_owned();
    name.push(".snapshot");
    (0_u32..)
        .map(|n| {
            let mut name = name.clone();
            name.push(format!("-{n}"));
            data.with_file_name(name)
        })
        .find(|path| !path.exists())
        .unwrap_or_else(|| data.with_file_name(name))
}

async fn remove(copies: BTreeMap<NodeId, PathBuf>) {
    for (node, copy) in copies {
        if let Err(error) = run_blocking(move || std::fs::remove_dir_all(copy)).await {
            tracing::warn!(%node, error, "a copy is left");
        }
    }
}
