//! [`Spec`]: the user's request, from a test file and the command line, before any random choice.
//! Errors name file, line, column and the most similar valid name.

mod actions;
mod assignment;
mod client_class;
mod extends;
mod file;
pub mod former_names;
mod hunt;
mod inspection;
pub mod migration;
mod mode;
pub mod places;
pub mod recognize;
pub mod saga;
mod set;
mod settings;
pub mod tables;
pub mod text;
mod tree;
mod values;
mod workload;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use danso_config::ConfigError;
use danso_engine::nemesis::{NEMESES, Request, Style};
use danso_vocab::plan::{InspectionRequest, Resilience, Rules};
use danso_vocab::time::parse_duration;
use danso_vocab::{Value, Verdict};

use self::client_class::ClientClass;
use self::places::Origins;
use self::settings::Setting;
pub use self::tables::Exclusion;
use self::tables::HuntTable;
use self::tree::Tree;
use crate::common::error::usage;
use crate::plan::embedded;
use crate::plan::options::TestOptions;

pub use danso_vocab::suggest::no_such;

/// The request. Names are not looked up yet.
#[derive(Clone, Debug)]
pub struct Spec {
    /// The name of the test.
    pub name: String,
    /// A bundled target, or a kind of target.
    pub target: String,
    /// The number of nodes, if the test sets it.
    pub nodes: Option<u16>,
    /// The options of the target.
    pub options: BTreeMap<String, Value>,
    /// Whether the test file describes the target: `options` is the description.
    pub declared: bool,
    /// The workload, unless it is the default of the target.
    pub workload: Option<String>,
    /// The parameters of the workload.
    pub params: BTreeMap<String, Value>,
    /// The number of clients.
    pub processes: u32,
    /// Operations per second; `None` for full speed.
    pub rate: Option<u32>,
    /// How long the load lasts.
    pub time: Duration,
    /// Whether that is the default, which the planner may lengthen.
    pub has_default_time: bool,
    /// The timeout of one operation.
    pub timeout: Duration,
    /// How clients react to errors.
    pub resilience: Resilience,
    /// The seed, if the test fixes it.
    pub seed: Option<u64>,
    /// The network backend, or `auto`.
    pub network: String,
    /// Whether nodes have IPv6 addresses.
    pub ipv6: bool,
    /// The faults to draw.
    pub faults: Faults,
    /// With [`Faults::Auto`]: kinds to inject although they are not chosen automatically.
    pub more_faults: Vec<String>,
    /// Settings of `nemesis::Style`.
    pub schedule: BTreeMap<String, Value>,
    /// Whether it is that of one run of a hunt, which may leave faults to other runs.
    pub is_hunted: bool,
    /// The failover that a hunt has measured or assumes.
    pub measured_failover: Option<Duration>,
    /// `expect.verdict`.
    pub verdict: Verdict,
    /// `expect.anomaly`.
    pub anomalies: Vec<String>,
    /// `expect.ok-rate`.
    pub ok_rate: f64,
    /// `expect.min-ops`.
    pub min_ops: u64,
    /// The rules of its runs, with `expect.deadline`.
    pub rules: Rules,
    /// The share of operations that must succeed during each fault.
    pub(crate) fault_ok_rate: Option<f64>,
    /// The table `[settings]`.
    pub settings: BTreeMap<String, Setting>,
    /// The names of those that its own file lists.
    pub own_settings: Vec<String>,
    hunt: HuntTable,
    /// The file at whose folder paths begin.
    target_file: Option<String>,
    /// The checks, and what to look for in logs and assertions.
    inspection: InspectionRequest,
    /// The positions of settings, to report errors at the right line.
    origins: Origins,
    /// The position in the file of each requested fault.
    requested: Vec<Vec<String>>,
    /// Where the kinds of faults were requested, if in the file.
    chosen: Option<ErrorSubject>,
}

/// The requested faults.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Faults {
    /// All kinds that work here.
    Auto,
    /// These kinds, drawn as `auto` does.
    Kinds(Vec<String>),
    /// Exactly these, from a test file.
    Requests(Vec<Request>),
}

/// The subject of an error.
#[derive(Clone, Debug)]
pub enum ErrorSubject {
    /// The kind of the target.
    Target,
    /// The workload.
    Workload,
    /// The requested fault with this position.
    Fault(usize),
    /// The table `[schedule]`.
    Schedule,
    /// A setting, by its path.
    Setting(Vec<String>),
}

