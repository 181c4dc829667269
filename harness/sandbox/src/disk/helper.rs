//! The disk helper, `danso internal disk [FILE]`: a process that keeps running when its node
//! restarts, and holds the mount namespace that the node enters. It reads requests from its
//! standard input, answers on its standard output, and exits when the input ends. Once it serves,
//! it writes its process ID to FILE, for [`enter`](super::enter).

use std::fs::{File, OpenOptions};
use std::io::{self, BufReader, ErrorKind};
use std::os::fd::{AsFd, AsRawFd, OwnedFd};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;

use danso_vocab::Rng;
use fuser::{Config, INodeNo, Notifier, Session, SessionACL};
use nix::fcntl::{OFlag, open};
use nix::mount::{MsFlags, mount};
use nix::sys::resource::{Resource, getrlimit, setrlimit};
use nix::sys::signal::Signal;
use nix::sys::stat::Mode;
use nix::unistd::{getegid, geteuid, getppid};

use super::context::Context;
use super::crash::{Aftermath, CrashModel};
use super::delay_queue::DelayQueue;
use super::image::Image;
use super::message::{PARENT_PROCESS, Reply, Request, Response, Stats, receive, send};
use super::mount::Mounted;
use super::store::Store;
use crate::helper::tools::{Args, print_error};

/// Threads that answer requests of the kernel.
const THREADS: usize = 4;

/// The helper's `main`.
pub(crate) fn helper(args: Args) -> ExitCode {
    match work(args.first().map(Path::new)) {
        Ok(()) => ExitCode::SUCCESS,
        Err(reason) => {
            print_error(&format!("disk: {reason}"));
            ExitCode::FAILURE
        }
    }
}

fn work(announce: Option<&Path>) -> Result<(), String> {
    let input = io::stdin().as_fd().try_clone_to_owned().context("duplicate stdin")?;
    let mut reader = BufReader::new(File::from(input));
    let output = io::stdout().as_fd().try_clone_to_owned().context("duplicate stdout")?;
    let output = File::from(output);
    let Some(first) = receive(&mut reader).context("read the first request")? else {
        return Ok(());
    };
    let served = match first {
        Request::Serve { data, trash, controller } => {
            serve(Path::new(&data), Path::new(&trash), controller).map(Backend::Store)
        }
        Request::Image { data, image, bytes, controller } => begin(false, controller)
            .and_then(|()| Image::mount(Path::new(&data), Path::new(&image), bytes))
            .map(Backend::Image),
        _ => return Err("the first request must be to serve a directory".to_owned()),
    };
    let server = match served {
        Ok(server) => server,
        Err(reason) => {
            let sent = send(&output, &Reply::Err(reason.clone()));
            return sent.context("answer").and(Err(reason));
        }
    };
    if let Some(file) = announce {
        std::fs::write(file, std::process::id().to_string()).context("announce the disk")?;
    }
    send(&output, &Reply::Ok(Response::Done)).context("answer")?;
    while let Some(request) = receive(&mut reader).context("read a request")? {
        send(&output, &server.handle(request)).context("answer")?;
    }
    // The controller has finished or died. The kernel removes the mount when this process exits.
    Ok(())
}

/// The mounted file system.
enum Backend {
    Store(Server),
    Image(Image),
}

impl Backend {
    fn handle(&self, request: Request) -> Reply {
        let image = match self {
            Backend::Store(server) => return server.handle(request),
            Backend::Image(image) => image,
        };
        match request {
            Request::Crash(crash, _) if !crash.is_plain() => {
                Err("a disk on a loop device does not support `keep`, `subset` and `model`"
                    .to_owned())
            }
            Request::Crash(..) => {
                let loss = image.crash().context("crash")?;
                Ok(Response::Aftermath(Aftermath { loss, ..Aftermath::default() }))
            }
            Request::Unsupported => Ok(Response::Unsupported(Vec::new())),
            Request::Settle | Request::Sync => {
                image.settle().map(|()| Response::Done).context("settle")
            }
            Request::MoveOut => {
                image.move_out().map(|()| Response::Done).context("move the files out")
            }
            // This kind of disk never delays operations, and all changes pass its cache.
            Request::Hurry(_) | Request::Refresh => Ok(Response::Done),
            Request::Serve { .. } | Request::Image { .. } => {
                Err("a directory is served already".to_owned())
            }
            Request::Add(_)
            | Request::RuleStats(_)
            | Request::Lift(_)
            | Request::Syncfs { .. }
            | Request::Stats
            | Request::RecordUnsupported(_)
            | Request::SetCache(_)
            | Request::Evict(..)
            | Request::TrackPosix => {
                Err("a disk on a loop device supports only power failures".to_owned())
            }
        }
    }
}

