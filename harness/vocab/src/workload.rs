//! [`Workload`]: an alphabet, its generators, and the checkers of the history. A workload is data.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::suggest::no_such;
use crate::time::parse_duration;
use crate::{Checker, Generator, Value, WorkerInfo};

/// One operation of a workload's alphabet.
#[derive(Clone, Copy, Debug)]
pub struct OpSpec {
    /// Its name.
    pub f: &'static str,
    /// What it does, in a few words.
    pub about: &'static str,
    /// It has no effect: an indeterminate one may be recorded as `fail`.
    pub reads: bool,
}

/// One parameter of a workload or target.
#[derive(Clone, Copy, Debug)]
pub struct ParamSpec {
    /// Its name in `params = { … }` and `--set params.name=…`.
    pub name: &'static str,
    /// What it does, in a few words.
    pub about: &'static str,
    /// Its value if not given.
    pub default: fn() -> Value,
}

/// Parameters by name, complete: every parameter of the specification has a value.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Params(BTreeMap<String, Value>);

/// Why parameters are invalid.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ParamError {
    /// There is no such parameter.
    #[error("{}", unknown(.name, .known))]
    NoSuch {
        /// The given name.
        name: String,
        /// The known names.
        known: String,
    },
    /// A value is invalid.
    #[error("parameter `{name}` is {got}, but must be {want}")]
    Bad {
        /// The parameter.
        name: String,
        /// Its value.
        got: Value,
        /// The valid values.
        want: String,
    },
}

fn unknown(name: &str, known: &str) -> String {
    let known: Vec<_> = known.split(", ").filter(|known| !known.is_empty()).collect();
    no_such("parameter", name, &known)
}

impl Params {
    /// The `given` parameters, completed by defaults.
    ///
    /// # Errors
    /// [`ParamError::NoSuch`] for a name that is not in `specs`.
    pub fn complete(
        specs: &[ParamSpec],
        given: &BTreeMap<String, Value>,
    ) -> Result<Params, ParamError> {
        if let Some(name) = given.keys().find(|g| specs.iter().all(|s| s.name != *g)) {
            let known: Vec<_> = specs.iter().map(|s| s.name).collect();
            return Err(ParamError::NoSuch { name: name.clone(), known: known.join(", ") });
        }
        let value = |s: &ParamSpec| given.get(s.name).cloned().unwrap_or_else(s.default);
        Ok(Params(specs.iter().map(|s| (s.name.to_owned(), value(s))).collect()))
    }

    /// Parameters read back from a plan, without validation.
    pub fn stored(values: BTreeMap<String, Value>) -> Params {
        Params(values)
    }

    /// All of them.
    pub fn all(&self) -> &BTreeMap<String, Value> {
        &self.0
    }

    /// One of them; [`Value::Nil`] if there is none of that name.
    pub fn get(&self, name: &str) -> &Value {
        const NIL: &Value = &Value::Nil;
        self.0.get(name).unwrap_or(NIL)
    }

    /// An integer in `range`.
    ///
    /// # Errors
    /// [`ParamError::Bad`] if it is not such an integer.
    pub fn int(&self, name: &str, range: std::ops::RangeInclusive<i64>) -> Result<i64, ParamError> {
        let got = self.get(name).int().filter(|i| range.contains(i));
        let want = || match (*range.start(), *range.end()) {
            (i64::MIN, i64::MAX) => "an integer".to_owned(),
            (start, i64::MAX) => format!("an integer from {start}"),
            (start, end) => format!("an integer from {start} to {end}"),
        };
        got.ok_or_else(|| self.bad(name, &want()))
    }

    /// `true` or `false`.
    ///
    /// # Errors
    /// [`ParamError::Bad`] if it is neither.
    pub fn flag(&self, name: &str) -> Result<bool, ParamError> {
        self.get(name).bool().ok_or_else(|| self.bad(name, "true or false"))
    }

    /// What one of these words stands for.
    ///
    /// # Errors
    /// [`ParamError::Bad`] if it is none of them.
    pub fn word<T: Copy>(&self, name: &str, words: &[(&str, T)]) -> Result<T, ParamError> {
        let known = words.iter().find(|(word, _)| self.get(name).str() == Some(word));
        let all = || words.iter().map(|(word, _)| *word).collect::<Vec<_>>().join(", ");
        known.map(|(_, value)| *value).ok_or_else(|| self.bad(name, &format!("one of {}", all())))
    }

    /// A duration: text with its unit, as in `10ms`, or a number of ns.
    ///
    /// # Errors
    /// [`ParamError::Bad`] if it is neither.
    pub fn duration(&self, name: &str) -> Result<Duration, ParamError> {
        let got = match self.get(name) {
            Value::Int(ns) => u64::try_from(*ns).ok().map(Duration::from_nanos),
            Value::Str(text) => parse_duration(text).ok(),
            _ => None,
        };
        got.ok_or_else(|| self.bad(name, "a duration as in 500ms, or a number of ns"))
    }

