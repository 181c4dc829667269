//! [`Interceptor`]: passes the stopped calls of a node to its clock and to its points, and reports its
//! connections. All share one seccomp listener.

use std::collections::BTreeSet;
use std::io;
use std::os::fd::{AsFd, AsRawFd, BorrowedFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::time::Duration;

use nix::poll::PollFlags;
use nix::unistd::Pid;

use crate::clock::PatchError;
use crate::clock::exec::{ExecFollower, ExecResult, is_exec};
use crate::network::Destination;
use crate::points::{PointSpec, Tracker};
use crate::process::LaunchSpec;
use crate::process::event::{EventSender, SupervisorEvent};
use crate::seccomp::{Condition, Listener, Notification, Rule, handover, thread};

/// The rules for [`LaunchSpec::reports_connections`].
pub(super) const DESTINATIONS: [Rule; 2] = [
    Rule { number: libc::SYS_connect, conditions: &[] },
    Rule { number: libc::SYS_sendto, conditions: &[Condition::NotNull(4)] },
];
/// The number of reported destinations that are remembered.
const MAX_DESTINATIONS: usize = 4096;

/// The descriptors that a supervisor needs to intercept calls.
pub(super) struct InterceptorFiles {
    /// Those of [`PointSpec::descriptors`].
    points: Option<[OwnedFd; 2]>,
    /// A copy of the listener stays queued in these sockets until the supervisor exits. Otherwise
    /// the end of the init process would close the listener before the kernel kills the node,
    /// which would see its held calls fail and could act on that.
    keeper: (UnixStream, UnixStream),
}

impl InterceptorFiles {
    pub(super) fn new(points: Option<[OwnedFd; 2]>) -> io::Result<InterceptorFiles> {
        // The copies are closed on exec.
        Ok(InterceptorFiles {
            points: points.as_ref().map(duplicate).transpose()?,
            keeper: UnixStream::pair()?,
        })
    }
}

fn duplicate([first, second]: &[OwnedFd; 2]) -> io::Result<[OwnedFd; 2]> {
    Ok([first.try_clone()?, second.try_clone()?])
}

/// See the [module](self).
pub(super) struct Interceptor {
    listener: Listener,
    clock: Option<ExecFollower>,
    points: Option<Tracker>,
    point_rules: Vec<Rule>,
    reports_connections: bool,
    destinations: BTreeSet<Destination>,
}

impl Interceptor {
    pub(super) fn new(
        listener: Listener,
        clock: Option<ExecFollower>,
        spec: &LaunchSpec,
        files: &InterceptorFiles,
    ) -> io::Result<Interceptor> {
        listener.lower_latency();
        handover::send(files.keeper.0.as_raw_fd(), 0, Some(listener.as_fd().as_raw_fd()))?;
        let points = spec.points.as_ref().zip(files.points.as_ref());
        let points = points
            .map(|(spec, files)| Tracker::new(spec, duplicate(files)?, &listener))
            .transpose()?;
        let point_rules = spec.points.as_ref().map(PointSpec::rules).unwrap_or_default();
        Ok(Interceptor {
            listener,
            clock,
            points,
            point_rules,
            reports_connections: spec.reports_connections,
            destinations: BTreeSet::new(),
        })
    }

    /// As [`ExecFollower::attend`].
    pub(super) fn attend(&mut self) -> Option<Duration> {
        self.clock.as_mut()?.attend()
    }

    /// As [`ExecFollower::notice`].
    pub(super) fn notice(&mut self, thread: Pid, status: i32) {
        if let Some(clock) = &mut self.clock {
            clock.notice(thread, status);
        }
    }

    /// Readable when a call is stopped.
    pub(super) fn calls(&self) -> BorrowedFd<'_> {
        self.listener.as_fd()
    }

    /// Readable when the controller has sent commands.
    pub(super) fn commands(&self) -> Option<BorrowedFd<'_>> {
        self.points.as_ref().map(Tracker::commands)
    }

    /// Performs the commands that have arrived.
    pub(super) fn run_commands(&mut self) -> io::Result<()> {
        self.points.as_mut().map_or(Ok(()), |points| points.run_commands(&self.listener))
    }

    /// Handles the events of a poll of [`Interceptor::calls`]. Returns whether more can follow.
    pub(super) fn handle_call(
        &mut self,
        events: PollFlags,
        sender: &EventSender,
    ) -> io::Result<bool> {
        let call = match self.listener.receive_after(events) {
            Ok(Some(call)) => call,
            Ok(None) => return Ok(true),
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => return Ok(false),
            Err(error) => return Err(error),
        };
        if let Some(clock) = &mut self.clock
            && clock.translate(&call)?
        {
            return Ok(true);
        }
        if self.reports_connections && DESTINATIONS.iter().any(|rule| rule.matches(&call)) {
            self.report_connection(&call, sender);
        }
        match (&mut self.clock, &mut self.points) {
            (Some(clock), _) if is_exec(&call) => {
                if let ExecResult { pid, result: Err(error) } = clock.follow(&call)?
                    && !matches!(error, PatchError::Gone(_))
                {
                    let words = format!("pid {pid} has no clock of its own: {error}");
                    sender.send(&SupervisorEvent::Note(words));
                }
            }
            (_, Some(points)) if self.point_rules.iter().any(|rule| rule.matches(&call)) => {
                points.handle(&self.listener, &call)?
            }
            _ => self.listener.resume(call.id)?,
        }
        Ok(true)
    }

    fn report_connection(&mut self, call: &Notification, sender: &EventSender) {
        let is_datagram = call.number() == libc::SYS_sendto;
        let at = if is_datagram { 4 } else { 1 };
        let destination =
            match thread::read_socket_address(call.thread(), call.args[at], call.args[at + 1]) {
                Ok(Some(address)) if is_datagram => Destination::Datagram(address),
                Ok(Some(address)) => Destination::Connection(address),
                Err(error) if thread::is_refusal(&error) && self.listener.is_stopped(call.id) => {
                    Destination::Unread
                }
                // The kernel rejects invalid arguments itself.
                Ok(None) | Err(_) => return,
            };
        if self.destinations.len() >= MAX_DESTINATIONS {
            self.destinations.clear();
        }
        if self.destinations.insert(destination) {
            sender.send(&SupervisorEvent::Connects(destination));
        }
    }
}
