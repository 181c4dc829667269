//! The exact text of each section of the page.

use danso_record::Stamped;
use danso_record::judgement::Expectation;
use danso_vocab::point::{self, PointRow, PointTable};
use danso_vocab::results::FaultStatus;
use danso_vocab::{Event, FaultId, Finding, History, NodeId, Note, Time, Value, Verdict};

use crate::sample::{self, Sample};

/// The text of an element, from `<open` to `close`, in parts.
fn words(html: &str, open: &str, close: &str) -> Vec<String> {
    let from = html.find(open).unwrap_or_else(|| panic!("no {open}"));
    let to = from + html[from..].find(close).unwrap();
    let mut words = Vec::new();
    for piece in html[from..to].split('<').skip(1) {
        let (_, text) = piece.split_once('>').unwrap();
        let text = text.trim().replace('\u{202f}', " ").replace("&quot;", "\"");
        if !text.is_empty() {
            words.push(text);
        }
    }
    words
}

fn section(sample: &Sample, id: &str) -> Vec<String> {
    words(&sample.html(), &format!("<section id=\"{id}\""), "</section>")
}

fn banner(sample: &Sample) -> Vec<String> {
    words(&sample.html(), "<header", "</header>")
}

/// `wanted` contains the parts separated by bars.
#[track_caller]
fn says(words: &[String], wanted: &str) {
    let wanted: Vec<&str> = wanted.split(" | ").collect();
    assert_eq!(words, wanted);
}

/// The parts must occur in the text in this order.
#[track_caller]
fn has(words: &[String], wanted: &str) {
    let joined = format!(" | {} | ", words.join(" | "));
    assert!(joined.contains(&format!(" | {wanted} | ")), "no {wanted:?} in {joined}");
}

const RUN: &str = "Target | raft-kv | 3 nodes | Workload | register | 10 clients";
const AGAIN: &str = "Seed | 8214365907112233 | Reproduce | danso run raft-kv --workload register \
                     --faults partition,kill --time 17s --seed 8214365907112233 | Copy";

#[test]
fn the_banner_of_every_end() {
    let faults = "Faults | 2 | partition, kill, all took effect";
    let ops = "Operations | 3 565 | 92.7 % ok | Duration | 19.0 s";
    says(
        &banner(&sample::invalid()),
        &format!(
            "register under partitions | invalid | Stale read at n3, during a partition of n1. \
             | Operation | #2944 | read 853 from k3, although \
             | #2925 | had already replaced 853 by 870 and ended before the read began. | {RUN} | \
             {ops} | {faults} | Anomalies | 1 | {AGAIN}"
        ),
    );
    let mut valid = sample::valid();
    has(&banner(&valid), "This run missed the bug read-without-quorum that is planted in raft-kv.");
    valid.plan.as_mut().unwrap().target.options = Default::default();
    says(
        &banner(&valid),
        &format!(
            "register under partitions | valid | raft-kv withstood 2 faults: partition and kill. | ✓ | \
             linearizable | Every operation on each of 4 keys fits one order that respects real time. | {RUN} | {ops} | {faults} | {AGAIN}"
        ),
    );
    let some = "Faults | 2 | partition, kill, 1 took effect";
    says(
        &banner(&sample::unknown()),
        &format!(
            "register under partitions | unknown | No anomaly was found, but not all could be decided: \
             linearizable. | ? | linearizable | Key k2 was given up after 60 s and 4 GiB; the other 3 keys are linearizable. | {RUN} | {ops} | {some} | \
             {AGAIN}"
        ),
    );
    says(
        &banner(&sample::interrupted()),
        &format!(
            "register under partitions | interrupted | The run was interrupted: SIGINT after 6.0 s \
             of 17 s | The history up to that point is valid: All 4 keys are linearizable \
             so far. | {RUN} | Operations | 1 190 | 97.7 % ok | Duration | 6.1 s | {some} | {AGAIN}"
        ),
    );
    says(
        &banner(&sample::empty()),
        "empty.jsonl | unknown | Nothing was tested. | The history has no operations. | Operations \
         | 0 | Duration | 0.0 s | Reproduce | danso check empty.jsonl --model register | Copy",
    );
}

#[test]
fn a_run_that_did_too_little_says_so() {
    let mut sample = sample::unknown();
    let reason = "the load stayed below 5000 operations";
    sample.results.findings =
        vec![Finding::valid("linearizable", "fine"), Finding::unknown("coverage", reason)];
    has(&banner(&sample), "unknown | No anomaly was found, but too little was tested.");
    has(&banner(&sample), &format!("✓ | linearizable | fine | ? | coverage | {reason} | Target"));
}

