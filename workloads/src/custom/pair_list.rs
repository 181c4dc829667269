//! [`PairList`]: the pairs of operations that a run performs in place of a load.

use std::collections::BTreeMap;
use std::time::Duration;

use danso_config::ConfigError;
use danso_vocab::Value;
use danso_vocab::scenario::Pair;
use danso_vocab::suggest::no_such;

use super::config::PairsConfig;
use crate::optional::PAIRS;

const MAX_TIMES: u32 = 1_000;

/// The pairs of operations that a run performs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PairList {
    /// In the order in which they are performed.
    pub pairs: Vec<Pair>,
    /// How often each trial is performed.
    pub times: u32,
    /// When no further pair begins.
    pub time: Option<Duration>,
    /// Whether no hold is left out.
    pub all_holds: bool,
}

impl PairList {
    /// The selection among `all` pairs that a test makes.
    pub(super) fn new(config: &PairsConfig, all: Vec<Pair>) -> Result<PairList, ConfigError> {
        let times = config.times.unwrap_or(1);
        if !(1..=MAX_TIMES).contains(&times) {
            return Err(ConfigError::new(format!(
                "times is {times}, but must be from 1 to {MAX_TIMES}"
            ))
            .at("times"));
        }
        let mut pairs = Vec::new();
        for (at, names) in config.only.iter().flatten().enumerate() {
            let pair = pair(names, &all)
                .map_err(|why| ConfigError::new(why).within(&["only", &at.to_string()]))?;
            pairs.extend((!pairs.contains(&pair)).then_some(pair));
        }
        let pairs = if config.only.is_some() { pairs } else { all };
        if pairs.is_empty() {
            return Err(ConfigError::new("there are no pairs: add an operation that writes"));
        }
        Ok(PairList {
            pairs,
            times,
            time: config.time.map(|time| time.0),
            all_holds: config.all_holds,
        })
    }

    /// Makes it part of the parameters of a workload.
    pub fn store(&self, params: &mut BTreeMap<String, Value>) {
        let entries = [
            Some(("only", self.pairs.clone().into())),
            (self.times > 1).then(|| ("times", i64::from(self.times).into())),
            self.all_holds.then(|| ("all-holds", true.into())),
            self.time.map(|time| ("time", format!("{}ms", time.as_millis()).into())),
        ];
        let table = entries.into_iter().flatten().map(|(name, value)| (name.to_owned(), value));
        params.insert(PAIRS.name.to_owned(), Value::Map(table.collect()));
    }
}

fn pair(names: &[String], all: &[Pair]) -> Result<Pair, String> {
    let mut pair = Pair::try_from(names.to_vec())
        .map_err(|_| "a pair has two names, as in [\"hold\", \"hold\"]")?;
    pair.sort();
    let mut known: Vec<&str> = all.iter().flatten().map(String::as_str).collect();
    known.sort();
    known.dedup();
    match names.iter().find(|name| !known.contains(&name.as_str())) {
        Some(name) => Err(no_such("racing operation", name, &known)),
        None if all.contains(&pair) => Ok(pair),
        None => Err("two reads are not a pair: name an operation that writes".to_owned()),
    }
}
