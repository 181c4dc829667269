//! [`Shards`]: the folders of suites and hunts, merged into one suite. Each bug of a hunt becomes a
//! test, and so does each reason why the shards are not a whole.
//!
//! They are not a whole if one is missing, unfinished, unreadable or there twice, or if they began
//! more than a day apart. They must also agree in their number, their tests and options, the
//! version of danso, and the `--seed` of a suite. A shard without tests does not affect the result.

mod bugs;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::Duration;

use danso_judge::system::listed;
use danso_record::hunt::NEW_TESTS;
use danso_record::shard::Shard;
use danso_reports::hunt::{self, HuntResult};
use danso_reports::suite::{self, Outcome, State, Suite, Test, Try};
use danso_runner::common::error::usage;
use danso_runner::common::files::{children, relative};
use danso_vocab::{Timestamp, Verdict};

use self::bugs::MergedBugs;
use super::store;

const SUITE: &str = "suite.json";
const HUNT: &str = "hunt.json";

/// The file that marks the folder of a merged report, and lists its shards.
const SOURCES: &str = "shards.txt";

/// How far below the named folders shards are found.
const MAX_DEPTH: usize = 6;

/// Shards that began further apart may have tested different code.
const MAX_SPREAD: Duration = Duration::from_secs(24 * 3600);

/// See the [module](self).
pub(crate) struct Shards {
    /// Their canonical paths.
    folders: BTreeSet<PathBuf>,
    /// The named folders that have none.
    empty: Vec<PathBuf>,
}

/// A merged report.
pub(crate) struct Merged {
    pub(crate) suite: Suite,
    /// The copies of the tests that its hunts have written.
    pub(crate) new_tests: Vec<PathBuf>,
}

fn search(folder: &Path, depth: usize, found: &mut Vec<PathBuf>) -> std::io::Result<()> {
    let has = |name| folder.join(name).is_file();
    if has(SOURCES) || has("plan.json") || has("history.jsonl") || !folder.is_dir() {
        return Ok(());
    }
    if has(SUITE) || has(HUNT) {
        found.push(folder.canonicalize()?);
        return Ok(());
    }
    // An archive may have a copy in place of the link `latest`.
    let is_searched =
        |it: &&PathBuf| depth < MAX_DEPTH && !it.is_symlink() && !it.ends_with("latest");
    children(folder)?.iter().filter(is_searched).try_for_each(|it| search(it, depth + 1, found))
}

impl Shards {
    /// Those in and below these folders.
    ///
    /// # Errors
    /// If a folder cannot be read.
    pub(crate) fn find(named: &[PathBuf]) -> anyhow::Result<Shards> {
        let mut shards = Shards { folders: BTreeSet::new(), empty: Vec::new() };
        for folder in named {
            let mut found = Vec::new();
            search(folder, 0, &mut found).map_err(|e| {
                usage(format!("{}: {e}; make all of it readable", folder.display()))
            })?;
            shards.empty.extend(found.is_empty().then(|| folder.clone()));
            shards.folders.extend(found);
        }
        Ok(shards)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.folders.is_empty()
    }

