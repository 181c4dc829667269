//! Small histories in Jepsen's notation. `broker` simulates a correct system, and `oracle` has the
//! definitions of the anomalies.

mod broker;
mod oracle;

use std::collections::BTreeSet;

use danso_import::history::{Options, read};
use danso_vocab::{Checker, Finding, History, Limits, Verdict};

use crate::kafka::Kafka;

/// The fields of the note that begins the closing phase.
const CLOSING: &str = r#":process :nemesis, :type :info, :f :phase, :value "closing""#;

fn check(edn: &str) -> Finding {
    Kafka::default().check(&parse(edn), &Limits::default())
}

fn parse(edn: &str) -> History {
    read(edn.as_bytes(), &Options::default()).unwrap_or_else(|e| panic!("{e}\n{edn}")).history
}

fn names(finding: &Finding) -> BTreeSet<&str> {
    finding.anomalies.iter().map(|anomaly| &*anomaly.name).collect()
}

fn event(process: u32, kind: &str, f: &str, value: &str) -> String {
    format!("{{:process {process}, :type :{kind}, :f :{f}, :value {value}}}\n")
}

fn op(process: u32, f: &str, arg: &str, outcome: &str, result: &str) -> String {
    event(process, "invoke", f, arg) + &event(process, outcome, f, result)
}

/// Process 0 sends the message 10 + `offset` to the log 1 at each of these offsets.
fn sends(offsets: &[i64]) -> String {
    let send = |at: &i64| {
        let message = 10 + at;
        op(
            0,
            "send",
            &format!("[[:send 1 {message}]]"),
            "ok",
            &format!("[[:send 1 [{at} {message}]]]"),
        )
    };
    offsets.iter().map(send).collect()
}

fn polled(offsets: &[i64]) -> String {
    let pairs: Vec<String> = offsets.iter().map(|at| format!("[{at} {}]", 10 + at)).collect();
    format!("[:poll {{1 [{}]}}]", pairs.join(" "))
}

fn poll(process: u32, offsets: &[i64]) -> String {
    op(process, "poll", "[[:poll]]", "ok", &format!("[{}]", polled(offsets)))
}

fn choose(process: u32, f: &str) -> String {
    op(process, f, "[1]", "ok", "[1]")
}

fn rewind(process: u32) -> String {
    let value = "[1], :seek-to-beginning? true";
    op(process, "assign", value, "ok", value)
}

#[track_caller]
fn finds(ops: &[String], want: &[&str]) -> String {
    let finding = check(&ops.concat());
    assert_eq!(names(&finding), want.iter().copied().collect(), "{}", finding.reason);
    let verdict = if want.is_empty() { Verdict::Valid } else { Verdict::Invalid };
    assert_eq!(finding.verdict, verdict, "{}", finding.reason);
    finding.reason
}

#[track_caller]
fn is_unknown(ops: &[String], why: &str) {
    let finding = check(&ops.concat());
    assert_eq!(finding.verdict, Verdict::Unknown, "{}", finding.reason);
    assert!(finding.reason.contains(why), "{}", finding.reason);
}

#[test]
fn a_poll_continues_where_the_last_one_ended() {
    let log = || sends(&[0, 2, 5]) + &poll(9, &[0, 2, 5]) + &choose(1, "assign");
    let reason = finds(&[log(), poll(1, &[0]), poll(1, &[]), poll(1, &[2, 5])], &[]);
    assert_eq!(reason, "3 acknowledged messages kept their offsets in 4 polls");
    let reason = finds(&[log(), poll(1, &[0]), poll(1, &[]), poll(1, &[5])], &["poll-skip"]);
    let want = "p1 polled offset 5 of log 1 (#14) after offset 0 (#10), and skipped the message at offset 2 (#2)";
    assert_eq!(reason, want);
    finds(&[log(), poll(1, &[0, 5])], &["poll-skip"]);
    finds(&[log(), poll(1, &[0, 2]), poll(1, &[2, 5])], &["nonmonotonic-poll"]);
    finds(&[log(), poll(1, &[2, 0])], &["nonmonotonic-poll"]);
    let refused = op(1, "assign", "[1]", "fail", "[1]");
    finds(&[log(), poll(1, &[0]), refused, poll(1, &[0])], &["nonmonotonic-poll"]);
}

