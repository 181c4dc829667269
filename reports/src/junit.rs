//! junit.xml for continuous integration: the elements and attributes of Jenkins' schema, which is
//! the strictest in use.

use std::fmt::{Display, Write as _};
use std::time::Duration;

use danso_record::inert;
use maud::ToHtml;

use crate::suite::{Outcome, State, Suite, Test};

/// The maximum number of characters of a sentence that are shown.
const MAX_TEXT_CHARS: usize = 2000;

/// The text of junit.xml. A test that was not run is skipped, with the reason: it is not a success.
pub fn junit(suite: &Suite) -> String {
    let element = |test: &Test| element(suite, test.outcome);
    let count = |name| suite.tests.iter().filter(|test| element(test) == Some(name)).count();
    let (failures, errors, skipped) = (count("failure"), count("error"), count("skipped"));
    let (name, time) = (inert::clip(&suite.name, MAX_TEXT_CHARS), seconds(suite.took));
    let counts: [(&str, &dyn Display); 5] = [
        ("name", &name),
        ("tests", &suite.tests.len()),
        ("failures", &failures),
        ("errors", &errors),
        ("time", &time),
    ];
    let mut xml = Xml::new();
    xml.open("testsuites", &counts);
    // The schema allows this count only for suites.
    xml.open("testsuite", &[&counts[..], &[("skipped", &skipped)]].concat());
    xml.open("properties", &[]);
    let mut property = |name: &str, value: &str| {
        xml.empty("property", &[("name", &name), ("value", &inert::clip(value, MAX_TEXT_CHARS))]);
    };
    property("seed", &suite.seed.to_string());
    if !suite.started.is_empty() {
        property("started", &suite.started);
    }
    property("reproduce", &suite.reproduce);
    if let State::CutShort(why) = &suite.state {
        property("cut short", why);
    }
    xml.close();
    for test in &suite.tests {
        case(&mut xml, suite, test);
    }
    xml.close();
    xml.close();
    xml.text
}

/// The element that says why a test did not pass.
fn element(suite: &Suite, outcome: Outcome) -> Option<&'static str> {
    match outcome {
        Outcome::Passed => None,
        Outcome::Failed => Some("failure"),
        Outcome::Error => Some("error"),
        Outcome::Unknown if !suite.unknown_passes => Some("error"),
        Outcome::Unknown | Outcome::Skipped | Outcome::Running | Outcome::NotRun => Some("skipped"),
    }
}

fn case(xml: &mut Xml, suite: &Suite, test: &Test) {
    let reason = inert::clip(&test.reason, MAX_TEXT_CHARS);
    let class = inert::clip(format!("{}.{}", suite.name, test.target), MAX_TEXT_CHARS);
    let (name, time) = (inert::clip(&test.name, MAX_TEXT_CHARS), seconds(test.took()));
    xml.open("testcase", &[("name", &name), ("classname", &class), ("time", &time)]);
    match element(suite, test.outcome) {
        None => xml.leaf("system-out", &[], &format!("{reason}\n{}", details(test))),
        Some(element) => {
            let anomaly = test.decisive().and_then(|t| t.anomalies.first());
            let kind = inert::clip(anomaly.map_or(test.outcome.word(), String::as_str), 80);
            let message = match test.outcome {
                Outcome::Failed => reason,
                other if reason.is_empty() => other.word().to_owned(),
                other => format!("{}: {reason}", other.word()),
            };
            let details = if test.outcome.is_over() { details(test) } else { String::new() };
            xml.leaf(element, &[("message", &message), ("type", &kind)], &details);
        }
    }
    xml.close();
}

/// XML as it is written. Texts have no control characters except line ends: see [`inert`].
struct Xml {
    text: String,
    open: Vec<&'static str>,
}

impl Xml {
    fn new() -> Xml {
        let text = "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n".to_owned();
        Xml { text, open: Vec::new() }
    }

    fn push_escaped(&mut self, text: impl Display) {
        self.text.push_str(&maud::display(text).to_html().into_string());
    }

    /// Writes a tag up to its end.
    fn tag(&mut self, name: &str, attributes: &[(&str, &dyn Display)]) {
        let _ = write!(self.text, "{:1$}<{name}", "", self.open.len() * 4);
        for (name, value) in attributes {
            let _ = write!(self.text, " {name}=\"");
            self.push_escaped(value);
            self.text.push('"');
        }
    }

    fn open(&mut self, name: &'static str, attributes: &[(&str, &dyn Display)]) {
        self.tag(name, attributes);
        self.text.push_str(">\n");
        self.open.push(name);
    }

    fn close(&mut self) {
        if let Some(name) = self.open.pop() {
            let _ = writeln!(self.text, "{:1$}</{name}>", "", self.open.len() * 4);
        }
    }

    fn empty(&mut self, name: &str, attributes: &[(&str, &dyn Display)]) {
        self.tag(name, attributes);
        self.text.push_str("/>\n");
    }

    /// Writes an element that contains only text.
    fn leaf(&mut self, name: &str, attributes: &[(&str, &dyn Display)], text: &str) {
        self.tag(name, attributes);
        self.text.push('>');
        self.push_escaped(text);
        let _ = writeln!(self.text, "</{name}>");
    }
}

/// What to do about a failure.
fn details(test: &Test) -> String {
    let explained = test.explanation().map(|it| &it.lines);
    let mut out: String =
        explained.into_iter().flatten().map(|line| inert::line(line) + "\n").collect();
    let mut field = |name: &str, words: &str| {
        if !words.is_empty() {
            let _ = writeln!(out, "{name:<12}{}", inert::clip(words, MAX_TEXT_CHARS));
        }
    };
    field("expected", &test.expected);
    field("seed", &test.seed.to_string());
    field("reproduce", &test.reproduce);
    field("report", test.report().as_deref().unwrap_or_default());
    field("flakiness", test.flakiness().as_deref().unwrap_or_default());
    if test.tries.len() > 1 {
        for (i, tried) in test.tries.iter().enumerate() {
            let words = format!(
                "{}, {:.1} s: {}",
                tried.outcome.word(),
                tried.took.as_secs_f64(),
                tried.reason
            );
            field(&format!("run {}", i + 1), &words);
        }
    }
    out
}

/// Seconds, in milliseconds' precision.
fn seconds(time: Duration) -> String {
    format!("{}.{:03}", time.as_secs(), time.subsec_millis())
}
