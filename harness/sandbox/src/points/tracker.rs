//! [`Tracker`]: answers the stopped calls of a node in its supervisor. It counts points, and leaves
//! the answer to the controller if the point is armed.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::time::{Duration, Instant};

use danso_vocab::point::{CallKind, Point};
use nix::errno::Errno;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sys::socket::MsgFlags;
use nix::unistd::Pid;

use super::caller::Caller;
use super::catalog::Catalog;
use super::first_start::FirstStartWatch;
use super::message::{Channel, Command, Counters, PRECEDING, PointSpec, Report};
use super::naming::{Meaning, Namer, can_fail};
use super::{calls, command_line, eviction, refused};
use crate::seccomp::ring::Submitted;
use crate::seccomp::thread::is_refusal;
use crate::seccomp::{Listener, Notification};

/// No probe may follow a restart. It is over when the node answers a client, or after this time.
const MAX_RESTART: Duration = Duration::from_secs(10);
/// The number of different warnings of one start.
const MAX_WARNINGS: usize = 5;
const RING_WARNING: &str =
    "uses io_uring: the writes and syncs that it submits there are not points";

/// A point that the controller has armed; see [`Arm`](super::Arm).
#[derive(Debug)]
struct ArmedPoint {
    number: u64,
    point: Point,
    preceded_by: Option<Point>,
    first_start: Option<String>,
}

/// What happens before a call continues. It may be held at each step.
#[derive(Debug)]
enum Step {
    Refused(&'static str),
    Evict(u64, std::ops::Range<u64>),
    SyncWrappers,
    /// A point, and the arms of the first start that name the calling process.
    Point(Point, Vec<u64>),
    Sync {
        can_fail: bool,
    },
}

/// See the [module](self).
#[derive(Debug)]
pub(crate) struct Tracker {
    channel: Channel,
    unsent: VecDeque<Report>,
    namer: Namer,
    catalog: Catalog,
    arms: Vec<ArmedPoint>,
    /// The remaining steps of each held call.
    held: BTreeMap<u64, VecDeque<Step>>,
    /// `None` in a restart.
    first_start: Option<FirstStartWatch>,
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
            unsent: VecDeque::new(),
            namer: Namer::new(spec.data.clone(), spec.volumes.clone(), spec.peers.clone()),
            catalog: Catalog::new(Counters(counters.into()), known)?,
            arms: Vec::new(),
            held: BTreeMap::new(),
            first_start: (spec.is_first && !spec.syncs_only).then(FirstStartWatch::default),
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
            Command::Arm { arm, point, preceded_by, first_start } => self.arms.push(ArmedPoint {
                number: *arm,
                point: parse(point)?,
                preceded_by: preceded_by.as_deref().map(parse).transpose()?,
                first_start: first_start.clone(),
            }),
            Command::Disarm { arm } => self.arms.retain(|armed| armed.number != *arm),
            Command::Resume { call } => {
                let steps = self.held.remove(call).unwrap_or_default();
                self.proceed(listener, *call, steps)?;
            }
            Command::Return { call, errno } => {
                self.held.remove(call);
                listener.fail(*call, *errno)?;
            }
            Command::Ready => {
                self.is_starting = false;
                let reports = self.first_start.as_mut().map(FirstStartWatch::ready);
                for report in reports.unwrap_or_default() {
                    self.report(listener, Report::FirstStart(report))?;
                }
            }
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
        let uses_port = matches!(meaning, Some(Ok(Meaning::Reply | Meaning::Bind)));
        let watch = self.first_start.as_mut();
        if let Some(report) = watch.and_then(|watch| watch.call(caller.thread, uses_port)) {
            self.report(listener, Report::FirstStart(report))?;
        }
        let mut steps = VecDeque::new();
        let is_on_disk = || {
            caller.file(calls::Operand::Fd(0)).is_ok_and(|file| self.namer.inside(&file).is_some())
        };
        if let Some(name) = refused::name(call.number(), call.args)
            && is_on_disk()
        {
            steps.push_back(Step::Refused(name));
        } else if call.number() == eviction::RULE.number && is_on_disk() {
            steps.extend(
                eviction::target(caller.thread, call.args)
                    .map(|(inode, range)| Step::Evict(inode, range)),
            );
        }
        let warning = match meaning {
            Some(Ok(Meaning::Point(point))) => {
                self.add_steps(caller.thread, point, &mut steps);
                None
            }
            Some(Ok(Meaning::Points(points))) => {
                points.into_iter().for_each(|it| self.add_steps(caller.thread, it, &mut steps));
                None
            }
            Some(Ok(Meaning::Sync(point))) => {
                let sync = Step::Sync { can_fail: can_fail(&point) };
                self.add_steps(caller.thread, point, &mut steps);
                steps.push_back(sync);
                None
            }
            Some(Ok(Meaning::Reply)) => {
                self.is_starting &= self.restart_deadline.is_none();
                None
            }
            Some(Ok(Meaning::Mapping(file))) => Some(format!(
                "maps `{file}` for writing: its syncs are points, but writes through mmap are not"
            )),
            Some(Ok(Meaning::Ring)) => {
                let is_new = !self.warnings.contains(RING_WARNING);
                (is_new && Submitted::by(call).has_io).then(|| RING_WARNING.to_owned())
            }
            Some(Err(error)) if is_refusal(&error) && listener.is_stopped(call.id) => Some(
                "has calls that danso may not inspect, so they are not points; give danso \
                 CAP_SYS_PTRACE (in a container: --cap-add SYS_PTRACE)"
                    .into(),
            ),
            // The kernel rejects invalid arguments itself.
            Some(Ok(Meaning::Nothing | Meaning::Bind) | Err(_)) | None => None,
        };
        if let Some(warning) = warning
            && self.warnings.len() < MAX_WARNINGS
            && self.warnings.insert(warning.clone())
        {
            self.report(listener, Report::Warning(warning))?;
        }
        self.proceed(listener, call.id, steps)
    }

