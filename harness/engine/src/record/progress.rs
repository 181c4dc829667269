//! [`Monitor`]: the current state of a run, for display; and [`Interrupt`]: how to request its end.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use danso_sandbox::task::lock;
use danso_vocab::history::Counts;
use danso_vocab::{FaultId, NodeId, Outcome};
use tokio::sync::watch;

/// Live figures of a run. Written by the engine, read by a display.
#[derive(Debug, Default)]
pub struct Monitor {
    ok: AtomicU64,
    fail: AtomicU64,
    info: AtomicU64,
    phase: Mutex<String>,
    entered: Mutex<Option<Instant>>,
    detail: Mutex<Option<String>>,
    active: Mutex<BTreeMap<FaultId, String>>,
    /// Since when some fault has been active without a pause.
    disturbed: watch::Sender<Option<tokio::time::Instant>>,
    crashes: Mutex<BTreeMap<NodeId, String>>,
}

impl Monitor {
    /// Operations so far.
    pub fn counts(&self) -> Counts {
        Counts {
            ok: self.ok.load(Ordering::Relaxed),
            fail: self.fail.load(Ordering::Relaxed),
            info: self.info.load(Ordering::Relaxed),
        }
    }

    /// The current phase: `starting`, `first operations`, `load`, `pairs`, `heal`, `closing`,
    /// `end`, `checks`, `recovery` or `stopping`.
    pub fn phase(&self) -> String {
        lock(&self.phase).clone()
    }

    /// How long the current phase has lasted.
    pub fn time_in_phase(&self) -> Duration {
        lock(&self.entered).map(|since| since.elapsed()).unwrap_or_default()
    }

    /// What the current phase is waiting for, if that is known.
    pub fn detail(&self) -> Option<String> {
        lock(&self.detail).clone()
    }

    /// Sets [`Monitor::detail`] until the next phase begins.
    pub fn set_detail(&self, detail: Option<String>) {
        *lock(&self.detail) = detail;
    }

    /// The faults active now, in words.
    pub fn active(&self) -> Vec<String> {
        lock(&self.active).values().cloned().collect()
    }

    /// The first node that has exited on its own and is still down, with its last words.
    pub fn crash(&self) -> Option<String> {
        lock(&self.crashes).values().next().cloned()
    }

    pub(crate) fn add_crash(&self, node: NodeId, description: String) {
        lock(&self.crashes).insert(node, description);
    }

    pub(crate) fn remove_crash(&self, node: NodeId) {
        lock(&self.crashes).remove(&node);
    }

    pub(crate) fn count(&self, outcome: &Outcome) {
        let counter = match outcome {
            Outcome::Ok(_) => &self.ok,
            Outcome::Fail(_) => &self.fail,
            Outcome::Info(_) => &self.info,
        };
        counter.fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn enter(&self, phase: &str) {
        phase.clone_into(&mut lock(&self.phase));
        *lock(&self.entered) = Some(Instant::now());
        self.set_detail(None);
    }

    pub(crate) fn fault(&self, id: FaultId, words: Option<String>) {
        let mut active = lock(&self.active);
        match words {
            Some(words) => drop(active.insert(id, words)),
            None => drop(active.remove(&id)),
        }
        self.disturbed.send_modify(|since| {
            *since = if active.is_empty() {
                None
            } else {
                since.or_else(|| Some(tokio::time::Instant::now()))
            };
        });
    }

    /// Since when some fault has been active. It changes whenever a fault begins or ends.
    pub(crate) fn disturbed(&self) -> watch::Receiver<Option<tokio::time::Instant>> {
        self.disturbed.subscribe()
    }
}

/// A request to end the run early: heal, stop, but still check and report.
#[derive(Clone, Debug)]
pub struct Interrupt {
    sender: Arc<watch::Sender<Option<String>>>,
}

impl Default for Interrupt {
    fn default() -> Self {
        Interrupt { sender: Arc::new(watch::Sender::new(None)) }
    }
}

impl Interrupt {
    /// Requests the end of the run, with the reason for the report. The first reason is kept.
    pub fn raise(&self, reason: &str) {
        self.sender.send_if_modified(|current| {
            let first = current.is_none();
            if first {
                *current = Some(reason.to_owned());
            }
            first
        });
    }

    /// Why the run should end, if it should.
    pub fn raised(&self) -> Option<String> {
        self.sender.borrow().clone()
    }

    /// Waits until the run should end.
    pub async fn wait(&self) {
        let mut receiver = self.sender.subscribe();
        // `self` owns the sender, so this cannot fail during the wait.
        let _ = receiver.wait_for(Option::is_some).await;
    }
}
