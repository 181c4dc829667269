//! From a suite file to its [`TestCase`]s. Every selected combination is planned before anything runs:
//! combinations that the user named must be possible; impossible ones that result from a matrix are
//! listed as skipped. What only this machine cannot run is listed as not run, and the suite does not pass.

use std::collections::BTreeSet;
use std::path::{Component, Path, PathBuf};

use danso_engine::nemesis;
use danso_judge::expectation;
use danso_judge::plan::table_of;
use danso_runner::common::error::is_usage;
use danso_runner::plan::options::TestOptions;
use danso_runner::plan::spec::{Spec, is_test_file, no_such};
use danso_runner::plan::{is_plan_file, lookup, planner, read_plan};
use danso_vocab::Plan;

use super::cases::{TestCase, drawn_seed};
use super::file::{FaultChoice, Seeds, SuiteFile, TestEntry, TestSettings};
use super::selection::Selection;

/// The kinds of targets whose planning connects to other machines, or starts programs.
const STARTING_KINDS: [&str; 3] = ["ssh", "kubernetes", "compose"];

/// The selected runs of a suite, in the order of the file.
///
/// # Errors
/// If a named combination cannot be run, or two tests have one name.
pub(super) fn cases(
    read: &SuiteFile,
    seed: u64,
    selection: &mut Selection<'_>,
) -> anyhow::Result<Vec<TestCase>> {
    let mut cases = Vec::new();
    for (i, entry) in read.file.test.iter().enumerate() {
        let settings = entry.settings(&read.file.defaults);
        let number = i.to_string();
        let entry = EntryExpander { read, entry, settings, number: &number, seed };
        entry.expand(selection, &mut cases)?;
    }
    let mut names = BTreeSet::new();
    if let Some(twice) = cases.iter().find(|case| !names.insert(&case.name)) {
        let why = format!("two tests are called {}: give one of them a name", twice.name);
        return Err(read.blame(&[], &why));
    }
    Ok(cases)
}

/// One entry of the file that is being read.
struct EntryExpander<'a> {
    read: &'a SuiteFile,
    entry: &'a TestEntry,
    settings: TestSettings,
    /// Its number in the file.
    number: &'a str,
    /// The suite's.
    seed: u64,
}

/// A combination of a matrix.
struct Combination {
    /// The test argument of `danso run`.
    test: String,
    /// Its short form in names.
    target: String,
    workload: Option<String>,
    faults: Option<String>,
}

impl Combination {
    /// Whether the combination causes an error, and not one of its parts: a mistake in a test file
    /// exists without the suite, too, and must not be reported as a skipped test.
    fn was_put_together(&self, error: &anyhow::Error, seed: u64) -> bool {
        let chosen = self.workload.is_some() || self.faults.is_some();
        let alone = TestOptions { test: self.test.clone(), ..TestOptions::default() };
        let alone = Spec::from_options(&alone).and_then(|spec| planner::draw(&spec, seed));
        let same = alone.is_err_and(|alone| alone.to_string() == error.to_string());
        chosen && !same && is_usage(error)
    }
}

