//! [`Runs`]: the run folders below the root, each with a summary.

use std::collections::HashMap;
use std::fs::{File, Metadata};
use std::io::{self, Read, Seek, SeekFrom};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, SystemTime};

use danso_record::Judgement;
use danso_reports::browse::{Listed, Run, State};
use danso_runner::run::run_lock;
use danso_vocab::codec::json;
use danso_vocab::{Plan, Timestamp};

use super::root::{Entry, Found, RelativePath, Root, entries};

/// The maximum number of bytes of a plan or of results.
const MAX_FILE_BYTES: u64 = 64 << 20;
/// The maximum number of folders to search, and their depth: the runs of a suite are seven levels
/// down.
const MAX_FOLDERS: usize = 100_000;
const MAX_DEPTH: usize = 10;
/// The number of bytes at the end of a history that are searched for its last line.
const TAIL_BYTES: u64 = 64 << 10;

/// The run folders below a root. Their data is cached until the files change.
pub(super) struct Runs {
    root: Arc<Root>,
    known: Mutex<HashMap<RelativePath, Known>>,
}

struct Known {
    stamp: Stamp,
    run: Arc<Run>,
}

/// The modification times and lengths of plan and results.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Stamp {
    plan: (Option<SystemTime>, u64),
    results: Option<(Option<SystemTime>, u64)>,
}

/// The run folders that were found.
#[derive(Default)]
pub(super) struct All {
    /// The newest first.
    pub(super) runs: Vec<Arc<Run>>,
    pub(super) suites: Vec<Listed>,
    pub(super) hunts: Vec<Listed>,
    /// Whether the search reached its limit.
    pub(super) cut: bool,
}

impl Runs {
    pub(super) fn new(root: Arc<Root>) -> Runs {
        Runs { root, known: Mutex::default() }
    }

    /// All runs.
    ///
    /// # Errors
    /// If the root cannot be read.
    pub(super) fn all(&self) -> io::Result<All> {
        let mut found = All::default();
        let mut places = Vec::new();
        let mut todo = vec![(RelativePath::ROOT, 0)];
        let mut looked = 0;
        while let Some((place, depth)) = todo.pop() {
            looked += 1;
            if looked > MAX_FOLDERS {
                found.cut = true;
                break;
            }
            let listed = self.root.folder(&place).and_then(|folder| entries(&folder));
            let listed = match listed {
                Ok(listed) => listed,
                Err(error) if depth == 0 => return Err(error),
                // It may have been removed in the meantime, or belong to another user.
                Err(_) => continue,
            };
            if is_run(&listed) {
                places.push(place);
                continue;
            }
            if is_hunt(&listed) {
                found.hunts.push(Listed { path: place.to_string() });
            }
            if is_suite(&listed) {
                found.suites.push(Listed { path: place.to_string() });
            }
            let below = listed.iter().filter(|e| e.is_folder && !e.name.starts_with('.'));
            if depth < MAX_DEPTH {
                todo.extend(below.map(|e| (place.join(&e.name), depth + 1)));
            }
        }
        found.runs = places.iter().filter_map(|place| self.read(place).ok()).collect();
        found.runs.sort_by(|a, b| (&b.began, &b.path).cmp(&(&a.began, &a.path)));
        found.hunts.sort_by(|a, b| b.path.cmp(&a.path));
        found.suites.sort_by(|a, b| b.path.cmp(&a.path));
        let mut known = self.known.lock().unwrap_or_else(PoisonError::into_inner);
        let exists: std::collections::HashSet<&RelativePath> = places.iter().collect();
        known.retain(|place, _| exists.contains(place));
        Ok(found)
    }

    /// Whether there is a run folder at a path, and not inside the files of another run.
    pub(super) fn is_run(&self, place: &RelativePath) -> bool {
        let mut above = place.upwards();
        above.next().is_some_and(|place| self.has(&place, is_run))
            && !above.any(|place| self.has(&place, is_run))
    }

    /// Whether there is a hunt's folder at a path, and not inside the files of a run.
    pub(super) fn is_hunt(&self, place: &RelativePath) -> bool {
        self.has(place, is_hunt) && !place.upwards().any(|place| self.has(&place, is_run))
    }

    /// Whether there is a suite's folder at a path, and not inside the files of a run.
    pub(super) fn is_suite(&self, place: &RelativePath) -> bool {
        self.has(place, is_suite) && !place.upwards().any(|place| self.has(&place, is_run))
    }

    fn has(&self, place: &RelativePath, what: fn(&[Entry]) -> bool) -> bool {
        self.root.folder(place).and_then(|f| entries(&f)).is_ok_and(|listed| what(&listed))
    }