#[test]
fn assignments_and_rebalances_move_the_position() {
    let log = || sends(&[0, 1, 2]) + &poll(9, &[0, 1, 2]);
    let moved = [log(), poll(1, &[0, 1]), choose(1, "assign"), poll(1, &[0])];
    assert!(
        finds(&moved, &[]).ends_with("1 poll that skips or repeats messages after an `assign`")
    );
    let subscribed = || log() + &choose(1, "subscribe");
    let reason = finds(&[subscribed(), poll(1, &[0]), poll(1, &[2]), poll(1, &[1])], &[]);
    assert!(reason.contains("not checked: 2 polls that skip or repeat messages under `subscribe`"));
    finds(&[subscribed(), choose(1, "assign"), poll(1, &[0]), poll(1, &[2])], &["poll-skip"]);
    let twice = |more: &str| {
        let result = format!("[{} {}]{more}", polled(&[0]), polled(&[2]));
        op(1, "poll", "[[:poll] [:poll]]", "ok", &result)
    };
    finds(&[subscribed(), twice("")], &["poll-skip"]);
    finds(&[subscribed(), twice(", :rebalance-log []")], &["poll-skip"]);
    finds(&[subscribed(), twice(", :rebalance-log [{:type :revoked, :keys [1]}]")], &[]);
}

#[test]
fn a_consumer_may_poll_again_what_a_failed_transaction_polled() {
    let aborted = op(1, "poll", "[[:poll]]", "fail", &format!("[{}]", polled(&[1])));
    let log = || sends(&[0, 1, 2, 3]) + &poll(9, &[0, 1, 2, 3]) + &poll(1, &[0]) + &aborted;
    finds(&[log(), poll(1, &[1])], &[]);
    finds(&[log(), poll(1, &[2])], &[]);
    finds(&[log(), poll(1, &[0])], &["nonmonotonic-poll"]);
    finds(&[log(), poll(1, &[3])], &["poll-skip"]);
}

#[test]
fn messages_that_no_poll_returns() {
    let log = || sends(&[0, 1, 2]);
    let reason = finds(&[log(), poll(1, &[0]), poll(1, &[2])], &["lost-write", "poll-skip"]);
    let want = "message 11 at offset 1 of log 1 (#2) was acknowledged, but no poll shows it, and p1 went \
                from offset 0 to offset 2 (#8)";
    assert!(reason.starts_with(want), "{reason}");
    finds(&[log(), poll(1, &[1, 2])], &["lost-write"]);
    // A consumer may have received it and committed its offset.
    let timeout = || op(2, "poll", "[[:poll]]", "info", "[[:poll]]");
    is_unknown(&[log(), timeout(), poll(1, &[1, 2])], "unless it is #6, whose result is unknown");
    finds(&[timeout(), log(), poll(1, &[1, 2])], &["lost-write"]);
    finds(&[log(), timeout(), rewind(1), poll(1, &[1, 2])], &["lost-write"]);
    // At the end of the log.
    let reason = finds(&[log(), poll(1, &[0])], &[]);
    assert!(reason.contains("not checked: whether 2 messages at the ends of their logs are lost"));
    let reason = finds(&[poll(1, &[]), log()], &[]);
    assert!(reason.contains("whether any of the 3 messages can be read"), "{reason}");
    finds(&[log(), rewind(1), poll(1, &[0]), poll(1, &[])], &["lost-write"]);
    is_unknown(&[log(), rewind(1), poll(1, &[0])], "lost, or later than the last poll");
    is_unknown(&[log(), choose(1, "assign"), poll(1, &[])], "lost, or later than the last poll");
    is_unknown(&[log()], "no poll succeeded");
}

#[test]
fn the_polls_of_a_closing_phase_are_final() {
    let (log, closing) = (|| sends(&[0, 1]), || format!("{{{CLOSING}}}\n"));
    let read = |f: &str| choose(1, f) + &poll(1, &[0]) + &poll(1, &[]);
    finds(&[log(), closing(), read("assign")], &["lost-write"]);
    let cut_short = [log(), closing(), choose(1, "assign"), poll(1, &[0])];
    is_unknown(&cut_short, "lost, or later than the last poll");
    // The log may belong to another member of the group.
    assert!(finds(&[log(), closing(), read("subscribe")], &[]).contains("not checked"));
}

