//! Starts nodes again: after faults, and after they exit on their own if the target asks for that.
//!
//! As under systemd, such a node is started after a delay, unless a fault keeps it down. The delay
//! doubles while the node keeps exiting soon after its start, so that it does not occupy the machine.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use danso_sandbox::task::{self, lock};
use danso_vocab::NodeId;
use tokio::runtime::Handle;
use tokio::time::sleep;

use super::{Cluster, Hold, READY_POLL_INTERVAL};

/// The delay doubles up to this one.
const MAX_BACKOFF: Duration = Duration::from_secs(1);
/// After healing, a node must stay up twice as long as before its last exit, within these bounds.
const MIN_UPTIME: Duration = Duration::from_secs(1);
const MAX_UPTIME: Duration = Duration::from_secs(5);

/// The starts and exits of nodes.
#[derive(Default)]
pub(super) struct Restarts {
    /// Set when the cluster is stopped: no node starts any more.
    pub(super) closed: bool,
    nodes: BTreeMap<NodeId, Exits>,
}

#[derive(Default)]
struct Exits {
    /// When it started, if it runs.
    up_since: Option<Instant>,
    /// Whether it has exited and waits for its restart.
    pending: bool,
    starts: u32,
    /// Whether a fault that may crash nodes has affected it.
    may_crash: bool,
    /// When such a fault healed, if it has run since: its reaction may still be an exit.
    outlived_fault: Option<Instant>,
    count: u32,
    /// The exits in a row that came within [`MAX_UPTIME`] of a start.
    in_a_row: u32,
    /// How long it ran before the last one.
    last_uptime: Duration,
    /// The status of the last one, and the last line of stderr.
    last_words: String,
}

impl Exits {
    /// Counts an exit, and returns the time until the next start.
    fn add(&mut self, delay: Duration, now: Instant) -> Duration {
        self.last_uptime = self.up_since.take().map(|since| now - since).unwrap_or_default();
        if self.last_uptime >= MAX_UPTIME {
            self.in_a_row = 0;
        }
        let backoff = delay.min(MAX_BACKOFF) * (1 << self.in_a_row.min(10));
        (self.pending, self.count, self.in_a_row) = (true, self.count + 1, self.in_a_row + 1);
        backoff.min(MAX_BACKOFF).max(delay)
    }

    /// Whether it has run long enough since its last exit to count as staying up.
    fn stays_up(&self, now: Instant) -> bool {
        let needed = (self.last_uptime * 2).clamp(MIN_UPTIME, MAX_UPTIME);
        self.count == 0 || self.up_since.is_some_and(|since| now - since >= needed)
    }
}

impl Cluster {
    /// Starts a node that does not run, unless more than `holds` faults keep it down, and pauses it
    /// at once if a fault pauses it. Returns whether it was started.
    ///
    /// # Errors
    /// One line: why it cannot be started.
    pub(crate) async fn start_unless(
        &self,
        node: NodeId,
        delay: Duration,
        holds: u32,
    ) -> Result<bool, String> {
        let starts = self.starts(node);
        let _alone = starts.write().await;
        let closed = lock(&self.restarts).closed;
        if closed || self.holds(node, Hold::Down) > holds || self.processes.pid(node).is_some() {
            return Ok(false);
        }
        self.check_servers_have_ended(&[node]).await?;
        self.start_delayed(node, delay)?;
        if self.is_held(node, Hold::Paused) {
            self.processes.pause(node).await.map_err(|e| e.to_string())?;
        }
        Ok(true)
    }

    fn exits<T>(&self, node: NodeId, work: impl FnOnce(&mut Exits) -> T) -> T {
        work(lock(&self.restarts).nodes.entry(node).or_default())
    }

    /// Notes that the program of `node` has started.
    pub fn has_started(&self, node: NodeId) {
        self.exits(node, |exits| {
            (exits.up_since, exits.pending) = (Some(Instant::now()), false);
            exits.starts += 1;
            exits.outlived_fault = None;
        });
    }

    /// Whether the program of `node` has started more than once.
    pub(super) fn is_restarted(&self, node: NodeId) -> bool {
        self.exits(node, |exits| exits.starts > 1)
    }

    /// When the program of `node` last started, unless it waits for a restart.
    pub(super) fn up_since(&self, node: NodeId) -> Option<Instant> {
        self.exits(node, |exits| exits.up_since)
    }

    /// How often the program of `node` has started.
    pub(crate) fn start_count(&self, node: NodeId) -> u32 {
        self.exits(node, |exits| exits.starts)
    }

    /// Schedules the restart of a node that has exited on its own. Returns whether the target asks
    /// for one.
    pub(crate) fn restart_later(
        self: &Arc<Self>,
        node: NodeId,
        status: &str,
        stderr: &str,
        runtime: &Handle,
    ) -> bool {
        let Some(delay) = self.target.nodes.restart_delay(node) else {
            let healed = self.exits(node, |exits| exits.outlived_fault.take());
            if healed.is_some_and(|healed| healed.elapsed() < MAX_UPTIME) {
                self.exits(node, |exits| exits.pending = true);
                self.start_after(node, READY_POLL_INTERVAL, runtime);
            }
            return false;
        };
        let delay = self.exits(node, |exits| {
            let line = stderr.lines().rfind(|line| !line.trim().is_empty());
            exits.last_words = line.map_or(status.to_owned(), |line| format!("{status}: {line}"));
            exits.add(delay, Instant::now())
        });
        self.start_after(node, delay, runtime);
        true
    }

