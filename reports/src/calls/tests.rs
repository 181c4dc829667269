//! Diagrams of small runs.

use danso_judge::calls::{diagram, named_operations};
use danso_judge::explanation::explain;
use danso_record::anomaly::CHECK_VIOLATED;
use danso_record::{Anomaly, Evidence, Finding, Judgement, Record};
use danso_vocab::evidence::{CallRow, RowKind, Source};
use danso_vocab::point::{LoggedCall, POINTS, Point, PointRow, PointTable};
use danso_vocab::results::{FaultReport, FaultStatus};
use danso_vocab::{
    Call, Event, FaultId, History, NodeId, Note, OpId, Outcome, Process, Time, Value,
};

use super::*;

const ROLES: [&str; 3] = ["app", "partner", "db"];
const APP: NodeId = NodeId(1);
const PARTNER: NodeId = NodeId(2);
const DB: NodeId = NodeId(3);

fn ms(millis: u64) -> Time {
    Time(millis * 1_000_000)
}

#[derive(Default)]
struct Run {
    events: Vec<(Time, Event)>,
    log: Vec<LoggedCall>,
    judgement: Judgement,
}

impl Run {
    /// An operation with the value `op-FROM`.
    fn op(&mut self, key: &str, from: u64, to: u64) {
        self.op_with(key, format!("op-{from}").into(), from, to);
    }

    fn op_with(&mut self, key: &str, arg: Value, from: u64, to: u64) {
        let (process, call) = (Process(from as _), Call::new("submit", arg).on(key));
        self.events.push((ms(from), Event::Invoke { process, node: Some(APP), call }));
        self.events.push((ms(to), Event::Complete { process, outcome: Outcome::Ok(Value::Nil) }));
    }

    /// A call with an effect, of the operation that began at `op`.
    fn call(&mut self, op: u64, at: u64, route: [NodeId; 2], name: &str) -> &mut LoggedCall {
        let [caller, callee] = route.map(|node| ROLES[node.index()]);
        let point = Point::request(caller, callee, name);
        let mut call = LoggedCall::new(point, route[0], route[1], ms(at));
        (call.number, call.has_effect) = (self.log.len() as u64 + 1, true);
        (call.replied, call.status, call.ops) = (Some(ms(at + 1)), "OK".to_owned(), vec![ms(op)]);
        self.log.push(call);
        self.log.last_mut().unwrap()
    }

    /// A fault at the latest call.
    fn fault(&mut self, id: u32, kind: &'static str, at: u64, message: &str) {
        let call = self.log.last().unwrap();
        let value = Value::from_entries([
            ("point", Value::from(call.point.to_string())),
            ("call", Value::Int(call.number as i64)),
            ("message", message.into()),
        ]);
        let note = Note::new(kind, value).nodes([call.callee]).fault(FaultId(id));
        self.events.push((ms(at), Event::Note(note)));
    }

    fn history(&self) -> History {
        let mut events = self.events.clone();
        events.sort_by_key(|(time, _)| *time);
        let row = |call: &LoggedCall| PointRow {
            node: call.caller,
            point: call.point.clone(),
            count: 120,
            during_start: 0,
            samples: Vec::new(),
        };
        let table = PointTable { rows: self.log.iter().map(row).collect(), omitted: 0 };
        events.push((ms(9000), Event::Note(Note::new(POINTS, table.to_value()))));
        History::from_events(events).unwrap()
    }

    /// The rows, the text and the page for a check with this output.
    fn explain(&self, output: &str) -> (Vec<CallRow>, String, String) {
        let history = self.history();
        let output: Vec<_> = output.lines().collect();
        let (ops, key) = named_operations(&history, &output);
        let because = "The check printed a row.".to_owned();
        let mut anomaly = Anomaly {
            key,
            ops,
            ..Anomaly::new(CHECK_VIOLATED, because).with_all(Source::Stdout.lines(&output))
        };
        let mut judgement = self.judgement.clone();
        let rows = diagram(&Record::new("run", None, &history, &judgement), &self.log, &anomaly);
        anomaly.evidence.extend(rows.iter().cloned().map(Evidence::Call));
        judgement.findings = vec![Finding::invalid("checks", vec![anomaly])];
        judgement.explanations = explain(&Record::new("run", None, &history, &judgement));
        let record = Record::new("run", None, &history, &judgement);
        (rows, crate::text(&record), crate::html(&record))
    }
}

fn faults(rows: &[CallRow]) -> Vec<u32> {
    rows.iter().filter_map(|row| Some(row.fault?.0)).collect()
}

fn invoked(rows: &[CallRow]) -> Vec<&str> {
    rows.iter().filter(|row| row.from == "clients").map(|row| &*row.text).collect()
}

