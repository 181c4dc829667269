//! Control groups: they limit the processor time and the memory of a node.
//!
//! Groups outlive their processes, so they are the only thing a killed controller could leave
//! behind: their names carry its mark, and a cleaner process waits for its end and removes them.
//! They are created only for runs whose plan contains such faults.

mod cleaner;
mod home;

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Mutex;

use danso_vocab::NodeId;
use strum::IntoStaticStr;

use self::cleaner::CgroupCleaner;
pub(crate) use self::cleaner::serve;
pub(super) use self::cleaner::sweep;
use self::home::{CgroupParent, Version};
use super::mark;
use crate::Unavailable;
use crate::task::lock;

/// What a group can limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum Controller {
    /// Processor time, in percent of one processor.
    Cpu,
    /// Memory, in bytes.
    Memory,
}

impl Controller {
    /// The kernel's name for it.
    fn word(self) -> &'static str {
        self.into()
    }
}

/// Checks with a test process whether a node's processor time can be limited on this machine.
///
/// # Errors
/// Why not, and the fix.
pub fn probe_cpu() -> Result<(), Unavailable> {
    probe(Controller::Cpu)
}

/// Checks with a test process whether a node's memory can be limited on this machine.
///
/// # Errors
/// Why not, and the fix.
pub fn probe_memory() -> Result<(), Unavailable> {
    probe(Controller::Memory)
}

fn probe(controller: Controller) -> Result<(), Unavailable> {
    attempt(controller).map_err(|error| {
        let word = controller.word();
        let fix = if nix::unistd::geteuid().is_root() {
            "make /sys/fs/cgroup writable and enable this controller there (in a container: \
             --privileged)"
        } else {
            "run as root, or where this controller is delegated to you: systemd-run --user \
             --scope -p Delegate=yes danso …"
        };
        Unavailable::new(format!("no control group for {word}: {error}"), fix)
    })
}

/// Creates a group, sets a limit and moves a process into the group.
fn attempt(controller: Controller) -> io::Result<()> {
    let home = home::find(controller)?;
    let group = Group { dir: home.dir.join(format!("{}-trial", mark::ours())), home, controller };
    group.make()?;
    let tried = (|| {
        group.set(Some(match controller {
            Controller::Cpu => 50,
            Controller::Memory => 64 << 20,
        }))?;
        let mut sleeper = Command::new("sleep").arg("60").stdin(Stdio::null()).spawn()?;
        let moved = fs::write(group.dir.join("cgroup.procs"), sleeper.id().to_string());
        sleeper.kill()?;
        sleeper.wait()?;
        moved
    })();
    let removed = remove(&group.dir);
    tried.and(removed)
}

/// The groups of a run's nodes.
pub struct Groups {
    homes: BTreeMap<Controller, CgroupParent>,
    /// The limits requested by active faults; the lowest applies.
    asked: Mutex<RequestedLimits>,
    /// Removes the groups when it is dropped, or when this process is killed.
    _cleaner: CgroupCleaner,
}

#[derive(Debug, Default)]
struct RequestedLimits {
    next: u64,
    limits: BTreeMap<(NodeId, Controller), BTreeMap<u64, u64>>,
}

/// Identifies the limit requested by one fault: see [`Groups::limit`].
#[derive(Debug)]
pub struct LimitId {
    node: NodeId,
    controller: Controller,
    id: u64,
}

impl Groups {
    /// Creates groups without limits for these nodes. `exe` is the danso binary.
    ///
    /// # Errors
    /// If they cannot be created.
    pub fn new(exe: &Path, nodes: &[NodeId], controllers: &[Controller]) -> io::Result<Groups> {
        let mut homes = BTreeMap::new();
        for controller in controllers {
            homes.insert(*controller, home::find(*controller)?);
        }
        let dirs: Vec<&Path> = homes.values().map(|h| h.dir.as_path()).collect();
        // Started first, so that no group is created without a process that removes it.
        let cleaner = CgroupCleaner::start(exe, &dirs)?;
        let groups = Groups { homes, asked: Mutex::default(), _cleaner: cleaner };
        for node in nodes {
            for controller in controllers {
                groups.group(*node, *controller)?.make()?;
            }
        }
        Ok(groups)
    }

