//! [`FirstStartWatch`]: tells the serving process of a node from those that prepare its data, such
//! as a start script or `initdb`. Nothing promises that their work survives a crash, so in doubt a
//! node has no serving process.
//!
//! The unit is the process image: the result of one `execve`, with the processes that it forks.
//!
//! A node has no serving process if another process with points has the same command line, if a
//! wrapper does more than wait, if another program runs beside it, or if the node is ready before
//! it runs.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::time::{Duration, Instant};

use danso_vocab::point::Point;
use nix::unistd::Pid;

use super::caller::Caller;
use super::command_line::MAX_BYTES;
use super::message::{Counters, StartReport};
use crate::procfs;

/// The number of images, and of threads, that are remembered.
const MAX_KNOWN: usize = 4096;
/// Once the node is ready, the first call of each thread is examined, and one more this often.
const SAMPLE_INTERVAL: Duration = Duration::from_millis(50);
/// The calls in which shells and programs such as `tini` wait for a child.
const WAITS: [libc::c_long; 4] =
    [libc::SYS_wait4, libc::SYS_waitid, libc::SYS_rt_sigsuspend, libc::SYS_rt_sigtimedwait];

#[derive(Debug)]
struct Image {
    /// As it was when the image was first seen: servers may overwrite it later.
    command_line: String,
    /// The image that started it.
    parent: Option<usize>,
    /// Its points on files with their counts, in the order of first occurrence.
    points: Vec<(Point, u64)>,
    /// The times of its first point and of its last call of any kind.
    first_point: Option<Instant>,
    last_call: Option<Instant>,
}

#[derive(Debug, Default)]
enum Stage {
    #[default]
    Starting,
    /// Later calls may still show that a probe succeeded before the wrappers had finished.
    Serving {
        server: usize,
        threads: BTreeSet<Pid>,
        sampled: Instant,
    },
    Over,
}

/// See the [module](self).
#[derive(Debug, Default)]
pub(super) struct FirstStartWatch {
    stage: Stage,
    images: Vec<Image>,
    by_identity: BTreeMap<Vec<u8>, usize>,
    /// The last image that has bound a declared port or answered a client.
    with_port: Option<usize>,
    /// Whether a point could not be assigned to an image.
    is_incomplete: bool,
}

impl FirstStartWatch {
    /// Notes a call of any kind. Returns a report if it shows that the serving process was mistaken.
    pub(super) fn call(&mut self, thread: Pid, uses_port: bool) -> Option<StartReport> {
        match &mut self.stage {
            Stage::Starting => {
                let image = self.image(thread)?;
                self.images[image].last_call = Some(Instant::now());
                self.with_port = uses_port.then_some(image).or(self.with_port);
                None
            }
            Stage::Serving { server, threads, sampled } => {
                let is_new = threads.len() < MAX_KNOWN && threads.insert(thread);
                if !is_new && sampled.elapsed() < SAMPLE_INTERVAL {
                    return None;
                }
                *sampled = Instant::now();
                let (server, image) = (*server, self.image(thread)?);
                let may_be_helper = !uses_port && self.with_port == Some(server);
                if image == server || may_be_helper && self.descends(image, server) {
                    return None;
                }
                self.stage = Stage::Over;
                Some(StartReport::Mistaken)
            }
            Stage::Over => None,
        }
    }

    /// Counts a point on a file. Until the node is ready, returns the command line of the caller,
    /// and whether this is its first point.
    pub(super) fn point(&mut self, thread: Pid, point: &Point) -> Option<(&str, bool)> {
        let Stage::Starting = self.stage else { return None };
        let image = self.image(thread);
        self.is_incomplete |= image.is_none();
        let Image { command_line, points, first_point, .. } = &mut self.images[image?];
        let is_first = points.is_empty();
        first_point.get_or_insert_with(Instant::now);
        match points.iter().position(|(known, _)| known == point) {
            Some(index) => points[index].1 += 1,
            None if points.len() < Counters::MAX => points.push((point.clone(), 1)),
            None => {}
        }
        Some((command_line, is_first))
    }

