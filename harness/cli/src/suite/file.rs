//! [`SuiteToml`]: the content of a suite file. Errors name file, line, column and the nearest name.

use std::path::{Path, PathBuf};
use std::time::Duration;

use danso_config::ConfigError;
use danso_runner::common::error::usage;
use danso_runner::plan::spec::places::Places;
use danso_runner::plan::spec::{duration, recognize, text};
use serde::Deserialize;

/// A suite file.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(super) struct SuiteToml {
    pub(super) name: Option<String>,
    /// The seed for tests without seeds.
    pub(super) seed: Option<u64>,
    /// The defaults of every test.
    #[serde(default)]
    pub(super) defaults: TestSettings,
    #[serde(default)]
    pub(super) test: Vec<TestEntry>,
}

/// `[[test]]`: a test or, where something is a list, a matrix of them.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(super) struct TestEntry {
    pub(super) name: Option<String>,
    pub(super) target: Option<String>,
    #[serde(default)]
    pub(super) targets: Vec<String>,
    pub(super) file: Option<String>,
    /// A pattern, as in `regressions/*.toml`.
    pub(super) files: Option<String>,
    #[serde(default)]
    pub(super) exclude: Vec<Exclude>,
    pub(super) workload: Option<String>,
    #[serde(default)]
    pub(super) workloads: Vec<String>,
    pub(super) faults: Option<FaultChoice>,
    pub(super) seed: Option<u64>,
    pub(super) seeds: Option<Seeds>,
    /// The budget of a hunt, if this is one.
    pub(super) hunt: Option<String>,
    /// Its `--corpus` and `--known`.
    pub(super) corpus: Option<String>,
    pub(super) known: Option<OneOrMore>,
    // As in `TestSettings`: serde cannot both flatten and reject unknown names.
    time: Option<String>,
    timeout: Option<String>,
    nodes: Option<u16>,
    processes: Option<u32>,
    rate: Option<u32>,
    bug: Option<String>,
    #[serde(default)]
    set: Vec<String>,
    network: Option<String>,
    ip: Option<String>,
    expect: Option<Expect>,
}

/// `[defaults]`, and the settings of a test that override them.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(super) struct TestSettings {
    pub(super) workload: Option<String>,
    pub(super) faults: Option<FaultChoice>,
    pub(super) seeds: Option<Seeds>,
    pub(super) time: Option<String>,
    pub(super) timeout: Option<String>,
    pub(super) nodes: Option<u16>,
    pub(super) processes: Option<u32>,
    pub(super) rate: Option<u32>,
    pub(super) bug: Option<String>,
    #[serde(default)]
    pub(super) set: Vec<String>,
    pub(super) network: Option<String>,
    pub(super) ip: Option<String>,
    pub(super) expect: Option<Expect>,
}

impl TestEntry {
    /// The entry of a test file.
    pub(super) fn from_file(name: String, file: String) -> TestEntry {
        TestEntry { name: Some(name), file: Some(file), ..TestEntry::default() }
    }

    /// The entry that does what `danso run TARGET` does.
    pub(super) fn from_target(target: String) -> TestEntry {
        TestEntry { target: Some(target), ..TestEntry::default() }
    }

    /// Its settings, with missing ones from the defaults.
    pub(super) fn settings(&self, defaults: &TestSettings) -> TestSettings {
        let usual = defaults.clone();
        TestSettings {
            workload: self.workload.clone().or(usual.workload),
            faults: self.faults.clone().or(usual.faults),
            seeds: self.seeds.clone().or(usual.seeds),
            time: self.time.clone().or(usual.time),
            timeout: self.timeout.clone().or(usual.timeout),
            nodes: self.nodes.or(usual.nodes),
            processes: self.processes.or(usual.processes),
            rate: self.rate.or(usual.rate),
            bug: self.bug.clone().or(usual.bug),
            set: usual.set.into_iter().chain(self.set.iter().cloned()).collect(),
            network: self.network.clone().or(usual.network),
            ip: self.ip.clone().or(usual.ip),
            expect: self.expect.clone().or(usual.expect),
        }
    }
}

/// A combination to leave out of a matrix: everything that matches all its settings.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(super) struct Exclude {
    pub(super) target: Option<String>,
    pub(super) workload: Option<String>,
    pub(super) faults: Option<String>,
}

/// `"partition,kill"`, or a list of such values.
#[derive(Clone, Debug, Deserialize)]
#[serde(
    untagged,
    expecting = "faults must be kinds, as in \"partition,kill\", or a list of such texts"
)]
pub(super) enum FaultChoice {
    One(String),
    Matrix(Vec<String>),
}

/// `3` seeds to draw, or `[1, 2, 3]`.
#[derive(Clone, Debug, Deserialize)]
#[serde(untagged, expecting = "seeds must be a number, as in 3, or a list, as in [1, 2, 3]")]
pub(super) enum Seeds {
    Count(u32),
    List(Vec<u64>),
}