impl ErrorSubject {
    fn path(&self, requested: &[Vec<String>]) -> Vec<String> {
        let words: &[&str] = match self {
            ErrorSubject::Target => &["target", "kind"],
            ErrorSubject::Workload => &["workload"],
            ErrorSubject::Schedule => &["schedule"],
            ErrorSubject::Fault(i) => return requested.get(*i).cloned().unwrap_or_default(),
            ErrorSubject::Setting(path) => return path.clone(),
        };
        words.iter().map(ToString::to_string).collect()
    }
}

impl Spec {
    /// The request in these options.
    ///
    /// # Errors
    /// If a file cannot be read or contains an invalid setting.
    pub fn from_options(options: &TestOptions) -> anyhow::Result<Spec> {
        let mut tree = if is_test_file(&options.test) {
            Tree::read(&options.test)?
        } else if let Some(file) = embedded::unpacked(&options.test).map_err(usage)? {
            Tree::read(&file.to_string_lossy())?
        } else if Path::new(&options.test).is_file() && danso_targets::find(&options.test).is_err()
        {
            let file = &options.test;
            return Err(usage(format!("{file}: the names of test files end in .toml: rename it")));
        } else {
            Tree::from_target(&options.test)
        };
        // A file must be valid without the command line, which may also leave a setting unused.
        Spec::from_tree(&tree)?.validate_setting_names(&tree.own_settings)?;
        tree.override_with(options)?;
        let mut spec = Spec::from_tree(&tree)?;
        spec.apply(options)?;
        Ok(spec)
    }

    /// The request of a test file, without a command line.
    ///
    /// # Errors
    /// As [`Spec::from_options`].
    pub fn from_file(file: &Path) -> anyhow::Result<Spec> {
        Spec::from_options(&TestOptions {
            test: file.to_string_lossy().into_owned(),
            ..TestOptions::default()
        })
    }

    /// The style of its schedules.
    ///
    /// # Errors
    /// If `[schedule]` has a mistake.
    pub fn style(&self) -> anyhow::Result<Style> {
        let known: Vec<_> = NEMESES.iter().map(|nemesis| nemesis.kind()).collect();
        let mut style = Style::parse(&self.schedule, &known)
            .map_err(|error| self.blame(Some(ErrorSubject::Schedule), &error.to_string()))?;
        style.measured_failover = self.measured_failover;
        Ok(style)
    }

    /// The canonical paths of its file, and then of those that it extends.
    pub fn files(&self) -> Vec<PathBuf> {
        self.origins
            .file
            .iter()
            .flat_map(|it| it.chain())
            .map(|it| extends::identity(&it.file))
            .collect()
    }

    /// Applies the flags that replace one value. They override the file and `--set`.
    fn apply(&mut self, options: &TestOptions) -> anyhow::Result<()> {
        if let Some(faults) = &options.faults {
            self.choose(faults, None);
        }
        if let Some(time) = &options.time {
            self.time = duration("--time", time).map_err(usage)?;
            self.has_default_time = false;
        }
        if let Some(bug) = &options.bug {
            if self.declared {
                let why = "--bug: a target described in a file has no planted bugs";
                return Err(usage(why));
            }
            let bug = if bug == "none" { Value::Nil } else { bug.as_str().into() };
            self.options.insert("bug".to_owned(), bug);
        }
        self.seed = options.seed.or(self.seed);
        self.nodes = options.nodes.or(self.nodes);
        self.processes = options.processes.unwrap_or(self.processes);
        self.rate = options.rate.or(self.rate);
        if let Some(ip) = &options.ip {
            self.ipv6 = ipv6(ip).map_err(usage)?;
        }
        if let (Some(bug), None) = (&options.bug, &self.origins.file) {
            self.select_mode_of(bug);
        }
        self.network = options.network.clone().unwrap_or_else(|| self.network.clone());
        self.finish_settings()?;
        self.validate().map_err(|e| self.blame(None, &e))
    }

