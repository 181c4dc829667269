//! Checked options: the same for the target and on a node's command line.

use std::collections::BTreeMap;
use std::time::Duration;

use danso_vocab::time::parse_duration;
use danso_vocab::{ParamSpec, Params, Value};

use crate::{BugSpec, names};

/// Complete options; unknown names are rejected.
#[derive(Clone, Debug)]
pub(crate) struct Options(Params);

impl Options {
    /// The given options, completed by defaults; the error is one line.
    pub(crate) fn new(
        specs: &[ParamSpec],
        given: &BTreeMap<String, Value>,
    ) -> Result<Options, String> {
        if let Some(name) = given.keys().find(|g| specs.iter().all(|o| o.name != *g)) {
            let known: Vec<&str> = specs.iter().map(|o| o.name).collect();
            return Err(names::unknown("option", name, &known));
        }
        Params::complete(specs, &in_millis(given)?).map(Options).map_err(|e| e.to_string())
    }

    /// All options, to pass on to the nodes.
    pub(crate) fn all(&self) -> &BTreeMap<String, Value> {
        self.0.all()
    }

    /// An integer in a range.
    pub(crate) fn int(&self, name: &str, low: u64, high: u64) -> Result<u64, String> {
        let range = low as i64..=high as i64;
        self.0.int(name, range).map(|i| i as u64).map_err(|e| e.to_string())
    }

    /// Milliseconds, as ns.
    pub(crate) fn ms(&self, name: &str, low: u64, high: u64) -> Result<u64, String> {
        Ok(Duration::from_millis(self.int(name, low, high)?).as_nanos() as u64)
    }

    /// True or false.
    pub(crate) fn flag(&self, name: &str) -> Result<bool, String> {
        let got = self.0.get(name);
        got.bool().ok_or_else(|| format!("option `{name}` is {got}, but must be true or false"))
    }

    /// The value assigned to the word that the option contains.
    pub(crate) fn word<T: Copy>(&self, name: &str, words: &[(&str, T)]) -> Result<T, String> {
        let got = self.0.get(name);
        let found = words.iter().find(|(word, _)| got.str() == Some(word));
        found.map(|(_, meant)| *meant).ok_or_else(|| {
            let known: Vec<&str> = words.iter().map(|(word, _)| *word).collect();
            format!("option `{name}` is {got}, but must be one of {}", known.join(", "))
        })
    }

    /// The option `bug`: the value assigned to the named bug; `None` if the option is nil.
    pub(crate) fn bug<T: Copy>(&self, bugs: &[(BugSpec, T)]) -> Result<Option<T>, String> {
        match self.0.get("bug") {
            Value::Nil => Ok(None),
            Value::Str(name) => {
                let found = bugs.iter().find(|(spec, _)| spec.name == name);
                found.map(|(_, bug)| Some(*bug)).ok_or_else(|| {
                    let known: Vec<&str> = bugs.iter().map(|(spec, _)| spec.name).collect();
                    names::unknown("bug", name, &known)
                })
            }
            other => Err(format!("option `bug` is {other}, but must be a name or nil")),
        }
    }
}

impl BugSpec {
    /// The bug, and what it means in the code of its target.
    pub(crate) const fn means<T: Copy>(self, meaning: T) -> (BugSpec, T) {
        (self, meaning)
    }
}

/// The bugs without their meanings, for the registry.
pub(crate) const fn specs<T: Copy, const N: usize>(known: &[(BugSpec, T); N]) -> [BugSpec; N] {
    let mut specs = [known[0].0; N];
    let mut i = 0;
    while i < N {
        specs[i] = known[i].0;
        i += 1;
    }
    specs
}

/// The option of all targets with bugs.
pub(crate) const BUG: ParamSpec =
    ParamSpec { name: "bug", about: "the planted bug; nil for none", default: || Value::Nil };

/// The option of all targets with a disk.
pub(crate) const FSYNC: ParamSpec = ParamSpec {
    name: "fsync",
    about: "sync to disk before acknowledging; without it a power failure loses data, but a kill does not",
    default: || true.into(),
};

/// These options, with each `NAME-ms` that has a unit as a number of milliseconds.
pub fn in_millis(given: &BTreeMap<String, Value>) -> Result<BTreeMap<String, Value>, String> {
    let mut options = given.clone();
    for (name, value) in options.iter_mut().filter(|(name, _)| name.ends_with("-ms")) {
        let Some(text) = value.str() else { continue };
        let time = parse_duration(text).map_err(|why| format!("option `{name}`: {why}"))?;
        if !time.subsec_nanos().is_multiple_of(1_000_000) {
            return Err(format!("option `{name}` is {text}, but must be whole milliseconds"));
        }
        *value = Value::Int(i64::try_from(time.as_millis()).unwrap_or(i64::MAX));
    }
    Ok(options)
}

/// `NAME=VALUE` from a command line.
pub(crate) fn parse(text: &str) -> Result<(String, Value), String> {
    let (name, value) = text
        .split_once('=')
        .ok_or_else(|| format!("`{text}` is not an option: write NAME=VALUE"))?;
    let value = match value {
        "nil" | "null" | "" => Value::Nil,
        "true" => Value::Bool(true),
        "false" => Value::Bool(false),
        other => other.parse().map_or_else(|_| Value::from(other), Value::Int),
    };
    Ok((name.to_owned(), value))
}
