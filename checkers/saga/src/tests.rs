//! Hand-written runs and files, and random tables with random effects compared with an oracle.

mod attempts;
mod clock_faults;
mod exports;
mod files;
mod items;
mod open;
mod oracle;
mod random;
mod runs;
mod server_ids;
mod spans;
mod tables;
mod unmatched;
mod windows;

use std::collections::BTreeSet;

use danso_vocab::codec::json;
use danso_vocab::event::note;
use danso_vocab::{
    Checker, Figure, Finding, History, HistoryBuilder, Limits, Note, Outcome, Process, Time, Value,
    Verdict,
};

use crate::{RecordedEffects, SagaTable, TableChecker};

/// A Unix time, in seconds.
const EPOCH: i64 = 1_700_000_000;

const TRIP: &str = r#"
outcomes = { booked = "committed", cancelled = "aborted" }
steps = [
  { do = "book_flight", undo = "cancel_flight", service = "flight" },
  { do = "book_hotel", undo = "cancel_hotel", service = "hotel" },
  { do = "book_car", undo = "cancel_car", service = "car" },
]
"#;

fn table(keys: &str) -> SagaTable {
    SagaTable::from_toml(&format!("[saga]\n{keys}")).unwrap()
}

/// The trip, with more keys.
fn trip(keys: &str) -> SagaTable {
    table(&format!("{keys}\n{TRIP}"))
}

fn value(json: &str) -> Value {
    json::from_str(json).unwrap()
}

fn row(saga: &str, step: &str, second: i64) -> Value {
    Value::from_entries([
        ("saga", saga.into()),
        ("step", step.into()),
        ("at", (EPOCH + second).into()),
    ])
}

/// Rows of one saga, one for each word, a second apart.
fn rows(saga: &str, from: i64, steps: &str) -> Vec<Value> {
    (from..).zip(steps.split_whitespace()).map(|(second, step)| row(saga, step, second)).collect()
}

/// Writes a history in which one operation follows another.
struct Recorder {
    table: SagaTable,
    builder: HistoryBuilder,
    now: u64,
    process: u32,
}

impl Recorder {
    fn new(table: SagaTable) -> Recorder {
        Recorder { table, builder: HistoryBuilder::new(), now: 0, process: 0 }
    }

    fn op(&mut self, f: &str, key: Option<&str>, arg: Value, outcome: Outcome) -> &mut Self {
        let process = Process(self.process);
        (self.now, self.process) = (self.now + 2, self.process + 1);
        self.builder
            .invoke(Time(self.now - 1), process, None, f, key.map(Value::from), arg)
            .unwrap();
        self.builder.complete(Time(self.now), process, None, outcome).unwrap();
        self
    }

    /// The results `info` and `fail` stand for those outcomes.
    fn start(&mut self, saga: &str, result: &str) -> &mut Self {
        let outcome = match result {
            "info" => Outcome::Info("timeout".into()),
            "fail" => Outcome::Fail("refused".into()),
            word => Outcome::Ok(word.into()),
        };
        self.op("start", Some(saga), Value::Nil, outcome)
    }

    fn outcome(&mut self, saga: &str, result: impl Into<Value>) -> &mut Self {
        self.op("outcome", Some(saga), Value::Nil, Outcome::Ok(result.into()))
    }

    fn note(&mut self, f: &'static str, value: &str) -> &mut Self {
        self.builder.note(Time(self.now), Note::new(f, value)).unwrap();
        self
    }

    fn closing(&mut self) -> &mut Self {
        self.note(note::PHASE, "closing")
    }

    /// Lets the time for recovery pass.
    fn wait(&mut self) -> &mut Self {
        self.now += self.table.recovery().as_nanos() as u64;
        self
    }

    fn read(&mut self, f: &str, service: Option<&str>, result: impl Into<Value>) -> &mut Self {
        let arg = service.map(|name| Value::from_entries([("service", name.into())]));
        self.op(f, None, arg.unwrap_or_default(), Outcome::Ok(result.into()))
    }

