//! Operations on running nodes: kill, stop, pause, resume.

use std::collections::BTreeSet;
use std::io;
use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;
use std::time::{Duration, Instant};

use danso_vocab::NodeId;
use nix::sys::signal::Signal;
use nix::unistd::Pid;

use super::{KILL_TIMEOUT, ProcessManager};
use crate::process::node_events::NodeEventKind;
use crate::procfs;
use crate::remote::RemoteAction;
use crate::task::lock;

/// How many times a killed node on another machine is searched for, if it may have been starting.
const REMOTE_KILL_ATTEMPTS: u32 = 5;
/// How long it may take until all processes are stopped or resumed.
const SIGNAL_TIMEOUT: Duration = Duration::from_secs(5);

impl ProcessManager {
    /// Kills all processes of `node`, waits until they are gone and returns the exit status of the
    /// main process. `None` if the node was not running.
    ///
    /// # Errors
    /// If any of its processes is left after ten seconds.
    pub async fn kill(&self, node: NodeId) -> io::Result<Option<(Pid, ExitStatus)>> {
        let Some((pid, supervisor, receiver)) = self.running(node, |r| {
            *lock(&r.expected) = true;
            (r.pid(), r.supervisor, r.receiver.clone())
        }) else {
            return Ok(None);
        };
        let act_remotely = self.act_remotely(node, RemoteAction::Kill).await?;
        receiver.request_kill();
        let mut ended = self.ended(node, KILL_TIMEOUT).await?;
        if ended.is_none() {
            // The supervisor should have reacted. Killing it also kills its children.
            tracing::warn!(%node, "its supervisor does not answer");
            procfs::signal(supervisor, Signal::SIGKILL)?;
            ended = self.ended(node, KILL_TIMEOUT).await?;
        }
        let Some(status) = ended else {
            return Err(io::Error::other(format!("{node} (pid {pid}) does not end")));
        };
        let killed = ExitStatus::from_raw(Signal::SIGKILL as i32);
        match act_remotely.first() {
            Some(act_remotely) => Ok(Some((*act_remotely, killed))),
            None if self.remote.is_none() => Ok(Some((pid, status))),
            None => {
                // The node may have been about to start there.
                for _ in 0..REMOTE_KILL_ATTEMPTS {
                    tokio::time::sleep(Duration::from_millis(100)).await;
                    if let Some(act_remotely) =
                        self.act_remotely(node, RemoteAction::Kill).await?.first()
                    {
                        return Ok(Some((*act_remotely, killed)));
                    }
                }
                Ok(Some((pid, status)))
            }
        }
    }

    /// Sends this signal to all processes of `node` and kills them after `grace`. Returns the exit
    /// status of the main process; `None` if the node was not running. In a node with an image only
    /// the main process gets the signal, as in Docker.
    ///
    /// # Errors
    /// As [`ProcessManager::kill`].
    pub async fn stop(
        &self,
        node: NodeId,
        signal: Signal,
        grace: Duration,
    ) -> io::Result<Option<(Pid, ExitStatus)>> {
        let Some((pid, processes, has_image)) = self.running(node, |r| {
            *lock(&r.expected) = true;
            (r.pid(), r.processes(), r.entry.is_some())
        }) else {
            return Ok(None);
        };
        let act_remotely = self.act_remotely(node, RemoteAction::Signal(signal)).await?;
        self.act_remotely(node, RemoteAction::Resume).await?;
        self.is_paused(node, false);
        let pid = act_remotely.first().copied().unwrap_or(pid);
        let only_main = has_image && processes.contains(&pid);
        for process in
            processes.iter().filter(|it| self.remote.is_none() && (!only_main || **it == pid))
        {
            procfs::signal(*process, signal)?;
        }
        for process in &processes {
            // A stopped process does not handle the signal before it continues.
            procfs::signal(*process, Signal::SIGCONT)?;
        }
        if !processes.is_empty()
            && let Some(status) = self.ended(node, grace).await?
        {
            return Ok(Some((pid, status)));
        }
        self.kill(node).await
    }

    /// Performs `act` on `node` on another machine; does nothing if it runs on this one.
    async fn act_remotely(&self, node: NodeId, act: RemoteAction) -> io::Result<Vec<Pid>> {
        let Some(remote) = &self.remote else { return Ok(Vec::new()) };
        let done = remote.act(node, act).await;
        done.map_err(|why| io::Error::other(format!("{node}: {why}")))
    }