    /// Applies the value of `--faults` or `faults`.
    fn choose(&mut self, faults: &str, about: Option<ErrorSubject>) {
        self.chosen = about;
        let mut kinds: Vec<_> = faults.split(',').map(|k| k.trim().to_owned()).collect();
        self.more_faults.clear();
        self.faults = match faults {
            "swarm" => {
                self.schedule.insert("swarm".to_owned(), true.into());
                Faults::Auto
            }
            "none" | "" => Faults::Kinds(Vec::new()),
            _ => match kinds.iter().position(|kind| kind == "auto") {
                Some(auto) => {
                    kinds.remove(auto);
                    self.more_faults = kinds;
                    Faults::Auto
                }
                None => Faults::Kinds(kinds),
            },
        };
    }

    fn validate(&self) -> Result<(), String> {
        if !(1..=10_000).contains(&self.processes) {
            return Err(format!("{} processes: from 1 to 10000 can work at once", self.processes));
        }
        if self.time.is_zero() {
            return Err("a load of no time tests nothing: lengthen time".to_owned());
        }
        if self.time > Duration::from_hours(30 * 24) {
            return Err("a load lasts at most 30 days: shorten time".to_owned());
        }
        if self.timeout < Duration::from_millis(1) {
            return Err("load.timeout is less than 1ms: no operation could succeed".to_owned());
        }
        if self.rate == Some(0) {
            return Err("a rate of 0 tests nothing: leave it out for full speed".to_owned());
        }
        let rates = [
            ("expect.ok-rate", self.ok_rate),
            ("expect.ok-rate-during-faults", self.fault_ok_rate.unwrap_or_default()),
        ];
        for (name, rate) in rates {
            if !(0.0..=1.0).contains(&rate) {
                return Err(format!("{name} is {rate}, but must be from 0 to 1"));
            }
        }
        Ok(())
    }

    /// An error about the requested kinds of faults.
    pub(crate) fn blame_kinds(&self, message: &str) -> anyhow::Error {
        match &self.chosen {
            Some(about) => self.blame(Some(about.clone()), message),
            None => usage(message),
        }
    }

    /// An error about a setting, at its position.
    pub fn report(&self, error: &ConfigError) -> anyhow::Error {
        self.origins.report(error)
    }

    /// The name of each operation of `[workload.ops]`, and the place in the file that defines its request.
    pub fn places_of_operations(&self, plan: &danso_vocab::Plan) -> Vec<(String, String)> {
        let names = plan.workload.params.get("ops").and_then(Value::map).into_iter().flatten();
        let class = ClientClass::read(plan);
        let place = |f: &String| {
            let place = match &class {
                Some(class) => class.place_of_method(f),
                None => self.origins.file.as_ref()?.of_key(&["client", "ops", f]),
            };
            Some((f.clone(), place?))
        };
        names.filter_map(|(f, _)| place(f)).collect()
    }

    /// An error about a part of the test, at its position in the file if it has one, or in the text
    /// that was typed.
    pub fn blame(&self, about: Option<ErrorSubject>, message: &str) -> anyhow::Error {
        let path = about.map(|about| about.path(&self.requested)).unwrap_or_default();
        self.report(&ConfigError::new(message).within(&path))
    }
}

/// A text that is equal for the same test and options on every machine, whatever the seed. Mistakes in
/// the file are reported when it is planned.
pub fn definition(options: &TestOptions) -> String {
    let keys = is_test_file(&options.test).then(|| Tree::read(&options.test).ok()).flatten();
    let test = keys.map_or_else(|| options.test.clone(), |tree| tree.root.to_string());
    format!("{:?}", TestOptions { test, seed: None, ..options.clone() })
}

/// Whether this is the name of a test file, with its extension in upper or lower case.
pub fn is_test_file(name: &str) -> bool {
    Path::new(name).extension().is_some_and(|ending| ending.eq_ignore_ascii_case("toml"))
}

/// A duration with its unit.
pub fn duration(name: &str, text: &str) -> Result<Duration, String> {
    parse_duration(text).map_err(|why| format!("{name} = {why}"))
}

fn ipv6(word: &str) -> Result<bool, String> {
    match word {
        "v4" => Ok(false),
        "v6" => Ok(true),
        _ => Err(format!("ip is `{word}`, but must be v4 or v6")),
    }
}

/// The subject of an error about a setting.
fn setting(path: &[&str]) -> ErrorSubject {
    ErrorSubject::Setting(path.iter().map(ToString::to_string).collect())
}

/// A message of several lines as one line.
pub(crate) fn one_line(message: &str) -> String {
    message.lines().map(str::trim).collect::<Vec<_>>().join("; ")
}

#[cfg(test)]
mod tests;