    /// Reads every service. They share a table with these rows.
    fn effects(&mut self, rows: impl Into<Value>) -> &mut Self {
        let (table, rows) = (self.table.clone(), rows.into());
        for service in table.services() {
            self.read("effects", service, rows.clone());
        }
        self
    }

    fn finding(&mut self) -> Finding {
        let history = std::mem::take(&mut self.builder).finish();
        well_formed(check_with_excerpts(&TableChecker::for_runs(self.table.clone()), &history))
    }
}

/// Also asserts that each saga with anomalies has the same ones when it is shrunk.
fn check_with_excerpts(checker: &TableChecker, history: &History) -> Finding {
    let finding = checker.check(history, &Limits::default());
    for id in finding.anomalies.iter().filter_map(|it| it.key.as_ref()?.str()) {
        // The key of an anomaly of the states is a quantity.
        let Some(lines) = checker.excerpt(history, id) else { continue };
        let lines: Vec<_> = (1..).zip(lines.iter().map(|it| value(&json::to_string(it)))).collect();
        let (part, small) = TableChecker::for_excerpt(checker.table().clone(), &lines).unwrap();
        let names = |finding: &Finding| {
            let own = finding.anomalies.iter().filter(|it| it.key == Some(id.into()));
            own.map(|it| it.name.clone()).collect::<BTreeSet<_>>()
        };
        let shrunk = small.check(&part, &Limits::default());
        assert_eq!(
            names(&shrunk),
            names(&finding),
            "{lines:?}\n{}\n{}",
            finding.reason,
            shrunk.reason
        );
    }
    finding
}

fn finish(recorded: RecordedEffects) -> Finding {
    let (history, checker) = TableChecker::for_files(recorded).unwrap();
    let finding = check_with_excerpts(&checker, &history);
    for anomaly in &finding.anomalies {
        let keys =
            anomaly.ops.iter().map(|id| history.op(*id).unwrap().key().unwrap().into_owned());
        assert_eq!(keys.collect::<BTreeSet<_>>(), anomaly.key.clone().into_iter().collect());
    }
    well_formed(finding)
}

/// The finding about a file with these rows.
fn check_file(table: SagaTable, rows: &[Value], is_torn: bool) -> Finding {
    let mut recorded = RecordedEffects::new(table);
    recorded.begin_file("steps.csv");
    (2..).zip(rows).for_each(|(line, row)| recorded.row(row, line).unwrap());
    recorded.end_file(false, is_torn.then_some(rows.len() + 2)).unwrap();
    finish(recorded)
}

fn well_formed(finding: Finding) -> Finding {
    for anomaly in &finding.anomalies {
        assert!(!anomaly.ops.is_empty(), "{anomaly:#?}");
        if let Some(Figure::Graph(graph)) = &anomaly.figure {
            let mut ends = graph.edges.iter().flat_map(|edge| [edge.from, edge.to]);
            assert!(ends.all(|end| (end as usize) < graph.vertices.len()), "{anomaly:#?}");
        }
    }
    finding
}

/// Asserts the verdict, or the names of all anomalies, and a part of the reason.
#[track_caller]
fn expect(finding: &Finding, result: &str, reason: &str) {
    // A result such as `unchecked saga-order` is about that property of a valid finding.
    if let Some(name) = result.strip_prefix("unchecked ") {
        let mut own = finding.unchecked.iter().filter(|it| it.property.name() == name);
        let is_found = own.any(|it| it.reason.contains(reason));
        return assert!(finding.verdict == Verdict::Valid && is_found, "{finding:?}");
    }
    let names: BTreeSet<&str> = finding.anomalies.iter().map(|it| &*it.name).collect();
    let found = match finding.verdict {
        Verdict::Invalid => names.into_iter().collect::<Vec<_>>().join(" "),
        verdict => verdict.word().to_owned(),
    };
    assert!(found == result && finding.reason.contains(reason), "{found}: {}", finding.reason);
}