#[test]
fn what_the_plan_expected_is_said() {
    let mut sample = sample::invalid();
    let plan = sample.plan.as_mut().unwrap();
    plan.expect.verdict = Verdict::Invalid;
    plan.expect.anomalies = vec!["stale-read".to_owned(), "lost-write".to_owned()];
    has(&banner(&sample), "✓ | The plan expected invalid, with stale-read or lost-write.");
    let said = "expected invalid with lost-write, found stale-read";
    sample.results.expectation = Some(Expectation::NotMet(said.to_owned()));
    has(&banner(&sample), &format!("✗ | Expected not met: {said}"));
}

#[test]
fn a_fault_that_was_only_applied_is_not_shown_as_observed() {
    let mut sample = sample::invalid();
    sample.results.faults[0].status = FaultStatus::Applied;
    sample.results.faults[0].effect = "applied, not observed: reported after 1.0s".to_owned();
    has(&banner(&sample), "partition, kill, 1 took effect, 1 applied, not observed");
    has(&section(&sample, "faults"), "4.500 s | ? | applied, not observed");
}

#[test]
fn every_fault_with_its_window_its_arguments_and_its_effect() {
    let head = "Faults | fault | kind | nodes | start | end | duration | took effect | arguments | observed effect";
    says(
        &section(&sample::invalid(), "faults"),
        &format!(
            "{head} | F0 | partition | n1 | 5.000 s | 9.500 s | 4.500 s | ✓ | yes | cut \
             n1→n2 n2→n1 n1→n3 n3→n1 | 1 204 packets between n1 and n2, n3 dropped | F1 | kill | n3 | 12.000 s | \
             14.500 s | 2.500 s | ✓ | yes | pid 4711 gone, restarted as pid 4799"
        ),
    );
    let cut_short = section(&sample::interrupted(), "faults");
    has(&cut_short, "F0 | partition | n1 | 5.000 s | not healed | – | ✓ | yes");
    has(
        &cut_short,
        "F1 | kill | n3 | never | – | – | ? | not observed | the run ended before its time",
    );
    has(
        &section(&sample::unknown(), "faults"),
        "F1 | kill | n3 | 12.000 s | 14.500 s | 2.500 s | ? | not observed | the pid was still there \
         after the kill",
    );
}

#[test]
fn what_clients_could_do_during_each_fault() {
    let availability = section(&sample::invalid(), "availability");
    has(
        &availability,
        "partition | affected nodes | 0 % | of 7 | – | 4.2 s | – | 0 % | of 9 | – | 4.5 s",
    );
    has(
        &availability,
        "F0 | While n1 was isolated, its clients could neither read nor write; the other clients \
         could read and write, and saw values up to 77 ms old.",
    );
    has(
        &availability,
        "F1 | While n3 was down, its clients could neither read nor write; the other clients could \
         read and write.",
    );
}

#[test]
fn how_every_node_fared() {
    let nodes = section(&sample::invalid(), "nodes");
    has(&nodes, "n1 | ▲ | up | 100 % | – | – | 0 | 0 | 1 166 | 96.6 % | 1.7 % | 1.7 %");
    has(&nodes, "n2 | ▲ | up | 98.4 % | 300.0 ms | – | 1 | 1 | 1 191 | 98.9 % | 1.1 % | 0 %");
    has(&nodes, "n3 | ▲ | up | 86.8 % | 2.500 s | – | 1 | 0 | 1 208 | 82.9 % | 17.1 % | 0 %");
    has(&nodes, "n3 | 0.003 s | up | 12.000 s | F1 | kill | 14.500 s | F1 | healed");
}

#[test]
fn one_log_has_all_nodes_and_faults_in_the_order_of_time() {
    let mut sample = sample::invalid();
    has(&section(&sample, "log"), "The last lines in stderr of n1, whose times are unknown");
    let line = |ms: u64, line: &str| Stamped { time: Time(ms * 1_000_000), line: line.to_owned() };
    sample.logs[0].around = Some(vec![line(11_999, "second")]);
    sample.logs[1].around = Some(vec![line(11_998, "first")]);
    has(
        &section(&sample, "log"),
        "11.998 s | n2 | first | 11.999 s | n1 | second | 12.000 s | fault | F1 kill n3 begins",
    );
}

