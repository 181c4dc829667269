//! [`Observation`]: the results of one scenario, without what differs between any two of them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use danso_checkers_common::brief::brief;
use danso_vocab::compact::{CompactCollect, CompactSort};
use danso_vocab::scenario::Scenario;
use danso_vocab::{Call, Outcome, Value};
use regex::{Captures, Regex};

use super::pattern::Pattern;

/// What replaces a time.
pub(super) const TIME: &str = "<time>";
/// A time of day with seconds, and the date before it as in RFC 3339 or in HTTP.
static TIMES: LazyLock<Regex> = LazyLock::new(|| {
    let form =
        r"(?-u)(\d{4}-\d\d-\d\d[T ]|\w{3}, \d\d \w{3} \d{4} |\b)[0-2]\d:[0-5]\d:[0-6]\d(\.\d+)?";
    Regex::new(form).expect("it is a constant")
});

/// The status of a result that is an HTTP response: `{status, body}` or `[status, body]`.
pub fn status(result: &Value) -> Option<i64> {
    let status = match result.pair() {
        Some((status, body)) if body.int().is_none() => status,
        _ => result.get("status").or(result.get("status_code"))?,
    };
    status.int().filter(|status| (100..600).contains(status))
}

/// The statuses of a response, or of the responses in a map or a list.
fn statuses(result: &Value) -> Vec<i64> {
    let parts = result
        .map()
        .into_iter()
        .flat_map(BTreeMap::values)
        .chain(result.list().unwrap_or_default());
    let responses = parts.filter(|part| part.get("body").is_some());
    status(result).map_or_else(|| responses.filter_map(status).collect(), |status| vec![status])
}

/// How an operation ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Reply {
    /// With its status, if it has one.
    Accepted(Option<i64>, Value),
    /// `fail`, or a status of 4xx.
    Refused(Option<i64>),
    /// `info`, or a status of 5xx; and the error.
    Unknown(Option<i64>, String),
}

impl Reply {
    /// Its status, or a word for it.
    pub(super) fn word(&self) -> String {
        match self {
            Reply::Accepted(Some(status), _)
            | Reply::Refused(Some(status))
            | Reply::Unknown(Some(status), _) => status.to_string(),
            Reply::Accepted(None, _) => "ok".to_owned(),
            Reply::Refused(None) => "failed".to_owned(),
            Reply::Unknown(..) => "unknown".to_owned(),
        }
    }
}

/// An operation of a scenario.
#[derive(Clone, Debug)]
pub(super) struct Step {
    pub(super) label: String,
    pub(super) call: Call,
    pub(super) reply: Reply,
}

impl Step {
    pub(super) fn is_accepted(&self) -> bool {
        matches!(self.reply, Reply::Accepted(..))
    }
}

/// The last two results of a closing read, and the error of its last attempt if that failed.
#[derive(Clone, Debug, Default)]
pub(super) struct Reads {
    pub(super) results: Vec<Value>,
    error: Option<String>,
}

/// The comparable results of one scenario.
#[derive(Clone, Debug)]
pub struct Observation {
    /// Its note.
    pub scenario: Scenario,
    pub(super) steps: Vec<Step>,
    pub(super) reads: BTreeMap<String, Reads>,
    /// The times in its arguments, which are compared.
    given_times: BTreeSet<String>,
}

impl Observation {
    /// That of a scenario whose steps ended like this, and which these operations are to read.
    pub fn new(scenario: Scenario, steps: Vec<(Call, Outcome)>, reads: &[String]) -> Observation {
        let args: String = steps.iter().map(|(call, _)| format!("{} ", call.arg)).collect();
        let given_times = TIMES.find_iter(&args).map(|it| whole_seconds(it.as_str())).collect_set();
        let reads = reads.iter().map(|f| (f.clone(), Reads::default())).collect_map();
        let mut new = Observation { scenario, steps: Vec::new(), reads, given_times };
        let steps = new.scenario.steps.iter().zip(steps).map(|(step, (call, outcome))| {
            let reply = match outcome {
                Outcome::Info(error) => Reply::Unknown(None, brief(error)),
                // A read of several requests may see an operation in part, so it is only compared at rest.
                _ if new.reads.contains_key(&*call.f) => Reply::Accepted(None, Value::Nil),
                Outcome::Fail(_) => Reply::Refused(None),
                Outcome::Ok(result) => match (statuses(&result).into_iter().max(), status(&result))
                {
                    (Some(status @ 500..), _) => {
                        Reply::Unknown(Some(status), format!("status {status}"))
                    }
                    (_, status @ Some(400..)) => Reply::Refused(status),
                    (_, status) => Reply::Accepted(status, new.normalize(&result)),
                },
            };
            Step { label: step.label.clone(), call, reply }
        });
        new.steps = steps.collect();
        new
    }