    /// The directories of the groups in which `node` is started.
    pub fn for_node(&self, node: NodeId) -> Vec<PathBuf> {
        let mut dirs: Vec<_> =
            self.homes.keys().filter_map(|c| Some(self.group(node, *c).ok()?.dir)).collect();
        // One hierarchy may have both controllers.
        dirs.dedup();
        dirs
    }

    fn group(&self, node: NodeId, controller: Controller) -> io::Result<Group> {
        let home = self.homes.get(&controller).cloned().ok_or_else(|| {
            io::Error::other(format!("this run has no control groups for {}", controller.word()))
        })?;
        let dir = home.dir.join(format!("{}-{node}", mark::ours()));
        Ok(Group { dir, home, controller })
    }

    /// Limits `node` to `max`, in addition to the limits requested by other faults. Returns the
    /// limit that the kernel reports afterwards.
    ///
    /// # Errors
    /// If the limit cannot be set; then nothing is changed.
    pub fn limit(
        &self,
        node: NodeId,
        controller: Controller,
        max: u64,
    ) -> io::Result<(LimitId, u64)> {
        let group = self.group(node, controller)?;
        let mut asked = lock(&self.asked);
        asked.next += 1;
        let id = asked.next;
        let limits = asked.limits.entry((node, controller)).or_default();
        limits.insert(id, max);
        match group.set(limits.values().min().copied()) {
            Ok(()) => Ok((LimitId { node, controller, id }, group.get()?)),
            Err(error) => {
                limits.remove(&id);
                group.set(limits.values().min().copied())?;
                Err(error)
            }
        }
    }

    /// Removes one limit: the original limit applies again, or the lowest of other faults.
    ///
    /// # Errors
    /// If the limit cannot be changed.
    pub fn release(&self, held: &LimitId) -> io::Result<()> {
        let mut asked = lock(&self.asked);
        let limits = asked.limits.entry((held.node, held.controller)).or_default();
        limits.remove(&held.id);
        self.group(held.node, held.controller)?.set(limits.values().min().copied())
    }

    /// The events that the group of `node` has counted since it was created.
    ///
    /// # Errors
    /// If the kernel does not report them.
    pub fn seen(&self, node: NodeId, controller: Controller) -> io::Result<CgroupEvents> {
        self.group(node, controller)?.seen()
    }

    /// The bytes `node` uses, page cache included.
    ///
    /// # Errors
    /// If the kernel does not report them.
    pub fn memory(&self, node: NodeId) -> io::Result<u64> {
        self.group(node, Controller::Memory)?.usage()
    }
}

/// The events a group has counted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CgroupEvents {
    /// How often it was throttled, or refused memory.
    pub times: u64,
    /// How many processes were killed because the group ran out of memory.
    pub killed: u64,
}

/// A node's group for one controller.
struct Group {
    dir: PathBuf,
    home: CgroupParent,
    controller: Controller,
}

/// The period after which the quota of processor time is renewed, in microseconds.
const CPU_PERIOD_US: u64 = 100_000;

impl Group {
    fn make(&self) -> io::Result<()> {
        match fs::create_dir(&self.dir) {
            Err(error) if error.kind() != io::ErrorKind::AlreadyExists => {
                Err(io::Error::new(error.kind(), format!("{}: {error}", self.dir.display())))
            }
            _ => Ok(()),
        }
    }

