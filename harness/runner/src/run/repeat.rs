//! Runs one plan several times, and counts how often a result occurred.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use danso_engine::record::progress::Interrupt;
use danso_record::Judgement;
use danso_vocab::Plan;
use danso_vocab::words::counted;

use crate::common::observer::{Activity, Observer};
use crate::plan::closing;
use crate::run::child::{self, ChildResult, ChildSpec};

/// Time besides the load: starting, healing, closing operations, checking within its usual limit.
const MAX_OVERHEAD: Duration = Duration::from_secs(180);

/// One run of the plan.
pub struct Attempt {
    /// Its number, from 1.
    pub number: u32,
    /// How its process ended.
    pub ended: ChildResult,
}

impl Attempt {
    /// The names of the anomalies that were found.
    pub fn anomalies(&self) -> BTreeSet<String> {
        self.ended.judgement.as_ref().map(anomalies).unwrap_or_default()
    }
}

/// The names of all anomalies.
pub fn anomalies(judgement: &Judgement) -> BTreeSet<String> {
    let found = judgement.anomalies();
    found.map(|anomaly| anomaly.name.to_string()).collect()
}

/// How to repeat.
pub struct Repeat<'a> {
    /// What to run.
    pub plan: &'a Plan,
    /// The maximum number of runs.
    pub times: u32,
    /// The number of concurrent runs.
    pub jobs: u32,
    /// A folder for the plan and the run folders.
    pub out: &'a Path,
    /// Ends the runs early.
    pub interrupt: &'a Interrupt,
    /// Receives messages and progress.
    pub observer: &'a dyn Observer,
}

impl Repeat<'_> {
    /// Runs the plan until `times` is reached, `stop_load` returns true for a run, or a signal
    /// arrives. `shown` is called with each run when it ends. Returns them in order of their
    /// numbers.
    ///
    /// # Errors
    /// If a run cannot be started.
    pub fn run(
        &self,
        shown: impl Fn(&Attempt) + Sync,
        stop_load: impl Fn(&Attempt) -> bool + Sync,
    ) -> anyhow::Result<Vec<Attempt>> {
        let file = self.out.join("plan.json");
        child::write_plan(self.plan, &file)?;
        let args = [file.to_string_lossy().into_owned()];
        let (next, over) = (AtomicU32::new(1), AtomicBool::new(false));
        let done = Mutex::new(BTreeMap::new());
        let count = Arc::new(AtomicU32::new(0));
        let _activity =
            self.observer.begin(Activity::Repeating { done: count.clone(), total: self.times });
        let one = |number: u32| -> anyhow::Result<()> {
            let spec = ChildSpec {
                args: &args,
                out: &self.out.join(number.to_string()),
                timeout: Some(
                    (self.plan.load.time * 2 + MAX_OVERHEAD)
                        .saturating_add(closing::extra_time(self.plan)),
                ),
            };
            let attempt = Attempt { number, ended: child::run(&spec, self.interrupt)? };
            count.fetch_add(1, Ordering::Relaxed);
            over.fetch_or(stop_load(&attempt), Ordering::Relaxed);
            let mut done = done.lock().unwrap_or_else(|poisoned| poisoned.into_inner());
            shown(&attempt);
            done.insert(number, attempt);
            Ok(())
        };
        let worker = || -> anyhow::Result<()> {
            while !over.load(Ordering::Relaxed) && self.interrupt.raised().is_none() {
                let number = next.fetch_add(1, Ordering::Relaxed);
                if number > self.times {
                    break;
                }
                if let Err(error) = one(number) {
                    over.store(true, Ordering::Relaxed);
                    return Err(error);
                }
            }
            Ok(())
        };
        in_parallel(0..self.jobs.clamp(1, self.times.max(1)), |_| worker())?;
        let done = done.into_inner().unwrap_or_else(|poisoned| poisoned.into_inner());
        Ok(done.into_values().collect())
    }
}

/// Does this work for all items at once, each in its own thread. Returns the results in their order.
///
/// # Errors
/// The first error, after all threads have ended.
pub fn in_parallel<T: Send, R: Send>(
    items: impl IntoIterator<Item = T>,
    work: impl Fn(T) -> anyhow::Result<R> + Sync,
) -> anyhow::Result<Vec<R>> {
    std::thread::scope(|scope| {
        let work = &work;
        let threads = Vec::from_iter(items.into_iter().map(|item| scope.spawn(move || work(item))));
        let panicked = |_| Err(anyhow::anyhow!("a run panicked; please report this"));
        threads.into_iter().map(|thread| thread.join().unwrap_or_else(panicked)).collect()
    })
}

/// A number of occurrences out of a number of runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Frequency {
    /// The number of runs with the anomaly.
    pub found: u32,
    /// The number of all runs.
    pub of: u32,
}

impl Frequency {
    /// The interval that contains the true share in 95 of 100 cases, by Wilson's score interval:
    /// unlike the usual one it is accurate for few runs, and for none or all of them.
    pub fn interval(self) -> (f64, f64) {
        const Z: f64 = 1.959_964;
        if self.of == 0 {
            return (0.0, 1.0);
        }
        let (n, p) = (f64::from(self.of), self.share());
        let scale = 1.0 + Z * Z / n;
        let middle = (p + Z * Z / (2.0 * n)) / scale;
        let half = Z / scale * (p * (1.0 - p) / n + Z * Z / (4.0 * n * n)).sqrt();
        ((middle - half).max(0.0), (middle + half).min(1.0))
    }

    /// The observed share; 0 without runs.
    pub fn share(self) -> f64 {
        if self.of == 0 { 0.0 } else { f64::from(self.found) / f64::from(self.of) }
    }
}

/// As in `4 of 5 runs (80 %; in the long run probably 38–96 %)`.
impl fmt::Display for Frequency {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let percent = |share: f64| (share * 100.0).round();
        let (low, high) = self.interval();
        write!(
            out,
            "{} of {} ({} %; in the long run probably {}–{} %)",
            self.found,
            counted(self.of, "run"),
            percent(self.share()),
            percent(low),
            percent(high)
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rate_says_how_sure_it_is() {
        let rate = |found, of| Frequency { found, of }.to_string();
        assert_eq!(rate(4, 5), "4 of 5 runs (80 %; in the long run probably 38–96 %)");
        assert_eq!(rate(0, 5), "0 of 5 runs (0 %; in the long run probably 0–43 %)");
        assert_eq!(rate(1, 1), "1 of 1 run (100 %; in the long run probably 21–100 %)");
        assert_eq!(rate(0, 0), "0 of 0 runs (0 %; in the long run probably 0–100 %)");
        let (low, high) = Frequency { found: 50, of: 100 }.interval();
        assert!((low - 0.403_8).abs() < 1e-3 && (high - 0.596_2).abs() < 1e-3);
    }
}
