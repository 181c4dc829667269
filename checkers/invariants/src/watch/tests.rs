//! Tests of the checker `watch`: each anomaly by hand, and random histories in `random`.

mod oracle;
mod random;

use danso_checkers_common::testing::Script;
use danso_vocab::codec::json;
use danso_vocab::{Call, Checker, Finding, Limits, Status, Value, Verdict};

use super::Watch;

fn value(text: &str) -> Value {
    json::from_str(&text.replace('\'', "\"")).unwrap()
}

/// Checks operations that follow each other, one in each line: `f key argument -> result`. The key
/// `-` is none, and the results `info` and `fail` are outcomes.
fn check(lines: &str) -> Finding {
    let mut script = Script::default();
    for (n, line) in (1..).zip(lines.lines().map(str::trim).filter(|line| !line.is_empty())) {
        let (call, result) = line.split_once(" -> ").unwrap();
        let [f, key, arg] = call.splitn(3, ' ').collect::<Vec<_>>()[..] else { panic!("{line}") };
        let key = (key != "-").then(|| key.into());
        let (status, ret) = match result {
            "info" => (Status::Info, Value::Nil),
            "fail" => (Status::Fail, Value::Nil),
            text => (Status::Ok, value(text)),
        };
        let process = if matches!(f, "watch" | "poll") { 0 } else { n };
        script.op(process, 1, Call { key, ..Call::new(f.to_owned(), value(arg)) }, status, ret);
    }
    Watch.check(&script.history(), &Limits::default())
}

const WRITES: &str = "
    put a 10 -> 2
    delete a null -> 3
    batch - [['a',11],['b',12],['c',null]] -> {'revision':5,'deleted':[]}
";

/// The writes above, and a watch of all keys with these responses.
fn watched(from: i64, responses: &str) -> Finding {
    check(&format!(
        "{WRITES}watch - {{'id':1,'from':{from}}} -> 5\npoll - {{'id':1}} -> {responses}"
    ))
}

fn names(finding: &Finding) -> Vec<&str> {
    finding.anomalies.iter().map(|anomaly| &*anomaly.name).collect()
}

#[test]
fn a_watch_may_lag_and_be_refused() {
    for (from, responses) in [
        (1, "[{'events':[[2,'a',10],[3,'a',null,10]]},{'events':[[5,'b',12],[5,'a',11]]}]"),
        (1, "[{'events':[[2,'a',10]]}]"),
        (1, "[{'events':[[2,'a',10]]},{'compacted':5}]"),
        (3, "[{'progress':2},{'events':[[3,'a',null]]},{'progress':4}]"),
    ] {
        let finding = watched(from, responses);
        assert_eq!(finding.verdict, Verdict::Valid, "{responses}: {}", finding.reason);
    }
}

#[test]
fn each_anomaly_of_a_stream_has_its_name() {
    for (from, responses, name) in [
        (2, "[{'events':[[3,'a',null]]}]", "missing-event"),
        (5, "[{'events':[[5,'a',11]]}]", "missing-event"),
        (2, "[{'events':[[2,'a',10]]},{'events':[[2,'a',10]]}]", "duplicate-event"),
        (2, "[{'events':[[3,'a',null],[2,'a',10]]}]", "reordered-event"),
        (5, "[{'events':[[5,'a',11]]},{'events':[[5,'b',12]]}]", "split-revision"),
        (3, "[{'events':[[2,'a',10],[3,'a',null]]}]", "unrequested-event"),
        (4, "[{'events':[[4,'a',10]]}]", "invented-event"),
        (4, "[{'events':[[4,'b',null]]}]", "invented-event"),
        (2, "[{'progress':2},{'events':[[2,'a',10]]}]", "early-progress"),
        (2, "[{'progress':2}]", "early-progress"),
        (3, "[{'events':[[3,'a',null]]},{'progress':2}]", "stale-progress"),
        (9, "[{'progress':5}]", "stale-progress"),
        (2, "[{'events':[[2,'a',11]]}]", "conflicting-revision"),
        (3, "[{'events':[[3,'a',null,11]]}]", "wrong-previous-value"),
    ] {
        let finding = watched(from, responses);
        assert_eq!(names(&finding), [name], "{responses}: {}", finding.reason);
        assert!(Watch.anomalies().contains(&name));
    }
}

