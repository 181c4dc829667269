//! [`Symptom`]: what distinguishes an anomaly from others, whatever its keys and values are.

mod crash_message;

use std::fmt;

use danso_vocab::Anomaly;
use serde::{Deserialize, Serialize};

use crate::anomaly::{CRASHED, OPEN_SAGA};
use crate::template::template;

/// The name of an anomaly, with its check, pattern or assertion, or the message of its crash. Files
/// have it as `NAME` or `NAME: DETAIL`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(from = "String", into = "String")]
pub struct Symptom {
    /// The name of the anomaly.
    pub name: String,
    /// What distinguishes it from others of that name.
    pub detail: Option<String>,
}

impl Symptom {
    /// That of an anomaly as `expect.finding` lists it. Line numbers change with the code, so the
    /// message of a crash has none.
    pub fn new(anomaly: &Anomaly) -> Symptom {
        let detail = match &*anomaly.name {
            CRASHED => crash_message::stated(&anomaly.output()).map(|message| template(&message)),
            name if OPEN_SAGA.contains(&name) => None,
            _ => anomaly.subject.clone(),
        };
        Symptom { name: anomaly.name.to_string(), detail }
    }

    /// That of an anomaly within one hunt, where the code stays the same. It also distinguishes
    /// crashes by their line of code, and those that state no reason; and a saga that may still end.
    pub fn exact(anomaly: &Anomaly) -> Symptom {
        if anomaly.name != CRASHED {
            return Symptom { name: anomaly.name.to_string(), detail: anomaly.subject.clone() };
        }
        let output = anomaly.output();
        let fatal = anomaly.failure.as_ref().and_then(|failure| failure.fatal_line.as_deref());
        let detail = crash_message::with_fatal_line(&output, fatal).unwrap_or_else(|| {
            // The last line says little, so the file of an earlier crash counts too.
            let last = crash_message::last_line(&output);
            let point = anomaly.failure.as_ref().and_then(|failure| failure.point.as_ref());
            match point.and_then(|point| point.split_once(' ')) {
                Some((_, file)) => format!("{last} (after a fault at {file})"),
                None => last,
            }
        });
        Symptom { name: CRASHED.to_owned(), detail: Some(detail) }
    }

    /// The same without the message of a crash, which may vary among the runs of a test.
    pub fn without_message(&self) -> Symptom {
        match &*self.name {
            CRASHED => CRASHED.into(),
            _ => self.clone(),
        }
    }

    /// These symptoms in one line.
    pub fn join(symptoms: &[Symptom]) -> String {
        symptoms.iter().map(Symptom::to_string).collect::<Vec<_>>().join(", ")
    }
}

impl fmt::Display for Symptom {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.detail {
            Some(detail) => write!(out, "{}: {detail}", self.name),
            None => out.write_str(&self.name),
        }
    }
}

impl From<&str> for Symptom {
    fn from(stored: &str) -> Symptom {
        let (name, detail) = stored.split_once(": ").unzip();
        Symptom { name: name.unwrap_or(stored).to_owned(), detail: detail.map(str::to_owned) }
    }
}

impl From<String> for Symptom {
    fn from(stored: String) -> Symptom {
        stored.as_str().into()
    }
}

impl From<Symptom> for String {
    fn from(symptom: Symptom) -> String {
        symptom.to_string()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use danso_vocab::{NodeId, Time};

    use super::*;
    use danso_vocab::anomaly::NodeFailure;
    use danso_vocab::evidence::{Evidence, Source};

    fn anomaly(name: &'static str, output: &[&str]) -> Anomaly {
        Anomaly::new(name, "").with_all(Source::Node.lines(output))
    }

    #[test]
    fn anomalies_differ_by_name_and_crashes_by_cause() {
        let crash = |line| anomaly(CRASHED, &["up", line, "note: run with"]);
        let all = [
            anomaly("stale-read", &["k1"]),
            anomaly("stale-read", &["k2"]),
            crash("thread 'main' (812) panicked at src/log.rs:88:5"),
            crash("thread 'main' (977) panicked at src/log.rs:88:5"),
            crash("thread 'main' (990) panicked at src/log.rs:91:5"),
            crash("panic: snapshot 12 not found"),
            crash("panic: snapshot 15 not found"),
            crash("java.io.IOException: no log"),
        ];
        assert_eq!(all.iter().map(Symptom::exact).collect::<BTreeSet<_>>().len(), 5);
        assert_eq!(all.iter().map(Symptom::new).collect::<BTreeSet<_>>().len(), 4);
    }

    #[test]
    fn crashes_with_the_same_last_lines_differ_by_their_fatal_line() {
        let crash = |fatal: &str| {
            let failure = NodeFailure {
                node: NodeId(1),
                time: Time::ZERO,
                point: None,
                fatal_line: Some(fatal.to_owned()),
            };
            let output = ["error: connection refused", fatal, "#9 0x5 in main+4"];
            Symptom::exact(&Anomaly { failure: Some(failure), ..anomaly(CRASHED, &output) })
                .detail
                .unwrap()
        };
        assert_eq!(crash("Segmentation fault"), "Segmentation fault");
        assert_eq!(crash("F> no snapshot 7"), "F> no snapshot #");
    }

    #[test]
    fn only_the_output_of_a_node_identifies_its_crash() {
        let mut crash = anomaly(CRASHED, &["bad checksum in page 7"]);
        crash.evidence.push(Evidence::Text("danso could not intercept `sync`".to_owned()));
        assert_eq!(Symptom::exact(&crash).to_string(), "node-crashed: bad checksum in page #");
    }

    #[test]
    fn any_stored_text_is_written_back() {
        for stored in ["G0", "node-crashed: ", "check-violated: a: b", "a:b", ""] {
            assert_eq!(Symptom::from(stored).to_string(), stored);
        }
        assert_eq!(Symptom::from("check-violated: a: b").name, "check-violated");
    }
}
