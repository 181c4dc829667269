//! `danso internal reaper --socket N`: the parent of the user's commands, one at a time.
//!
//! It is a subreaper (`PR_SET_CHILD_SUBREAPER`), so all that a command starts remains its
//! descendant, including daemons. It kills them when the controller's end of the socket closes,
//! which the kernel does even after SIGKILL.

use std::fs::File;
use std::io::{self, Read, Write};
use std::os::fd::{AsFd, FromRawFd, OwnedFd, RawFd};
use std::os::unix::net::UnixStream;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::path::Path;
use std::process::{Command, ExitCode, ExitStatus, Stdio};
use std::time::{Duration, Instant};

use nix::errno::Errno;
use nix::fcntl::{FcntlArg, FdFlag, fcntl};
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sys::prctl::{set_child_subreaper, set_dumpable, set_pdeathsig};
use nix::sys::signal::{SigSet, Signal, killpg};
use nix::sys::signalfd::{SfdFlags, SignalFd};
use nix::unistd::{Pid, dup2_stderr, dup2_stdin, dup2_stdout, getpid};

use super::message::{self, Background, Failure, Reply, Request, SOCKET_FLAG};
use crate::helper::tools::{Args, print_error};
use crate::procfs;

/// The largest capacity of a pipe without privileges, so that one read empties it.
const CHUNK_BYTES: usize = 1 << 20;
/// The number of bytes that are kept of the end of standard error.
const MAX_STDERR_BYTES: usize = 1 << 20;
/// How long killed processes are waited for. One may be blocked in the kernel, or belong to root.
const KILL_TIMEOUT: Duration = Duration::from_secs(3);
/// The exit status of the reaper if it fails itself, as that of `env` and `timeout`.
const FAILED: u8 = 125;

/// The helper's `main`.
pub(crate) fn helper(args: Args) -> ExitCode {
    let served = Reaper::new(&args).and_then(|mut reaper| {
        let served = reaper.serve();
        reaper.job.end().and(served)
    });
    match served {
        Ok(status) => exit_as(status),
        Err(error) => {
            print_error(&format!("reaper: {error}"));
            ExitCode::from(FAILED)
        }
    }
}

struct Reaper {
    socket: UnixStream,
    is_connected: bool,
    /// Readable when a child has ended.
    exits: SignalFd,
    chunk: Vec<u8>,
    job: Job,
}

/// A command and its descendants.
#[derive(Default)]
struct Job {
    /// Its first process, which leads its process group.
    leader: Option<Pid>,
    status: Option<i32>,
    has_processes: bool,
    survives: bool,
    /// Its standard output and error, until they are closed.
    pipes: [Option<File>; 2],
    stdout: Vec<u8>,
    max_output: usize,
    is_cut: bool,
    stderr: Vec<u8>,
}

impl Reaper {
    fn new(args: &Args) -> io::Result<Reaper> {
        let descriptor = match &args[..] {
            [flag, number] if flag == SOCKET_FLAG => number.to_string_lossy().parse::<RawFd>().ok(),
            _ => None,
        };
        let descriptor = descriptor.ok_or_else(|| io::Error::other("expected --socket N"))?;
        // SAFETY: fcntl takes numbers only. If it succeeds, the descriptor is open; it is inherited,
        // so nothing else in this process owns it.
        let socket = unsafe {
            Errno::result(libc::fcntl(descriptor, libc::F_GETFD))?;
            UnixStream::from_raw_fd(descriptor)
        };
        fcntl(&socket, FcntlArg::F_SETFD(FdFlag::FD_CLOEXEC))?;
        set_child_subreaper(true)?;
        // After `pkill danso`, the controller still heals faults, and then disconnects.
        let blocked = [Signal::SIGCHLD, Signal::SIGHUP, Signal::SIGINT, Signal::SIGTERM];
        SigSet::from_iter(blocked).thread_block()?;
        let flags = SfdFlags::SFD_CLOEXEC | SfdFlags::SFD_NONBLOCK;
        let exits = SignalFd::with_flags(&Signal::SIGCHLD.into(), flags)?;
        let chunk = vec![0; CHUNK_BYTES];
        Ok(Reaper { socket, is_connected: true, exits, chunk, job: Job::default() })
    }