    /// A duration: text with its unit, as in `2s`, or a number of `unit`. `range` counts that unit.
    ///
    /// # Errors
    /// [`ParamError::Bad`] if it is neither, or is outside the range.
    pub fn duration_in(
        &self,
        name: &str,
        unit: Duration,
        range: std::ops::RangeInclusive<u32>,
    ) -> Result<Duration, ParamError> {
        let got = match self.get(name) {
            Value::Int(count) => u32::try_from(*count).ok().map(|count| unit * count),
            _ => self.duration(name).ok(),
        };
        let (start, end) = range.into_inner();
        let (least, most) = (unit * start, unit * end);
        got.filter(|got| (least..=most).contains(got)).ok_or_else(|| {
            let want = format!(
                "an integer from {start} to {end}, or a duration from {least:?} to {most:?}"
            );
            self.bad(name, &want)
        })
    }

    /// As [`Params::duration_in`], with numbers as ms.
    ///
    /// # Errors
    /// [`ParamError::Bad`] if it is not such a duration.
    pub fn millis(
        &self,
        name: &str,
        range: std::ops::RangeInclusive<u32>,
    ) -> Result<Duration, ParamError> {
        self.duration_in(name, Duration::from_millis(1), range)
    }

    /// The error for an invalid value; `want` describes the valid ones.
    pub fn bad(&self, name: &str, want: &str) -> ParamError {
        ParamError::Bad {
            name: name.to_owned(),
            got: self.get(name).clone(),
            want: want.to_owned(),
        }
    }
}

/// Makes the generator of one worker.
pub type MakeGenerator = fn(&Params, WorkerInfo) -> Result<Box<dyn Generator>, ParamError>;

/// A workload: what clients do and how the history is checked. The functions get complete
/// parameters; they reject invalid values.
pub struct Workload {
    /// Its name: the object it exercises.
    pub name: &'static str,
    /// The bugs it finds, in one line.
    pub about: &'static str,
    /// Its alphabet.
    pub ops: &'static [OpSpec],
    /// Its parameters.
    pub params: &'static [ParamSpec],
    /// What a worker does during the load.
    pub generator: MakeGenerator,
    /// What a worker does after all faults are healed, until it is done.
    pub closing: MakeGenerator,
    /// The checkers of the history.
    pub checkers: fn(&Params) -> Vec<Box<dyn Checker>>,
}

#[cfg(test)]
mod tests {
    use super::*;

    const SPECS: &[ParamSpec] =
        &[ParamSpec { name: "keys", about: "objects", default: || 8.into() }];

    #[test]
    fn defaults_fill_in_and_typos_are_refused() {
        let params = Params::complete(SPECS, &BTreeMap::new()).unwrap();
        assert_eq!(params.int("keys", 1..=100), Ok(8));
        let zero = Params::stored([("keys".to_owned(), Value::from(0))].into());
        assert!(matches!(zero.int("keys", 1..=100), Err(ParamError::Bad { .. })));
        let typo = [("kesy".to_owned(), Value::from(1))].into();
        let error = Params::complete(SPECS, &typo).unwrap_err();
        assert_eq!(error.to_string(), "there is no parameter `kesy`; did you mean `keys`?");
        let typo = Params::complete(&[], &typo).unwrap_err();
        assert_eq!(typo.to_string(), "there is no parameter `kesy`; there are none");
    }

    #[test]
    fn values_have_types() {
        let given = [("n", 5.into()), ("for", "1m 30s".into()), ("on", true.into())];
        let params = Params::stored(given.map(|(k, v): (&str, Value)| (k.to_owned(), v)).into());
        assert_eq!(params.duration("n"), Ok(Duration::from_nanos(5)));
        assert_eq!(params.duration("for"), Ok(Duration::from_secs(90)));
        assert_eq!(params.millis("n", 0..=9), Ok(Duration::from_millis(5)));
        assert_eq!(params.millis("for", 0..=90_000), Ok(Duration::from_secs(90)));
        assert!(params.millis("for", 0..=89_999).is_err());
        assert_eq!(params.flag("on"), Ok(true));
        assert_eq!(params.word("for", &[("x", 1), ("1m 30s", 2)]), Ok(2));
        let error = |error: ParamError| error.to_string();
        let want = "parameter `on` is true, but must be one of x, y";
        assert_eq!(params.word("on", &[("x", 1), ("y", 2)]).map_err(error), Err(want.to_owned()));
        for bad in [params.flag("n").err(), params.duration("on").err(), params.flag("none").err()]
        {
            assert!(bad.unwrap().to_string().contains("but must be"));
        }
    }
}
