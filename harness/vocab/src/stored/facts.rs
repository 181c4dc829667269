//! [`RunFacts`]: the entries of [`Results::environment`](crate::Results::environment) that danso reads back.

use std::collections::BTreeMap;
use std::fmt;

const TIME_ZERO: &str = "time 0";
const WARNINGS: &str = "warnings";
const EXPECTED: &str = "expected";
const TEST_FILE: &str = "test file";
const TRAFFIC: &str = "traffic.jsonl";
const TRAFFIC_LEAD: [&str; 2] = ["times count from ", " ns before time 0 of the history"];
const NOT_MET: &str = "not met: ";

/// What the results of a run record besides its findings.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RunFacts {
    /// The wall-clock time of the history's time 0, in the format of RFC 3339.
    pub time_zero: Option<String>,
    /// The warnings, in one line.
    pub warnings: Option<String>,
    /// How the run compares with its plan, if that expects another verdict than `valid`.
    pub expectation: Option<Expectation>,
    /// The absolute path of the test file, if the run was planned from one.
    pub test_file: Option<String>,
    /// How long before time 0 the clock of the traffic log began, ns.
    pub traffic_lead: Option<u64>,
}

/// How a run compares with the verdict that its plan expects, with the explanation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Expectation {
    /// Nothing contradicts the plan.
    Met(String),
    /// The run has another verdict, or other anomalies.
    NotMet(String),
}

impl fmt::Display for Expectation {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Expectation::Met(text) => out.write_str(text),
            Expectation::NotMet(text) => write!(out, "{NOT_MET}{text}"),
        }
    }
}

impl RunFacts {
    /// Those in the environment of results.
    pub fn from_environment(environment: &BTreeMap<String, String>) -> RunFacts {
        let get = |name: &str| environment.get(name).cloned();
        let expectation = get(EXPECTED).map(|text| match text.strip_prefix(NOT_MET) {
            Some(why) => Expectation::NotMet(why.to_owned()),
            None => Expectation::Met(text),
        });
        let [before, after] = TRAFFIC_LEAD;
        let lead = |text: String| text.strip_prefix(before)?.strip_suffix(after)?.parse().ok();
        RunFacts {
            traffic_lead: get(TRAFFIC).and_then(lead),
            time_zero: get(TIME_ZERO),
            warnings: get(WARNINGS),
            expectation,
            test_file: get(TEST_FILE),
        }
    }

    /// Adds those that are known to an environment.
    pub fn store(self, environment: &mut BTreeMap<String, String>) {
        let expected = self.expectation.map(|expectation| expectation.to_string());
        let [before, after] = TRAFFIC_LEAD;
        let entries = [
            (TRAFFIC, self.traffic_lead.map(|lead| format!("{before}{lead}{after}"))),
            (TIME_ZERO, self.time_zero),
            (WARNINGS, self.warnings),
            (EXPECTED, expected),
            (TEST_FILE, self.test_file),
        ];
        let known = entries.into_iter().filter_map(|(name, text)| Some((name.to_owned(), text?)));
        environment.extend(known);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn facts_keep_their_stored_form() {
        let entries =
            [("time 0", "2026-03-02T09:00:01Z"), ("warnings", "a; b"), ("expected", "not met: c")];
        let stored = entries.map(|(name, text)| (name.to_owned(), text.to_owned())).into();
        let mut again = BTreeMap::new();
        let facts = RunFacts::from_environment(&stored);
        assert_eq!(facts.expectation, Some(Expectation::NotMet("c".to_owned())));
        facts.store(&mut again);
        assert_eq!(again, stored);
    }
}