    /// Sets the limit; `None` removes it.
    fn set(&self, max: Option<u64>) -> io::Result<()> {
        match (self.home.version, self.controller) {
            (Version::V1, Controller::Cpu) => {
                let quota = max.map_or("-1".to_owned(), |p| (p * CPU_PERIOD_US / 100).to_string());
                self.write("cpu.cfs_period_us", &CPU_PERIOD_US.to_string())?;
                self.write("cpu.cfs_quota_us", &quota)
            }
            (Version::V2, Controller::Cpu) => {
                let quota = max.map_or("max".to_owned(), |p| (p * CPU_PERIOD_US / 100).to_string());
                self.write("cpu.max", &format!("{quota} {CPU_PERIOD_US}"))
            }
            (Version::V1, Controller::Memory) => {
                let file = "memory.limit_in_bytes";
                let Some(mut max) = max else { return self.write(file, "-1") };
                for _ in 0..50 {
                    match self.write(file, &max.to_string()) {
                        // The group uses more than that and cannot free it: limit it to its current
                        // usage.
                        Err(error) if error.kind() == io::ErrorKind::ResourceBusy => {
                            max = max.max(self.usage()?) + (64 << 10);
                        }
                        done => return done,
                    }
                }
                Err(io::Error::other("its current memory cannot be limited"))
            }
            (Version::V2, Controller::Memory) => {
                self.write("memory.max", &max.map_or("max".to_owned(), |m| m.to_string()))
            }
        }
    }

    /// The limit reported by the kernel; `u64::MAX` if no limit is set.
    fn get(&self) -> io::Result<u64> {
        let number = |text: &str| text.trim().parse::<u64>().unwrap_or(u64::MAX);
        Ok(match (self.home.version, self.controller) {
            (Version::V1, Controller::Cpu) => percent(number(&self.read("cpu.cfs_quota_us")?)),
            (Version::V2, Controller::Cpu) => {
                let text = self.read("cpu.max")?;
                percent(number(text.split_whitespace().next().unwrap_or_default()))
            }
            (Version::V1, Controller::Memory) => number(&self.read("memory.limit_in_bytes")?),
            (Version::V2, Controller::Memory) => number(&self.read("memory.max")?),
        })
    }

    fn usage(&self) -> io::Result<u64> {
        let file = match self.home.version {
            Version::V1 => "memory.usage_in_bytes",
            Version::V2 => "memory.current",
        };
        self.read(file)?.trim().parse().map_err(io::Error::other)
    }

    fn seen(&self) -> io::Result<CgroupEvents> {
        let entry = |text: &str, name: &str| {
            let lines = text.lines().filter_map(|l| l.split_once(' '));
            let mut named = lines.filter(|(n, _)| *n == name);
            named.next().and_then(|(_, v)| v.trim().parse().ok()).unwrap_or(0)
        };
        Ok(match (self.home.version, self.controller) {
            (_, Controller::Cpu) => {
                CgroupEvents { times: entry(&self.read("cpu.stat")?, "nr_throttled"), killed: 0 }
            }
            (Version::V1, Controller::Memory) => CgroupEvents {
                times: self.read("memory.failcnt")?.trim().parse().map_err(io::Error::other)?,
                killed: entry(&self.read("memory.oom_control")?, "oom_kill"),
            },
            (Version::V2, Controller::Memory) => {
                let events = self.read("memory.events")?;
                CgroupEvents { times: entry(&events, "max"), killed: entry(&events, "oom_kill") }
            }
        })
    }

    fn write(&self, file: &str, text: &str) -> io::Result<()> {
        let path = self.dir.join(file);
        fs::write(&path, text)
            .map_err(|e| io::Error::new(e.kind(), format!("{} = {text}: {e}", path.display())))
    }

    fn read(&self, file: &str) -> io::Result<String> {
        let path = self.dir.join(file);
        fs::read_to_string(&path)
            .map_err(|e| io::Error::new(e.kind(), format!("{}: {e}", path.display())))
    }
}

/// Converts microseconds per period to percent of one processor.
fn percent(quota: u64) -> u64 {
    quota.checked_mul(100).map_or(u64::MAX, |q| q / CPU_PERIOD_US)
}

/// Removes a group that has no processes any more.
fn remove(dir: &Path) -> io::Result<()> {
    let mut tries = 0;
    loop {
        match fs::remove_dir(dir) {
            // The kernel removes terminated processes from the group in the background.
            Err(error) if error.kind() == io::ErrorKind::ResourceBusy && tries < 2_000 => {
                tries += 1;
                std::thread::sleep(std::time::Duration::from_millis(1));
            }
            Err(error) if error.kind() != io::ErrorKind::NotFound => {
                return Err(io::Error::new(error.kind(), format!("{}: {error}", dir.display())));
            }
            _ => return Ok(()),
        }
    }
}
