//! [`Shards`]: the folders of suites and hunts. It reads them for [`MergedShards`], and writes the merged
//! report.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Component, Path, PathBuf};

use anyhow::Context;
use danso_hunt::shards::{MergedShards, NewTest, ShardHunt, suite_of_hunt};
use danso_record::hunt::NEW_TESTS;
use danso_reports::hunt;
use danso_reports::suite::{self, Outcome, Suite, Test, Try};
use danso_runner::common::error::usage;
use danso_runner::common::files::{children, relative};

use super::store;

const SUITE: &str = "suite.json";
const HUNT: &str = "hunt.json";

/// The file that marks the folder of a merged report, and lists its shards.
const SOURCES: &str = "shards.txt";

/// The file that has the paths and texts of the tests that danso has copied into that folder.
const COPIES: &str = ".copied-tests";

/// How far below the named folders shards are found.
const MAX_DEPTH: usize = 6;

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
        let mut merged = MergedShards::default();
        for folder in &self.empty {
            let why = "it has no suite and no hunt: is a shard missing?";
            merged.add_doubt(&folder.to_string_lossy(), why.to_owned());
        }
        for folder in &self.folders {
            match read(folder) {
                Ok(part) => add(&mut merged, part, folder, &root),
                Err(why) => merged.add_doubt(&folder.to_string_lossy(), why),
            }
        }
        let (all, written) = merged.conclude();
        let all = Suite { reproduce, ..all };
        let new_tests = copy_tests(&written, out).with_context(|| out.display().to_string())?;
        store::write(&all, out, junit)?;
        Ok(Merged { suite: all, new_tests })
    }

    /// Creates the folder of the report, or clears that of an earlier one. Returns its canonical path.
    fn prepare(&self, out: &Path) -> anyhow::Result<PathBuf> {
        std::fs::create_dir_all(out)?;
        let root = out.canonicalize()?;
        anyhow::ensure!(
            out.join(SOURCES).is_file() || children(out)?.is_empty(),
            "it has other files"
        );
        remove_copies(out)?;
        let sources = self.folders.iter().map(|it| format!("{}\n", relative(&root, it).display()));
        std::fs::write(out.join(SOURCES), sources.collect::<String>())?;
        Ok(root)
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
    parse(&folder.join(HUNT), hunt::read).map(suite_of_hunt)
}

/// Adds the suite in `folder` to the report in `root`.
fn add(merged: &mut MergedShards, mut part: Suite, folder: &Path, root: &Path) {
    let mut hunts = BTreeMap::new();
    for (position, test) in part.tests.iter_mut().enumerate() {
        if let Some(hunt) = read_hunt(test, position, folder).transpose() {
            hunts.insert(position, hunt);
        }
        for link in test.tries.iter_mut().filter_map(|tried| tried.folder.as_mut()) {
            let path: PathBuf = relative(root, folder).join(&link).components().collect();
            *link = path.to_string_lossy().into_owned();
        }
    }
    merged.add(part, hunts);
}

/// The results of the test at this position of a suite, if it is a hunt. A test that did not
/// finish gets the tries that it had stored.
fn read_hunt(test: &mut Test, position: usize, suite: &Path) -> Result<Option<ShardHunt>, String> {
    if test.outcome == Outcome::Running && test.tries.is_empty() {
        test.tries = unfinished_hunt(suite, position)?;
    }
    let folder = test.decisive().and_then(|tried| Some(suite.join(tried.folder.as_ref()?)));
    let Some(folder) = folder.filter(|folder| folder.join(HUNT).is_file()) else { return Ok(None) };
    Ok(Some(ShardHunt { results: parse(&folder.join(HUNT), hunt::read)?, folder }))
}

/// Copies new tests into the report in `out`, at their paths in the repository. Returns the copies.
fn copy_tests(tests: &[NewTest], out: &Path) -> std::io::Result<Vec<PathBuf>> {
    let (mut copies, mut listed) = (Vec::new(), BTreeMap::new());
    for NewTest { file, hunt_folder } in tests {
        let name = Path::new(file.file_name().unwrap_or_default());
        let is_inside = file
            .components()
            .all(|component| matches!(component, Component::Normal(_) | Component::CurDir));
        let source = hunt_folder.join(NEW_TESTS).join(name);
        let copy = out.join(NEW_TESTS).join(if is_inside { file.as_path() } else { name });
        if source.is_file() && !source.is_symlink() && !copies.contains(&copy) {
            // It is the user's, or a copy that the user has changed.
            let is_foreign = copy.exists() && std::fs::read(&copy)? != std::fs::read(&source)?;
            if is_foreign {
                let why = format!("{} is in the way of a new test: move it", copy.display());
                return Err(std::io::Error::other(why));
            }
            std::fs::create_dir_all(copy.parent().unwrap_or(out))?;
            std::fs::copy(source, &copy)?;
            listed.insert(relative(out, &copy), std::fs::read_to_string(&copy)?);
            std::fs::write(out.join(COPIES), serde_json::to_vec(&listed)?)?;
            copies.push(copy);
        }
    }
    Ok(copies)
}

/// Removes the tests that an earlier report has copied, unless they have changed, and their empty folders.
fn remove_copies(out: &Path) -> anyhow::Result<()> {
    let list = out.join(COPIES);
    if !list.exists() {
        return Ok(());
    }
    let listed: BTreeMap<PathBuf, String> = serde_json::from_slice(&std::fs::read(&list)?)?;
    for (file, text) in listed {
        let is_inside = file.starts_with(NEW_TESTS)
            && file.components().all(|it| matches!(it, Component::Normal(_)));
        if !is_inside || !std::fs::read_to_string(out.join(&file)).is_ok_and(|now| now == text) {
            continue;
        }
        std::fs::remove_file(out.join(&file))?;
        for folder in file.ancestors().skip(1).take_while(|it| it.starts_with(NEW_TESTS)) {
            if children(&out.join(folder))?.is_empty() {
                std::fs::remove_dir(out.join(folder))?;
            }
        }
    }
    Ok(std::fs::remove_file(list)?)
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
