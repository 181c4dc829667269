//! [`CorpusStore`]: the folder of `--corpus`. For each system it has a folder with the schedules,
//! one plan in each file, and indexes, which list them with all that hunts have seen.
//!
//! A hunt merges all indexes, and replaces them by one with a new name. Schedules are named by their
//! content. So folders merge by copying their files, in any order and any number of times.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context;
use danso_migrate::corpus::{is_numbered_schedule, numbered_schedule};
use danso_runner::common::error::usage;
use danso_runner::common::files::{children, write_whole};
use danso_vocab::codec::{self, FORMAT};
use serde::{Deserialize, Serialize};

use crate::experiment::faults::FaultRole;
use crate::keep::corpus::{Corpus, CorpusEntry, hash};
use crate::keep::tally::PointTally;

/// The index of released versions. A hunt that is not a shard keeps a copy of its own there.
const LATEST: &str = "corpus.json";

/// The names of the other files: one of these, a hash, and `.json`.
const INDEX: &str = "hunt-";
const SCHEDULE: &str = "plan-";

/// An index. Its keys are those of the first release.
#[derive(Serialize, Deserialize)]
struct StoredCorpus {
    format: u32,
    #[serde(rename = "lifetimes")]
    runs: u32,
    #[serde(rename = "behaviours")]
    points: BTreeMap<String, u32>,
    faults: Vec<StoredCombination>,
    schedules: Vec<StoredSchedule>,
    #[serde(default)]
    crash_points: PointTally,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    outages: BTreeMap<String, u32>,
}

#[derive(Serialize, Deserialize)]
struct StoredCombination {
    kind: String,
    role: String,
    #[serde(rename = "lifetimes")]
    runs: u32,
}

#[derive(Serialize, Deserialize)]
struct StoredSchedule {
    /// The hash in the name of its file.
    hash: Option<String>,
    /// The number of its run.
    #[serde(rename = "lifetime")]
    run: u32,
    first: Vec<String>,
    #[serde(default)]
    moments_ms: Vec<u64>,
    texts: Vec<String>,
    used: u32,
}

/// The corpus of one system on disk.
pub(crate) struct CorpusStore {
    folder: PathBuf,
    /// The indexes of this hunt.
    own: Vec<PathBuf>,
    /// A line about each schedule that was missing or damaged.
    pub(crate) left_out: Vec<String>,
}

/// Whether a file has a name that this module gives: a prefix, and a hash.
fn is_named(path: &Path, prefix: &str) -> bool {
    let id =
        path.file_name().and_then(|it| it.to_str()?.strip_prefix(prefix)?.strip_suffix(".json"));
    id.is_some_and(|id| id.len() == 16 && id.chars().all(|it| it.is_ascii_hexdigit()))
}

impl CorpusStore {
    /// Opens the corpus of a system, which may be empty.
    ///
    /// # Errors
    /// If it cannot be used or read: one line, with the fix.
    pub(crate) fn open(
        folder: &Path,
        name: &str,
        is_shard: bool,
    ) -> anyhow::Result<(CorpusStore, Corpus)> {
        let folder = folder.join(name);
        let shown = folder.display().to_string();
        let unusable = |e: std::io::Error| {
            usage(format!("--corpus: {shown}: {e}; name a folder that can be written"))
        };
        std::fs::create_dir_all(&folder).map_err(unusable)?;
        // Not from the seed, which hunts on several machines may share.
        let id = getrandom::u64().map_err(|e| anyhow::anyhow!("no name can be drawn: {e}"))?;
        let mut own = vec![folder.join(format!("{INDEX}{id:016x}.json"))];
        own.extend((!is_shard).then(|| folder.join(LATEST)));
        let mut store = CorpusStore { folder, own, left_out: Vec::new() };
        let _lock = store.lock().map_err(unusable)?;
        let (indexes, others): (Vec<_>, Vec<_>) = children(&store.folder)
            .map_err(unusable)?
            .into_iter()
            .partition(|it| it.ends_with(LATEST) || is_named(it, INDEX));
        let (mut corpus, mut read) = (Corpus::default(), BTreeSet::new());
        for index in &indexes {
            corpus.merge(store.read(index, &mut read)?);
        }
        corpus.prune();
        store.write_locked(&corpus)?;
        // A hunt that is still running writes its files again.
        let needed: BTreeSet<_> =
            corpus.kept.iter().map(|it| store.plan(it.hash)).chain(store.own.clone()).collect();
        let schedules = others.iter().filter(|it| {
            is_named(it, SCHEDULE)
                || it.file_name().and_then(|it| it.to_str()).is_some_and(is_numbered_schedule)
        });
        for file in indexes.iter().chain(schedules).filter(|it| !needed.contains(*it)) {
            std::fs::remove_file(file).with_context(|| file.display().to_string())?;
        }
        Ok((store, corpus))
    }