#[test]
fn transactions_are_atomic_and_invisible_until_they_commit() {
    let both = "[[:send 1 10] [:send 1 11]]";
    let txn = |outcome: &str| op(0, "txn", both, outcome, both);
    finds(&[txn("fail"), poll(1, &[0])], &["aborted-read"]);
    finds(&[txn("info"), rewind(1), poll(1, &[0]), poll(1, &[])], &["lost-write"]);
    let other = || op(2, "send", "[[:send 1 15]]", "ok", "[[:send 1 [5 15]]]");
    finds(&[txn("info"), other(), poll(1, &[5])], &[]);
    finds(&[txn("info"), other(), poll(1, &[0, 1, 5])], &[]);
    let reversed = "[[:send 1 [1 11]] [:send 1 [0 10]]]";
    let reversed = op(0, "send", "[[:send 1 11] [:send 1 10]]", "ok", reversed);
    finds(&[reversed, poll(1, &[0, 1])], &["nonmonotonic-send"]);

    let begin =
        |process: u32| event(process, "invoke", "txn", &format!("[[:send 1 1{process}] [:poll]]"));
    let end = |process: u32, offsets: &[i64]| {
        let result = format!("[[:send 1 [{process} 1{process}]] {}]", polled(offsets));
        event(process, "ok", "txn", &result)
    };
    finds(&[begin(0), end(0, &[0])], &["precommitted-read"]);
    finds(&[begin(0), begin(1), end(0, &[]), end(1, &[0])], &[]);
    finds(&[begin(0), begin(1), end(0, &[1]), end(1, &[0])], &["G1c"]);
    finds(&[begin(0), poll(2, &[0]), begin(1), end(1, &[]), end(0, &[1])], &["precommitted-read"]);
}

#[test]
fn a_message_has_one_offset_and_an_offset_one_message() {
    let shows = |pairs: &str| op(1, "poll", "[[:poll]]", "ok", &format!("[[:poll {{1 {pairs}}}]]"));
    finds(&[sends(&[0]), shows("[[0 10] [1 10]]")], &["duplicate"]);
    finds(&[sends(&[0]), shows("[[0 10] [1 7]]")], &["invented-value"]);
    finds(&[poll(1, &[0]), sends(&[0])], &["invented-value"]);
    let again = op(2, "send", "[[:send 1 7]]", "ok", "[[:send 1 [0 7]]]");
    finds(&[sends(&[0]), again], &["inconsistent-offsets"]);
    is_unknown(&[sends(&[0]), sends(&[0])], "was sent to log 1 twice");
    is_unknown(&[sends(&[0]), shows(r#"[[0 "10"]]"#)], "record both in the same form");
    is_unknown(&[sends(&[0]), shows("[10]")], "cannot read");
    is_unknown(
        &[sends(&[0]), op(1, "send", "[[:send 1 7]]", "ok", "[[:send 1 [1 8]]]")],
        "cannot read",
    );
}

#[test]
fn keys_and_messages_may_have_any_form() {
    for key in [":x", "\"x\"", "7"] {
        let send = |process, message: &str, outcome, result: &str| {
            let (arg, result) =
                (format!("[[:send {key} {message}]]"), format!("[[:send {key} {result}]]"));
            op(process, "send", &arg, outcome, &result)
        };
        let polled = format!("[[:poll {{{key} [[0 [5 6]] [1 [7 8]] [2 :c]]}}]]");
        let ops = [
            send(0, "[5 6]", "ok", "[0 [5 6]]"),
            send(2, "[7 8]", "info", "[7 8]"),
            send(3, ":c", "ok", "[nil :c]"),
            op(1, "poll", "[[:poll]]", "ok", &polled),
        ];
        assert_eq!(finds(&ops, &[]), "2 acknowledged messages kept their offsets in 1 poll");
    }
}

#[test]
fn a_log_keeps_its_end_after_that_was_polled() {
    let log = || sends(&[0, 1, 2]) + &poll(9, &[0, 1, 2]) + &rewind(1);
    let reason = finds(&[log(), poll(1, &[0]), poll(1, &[])], &["lost-write"]);
    assert!(reason.starts_with("log 1 has lost its end: #6 shows offset 2"), "{reason}");
    finds(&[log(), poll(1, &[2]), poll(1, &[])], &[]);
    finds(&[log(), poll(1, &[0]), poll(2, &[2]), poll(1, &[])], &[]);
    is_unknown(&[log(), poll(1, &[])], "unless retention deleted it");
}

#[test]
fn a_failed_transaction_may_have_polled_what_it_does_not_list() {
    let aborted = op(1, "txn", "[[:poll]]", "fail", "[[:poll]]");
    let log = || sends(&[0, 1, 2, 3, 4]) + &poll(9, &[0, 1, 2, 3, 4]) + &poll(1, &[0]) + &aborted;
    assert!(finds(&[log(), poll(1, &[2])], &[]).contains("after a failed transaction"));
    finds(&[log(), poll(1, &[2, 4])], &["poll-skip"]);
    finds(&[log(), poll(1, &[0])], &["nonmonotonic-poll"]);
}

#[test]
fn a_message_that_two_transactions_consume_is_mentioned() {
    let txn = |process| {
        choose(process, "subscribe")
            + &op(process, "txn", "[[:poll]]", "ok", &format!("[{}]", polled(&[0])))
    };
    assert!(finds(&[sends(&[0]), txn(1), txn(2)], &[]).ends_with("pass --param exactly-once=true"));
}