/// The expected results of a test, if they differ from those in its test file.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(super) struct Expect {
    pub(super) verdict: Option<String>,
    pub(super) anomaly: Option<OneOrMore>,
    pub(super) ok_rate: Option<f64>,
    pub(super) min_ops: Option<u64>,
    pub(super) deadline: Option<String>,
}

/// A name, or a list of them.
#[derive(Clone, Debug, Deserialize)]
#[serde(untagged, expecting = "this must be a name or a list of names")]
pub(super) enum OneOrMore {
    One(String),
    More(Vec<String>),
}

impl OneOrMore {
    pub(super) fn all(&self) -> &[String] {
        match self {
            OneOrMore::One(name) => std::slice::from_ref(name),
            OneOrMore::More(names) => names,
        }
    }
}

impl Expect {
    /// These expectations in the notation of `--set`.
    pub(super) fn sets(&self) -> Vec<String> {
        let mut sets = Vec::new();
        let mut set = |name: &str, value: Option<String>| {
            sets.extend(value.map(|value| format!("expect.{name}={value}")));
        };
        set("verdict", self.verdict.clone());
        set("anomaly", self.anomaly.as_ref().map(|anomaly| anomaly.all().join(",")));
        set("ok-rate", self.ok_rate.map(|rate| rate.to_string()));
        set("min-ops", self.min_ops.map(|ops| ops.to_string()));
        set("deadline", self.deadline.clone());
        sets
    }
}

/// A suite file, and the positions in it.
pub(super) struct SuiteFile {
    pub(super) file: SuiteToml,
    /// The folder at which its paths begin.
    pub(super) folder: PathBuf,
    /// `None` if it stands for the arguments of the command.
    places: Option<Places>,
}

impl SuiteFile {
    /// Reads a file.
    ///
    /// # Errors
    /// If it cannot be read, or contains an invalid setting.
    pub(super) fn open(path: &Path) -> anyhow::Result<SuiteFile> {
        let name = path.to_string_lossy();
        let places = text::read(&name)?;
        let file: SuiteToml = text::parse(&places).map_err(|error| {
            if !recognize::is_test(&name) {
                return error;
            }
            usage(format!(
                "{error}; this seems to be a test file, not a suite: run it with `danso run`, or \
                 give its folder to `danso suite`"
            ))
        })?;
        let folder = path.parent().unwrap_or(Path::new("")).to_owned();
        let read = SuiteFile { file, folder, places: Some(places) };
        read.check()?;
        Ok(read)
    }

    /// A suite that has no file.
    pub(super) fn from_entries(name: String, test: Vec<TestEntry>) -> SuiteFile {
        let defaults = TestSettings::default();
        let file = SuiteToml { name: Some(name), seed: None, defaults, test };
        SuiteFile { file, folder: PathBuf::new(), places: None }
    }

    fn check(&self) -> anyhow::Result<()> {
        if self.file.test.is_empty() {
            return Err(self.blame(&[], "there is no [[test]]: a suite has at least one"));
        }
        for (i, test) in self.file.test.iter().enumerate() {
            let i = i.to_string();
            let wrong = |path: &str, why: &str| Err(self.blame(&["test", &i, path], why));
            let named = [
                test.target.is_some(),
                !test.targets.is_empty(),
                test.file.is_some(),
                test.files.is_some(),
            ];
            match named.into_iter().filter(|named| *named).count() {
                1 => {}
                0 => return wrong("", "what is tested? Give target, targets, file or files"),
                _ => return wrong("", "give only one of target, targets, file and files"),
            }
            for (key, is_given) in
                [("corpus", test.corpus.is_some()), ("known", test.known.is_some())]
            {
                if is_given && test.hunt.is_none() {
                    return wrong(
                        key,
                        &format!("only a hunt has `{key}`: add hunt = \"10m\", or remove it"),
                    );
                }
            }
            if test.workload.is_some() && !test.workloads.is_empty() {
                return wrong("workloads", "give either workload or workloads, not both");
            }
            if test.seed.is_some() && test.seeds.is_some() {
                return wrong("seeds", "give either seed or seeds, not both");
            }
        }
        Ok(())
    }

    /// An error about a part of the file.
    pub(super) fn blame(&self, path: &[&str], why: &str) -> anyhow::Error {
        match &self.places {
            Some(places) => places.report(&ConfigError::new(why).within(path)),
            None => usage(why),
        }
    }

    /// A duration at `path`.
    pub(super) fn duration(&self, path: &[&str], text: &str) -> anyhow::Result<Duration> {
        let name = path.last().copied().unwrap_or_default();
        duration(name, text).map_err(|e| self.blame(path, &e))
    }
}
