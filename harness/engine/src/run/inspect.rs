//! The steps of a run that inspect the system: its checks, its logs and its assertions.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use danso_record::notes::{Recorded, RunNote};
use danso_sandbox::process::LOG_CAP;
use danso_sandbox::remote::Remote;
use danso_sandbox::task::{self, lock};
use danso_vocab::NodeId;

use super::Controller;
use crate::cluster::Cluster;
use crate::cluster::inspect::assertions::{Assertions, REMOTE_FILES};
use crate::cluster::inspect::command::Shell;
use crate::cluster::inspect::log_files::{self, EarlierContent};
use crate::cluster::inspect::logs::LogSearch;
use crate::run::collect::{local_pattern, may_read};

/// How long the output of nodes that have ended may take to be read.
const OUTPUT_TIMEOUT: Duration = Duration::from_secs(20);
/// A platform drops a line that would exceed [`LOG_CAP`], so its log may be this much shorter.
const PLATFORM_SLACK: u64 = 64 << 10;
/// The number of bytes of a file of assertions that are copied from another machine.
const MAX_ASSERTION_BYTES: u64 = 256 << 20;

/// The search in the logs of a run.
pub(super) struct LogWatch {
    search: Arc<LogSearch>,
    earlier: EarlierContent,
}

impl Controller {
    /// Begins the search in the logs, before any node starts.
    pub(super) fn watch_logs(&self) -> LogWatch {
        let search = LogSearch::new(self.setup.inspection.logs_lack.clone(), self.recorder.clone());
        self.cluster.processes.time_lines(self.recorder.base());
        let of_output = search.clone();
        self.cluster
            .processes
            .tap(Box::new(move |node, name, pipe| of_output.output(node, name, pipe)));
        let mut earlier = EarlierContent::default();
        if self.setup.network.remote().is_none() {
            // Errors recur at the end of the run, and are reported then.
            let files =
                local_logs(&self.cluster).into_iter().flat_map(|(.., files)| files).flatten();
            files.for_each(|path| earlier.add(&path));
        }
        LogWatch { search, earlier }
    }

    /// Runs the checks, unless the run is interrupted. Returns the reason if it is interrupted
    /// meanwhile.
    pub(super) async fn run_checks(&self) -> Option<String> {
        let (checks, interrupt) = (&self.setup.inspection.checks, &self.setup.interrupt);
        if checks.is_empty() || interrupt.raised().is_some() {
            return None;
        }
        self.setup.monitor.enter("checks");
        let run_dir = &self.setup.run_dir;
        let env = [("DANSO_HISTORY", run_dir.history()), ("DANSO_RUN", run_dir.root().to_owned())];
        let shell = Shell { env: &env, interrupt };
        for (position, check) in checks.iter().enumerate() {
            // An error raises the interrupt.
            if self.recorder.finish().is_err() || interrupt.raised().is_some() {
                break;
            }
            if lock(&self.look).failed_checks.contains(&position) {
                continue;
            }
            self.setup.monitor.set_detail(Some(check.name.clone()));
            let (result, node) = self.await_check(position, check, &shell).await;
            if result.holds != Some(true) {
                lock(&self.look).failed_checks.insert(position);
            }
            self.note(result.note().nodes(Vec::from_iter(node)));
        }
        let reason = interrupt.raised()?;
        self.note(RunNote::Interrupted(reason.as_str()).note());
        Some(reason)
    }

