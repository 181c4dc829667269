//! [`CorpusStore`]: the folder of `--corpus`. For each system it has a folder with the schedules,
//! one plan in each file, and `corpus.json`, which lists them with the coverage points seen so far.

use std::collections::BTreeMap;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context;
use danso_vocab::codec;
use danso_vocab::codec::FORMAT;
use serde::{Deserialize, Serialize};

use super::corpus::{Corpus, CorpusEntry};
use super::faults::FaultRole;
use super::tally::PointTally;
use crate::common::error::usage;
use crate::common::files::write_whole;
use crate::run::run_lock::RunLock;
use crate::run::run_lock::is_held;

/// `corpus.json`. Its keys are those of the first release.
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
    /// The number of its run, and the name of its file.
    #[serde(rename = "lifetime")]
    run: u32,
    first: Vec<String>,
    #[serde(default)]
    moments_ms: Vec<u64>,
    texts: Vec<String>,
    used: u32,
}

/// The corpus of one system on disk, for this process only.
pub(super) struct CorpusStore {
    folder: PathBuf,
    _lock: RunLock,
}

impl CorpusStore {
    /// Opens the corpus of a system, which may be empty.
    ///
    /// # Errors
    /// If it cannot be used or read: one line, with the fix.
    pub(super) fn open(folder: &Path, name: &str) -> anyhow::Result<(CorpusStore, Corpus)> {
        let folder = folder.join(name);
        let shown = folder.display().to_string();
        let unusable = |e: std::io::Error| {
            usage(format!("--corpus: {shown}: {e}; name a folder that can be written"))
        };
        std::fs::create_dir_all(&folder).map_err(unusable)?;
        if is_held(&File::open(&folder).map_err(unusable)?).map_err(unusable)? {
            return Err(usage(format!("--corpus: {shown}: another hunt is using it")));
        }
        let lock = RunLock::hold(&folder).map_err(unusable)?;
        let store = CorpusStore { folder, _lock: lock };
        let corpus = store.read()?;
        Ok((store, corpus))
    }

    fn index(&self) -> PathBuf {
        self.folder.join("corpus.json")
    }

    fn plan(&self, number: u32) -> PathBuf {
        self.folder.join(format!("{number:06}.json"))
    }

    fn read(&self) -> anyhow::Result<Corpus> {
        let index = self.index();
        let fix = "correct it, or remove the folder to start anew";
        let wrong = |path: &Path, why: String| usage(format!("{}: {why}; {fix}", path.display()));
        let bytes = match std::fs::read(&index) {
            Ok(bytes) => bytes,
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => {
                return Ok(Corpus::default());
            }
            Err(error) => return Err(wrong(&index, error.to_string())),
        };
        let stored: StoredCorpus =
            serde_json::from_slice(&bytes).map_err(|e| wrong(&index, e.to_string()))?;
        if stored.format != FORMAT {
            let why =
                format!("format {} is not known here: use the danso that wrote it", stored.format);
            return Err(usage(format!("{}: {why}", index.display())));
        }
        let mut kept = Vec::new();
        for schedule in stored.schedules {
            let path = self.plan(schedule.run);
            let bytes = std::fs::read(&path).map_err(|e| wrong(&path, e.to_string()))?;
            let plan = codec::plan::read(&bytes).map_err(|e| wrong(&path, e.to_string()))?;
            let StoredSchedule { run: number, first, moments_ms, texts, used } = schedule;
            let moments = moments_ms.into_iter().map(Duration::from_millis).collect();
            kept.push(CorpusEntry { number, plan, first, moments, texts, used });
        }
        let role = |word: &str| {
            FaultRole::from_word(word)
                .ok_or_else(|| wrong(&index, format!("unknown role `{word}`")))
        };
        let faults = stored.faults.into_iter();
        let combinations = faults.map(|f| anyhow::Ok(((f.kind, role(&f.role)?), f.runs)));
        Ok(Corpus {
            points: stored.points,
            combinations: combinations.collect::<Result<_, _>>()?,
            crash_points: stored.crash_points,
            kept,
            runs: stored.runs,
        })
    }