fn trip() -> Run {
    let mut run = Run::default();
    run.op("k1", 75, 90);
    run.op("k1", 500, 510);
    let call = run.call(75, 76, [APP, PARTNER], "POST /book_car/#");
    (call.delivered, call.replied) = (Some(ms(376)), Some(ms(383)));
    run.fault(2, "deliver-late", 76, "request");
    run.call(75, 84, [APP, PARTNER], "POST /cancel_car/#");
    run.call(75, 86, [PARTNER, DB], "UPDATE cars SET booked = false WHERE id = ?");
    run.call(75, 88, [APP, DB], "COMMIT").is_guess = true;
    run.call(75, 381, [PARTNER, DB], "INSERT INTO cars VALUES (?, true)");
    run.call(500, 501, [APP, PARTNER], "POST /other");
    run
}

#[test]
fn a_late_request_arrives_after_its_cancellation() {
    let (rows, text, page) = trip().explain("op-75 | t");
    let expected = "
             clients  app     partner  db
  0 ms  #0   |------->|       |        |  submit k1 op-75
  1 ms  #0   |        |----o  |        |  POST /book_car/#  <- F2 deliver-late: the caller is reset, the request is kept
  9 ms  #0   |        |------>|        |  POST /cancel_car/# → OK
 11 ms  #0   |        |       |------->|  UPDATE cars SET booked = false WHERE id = ? → OK
 13 ms  #0?  |        |--------------->|  COMMIT → OK
 15 ms  #0   |<.......|       |        |  ok
301 ms  #0   |        |------>|        |  POST /book_car/# → OK
             |        |       |        |    <- F2 deliver-late: arrives 300 ms late, its reply is dropped
306 ms  #0   |        |       |------->|  INSERT INTO cars VALUES (?, true) → OK
? the operation of this call is a guess from its key and its time";
    assert_eq!(lines(&rows).join("\n"), expected[1..], "\n{text}");
    assert_eq!(faults(&rows), [2, 2]);
    assert!(lines(&rows).iter().all(|line| text.contains(line)));
    assert!(!text.contains("kind: request") && !page.contains("kind: request"));
    assert!(page.contains("Sequence diagram of clients, app, partner, db"));
    assert!(page.contains("Calls between services") && !page.contains("Crash points"));
    assert!(page.contains("1 of 6 distinct calls") && page.contains("3 / 360"));
}

#[test]
fn a_lost_commit_belongs_to_the_operation_of_its_transaction() {
    let mut run = Run::default();
    run.op("k1", 10, 30);
    run.call(10, 11, [APP, DB], "INSERT INTO payments").transaction = Some(1);
    let commit = run.call(10, 13, [APP, DB], "COMMIT");
    (commit.transaction, commit.ops) = (Some(1), Vec::new());
    run.fault(0, "lose-reply", 14, "reply");
    let (rows, ..) = run.explain("op-10");
    let lost = &rows[3];
    assert_eq!((&*rows[2].text, rows[2].op, rows[2].is_guess), ("COMMIT", Some(OpId(0)), false));
    assert_eq!((lost.kind, lost.is_lost, &*lost.from), (RowKind::Reply, true, "db"));
    assert_eq!(faults(&rows), [0]);
    assert!(lines(&rows)[4].contains("|  x....|"), "{:#?}", lines(&rows));
}

#[test]
fn a_kill_has_its_own_row_and_only_the_suspect_is_named() {
    let mut run = Run::default();
    run.op("k1", 10, 30);
    run.call(10, 11, [APP, DB], "SELECT 1");
    run.fault(0, "lose-request", 11, "request");
    run.call(10, 13, [APP, PARTNER], "POST /pay");
    run.fault(1, "kill", 15, "reply");
    let (rows, ..) = run.explain("op-10");
    assert!(rows[1].is_lost && rows[1].remark.starts_with("F0 lose-request"));
    assert_eq!((rows[4].kind, &*rows[4].text), (RowKind::Event, "partner is killed"));
    assert_eq!(faults(&rows), [1, 1]);
}

#[test]
fn a_key_leads_to_both_sides_of_a_race() {
    let mut run = Run::default();
    for (id, from) in [(0, 10), (1, 500)] {
        run.op("k3", from, from + 210);
        run.call(from, from + 1, [APP, DB], "INSERT INTO payments").delivered =
            Some(ms(from + 200));
        run.fault(id, "stall", from + 1, "request");
    }
    for (key, from) in [("k4", 20), ("k3", 30), ("k3", 40), ("k3", 50), ("k3", 300)] {
        run.op(key, from, from + 5);
        run.call(from, from + 1, [APP, DB], "INSERT INTO payments");
    }
    let (rows, ..) = run.explain("k3");
    assert_eq!(invoked(&rows), [10, 30, 40].map(|op| format!("submit k3 op-{op}")));
    assert_eq!(faults(&rows), [0, 0]);
    assert!(run.explain("k30").0.is_empty());
}

