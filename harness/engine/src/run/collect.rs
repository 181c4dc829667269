//! [`collect`]: keeps the files that nodes wrote in addition to their output, when the run is over.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use danso_sandbox::process::LOG_CAP;
use danso_sandbox::remote::Remote;
use futures_util::future::join_all;

use crate::cluster::Cluster;
use crate::record::run_dir::RunDir;
use crate::target::Member;

/// Copies the log files that the target names into each node's folder, up to [`LOG_CAP`] bytes of
/// each. Files that cannot be copied are reported in danso's own log.
pub(crate) async fn collect(cluster: &Cluster, run_dir: &RunDir) {
    if let Some(remote) = cluster.network.remote() {
        let members = cluster.members.iter();
        join_all(members.map(|member| fetch(&*remote, cluster, member, run_dir))).await;
        return;
    }
    for member in &cluster.members {
        for pattern in cluster.target.nodes.logs(member) {
            let pattern = local_pattern(cluster, member, &pattern);
            let found = match glob::glob(&pattern) {
                Ok(found) => found.flatten().filter(|path| path.is_file()),
                Err(error) => {
                    tracing::warn!(%error, pattern, "invalid pattern of log files");
                    continue;
                }
            };
            for path in found.filter(|path| may_read(cluster, member, path)) {
                if let Err(error) = copy(&path, &run_dir.node(member.id)) {
                    tracing::warn!(%error, path = %path.display(), "a log cannot be kept");
                }
            }
        }
    }
}

/// Whether a log file may be read: the links of an image must not lead to files of this machine.
pub(crate) fn may_read(cluster: &Cluster, member: &Member, path: &Path) -> bool {
    matches!(cluster.target.program.container(member), Ok(None))
        || path.canonicalize().is_ok_and(|path| path.starts_with(&member.data))
}

/// A pattern of files of a node on this machine, with the paths that processes outside the node see.
pub(crate) fn local_pattern(cluster: &Cluster, member: &Member, pattern: &str) -> String {
    let path = match (Path::new(pattern).strip_prefix(&member.data), &cluster.tmp) {
        (Ok(rest), _) => cluster.data(member.id).join(rest),
        (Err(_), Some(tmp)) => tmp.seen(member.id, Path::new(pattern)),
        (Err(_), None) => pattern.into(),
    };
    path.to_string_lossy().into_owned()
}

/// Copies the log files of a node on another machine.
async fn fetch(remote: &dyn Remote, cluster: &Cluster, member: &Member, run_dir: &RunDir) {
    for pattern in cluster.target.nodes.logs(member) {
        match remote.fetch(member.id, &pattern, &run_dir.node(member.id), LOG_CAP).await {
            Ok(files) => tracing::info!(node = %member.id, pattern, files, "logs kept"),
            Err(error) => {
                tracing::warn!(node = %member.id, error, pattern, "logs cannot be kept");
            }
        }
    }
}

/// Copies a file under its own name, with a number in front if that name exists.
fn copy(path: &Path, folder: &Path) -> io::Result<()> {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let mut to = folder.join(&*name);
    let mut number = 1;
    while to.exists() {
        number += 1;
        to = folder.join(format!("{number}-{name}"));
    }
    io::copy(&mut File::open(path)?.take(LOG_CAP), &mut File::create(to)?)?;
    Ok(())
}
