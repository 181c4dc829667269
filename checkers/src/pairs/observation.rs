//! [`Observation`]: the results of one scenario, without what differs between any two of them.

use std::collections::{BTreeMap, BTreeSet};

use danso_checkers_common::brief::brief;
use danso_vocab::scenario::Scenario;
use danso_vocab::{Call, Outcome, Time, Value};
use regex::Captures;

use super::pattern::Pattern;
use super::serial::Serial;
use super::times::{self, Moment, TIME, TIMES};
use danso_checkers_common::paths::{self, leaves};

/// An object whose read has failed this often in a row stays unreadable.
const FAILED_READS: u32 = 3;
/// The error of the client `http` for that status.
const HTTP_500: &str = "http-500";

/// The dates of a result and its times of day, each with its path.
type Dates = Vec<(String, Moment)>;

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
    dates: Dates,
}

impl Step {
    pub(super) fn has_server_error(&self) -> bool {
        matches!(self.reply, Reply::Unknown(Some(500), _))
    }

    pub(super) fn is_accepted(&self) -> bool {
        matches!(self.reply, Reply::Accepted(..))
    }
}

/// The last two results of a closing read, and the error of its last attempt if that failed.
#[derive(Clone, Debug, Default)]
pub(super) struct Reads {
    pub(super) results: Vec<Value>,
    /// The result right after the operations.
    pub(super) first: Option<Value>,
    error: Option<String>,
    /// The number of attempts since the last result, and the dates of that.
    failures: u32,
    dates: Dates,
    /// For each path of lists in the last result, the positions of their elements in sorted order.
    pub(super) positions: BTreeMap<String, Vec<usize>>,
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
    /// The fields that the test ignores, and those of them that it had.
    ignored: BTreeSet<String>,
    pub(super) removed: BTreeSet<String>,
    /// When its last read ended.
    pub(super) ended: Time,
}

impl Observation {
    /// That of a scenario whose steps ended like this.
    pub fn new(scenario: Scenario, steps: Vec<(Call, Outcome)>, test: &Serial) -> Observation {
        let args: String = steps.iter().map(|(call, _)| format!("{} ", call.arg)).collect();
        let given_times: BTreeSet<_> =
            TIMES.find_iter(&args).map(|it| whole_seconds(it.as_str())).collect();
        let reads: BTreeMap<_, _> =
            test.closing_reads.iter().map(|f| (f.clone(), Reads::default())).collect();
        let labels = Vec::from_iter(scenario.steps.iter().map(|step| step.label.clone()));
        let mut new = Observation {
            scenario,
            steps: Vec::new(),
            reads,
            given_times,
            ignored: test.ignored.clone(),
            removed: BTreeSet::new(),
            ended: Time::ZERO,
        };
        let steps = labels.into_iter().zip(steps).map(|(label, (call, outcome))| {
            let mut dates = Dates::new();
            let reply = match outcome {
                Outcome::Info(error) if new.is_dated() && error == HTTP_500 => {
                    Reply::Unknown(Some(500), brief(error))
                }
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
                    (_, status) => {
                        Reply::Accepted(status, new.comparable(&call.f, result, &mut dates))
                    }
                },
            };
            Step { label, call, reply, dates }
        });
        new.steps = steps.collect();
        new
    }

    /// Adds the outcome of a closing read, which `ended` then.
    pub fn add_read(&mut self, f: &str, outcome: &Outcome, ended: Time) {
        let mut dates = Dates::new();
        let result = match outcome {
            Outcome::Fail(error) | Outcome::Info(error) => Err(brief(error)),
            Outcome::Ok(result) => {
                match statuses(result).into_iter().find(|it| matches!(it, 429 | 500..)) {
                    Some(status) => Err(format!("status {status}")),
                    None => Ok(self.comparable(f, result.clone(), &mut dates)),
                }
            }
        };
        let mut positions = BTreeMap::new();
        if let Outcome::Ok(result) = outcome {
            self.add_positions(result, f, &mut positions);
        }
        let Some(reads) = self.reads.get_mut(f) else { return };
        reads.positions = positions;
        reads.error = result.as_ref().err().cloned();
        reads.failures = if result.is_ok() { 0 } else { reads.failures + 1 };
        reads.dates = dates;
        self.ended = ended;
        if reads.first.is_none() {
            reads.first = result.clone().ok();
        }
        reads.results.extend(result);
        reads.results.drain(..reads.results.len().saturating_sub(2));
    }

    /// Whether it has a clock. Only then are dates, references and errors compared.
    pub(super) fn is_dated(&self) -> bool {
        self.scenario.clock.is_some()
    }

    /// A closing read that keeps failing, and its error.
    pub(super) fn unreadable(&self) -> Option<(&String, &String)> {
        let (f, reads) = self.reads.iter().find(|(_, reads)| reads.failures >= FAILED_READS)?;
        Some((f, reads.error.as_ref()?))
    }

    /// The sorted dates of each field, in the state and in the replies that count.
    pub(super) fn dates(&self, counts: impl Fn(&Step) -> bool) -> BTreeMap<&str, Vec<Moment>> {
        let replies = self.steps.iter().filter(|step| counts(step)).flat_map(|step| &step.dates);
        let mut fields = BTreeMap::<&str, Vec<Moment>>::new();
        for (path, date) in self.reads.values().flat_map(|it| &it.dates).chain(replies) {
            fields.entry(path).or_default().push(*date);
        }
        for dates in fields.values_mut() {
            dates.sort_by(|one, other| one.seconds.total_cmp(&other.seconds));
        }
        fields
    }

    /// The state and the replies that count, each with its operation, and a name that no other has.
    pub(super) fn results(&self, counts: impl Fn(&Step) -> bool) -> Vec<(&str, &str, &Value)> {
        let replies =
            self.steps.iter().filter(|step| counts(step)).filter_map(|step| match &step.reply {
                Reply::Accepted(_, value) => Some((&*step.call.f, &*step.label, value)),
                _ => None,
            });
        self.state().map(|(f, value)| (&**f, &**f, value)).chain(replies).collect()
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

    /// Normalizes a result of `f` without its ignored fields, and adds its dates.
    fn comparable(&mut self, f: &str, mut result: Value, dates: &mut Dates) -> Value {
        paths::remove(&mut result, f, &self.ignored, &mut self.removed);
        if self.is_dated() {
            leaves(&result, f, &mut |path, value| {
                dates.extend(times::moments(value).map(|date| (self.rename(path), date)))
            });
        }
        self.normalize(&result)
    }

    fn add_positions(&self, value: &Value, path: &str, all: &mut BTreeMap<String, Vec<usize>>) {
        match value {
            _ if self.ignored.contains(path) => {}
            Value::Map(map) => map.iter().for_each(|(name, it)| {
                self.add_positions(it, &format!("{path}.{}", self.rename(name)), all)
            }),
            Value::List(list) => {
                let mut sorted = Vec::from_iter(list.iter().map(|it| self.normalize(it)).zip(0..));
                sorted.sort();
                all.entry(path.to_owned()).or_default().extend(sorted.iter().map(|(_, at)| *at));
                for (_, at) in sorted {
                    self.add_positions(&list[at], &format!("{path}[]"), all);
                }
            }
            _ => {}
        }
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
                list.sort();
                Value::List(list)
            }
            // Of a refusal, only the status is compared.
            Value::Map(map) if map.contains_key("body") && status(value) >= Some(400) => {
                Value::from_entries([("status", status(value).unwrap_or_default().into())])
            }
            Value::Map(map) => Value::Map(
                map.iter().map(|(name, it)| (self.rename(name), self.normalize(it))).collect(),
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