struct Server {
    /// The directory as a path; opening it reaches the file system mounted over it.
    data: PathBuf,
    store: Arc<Store>,
    later: DelayQueue,
    notifier: Notifier,
}

/// Mounts the file system over its own backing directory, in a separate mount namespace.
fn serve(data: &Path, trash: &Path, controller: i32) -> Result<Server, String> {
    begin(true, controller)?;
    nix::sys::stat::umask(Mode::empty());
    let (_, hard_limit) =
        getrlimit(Resource::RLIMIT_NOFILE).context("read the limit of open files")?;
    // Each file in the kernel's inode cache needs a descriptor here.
    setrlimit(Resource::RLIMIT_NOFILE, hard_limit, hard_limit)
        .context("raise the limit of open files")?;
    let path = |fd| nix::fcntl::readlink(format!("/proc/self/fd/{fd}").as_str());
    let flags = OFlag::O_PATH | OFlag::O_DIRECTORY | OFlag::O_CLOEXEC;
    let root = open(data, flags, Mode::empty()).context("open the data directory")?;
    let base = path(root.as_raw_fd()).context("name the data directory")?;
    // Files that an earlier run left in the trash were never durable.
    if let Err(error) = std::fs::remove_dir_all(trash)
        && error.kind() != io::ErrorKind::NotFound
    {
        return Err(format!("empty {}: {error}", trash.display()));
    }
    std::fs::create_dir(trash).context("make the trash")?;
    let bin = File::open(trash).context("open the trash")?;
    let store = Arc::new(Store::new(root, Path::new(&base), bin.into()));
    let later = DelayQueue::new().context("start a thread")?;
    let device = attach(data).context("mount")?;
    let mut config = Config::default();
    config.n_threads = Some(THREADS);
    config.acl = SessionACL::All;
    let mounted = Mounted::new(store.clone(), later.clone());
    let session = Session::from_fd(mounted, device, SessionACL::All, config)
        .and_then(Session::spawn)
        .context("start the FUSE session")?;
    let notifier = session.notifier();
    // The session serves until this process exits; no thread waits for it.
    std::mem::forget(session);
    Ok(Server { data: data.to_owned(), store, later, notifier })
}

/// Enters a separate mount namespace and ensures that this process dies with the controller.
/// `or_user` allows a user namespace, in which block devices cannot be mounted.
fn begin(or_user: bool, controller: i32) -> Result<(), String> {
    crate::mount_namespace::create(or_user).context("make a mount namespace")?;
    // Entering a new user namespace may have cleared the parent-death signal set before exec.
    nix::sys::prctl::set_pdeathsig(Signal::SIGKILL).context("set the parent-death signal")?;
    if controller != PARENT_PROCESS && getppid().as_raw() != controller {
        return Err("the controller is gone".to_owned());
    }
    Ok(())
}

/// Mounts a FUSE file system over `path` and returns the device that serves it.
fn attach(path: &Path) -> io::Result<OwnedFd> {
    let device: OwnedFd = OpenOptions::new().read(true).write(true).open("/dev/fuse")?.into();
    let options = format!(
        "fd={},rootmode=40000,user_id={},group_id={},default_permissions,allow_other",
        device.as_raw_fd(),
        geteuid(),
        getegid(),
    );
    let flags = MsFlags::MS_NOSUID | MsFlags::MS_NODEV;
    mount(Some("danso"), path, Some("fuse.danso"), flags, Some(options.as_str()))?;
    Ok(device)
}