    pub(super) fn start_after(self: &Arc<Self>, node: NodeId, delay: Duration, runtime: &Handle) {
        let cluster = Arc::downgrade(self);
        runtime.spawn(task::boxed(async move {
            sleep(delay).await;
            if let Some(cluster) = cluster.upgrade()
                && let Err(error) = cluster.start_unless(node, Duration::ZERO, 0).await
            {
                // It stays down until healing, which tries again and records the outcome.
                tracing::warn!(%node, error, "cannot be restarted");
            }
        }));
    }

    /// Notes that `node` still runs at the end of a fault after which it may exit.
    pub(crate) fn outlived_fault(&self, node: NodeId) {
        self.exits(node, |exits| exits.outlived_fault = Some(Instant::now()));
    }

    /// Whether `node` has exited and would be restarted if no fault kept it down.
    pub(crate) fn awaits_restart(&self, node: NodeId) -> bool {
        self.exits(node, |exits| exits.pending)
            || self.processes.pid(node).is_none() && self.missing_dependency(node).is_some()
    }

    /// Notes that a fault has affected `node` after which it may crash.
    pub(crate) fn may_crash(&self, node: NodeId) {
        self.exits(node, |exits| exits.may_crash = true);
    }

    /// Whether `node` is down although no fault keeps it down, and is not started again.
    pub(crate) fn has_crashed(&self, node: NodeId) -> bool {
        self.processes.pid(node).is_none()
            && !self.is_held(node, Hold::Down)
            && self.start_count(node) > 0
            && !self.awaits_restart(node)
            && self
                .member(node)
                .is_ok_and(|it| matches!(self.target.program.command(it), Ok(Some(_))))
    }

    /// Whether more time cannot make a run valid: a node has crashed that no fault allows to, or
    /// no node is left for clients.
    pub(crate) fn is_broken(&self) -> bool {
        let is_anomaly = |node| self.has_crashed(node) && !self.exits(node, |it| it.may_crash);
        !self.has_active_limit() && self.nodes().into_iter().any(is_anomaly)
            || self.homes().into_iter().all(|node| self.has_crashed(node))
    }

    /// How often `node` has exited and been restarted, and why the last time; `None` if never.
    pub(super) fn describe_exits(&self, node: NodeId) -> Option<String> {
        self.exits(node, |exits| match (exits.count, &exits.last_words) {
            (0, _) => None,
            (1, words) => Some(format!("it exited with {words}")),
            (count, words) => Some(format!("it exited {count} times, last with {words}")),
        })
    }

    /// After all faults have healed: starts `node` if it is down, and waits until it serves and,
    /// if it has exited before, stays up.
    ///
    /// # Errors
    /// If it does not within `timeout`: why.
    pub(crate) async fn recover(&self, node: NodeId, timeout: Duration) -> Result<(), String> {
        // A fault with `restart = false` still holds it.
        lock(&self.holds).remove(&(node, Hold::Down));
        if let Err(error) = self.start_unless(node, Duration::ZERO, 0).await {
            tracing::warn!(%node, error, "cannot be started again");
        }
        let deadline = Instant::now() + timeout + MAX_UPTIME;
        let stays_up = || self.exits(node, |exits| exits.stays_up(Instant::now()));
        loop {
            self.ready(node, timeout).await?;
            if stays_up() {
                return Ok(());
            }
            while !stays_up() {
                if Instant::now() > deadline {
                    let exits = self.describe_exits(node).unwrap_or_default();
                    return Err(format!("{} does not stay up: {exits}", self.roles.label(node)));
                }
                sleep(READY_POLL_INTERVAL).await;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_delay_doubles_until_the_node_stays_up() {
        let ms = Duration::from_millis;
        let (mut exits, start) = (Exits::default(), Instant::now());
        let mut exit_after = |uptime: u64, delay: u64| {
            exits.up_since = Some(start);
            exits.add(ms(delay), start + ms(uptime)).as_millis()
        };
        let delays = [10, 10, 10, 10, 10, 10, 5_000].map(|uptime| exit_after(uptime, 100));
        assert_eq!(delays, [100, 200, 400, 800, 1_000, 1_000, 100]);
        assert_eq!([10; 2].map(|uptime| exit_after(uptime, 3_000)), [3_000; 2]);
    }

    #[test]
    fn a_node_must_outlast_its_previous_run() {
        let (mut exits, start) = (Exits::default(), Instant::now());
        let at = |secs| start + Duration::from_secs(secs);
        assert!(exits.stays_up(start));
        exits.up_since = Some(start);
        exits.add(MAX_BACKOFF, at(2));
        assert!(!exits.stays_up(at(60)));
        exits.up_since = Some(at(3));
        assert_eq!([6, 7].map(|secs| exits.stays_up(at(secs))), [false, true]);
    }
}