    /// Writes the merged report into `out`.
    ///
    /// # Errors
    /// If there are no shards, or it cannot be written.
    pub(crate) fn merge(
        &self,
        out: &Path,
        junit: Option<&Path>,
        reproduce: String,
    ) -> anyhow::Result<Merged> {
        if self.is_empty() {
            return Err(usage(format!(
                "none of these folders has a {SUITE} or {HUNT}: name those of suites or hunts, or a single run"
            )));
        }
        let root = self
            .prepare(out)
            .map_err(|e| usage(format!("--out {}: {e}; name a new folder", out.display())))?;
        let mut all = Suite { reproduce, state: State::Ended, ..Suite::default() };
        let (mut wholes, mut bugs) =
            (BTreeMap::<(String, bool), Vec<Shard>>::new(), MergedBugs::default());
        all.tests.extend(self.empty.iter().map(|it| {
            doubt(
                &it.to_string_lossy(),
                "it has no suite and no hunt: is a shard missing?".to_owned(),
            )
        }));
        let mut starts = BTreeMap::<_, BTreeSet<String>>::new();
        for folder in &self.folders {
            match read(folder) {
                Ok(part) => {
                    // The suite of a folder has the name of its checkout, which may differ.
                    let same = wholes.iter().find(|(_, all)| {
                        all.first()
                            .zip(part.shard)
                            .is_some_and(|(a, b)| a.fingerprint == b.fingerprint)
                    });
                    let key = same
                        .map_or((part.name.clone(), part.file.is_some()), |(key, _)| key.clone());
                    if part.shard.is_some() {
                        starts.entry(key.clone()).or_default().insert(part.started.clone());
                    }
                    wholes.entry(key).or_default().extend(part.shard);
                    add(&mut all, part, (folder, &root), &mut bugs);
                }
                Err(why) => all.tests.push(doubt(&folder.to_string_lossy(), why)),
            }
        }
        for (key @ (name, _), shards) in &wholes {
            let why = mismatch(shards).or_else(|| spread(starts.get(key)?));
            all.tests.extend(why.map(|why| doubt(&format!("the shards of {name}"), why)));
        }
        all.name = Vec::from_iter(wholes.into_keys().map(|(name, _)| name)).join(", ");
        let new_tests = bugs.conclude(&mut all.tests, out)?;
        store::write(&all, out, junit)?;
        Ok(Merged { suite: all, new_tests })
    }

    /// Creates the folder of the report, or clears that of an earlier one. Returns its canonical path.
    fn prepare(&self, out: &Path) -> anyhow::Result<PathBuf> {
        std::fs::create_dir_all(out)?;
        let (tests, root) = (out.join(NEW_TESTS), out.canonicalize()?);
        anyhow::ensure!(
            out.join(SOURCES).is_file() || children(out)?.is_empty(),
            "it has other files"
        );
        if tests.is_dir() {
            std::fs::remove_dir_all(tests)?;
        }
        let sources = self.folders.iter().map(|it| format!("{}\n", relative(&root, it).display()));
        std::fs::write(out.join(SOURCES), sources.collect::<String>())?;
        Ok(root)
    }
}

/// A test that keeps the report from passing.
fn doubt(name: &str, reason: String) -> Test {
    Test {
        name: name.to_owned(),
        target: "shards".to_owned(),
        outcome: Outcome::Unknown,
        reason,
        ..Test::default()
    }
}

fn parse<T>(file: &Path, read: fn(&[u8]) -> Result<T, String>) -> Result<T, String> {
    let parsed =
        std::fs::read(file).map_err(|error| error.to_string()).and_then(|bytes| read(&bytes));
    parsed.map_err(|why| format!("{}: {why}; run that shard again", file.display()))
}

/// The suite in a folder. A hunt is a suite of one test.
fn read(folder: &Path) -> Result<Suite, String> {
    if folder.join(SUITE).is_file() {
        return parse(&folder.join(SUITE), suite::read);
    }
    let HuntResult {
        name, seed, reproduce, started, took_ms, over, verdict, reason, shard, ..
    } = parse(&folder.join(HUNT), hunt::read)?;
    let (verdict, took) = (Verdict::from_word(&verdict), Duration::from_millis(took_ms));
    let outcome = match verdict {
        Some(Verdict::Invalid) => Outcome::Failed,
        _ if !over => Outcome::Running,
        Some(Verdict::Valid) => Outcome::Passed,
        _ => Outcome::Unknown,
    };
    let tried = Try {
        explanation: None,
        outcome,
        reason: reason.clone(),
        verdict,
        anomalies: Vec::new(),
        took,
        folder: Some(".".to_owned()),
    };
    let test = Test {
        name: name.clone(),
        target: name.clone(),
        faults: "hunt".to_owned(),
        seed,
        reproduce,
        expected: Verdict::Valid.to_string(),
        outcome,
        reason,
        tries: vec![tried],
        ..Test::default()
    };
    let state = if over { State::Ended } else { State::Running };
    Ok(Suite { name, seed, started, took, state, shard, tests: vec![test], ..Suite::default() })
}