impl EntryExpander<'_> {
    fn blame(&self, key: &str, why: &str) -> anyhow::Error {
        self.read.blame(&["test", self.number, key], why)
    }

    fn expand(
        &self,
        selection: &mut Selection<'_>,
        cases: &mut Vec<TestCase>,
    ) -> anyhow::Result<()> {
        let tests = self.tests()?;
        let workloads: Vec<Option<String>> = match self.entry.workloads.as_slice() {
            [] => vec![self.settings.workload.clone()],
            several => several.iter().cloned().map(Some).collect(),
        };
        let faults: Vec<Option<String>> = match &self.settings.faults {
            None => vec![None],
            Some(FaultChoice::One(kinds)) => vec![Some(kinds.clone())],
            Some(FaultChoice::Matrix(sets)) => sets.iter().cloned().map(Some).collect(),
        };
        self.known(&workloads, &faults)?;
        let matrix = self.is_matrix();
        let (before, offered) = (cases.len(), selection.offered);
        for (test, target) in &tests {
            if is_plan_file(test) {
                cases.extend(self.stored_plan(test, target, selection, cases.len())?);
                continue;
            }
            for workload in &workloads {
                for faults in &faults {
                    let combination = Combination {
                        test: test.clone(),
                        target: target.clone(),
                        workload: workload.clone(),
                        faults: faults.clone(),
                    };
                    if !self.excludes(&combination) {
                        self.combine(&combination, matrix, selection, cases)?;
                    }
                }
            }
        }
        let fresh = &cases[before..];
        if selection.offered == offered {
            let case = self.nothing(before)?;
            if selection.admits(&case.name, &TestOptions::default(), None, false) {
                cases.push(case);
            }
        } else if fresh.len() == selection.offered - offered
            && fresh.iter().all(|case| case.skipped.is_some() && !case.is_beyond_machine)
        {
            let why = fresh[0].skipped.as_deref().unwrap_or_default();
            let why = format!("none of its {} combinations can be run: {why}", fresh.len());
            return Err(self.blame("", &why));
        }
        Ok(())
    }

    /// Whether there are combinations that the user did not name.
    fn is_matrix(&self) -> bool {
        !self.entry.targets.is_empty()
            || self.entry.files.is_some()
            || !self.entry.workloads.is_empty()
            || matches!(self.settings.faults, Some(FaultChoice::Matrix(_)))
    }

    /// The tests: as arguments of `danso run`, and in short form.
    fn tests(&self) -> anyhow::Result<Vec<(String, String)>> {
        let named = |name: &String| {
            if is_test_file(name) {
                self.of_file(&self.path(name))
            } else {
                (name.clone(), name.clone())
            }
        };
        if let Some(pattern) = &self.entry.files {
            let whole = self.path(pattern).to_string_lossy().into_owned();
            let found = glob::glob(&whole).map_err(|e| self.blame("files", &e.to_string()))?;
            let mut files = found
                .collect::<Result<Vec<_>, _>>()
                .map_err(|e| self.blame("files", &e.to_string()))?;
            files.sort();
            let fixed = fixed(Path::new(&whole));
            let named = |file: &PathBuf| {
                let below = file.strip_prefix(&fixed).unwrap_or(file).with_extension("");
                (file.to_string_lossy().into_owned(), below.to_string_lossy().into_owned())
            };
            return Ok(files.iter().map(named).collect());
        }
        if let Some(file) = &self.entry.file {
            return Ok(vec![self.of_file(&self.path(file))]);
        }
        Ok(self.entry.target.iter().chain(&self.entry.targets).map(named).collect())
    }

    /// A path of the file, relative to the directory in which danso was started.
    fn path(&self, name: &str) -> PathBuf {
        plain(&self.read.folder.join(name))
    }

    fn of_file(&self, path: &Path) -> (String, String) {
        let stem = path.file_stem().unwrap_or_default().to_string_lossy().into_owned();
        (path.to_string_lossy().into_owned(), stem)
    }

    /// Fails if a name in a matrix is unknown: that is a mistake, not an impossible combination.
    fn known(&self, workloads: &[Option<String>], faults: &[Option<String>]) -> anyhow::Result<()> {
        let several = !self.entry.workloads.is_empty();
        let bundled = workloads.iter().flatten().filter(|name| table_of(name).is_none());
        for workload in bundled.filter(|_| several) {
            lookup::workload(workload).map_err(|e| self.blame("workloads", &e.to_string()))?;
        }
        for target in self.entry.targets.iter().filter(|t| !is_test_file(t)) {
            let known = lookup::target_names();
            let known: Vec<&str> = known.iter().map(String::as_str).collect();
            if !known.contains(&target.as_str()) {
                let why = no_such("target", target, &known);
                return Err(self.blame("targets", &why));
            }
        }
        let words = ["auto", "swarm", "none", ""];
        for kind in faults.iter().flatten().flat_map(|set| set.split(',')).map(str::trim) {
            if !words.contains(&kind) && nemesis::find(kind).is_none() {
                return Err(self.blame("faults", &nemesis::unknown_kind(kind)));
            }
        }
        Ok(())
    }

    fn excludes(&self, combination: &Combination) -> bool {
        self.entry.exclude.iter().any(|exclude| {
            let agrees = |wanted: &Option<String>, is: Option<&str>| {
                wanted.as_deref().is_none_or(|wanted| is == Some(wanted))
            };
            agrees(&exclude.target, Some(&combination.target))
                && agrees(&exclude.workload, combination.workload.as_deref())
                && agrees(&exclude.faults, combination.faults.as_deref())
        })
    }

    /// The case of a plan, if it is selected. A plan is complete, so no setting of the suite changes it.
    fn stored_plan(
        &self,
        file: &str,
        short: &str,
        selection: &mut Selection<'_>,
        arm: usize,
    ) -> anyhow::Result<Option<TestCase>> {
        let (test, target) = (file.to_owned(), short.to_owned());
        let args = TestOptions { test: test.clone(), ..TestOptions::default() };
        let name = match &self.entry.name {
            Some(name) if self.entry.file.is_some() => name.clone(),
            Some(name) => format!("{name}/{short}.json"),
            None => format!("{short}.json"),
        };
        if !selection.admits(&name, &args, None, false) {
            return Ok(None);
        }
        let plan = read_plan(file).map_err(|error| self.blame("", &format!("{error:#}")))?;
        let case = TestCase { seed: plan.seed, ..self.unplanned(name, args, arm)? };
        Ok(Some(planned(&Combination { test, target, workload: None, faults: None }, case, &plan)))
    }

    /// A combination with each of its seeds.
    fn combine(
        &self,
        of: &Combination,
        matrix: bool,
        selection: &mut Selection<'_>,
        cases: &mut Vec<TestCase>,
    ) -> anyhow::Result<()> {
        let arm = cases.len();
        let args = self.args(of);
        let seeds = match (&self.settings.seeds, self.entry.seed) {
            (_, Some(seed)) => vec![seed],
            (Some(Seeds::List(seeds)), None) => seeds.clone(),
            (Some(Seeds::Count(10_001..)), None) => {
                return Err(self.blame("seeds", "a test has at most 10000 seeds: give fewer"));
            }
            (Some(Seeds::Count(n)), None) => (0..*n).map(|i| drawn_seed(self.seed, i)).collect(),
            // The seed of a test file is kept.
            (None, None) => vec![own_seed(&args).unwrap_or_else(|| drawn_seed(self.seed, 0))],
        };
        if seeds.is_empty() {
            return Err(self.blame("seeds", "no seeds are no test: give at least one"));
        }
        for seed in seeds {
            let mut args = args.clone();
            args.seed = Some(seed);
            let spec = Spec::from_options(&args);
            // The name of a bundled target has the workload that the planner chooses.
            let workload = spec.as_ref().ok().and_then(|spec| {
                match is_test_file(&args.test) || spec.declared {
                    true => spec.workload.clone(),
                    false => Some(planner::draw(spec, seed).ok()?.workload.name),
                }
            });
            let name = self.name(of, &args, workload.as_deref());
            if !selection.admits(&name, &args, spec.as_ref().ok(), self.entry.hunt.is_some()) {
                continue;
            }
            let case = self.unplanned(name, args.clone(), arm)?;
            if let Ok(spec) = &spec
                && selection.options.is_listing
                && STARTING_KINDS.contains(&spec.target.as_str())
            {
                cases.push(TestCase {
                    expected: expectation::described(spec.verdict, &spec.anomalies, spec.finding()),
                    ..case
                });
                continue;
            }
            let mut is_beyond_machine = false;
            let drawn = spec.and_then(|spec| {
                let drawn = planner::draw(&spec, seed);
                is_beyond_machine = drawn.is_err() && planner::is_beyond_machine(&spec);
                drawn
            });
            match drawn {
                Ok(plan) => cases.push(planned(of, case, &plan)),
                Err(error) if is_beyond_machine => {
                    let skipped = self.skipped(of, args, &error.to_string(), arm);
                    cases.push(TestCase { is_beyond_machine, ..skipped });
                }
                Err(error) if matrix && of.was_put_together(&error, seed) => {
                    cases.push(self.skipped(of, args, &error.to_string(), arm));
                }
                Err(error) => {
                    let name = self.name(of, &args, None);
                    return Err(self.blame("", &format!("{name}: {error:#}")));
                }
            }
        }
        Ok(())
    }

    /// The arguments of `danso run`.
    fn args(&self, of: &Combination) -> TestOptions {
        let settings = &self.settings;
        let expect = settings.expect.iter().flat_map(super::file::Expect::sets);
        TestOptions {
            test: of.test.clone(),
            workload: of.workload.clone(),
            faults: of.faults.clone(),
            // The default is the duration of runs, not of the many clusters of a hunt.
            time: match self.entry.hunt {
                Some(_) => self.entry.settings(&TestSettings::default()).time,
                None => settings.time.clone(),
            },
            seed: None,
            nodes: settings.nodes,
            processes: settings.processes,
            rate: settings.rate,
            bug: settings.bug.clone(),
            set: settings.set.iter().cloned().chain(expect).collect(),
            params: Vec::new(),
            consistency: None,
            network: settings.network.clone(),
            ip: settings.ip.clone(),
        }
    }

    /// What the suite file says about a test.
    fn unplanned(&self, name: String, args: TestOptions, arm: usize) -> anyhow::Result<TestCase> {
        let timeout = match &self.settings.timeout {
            Some(text) => {
                let own = self.entry.settings(&TestSettings::default()).timeout.is_some();
                let path = ["test", self.number, "timeout"];
                let path: &[&str] = if own { &path } else { &["defaults", "timeout"] };
                Some(self.read.duration(path, text)?)
            }
            None => None,
        };
        let hunt = self.entry.hunt.as_deref();
        let path = ["test", self.number, "hunt"];
        let hunt = hunt.map(|text| self.read.duration(&path, text)).transpose()?;
        let path = |name: &String| Path::new(".").join(self.path(name));
        let known = self
            .entry
            .known
            .iter()
            .flat_map(|it| it.all())
            .map(|it| path(it).to_string_lossy().into_owned());
        Ok(TestCase {
            name,
            seed: args.seed.unwrap_or_default(),
            args,
            timeout,
            hunt,
            corpus: self.entry.corpus.as_ref().map(path),
            known: known.collect(),
            arm,
            ..TestCase::default()
        })
    }

    fn skipped(&self, of: &Combination, args: TestOptions, why: &str, arm: usize) -> TestCase {
        TestCase {
            name: self.name(of, &args, None),
            target: of.target.clone(),
            workload: of.workload.clone().unwrap_or_default(),
            faults: of.faults.as_deref().unwrap_or("auto").replace(',', "+"),
            seed: args.seed.unwrap_or_default(),
            args,
            arm,
            skipped: Some(why.to_owned()),
            ..TestCase::default()
        }
    }

    /// `raft-kv/register/partition+kill/seed-7`, or the given name and the values from lists.
    fn name(&self, of: &Combination, args: &TestOptions, workload: Option<&str>) -> String {
        let entry = self.entry;
        let (named, file) = (entry.name.is_some(), is_test_file(&args.test));
        let mut parts: Vec<String> = entry.name.iter().cloned().collect();
        if !named || !entry.targets.is_empty() || entry.files.is_some() {
            parts.push(of.target.clone());
        }
        if !entry.workloads.is_empty() || !named && !file {
            parts.extend(of.workload.as_deref().or(workload).map(str::to_owned));
        }
        if matches!(self.settings.faults, Some(FaultChoice::Matrix(_))) || !named && !file {
            let faults = of.faults.as_deref().unwrap_or("auto").replace(',', "+").replace(' ', "");
            parts.push(if faults.is_empty() { "none".to_owned() } else { faults });
        }
        parts.extend(entry.hunt.iter().filter(|_| !named).map(|_| "hunt".to_owned()));
        if self.settings.seeds.is_some() || !named && !file {
            parts.extend(args.seed.map(|seed| format!("seed-{seed}")));
        }
        parts.join("/")
    }

    /// The placeholder for an entry without tests: a pattern without matches is reported.
    ///
    /// # Errors
    /// If everything was excluded.
    fn nothing(&self, arm: usize) -> anyhow::Result<TestCase> {
        let Some(pattern) = &self.entry.files else {
            return Err(self.blame("exclude", "everything is excluded: nothing is left to test"));
        };
        let target = self.path(pattern).to_string_lossy().into_owned();
        let of = Combination { test: target.clone(), target, workload: None, faults: None };
        let args = TestOptions { test: of.test.clone(), ..TestOptions::default() };
        Ok(self.skipped(&of, args, "no file has such a name", arm))
    }
}

