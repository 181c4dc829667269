//! Histories made by hand, whose sentence is known.

use danso_record::Judgement;
use danso_vocab::event::note;
use danso_vocab::{
    Call, Event, FaultId, HistoryBuilder, Name, Note, Outcome, Process, Time, Value,
};

use super::*;

const MS: u64 = 1_000_000;

/// A cluster of three nodes. All times are in ms.
#[derive(Default)]
struct Made {
    events: Vec<(u64, Event)>,
    processes: u32,
}

impl Made {
    /// An operation of a client of `node` on one register; it is never answered without an `end`.
    fn op(
        &mut self,
        node: u16,
        f: &'static str,
        value: impl Into<Value>,
        sent: u64,
        end: Option<(u64, Outcome)>,
    ) {
        let process = Process(self.processes);
        self.processes += 1;
        let node = Some(NodeId(node));
        let call = Call { f: f.into(), key: None, arg: value.into() };
        self.events.push((sent, Event::Invoke { process, node, call }));
        if let Some((time, outcome)) = end {
            self.events.push((time, Event::Complete { process, outcome }));
        }
    }

    fn read(&mut self, node: u16, sent: u64, value: i64) {
        self.op(node, "read", (), sent, Some((sent + 2, Outcome::Ok(value.into()))));
    }

    /// A write that is acknowledged after 10 ms.
    fn write(&mut self, node: u16, sent: u64, value: i64) {
        self.op(node, "write", value, sent, Some((sent + 10, Outcome::Ok(().into()))));
    }

    fn lost_write(&mut self, node: u16, sent: u64, value: i64) {
        let reason: Name = "timeout".into();
        self.op(node, "write", value, sent, Some((sent + 500, Outcome::Info(reason))));
    }

    /// All nodes serve reads and writes of new values all the time.
    fn serve(&mut self, nodes: &[u16], from: u64, to: u64) {
        for time in (from..to).step_by(40) {
            for node in nodes {
                let value = 1_000_000 + i64::from(self.processes);
                self.op(*node, "cas", [1, value], time, Some((time + 5, mismatch())));
                self.op(*node, "read", (), time, Some((time + 5, Outcome::Ok(value.into()))));
            }
        }
    }

    fn fault(&mut self, id: u32, kind: &'static str, nodes: &[u16], from: u64, to: u64) {
        let nodes: Vec<NodeId> = nodes.iter().map(|id| NodeId(*id)).collect();
        let name = |node: &NodeId| node.to_string();
        let others = NodeId::all(3).into_iter().filter(|node| !nodes.contains(node));
        let cut = others.flat_map(|other| {
            let links = nodes.iter().map(move |own| [name(own), name(&other)]);
            links.flat_map(|[a, b]| [[a.clone(), b.clone()], [b, a]])
        });
        let cut = cut.map(|[a, b]| Value::from([a.as_str(), b.as_str()])).collect();
        let about = Value::from_entries([("cut", Value::List(cut))]);
        let note = |note: Note| Event::Note(note.nodes(nodes.clone()).fault(FaultId(id)));
        self.events.push((from, note(Note::new(kind, about))));
        self.events.push((to, note(Note::new(note::HEAL, ()))));
    }

    fn measure(mut self) -> Availability {
        // Before everything else, so that all three nodes are known.
        for node in 1..=3 {
            self.read(node, 0, 0);
        }
        self.events.sort_by_key(|(time, _)| *time);
        let mut builder = HistoryBuilder::new();
        for (time, event) in self.events {
            builder.push(Time(time * MS), event).unwrap();
        }
        let (history, judgement) = (builder.finish(), Judgement::default());
        let record = Record::new("", None, &history, &judgement);
        measure(&record).unwrap()
    }

    /// The sentences about all faults.
    fn says(self) -> Vec<String> {
        self.measure().faults.into_iter().map(|fault| fault.sentence).collect()
    }
}

fn mismatch() -> Outcome {
    Outcome::Fail("mismatch".into())
}

