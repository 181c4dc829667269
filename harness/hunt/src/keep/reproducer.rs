//! [`Reproducer`]: the smallest test of a bug that a hunt has found.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use danso_engine::record::progress::Interrupt;
use danso_record::hunt::UnsyncedWrites;
use danso_record::shard::Shard;
use danso_runner::run::child;
use danso_runner::run::repeat::Frequency;
use danso_runner::shrink::deadline::Deadline;
use danso_runner::shrink::others::OtherRuns;
use danso_runner::shrink::summary::{ShrinkRequest, ShrinkSummary};
use danso_vocab::Plan;

use crate::experiment::Purpose;
use crate::experiment::conditions::Conditions;
use crate::experiment::site::Experiment;

/// How often the original plan and each smaller one are run.
const TRIES: &str = "2";
/// How often a test must show its anomaly in a row. One that does so in 7 of 10 runs passes this
/// with a chance of 1 in 6.
pub(crate) const CONFIRMATIONS: u32 = 5;
/// The name of the smallest history, in the run folder.
const SHRUNK_HISTORY: &str = "shrunk.jsonl";
/// The longest time to look for it, and the time that it gets if the budget is spent.
const MAX_HISTORY_TIME: Duration = Duration::from_secs(60);
const MIN_HISTORY_TIME: Duration = Duration::from_secs(2);
/// How long the run may take that is in progress when the budget is spent, if it hangs.
const LAST_RUN_TIMEOUT: Duration = Duration::from_secs(300);

/// The smallest test of an anomaly.
#[derive(Clone, Debug, Default)]
pub(crate) struct Reproducer {
    /// The few operations of the recorded history that prove the anomaly.
    pub(crate) history: Option<PathBuf>,
    /// The test file, or a plan if no test file can express it.
    pub(crate) file: Option<PathBuf>,
    /// Whether that file is from before this hunt.
    pub(crate) is_old: bool,
    /// Whether the test has all faults of the run that showed the anomaly.
    pub(crate) is_whole: bool,
    /// The folder of a run of the test that has shown the anomaly.
    pub(crate) run: Option<PathBuf>,
    /// How often the anomaly recurred, or why there is no smaller test.
    pub(crate) words: String,
    /// Which settings it needs, if that was found out.
    pub(crate) settings: Option<String>,
    /// The experiment that causes it, with the plan of one round, if that was found out.
    pub(crate) cause: Option<(Experiment, Plan)>,
    /// The conditions and the writes in a run of the test, if there was time for one.
    pub(crate) state: Option<(Conditions, Option<UnsyncedWrites>)>,
    /// How often it recurred, if that was counted.
    pub(crate) rate: Option<Frequency>,
    /// The names of the anomalies of the same run that it does not show: they may have another cause.
    pub(crate) unshown: BTreeSet<String>,
    /// The runs of this work that have shown other anomalies.
    pub(crate) side_runs: Vec<SideRun>,
}

/// A run that has shown another anomaly than the one that it was made for.
#[derive(Clone, Debug)]
pub(crate) struct SideRun {
    pub(crate) folder: PathBuf,
    /// The deadline that it had.
    pub(crate) deadline: Deadline,
    /// Its plan, with the deadline of the test.
    pub(crate) plan: Plan,
    pub(crate) purpose: Purpose,
}

/// The limits of [`shrink`].
pub(crate) struct ShrinkLimits<'a> {
    /// A folder for this alone.
    pub(crate) out: &'a Path,
    /// The time of the search.
    pub(crate) budget: Duration,
    /// No run starts after this.
    pub(crate) deadline: Instant,
    pub(crate) clusters: usize,
    pub(crate) confirmations: u32,
    pub(crate) interrupt: &'a Interrupt,
}

impl Reproducer {
    /// How often the anomaly recurred, and whether that was with all faults of its run; or why there is
    /// no test.
    pub(crate) fn recurrence(&self) -> String {
        let is_counted = self.file.is_some() && self.rate.is_some();
        format!("{}{}", self.words, if self.is_whole && is_counted { "; not shrunk" } else { "" })
    }
}

/// Where the test of an anomaly is written: in `folder`, with a name that is neither in use nor
/// `reserved`. Shards use different numbers, so that their tests can be put into one folder.
pub(crate) fn free_file(
    folder: &Path,
    stem: &str,
    reserved: &[&Path],
    shard: Option<Shard>,
) -> PathBuf {
    let name = |i: u32| match i {
        1 => format!("{stem}.toml"),
        _ => format!("{stem}-{i}.toml"),
    };
    let free = |path: &PathBuf| {
        !path.exists() && !path.with_extension("json").exists() && !reserved.contains(&&**path)
    };
    let mut files = (1..)
        .filter(|i| shard.is_none_or(|it| it.has(u64::from(i - 1_u32))))
        .map(|i| folder.join(name(i)));
    files.find(free).unwrap_or_else(|| folder.join(name(1)))
}