#[test]
fn a_long_log_keeps_the_proof_the_faults_the_starts_and_the_fatal_line() {
    let sample = sample::invalid();
    let judgement = sample.judgement();
    let record = sample.record(&judgement);
    let mut lines: Vec<_> = (0..180_000).map(|tick| (Time(tick * 100_000), "routine")).collect();
    lines[30_000].1 = "FATAL: long before its end";
    let kept = danso_reports::log_lines::select(NodeId(2), &lines, &record);
    assert!(kept.len() < 2_000, "{}", kept.len());
    assert!(kept.iter().any(|it| it.line.starts_with("FATAL")));
    let steps = judgement.explanations[0].steps.iter().filter_map(|step| step.time_ns.map(Time));
    let starts = record.timeline.nodes.starts(NodeId(2), sample.history.end());
    for moment in steps.chain(starts).chain(record.windows.iter().map(|fault| fault.start)) {
        assert!(kept.iter().any(|it| it.time.0.abs_diff(moment.0) <= 100_000), "{moment}");
    }
}

/// The valid sample with a history of these notes, one each second.
fn with_notes(notes: Vec<Note>) -> Sample {
    let times = (1..).map(|second| Time(second * 1_000_000_000));
    let history = History::from_events(times.zip(notes.into_iter().map(Event::Note))).unwrap();
    Sample { history, ..sample::valid() }
}

#[test]
fn points_stand_with_the_faults_that_began_at_them() {
    let row = |node, point: &str, count| PointRow {
        node: NodeId(node),
        point: point.parse().unwrap(),
        count,
        during_start: 0,
        samples: vec![point::Sample { nth: 1, time: Time(500_000_000), during_start: false }],
    };
    let rows =
        vec![row(1, "write wal/log", 40), row(3, "write wal/log", 2), row(3, "rename <new>", 3)];
    let hit = [("point", "rename <new>"), ("after", "unlink log"), ("source", "n3")];
    let sample = with_notes(vec![
        Note::new("kill", Value::from_entries(hit.map(|(name, text)| (name, text.into()))))
            .fault(FaultId(1)),
        Note::new(point::POINT_MISSED, Value::from_entries([("point", "write log".into())]))
            .fault(FaultId(0)),
        Note::new(point::POINTS, PointTable { rows, omitted: 0 }.to_value()),
    ]);
    let points = section(&sample, "points");
    assert!(points[1].starts_with("1 of 2 crash points tried"), "{points:?}");
    has(&points, "rename &lt;new&gt; | 3 | n3 | 0.500 s");
    assert!(points.iter().any(|words| words.ends_with("kill before call 1 of n3, after")));
    has(&points, "write wal/log | 42 | n1 n3 | 0.500 s");
    has(&points, "F0 partition: call 1 was not reached while the fault was armed");
    assert!(!sample::valid().html().contains("Crash points"));
}

#[test]
fn nodes_show_their_versions_and_the_plan_its_settings() {
    let version = |name: &str| Note::new(point::VERSION, name).nodes([NodeId(2)]);
    let mut sample = with_notes(vec![version("3.4"), version("3.5"), version("3.4")]);
    has(&section(&sample, "nodes"), "3.4, then 3.5 from 2.000 s, then 3.4 from 3.000 s");

    let values = |count: i64| [("count".into(), count.into()), ("size".into(), 7.into())].into();
    let settings = &mut sample.plan.as_mut().unwrap().settings;
    (settings.choice, settings.defaults) = (values(10), values(500));
    has(&section(&sample, "reproduce"), "Settings | count | 10 (default: 500) | size | 7");
}

#[test]
fn operations_by_name_and_outcome() {
    let operations = section(&sample::invalid(), "operations");
    has(
        &operations,
        "cas | 703 | 615 | 87.5 % | 84 | 11.9 % | 4 | 0.6 % | 4.6 ms | 6.8 ms | 7.6 ms | 210.2 ms",
    );
    has(&operations, "186 | fail | connection refused | 54 | fail | precondition failed");
}

#[test]
fn who_judged_and_what_was_found() {
    has(&section(&sample::invalid(), "checkers"), "keys | 4 | ops | 4 012 | states | 18 244");
    says(&section(&sample::empty(), "checkers"), "Checkers | No checker ran on this history.");
    for (sample, wanted) in [
        (sample::interrupted(), "Anomalies | No anomaly was found before the run was interrupted."),
        (sample::empty(), "Anomalies | No operation was recorded, so nothing was checked."),
    ] {
        says(&section(&sample, "anomalies"), wanted);
    }
    let card = section(&sample::invalid(), "explanation");
    has(
        &card,
        "#2944 | p8 | n3 | read | k3 | 853 | 8.278 s | 8.283 s | 5.0 ms | anomaly | \
         #2925 | p5 | n3 | write | k3 | 870 | ok | 8.197 s | 8.201 s | 4.4 ms | evidence",
    );
}