#[test]
fn without_a_fault_at_a_call_the_last_overlap_is_shown_with_other_faults() {
    let mut run = Run::default();
    for from in [10, 12, 40, 42, 70] {
        run.op("k3", from, from + 5);
        run.call(from, from + 1, [APP, DB], "INSERT INTO payments");
    }
    run.judgement.faults.push(FaultReport {
        id: FaultId(4),
        kind: "pause".into(),
        nodes: vec![DB],
        start: Some(ms(42)),
        stop: Some(ms(44)),
        status: FaultStatus::TookEffect,
        effect: String::new(),
    });
    let (rows, ..) = run.explain("k3");
    assert_eq!(invoked(&rows), [40, 42].map(|op| format!("submit k3 op-{op}")));
    assert_eq!(faults(&rows), [4, 4]);
}

#[test]
fn only_one_line_of_a_check_is_drawn_with_the_faults_of_its_operations() {
    let mut run = Run::default();
    for from in [10, 1000, 2000] {
        run.op("k3", from, from + 5);
        run.call(from, from + 1, [APP, DB], "INSERT INTO payments");
    }
    run.judgement.faults.extend([(0, 20), (1, 500)].map(|(id, start)| FaultReport {
        id: FaultId(id),
        kind: "kill".into(),
        nodes: vec![APP, DB],
        start: Some(ms(start)),
        stop: Some(ms(start + 200)),
        status: FaultStatus::TookEffect,
        effect: String::new(),
    }));
    let (rows, ..) = run.explain("op-10\nop-1000");
    assert_eq!(invoked(&rows), ["submit k3 op-10"]);
    let marked: Vec<_> = rows.iter().filter(|it| it.fault.is_some()).map(|it| &it.from).collect();
    assert_eq!(marked, ["app", "db"]);
    let (rows, ..) = run.explain("op-10 op-2000\nop-1000");
    assert_eq!((invoked(&rows).len(), faults(&rows)), (2, vec![0; 4]));
}

#[test]
fn a_blocking_read_follows_the_write_that_it_returns() {
    let mut run = Run::default();
    run.op("k1", 100, 110);
    run.call(100, 5, [PARTNER, DB], "BRPOP jobs").replied = Some(ms(103));
    run.call(100, 101, [APP, DB], "LPUSH jobs");
    assert_eq!(run.explain("op-100").0[2].text, "BRPOP jobs → OK after 98 ms");
}

#[test]
fn a_long_diagram_keeps_its_fault() {
    let mut run = Run::default();
    run.op("k1", 10, 900);
    (11..200).for_each(|at| _ = run.call(10, at, [APP, DB], "SELECT 1"));
    run.fault(0, "lose-reply", 200, "reply");
    let (rows, ..) = run.explain("op-10");
    assert_eq!((rows.len(), faults(&rows)), (40, vec![0]));
    assert!(rows[39].text.contains("left out"));
}

#[test]
fn only_unique_values_and_whole_tokens_name_operations() {
    let mut run = Run::default();
    let nested = Value::from_entries([("to", Value::from(["a@b.org"]))]);
    let args = ["op-7".into(), "op-75".into(), Value::Int(12), Value::Int(7_000_001), nested];
    let args = args.into_iter().chain(["12".into(), "same".into(), "same".into()]);
    for (from, arg) in (0..).step_by(2).zip(args) {
        run.op_with("k1", arg, from, from + 1);
    }
    let output = ["(a@b.org, 12, same)", "7000001|op-75|k1|op-75"].map(str::to_owned);
    let named = named_operations(&run.history(), &output);
    assert_eq!(named, ([8, 6, 2].map(OpId).into(), Some("k1".into())));
}

#[test]
fn hostile_text_is_inert_and_clipped() {
    let hostile = format!("<script>x</script>\u{1b}[2J\n{}", "\u{202e}".repeat(300));
    let mut row = CallRow::new(RowKind::Request, ms(1), &format!("{hostile} → 200"));
    (row.from, row.to, row.remark) = (hostile.clone(), format!("\u{7}{hostile}"), hostile.clone());
    let rows = [row];
    let mut run = trip();
    run.call(75, 77, [APP, DB], &hostile).status = hostile.clone();
    run.log[1].point = Point::request(&hostile, "db", "GET /");
    let (stored, text, page) = run.explain("op-75");
    let printed = [lines(&rows), lines(&stored)].concat();
    assert!(printed.iter().all(|line| line.chars().count() <= 124), "{printed:#?}");
    assert!(printed[1].ends_with("… → 200"));
    let drawn = figure(&rows, "id").into_string();
    for output in [&printed.concat(), &text, &page, &drawn] {
        assert!(!output.contains(['\u{1b}', '\u{7}', '\u{202e}']));
    }
    assert!(!page.contains("<script>x") && !drawn.contains("<script>"));
}
