use danso_vocab::evidence::Source;
use danso_vocab::{Call, Event, NodeId, Process};

use super::*;

fn call(route: char) -> Point {
    format!("shop -> bank POST /{route}").parse().unwrap()
}

fn kinds(names: &[&str]) -> BTreeSet<String> {
    names.iter().map(ToString::to_string).collect()
}

/// A check that prints these lines.
fn check(lines: &[&str]) -> Anomaly {
    Anomaly {
        ops: vec![OpId(0)],
        ..Anomaly::new(CHECK_VIOLATED, "").with_all(Source::Stdout.lines(lines))
    }
}

/// The reruns after which a bug with this cause explains an anomaly. The run has resets, pauses, and
/// experiments at some routes. Each of its `calls` has the number of its order, its route, and what it
/// met: `!` an aimed fault, `r` a reset, or `p` a pause.
fn reruns(
    cause: BugCause,
    experiments: &str,
    calls: &[&str],
    anomaly: &Anomaly,
) -> Option<Vec<Rerun>> {
    let order = |number: u32| {
        let call = Call::new("order", format!("order-{number}"));
        (Time(number.into()), Event::Invoke { process: Process(number), node: None, call })
    };
    let history = &History::from_events([1, 2].map(order)).unwrap();
    let logged = Vec::from_iter(calls.iter().map(|text| {
        let point = call(text[1..2].parse().unwrap());
        let mut logged = LoggedCall::new(point, NodeId(1), NodeId(2), Time(3));
        logged.ops = vec![Time(text[..1].parse().unwrap())];
        logged
    }));
    let calls = calls.iter().zip(&logged).map(|(text, call)| AffectedCall {
        call,
        is_aimed: text.ends_with('!'),
        faults: vec![if text.ends_with('r') { ("reset", true) } else { ("pause", false) }],
    });
    let run = Exposure {
        history,
        kinds: kinds(&["reset", "pause"]),
        points: experiments.chars().map(call).collect(),
        calls: calls.collect(),
    };
    let bug = KnownTest {
        bug: 0,
        name: "known.toml".to_owned(),
        configuration: Default::default(),
        plan: crate::keep::corpus::tests::plan("shop"),
        symptoms: BTreeSet::new(),
        cause,
    };
    Some(Vec::from_iter(run.attribute(anomaly, None, &[&bug])?.reruns))
}

#[test]
fn every_case_must_have_the_fault_of_the_known_call() {
    let both = check(&["order-1", "order-2"]);
    let of = |experiments, calls| reruns(BugCause::Point(call('a')), experiments, calls, &both);
    assert_eq!(of("a", &[]), Some(vec![]));
    assert_eq!(of("ab", &["1a!", "2ar"]), Some(vec![]));
    assert_eq!(of("", &["1ar", "2ar", "2br"]), Some(vec![Rerun::AtCall(0, call('b'))]));
    assert_eq!(of("ab", &["1a!", "2b!", "2ar"]), None);
    assert_eq!(of("", &["1ar"]), None);
    assert_eq!(of("", &["1ar", "2ap"]), None, "a pause loses no reply");
}

#[test]
fn a_line_without_an_operation_needs_a_rerun() {
    let anomaly = check(&["order-1", "the total is wrong"]);
    let of = |experiments, calls| reruns(BugCause::Point(call('a')), experiments, calls, &anomaly);
    assert_eq!(of("", &["1ar"]), Some(vec![Rerun::WithoutKinds(kinds(&["reset"]))]));
    assert_eq!(of("ab", &["1a!"]), Some(vec![Rerun::WithoutPoints([call('a')].into())]));
    assert_eq!(of("", &["1br"]), None);
}

#[test]
fn a_check_whose_output_was_cut_is_not_attributed_by_its_lines() {
    let known_if_whole_and_cut = |experiments, pair: Option<[String; 2]>| {
        [false, true].map(|is_output_cut| {
            let cause = pair.clone().map_or(BugCause::Point(call('a')), BugCause::Pair);
            let anomaly = Anomaly { is_output_cut, pair: pair.clone(), ..check(&["order-1"]) };
            reruns(cause, experiments, &["1a!"], &anomaly).is_some()
        })
    };
    assert_eq!(known_if_whole_and_cut("ab", None), [true, false]);
    assert_eq!(known_if_whole_and_cut("", None), [true, false]);
    assert_eq!(known_if_whole_and_cut("", Some(["order"; 2].map(str::to_owned))), [true, false]);
    assert_eq!(known_if_whole_and_cut("a", None), [true, true], "the run had no other experiment");
}

#[test]
fn a_bug_without_a_point_needs_all_its_faults_and_a_rerun_of_the_others() {
    let of = |names| reruns(BugCause::Faults(kinds(names)), "", &[], &check(&["order-1"]));
    assert_eq!(of(&[]), Some(vec![]));
    assert_eq!(of(&["reset", "pause"]), Some(vec![]));
    assert_eq!(of(&["reset"]), Some(vec![Rerun::WithoutKinds(kinds(&["reset"]))]));
    assert_eq!(of(&["reset", "kill"]), None);
    assert_eq!(reruns(BugCause::Undetermined, "a", &[], &check(&["order-1"])), None);
}

#[test]
fn a_bug_that_needs_no_fault_also_shows_in_trials() {
    let anomaly = Anomaly { pair: Some(["order"; 2].map(str::to_owned)), ..check(&[]) };
    assert_eq!(reruns(BugCause::Faults(kinds(&[])), "", &[], &anomaly), Some(vec![]));
    assert_eq!(reruns(BugCause::Faults(kinds(&["reset"])), "", &[], &anomaly), None);
}
