//! [`Threads`]: whether all threads of this process and its descendants sleep.
//!
//! One thread may wake another that was already looked at, and then fall asleep. So a scan counts only if
//! no process has used a processor during it.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;

use nix::unistd::{Pid, gettid};

use crate::clock::skew::now;
use crate::procfs;

/// The number of files that are kept open.
const MAX_OPEN: usize = 400;

/// See the [module](self).
pub(super) struct Threads {
    /// The threads of each process, except the one that looks, and their `stat` files.
    processes: BTreeMap<Pid, BTreeMap<Pid, Option<File>>>,
    /// `/proc/loadavg` ends with the last pid that was assigned.
    load: File,
    last_pid: Option<Vec<u8>>,
}

/// The nanoseconds for which each process has run.
pub(super) type ProcessorTimes = BTreeMap<Pid, i64>;

impl Threads {
    pub(super) fn new() -> io::Result<Threads> {
        Ok(Threads {
            processes: BTreeMap::new(),
            load: File::open("/proc/loadavg")?,
            last_pid: None,
        })
    }

    pub(super) fn of(&self, process: Pid) -> impl Iterator<Item = Pid> {
        self.processes.get(&process).into_iter().flat_map(BTreeMap::keys).copied()
    }

    pub(super) fn processor_times(&self) -> ProcessorTimes {
        // The ids of the clocks, as in clock_getcpuclockid(3).
        let of_process = |pid: &Pid| now(!pid.as_raw() << 3 | 2);
        let of_thread = |pid: &Pid| now(!pid.as_raw() << 3 | 6);
        let own = Pid::this();
        let time = |(process, threads): (&Pid, &BTreeMap<Pid, _>)| {
            (
                *process,
                if *process == own {
                    threads.keys().map(of_thread).sum()
                } else {
                    of_process(process)
                },
            )
        };
        self.processes.iter().map(time).collect()
    }

    /// Whether each thread sleeps when it is looked at, and no new one exists.
    pub(super) fn all_sleep(&mut self) -> bool {
        for (process, threads) in &self.processes {
            for (thread, file) in threads {
                let state = match file {
                    Some(file) => state(file),
                    None => open(*process, *thread).and_then(|file| state(&file)),
                };
                match state {
                    // `D` waits for a disk, or for something else that ends on its own.
                    Some(b'R' | b'D') => return false,
                    Some(_) => {}
                    None => {
                        self.list();
                        return false;
                    }
                }
            }
        }
        let mut line = [0; 128];
        let length = self.load.read_at(&mut line, 0).unwrap_or(0);
        let last_pid = line[..length].rsplit(|byte| *byte == b' ').next().map(<[u8]>::to_vec);
        let may_have_grown = length == 0 || last_pid != self.last_pid;
        self.last_pid = last_pid;
        !(may_have_grown && self.list())
    }

    /// Lists the threads again. Returns whether one is new.
    fn list(&mut self) -> bool {
        let (mut earlier, own) = (std::mem::take(&mut self.processes), gettid());
        let (mut has_new, mut count) = (false, 0);
        for process in [vec![Pid::this()], procfs::below(Pid::this())].concat() {
            let mut known = earlier.remove(&process).unwrap_or_default();
            // After an `execve` by another thread, the file of the first one fails.
            known.retain(|_, file| file.as_ref().is_none_or(|file| state(file).is_some()));
            let threads = self.processes.entry(process).or_default();
            for thread in procfs::threads(process).into_iter().filter(|it| *it != own) {
                count += 1;
                let file = known.remove(&thread).unwrap_or_else(|| {
                    has_new = true;
                    if count <= MAX_OPEN { open(process, thread) } else { None }
                });
                threads.insert(thread, file);
            }
        }
        has_new
    }
}

fn open(process: Pid, thread: Pid) -> Option<File> {
    File::open(format!("/proc/{process}/task/{thread}/stat")).ok()
}

/// `None` if the thread has ended.
fn state(file: &File) -> Option<u8> {
    // It follows the name, which has parentheses and at most 15 bytes.
    let mut start = [0; 40];
    let length = file.read_at(&mut start, 0).ok()?;
    let name_end = start[..length].iter().rposition(|byte| *byte == b')')?;
    start.get(name_end + 2).copied()
}
