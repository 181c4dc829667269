//! `danso internal follower PAGE SOCKET THREAD`: gives the controller the clocks of a page, and then
//! translates its waits and those of its descendants.
//!
//! It is a child of the controller, and needs `CAP_SYS_PTRACE` in their user namespace. It ends with the last
//! process that has the filter, since the helpers that clean up after a killed controller need it too.

use std::io::{self, Read, Write};
use std::os::fd::{AsFd, AsRawFd, FromRawFd};
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode, Stdio};
use std::sync::OnceLock;

use nix::fcntl::{FcntlArg, FdFlag, fcntl};
use nix::sys::ptrace::{self, Options};
use nix::sys::signal::SigSet;
use nix::sys::socket::{Shutdown, shutdown};
use nix::unistd::{Pid, gettid, setsid};

use crate::caps;
use crate::clock::exec::{self, ExecFollower};
use crate::clock::follow::follow;
use crate::clock::page::Page;
use crate::clock::patch::{Method, detach, patch};
use crate::clock::tracee::stop;
use crate::clock::wait_kinds::Waits;
use crate::clock::waits::Translator;
use crate::helper::tools::{Args, WORD, print_error};
use crate::seccomp::{Filter, Listener, handover, unfiltered};

/// The answer of a follower that has patched the controller. Any other one is an error.
const PATCHED: &str = "patched";

static ENTERED: OnceLock<Entered> = OnceLock::new();

/// The page of this process, and its follower.
pub(super) struct Entered {
    pub(super) page: Page,
    pub(super) follower: Pid,
}

pub(super) fn entered() -> Option<&'static Entered> {
    ENTERED.get()
}

/// Gives this process clocks that can skip time, until it ends. `exe` is the danso binary, and `page` a file
/// to create. No other thread may be running, and only those that this one starts later may wait with a timeout.
///
/// # Errors
/// If the machine refuses a step.
pub fn enter(exe: &Path, page: &Path) -> io::Result<()> {
    let mut page = Page::create(page)?;
    page.set_waits(Waits::Skipping);
    unfiltered::prepare()?;
    let (mut ours, theirs) = UnixStream::pair()?;
    let mut command = Command::new(exe);
    command.args([WORD, "follower"]).arg(page.path());
    command.args([theirs.as_raw_fd().to_string(), gettid().to_string()]);
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).current_dir("/");
    let prepare = move || {
        fcntl(&theirs, FcntlArg::F_SETFD(FdFlag::empty()))?;
        setsid()?;
        caps::keep_across_exec()
    };
    // SAFETY: these calls are async-signal-safe.
    let follower = Pid::from_raw(unsafe { command.pre_exec(prepare) }.spawn()?.id().cast_signed());
    drop(command);
    ours.write_all(&[0])?;
    let mut answer = String::new();
    ours.read_to_string(&mut answer)?;
    if answer != PATCHED {
        return Err(io::Error::other(format!("danso cannot change its own clocks: {answer}")));
    }
    let rules = [&exec::RULES[..], &Translator::new(Page::open(page.path())?).rules()].concat();
    let listener = Filter::new(&rules).install()?;
    handover::send(ours.as_raw_fd(), 0, Some(listener.as_raw_fd()))?;
    ENTERED
        .set(Entered { page, follower })
        .map_err(|_| io::Error::other("a process can skip time in only one run"))
}

/// Runs the helper.
pub(crate) fn helper(args: Args) -> ExitCode {
    let number = |word: &std::ffi::OsString| word.to_str()?.parse::<i32>().ok();
    let parsed = match &args[..] {
        [page, socket, thread] => {
            number(socket).zip(number(thread)).map(|it| (PathBuf::from(page), it))
        }
        _ => None,
    };
    let Some((page, (socket, thread))) = parsed else {
        print_error("follower: expected PAGE SOCKET THREAD");
        return ExitCode::from(254);
    };
    // SAFETY: the controller has left it open under this number, and nothing else here uses it.
    let socket = unsafe { UnixStream::from_raw_fd(socket) };
    serve(page, socket, Pid::from_raw(thread)).unwrap_or_else(|error| {
        print_error(&format!("follower: {error}"));
        ExitCode::FAILURE
    })
}

fn serve(page: PathBuf, mut socket: UnixStream, controller: Pid) -> io::Result<ExitCode> {
    SigSet::all().thread_block()?;
    // Waits until the controller has returned from starting this process.
    socket.read_exact(&mut [0])?;
    let answer =
        give_clocks(controller, &page).map_or_else(|it| it.to_string(), |()| PATCHED.to_owned());
    socket.write_all(answer.as_bytes())?;
    shutdown(socket.as_raw_fd(), Shutdown::Write)?;
    let (errno, listener) = handover::receive(socket.as_fd())?;
    let listener = Listener::new(listener.ok_or(io::Error::from_raw_os_error(errno))?);
    let translator = Translator::new(Page::open(&page)?);
    let follower = ExecFollower::new(listener, page, Method::Relocate, false, translator);
    follower.lower_latency();
    follow(follower, None, true)
}

fn give_clocks(thread: Pid, page: &Path) -> io::Result<()> {
    ptrace::seize(thread, Options::empty())?;
    ptrace::interrupt(thread)?;
    stop(thread).map_err(io::Error::other)?;
    let patched = patch(thread, page, Method::Relocate);
    detach(thread, &patched).and(patched).map(drop).map_err(io::Error::other)
}
