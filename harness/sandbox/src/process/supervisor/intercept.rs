//! [`Interceptor`]: passes the stopped calls of a node to its clock and to its points, which share
//! one seccomp listener.

use std::io;
use std::os::fd::{AsFd, AsRawFd, BorrowedFd, OwnedFd};
use std::os::unix::net::UnixStream;

use nix::poll::PollFlags;

use crate::clock::PatchError;
use crate::clock::exec::{ExecFollower, ExecResult, is_exec};
use crate::points::{PointSpec, Tracker};
use crate::process::event::{EventSender, SupervisorEvent};
use crate::seccomp::{Listener, handover};

/// The descriptors that a supervisor needs for points.
pub(super) struct PointFiles {
    /// Those of [`PointSpec::descriptors`].
    descriptors: [OwnedFd; 2],
    /// A copy of the listener stays queued in these sockets until the supervisor exits. Otherwise
    /// the end of the init process would close the listener before the kernel kills the node,
    /// which would see its held calls fail and could act on that.
    keeper: (UnixStream, UnixStream),
}

impl PointFiles {
    pub(super) fn new(descriptors: [OwnedFd; 2]) -> io::Result<PointFiles> {
        // The copies are closed on exec.
        let descriptors = [descriptors[0].try_clone()?, descriptors[1].try_clone()?];
        Ok(PointFiles { descriptors, keeper: UnixStream::pair()? })
    }
}

/// See the [module](self).
pub(super) struct Interceptor {
    listener: Listener,
    clock: Option<ExecFollower>,
    points: Option<Tracker>,
}

impl Interceptor {
    pub(super) fn new(
        listener: Listener,
        clock: Option<ExecFollower>,
        points: Option<(&PointSpec, &PointFiles)>,
    ) -> io::Result<Interceptor> {
        let mut interceptor = Interceptor { listener, clock, points: None };
        if let Some((spec, PointFiles { descriptors, keeper })) = points {
            let listener = &interceptor.listener;
            listener.lower_latency();
            handover::send(keeper.0.as_raw_fd(), 0, Some(listener.as_fd().as_raw_fd()))?;
            let descriptors = [descriptors[0].try_clone()?, descriptors[1].try_clone()?];
            interceptor.points = Some(Tracker::new(spec, descriptors, listener)?);
        }
        Ok(interceptor)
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
        match (&self.clock, &mut self.points) {
            (Some(clock), _) if is_exec(&call) => {
                if let ExecResult { pid, result: Err(error) } = clock.follow(&call)?
                    && !matches!(error, PatchError::Gone(_))
                {
                    let words = format!("pid {pid} has no clock of its own: {error}");
                    sender.send(&SupervisorEvent::Note(words));
                }
            }
            (_, Some(points)) => points.handle(&self.listener, &call)?,
            (_, None) => self.listener.resume(call.id)?,
        }
        Ok(true)
    }
}
