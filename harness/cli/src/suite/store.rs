//! [`SuiteStore`]: the folder of a suite. Its files are written again after every change, each
//! completely or not at all: after a suite is killed, the results of finished tests are available.

use std::path::{Path, PathBuf};
use std::time::Instant;

use anyhow::Context;
use danso_engine::record::run_dir::RunDir;
use danso_reports::suite::{self, Suite};
use danso_runner::common::clock::now;
use danso_runner::common::error::usage;
use danso_runner::common::files::{folder_name, write_whole};

/// The folder of a suite.
pub(super) struct SuiteStore {
    run_dir: RunDir,
    junit: Option<PathBuf>,
    since: Instant,
}

impl SuiteStore {
    /// Creates the folder.
    ///
    /// # Errors
    /// If it cannot be created.
    pub(super) fn create(
        out: &Path,
        name: &str,
        shard: Option<danso_record::shard::Shard>,
        junit: Option<PathBuf>,
    ) -> anyhow::Result<SuiteStore> {
        let stamp =
            now().compact() + &shard.map(|it| format!("-s{}", it.index)).unwrap_or_default();
        let run_dir = RunDir::create(out, &folder_name(name, "suite"), &stamp).map_err(|e| {
            let out = out.display();
            usage(format!("--out {out}: {e}; name a folder that can be written"))
        })?;
        Ok(SuiteStore { run_dir, junit, since: Instant::now() })
    }

    pub(super) fn root(&self) -> &Path {
        self.run_dir.root()
    }

    /// A folder for a run of test number `i`. Its name is short: the folders of nodes are deep
    /// below it, and the path of a Unix socket has at most 107 bytes.
    pub(super) fn run(&self, i: usize, attempt: usize) -> PathBuf {
        self.root().join(run_name(i, attempt))
    }

    /// Removes the folder of a run.
    ///
    /// # Errors
    /// If it cannot be removed.
    pub(super) fn forget(&self, i: usize, attempt: usize) -> anyhow::Result<()> {
        let folder = self.run(i, attempt);
        std::fs::remove_dir_all(&folder).with_context(|| folder.display().to_string())
    }

    /// Writes junit.xml, index.html and suite.json.
    ///
    /// # Errors
    /// If one of them cannot be written.
    pub(super) fn write(&self, suite: &mut Suite) -> anyhow::Result<()> {
        suite.took = self.since.elapsed();
        write(suite, self.root(), self.junit.as_deref())
    }
}

/// The name of the folder of a run of test number `i`.
pub(super) fn run_name(i: usize, attempt: usize) -> String {
    match attempt {
        1 => (i + 1).to_string(),
        _ => format!("{}-{attempt}", i + 1),
    }
}

/// Writes the files of a suite into `root`, and junit.xml also to `copy`.
///
/// # Errors
/// If one of them cannot be written.
pub(super) fn write(suite: &Suite, root: &Path, copy: Option<&Path>) -> anyhow::Result<()> {
    let junit = danso_reports::junit(suite);
    write_whole(&root.join("junit.xml"), junit.as_bytes())?;
    write_whole(&root.join("index.html"), danso_reports::index(suite).as_bytes())?;
    write_whole(&root.join("suite.json"), &suite::write(suite))?;
    if let Some(file) = copy {
        if let Some(folder) = file.parent() {
            std::fs::create_dir_all(folder).with_context(|| folder.display().to_string())?;
        }
        write_whole(file, junit.as_bytes())?;
    }
    Ok(())
}

/// The newest earlier suite of this name, if there is one.
pub(super) fn previous(out: &Path, name: &str) -> Option<Suite> {
    let folders = std::fs::read_dir(out.join(folder_name(name, "suite"))).ok()?;
    let mut files: Vec<_> = folders.flatten().map(|f| f.path().join("suite.json")).collect();
    files.sort();
    files.iter().rev().find_map(|file| suite::read(&std::fs::read(file).ok()?).ok())
}