    /// Writes the corpus: first new schedules, then the list, then what is no longer listed is
    /// removed. So it is complete at any time.
    ///
    /// # Errors
    /// If a file cannot be written.
    pub(super) fn write(&self, corpus: &Corpus) -> anyhow::Result<()> {
        for kept in &corpus.kept {
            let path = self.plan(kept.number);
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
        };
        let mut bytes = serde_json::to_vec_pretty(&stored)?;
        bytes.push(b'\n');
        write_whole(&self.index(), &bytes)?;
        self.forget(corpus)
    }

    fn forget(&self, corpus: &Corpus) -> anyhow::Result<()> {
        let shown = || self.folder.display().to_string();
        for entry in std::fs::read_dir(&self.folder).with_context(shown)? {
            let path = entry.with_context(shown)?.path();
            let stem = path.file_stem().and_then(|stem| stem.to_str());
            let number = stem.and_then(|stem| stem.parse::<u32>().ok());
            // Only files with a name that this module gives.
            let ours = number.filter(|number| self.plan(*number) == path);
            if ours.is_some_and(|number| corpus.kept.iter().all(|kept| kept.number != number)) {
                std::fs::remove_file(&path).with_context(|| path.display().to_string())?;
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::super::corpus::tests::{observed, plan};
    use super::*;

    #[test]
    fn a_corpus_reads_as_it_was_written() {
        let dir = tempfile::tempdir().unwrap();
        let (store, mut corpus) = CorpusStore::open(dir.path(), "x").unwrap();
        assert_eq!(corpus, Corpus::default());
        corpus.learn(&plan("x"), observed(&["a", "`b #`"]));
        corpus.learn(&plan("x"), observed(&["c"]));
        store.write(&corpus).unwrap();
        corpus.kept.remove(0);
        corpus.kept[0].used = 7;
        std::fs::write(dir.path().join("x/notes.txt"), "of the user").unwrap();
        store.write(&corpus).unwrap();
        let error = CorpusStore::open(dir.path(), "x").err().unwrap().to_string();
        assert!(error.contains("another hunt"), "{error}");
        drop(store);
        assert_eq!(CorpusStore::open(dir.path(), "x").unwrap().1, corpus);
        let mut names: Vec<_> = std::fs::read_dir(dir.path().join("x"))
            .unwrap()
            .map(|entry| entry.unwrap().file_name().into_string().unwrap())
            .collect();
        names.sort();
        assert_eq!(names, ["000002.json", "corpus.json", "notes.txt"]);
    }

    #[test]
    fn damaged_files_are_named() {
        let dir = tempfile::tempdir().unwrap();
        let (store, mut corpus) = CorpusStore::open(dir.path(), "x").unwrap();
        corpus.learn(&plan("x"), observed(&["a"]));
        store.write(&corpus).unwrap();
        drop(store);
        let refused = |file: &str, text: &str| {
            let path = dir.path().join("x").join(file);
            let before = std::fs::read(&path).unwrap();
            std::fs::write(&path, text).unwrap();
            let error = CorpusStore::open(dir.path(), "x").err().unwrap().to_string();
            std::fs::write(&path, before).unwrap();
            assert!(error.contains(file), "{error}");
            error
        };
        refused("000001.json", "{");
        refused("corpus.json", "");
        let index = std::fs::read_to_string(dir.path().join("x/corpus.json")).unwrap();
        let later = index.replace("\"format\": 1", "\"format\": 2");
        assert!(refused("corpus.json", &later).contains("format 2"));
        assert!(CorpusStore::open(dir.path(), "x").is_ok());
        // Released versions wrote no table of points.
        let released = index.replace(",\n  \"crash_points\": {}", "");
        assert_ne!(released, index);
        std::fs::write(dir.path().join("x/corpus.json"), released).unwrap();
        assert_eq!(CorpusStore::open(dir.path(), "x").unwrap().1, corpus);
    }
}