    /// Searches the rest of the logs and reads the rest of the assertions, when the nodes have
    /// ended.
    pub(super) async fn finish_inspection(&self, watch: LogWatch) {
        let LogWatch { search, earlier } = watch;
        let since = Instant::now();
        while search.has_patterns() && search.is_reading() && since.elapsed() < OUTPUT_TIMEOUT {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
        let remote = self.setup.network.remote();
        if let Some(remote) = &remote {
            for node in self.cluster.nodes() {
                self.search_remote(&**remote, node, &search).await;
            }
        } else {
            let (cluster, search) = (self.cluster.clone(), search.clone());
            let work = task::spawn_blocking(move || search_local(&cluster, &search, &earlier));
            if let Err(error) = work.await {
                tracing::error!(%error, "the search of log files failed");
                return;
            }
        }
        search.finish(|node| self.cluster.roles.label(node));
        let Some(assertions) = &self.cluster.assertions else { return };
        if let Some(remote) = &remote {
            for node in self.cluster.nodes() {
                if let Err(why) = self.read_remote(&**remote, node, assertions).await {
                    assertions.gap(node, &why);
                }
            }
        }
        assertions.finish();
    }

    /// Searches copies of the log files of a node on another machine.
    async fn search_remote(&self, remote: &dyn Remote, node: NodeId, search: &Arc<LogSearch>) {
        let limit = log_files::limit(search);
        for pattern in self.setup.target.nodes.logs(&self.cluster.members[node.index()]) {
            let all = log_files::with_rotated(&pattern).join(" ");
            let read = |path: &Path| {
                log_files::search(search, node, path, limit, &EarlierContent::default());
                Ok(())
            };
            match self.fetch(remote, node, &all, limit, read).await {
                Ok(0) => search.remark(no_file(&pattern)),
                Ok(_) => {}
                Err(why) => search.gap(format!("{pattern} of {node}: {why}")),
            }
        }
    }

    /// Reads the assertions of a node on another machine, and keeps their files.
    async fn read_remote(
        &self,
        remote: &dyn Remote,
        node: NodeId,
        assertions: &Assertions,
    ) -> Result<usize, String> {
        let folder = remote.folder(node).to_string_lossy().replace('\'', r"'\''");
        let read = |path: &Path| {
            assertions.read_copy(node, path.to_owned());
            if path.metadata()?.len() >= MAX_ASSERTION_BYTES {
                assertions.gap(node, &format!("only {} MiB are read", MAX_ASSERTION_BYTES >> 20));
            }
            let kept = self.setup.run_dir.node(node).join(path.file_name().unwrap_or_default());
            std::fs::rename(path, kept)
        };
        let pattern = format!("'{folder}'/{REMOTE_FILES}");
        self.fetch(remote, node, &pattern, MAX_ASSERTION_BYTES, read).await
    }

    /// Passes temporary copies of files on the machine of a node to `read`. Returns their number.
    async fn fetch(
        &self,
        remote: &dyn Remote,
        node: NodeId,
        pattern: &str,
        limit: u64,
        read: impl Fn(&Path) -> std::io::Result<()>,
    ) -> Result<usize, String> {
        let folder = self.setup.run_dir.node(node).join("fetched");
        let failed = |error: std::io::Error| format!("{}: {error}", folder.display());
        std::fs::create_dir(&folder).map_err(failed)?;
        let fetched = remote.fetch(node, pattern, &folder, limit).await;
        let entries = std::fs::read_dir(&folder).and_then(Iterator::collect::<Result<Vec<_>, _>>);
        let read = entries.and_then(|all| all.iter().try_for_each(|entry| read(&entry.path())));
        std::fs::remove_dir_all(&folder).and(read).map_err(failed)?;
        fetched
    }
}

/// A pattern of log files of a node, and the files that match.
type LocalLog = (NodeId, String, Result<Vec<PathBuf>, String>);

fn local_logs(cluster: &Cluster) -> Vec<LocalLog> {
    let mut logs = Vec::new();
    for member in &cluster.members {
        for pattern in cluster.target.nodes.logs(member) {
            let files = log_files::find(&local_pattern(cluster, member, &pattern));
            let allowed = |path: &PathBuf| may_read(cluster, member, path);
            let files = files.map(|files| files.into_iter().filter(allowed).collect());
            logs.push((member.id, pattern, files));
        }
    }
    logs
}

/// Searches the log files on this machine.
fn search_local(cluster: &Cluster, search: &Arc<LogSearch>, earlier: &EarlierContent) {
    let mut searched = BTreeSet::new();
    for (node, pattern, files) in local_logs(cluster) {
        match files {
            Ok(files) if files.is_empty() => search.remark(no_file(&pattern)),
            Ok(files) => {
                for path in files.into_iter().filter(|path| searched.insert(path.clone())) {
                    log_files::search(search, node, &path, log_files::limit(search), earlier);
                }
            }
            Err(why) => search.gap(format!("{pattern} of {node}: {why}")),
        }
    }
    // A platform writes the output of its nodes itself.
    for node in cluster.nodes().into_iter().filter(|_| cluster.target.platform().is_some()) {
        let path = cluster.run_dir.node(node).join("stdout.log");
        log_files::search(search, node, &path, LOG_CAP - PLATFORM_SLACK, earlier);
    }
}

/// The remark on a pattern without files. Some logs exist only after a crash.
fn no_file(pattern: &str) -> String {
    format!("a node has no log file {}", pattern.rsplit('/').next().unwrap_or(pattern))
}