    /// Waits until no other hunt reads or writes the folder.
    fn lock(&self) -> std::io::Result<File> {
        let file = File::create(self.folder.join("lock"))?;
        file.lock()?;
        Ok(file)
    }

    fn plan(&self, hash: u64) -> PathBuf {
        self.folder.join(format!("{SCHEDULE}{hash:016x}.json"))
    }

    /// The corpus of an index, without the schedules that have been `read`.
    fn read(&mut self, index: &Path, read: &mut BTreeSet<PathBuf>) -> anyhow::Result<Corpus> {
        let fix = "correct it, or remove the folder to start anew";
        let wrong = |path: &Path, why: String| usage(format!("{}: {why}; {fix}", path.display()));
        let bytes = std::fs::read(index).map_err(|e| wrong(index, e.to_string()))?;
        let stored: StoredCorpus =
            serde_json::from_slice(&bytes).map_err(|e| wrong(index, e.to_string()))?;
        if stored.format != FORMAT {
            let why =
                format!("format {} is not known here: use the danso that wrote it", stored.format);
            return Err(usage(format!("{}: {why}", index.display())));
        }
        let mut kept = Vec::new();
        for schedule in stored.schedules {
            let path = match &schedule.hash {
                Some(hash) => self.plan(
                    u64::from_str_radix(hash, 16)
                        .map_err(|e| wrong(index, format!("hash: {e}")))?,
                ),
                None => self.folder.join(numbered_schedule(schedule.run)),
            };
            if !read.insert(path.clone()) {
                continue;
            }
            let bytes = match std::fs::read(&path) {
                Err(error) if error.kind() == std::io::ErrorKind::NotFound => Vec::new(),
                bytes => bytes.map_err(|e| wrong(&path, e.to_string()))?,
            };
            // A whole file that cannot be read may be that of a later danso, and is not discarded.
            if serde_json::from_slice::<serde::de::IgnoredAny>(&bytes).is_err() {
                self.left_out
                    .push(format!("{} of the corpus is missing or damaged", path.display()));
                continue;
            }
            let plan = danso_migrate::plan(&bytes).map_err(|e| wrong(&path, e.to_string()))?;
            let StoredSchedule { run: number, first, moments_ms, texts, used, .. } = schedule;
            let moments = moments_ms.into_iter().map(Duration::from_millis).collect();
            kept.push(CorpusEntry { number, hash: hash(&plan), plan, first, moments, texts, used });
        }
        let role = |word: &str| {
            FaultRole::from_word(word).ok_or_else(|| wrong(index, format!("unknown role `{word}`")))
        };
        let faults = stored.faults.into_iter();
        let combinations = faults.map(|f| anyhow::Ok(((f.kind, role(&f.role)?), f.runs)));
        Ok(Corpus {
            points: stored.points,
            combinations: combinations.collect::<Result<BTreeMap<_, _>, _>>()?,
            crash_points: stored.crash_points,
            outages: stored.outages,
            kept,
            runs: stored.runs,
        })
    }

    /// Writes the corpus: first new schedules, then the index. So it is complete at any time.
    ///
    /// # Errors
    /// If a file cannot be written.
    pub(crate) fn write(&self, corpus: &Corpus) -> anyhow::Result<()> {
        let _lock = self.lock().with_context(|| self.folder.display().to_string())?;
        self.write_locked(corpus)
    }