/// Adds the suite in `folder` to the report in `root`.
fn add(all: &mut Suite, part: Suite, (folder, root): (&Path, &Path), bugs: &mut MergedBugs) {
    if all.started.is_empty() || part.started < all.started {
        (all.started, all.seed) = (part.started, part.seed);
    }
    all.took = all.took.saturating_add(part.took);
    let shard = part.shard.map(|it| format!(", shard {it}")).unwrap_or_default();
    let has_run = part.tests.iter().any(|it| it.outcome.is_over())
        || part.tests.iter().all(|it| it.outcome == Outcome::Skipped);
    let unfinished = match part.state {
        State::Ended => (!has_run).then(|| "it had no time for any test".to_owned()),
        State::Running => Some("it is still running, or was killed".to_owned()),
        State::CutShort(why) => Some(why),
    };
    all.tests.extend(unfinished.map(|why| {
        doubt(&format!("the end of {}{shard}", part.name), format!("it did not finish: {why}"))
    }));
    for (i, mut test) in part.tests.into_iter().enumerate() {
        if test.outcome == Outcome::Running && test.tries.is_empty() {
            match unfinished_hunt(folder, i) {
                Ok(tries) => test.tries = tries,
                Err(why) => all.tests.push(doubt(&test.name, why)),
            }
        }
        let own = test.decisive().and_then(|it| Some(folder.join(it.folder.as_ref()?)));
        for path in test.tries.iter_mut().filter_map(|it| it.folder.as_mut()) {
            *path = relative(root, folder)
                .join(&path)
                .components()
                .collect::<PathBuf>()
                .to_string_lossy()
                .into_owned();
        }
        if test.outcome == Outcome::Unknown && part.unknown_passes {
            test.outcome = Outcome::Skipped;
        }
        if let Some(own) = own.filter(|it| it.join(HUNT).is_file()) {
            match parse(&own.join(HUNT), hunt::read).map(|hunt| bugs.add(&test, hunt, &own)) {
                Ok(true) => continue,
                Ok(false) => test.name += &shard,
                Err(why) => all.tests.push(doubt(&test.name, why)),
            }
        }
        all.tests.push(test);
    }
}

/// Why these shards are not a whole.
fn mismatch(shards: &[Shard]) -> Option<String> {
    let first = shards.first()?;
    if let Some(other) =
        shards.iter().find(|it| (it.count, it.fingerprint) != (first.count, first.fingerprint))
    {
        return Some(format!(
            "{first} and {other} do not match: give all shards the same tests, options, number of shards and version of danso"
        ));
    }
    let mut seen = BTreeSet::new();
    if let Some(twice) = shards.iter().find(|it| !seen.insert(it.index)) {
        return Some(format!(
            "{twice} is there more than once: name only the folders of one night"
        ));
    }
    let missing: Vec<_> = (1..=first.count)
        .filter(|it| !seen.contains(it))
        .map(|index| Shard { index, ..*first }.to_string())
        .collect();
    (!missing.is_empty())
        .then(|| format!("missing: {}; run each, and name its folder too", listed(&missing)))
}

/// Why shards that began at these times are not those of one night.
fn spread(starts: &BTreeSet<String>) -> Option<String> {
    let (first, last) = starts.first().zip(starts.last())?;
    let time = |text| Some(Timestamp::read(text)?.0.since_1970());
    (time(last)?.saturating_sub(time(first)?) > MAX_SPREAD)
        .then(|| format!("they began at {first} and at {last}: name only the folders of one night"))
}

/// What the hunt of the test with this index had stored when its suite was killed, if it is a hunt.
fn unfinished_hunt(suite: &Path, index: usize) -> Result<Vec<Try>, String> {
    let mut found = Vec::new();
    search(&suite.join(store::run_name(index, 1)), 0, &mut found).map_err(|e| e.to_string())?;
    let Some(hunt) = found.first() else { return Ok(Vec::new()) };
    let folder = Some(relative(suite, hunt).to_string_lossy().into_owned());
    let tries = read(hunt)?.tests.into_iter().flat_map(|test| test.tries);
    Ok(tries
        .map(|tried| Try { folder: folder.clone(), outcome: Outcome::Running, ..tried })
        .collect())
}