/// Repeats a run with smaller and smaller plans, by `danso shrink --schedule`, and writes the
/// smallest one that still shows the requested anomaly to `test`, which extends `base`. Also returns
/// the runs with other anomalies.
///
/// # Errors
/// If danso cannot start itself, or `out` cannot be written.
pub(crate) fn shrink(
    run: &Path,
    request: &ShrinkRequest,
    (test, base): (&Path, Option<&Path>),
    limits: ShrinkLimits<'_>,
) -> anyhow::Result<(Reproducer, OtherRuns)> {
    let ShrinkLimits { out, budget, deadline, clusters, confirmations, interrupt } = limits;
    let left = || deadline.saturating_duration_since(Instant::now());
    let jobs = format!("--jobs={clusters}");
    let confirm = format!("--confirm={confirmations}");
    let limit = format!("--time-limit={}ms", left().as_millis());
    let search = format!("--budget={}ms", budget.as_millis());
    let flags = ["--schedule", "--tries", TRIES, &confirm, &jobs, &search, &limit, "--test"];
    let words = [OsStr::new("shrink"), run.as_os_str()].into_iter().chain(flags.map(OsStr::new));
    let words = words.chain([test.as_os_str(), OsStr::new("--runs"), out.as_os_str()]);
    let (printed, summary) = (out.join("shrink.txt"), out.join("shrink.json"));
    let request_file = out.join("request.json");
    request.write(&request_file)?;
    let words = words.chain([OsStr::new("--request"), request_file.as_os_str()]);
    let words = words.chain([OsStr::new("--summary"), summary.as_os_str()]);
    let words =
        words.chain(base.into_iter().flat_map(|it| [OsStr::new("--extends"), it.as_os_str()]));
    child::command(words, &printed, Some(left() + LAST_RUN_TIMEOUT), interrupt)?;
    let output = std::fs::read(&printed).unwrap_or_default();
    let mut summary = ShrinkSummary::read(&summary)?;
    let others = std::mem::take(&mut summary.others);
    Ok((smallest(test, summary, &String::from_utf8_lossy(&output)), others))
}

/// Writes the operations that prove the anomaly to a file in the run folder. Only some kinds of
/// histories can be shrunk.
///
/// # Errors
/// As [`shrink`].
pub(crate) fn shrink_history(
    run: &Path,
    out: &Path,
    deadline: Instant,
    interrupt: &Interrupt,
) -> anyhow::Result<Option<PathBuf>> {
    let left = deadline.saturating_duration_since(Instant::now());
    let timeout = left.clamp(MIN_HISTORY_TIME, MAX_HISTORY_TIME);
    let file = run.join(SHRUNK_HISTORY);
    let words = [OsStr::new("shrink"), run.as_os_str(), OsStr::new("--out"), file.as_os_str()];
    child::command(words, &out.join("history.txt"), Some(timeout), interrupt)?;
    Ok(Some(file).filter(|file| file.is_file()))
}

/// The result of `danso shrink --schedule`, from its files. Without a test, the last line of its
/// output says why.
fn smallest(test: &Path, summary: ShrinkSummary, output: &str) -> Reproducer {
    let plan = test.with_extension("json");
    let file = [test.to_owned(), plan].into_iter().find(|file| file.is_file());
    let ShrinkSummary { rate, settings, is_whole, run, .. } = summary;
    let words = match &file {
        Some(_) => rate.map(|rate| rate.to_string()),
        None => output.lines().map(str::trim).rfind(|line| !line.is_empty()).map(str::to_owned),
    };
    let words = words.unwrap_or_default();
    Reproducer { file, is_whole, run, words, settings, rate, ..Reproducer::default() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_shrink_says_is_read() {
        let dir = tempfile::tempdir().unwrap();
        let test = free_file(dir.path(), "stale-read", &[], None);
        let file = dir.path().join("shrink.json");
        let summary = || ShrinkSummary::read(&file).unwrap();
        assert_eq!(
            smallest(&test, summary(), "a\nnot again in 2 runs\n\n").words,
            "not again in 2 runs"
        );
        std::fs::write(&test, "").unwrap();
        ShrinkSummary { rate: Some(Frequency { found: 2, of: 3 }), ..ShrinkSummary::default() }
            .write(&file)
            .unwrap();
        let found = smallest(&test, summary(), "any words");
        assert_eq!(found.words, "2 of 3 runs (67 %; in the long run probably 21–94 %)");
        assert_eq!(found.rate, Some(Frequency { found: 2, of: 3 }));
        assert_eq!(found.file.as_ref(), Some(&test));
        assert_eq!(found.recurrence(), found.words);
        let whole = smallest(&test, ShrinkSummary { is_whole: true, ..summary() }, "");
        assert_eq!(whole.recurrence(), format!("{}; not shrunk", found.words));
        assert_eq!(
            free_file(dir.path(), "stale-read", &[], None),
            dir.path().join("stale-read-2.toml")
        );
    }
}
