//! [`SystemFolders`]: a minimal `/dev`, and a `/proc` and a `/sys` that cannot change the machine.

use std::fs;
use std::io;
use std::os::unix::fs::symlink;
use std::path::Path;

use nix::mount::{MsFlags, mount};

use super::about;
use super::mount::{Detached, FILES, READ_ONLY, tmpfs};

const DEVICES: [&str; 6] =
    ["/dev/null", "/dev/zero", "/dev/full", "/dev/random", "/dev/urandom", "/dev/tty"];
const LINKS: [(&str, &str); 5] = [
    ("/dev/fd", "/proc/self/fd"),
    ("/dev/stdin", "/proc/self/fd/0"),
    ("/dev/stdout", "/proc/self/fd/1"),
    ("/dev/stderr", "/proc/self/fd/2"),
    ("/dev/ptmx", "pts/ptmx"),
];
/// These change the machine.
const PROTECTED: [&str; 5] =
    ["/proc/bus", "/proc/fs", "/proc/irq", "/proc/sys", "/proc/sysrq-trigger"];
/// These show the memory, keys or hardware of the machine.
const HIDDEN: [&str; 10] = [
    "/proc/acpi",
    "/proc/asound",
    "/proc/kcore",
    "/proc/keys",
    "/proc/latency_stats",
    "/proc/sched_debug",
    "/proc/scsi",
    "/proc/timer_list",
    "/sys/devices/virtual/powercap",
    "/sys/firmware",
];

/// The mounts that must be made before the root directory changes.
pub(super) struct SystemFolders {
    devices: Vec<Detached>,
    proc: Detached,
    /// `None` in a user namespace of a container that hides parts of its own `/sys`.
    sys: Option<Detached>,
}

impl SystemFolders {
    /// `folder` is an empty folder for its own use.
    pub(super) fn new(folder: &Path) -> io::Result<SystemFolders> {
        // A read-only mount protects the owner and the mode of a device, but allows writing to it.
        let devices = DEVICES.iter().map(|path| Detached::new(Path::new(path), READ_ONLY));
        let flags =
            MsFlags::MS_RDONLY | MsFlags::MS_NOSUID | MsFlags::MS_NODEV | MsFlags::MS_NOEXEC;
        let sys = match mount(Some("sysfs"), folder, Some("sysfs"), flags, None::<&str>) {
            Ok(()) => Some(Detached::new(folder, READ_ONLY)?),
            Err(nix::errno::Errno::EPERM) => None,
            Err(errno) => return Err(about("mount /sys")(errno)),
        };
        Ok(SystemFolders {
            devices: devices.collect::<io::Result<_>>()?,
            proc: Detached::new(Path::new("/proc"), FILES)?,
            sys,
        })
    }

    /// Mounts `/dev`.
    pub(super) fn attach_devices(&mut self) -> io::Result<()> {
        for path in ["/dev", "/proc", "/sys"] {
            if Path::new(path).is_symlink() {
                return Err(io::Error::other(format!("{path} of the image is a symbolic link")));
            }
        }
        tmpfs(Path::new("/dev"), "mode=755,size=64m")?;
        for (path, device) in DEVICES.iter().zip(self.devices.drain(..)) {
            device.attach(Path::new(path))?;
        }
        LINKS.iter().try_for_each(|(link, target)| symlink(target, link))?;
        tmpfs(Path::new("/dev/shm"), "mode=1777")?;
        fs::create_dir("/dev/pts")?;
        let (flags, options) = (MsFlags::MS_NOSUID | MsFlags::MS_NOEXEC, "ptmxmode=0666,mode=0620");
        mount(Some("devpts"), "/dev/pts", Some("devpts"), flags, Some(options))
            .map_err(about("mount /dev/pts"))
    }

    /// Mounts `/proc` and `/sys`.
    pub(super) fn attach_kernel(self) -> io::Result<()> {
        self.sys.map_or(Ok(()), |sys| sys.attach(Path::new("/sys")))?;
        self.proc.attach(Path::new("/proc"))?;
        for path in PROTECTED.iter().map(Path::new).filter(|path| path.exists()) {
            Detached::new(path, READ_ONLY)?.attach(path)?;
        }
        for path in HIDDEN.iter().map(Path::new).filter(|path| path.exists()) {
            match path.is_dir() {
                true => tmpfs(path, "ro")?,
                false => Detached::new(Path::new("/dev/null"), READ_ONLY)?.attach(path)?,
            }
        }
        Ok(())
    }
}