    /// Ends the start. Returns what the controller must learn of it.
    pub(super) fn ready(&mut self) -> Vec<StartReport> {
        let Stage::Starting = self.stage else { return Vec::new() };
        let server = self.server().filter(|it| !self.is_incomplete && !self.has_busy_wrapper(*it));
        let others = self.images.iter().enumerate().filter(|(index, _)| Some(*index) != server);
        let others = others.filter(|(_, image)| !image.points.is_empty());
        let mut reports: Vec<_> =
            others.map(|(_, image)| StartReport::Other(image.command_line.clone())).collect();
        self.stage = Stage::Over;
        if let Some(server) = server {
            let Image { command_line, points, .. } = &self.images[server];
            reports.extend(points.iter().map(|(it, n)| StartReport::Point(it.to_string(), *n)));
            reports.push(StartReport::Server(command_line.clone()));
            self.stage =
                Stage::Serving { server, threads: BTreeSet::new(), sampled: Instant::now() };
        }
        reports
    }

    /// The image that serves, if all processes above it do nothing but wait for it.
    fn server(&mut self) -> Option<usize> {
        let mut parent = Pid::this();
        loop {
            let mut below = procfs::below(parent);
            below.retain(|pid| procfs::is_alive(*pid));
            let images: Vec<_> = below.iter().filter_map(|pid| self.image(*pid)).collect();
            let (top, image) = (*below.first()?, *images.first()?);
            if let Some(server) = self.with_port.filter(|it| images.contains(it))
                && images.iter().all(|it| self.descends(*it, server))
            {
                return Some(server);
            }
            if images.iter().all(|it| *it == image) {
                return Some(image);
            }
            let has_sibling = below[1..].iter().any(|pid| procfs::parent(*pid) == Some(parent));
            if has_sibling || !waits_for_child(top) {
                return None;
            }
            parent = top;
        }
    }

    /// Whether a process that `server` did not start has made a call since its first point.
    fn has_busy_wrapper(&self, server: usize) -> bool {
        let since = self.images[server].first_point;
        let mut others = (0..self.images.len()).filter(|it| !self.descends(*it, server));
        others.any(|other| self.images[other].last_call > since)
    }

    /// Whether `image` is `ancestor`, or was started by it.
    fn descends(&self, image: usize, ancestor: usize) -> bool {
        std::iter::successors(Some(image), |it| self.images[*it].parent).any(|it| it == ancestor)
    }

    /// The image of a thread; `None` if it is gone or may not be inspected.
    fn image(&mut self, thread: Pid) -> Option<usize> {
        let own = identity(thread)?;
        if let Some(known) = self.by_identity.get(&own) {
            return Some(*known);
        }
        if self.images.len() >= MAX_KNOWN {
            return None;
        }
        let (mut first, mut parent) = (thread, None);
        while let Some(above) = procfs::parent(first).filter(|it| *it != Pid::this()) {
            if identity(above).as_ref() != Some(&own) {
                parent = self.image(above);
                break;
            }
            first = above;
        }
        let line = fs::read(format!("/proc/{first}/cmdline")).ok()?;
        let line = String::from_utf8_lossy(&line).replace(char::is_control, " ");
        let kept = line.trim().char_indices().take_while(|(at, _)| *at < MAX_BYTES);
        let (command_line, points) = (kept.map(|(_, c)| c).collect(), Vec::new());
        self.images.push(Image {
            command_line,
            parent,
            points,
            first_point: None,
            last_call: None,
        });
        Some(*self.by_identity.entry(own).or_insert(self.images.len() - 1))
    }
}

/// What a fork keeps and every `execve` changes: the auxiliary vector and its random bytes.
fn identity(thread: Pid) -> Option<Vec<u8>> {
    let mut vector = fs::read(format!("/proc/{thread}/auxv")).ok()?;
    let key = libc::AT_RANDOM.to_ne_bytes();
    let address = vector.as_chunks::<16>().0.iter().find_map(|entry| entry.strip_prefix(&key))?;
    let (address, mut random) = (u64::from_ne_bytes(address.try_into().ok()?), [0; 16]);
    Caller { thread, args: [0; 6] }.read(address, &mut random).ok()?;
    vector.extend(random);
    Some(vector)
}

fn waits_for_child(process: Pid) -> bool {
    let call = fs::read_to_string(format!("/proc/{process}/syscall")).unwrap_or_default();
    let number = call.split(' ').next().and_then(|number| number.parse().ok());
    number.is_some_and(|number| WAITS.contains(&number)) && procfs::threads(process).len() == 1
}