    /// Adds the steps for a point that this thread has reached.
    fn add_steps(&mut self, thread: Pid, point: Point, steps: &mut VecDeque<Step>) {
        let mut arms = Vec::new();
        let watch = self.first_start.as_mut().filter(|_| point.call() != CallKind::Send);
        if let Some((line, is_first)) = watch.and_then(|watch| watch.point(thread, &point)) {
            let relevant = self.arms.iter().filter(|armed| is_first || armed.point.matches(&point));
            let naming = relevant.filter(|armed| {
                armed.first_start.as_ref().is_some_and(|name| command_line::matches(name, line))
            });
            arms.extend(naming.map(|armed| armed.number));
            steps.extend((is_first && !arms.is_empty()).then_some(Step::SyncWrappers));
        }
        steps.push_back(Step::Point(point, arms));
    }

    /// Takes the steps of a call until it is held, or lets it continue.
    fn proceed(
        &mut self,
        listener: &Listener,
        call: u64,
        mut steps: VecDeque<Step>,
    ) -> io::Result<()> {
        while let Some(step) = steps.pop_front() {
            let held = match step {
                Step::Refused(name) => Some(Report::Refused { call, name: name.to_owned() }),
                Step::Evict(inode, range) => Some(Report::Evict { call, inode, range }),
                Step::SyncWrappers => Some(Report::SyncWrappers { call }),
                Step::Point(point, naming) => self.reached(listener, call, point, &naming)?,
                Step::Sync { can_fail } => Some(Report::Sync { call, can_fail }),
            };
            if let Some(report) = held {
                self.held.insert(call, steps);
                return self.report(listener, report);
            }
        }
        listener.resume(call)
    }

    /// Counts a point. Returns the report of its call if that is to be held.
    fn reached(
        &mut self,
        listener: &Listener,
        call: u64,
        point: Point,
        naming: &[u64],
    ) -> io::Result<Option<Report>> {
        let now = Instant::now();
        let during_start = self.is_starting && self.restart_deadline.is_none_or(|end| now < end);
        for report in self.catalog.count(&point, during_start, now)? {
            self.report(listener, report)?;
        }
        let last = self.preceding.back();
        let follows = |before: &Point| last.is_some_and(|last| before.matches(last));
        let arms = self.arms.iter().filter(|armed| {
            armed.point.matches(&point)
                && armed.preceded_by.as_ref().is_none_or(follows)
                && (armed.first_start.is_none() || naming.contains(&armed.number))
        });
        let arms: Vec<u64> = arms.map(|armed| armed.number).collect();
        let held = (!arms.is_empty()).then(|| {
            let preceding = self.preceding.iter().map(Point::to_string).collect();
            Report::Held { call, arms, point: point.to_string(), preceding, during_start }
        });
        if point.call() != CallKind::Send && self.preceding.back() != Some(&point) {
            if self.preceding.len() == PRECEDING {
                self.preceding.pop_front();
            }
            self.preceding.push_back(point);
        }
        Ok(held)
    }

    /// Sends a report. While the socket is full, commands are still read, since the controller may
    /// wait for that before it reads again. The reports that they cause keep their order.
    fn report(&mut self, listener: &Listener, report: Report) -> io::Result<()> {
        self.unsent.push_back(report);
        while let Some(report) = self.unsent.front() {
            match self.channel.send(report, MsgFlags::MSG_DONTWAIT) {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                Err(error) => return Err(error),
                Ok(()) => {
                    self.unsent.pop_front();
                    continue;
                }
            }
            let events = PollFlags::POLLIN | PollFlags::POLLOUT;
            match poll(&mut [PollFd::new(self.channel.as_fd(), events)], PollTimeout::NONE) {
                Ok(_) | Err(Errno::EINTR) => self.run_commands(listener)?,
                Err(errno) => return Err(errno.into()),
            }
        }
        Ok(())
    }
}

fn parse(point: &str) -> io::Result<Point> {
    point.parse().map_err(io::Error::other)
}