#[test]
fn an_isolated_node_answers_old_values() {
    let mut made = Made::default();
    made.fault(0, "partition", &[1], 1_000, 5_000);
    made.write(2, 100, 1);
    made.write(2, 1_590, 2);
    for i in 0..20 {
        // The last one, sent at 4.8 s, returns what was overwritten at 1.6 s.
        made.read(1, 1_000 + i * 200, 1);
        made.read(2, 1_700 + i * 150, 2);
    }
    for i in 0..7 {
        made.lost_write(1, 1_050 + i * 550, 10 + i as i64);
        // The value that is read does not change.
        made.op(3, "cas", [7, 8], 1_000 + i * 570, Some((1_005 + i * 570, mismatch())));
    }
    let measured = made.measure();
    assert_eq!(
        measured.faults[0].sentence,
        "While n1 was isolated, its clients could read but not write, and saw values up to 3.2 s old; \
         the other clients could read and write."
    );
    let affected = &measured.kinds["partition"].affected;
    assert_eq!((affected.reads.answered, affected.reads.unanswered), (20, 0));
    assert_eq!((affected.reads.stale, affected.reads.dated), (16, 20));
    assert_eq!((affected.writes.answered, affected.writes.unanswered), (0, 7));
    assert_eq!(measured.kinds["partition"].others.reads.stale, 0);
}

#[test]
fn others_take_over_after_a_while() {
    let mut made = Made::default();
    made.fault(0, "kill", &[1], 1_000, 3_000);
    made.serve(&[2, 3], 1_800, 3_000);
    for node in 1..=3 {
        made.op(node, "read", (), 1_000, None);
        made.op(node, "write", i64::from(node), 1_000, None);
    }
    assert_eq!(
        made.says(),
        ["While n1 was down, its clients could neither read nor write; the other clients could \
          neither read nor write for the first 805 ms."]
    );
}

#[test]
fn a_node_that_serves_only_at_first_is_described_so() {
    let mut made = Made::default();
    made.fault(0, "partition", &[1, 2], 1_000, 5_000);
    made.serve(&[1, 2], 1_000, 1_300);
    made.serve(&[3], 1_000, 5_000);
    made.op(1, "read", (), 1_400, None);
    made.op(2, "write", 5, 1_400, None);
    assert_eq!(
        made.says(),
        [
            "While n1 and n2 were cut off from the other nodes, their clients could neither read nor \
          write after the first 285 ms; the other clients could read and write."
        ]
    );
}

#[test]
fn pauses_differ_from_refusals() {
    let mut made = Made::default();
    made.fault(0, "loss", &[1, 2, 3], 1_000, 3_000);
    made.serve(&[1], 1_000, 1_800);
    made.serve(&[1], 2_400, 3_000);
    made.op(1, "read", (), 1_900, Some((2_200, Outcome::Info("timeout".into()))));
    made.op(2, "write", 1, 1_900, Some((2_200, Outcome::Info("timeout".into()))));
    made.fault(1, "loss", &[1, 2, 3], 4_000, 6_000);
    for i in 0..20 {
        made.op(1, "cas", [7, 8], 4_000 + 100 * i, Some((4_005 + 100 * i, mismatch())));
    }
    for i in 0..60 {
        let refused = Outcome::Fail("no-connection".into());
        made.op(2, "write", 2 + i as i64, 4_000 + 30 * i, Some((4_001 + 30 * i, refused)));
    }
    assert_eq!(
        made.says(),
        [
            "While loss was active on n1, n2 and n3, clients could read and write with pauses of up \
             to 505 ms.",
            "While loss was active on n1, n2 and n3, clients got an answer to only 20 of 80 writes.",
        ]
    );
}

#[test]
fn windows_without_operations_say_so() {
    let mut made = Made::default();
    made.fault(0, "pause", &[2], 1_000, 3_000);
    made.fault(1, "kill", &[1], 4_000, 6_000);
    made.serve(&[2, 3], 4_000, 6_000);
    made.fault(2, "kill", &[1], 7_000, 9_000);
    made.read(3, 8_997, 0);
    made.op(1, "read", (), 8_999, None);
    assert_eq!(
        made.says(),
        [
            "While n2 was paused, no client sent an operation, so nothing was measured.",
            "While n1 was down, its clients sent no operation; the other clients could read and write.",
            "While n1 was down, its clients sent too few operations to measure availability; the \
             other clients could read.",
        ]
    );
}

