//! [`Selection`]: the tests that a hunt draws from, each with the faults that it tolerates.
//!
//! They are the named test, those in its `hunt.also`, and those that these list. `--faults` keeps
//! the others that tolerate one of its kinds, and `--nodes` those that list its number. `--param`,
//! `--consistency` and some paths of `--set` mean something in one test only, so they leave only
//! the named one.

use danso_runner::plan::options::TestOptions;
use danso_runner::plan::settings::fill::NODES;
use danso_runner::plan::spec::{Faults, Spec, is_test_file};
use danso_vocab::Value;
use danso_vocab::plan::Promise;

/// The paths of `--set` that mean something in one test only.
const OF_ONE_TEST: [&str; 7] = ["params", "workload", "saga", "client", "check", "fault", "name"];

/// The tests of a hunt.
pub(crate) struct Selection {
    /// The name of the test that the user gave.
    pub(crate) name: String,
    /// Whether that is a test file, and not the name of a bundled target.
    pub(crate) from_file: bool,
    /// At least one.
    pub(crate) tests: Vec<HuntedTest>,
    /// The tests that do not fit the command line, and why.
    pub(crate) left_out: Vec<String>,
}

/// One way to use the system.
pub(crate) struct HuntedTest {
    pub(crate) spec: Spec,
    /// Whether its kinds of faults are those of `hunt.faults`: the hunt uses those that this machine
    /// supports.
    pub(crate) has_optional_faults: bool,
    /// Whether the command line chooses the faults.
    pub(crate) has_typed_faults: bool,
}

impl HuntedTest {
    fn new(mut spec: Spec, options: &TestOptions) -> HuntedTest {
        spec.expect_valid();
        spec.choose_hunt_settings();
        let has_optional_faults = !has_faults(options) && spec.choose_hunt_faults();
        if spec.has_pairs() && spec.faults == Faults::Requests(Vec::new()) {
            spec.faults = Faults::Kinds(Vec::new());
        }
        if matches!(spec.faults, Faults::Requests(_)) {
            spec.faults = crate::system::custom::kept(&spec).map_or(Faults::Auto, Faults::Requests);
        }
        if spec.rules.promise == Promise::None {
            spec.rules.promise = Promise::Hunt;
        }
        HuntedTest { spec, has_optional_faults, has_typed_faults: has_faults(options) }
    }
}

impl Selection {
    /// The tests that these arguments select.
    ///
    /// # Errors
    /// If they are invalid, or a test file has a mistake.
    pub(crate) fn new(options: &TestOptions) -> anyhow::Result<Selection> {
        let first = HuntedTest::new(Spec::from_options(options)?, options);
        let from_file = first.spec.declared || is_test_file(&options.test);
        let (name, further) = (first.spec.name.clone(), first.spec.further_tests()?);
        let mut selection = Selection { name, from_file, tests: Vec::new(), left_out: Vec::new() };
        let is_narrow = !options.params.is_empty()
            || options.consistency.is_some()
            || options.bug.as_deref().is_some_and(|bug| bug != "none")
            || options.set.iter().any(|set| OF_ONE_TEST.contains(&table_of(set)));
        if !from_file {
            selection.tests = modes(first, options);
            return Ok(selection);
        }
        for test in further.into_iter().filter(|_| !is_narrow) {
            selection.add(test, options, &first.spec)?;
        }
        let own = as_written(&options.test)?.workload;
        if options.workload.is_none() || options.workload == own || selection.tests.is_empty() {
            selection.tests.insert(0, first);
        }
        Ok(selection)
    }

    /// Adds a test of `hunt.also`, if it is expected to be valid with the user's arguments.
    fn add(&mut self, test: String, options: &TestOptions, first: &Spec) -> anyhow::Result<()> {
        let written = HuntedTest::new(as_written(&test)?, &TestOptions::default()).spec;
        if options.workload.is_some() && options.workload != written.workload {
            return Ok(());
        }
        if written.has_pairs() != first.has_pairs() {
            let why = format!(
                "hunt.also: only one of {} and {} performs pairs in place of a load: hunt them separately",
                first.name, written.name
            );
            return Err(first.blame(None, &why));
        }
        let mut own = TestOptions { test, ..options.clone() };
        own.set.retain(|set| {
            let name = path_of(set).strip_prefix("settings.");
            name.is_none_or(|name| written.settings.contains_key(name))
        });
        let mut test = HuntedTest::new(Spec::from_options(&own)?, &own);
        let has_nodes = options.nodes.is_some()
            || options.set.iter().any(|set| path_of(set).ends_with(".nodes"));
        if let Some(nodes) = first.nodes.filter(|_| has_nodes) {
            let listed = written.settings.get(NODES).map(|setting| &setting.values);
            let is_listed = listed.is_some_and(|all| all.contains(&Value::Int(nodes.into())));
            if !is_listed && written.nodes != Some(nodes) {
                self.left_out.push(format!("{}: it does not list nodes = {nodes}", written.name));
                return Ok(());
            }
        }
        if let Faults::Kinds(tolerated) = written.faults {
            let spec = &mut test.spec;
            match &mut spec.faults {
                Faults::Kinds(kinds) if kinds.is_empty() => {}
                Faults::Kinds(kinds) => {
                    kinds.retain(|kind| tolerated.contains(kind));
                    if kinds.is_empty() {
                        let why = format!("it tolerates only {}", tolerated.join(", "));
                        self.left_out.push(format!("{}: {why}", spec.name));
                        return Ok(());
                    }
                }
                faults => {
                    (*faults, test.has_optional_faults) = (Faults::Kinds(tolerated), true);
                    spec.more_faults.clear();
                }
            }
        }
        self.tests.push(test);
        Ok(())
    }
}

/// A test without the command line.
fn as_written(test: &str) -> anyhow::Result<Spec> {
    Spec::from_options(&TestOptions { test: test.to_owned(), ..TestOptions::default() })
}

/// The path in `--set PATH=VALUE`.
fn path_of(set: &str) -> &str {
    set.split('=').next().unwrap_or_default().trim()
}

/// Its first word.
fn table_of(set: &str) -> &str {
    path_of(set).split('.').next().unwrap_or_default()
}

/// Whether the command line chooses the faults.
fn has_faults(options: &TestOptions) -> bool {
    options.faults.is_some() || options.set.iter().any(|set| path_of(set) == "faults")
}

/// The modes of a bundled target, unless the user chooses settings.
fn modes(test: HuntedTest, options: &TestOptions) -> Vec<HuntedTest> {
    let bug = options.bug.as_deref().is_some_and(|bug| bug != "none");
    let set = options.set.iter().any(|set| !set.starts_with("expect."));
    let chosen = bug || set || options.workload.is_some() || !options.params.is_empty();
    let target = danso_targets::find(&test.spec.target).ok().filter(|_| !chosen);
    let Some(target) = target else { return vec![test] };
    let of = |(i, mode): (usize, &danso_targets::Mode)| {
        let mut spec = test.spec.clone();
        spec.select(mode);
        if i > 0 {
            spec.name = format!("{}-{}", spec.name, mode.name);
        }
        HuntedTest { spec, ..test }
    };
    target.modes.iter().enumerate().map(of).collect()
}

#[cfg(test)]
mod tests;