impl Server {
    fn handle(&self, request: Request) -> Reply {
        let none = |id| format!("there is no rule {id}");
        match request {
            Request::Serve { .. } | Request::Image { .. } => {
                Err("a directory is served already".to_owned())
            }
            Request::MoveOut => Err("only the files of an image can be moved out".to_owned()),
            Request::Add(rule) => {
                let id = self.store.rules.add(rule)?;
                if self.store.rules.reading() {
                    // Reads served from the page cache would bypass the rules.
                    self.revoke();
                }
                Ok(Response::Rule(id))
            }
            Request::RuleStats(id) => {
                self.store.rules.rule_stats(id).map(Response::RuleStats).ok_or_else(|| none(id))
            }
            Request::Lift(id) => {
                let rule_stats = self.store.rules.lift(id).ok_or_else(|| none(id))?;
                self.revoke();
                Ok(Response::RuleStats(rule_stats))
            }
            Request::Hurry(on) => {
                self.later.skip_delays(on);
                Ok(Response::Done)
            }
            Request::Crash(crash, seed) => {
                if crash.model == CrashModel::Posix && !self.store.names().tracks_posix {
                    return Err("this disk does not track the model `posix`".to_owned());
                }
                let aftermath = self.store.crash(crash, &mut Rng::new(seed)).context("crash")?;
                self.revoke_names();
                self.revoke();
                Ok(Response::Aftermath(aftermath))
            }
            Request::TrackPosix => {
                self.store.sync_all().context("sync")?;
                self.store.names().tracks_posix = true;
                Ok(Response::Done)
            }
            Request::SetCache(cache) => {
                *crate::task::lock(&self.store.cache) = cache;
                Ok(Response::Done)
            }
            Request::Evict(id, range) => {
                // A file that the disk does not know has no dropped pages.
                if let Ok(inode) = self.store.table.get(id)
                    && self.store.evict(&inode, &range).context("evict")?
                {
                    // An error means that the kernel does not have the inode cached.
                    let _ = self.notifier.inval_inode(INodeNo(id), 0, 0);
                }
                Ok(Response::Done)
            }
            Request::RecordUnsupported(call) => {
                self.store.unsupported.record(&call);
                Ok(Response::Done)
            }
            Request::Refresh => {
                self.revoke_names();
                Ok(Response::Done)
            }
            Request::Unsupported => Ok(Response::Unsupported(self.store.unsupported.all())),
            Request::Settle => {
                self.store.settle().context("settle")?;
                self.revoke_names();
                self.revoke();
                Ok(Response::Done)
            }
            Request::Sync => {
                self.store.sync_all().context("sync")?;
                // Writes through memory maps may still be in the page cache. Other threads answer
                // the requests that this call causes.
                write_back(&self.data).context("sync")?;
                self.store.sync_all().context("sync")?;
                Ok(Response::Done)
            }
            Request::Syncfs { can_fail } => {
                for id in self.store.open_files() {
                    // The kernel first writes back the dirty pages of memory maps. An error means
                    // that it does not have the inode cached.
                    let _ = self.notifier.inval_inode(INodeNo(id), 0, 0);
                }
                self.store.syncfs(can_fail).map(Response::Synced).context("sync")
            }
            Request::Stats => Ok(Response::Stats(self.stats())),
        }
    }

    /// Makes the kernel drop its cached contents and attributes of all files.
    fn revoke(&self) {
        for id in self.store.table.known() {
            // An error means that the kernel does not have the inode cached, which is just as good.
            let _ = self.notifier.inval_inode(INodeNo(id), 0, 0);
        }
    }

    /// Makes the kernel drop its cached names. The node must be down: mounts on them are detached.
    fn revoke_names(&self) {
        for (dir, name) in self.store.cached.take() {
            // An error means that the kernel does not have the name cached.
            let _ = self.notifier.inval_entry(INodeNo(dir), &name);
        }
    }

    fn stats(&self) -> Stats {
        use std::sync::atomic::Ordering::Relaxed;
        let counts = &self.store.counts;
        let (files, held, changes) = self.store.pending();
        Stats {
            reads: counts.reads.load(Relaxed),
            writes: counts.writes.load(Relaxed),
            bytes: counts.bytes.load(Relaxed),
            syncs: counts.syncs.load(Relaxed),
            written_back: counts.written_back.load(Relaxed),
            files,
            held,
            changes,
        }
    }
}

/// Makes the kernel write back the cached pages of all files in a folder of the mount. For FUSE,
/// `fsync` waits until these writes have arrived, but `syncfs` does not.
fn write_back(folder: &Path) -> io::Result<()> {
    for entry in std::fs::read_dir(folder)? {
        let entry = entry?;
        let synced = match entry.file_type() {
            Ok(kind) if kind.is_dir() => write_back(&entry.path()),
            Ok(kind) if kind.is_file() => File::open(entry.path()).and_then(|file| file.sync_all()),
            Ok(_) => Ok(()),
            Err(error) => Err(error),
        };
        match synced {
            // The node may remove files at any time, and lock out other users.
            Err(e) if matches!(e.kind(), ErrorKind::NotFound | ErrorKind::PermissionDenied) => {}
            synced => synced?,
        }
    }
    Ok(())
}
