//! `danso hunt`: searches for anomalies without a schedule made by hand. Many clusters live for a
//! few seconds each, with different faults and loads. Schedules that show new behaviour are kept
//! and changed, as a coverage-guided fuzzer does with its inputs.

mod absence;
mod behaviour;
mod corpus;
mod faults;
mod finding;
mod jobs;
mod lifetime;
mod mutate;
mod outcome;
mod runner;
mod screen;
mod search;
mod store;
mod subject;
mod template;
mod tried;

use std::path::{Path, PathBuf};
use std::time::Duration;

use danso_engine::progress::Interrupt;
use danso_engine::site::Site;
use danso_reports::hunt::Hunt;
use danso_vocab::Timestamp;

use self::corpus::Corpus;
use self::faults::Role;
use self::search::Search;
use self::store::Store;
use self::subject::Subject;
use crate::args::TestArgs;
use crate::exit::{Exit, usage};
use crate::signals::listen_for_signals;
use crate::spec::is_test_file;
use crate::{display, draw};

/// The options of the command line.
pub(crate) struct Options {
    pub(crate) test: TestArgs,
    /// When no further cluster is started.
    pub(crate) budget: Duration,
    /// How many clusters run at once; `None` adapts to the machine.
    pub(crate) jobs: Option<usize>,
    /// Where schedules are kept between hunts.
    pub(crate) corpus: Option<PathBuf>,
    /// Whether schedules that showed new behaviour are changed, or all are drawn anew.
    pub(crate) guided: bool,
    /// Whether to end at the first anomaly.
    pub(crate) until_found: bool,
    /// Time to look for a smaller test of each anomaly.
    pub(crate) shrink: Duration,
    pub(crate) out: PathBuf,
}

/// Runs a hunt.
pub(crate) fn run(options: &Options) -> anyhow::Result<Exit> {
    let subject = Subject::new(&options.test)?;
    let seed = match options.test.seed {
        Some(seed) => seed,
        None => draw::fresh_seed()?,
    };
    let name = safe(&subject.name);
    let (store, corpus) = match &options.corpus {
        Some(folder) => Store::open(folder, &name).map(|(store, corpus)| (Some(store), corpus))?,
        None => (None, Corpus::default()),
    };
    let stamp = Timestamp::now().compact();
    let site = Site::create(&options.out, &name, &format!("{stamp}-{seed}")).map_err(|e| {
        let out = options.out.display();
        usage(format!("--out {out}: {e}; name a folder that can be written"))
    })?;
    let interrupt = Interrupt::default();
    listen_for_signals(&interrupt)?;
    let hunt = Hunt {
        name: subject.name.clone(),
        seed,
        reproduce: reproduce(seed),
        started: Timestamp::now().to_string(),
        known: corpus.behaviours.len(),
        roles: Role::EVERY.map(|role| role.word().to_owned()).into(),
        ..Hunt::default()
    };
    let search = Search::new(subject, corpus, options.guided, seed);
    let hunt = runner::run(options, &site, search, store.as_ref(), hunt, &interrupt)?;
    screen::summary(&hunt, site.root());
    Ok(Exit::from_verdict(hunt.verdict))
}

/// The command that repeats the hunt.
fn reproduce(seed: u64) -> String {
    let mut words: Vec<String> = std::env::args().skip(1).collect();
    if !words.iter().any(|word| word == "--seed" || word.starts_with("--seed=")) {
        words.extend(["--seed".to_owned(), seed.to_string()]);
    }
    display::shell(std::iter::once("danso").chain(words.iter().map(String::as_str)))
}

/// Where tests of anomalies are written: beside the user's test file, because the paths in it are
/// relative to its folder, otherwise in the folder of the hunt.
fn tests_folder(options: &Options, site: &Site) -> PathBuf {
    let test = Path::new(&options.test.test);
    let folder = test.parent().filter(|_| is_test_file(&options.test.test));
    folder.map_or_else(|| site.root().to_owned(), Path::to_owned)
}

/// A name that is valid for a folder.
fn safe(name: &str) -> String {
    let valid = |c: char| c.is_alphanumeric() || "-_.+".contains(c);
    let safe: String = name.chars().map(|c| if valid(c) { c } else { '-' }).collect();
    if safe.trim_matches('.').is_empty() { "hunt".to_owned() } else { safe }
}
