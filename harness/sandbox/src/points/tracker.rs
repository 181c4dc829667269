//! [`Tracker`]: answers the stopped calls of a node in its supervisor. It counts points, and leaves
//! the answer to the controller if the point is armed.

use std::collections::{BTreeSet, VecDeque};
use std::io;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::time::{Duration, Instant};

use danso_vocab::point::{CallKind, Point};
use nix::errno::Errno;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sys::socket::MsgFlags;

use super::caller::Caller;
use super::calls;
use super::catalog::Catalog;
use super::message::{Channel, Command, Counters, PRECEDING, PointSpec, Report};
use super::naming::{Meaning, Namer};
use crate::seccomp::{Listener, Notification};

/// No probe may follow a restart. It is over when the node answers a client, or after this time.
const MAX_RESTART: Duration = Duration::from_secs(10);
/// The number of different warnings of one start.
const MAX_WARNINGS: usize = 5;

/// See the [module](self).
#[derive(Debug)]
pub(crate) struct Tracker {
    channel: Channel,
    namer: Namer,
    catalog: Catalog,
    /// The number of each arm, its point, and the point that must precede it.
    arms: Vec<(u64, Point, Option<Point>)>,
    /// The last points on files, oldest first.
    preceding: VecDeque<Point>,
    is_starting: bool,
    /// The latest end of a restart; `None` in the first start.
    restart_deadline: Option<Instant>,
    warnings: BTreeSet<String>,
}

impl Tracker {
    /// `descriptors` are those of [`PointSpec::descriptors`].
    pub(crate) fn new(
        spec: &PointSpec,
        descriptors: [OwnedFd; 2],
        listener: &Listener,
    ) -> io::Result<Tracker> {
        let [socket, counters] = descriptors;
        let known = spec.known.iter().map(|point| parse(point)).collect::<io::Result<_>>()?;
        let mut tracker = Tracker {
            channel: Channel(socket),
            namer: Namer::new(spec.data.clone(), spec.volumes.clone(), spec.peers.clone()),
            catalog: Catalog::new(Counters(counters.into()), known)?,
            arms: Vec::new(),
            preceding: VecDeque::new(),
            is_starting: true,
            restart_deadline: (!spec.is_first).then(|| Instant::now() + MAX_RESTART),
            warnings: BTreeSet::new(),
        };
        spec.arms.iter().try_for_each(|command| tracker.run(listener, command))?;
        Ok(tracker)
    }

    /// Readable when the controller has sent commands.
    pub(crate) fn commands(&self) -> BorrowedFd<'_> {
        self.channel.as_fd()
    }

    /// Performs the commands that have arrived.
    ///
    /// # Errors
    /// `UnexpectedEof` if the controller is gone.
    pub(crate) fn run_commands(&mut self, listener: &Listener) -> io::Result<()> {
        while let Some(command) = self.channel.receive()? {
            self.run(listener, &command)?;
        }
        Ok(())
    }

    fn run(&mut self, listener: &Listener, command: &Command) -> io::Result<()> {
        match command {
            Command::Arm { arm, point, preceded_by } => {
                let preceded_by = preceded_by.as_deref().map(parse).transpose()?;
                self.arms.push((*arm, parse(point)?, preceded_by));
            }
            Command::Disarm { arm } => self.arms.retain(|armed| armed.0 != *arm),
            Command::Resume { call } => listener.resume(*call)?,
            Command::Fail { call, errno } => listener.fail(*call, *errno)?,
            Command::Ready => self.is_starting = false,
        }
        Ok(())
    }

    /// Answers a stopped call, or holds it.
    ///
    /// # Errors
    /// If the controller is gone, or the listener has failed. The call is not answered then.
    pub(crate) fn handle(&mut self, listener: &Listener, call: &Notification) -> io::Result<()> {
        let caller = Caller { thread: call.thread(), args: call.args };
        let meaning = calls::shape(call.number()).map(|shape| self.namer.meaning(&caller, shape));
        let warning = match meaning {
            Some(Ok(Meaning::Point(point))) => return self.reached(listener, call.id, point),
            Some(Ok(Meaning::Reply)) => {
                self.is_starting &= self.restart_deadline.is_none();
                None
            }
            Some(Ok(Meaning::Mapping(file))) => {
                Some(format!("maps `{file}` for writing: writes through mmap are not points"))
            }
            Some(Ok(Meaning::Ring)) => Some(
                "uses io_uring: the writes and syncs that it submits there are not points".into(),
            ),
            Some(Err(error)) if is_refusal(&error) && listener.is_stopped(call.id) => Some(
                "has calls that danso may not inspect, so they are not points; give danso \
                 CAP_SYS_PTRACE (in a container: --cap-add SYS_PTRACE)"
                    .into(),
            ),
            // The kernel rejects invalid arguments itself.
            Some(Ok(Meaning::Nothing) | Err(_)) | None => None,
        };
        if let Some(warning) = warning
            && self.warnings.len() < MAX_WARNINGS
            && self.warnings.insert(warning.clone())
        {
            self.report(listener, &Report::Warning(warning))?;
        }
        listener.resume(call.id)
    }

    fn reached(&mut self, listener: &Listener, call: u64, point: Point) -> io::Result<()> {
        let now = Instant::now();
        let during_start = self.is_starting && self.restart_deadline.is_none_or(|end| now < end);
        for report in self.catalog.count(&point, during_start, now)? {
            self.report(listener, &report)?;
        }
        let last = self.preceding.back();
        let follows = |before: &Point| last.is_some_and(|last| before.matches(last));
        let arms = self.arms.iter().filter(|(_, armed, preceded_by)| {
            armed.matches(&point) && preceded_by.as_ref().is_none_or(follows)
        });
        let arms: Vec<u64> = arms.map(|armed| armed.0).collect();
        if arms.is_empty() {
            listener.resume(call)?;
        } else {
            let preceding = self.preceding.iter().map(Point::to_string).collect();
            let point = point.to_string();
            self.report(listener, &Report::Held { call, arms, point, preceding, during_start })?;
        }
        if point.call() != CallKind::Send && self.preceding.back() != Some(&point) {
            if self.preceding.len() == PRECEDING {
                self.preceding.pop_front();
            }
            self.preceding.push_back(point);
        }
        Ok(())
    }

    /// Sends a report. While the socket is full, commands are still read, since the controller may
    /// wait for that before it reads again.
    fn report(&mut self, listener: &Listener, report: &Report) -> io::Result<()> {
        loop {
            match self.channel.send(report, MsgFlags::MSG_DONTWAIT) {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                sent => return sent,
            }
            let events = PollFlags::POLLIN | PollFlags::POLLOUT;
            match poll(&mut [PollFd::new(self.channel.as_fd(), events)], PollTimeout::NONE) {
                Ok(_) | Err(Errno::EINTR) => self.run_commands(listener)?,
                Err(errno) => return Err(errno.into()),
            }
        }
    }
}

fn parse(point: &str) -> io::Result<Point> {
    point.parse().map_err(io::Error::other)
}

fn is_refusal(error: &io::Error) -> bool {
    matches!(error.raw_os_error(), Some(libc::EPERM | libc::EACCES | libc::ENOSYS))
}
