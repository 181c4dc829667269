//! [`NodeProcess`]: the state of a node as reported by its supervisor; [`ExitHandler`]: handles
//! messages until the end.

use std::io;
use std::os::fd::{AsRawFd, OwnedFd};
use std::os::unix::process::ExitStatusExt;
use std::process::{Child, ExitStatus};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use danso_vocab::NodeId;
use nix::sys::signal::Signal;
use nix::sys::socket::{Shutdown, shutdown};
use nix::unistd::Pid;
use tokio::sync::watch;

use super::event::{EventReceiver, SupervisorEvent};
use super::isolation::Isolation;
use super::mark;
use super::node_events::{Death, NodeEventKind, NodeEvents, words};
use super::output::Tail;
use crate::task::lock;

/// How long a supervisor may take until its node runs, or its start is known to be delayed.
const START_TIMEOUT: Duration = Duration::from_secs(20);

/// The state reported by the supervisor so far.
#[derive(Clone, Debug, Default)]
pub(super) struct NodeProcess {
    pub(super) init: Option<Pid>,
    pub(super) main: Option<Pid>,
    pub(super) started: bool,
    delayed: bool,
    ended: Option<ExitStatus>,
    failed: Option<String>,
}

impl NodeProcess {
    fn receive(&mut self, node: NodeId, event: SupervisorEvent, sender: Pid) {
        match event {
            SupervisorEvent::Init => self.init = Some(sender),
            SupervisorEvent::Main => self.main = Some(sender),
            SupervisorEvent::Delayed => self.delayed = true,
            SupervisorEvent::Started => self.started = true,
            SupervisorEvent::Note(words) => tracing::info!(%node, "{words}"),
            SupervisorEvent::Connects(_) => {}
            SupervisorEvent::Daemonised => {
                tracing::info!(%node, "its main process exited; its other processes continue");
            }
            SupervisorEvent::Ended(raw) => self.ended = Some(ExitStatus::from_raw(raw)),
            SupervisorEvent::Failed(failure) => {
                self.failed = Some(io::Error::from(failure).to_string());
            }
        }
    }

    /// Receives messages until the node runs or its start is known to be delayed.
    ///
    /// # Errors
    /// If neither happens.
    pub(super) fn receive_start(
        &mut self,
        node: NodeId,
        receiver: &EventReceiver,
    ) -> io::Result<()> {
        let deadline = Instant::now() + START_TIMEOUT;
        while !self.started && !self.delayed {
            let heard = receiver.receive(Some(deadline)).map_err(|e| match e.kind() {
                io::ErrorKind::TimedOut => {
                    io::Error::other(format!("no start after {START_TIMEOUT:?}"))
                }
                _ => e,
            })?;
            let Some((event, sender)) = heard else {
                return Err(io::Error::other("its supervisor exited without a message"));
            };
            if let SupervisorEvent::Failed(failure) = event {
                return Err(failure.into());
            }
            self.receive(node, event, sender);
        }
        Ok(())
    }
}

/// What is needed to handle the end of a node.
pub(super) struct ExitHandler {
    pub(super) node: NodeId,
    pub(super) marked: String,
    pub(super) isolation: Isolation,
    pub(super) child: Child,
    pub(super) receiver: Arc<EventReceiver>,
    pub(super) state: Arc<Mutex<NodeProcess>>,
    /// Set when the node is ended on purpose.
    pub(super) expected: Arc<Mutex<bool>>,
    pub(super) stderr: Tail,
    pub(super) pumps: Vec<std::thread::JoinHandle<()>>,
    /// The supervisor's end of the channel for points.
    pub(super) points: Option<OwnedFd>,
    pub(super) events: NodeEvents,
}

impl ExitHandler {
    /// Receives the supervisor's messages until it ends, lets the node's output drain, and reports
    /// the end.
    pub(super) fn wait(mut self, report: &watch::Sender<Option<ExitStatus>>) {
        // If the node ended on its own, a later request to end it does not count.
        let mut unasked = false;
        loop {
            match self.receiver.receive(None) {
                Ok(Some((SupervisorEvent::Connects(to), _))) => self.events.connects(self.node, to),
                Ok(Some((event, sender))) => {
                    unasked |= matches!(event, SupervisorEvent::Ended(_)) && !*lock(&self.expected);
                    let starts = matches!(event, SupervisorEvent::Started);
                    let mut reporter = self.events.hold();
                    lock(&self.state).receive(self.node, event, sender);
                    if starts {
                        reporter.report(self.node, NodeEventKind::Up);
                    }
                }
                Ok(None) => break,
                Err(error) => {
                    tracing::warn!(node = %self.node, %error, "invalid message from its supervisor");
                    break;
                }
            }
        }
        let killed = ExitStatus::from_raw(Signal::SIGKILL as i32);
        let supervisor = self.child.wait().unwrap_or(killed);
        // A child that another thread has forked keeps a copy open until it calls exec. Held calls
        // would seem to be waiting for that long.
        if let Some(socket) = self.points.take()
            && let Err(error) = shutdown(socket.as_raw_fd(), Shutdown::Both)
        {
            tracing::warn!(node = %self.node, %error, "its channel for points stays open");
        }
        if supervisor.signal().is_some() && self.isolation == Isolation::Tree {
            // The processes it should have killed are orphans now, but still carry the node's mark.
            mark::kill_marked(|mark| mark == self.marked);
        }
        let state = lock(&self.state).clone();
        // The init process was killed together with its namespace and could not report the status.
        let status = state.ended.unwrap_or(killed);
        // The last output may still be in the pipe, which no process of the node holds open any
        // more.
        for _ in 0..500 {
            if self.pumps.iter().all(std::thread::JoinHandle::is_finished) {
                break;
            }
            std::thread::sleep(Duration::from_millis(2));
        }
        let expected = *lock(&self.expected) && !unasked;
        let mut reporter = self.events.hold();
        // First, so that a listener that learns of the end can start the node again.
        report.send_replace(Some(status));
        if !expected {
            let status = state.failed.map_or(Death::Status(status), Death::Other);
            reporter.report(self.node, NodeEventKind::Died { status, stderr: self.stderr.text() });
        } else if state.started {
            reporter.report(self.node, NodeEventKind::Down(words(status)));
        }
    }
}
