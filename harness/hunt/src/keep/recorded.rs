//! [`RecordedBug`]: a regression test, read as the record of a bug.

use std::collections::BTreeSet;
use std::fmt;
use std::path::{Path, PathBuf};

use danso_engine::nemesis::is_action;
use danso_judge::plan::{pairs, point_of};
use danso_record::Symptom;
use danso_runner::common::error::usage;
use danso_runner::common::files::children;
use danso_runner::plan::folder::FolderContents;
use danso_runner::plan::planner;
use danso_runner::plan::spec::{Faults, Spec, is_test_file};
use danso_vocab::point::Point;
use danso_vocab::scenario::{Pair, pair_name};
use danso_vocab::{Injection, Plan, Verdict};

use crate::experiment::sequence::POINT;
use crate::keep::configuration::Configuration;
use crate::system::HuntedSystem;

/// What a test does to show its bug.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum BugCause {
    /// Any fault at this point.
    Point(Point),
    Pair(Pair),
    /// Faults of these kinds at any time; none if the load suffices.
    Faults(BTreeSet<String>),
    /// It has several points or pairs.
    Undetermined,
}

impl BugCause {
    pub(crate) fn of(plan: &Plan) -> BugCause {
        if let Some(list) = pairs::list(plan) {
            return match &list.pairs[..] {
                [pair] => BugCause::Pair(pair.clone()),
                _ => BugCause::Undetermined,
            };
        }
        let all = || plan.schedule.injections.iter();
        // The other faults of an experiment provoke its point, or reveal its damage.
        let is_main = |it: &&Injection| {
            it.fault
                .trigger
                .label
                .as_ref()
                .is_some_and(|label| label.split(['-', '.']).nth(1) == Some(POINT))
        };
        let mut points: BTreeSet<String> = all().filter(is_main).filter_map(point_of).collect();
        if points.is_empty() {
            points.extend(all().filter_map(point_of));
        }
        let has_only_actions = all().all(|it| is_action(&it.fault));
        let faults = all().filter(|it| has_only_actions || !is_action(&it.fault));
        match points.pop_first().map(|name| name.parse()) {
            None => BugCause::Faults(faults.map(|it| it.fault.kind.to_string()).collect()),
            Some(Ok(point)) if points.is_empty() => BugCause::Point(point),
            Some(_) => BugCause::Undetermined,
        }
    }
}

impl fmt::Display for BugCause {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            BugCause::Point(point) => write!(out, "at `{point}`"),
            BugCause::Pair(pair) => write!(out, "in {}", pair_name(pair)),
            BugCause::Faults(kinds) if kinds.is_empty() => {
                out.write_str("without a fault, so no other cause can show")
            }
            BugCause::Faults(kinds) => {
                write!(out, "after any {}", Vec::from_iter(kinds.iter().cloned()).join(" with "))
            }
            BugCause::Undetermined => {
                out.write_str("not tolerated, since its test has several points or pairs: run it, and then `danso shrink --schedule`")
            }
        }
    }
}

/// See the [module](self).
#[derive(Clone)]
pub(crate) struct RecordedBug {
    pub(crate) file: PathBuf,
    pub(crate) spec: Spec,
    /// It has the name of the hunted test that it belongs to.
    pub(crate) plan: Plan,
    /// Its `expect.finding`.
    pub(crate) symptoms: BTreeSet<Symptom>,
    pub(crate) cause: BugCause,
}

/// The name of the hunted test that `spec` extends or copies.
fn hunted_test(spec: &Spec, system: &HuntedSystem) -> Option<String> {
    let hunted = || (0..system.modes()).map(|mode| system.spec(mode));
    let extended =
        spec.files().iter().find_map(|file| hunted().find(|it| it.files().first() == Some(file)));
    let is_alike = |it: &&Spec| {
        (&it.name, &it.target) == (&spec.name, &spec.target)
            && (!it.declared || it.dir() == spec.dir())
    };
    extended.or_else(|| hunted().find(is_alike)).map(|it| it.name.clone())
}

impl RecordedBug {
    /// Its test for the system of this run. It has other settings than its first only if its own file lists them.
    ///
    /// # Errors
    /// If it cannot be planned with these.
    pub(crate) fn plan_for(&self, run: &Plan) -> anyhow::Result<Plan> {
        let mut choice = run.settings.choice.clone();
        choice.retain(|name, value| {
            self.spec.own_settings.contains(name)
                && self.spec.settings.get(name).is_some_and(|it| it.values.contains(value))
        });
        if choice.is_empty() {
            return Ok(self.plan.clone());
        }
        let mut spec = self.spec.clone();
        spec.pin(&choice);
        Ok(Plan { name: self.plan.name.clone(), ..planner::draw(&spec, self.plan.seed)? })
    }