    /// Waits until no process of `node` is left. Returns how its main process ended.
    pub async fn ended(&self, node: NodeId, limit: Duration) -> io::Result<Option<ExitStatus>> {
        let Some(mut gone) = lock(&self.running).get(&node).map(|r| r.gone.clone()) else {
            return Ok(None);
        };
        let waited = tokio::time::timeout(limit, gone.wait_for(Option::is_some)).await;
        match waited {
            Ok(Ok(status)) => {
                // The end is reported under this lock, and must precede what the caller records.
                drop(self.events.hold());
                Ok(*status)
            }
            Ok(Err(_)) => {
                Err(io::Error::other(format!("the controller no longer waits for {node}")))
            }
            Err(_) => Ok(None),
        }
    }

    /// Stops all processes of `node` (SIGSTOP) and waits until none runs. Returns the stopped
    /// processes, the main process first; `None` if the node is not running.
    ///
    /// # Errors
    /// If a signal cannot be sent, or a process continues to run.
    pub async fn pause(&self, node: NodeId) -> io::Result<Option<Vec<Pid>>> {
        let deadline = Instant::now() + SIGNAL_TIMEOUT;
        while self.remote.is_some() {
            let stopped = self.act_remotely(node, RemoteAction::Pause).await?;
            if !stopped.is_empty() {
                self.is_paused(node, true);
                return Ok(Some(stopped));
            }
            if self.pid(node).is_none() || self.is_delayed(node) || Instant::now() > deadline {
                return Ok(None);
            }
            // The process that represents the node runs, so the node is about to start.
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
        let mut signalled = BTreeSet::new();
        loop {
            let Some((main, processes)) = self.running(node, |r| (r.pid(), r.processes())) else {
                return Ok(None);
            };
            // One in uninterruptible sleep needs the signal too.
            let is_due = |p: &Pid| signalled.insert(*p) || runs(*p);
            let running: Vec<_> = processes.iter().copied().filter(is_due).collect();
            if running.is_empty() {
                // This finds processes forked during the first check; no process is left that could
                // fork another.
                let again = self.processes(node);
                if again.iter().all(|p| signalled.contains(p) && !runs(*p)) {
                    let mut still: Vec<_> =
                        again.into_iter().filter(|p| procfs::is_alive(*p)).collect();
                    still.sort_by_key(|p| (*p != main, p.as_raw()));
                    if still.is_empty() {
                        return Ok(None);
                    }
                    self.is_paused(node, true);
                    return Ok(Some(still));
                }
            } else if Instant::now() > deadline {
                return Err(io::Error::other(format!("{node}: {running:?} do not stop")));
            }
            for process in running {
                procfs::stop_threads(process)?;
            }
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    }

    /// Continues all processes of `node` (SIGCONT). Returns how many there are.
    ///
    /// # Errors
    /// If a signal cannot be sent, or a process stays stopped.
    pub async fn resume(&self, node: NodeId) -> io::Result<usize> {
        if self.remote.is_some() {
            let resumed = self.act_remotely(node, RemoteAction::Resume).await?.len();
            self.is_paused(node, false);
            return Ok(resumed);
        }
        let deadline = Instant::now() + SIGNAL_TIMEOUT;
        loop {
            let processes = self.processes(node);
            for process in &processes {
                procfs::signal(*process, Signal::SIGCONT)?;
            }
            let stopped: Vec<_> =
                processes.iter().filter(|p| procfs::state(**p) == Some('T')).collect();
            if stopped.is_empty() {
                self.is_paused(node, false);
                return Ok(processes.len());
            }
            if Instant::now() > deadline {
                return Err(io::Error::other(format!("{node}: {stopped:?} do not resume")));
            }
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    }

    /// Stores whether `node` is paused and reports an event if that has changed.
    fn is_paused(&self, node: NodeId, paused: bool) {
        let mut reporter = self.events.hold();
        let mut running = lock(&self.running);
        let Some(running) = running.get_mut(&node).filter(|r| !r.is_gone()) else { return };
        if std::mem::replace(&mut running.paused, paused) != paused {
            reporter
                .report(node, if paused { NodeEventKind::Paused } else { NodeEventKind::Resumed });
        }
    }
}

/// Whether a process may use a processor, now or as soon as an event it waits for occurs. A thread
/// in uninterruptible sleep (`D`) does not count: it stops before it returns from the kernel.
fn runs(pid: Pid) -> bool {
    let is_still =
        |thread| matches!(procfs::state(thread), None | Some('T' | 't' | 'Z' | 'X' | 'D'));
    !procfs::threads(pid).into_iter().all(is_still)
}
