//! The figure of a saga matches its explanation, and the violation in it is highlighted.

use danso_vocab::evidence::SagaRow;
use danso_vocab::figure::{Figure, Graph};
use danso_vocab::{Anomaly, Value};

use super::story::{ClientOutcome, Story, entry, shown};

/// The graph of an anomaly, if it has one; asserts that it matches the explanation.
pub(super) fn graph(anomaly: &Anomaly) -> Option<&Graph> {
    let Figure::Graph(graph) = anomaly.figure.as_ref()? else { panic!("{anomaly:#?}") };
    let saga = anomaly.key.as_ref().and_then(Value::str).unwrap();
    let word = |at: u32| &graph.vertices[at as usize].words;
    let lines = anomaly.lines();
    let mut said = lines.iter().filter(|l| l.starts_with("edge ")).collect::<Vec<_>>();
    for edge in &graph.edges {
        let (a, b) = (word(edge.from), word(edge.to));
        let line = format!("edge {a}({saga}) -> {b}({saga}): {} ({})", edge.words, edge.kind);
        match said.iter().position(|l| **l == line) {
            Some(at) => drop(said.remove(at)),
            // An event that never happened is drawn, but is not part of the explanation.
            None => assert!(edge.guilty && (line.contains(": never")), "{line}: {anomaly:#?}"),
        }
    }
    assert!(said.is_empty(), "not drawn: {said:?}");
    for vertex in &graph.vertices {
        let place = vertex.place.as_ref().unwrap();
        let Some(op) = vertex.op else { continue };
        let line = format!("node {}({saga}): {place}[", vertex.words);
        let reported = |l: &String| l.starts_with(&line) && l.ends_with(&format!("read by {op}"));
        assert!(anomaly.lines().iter().any(reported), "{line} {anomaly:#?}");
        assert!(anomaly.ops.contains(&op), "{anomaly:#?}");
    }
    Some(graph)
}

/// The highlighted edges in the picture of an anomaly: `a -> b (kind)`.
fn guilty(story: &Story, name: &str) -> Vec<String> {
    let finding = story.finding();
    let graph = graph(shown(&finding, name)).unwrap().clone();
    let word = |at: u32| &graph.vertices[at as usize].words;
    let wrong = graph.edges.iter().filter(|e| e.guilty);
    let mut wrong: Vec<_> =
        wrong.map(|e| format!("{} -> {} ({})", word(e.from), word(e.to), e.kind)).collect();
    wrong.sort();
    wrong
}

#[test]
fn an_order_against_the_rules_is_the_rule_and_what_was_seen() {
    let story = Story::default().undone("s1", 2, 0..2);
    let wrong = ["refund -> release (required)", "release -> refund (observed)"];
    assert_eq!(guilty(&story, "wrong-compensation-order"), wrong);
}

#[test]
fn a_step_asked_for_after_the_abort_is_the_way_there() {
    let story = Story::default()
        .order("s1", ClientOutcome::Aborted)
        .record("s1", "begin")
        .effect(0, "s1", "apply")
        .record("s1", "reserve")
        .record("s1", "abort")
        .effect(1, "s1", "apply")
        .effect(1, "s1", "compensate")
        .record("s1", "-charge")
        .effect(0, "s1", "compensate")
        .record("s1", "-reserve")
        .record("s1", "aborted");
    assert_eq!(guilty(&story, "orphan-step"), ["decide abort -> charge (observed)"]);
}

#[test]
fn what_was_done_twice_is_drawn_twice() {
    let story = Story::default().committed("s1").effect(1, "s1", "apply");
    assert_eq!(guilty(&story, "double-effect"), ["charge -> charge again (observed)"]);
    let story = Story::default().aborted("s1", 2).effect(1, "s1", "compensate");
    assert_eq!(guilty(&story, "double-effect"), ["refund -> refund again (observed)"]);
    let story = Story::default().aborted("s1", 2).effect(1, "s1", "apply");
    assert_eq!(guilty(&story, "orphan-step"), ["refund -> charge again (observed)"]);
}

#[test]
fn each_repetition_is_reported_with_its_own_place() {
    // Applied twice, then compensated twice.
    let mut story =
        Story::default().aborted("s1", 2).effect(1, "s1", "apply").effect(1, "s1", "compensate");
    story.journals[1].swap(1, 2);
    let finding = story.finding();
    let reported = finding.anomalies.iter().filter(|a| a.name == "double-effect");
    let reported: Vec<_> = reported.map(|a| a.because.as_str()).collect();
    assert_eq!(reported.len(), 2, "{finding:#?}");
    assert!(
        reported[0].contains("charge took effect twice (position 0 ")
            && reported[0].contains("and position 1 "),
        "{reported:?}"
    );
    assert!(
        reported[1].contains("refund took effect twice (position 2 ")
            && reported[1].contains("and position 3 "),
        "{reported:?}"
    );
}

#[test]
fn what_never_happened_is_drawn_where_it_is_missing() {
    let mut story = Story::default().aborted("s1", 2).committed("s2");
    story.journals[1].retain(|e| e != &entry(1, "s1", "compensate", 4));
    assert_eq!(
        guilty(&story, "missing-compensation"),
        ["decide abort -> refund: never (required)"]
    );
    let mut story = Story::default().committed("s1").committed("s2");
    story.journals[2].retain(|e| e.get("saga").and_then(Value::str) != Some("s1"));
    assert_eq!(guilty(&story, "lost-step"), ["arrange: never -> decide commit (required)"]);
}

#[test]
fn the_rows_of_all_journals_are_listed_in_order() {
    let finding = Story::default().undone("s1", 1, 0..0).effect(1, "s1", "blocked").finding();
    let rows = shown(&finding, "missing-compensation").saga_rows();
    let line = |it: &SagaRow| {
        [&it.service, &it.step, it.result.word(), &it.amounts, &it.problem].join(",")
    };
    let expected = [
        "client,order,requested,,",
        "coordinator,begin,reported,,",
        "inventory,reserve,done,stock: 2 of widget-1,not compensated",
        "coordinator,reserve,confirmed,,",
        "coordinator,decide abort,reported,,",
        "coordinator,end aborted,reported,,",
        "payment,charge,refused,money: 40 of c1,",
        "inventory,release,missing,,never happened",
        "client,aborted,reported,,",
    ];
    assert_eq!(rows.iter().map(line).collect::<Vec<_>>(), expected);
}

#[test]
fn a_cycle_is_marked_all_around() {
    // No evidence orders the steps; but they come after the beginning and before the commit, and
    // the decider wrote those two in the reverse order.
    let mut story = Story::default().order("s1", ClientOutcome::Committed);
    story = story.record("s1", "commit").record("s1", "begin");
    for (step, journal) in story.journals[..3].iter_mut().enumerate() {
        journal.push(entry(step, "s1", "apply", 0));
    }
    story = story.record("s1", "committed");
    let finding = story.finding();
    let cycle = finding.anomalies.iter().find(|a| a.because.contains("in any legal order"));
    let cycle = cycle.unwrap_or_else(|| panic!("{finding:#?}"));
    let wrong: Vec<_> = graph(cycle).unwrap().edges.iter().filter(|e| e.guilty).collect();
    assert_eq!(wrong.len(), 3, "{cycle:#?}");
    for edge in &wrong {
        assert_eq!(wrong.iter().filter(|e| e.from == edge.to).count(), 1, "{cycle:#?}");
    }
    let kinds: Vec<_> = wrong.iter().filter(|e| e.kind == "observed").collect();
    assert_eq!(kinds.len(), 1, "{cycle:#?}");
}