    fn write_locked(&self, corpus: &Corpus) -> anyhow::Result<()> {
        for kept in &corpus.kept {
            let path = self.plan(kept.hash);
            if !path.exists() {
                write_whole(&path, &codec::plan::write(&kept.plan))?;
            }
        }
        let faults = corpus.combinations.iter().map(|((kind, role), runs)| StoredCombination {
            kind: kind.clone(),
            role: role.word().to_owned(),
            runs: *runs,
        });
        let schedules = corpus.kept.iter().map(|kept| StoredSchedule {
            hash: Some(format!("{:016x}", kept.hash)),
            run: kept.number,
            first: kept.first.clone(),
            moments_ms: kept.moments.iter().map(|at| at.as_millis() as u64).collect(),
            texts: kept.texts.clone(),
            used: kept.used,
        });
        let stored = StoredCorpus {
            format: FORMAT,
            runs: corpus.runs,
            points: corpus.points.clone(),
            faults: faults.collect(),
            schedules: schedules.collect(),
            crash_points: corpus.crash_points.with_earlier(),
            outages: corpus.outages.clone(),
        };
        let mut bytes = serde_json::to_vec_pretty(&stored)?;
        bytes.push(b'\n');
        self.own.iter().try_for_each(|index| write_whole(index, &bytes))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::keep::corpus::tests::{observed, plan};

    #[test]
    fn a_corpus_reads_as_it_was_written() {
        let dir = tempfile::tempdir().unwrap();
        let (store, mut corpus) = CorpusStore::open(dir.path(), "x", false).unwrap();
        assert_eq!(corpus, Corpus::default());
        corpus.learn(&plan("x"), observed(&["a", "`b #`"]));
        corpus.learn(&plan("y"), observed(&["c"]));
        corpus.outages.insert("kill of db for 2000ms".to_owned(), 1);
        store.write(&corpus).unwrap();
        corpus.kept.remove(0);
        corpus.kept[0].used = 7;
        std::fs::write(dir.path().join("x/notes.txt"), "of the user").unwrap();
        store.write(&corpus).unwrap();
        let (store, read) = CorpusStore::open(dir.path(), "x", false).unwrap();
        assert_eq!(read, corpus);
        let others = ["lock", "notes.txt"].map(|it| store.folder.join(it));
        let expected =
            store.own.iter().cloned().chain(others).chain([store.plan(corpus.kept[0].hash)]);
        assert_eq!(BTreeSet::from_iter(children(&store.folder).unwrap()), expected.collect());
    }

    /// A hunt that reaches one point, and keeps one schedule if that is new.
    fn hunt(folder: &Path, point: &str, is_shard: bool) -> Corpus {
        let (store, mut corpus) = CorpusStore::open(folder, "x", is_shard).unwrap();
        corpus.crash_points.begin_hunt();
        corpus.crash_points.add_reached("", format!("write {point}"), true);
        corpus.learn(&plan(point), observed(&[point]));
        store.write(&corpus).unwrap();
        corpus
    }

    #[test]
    fn corpora_merge_by_copying_and_forget_old_points() {
        for is_shard in [false, true] {
            let [one, other] = [(); 2].map(|()| tempfile::tempdir().unwrap());
            hunt(one.path(), "a", is_shard);
            hunt(other.path(), "b", is_shard);
            for _ in 0..2 {
                for file in children(&other.path().join("x")).unwrap() {
                    std::fs::copy(&file, one.path().join("x").join(file.file_name().unwrap()))
                        .unwrap();
                }
                let merged = hunt(one.path(), "c", is_shard);
                assert_eq!(
                    (
                        merged.kept.len(),
                        merged.points["a"],
                        merged.points["b"],
                        merged.crash_points.points().len()
                    ),
                    (3, 1, 1, 3)
                );
            }
            for _ in 0..crate::keep::tally::MAX_IDLE_HUNTS {
                hunt(one.path(), "c", is_shard);
            }
            assert_eq!(hunt(one.path(), "c", is_shard).crash_points.points().len(), 1);
            assert_eq!(children(&one.path().join("x")).unwrap().len(), 6 - usize::from(is_shard));
        }
    }

    #[test]
    fn two_hunts_can_use_one_folder() {
        let dir = tempfile::tempdir().unwrap();
        let (store, mut corpus) = CorpusStore::open(dir.path(), "x", true).unwrap();
        hunt(dir.path(), "b", true);
        corpus.learn(&plan("a"), observed(&["a"]));
        store.write(&corpus).unwrap();
        assert_eq!(hunt(dir.path(), "c", true).kept.len(), 3);
    }

    #[test]
    fn damaged_files_are_named() {
        let dir = tempfile::tempdir().unwrap();
        let (store, mut corpus) = CorpusStore::open(dir.path(), "x", false).unwrap();
        corpus.learn(&plan("x"), observed(&["a"]));
        store.write(&corpus).unwrap();
        drop(store);
        let refused = |file: &str, text: &str| {
            let path = dir.path().join("x").join(file);
            let before = std::fs::read(&path).unwrap();
            std::fs::write(&path, text).unwrap();
            let error = CorpusStore::open(dir.path(), "x", false).err().unwrap().to_string();
            std::fs::write(&path, before).unwrap();
            assert!(error.contains(file), "{error}");
            error
        };
        refused(&format!("plan-{:016x}.json", corpus.kept[0].hash), "{}");
        refused("corpus.json", "");
        let index = std::fs::read_to_string(dir.path().join("x/corpus.json")).unwrap();
        let later = index.replace("\"format\": 1", "\"format\": 2");
        assert!(refused("corpus.json", &later).contains("format 2"));
        assert!(CorpusStore::open(dir.path(), "x", false).is_ok());
        // Released versions wrote no table of points.
        let released = index.replace(",\n  \"crash_points\": {}", "");
        assert_ne!(released, index);
        std::fs::write(dir.path().join("x/corpus.json"), released).unwrap();
        let (store, read) = CorpusStore::open(dir.path(), "x", false).unwrap();
        assert_eq!(read, corpus);
        let torn = store.plan(corpus.kept[0].hash);
        std::fs::write(&torn, "{").unwrap();
        let (store, read) = CorpusStore::open(dir.path(), "x", false).unwrap();
        assert!(read.kept.is_empty() && store.left_out[0].contains(torn.to_str().unwrap()));
    }
}