    /// Adds the outcome of a closing read.
    pub fn add_read(&mut self, f: &str, outcome: &Outcome) {
        let result = match outcome {
            Outcome::Fail(error) | Outcome::Info(error) => Err(brief(error)),
            Outcome::Ok(result) => {
                match statuses(result).into_iter().find(|it| matches!(it, 429 | 500..)) {
                    Some(status) => Err(format!("status {status}")),
                    None => Ok(self.normalize(result)),
                }
            }
        };
        let Some(reads) = self.reads.get_mut(f) else { return };
        reads.error = result.as_ref().err().cloned();
        reads.results.extend(result);
        reads.results.drain(..reads.results.len().saturating_sub(2));
    }

    /// The error of a closing read whose last attempt failed.
    pub fn failed_read(&self) -> Option<String> {
        self.reads.iter().find_map(|(f, reads)| {
            Some(format!("{f} failed after {} ({})", self.describe(), reads.error.as_ref()?))
        })
    }

    /// Why its state is not known, if it is not.
    pub fn unread(&self) -> Option<String> {
        let once = self.reads.iter().find(|(_, reads)| reads.results.len() < 2);
        self.failed_read()
            .or(once.map(|(f, _)| format!("{f} was not repeated after {}", self.describe())))
    }

    /// The error of an operation whose outcome is unknown.
    pub fn error(&self) -> Option<String> {
        self.steps.iter().find_map(|step| match &step.reply {
            Reply::Unknown(_, error) => {
                Some(format!("{} had an unknown outcome ({error})", step.call.f))
            }
            _ => None,
        })
    }

    /// Whether the application has answered each operation, if only with status 500.
    pub fn is_answered(&self) -> bool {
        !self
            .steps
            .iter()
            .any(|it| matches!(it.reply, Reply::Unknown(status, _) if status != Some(500)))
    }

    /// Whether each operation succeeded.
    pub fn is_accepted(&self) -> bool {
        self.steps.iter().all(Step::is_accepted)
    }

    /// The paths at which its last two reads differ.
    pub fn changes(&self) -> BTreeSet<String> {
        let mut paths = BTreeSet::new();
        for (f, reads) in &self.reads {
            if let [earlier, later] = &reads.results[..]
                && earlier != later
            {
                let mut pattern = Pattern::new(earlier);
                pattern.widen(later);
                pattern.varying(f, &mut paths);
            }
        }
        paths
    }

    /// The positions of the steps of a trial in its two serial orders.
    pub(super) fn both_orders(&self) -> [Vec<usize>; 2] {
        let last = self.steps.len() - 1;
        [(0..=last).collect(), (0..last - 1).chain([last, last - 1]).collect()]
    }

    /// The last result of each closing read.
    pub(super) fn state(&self) -> impl Iterator<Item = (&String, &Value)> {
        self.reads.iter().filter_map(|(f, reads)| Some((f, reads.results.last()?)))
    }

    /// `patch, then delete`.
    pub fn describe(&self) -> String {
        let names: Vec<&str> = self.steps.iter().map(|step| &*step.call.f).collect();
        match &self.scenario.trial {
            _ if names.is_empty() => "the creation of its object".to_owned(),
            Some(trial) => format!("{} at the same time", trial.pair.join(" and ")),
            None => names.join(", then "),
        }
    }

    /// A text about normalized values, with the values of this scenario.
    pub(super) fn restore(&self, text: &str) -> String {
        self.scenario
            .names
            .iter()
            .fold(text.to_owned(), |text, (own, name)| text.replace(name, own))
    }

    /// A result with sorted lists, and without times, its key and its unique values.
    fn normalize(&self, value: &Value) -> Value {
        match value {
            Value::Int(number) => {
                let name = self.scenario.names.iter().find(|(own, _)| own.parse() == Ok(*number));
                name.map_or(Value::Int(*number), |(_, name)| name.as_str().into())
            }
            Value::Str(text) => self.normalize_text(text).into(),
            Value::List(list) => {
                let mut list: Vec<_> = list.iter().map(|it| self.normalize(it)).collect();
                list.compact_sort();
                Value::List(list)
            }
            // Of a refusal, only the status is compared.
            Value::Map(map) if map.contains_key("body") && status(value) >= Some(400) => {
                Value::from_entries([("status", status(value).unwrap_or_default().into())])
            }
            Value::Map(map) => Value::Map(
                map.iter().map(|(name, it)| (self.rename(name), self.normalize(it))).collect_map(),
            ),
            Value::Nil | Value::Bool(_) => value.clone(),
        }
    }

    fn normalize_text(&self, text: &str) -> String {
        let masked = TIMES.replace_all(text, |found: &Captures<'_>| {
            if self.given_times.contains(&whole_seconds(&found[0])) {
                found[0].to_owned()
            } else {
                TIME.to_owned()
            }
        });
        self.rename(&masked)
    }

    fn rename(&self, text: &str) -> String {
        let names = self.scenario.names.iter().filter(|(own, _)| text.contains(own));
        names.fold(text.to_owned(), |text, (own, name)| text.replace(own, name))
    }
}

fn whole_seconds(time: &str) -> String {
    time.split('.').next().unwrap_or_default().replace('T', " ")
}
