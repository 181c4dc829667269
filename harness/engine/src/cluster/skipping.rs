//! The cluster in a run with `skip-idle`: what the timekeeper asks of it, and what the run records.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use danso_record::notes::{Recorded, SkippedTime, roughly};
use danso_sandbox::clock::skipping::{self, Delays, Obstacle, Surroundings, Timekeeper};
use danso_sandbox::network::Party;
use danso_vocab::plan::IdleTime;
use danso_vocab::{NodeId, Note, warning};
use nix::unistd::Pid;

use super::Cluster;

/// A run that has taken this long says why, if it has skipped little or something has woken up often.
const SLOW_RUN: Duration = Duration::from_secs(60);
const MANY_WAKEUPS_PER_SECOND: f64 = 5.0;
/// It warns of the times of files once they are this far behind.
const FILE_TIME_LAG: Duration = Duration::from_secs(300);

impl Cluster {
    /// What its run does with idle time.
    pub(crate) fn idle_time(&self) -> IdleTime {
        self.rules.idle_time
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
        let delays = timekeeper.finish();
        let (passed, skipped) = (base.elapsed(), skipping::skipped());
        let true_time = passed.saturating_sub(skipped);
        let millis = |time: Duration| time.as_millis() as u64;
        let mut notes =
            vec![SkippedTime { passed_ms: millis(passed), true_ms: millis(true_time) }.note()];
        let slowness = match delays {
            Ok(delays) => explain_slowness(&delays, true_time, skipped, |it| self.roles.label(it)),
            Err(error) => Some(format!("from some moment on, no time was skipped: {error}")),
        };
        notes.extend(slowness.map(|text| warning::note(&text)));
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

/// Why a run was slow, if it was and the cause is known.
fn explain_slowness(
    delays: &Delays,
    true_time: Duration,
    skipped: Duration,
    label: impl Fn(NodeId) -> String,
) -> Option<String> {
    if true_time <= SLOW_RUN {
        return None;
    }
    if skipped < true_time {
        let (obstacle, _) = delays.obstacles.iter().max_by_key(|(_, time)| **time)?;
        let why = match obstacle {
            Obstacle::Activity => "some thread ran, or polled every millisecond",
            Obstacle::Tcp => "TCP had data to deliver, or a keepalive to send",
            Obstacle::TrueWait => {
                "a program with the machine's clocks waited, or a start was delayed"
            }
        };
        return Some(format!("little time was skipped, since {why} for most of the run"));
    }
    let passed = true_time + skipped;
    let (node, count) = delays.wakeups.iter().max_by_key(|(_, count)| **count)?;
    let rate = *count as f64 / passed.as_secs_f64();
    if rate < MANY_WAKEUPS_PER_SECOND {
        return None;
    }
    let who = node.map_or_else(|| "clients, checks or danso itself".to_owned(), label);
    let speed = passed.div_duration_f64(true_time);
    Some(format!(
        "time passed only {speed:.0} times as fast, since {who} woke up {rate:.0} times a second"
    ))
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
        after <= self.rules.deadline && self.half_open.has(local, remote)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slow_run_names_its_longest_obstacle_or_who_woke_up_most_often() {
        let time = Duration::from_secs;
        let delays = Delays {
            obstacles: [(Obstacle::Activity, time(10)), (Obstacle::Tcp, time(70))].into(),
            wakeups: [(None, 2_000), (Some(NodeId(1)), 6_000), (Some(NodeId(2)), 60_000)].into(),
        };
        let explain = |true_time, skipped| {
            explain_slowness(&delays, time(true_time), time(skipped), |node| node.to_string())
        };
        assert_eq!(
            explain(80, 1_120).unwrap(),
            "time passed only 15 times as fast, since n2 woke up 50 times a second"
        );
        assert!(explain(80, 70).unwrap().contains("since TCP had data to deliver"));
        assert_eq!(explain(50, 1_120), None);
        assert_eq!(explain(80, 86_400), None);
    }
}
