//! The cluster in a run with `skip-idle`: what the timekeeper asks of it, and what the run records.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use danso_record::notes::{Recorded, SkippedTime, roughly};
use danso_sandbox::clock::skipping::{self, Obstacle, Surroundings, Timekeeper};
use danso_sandbox::network::Party;
use danso_vocab::stored::IdleTime;
use danso_vocab::{NodeId, Note, warning};
use nix::unistd::Pid;

use super::Cluster;

/// A run warns if it has taken this long, and has skipped less time than that.
const SLOW_RUN: Duration = Duration::from_secs(120);
/// It warns of the times of files once they are this far behind.
const FILE_TIME_LAG: Duration = Duration::from_secs(300);

impl Cluster {
    /// What its run does with idle time.
    pub(crate) fn idle_time(&self) -> IdleTime {
        self.rules.unwrap_or_default().idle_time
    }

    /// Notes that all faults have healed, and that no further one comes.
    pub(crate) fn end_faults(&self) {
        self.has_healed.store(true, Ordering::Relaxed);
    }

    /// Whether time is skipped, and the faults have ended.
    pub(crate) fn skips_after_healing(&self) -> bool {
        skipping::is_active() && self.has_healed.load(Ordering::Relaxed)
    }

    /// Whether nodes have clocks that faults change, and not only those that skip time.
    pub(crate) fn has_clock_faults(&self) -> bool {
        !self.clocks.is_empty() && !self.has_clocks_only_for_skipping
    }

    /// Begins to skip time, if the plan asks for that.
    pub(crate) fn start_skipping(self: &Arc<Self>) -> io::Result<Option<Timekeeper>> {
        if self.idle_time() != IdleTime::Skipped {
            return Ok(None);
        }
        let page = |node| Ok((node, self.clocks.for_node(node).map_err(io::Error::other)?.path()));
        let pages = self.nodes().into_iter().map(page).collect::<io::Result<_>>()?;
        Timekeeper::start(self.clone(), pages, &*self.network).map(Some)
    }

    /// Ends that, and returns the notes of a run that began at `base`.
    pub(crate) fn finish_skipping(&self, timekeeper: Timekeeper, base: Instant) -> Vec<Note> {
        let obstacle = timekeeper.finish();
        let (passed, skipped) = (base.elapsed(), skipping::skipped());
        let true_time = passed.saturating_sub(skipped);
        let millis = |time: Duration| time.as_millis() as u64;
        let mut notes =
            vec![SkippedTime { passed_ms: millis(passed), true_ms: millis(true_time) }.note()];
        match obstacle {
            Err(error) => notes
                .push(warning::note(&format!("from some moment on, no time was skipped: {error}"))),
            Ok(obstacle) if true_time > SLOW_RUN.max(skipped) => {
                let why = match obstacle {
                    Obstacle::Activity => "some thread ran, or polled every millisecond",
                    Obstacle::Tcp => "TCP had data to deliver, or a keepalive to send",
                    Obstacle::TrueWait => {
                        "a program with the machine's clocks waited, or a start was delayed"
                    }
                };
                notes.push(warning::note(&format!(
                    "little time was skipped, since {why} for most of the run"
                )));
            }
            Ok(_) => {}
        }
        if skipped > FILE_TIME_LAG
            && self.nodes().into_iter().any(|node| self.has_written_files(node))
        {
            notes.push(warning::note(&format!(
                "the times of files ended {} behind the clocks, which matters if the system expires files by their age",
                roughly(skipped)
            )));
        }
        notes
    }
}

impl Surroundings for Cluster {
    fn interceptors(&self) -> Vec<(NodeId, Option<Pid>)> {
        self.processes.interceptors()
    }

    fn separates(&self, one: Party, other: Party) -> bool {
        // A paused node accepts no connection once its backlog is full.
        let is_paused = matches!(other, Party::Node(node) if self.processes.has_paused(node));
        is_paused || self.shaper.separates(one, other)
    }

    fn needs_keepalive(&self, local: SocketAddr, remote: SocketAddr, after: Duration) -> bool {
        after <= self.rules.unwrap_or_default().deadline && self.half_open.has(local, remote)
    }
}