    /// The key in which its system differs from the hunted one with the same settings.
    fn differs_from(&self, system: &HuntedSystem) -> anyhow::Result<Option<String>> {
        let mut hunted = system.spec(system.mode_of(&self.plan).unwrap_or_default()).clone();
        hunted.pin(&self.plan.settings.choice.clone());
        hunted.faults = Faults::Kinds(Vec::new());
        let hunted = Configuration::from_plan(&planner::draw(&hunted, self.plan.seed)?);
        Ok(Configuration::from_plan(&self.plan).difference(&hunted))
    }

    fn new(file: &Path, spec: &Spec, name: String) -> anyhow::Result<RecordedBug> {
        let plan = Plan { name, ..planner::draw(spec, spec.seed.unwrap_or_default())? };
        let file = file.strip_prefix(".").unwrap_or(file).to_owned();
        Ok(RecordedBug {
            file,
            spec: spec.clone(),
            symptoms: spec.finding().iter().cloned().map(Symptom::from).collect(),
            cause: BugCause::of(&plan),
            plan,
        })
    }

    /// The bugs in the files and folders of `--known`, and a line about each test that is left out.
    ///
    /// # Errors
    /// If a test has a mistake, or is named and lacks `expect.finding`.
    pub(crate) fn known(
        paths: &[PathBuf],
        system: &HuntedSystem,
        out: &Path,
    ) -> anyhow::Result<(Vec<RecordedBug>, Vec<String>)> {
        let (mut bugs, mut left_out, mut seen) = (Vec::new(), Vec::new(), BTreeSet::new());
        for path in paths {
            let is_named = !path.is_dir();
            let files = match is_named {
                true if is_test_file(&path.to_string_lossy()) => vec![path.clone()],
                true => {
                    return Err(usage(format!(
                        "--known {}: name a folder that exists, or a .toml file",
                        path.display()
                    )));
                }
                false => {
                    FolderContents::list(path, out)?.tests.into_iter().map(PathBuf::from).collect()
                }
            };
            for file in files {
                let spec = match Spec::from_file(&file) {
                    Ok(spec) if is_named || spec.verdict == Verdict::Invalid => spec,
                    Ok(_) => continue,
                    Err(error) if is_named => return Err(error),
                    Err(error) => {
                        left_out.push(error.to_string());
                        continue;
                    }
                };
                let shown = file.display();
                let unnamed = format!(
                    "{shown} does not name its anomaly: add a line such as `finding = \"check-violated: NAME\"` to [expect]"
                );
                match (hunted_test(&spec, system), spec.finding()) {
                    (_, []) if is_named => return Err(usage(format!("--known: {unnamed}"))),
                    (None, _) => left_out.extend(
                        is_named.then(|| format!("{shown} does not extend {}", system.name)),
                    ),
                    (_, []) => left_out.push(unnamed),
                    (Some(name), _) if seen.insert(spec.files()) => {
                        let bug = RecordedBug::new(&file, &spec, name)?;
                        match bug.differs_from(system)? {
                            Some(key) => left_out.push(format!(
                                "{shown} is a bug of another configuration: `{key}` differs"
                            )),
                            None => bugs.push(bug),
                        }
                    }
                    _ => {}
                }
            }
        }
        // The other tests show a bug that needs no fault too, so it must be reproduced first.
        bugs.sort_by_key(|bug| !bug.plan.schedule.injections.is_empty());
        Ok((bugs, left_out))
    }

    /// The regression tests of a system in a folder and in the folders directly below it. What cannot
    /// be read as one at worst leads to another test.
    pub(crate) fn in_folder(folder: &Path, system: &HuntedSystem) -> Vec<RecordedBug> {
        let entries = children(&Path::new(".").join(folder)).unwrap_or_default();
        let files = entries.into_iter().flat_map(|it| children(&it).unwrap_or_else(|_| vec![it]));
        let read = |file: PathBuf| {
            let spec = Spec::from_file(&file).ok().filter(|it| !it.finding().is_empty())?;
            let bug = RecordedBug::new(&file, &spec, hunted_test(&spec, system)?).ok()?;
            bug.differs_from(system).ok()?.is_none().then_some(bug)
        };
        files
            .filter(|it| is_test_file(&it.to_string_lossy()) && it.is_file())
            .filter_map(read)
            .collect()
    }
}
