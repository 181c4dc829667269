//! The levels: their names, which implies which, and which objects have them. Each has a module with
//! its definition.

pub(super) mod bounded_staleness;
pub(super) mod causal;
pub(super) mod causal_plus;
mod eventual;
mod last_write;
mod linearizable;
mod monotonic_reads;
mod monotonic_writes;
pub(super) mod pram;
mod read_your_writes;
pub(super) mod sequential;
mod writes_follow_reads;

use danso_vocab::suggest::similar;
use danso_vocab::{Anomaly, IsolationLevel, IsolationLevels, LevelStatus, ParamError, Value};

use super::analysis::{Analysis, Decision};
use super::object::ObjectKind;

/// A consistency level.
pub(super) struct Level {
    pub(super) name: &'static str,
    /// The next weaker levels.
    pub(super) implies: &'static [&'static str],
    /// What violates it, in addition to reads of values that were never written.
    #[allow(dead_code, reason = "a test compares them with the list of the checker")]
    pub(super) anomalies: &'static [&'static str],
    /// The objects that have it.
    pub(super) objects: &'static [ObjectKind],
    /// Whether it allows a history.
    pub(super) decide: fn(&Analysis<'_>) -> Decision,
}

/// All levels, each after those that it implies.
pub(super) const LEVELS: &[Level] = &[
    read_your_writes::LEVEL,
    monotonic_reads::LEVEL,
    monotonic_writes::LEVEL,
    writes_follow_reads::LEVEL,
    pram::LEVEL,
    causal::LEVEL,
    causal_plus::LEVEL,
    sequential::LEVEL,
    eventual::LEVEL,
    last_write::LEVEL,
    bounded_staleness::LEVEL,
    linearizable::LEVEL,
];

/// The number of a level.
pub(super) fn number(name: &str) -> Option<usize> {
    LEVELS.iter().position(|level| level.name == name)
}

/// The levels that an object has.
pub(super) fn levels_of(object: ObjectKind) -> impl DoubleEndedIterator<Item = usize> {
    (0..LEVELS.len()).filter(move |level| LEVELS[*level].objects.contains(&object))
}

/// Whether a level implies another one, or is the same.
pub(super) fn implies(strong: usize, weak: usize) -> bool {
    let next = || LEVELS[strong].implies.iter().filter_map(|name| number(name));
    strong == weak || next().any(|next| implies(next, weak))
}

/// The levels in a parameter, by number: names with commas or spaces between them. None for `all`.
///
/// # Errors
/// If an object does not have a level of this name.
pub(super) fn parse(
    param: &str,
    value: &Value,
    object: ObjectKind,
) -> Result<Vec<usize>, ParamError> {
    let texts = value.list().map_or(std::slice::from_ref(value), |list| list);
    let separators = |c: char| c.is_whitespace() || ",[]{}#".contains(c);
    let texts = texts.iter().filter_map(Value::str).flat_map(|text| text.split(separators));
    let mut levels = Vec::new();
    let mut all = false;
    for text in texts.filter(|text| !text.is_empty()) {
        let name = text.trim_start_matches(':').to_lowercase().replace('_', "-");
        match levels_of(object).find(|level| LEVELS[*level].name == name) {
            Some(level) => levels.push(level),
            None if name == "all" => all = true,
            None => return Err(unknown(param, value, &name, object)),
        }
    }
    if levels.is_empty() && !all {
        return Err(unknown(param, value, "", object));
    }
    if all {
        levels.clear();
    }
    Ok(levels)
}

fn unknown(param: &str, value: &Value, name: &str, object: ObjectKind) -> ParamError {
    let known: Vec<&str> = levels_of(object).rev().map(|level| LEVELS[level].name).collect();
    let nearest = similar(name, &known).filter(|_| !name.is_empty());
    let nearest = nearest.map_or_else(String::new, |name| format!("; did you mean `{name}`?"));
    ParamError::Bad {
        name: param.to_owned(),
        got: value.clone(),
        want: format!("all, or one or more of {}{nearest}", known.join(", ")),
    }
}

/// What is known of the levels of an object.
pub(super) struct Decisions {
    object: ObjectKind,
    decisions: Vec<Option<Decision>>,
}

impl Decisions {
    pub(super) fn new(object: ObjectKind) -> Decisions {
        Decisions { object, decisions: vec![None; LEVELS.len()] }
    }

    /// The decision for a level, or what follows from those for others.
    pub(super) fn get(&self, level: usize) -> Option<&Decision> {
        let all = || self.decisions.iter().enumerate().filter_map(|(l, a)| Some((l, a.as_ref()?)));
        let holds = |(other, decision): &(usize, &Decision)| {
            implies(*other, level) && matches!(decision, Decision::Holds)
        };
        let violated = |(other, decision): &(usize, &Decision)| {
            implies(level, *other) && matches!(decision, Decision::Violated(_))
        };
        let own =
            self.decisions[level].as_ref().filter(|own| !matches!(own, Decision::Undecided(_)));
        own.or_else(|| {
            all().find(holds).or_else(|| all().find(violated)).map(|(_, decision)| decision)
        })
        .or(self.decisions[level].as_ref())
    }

    pub(super) fn set(&mut self, level: usize, decision: Decision) {
        self.decisions[level] = Some(decision);
    }

    /// The levels that were decided, for a finding.
    pub(super) fn finish(&self, required: &[usize]) -> IsolationLevels {
        let shown = || levels_of(self.object).filter(|level| self.get(*level).is_some());
        let level = |at: usize| {
            let between = |weak: usize| {
                shown()
                    .any(|mid| mid != at && mid != weak && implies(at, mid) && implies(mid, weak))
            };
            let weaker =
                shown().filter(|weak| *weak != at && implies(at, *weak) && !between(*weak));
            let status = match self.get(at) {
                Some(Decision::Holds) => LevelStatus::Allowed,
                Some(Decision::Violated(anomaly)) => {
                    LevelStatus::RuledOut { anomaly: anomaly.name.clone() }
                }
                _ => LevelStatus::Undecided,
            };
            IsolationLevel {
                name: LEVELS[at].name.into(),
                implies: weaker.map(|weak| LEVELS[weak].name.into()).collect(),
                status,
            }
        };
        IsolationLevels {
            required: required.iter().map(|level| LEVELS[*level].name.into()).collect(),
            levels: shown().map(level).collect(),
        }
    }

    /// Violations of the weakest levels that do not hold.
    pub(super) fn examples(&self) -> Vec<Anomaly> {
        let levels = self.finish(&[]);
        let weakest = levels.weakest_ruled_out().filter_map(|level| self.get(number(&level.name)?));
        let mut examples = Vec::<Anomaly>::new();
        for decision in weakest {
            if let Decision::Violated(anomaly) = decision
                && !examples.contains(anomaly)
            {
                examples.push(Anomaly::clone(anomaly));
            }
        }
        examples
    }
}
