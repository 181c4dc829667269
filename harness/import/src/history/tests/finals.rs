//! Jepsen's flags of operations.

use danso_vocab::{Call, Event, Marks, Outcome, Process, Ties, Time, Wording};

use super::*;
use crate::jsonl::Writer;

fn marks(history: &History) -> Vec<bool> {
    history.ops().map(|op| op.is_final()).collect()
}

/// Two overlapping reads; the first has these additional fields.
fn events(invocation: &str, completion: &str) -> [String; 4] {
    let event = |at: u32, process: u32, kind: &str, more: &str| {
        format!(
            r#"{{"index":{at},"time":{at},"process":{process},"type":"{kind}","f":"read"{more}}}"#
        )
    };
    [
        event(0, 0, "invoke", invocation),
        event(1, 1, "invoke", ""),
        event(2, 0, "ok", completion),
        event(3, 1, "ok", ""),
    ]
}

#[test]
fn the_mark_is_read_from_either_event_in_any_order() {
    for (mark, wanted) in [
        (r#","final?":true"#, true),
        (r#","final":true"#, true),
        (r#","Final":true,"value":{}"#, true),
        (r#","final?":false"#, false),
        (r#","final?":null"#, false),
    ] {
        for mut lines in [events(mark, ""), events("", mark), events(mark, mark)] {
            for _ in 0..4 {
                let text = lines.join("\n");
                assert_eq!(marks(&strict(&text).unwrap().history), [wanted, false], "{text}");
                lines.rotate_left(1);
            }
        }
    }
    let edn = "{:process 0 :type :ok :f :read :value 1}
               {:process 1 :type :ok :f :read :value 1 :final? true}";
    assert_eq!(marks(&lenient(edn).unwrap().history), [false, true]);
}

#[test]
fn a_dropped_event_marks_nothing() {
    let edn = "{:process 0 :type :invoke :f :read} {:process 0 :type :info :f :read}
               {:process 1 :type :invoke :f :read} {:process 0 :type :ok :f :read :final? true}";
    assert_eq!(marks(&lenient(edn).unwrap().history), [false, false]);
}

#[test]
fn the_mark_survives_rebuilding() {
    let history = strict(&events("", r#","final?":true"#).join("\n")).unwrap().history;
    let reworded = history.reworded(|_| Wording { f: Some("get"), ..Wording::default() });
    for rebuilt in [history.by_time().unwrap(), history.with_ties(Ties::File), reworded] {
        assert_eq!(marks(&rebuilt), [true, false]);
    }
    assert_eq!(marks(&history.with_marks(|op| Marks::FINAL.when(op.row() == 1))), [false, true]);
}

#[test]
fn the_mark_is_written() {
    let mut writer = Writer::new(Vec::new()).unwrap();
    let process = Process(0);
    let all = Marks::FINAL | Marks::SEEK_TO_BEGINNING | Marks::REBALANCED;
    let invoke = Event::Invoke { process, node: None, call: Call::new("read", ()) };
    writer.write_marked(Time(1), &invoke, all).unwrap();
    writer.write(Time(2), &Event::Complete { process, outcome: Outcome::Ok(1.into()) }).unwrap();
    writer.write(Time(3), &invoke).unwrap();
    let text = String::from_utf8(writer.sink().clone()).unwrap();
    assert_eq!(text.matches("final").count(), 1, "{text}");
    let history = strict(&text).unwrap().history;
    assert_eq!([history.row(0).marks(), history.row(1).marks()], [all, Marks::NONE]);
}

#[test]
fn consumers_of_logs_keep_their_flags_and_what_aborted_transactions_polled() {
    let edn = "{:process 0 :type :invoke :f :assign :value [1] :seek-to-beginning? true}
               {:process 0 :type :ok :f :assign :value [1] :rebalance-log []}
               {:process 0 :type :invoke :f :txn :value [[:poll] [:send 1 7]]}
               {:process 0 :type :fail :f :txn :value [[:poll {1 [[0 5]]}] [:send 1 [1 7]]]
                :rebalance-log [{:type :revoked :keys [1]}]}";
    let history = strict(edn).unwrap().history;
    let flags = history.ops().map(|op| (op.seeks_to_beginning(), op.was_rebalanced()));
    assert_eq!(flags.collect::<Vec<_>>(), [(true, false), (false, true)]);
    assert_eq!(history.row(1).arg().to_string(), "[[poll {1: [[0 5]]}] [send 1 [1 7]]]");
}