    /// Runs commands until one leaves processes behind. Returns the status to exit with.
    fn serve(&mut self) -> io::Result<ExitStatus> {
        loop {
            let request: Request = match message::receive(&self.socket) {
                Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => break,
                received => received?.0,
            };
            match Job::start(&request) {
                Ok(job) => self.job = job,
                Err(failure) => {
                    self.reply(Err(failure))?;
                    continue;
                }
            }
            if request.is_interactive {
                return self.follow_interactive();
            }
            self.follow(&request)?;
            if self.job.has_processes {
                self.wait(Duration::MAX, |job| job.survives || !job.has_processes)?;
                break;
            }
            self.job = Job::default();
        }
        Ok(ExitStatus::default())
    }

    /// Waits for the command, and replies.
    fn follow(&mut self, request: &Request) -> io::Result<()> {
        let began = Instant::now();
        self.wait(request.timeout, |job| job.status.is_some())?;
        let status = self.job.status.ok_or(Failure::TimedOut(request.timeout));
        let grace = request.output_grace.min(request.timeout.saturating_sub(began.elapsed()));
        self.wait(grace, |job| job.pipes.iter().all(Option::is_none))?;
        if status.is_err() {
            self.job.end()?;
        }
        self.reply(status)
    }

    fn follow_interactive(&mut self) -> io::Result<ExitStatus> {
        // The controller must notice when the program closes its pipes.
        let null = File::options().read(true).write(true).open("/dev/null")?;
        dup2_stdin(&null).and(dup2_stdout(&null)).and(dup2_stderr(&null))?;
        self.reply(Ok(self.job.leader.expect("nothing is reaped before the first wait").as_raw()))?;
        self.wait(Duration::MAX, |job| job.status.is_some())?;
        Ok(ExitStatus::from_raw(self.job.status.unwrap_or(libc::SIGKILL)))
    }

    fn reply(&mut self, status: Result<i32, Failure>) -> io::Result<()> {
        let Job { stdout, stderr, is_cut, has_processes, .. } = &self.job;
        let stderr = String::from_utf8_lossy(stderr).into_owned();
        let reply = Reply { status, is_cut: *is_cut, stderr, is_idle: !has_processes };
        self.socket.write_all(&message::encode(&reply, stdout)?)
    }

    /// Reads output and reaps children until `is_done`, the limit, or the end of the connection.
    /// Even with a limit of zero, it reads what is in the pipes.
    fn wait(&mut self, limit: Duration, is_done: fn(&Job) -> bool) -> io::Result<()> {
        let began = Instant::now();
        while self.is_connected && !is_done(&self.job) {
            let left = limit.saturating_sub(began.elapsed());
            let [out, err] = self.job.pipes.each_ref().map(|pipe| pipe.as_ref().map(File::as_fd));
            let all = [Some(self.socket.as_fd()), Some(self.exits.as_fd()), out, err];
            let mut polled: Vec<_> =
                all.iter().flatten().map(|fd| PollFd::new(*fd, PollFlags::POLLIN)).collect();
            match poll(&mut polled, PollTimeout::try_from(left).unwrap_or(PollTimeout::MAX)) {
                Err(Errno::EINTR) => continue,
                result => result?,
            };
            let mut events = polled.iter().map(|fd| fd.any().unwrap_or(true));
            let [closed, exited, readable @ ..] =
                all.map(|fd| fd.is_some() && events.next() == Some(true));
            // The controller sends nothing while a command runs.
            self.is_connected = !closed;
            for pipe in (0..2).filter(|pipe| readable[*pipe]) {
                self.job.read(pipe, &mut self.chunk)?;
            }
            if exited {
                self.exits.read_signal()?;
                self.job.reap();
            }
            if left.is_zero() {
                break;
            }
        }
        Ok(())
    }
}

