//! `danso internal exec LINK PROGRAM…`: runs a program inside a node that has an image, with the
//! node's files, network, user and environment.

use std::fs::{self, File};
use std::io::{self, Write};
use std::os::fd::AsRawFd;
use std::os::unix::fs::{MetadataExt, symlink};
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::path::Path;
use std::process::{Command, ExitCode};

use nix::sched::{CloneFlags, setns};
use nix::sys::memfd::{MFdFlags, memfd_create};
use nix::sys::prctl::{set_dumpable, set_pdeathsig};
use nix::sys::signal::Signal;
use nix::unistd::Pid;

use super::launch_spec::LaunchSpec;
use crate::caps;
use crate::container::EXEC_LINK;
use crate::container::user::User;
use crate::helper::tools::{Args, print_error};
use crate::procfs;

/// The exit status if the program could not be started, as that of `env` and `docker exec`.
const NOT_STARTED: u8 = 125;
/// A shell reports a signal as this plus its number.
const SIGNALED: i32 = 128;
/// `$PATH` of an image that sets none.
const PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/// The init process of a node, its start time, and what it has started.
type Entry = (i32, Option<u64>, LaunchSpec);

/// Lets the helper find a node while the returned file is open. The file is in memory, because the
/// environment may have secrets.
pub(super) fn announce(init: Pid, spec: LaunchSpec, folder: &Path) -> io::Result<File> {
    let entry: Entry = (init.as_raw(), procfs::start_time(init), spec);
    let mut file = File::from(memfd_create(c"danso-exec", MFdFlags::MFD_CLOEXEC)?);
    file.write_all(&serde_json::to_vec(&entry)?)?;
    let (link, fresh) = (folder.join(EXEC_LINK), folder.join(".exec"));
    symlink(format!("/proc/{}/fd/{}", std::process::id(), file.as_raw_fd()), &fresh)?;
    fs::rename(fresh, link)?;
    Ok(file)
}

/// A command with the environment that the programs of this node have, and no variable of danso's.
pub(super) fn command(program: &Path, spec: &LaunchSpec, user: &User) -> Command {
    let mut command = Command::new(program);
    command.env_clear().envs([("PATH", PATH), ("HOME", &user.home), ("HOSTNAME", &spec.name)]);
    command.envs(spec.env.iter().map(|(name, value)| (name, value)));
    command
}

/// The helper's `main`.
pub(crate) fn helper(args: Args) -> ExitCode {
    match run(&args) {
        Ok(status) => ExitCode::from(u8::try_from(status).unwrap_or(NOT_STARTED)),
        Err(error) => {
            print_error(&format!("exec: {error}"));
            ExitCode::from(NOT_STARTED)
        }
    }
}

fn run(args: &Args) -> io::Result<i32> {
    let [link, program, arguments @ ..] = &args[..] else {
        return Err(io::Error::other("write a program after {exec}"));
    };
    let down = || io::Error::other("the node does not run, or has no image");
    let entry = fs::read(link).map_err(|_| down())?;
    let (init, start_time, spec): Entry = serde_json::from_slice(&entry).map_err(|_| down())?;
    let init = Pid::from_raw(init);
    let inside = procfs::below(init).first().copied();
    let inside = inside.filter(|_| procfs::start_time(init) == start_time).ok_or_else(down)?;
    enter(init, inside)?;
    set_dumpable(false)?;
    caps::restrict()?;
    let user = User::find(spec.root.as_ref().ok_or_else(down)?.container.user.as_deref())?;
    user.assume()?;
    let mut command = command(Path::new(program), &spec, &user);
    command.args(arguments).current_dir(&spec.dir);
    // SAFETY: between fork and exec only prctl is called, which is async-signal-safe.
    unsafe { command.pre_exec(|| Ok(set_pdeathsig(Signal::SIGKILL)?)) };
    let named = |error| io::Error::other(format!("{}: {error}", program.display()));
    let status = command.status().map_err(named)?;
    Ok(status.code().unwrap_or_else(|| SIGNALED + status.signal().unwrap_or_default()))
}

/// Enters the namespaces of the process `inside`, which descends from `init`.
fn enter(init: Pid, inside: Pid) -> io::Result<()> {
    let outside = fs::metadata(format!("/proc/{init}/root"))?.dev();
    let open = |kind| File::open(format!("/proc/{inside}/ns/{kind}"));
    // The mount namespace comes last: it replaces /proc.
    for namespace in ["ipc", "uts", "net", "pid", "mnt"].map(open) {
        setns(namespace?, CloneFlags::empty())?;
    }
    // A node that is starting has the root directory of the machine at first, and /proc at last.
    if fs::metadata("/")?.dev() == outside || !Path::new("/proc/1").exists() {
        return Err(io::Error::other("the node is starting"));
    }
    Ok(())
}