#[test]
fn writes_and_reads_agree_on_revisions() {
    for (more, expected) in [
        ("put a 13 -> 4", &["revision-decreased"][..]),
        ("put c 13 -> 5", &["conflicting-revision", "revision-decreased"]),
        ("read - null -> {'revision':3,'values':{}}", &["revision-decreased"]),
        ("read - null -> {'revision':5,'values':{'a':[11,5]}}", &["wrong-read"]),
        ("read - null -> {'revision':5,'values':{'a':[10,2],'b':[12,5]}}", &["wrong-read"]),
        (
            "delete b null -> info\nread - null -> {'revision':5,'values':{'a':[11,5]}}",
            &["wrong-read"],
        ),
        ("delete b null -> info\nread - null -> {'revision':6,'values':{'a':[11,5]}}", &[]),
    ] {
        assert_eq!(names(&check(&format!("{WRITES}{more}"))), expected, "{more}");
    }
}

#[test]
fn a_deletion_at_the_compacted_revision_is_explained() {
    let finding = check(&format!(
        "{WRITES}compact - 3 -> null
         watch a {{'id':1,'from':3}} -> 5
         poll - {{'id':1}} -> [{{'events':[[5,'a',11]]}}]"
    ));
    assert_eq!(
        finding.reason,
        "p0's watch of a from revision 3 on n1 (#8) delivered revision 5 without the deletion of a \
         at revision 3, which p2's delete (#2) made"
    );
    let anomaly = &finding.anomalies[0];
    assert_eq!(anomaly.ops.iter().map(|op| op.0).collect::<Vec<_>>(), [10, 2, 8]);
    assert!(anomaly.lines()[0].contains("compacted to revision 3"), "{:?}", anomaly.lines());
}

#[test]
fn a_write_of_unknown_outcome_explains_one_change() {
    let with = |outcome: &str, events: &str| {
        let poll = format!("poll - {{'id':1}} -> [{{'events':{events}}}]");
        check(&format!("watch - {{'id':1}} -> 1\nput a 10 -> {outcome}\n{poll}"))
    };
    assert_eq!(with("info", "[[2,'a',10]]").verdict, Verdict::Valid);
    assert_eq!(names(&with("info", "[[2,'a',10],[3,'a',10]]")), ["invented-event"]);
    assert_eq!(names(&with("fail", "[[2,'a',10]]")), ["invented-event"]);
    // Revision 1 existed before the put began.
    assert_eq!(names(&with("info", "[[1,'a',10]]")), ["invented-event"]);
}

#[test]
fn a_batch_of_unknown_outcome_happens_as_a_whole() {
    let batch = "batch - [['a',10],['b',11],['c',null]] -> info";
    for (more, events, expected) in [
        ("", "[[2,'a',10],[2,'b',11]]", &[][..]),
        ("", "[[2,'a',10]]", &["missing-event"]),
        ("", "[[2,'c',null]]", &["missing-event"]),
        ("", "[[2,'a',10],[3,'b',11]]", &["invented-event"]),
        ("", "[[2,'a',10],[2,'b',11],[3,'c',null]]", &["invented-event"]),
        ("put b 12 -> info", "[[2,'a',10],[2,'b',12]]", &["invented-event"]),
        // It may be delayed, and another write may have the same value.
        ("put a 12 -> 2", "[[2,'a',12],[9,'a',10],[9,'b',11]]", &[]),
        ("put a 10 -> info", "[[2,'a',10]]", &[]),
        ("put a 10 -> 2", "[[2,'a',10]]", &[]),
        (batch, "[[2,'a',10],[2,'b',11],[3,'a',10],[3,'b',11]]", &[]),
    ] {
        let poll = format!("poll - {{'id':1}} -> [{{'events':{events}}}]");
        let finding = check(&format!("watch - {{'id':1}} -> 1\n{batch}\n{more}\n{poll}"));
        assert_eq!(names(&finding), expected, "{more} {events}: {}", finding.reason);
    }
    let half = "read - null -> {'revision':2,'values':{'a':[10,2]}}";
    assert_eq!(names(&check(&format!("{batch}\n{half}"))), ["wrong-read"]);
}