impl Job {
    fn start(request: &Request) -> Result<Job, Failure> {
        let mut command = Command::new(&request.program);
        // In a group of its own, so that `kill 0` does not reach this process.
        command.args(&request.args).envs(request.env.iter().cloned()).process_group(0);
        let dir = request.dir.as_ref().map(Path::new);
        if let Some(dir) = dir {
            command.current_dir(dir);
        }
        if !request.is_interactive {
            command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        }
        let prepare =
            || Ok(SigSet::empty().thread_set_mask().and(set_pdeathsig(Signal::SIGKILL))?);
        // SAFETY: this process has one thread, and both calls are async-signal-safe.
        let child = unsafe { command.pre_exec(prepare) }.spawn();
        let child = child.map_err(|error| match dir.filter(|dir| !dir.is_dir()) {
            Some(dir) => Failure::NotStarted(format!("the folder {}: {error}", dir.display())),
            None => Failure::NotStarted(error.to_string()),
        })?;
        Ok(Job {
            leader: Some(Pid::from_raw(child.id().cast_signed())),
            has_processes: true,
            survives: request.background == Background::Survives,
            pipes: [child.stdout.map(OwnedFd::from), child.stderr.map(OwnedFd::from)]
                .map(|pipe| pipe.map(File::from)),
            max_output: request.max_output,
            ..Job::default()
        })
    }

    fn read(&mut self, pipe: usize, chunk: &mut [u8]) -> io::Result<()> {
        let length = self.pipes[pipe].as_mut().map_or(Ok(0), |file| file.read(chunk))?;
        if length == 0 {
            self.pipes[pipe] = None;
        } else if pipe == 0 {
            let room = self.max_output - self.stdout.len();
            self.is_cut |= length > room;
            self.stdout.extend_from_slice(&chunk[..length.min(room)]);
        } else {
            self.stderr.extend_from_slice(&chunk[..length]);
            if self.stderr.len() > MAX_STDERR_BYTES {
                self.stderr.drain(..self.stderr.len() - MAX_STDERR_BYTES / 2);
            }
        }
        Ok(())
    }

    /// Reaps the children that have ended.
    fn reap(&mut self) {
        loop {
            let mut status = 0;
            // SAFETY: `status` is valid during the call. nix does not return the raw status.
            let pid = unsafe { libc::waitpid(-1, &raw mut status, libc::WNOHANG) };
            if pid <= 0 {
                self.has_processes = pid == 0;
                return;
            }
            if self.leader.take_if(|leader| leader.as_raw() == pid).is_some() {
                self.status = Some(status);
            }
        }
    }

    /// Kills its processes, except those that are meant to survive.
    fn end(&mut self) -> io::Result<()> {
        if let Some(unfinished) = self.leader {
            let _not_permitted = killpg(unfinished, Signal::SIGKILL);
        }
        if self.survives {
            // Without a reader, their next output would end them with SIGPIPE. `cat` ends with them.
            for pipe in self.pipes.iter_mut().filter_map(Option::take) {
                SigSet::empty().thread_set_mask()?;
                Command::new("cat").stdin(pipe).stdout(Stdio::null()).current_dir("/").spawn()?;
            }
            return Ok(());
        }
        let began = Instant::now();
        while self.has_processes && began.elapsed() < KILL_TIMEOUT {
            for pid in procfs::below(getpid()) {
                let _not_permitted = procfs::signal(pid, Signal::SIGKILL);
            }
            std::thread::sleep(Duration::from_millis(1));
            self.reap();
        }
        Ok(())
    }
}

/// Ends this process as another one has ended, but without a core dump.
fn exit_as(status: ExitStatus) -> ExitCode {
    if let Some(signal) = status.signal()
        && set_dumpable(false).and(SigSet::empty().thread_set_mask()).is_ok()
    {
        // SAFETY: these calls take numbers only, and install no handler.
        unsafe {
            libc::signal(signal, libc::SIG_DFL);
            libc::raise(signal);
        }
    }
    ExitCode::from(status.code().and_then(|code| u8::try_from(code).ok()).unwrap_or(FAILED))
}
