//! Distinguishes a node that will not serve again from one that is only slow.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use danso_record::notes::{NodeNote, Stuck};
use danso_vocab::{NodeId, Note};

use super::Cluster;
use super::not_ready::NotReady;

/// A node is idle if its threads ran or waited for a processor for less than this part of the time.
const IDLE_DIVISOR: u32 = 4;

impl Cluster {
    /// Gives a restarted node that runs, but has not served for `timeout`, as much time again.
    ///
    /// # Errors
    /// If it still does not serve; with the note that says so, if it was idle in that time.
    pub(crate) async fn await_late(
        &self,
        node: NodeId,
        timeout: Duration,
    ) -> Result<(), Option<Note>> {
        let pid = self.processes.pid(node);
        if pid.is_none() || self.awaits_restart(node) || !self.is_restarted(node) {
            return Err(None);
        }
        let (before, since) = (self.runnable_times(node), Instant::now());
        let answer = match self.ready(node, timeout).await {
            Ok(_) => return self.recover(node, timeout).await.map_err(|_| None),
            Err(NotReady::TimedOut { answer, .. }) => answer,
            Err(NotReady::Ended { .. } | NotReady::Invalid(_)) => return Err(None),
        };
        let after = self.runnable_times(node);
        let spent = after
            .iter()
            .map(|(thread, ns)| ns.saturating_sub(before.get(thread).copied().unwrap_or_default()));
        let is_idle = Duration::from_nanos(spent.sum()) < since.elapsed() / IDLE_DIVISOR;
        let is_local = self.network.remote().is_none() && !after.is_empty();
        if !is_idle || !is_local || self.processes.pid(node) != pid {
            return Err(None);
        }
        let output =
            self.member(node).map(|member| member.printed.last_lines()).unwrap_or_default();
        let waited = format!("{:.0?}", timeout + since.elapsed());
        let stuck = Stuck { waited: &waited, answer: &answer, output: &output.join("\n") };
        Err(Some(NodeNote::Stuck(stuck).note().nodes([node])))
    }

    /// For each thread of `node`, how long it has run or waited for a processor, ns. Empty if the
    /// kernel does not count that.
    fn runnable_times(&self, node: NodeId) -> BTreeMap<PathBuf, u64> {
        let processes = self.processes.processes(node).into_iter();
        let tasks = processes.filter_map(|pid| std::fs::read_dir(format!("/proc/{pid}/task")).ok());
        let read = |thread: PathBuf| {
            let text = std::fs::read_to_string(thread.join("schedstat")).ok()?;
            let times = text.split_whitespace().take(2).filter_map(|ns| ns.parse::<u64>().ok());
            Some((thread, times.sum())).filter(|(_, ns)| *ns > 0)
        };
        tasks.flatten().flatten().filter_map(|thread| read(thread.path())).collect()
    }
}