#[test]
fn overlapping_faults_are_named() {
    let mut made = Made::default();
    made.fault(0, "pause", &[1], 1_000, 3_000);
    made.fault(1, "kill", &[2], 2_500, 4_000);
    made.fault(2, "clock", &[3], 2_600, 5_000);
    made.serve(&[1, 2, 3], 900, 5_200);
    let measured = made.measure();
    let says: Vec<&str> = measured.faults.iter().map(|fault| fault.sentence.as_str()).collect();
    assert_eq!(
        says,
        [
            "While n1 was paused (partly together with F1 kill n2 and F2 clock n3), all clients could read and write.",
            "While n2 was down (partly together with F0 pause n1 and F2 clock n3), all clients could read and write.",
            "While clock was active on n3 (partly together with F0 pause n1 and F1 kill n2), all clients could read and write.",
        ]
    );
    let quiet = measured.fault_free.unwrap();
    // From 900 to 1000 ms and from 5000 to 5200 ms, and the first reads.
    assert_eq!((quiet.reads.answered, quiet.writes.answered), (27, 24));
}

#[test]
fn one_overlap_is_measured() {
    let mut made = Made::default();
    made.fault(0, "pause", &[1], 1_000, 3_000);
    made.fault(1, "kill", &[2], 2_500, 4_000);
    assert!(
        made.says()[0].starts_with("While n1 was paused (for 500 ms together with F1 kill n2), ")
    );
}

#[test]
fn about_the_same_is_said_once() {
    let mut made = Made::default();
    made.fault(0, "kill", &[1, 2], 1_000, 3_000);
    made.fault(1, "pause", &[1], 4_000, 6_000);
    for node in 1..=3 {
        made.op(node, "read", (), 1_010, None);
        made.op(node, "write", i64::from(node), 1_010, None);
    }
    made.serve(&[1, 2], 4_600, 6_000);
    made.serve(&[3], 4_630, 6_000);
    for node in 1..=3 {
        made.op(node, "read", (), 4_010, Some((4_620, Outcome::Ok(0.into()))));
        made.op(node, "cas", [7, 8], 4_000, Some((4_640, mismatch())));
    }
    assert_eq!(
        made.says(),
        [
            "While n1 and n2 were down, no client could read or write.",
            "While n1 was paused, no client could read or write for the first 605 ms.",
        ]
    );
}

#[test]
fn the_time_that_healing_takes_does_not_count() {
    let mut made = Made::default();
    made.fault(0, "kill", &[1], 1_000, 3_000);
    let took = Value::from_entries([(note::TOOK, Value::from((500 * MS) as i64))]);
    for (_, event) in &mut made.events {
        if let Event::Note(what) = event
            && what.f == note::HEAL
        {
            what.value = took.clone();
        }
    }
    made.op(1, "read", (), 1_000, None);
    made.op(2, "write", 1, 1_000, None);
    // These are answered while the node starts again.
    made.serve(&[1, 2, 3], 2_600, 3_000);
    let measured = made.measure();
    assert_eq!(measured.faults[0].window.stop, Time(2_500 * MS));
    assert_eq!(
        measured.faults[0].sentence,
        "While n1 was down, its clients could not read; the other clients could not write."
    );
}

#[test]
fn operations_sent_before_count_only_without_an_answer() {
    let mut made = Made::default();
    made.fault(0, "kill", &[1], 1_000, 2_000);
    made.op(1, "read", (), 999, Some((1_001, Outcome::Ok(0.into()))));
    made.op(1, "write", 1, 990, Some((1_900, Outcome::Info("timeout".into()))));
    let measured = made.measure();
    let affected = &measured.kinds["kill"].affected;
    assert_eq!((affected.reads.total(), affected.writes.unanswered), (0, 1));
    assert_eq!(affected.writes.pause, std::time::Duration::from_millis(900));
}