    /// The run at a path.
    ///
    /// # Errors
    /// If there is no run folder.
    pub(super) fn read(&self, place: &RelativePath) -> io::Result<Arc<Run>> {
        let folder = self.root.folder(place)?;
        let plan = self.root.file(&place.join("plan.json"))?.1;
        // Checked before the results are searched: the run can at most end in between.
        let lives = run_lock::is_held(&folder)?;
        let results = self.root.file(&place.join("results.json")).ok().map(|(_, about)| about);
        let stamp = Stamp { plan: written(&plan), results: results.as_ref().map(written) };
        let mut known = self.known.lock().unwrap_or_else(PoisonError::into_inner);
        let old = known.get(place).filter(|known| known.stamp == stamp);
        let run = match old {
            Some(old) => old.run.clone(),
            None => {
                let run = Arc::new(self.fresh(place, &plan, results.is_some()));
                known.insert(place.clone(), Known { stamp, run: run.clone() });
                run
            }
        };
        drop(known);
        if results.is_some() || run.state == State::Damaged {
            return Ok(run);
        }
        Ok(Arc::new((*run).clone().unfinished(lives, self.lasted(place))))
    }

    fn fresh(&self, place: &RelativePath, about: &Metadata, is_over: bool) -> Run {
        let leaf = place.split().map_or("", |(_, leaf)| leaf);
        let judgement = is_over.then(|| self.judgement(place));
        let began = began(leaf, about);
        let run = Run::new(place.to_string(), began, &self.plan(place), judgement.as_ref());
        Run { lasted: judgement.and_then(|_| self.lasted(place)), ..run }
    }

    /// A run's plan.
    ///
    /// # Errors
    /// If it cannot be read: the reason.
    pub(super) fn plan(&self, place: &RelativePath) -> Result<Plan, String> {
        let bytes = self.root.read(&place.join("plan.json"), MAX_FILE_BYTES);
        let bytes = bytes.map_err(|e| format!("plan.json cannot be read: {e}"))?;
        danso_migrate::plan(&bytes)
            .map_err(|e| format!("plan.json:{}:{}: {}", e.line, e.column, e.message))
    }

    /// A run's results.
    ///
    /// # Errors
    /// If they cannot be read: the reason.
    pub(super) fn judgement(&self, place: &RelativePath) -> Result<Judgement, String> {
        let bytes = self.root.read(&place.join("results.json"), MAX_FILE_BYTES);
        let bytes = bytes.map_err(|e| format!("results.json cannot be read: {e}"))?;
        danso_migrate::results(&bytes).map_err(|error| error.in_file(&"results.json"))
    }

    /// The time of the last event.
    fn lasted(&self, place: &RelativePath) -> Option<Duration> {
        let (file, about) = self.root.file(&place.join("history.jsonl")).ok()?;
        let text = end(file, about.len(), TAIL_BYTES).ok()?;
        let line = text.trim_end().rsplit('\n').find(|line| line.ends_with('}'))?;
        let time = json::from_str(line).ok()?.get("time")?.int()?;
        u64::try_from(time).ok().map(Duration::from_nanos)
    }
}

/// The last bytes of a file as text.
///
/// # Errors
/// If it cannot be read.
pub(super) fn end(mut file: File, len: u64, max_bytes: u64) -> io::Result<String> {
    file.seek(SeekFrom::Start(len.saturating_sub(max_bytes)))?;
    let mut bytes = Vec::new();
    file.take(max_bytes).read_to_end(&mut bytes)?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

fn has(listed: &[Entry], name: &str) -> bool {
    listed.iter().any(|entry| !entry.is_folder && entry.name == name)
}

/// A plan without other files is not a run, but one that a user stored.
fn is_run(listed: &[Entry]) -> bool {
    has(listed, "plan.json")
        && ["danso.log", "history.jsonl", "results.json"].iter().any(|name| has(listed, name))
}

fn is_hunt(listed: &[Entry]) -> bool {
    has(listed, "hunt.json") && has(listed, "report.html")
}

fn is_suite(listed: &[Entry]) -> bool {
    has(listed, "suite.json") && has(listed, "index.html")
}

fn written(about: &Metadata) -> (Option<SystemTime>, u64) {
    (about.modified().ok(), about.len())
}

/// When a run began: from the name of its folder, or else from its plan's modification time.
pub(crate) fn began(leaf: &str, plan: &Metadata) -> String {
    let named = leaf.get(..16).and_then(|stamp| stamp.parse().ok());
    let time = named.or_else(|| plan.modified().ok().map(Timestamp::from));
    time.map(|time| format!("{} {}", time.date(), time.time_of_day())).unwrap_or_default()
}

/// Whether a path exists.
pub(super) fn exists(root: &Root, place: &RelativePath) -> bool {
    matches!(root.find(place), Ok(Found::File(..)))
}