#[test]
fn responses_that_the_history_lacks_are_not_omissions() {
    let late = "-> [{'events':[[3,'a',null]]}]";
    for polls in [
        format!("poll - {{'id':1}} -> fail\npoll - {{'id':1}} {late}"),
        format!("poll - {{'id':1,'offset':1}} {late}"),
    ] {
        let finding = check(&format!("{WRITES}watch - {{'id':1,'from':2}} -> 5\n{polls}"));
        assert_eq!(finding.verdict, Verdict::Valid, "{}", finding.reason);
    }
}

#[test]
fn a_watch_may_return_its_responses() {
    let watch =
        "watch - {'id':1,'from':2} -> {'revision':5,'responses':[{'events':[[3,'a',null]]}]}";
    assert_eq!(names(&check(&format!("{WRITES}{watch}"))), ["missing-event"]);
}

#[test]
fn what_tests_nothing_is_unknown() {
    let first = "poll - {'id':1} -> [{'events':[[2,'a',10]]}]";
    for (more, reason) in [
        (String::new(), "no watch delivered an event"),
        (first.to_owned(), "has not opened"),
        (
            format!("watch - {{'id':1,'from':1,'until':5}} -> 5\n{first}"),
            "never reached revision 5",
        ),
        (format!("watch - {{'id':1,'from':1}} -> 5\n{}", first.replace("10", "'10'")), "as text"),
    ] {
        let finding = check(&format!("{WRITES}{more}"));
        assert_eq!(finding.verdict, Verdict::Unknown, "{more}");
        assert!(finding.reason.contains(reason), "{}", finding.reason);
    }
}

#[test]
fn a_deletion_finds_its_key_if_and_only_if_that_exists() {
    for (more, expected) in [
        ("delete a null -> null", &["wrong-deletion"][..]),
        ("delete c null -> 6", &["wrong-deletion"]),
        ("delete a null -> 6\ndelete a null -> 9000000", &["wrong-deletion"]),
        ("batch - [['a',null]] -> {'revision':5,'deleted':[]}", &["wrong-deletion"]),
        ("delete a null -> info\ndelete a null -> null", &[]),
        ("delete a null -> info\ndelete a null -> null\nput c 1 -> 6", &["wrong-deletion"]),
        ("put c 1 -> info\ndelete c null -> 7000", &[]),
        ("put c 1 -> info\ndelete c null -> 7000\ndelete c null -> 9000", &["wrong-deletion"]),
    ] {
        assert_eq!(names(&check(&format!("{WRITES}{more}"))), expected, "{more}");
    }
}

#[test]
fn a_write_of_unknown_outcome_that_has_happened_is_delivered() {
    let finding = check(&format!(
        "{WRITES}delete b null -> info
         read - null -> {{'revision':6,'values':{{'a':[11,5]}}}}
         watch - {{'id':1,'from':6}} -> 6
         poll - {{'id':1}} -> [{{'progress':6}}]"
    ));
    assert_eq!(names(&finding), ["missing-event"]);
    assert!(finding.reason.contains("p4's delete (#6) explains this, but p0's poll (#12) passed"));
}

#[test]
fn a_watch_from_now_delivers_nothing_that_its_node_had_before() {
    let with = |outcome: &str| {
        let watch = "watch - {'id':1} -> 2\npoll - {'id':1} -> [{'events':[[2,'a',10]]}]";
        check(&format!("put a 10 -> {outcome}\n{watch}"))
    };
    assert_eq!(names(&with("2")), ["unrequested-event"]);
    assert!(with("info").reason.starts_with("1 watch delivered 1 event of 1 change in order"));
}

#[test]
fn revision_zero_is_questioned_if_its_meaning_decides() {
    assert_eq!(watched(0, "[{'events':[[2,'a',10]]}]").verdict, Verdict::Valid);
    assert_eq!(names(&watched(0, "[{'events':[[2,'a',10]]},{'progress':4}]")), ["early-progress"]);
    let finding = watched(0, "[{'progress':5}]");
    assert_eq!(finding.verdict, Verdict::Unknown);
    assert!(finding.reason.contains(r#"record `"from": null`"#), "{}", finding.reason);
}