/// A test with what its plan says.
fn planned(of: &Combination, case: TestCase, plan: &Plan) -> TestCase {
    let args = &case.args;
    let injections = plan.schedule.injections.iter();
    let kinds: BTreeSet<String> = injections.map(|i| i.fault.kind.to_string()).collect();
    let is_file = is_test_file(&args.test) || is_plan_file(&args.test);
    let faults = match &args.faults {
        Some(given) => given.replace(',', "+").replace(' ', ""),
        None if is_file && kinds.is_empty() => "none".to_owned(),
        None if is_file => kinds.iter().map(String::as_str).collect::<Vec<_>>().join("+"),
        None => "auto".to_owned(),
    };
    TestCase {
        target: match danso_adapters::find(&plan.target.name) {
            Some(_) => of.target.clone(),
            None => plan.target.name.clone(),
        },
        workload: plan.workload.name.clone(),
        faults: if faults.is_empty() { "none".to_owned() } else { faults },
        expected: expectation::wanted(plan),
        load: case.hunt.unwrap_or(plan.load.time),
        extra_closing_time: danso_runner::plan::closing::extra_time(plan),
        kinds,
        ..case
    }
}

/// The seed in a test file.
fn own_seed(args: &TestOptions) -> Option<u64> {
    Spec::from_options(args).ok().and_then(|spec| spec.seed)
}

/// The folders of a pattern before its first wildcard.
fn fixed(pattern: &Path) -> PathBuf {
    let folders = pattern.parent().unwrap_or(Path::new(""));
    let wild = |part: &Component<'_>| part.as_os_str().to_string_lossy().contains(['*', '?', '[']);
    folders.components().take_while(|part| !wild(part)).collect()
}

/// A path without `.` and `..`, resolved without reading the file system.
fn plain(path: &Path) -> PathBuf {
    let mut out = PathBuf::new();
    for part in path.components() {
        match part {
            Component::CurDir => {}
            Component::ParentDir
                if matches!(out.components().next_back(), Some(Component::Normal(_))) =>
            {
                out.pop();
            }
            part => out.push(part),
        }
    }
    out
}
