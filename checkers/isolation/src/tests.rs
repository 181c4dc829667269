//! Which levels the checkers of lists and registers find, compared with brute force.

mod explanations;
mod initial;
mod live;
mod stores;
mod strengths;

use std::collections::BTreeMap;

use danso_checkers_common::limits::LimitExceeded;
use danso_checkers_common::testing::{events_of, show};
use danso_checkers_common::truth;
use danso_import::history::{Options, read};
use danso_testing::random::{cases, seed};
use danso_vocab::{
    Checker, Finding, History, IsolationLevel, IsolationLevels, LevelStatus, Limits, Rng, Stop,
    Time, Value, Verdict,
};

use super::classes::classify;
use super::decide::LevelDecider;
use super::levels::{LevelStatuses, Requirement};
use super::list_append::check_snapshots;
use super::lists::AppendOrder;
use super::oracle::stores::{StoreConfig, random};
use super::oracle::tests::{recorded, shape};
use super::oracle::{DECIDED, OracleLevel, SmallHistory, TimeOrder, axioms};
use super::partial::Classification;
use super::report::AnomalyCollector;
use super::txns::{ObjectType, Txns};
use super::{CLOSED_PREDICATE, LIST_APPEND, ListAppend, RW_REGISTER, RwRegister};

/// Whether a status is ruled out, allowed or undecided, and whether the truth may be this.
pub(super) fn judged(status: &LevelStatus, truth: bool) -> (usize, bool) {
    match status {
        LevelStatus::RuledOut { .. } => (0, !truth),
        LevelStatus::Allowed => (1, truth),
        LevelStatus::Undecided => (2, true),
    }
}

fn check(history: &History, lists: bool) -> (Finding, Option<IsolationLevels>) {
    match lists {
        true => ListAppend::default().check_levels(history, &Limits::default()),
        false => RwRegister::default().check_levels(history, &Limits::default()),
    }
}

/// The checker of lists, of registers, or else of rows.
pub(super) fn checker(lists: Option<bool>, params: &[(&str, Value)]) -> Box<dyn Checker> {
    let spec =
        lists.map_or(CLOSED_PREDICATE, |lists| if lists { LIST_APPEND } else { RW_REGISTER });
    let params = params.iter().map(|(name, value)| ((*name).to_owned(), value.clone()));
    spec.checker(&params.collect()).unwrap()
}

/// All levels, with all anomalies.
pub(super) fn survey(history: &History, lists: Option<bool>) -> (Finding, Option<IsolationLevels>) {
    let all = ("consistency", "all, strict-serializable".into());
    checker(lists, &[all]).check_levels(history, &Limits::default())
}

pub(super) fn status(levels: &IsolationLevels, name: &str) -> LevelStatus {
    let found = levels.levels.iter().find(|level| level.name == name);
    found.map_or(LevelStatus::Undecided, |level| level.status.clone())
}

/// Events with the same timestamp are concurrent even if one process caused both. In this history the
/// order of a process is part of real-time order.
pub(super) fn untied(history: &History) -> History {
    let events = events_of(history).into_iter().map(|(_, event)| event);
    History::from_events((0..).map(Time).zip(events)).unwrap()
}

fn level<'l>(levels: &'l IsolationLevels, name: &str) -> &'l IsolationLevel {
    levels.levels.iter().find(|level| level.name == name).unwrap()
}

#[test]
fn levels_are_those_of_brute_force() {
    let mut rng = Rng::new(seed(3));
    // By level: how often it is ruled out, allowed and undecided.
    let mut seen = BTreeMap::<&str, [u32; 3]>::new();
    for _ in 0..cases(60_000) {
        let kind = StoreConfig { repeats: rng.chance(1, 16), ..StoreConfig::random(&mut rng) };
        let shape = shape(&mut rng);
        let history = untied(&random(&mut rng, shape, kind));
        let (finding, levels) = survey(&history, Some(kind.lists));
        if kind.lists {
            truth::hold(truth::LISTS, &history, &finding);
        }
        let Some(levels) = &levels else {
            assert_eq!(finding.verdict, Verdict::Unknown, "{}", show(&history));
            continue;
        };
        let small = SmallHistory::new(&history);
        let strict = axioms::holds(&small, OracleLevel::Serializable, TimeOrder::RealTime);
        let mut compare = |name: &'static str, truth: bool| {
            let found = status(levels, name);
            let (place, is_right) = judged(&found, truth);
            assert!(is_right, "{name} {truth} {found:?}\n{finding:#?}\n{}", show(&history));
            seen.entry(name).or_default()[place] += 1;
        };
        for (name, level, order) in DECIDED {
            compare(name, strict || axioms::holds(&small, level, order));
        }
        for (name, order) in [
            ("cursor-stability", TimeOrder::Free),
            ("strong-session-cursor-stability", TimeOrder::Session),
        ] {
            compare(name, strict || axioms::keeps_updates(&small, order));
        }
    }
    println!("{seen:#?}");
    let undecided: u32 = seen.values().map(|[.., undecided]| undecided).sum();
    assert_eq!(undecided, 0);
}

#[test]
fn verdicts_are_right_where_elle_is_wrong() {
    let files =
        [("disagreements-list-append.jsonl", true), ("disagreements-rw-register.jsonl", false)];
    for (name, lists) in files {
        for (history, row) in recorded(name) {
            let level = [row.get("model").and_then(Value::str).unwrap().to_owned()];
            let limits = Limits::default();
            let finding = match lists {
                true => ListAppend::requiring(&level, &[]).unwrap().check(&history, &limits),
                false => RwRegister::requiring(&level, &[]).unwrap().check(&history, &limits),
            };
            let truth = row.get("truth").and_then(Value::bool).unwrap();
            let verdict = if truth { Verdict::Valid } else { Verdict::Invalid };
            assert_eq!(finding.verdict, verdict, "{row}: {}", finding.reason);
        }
    }
}

/// A history of transactions one after the other, in EDN: the outcome, and the micro-operations.
pub(super) fn script(txns: &[(&str, &str)]) -> History {
    let events = txns.iter().enumerate().map(|(process, (outcome, mops))| {
        let event =
            |kind: &str| format!("{{:process {process}, :type :{kind}, :f :txn, :value {mops}}}\n");
        event("invoke") + &event(outcome)
    });
    read(events.collect::<String>().as_bytes(), &Options::default()).unwrap().history
}

#[test]
fn a_value_may_be_written_again() {
    for (lists, write, seen) in [(true, "append", "[1]"), (false, "w", "1")] {
        let again = format!("[[:{write} :z 1]]");
        let history = |last: &str| {
            let (one, read) = (format!("[[:{write} :x 1]]"), format!("[[:r :x {seen}]]"));
            script(&[("info", &again), ("ok", &again), ("ok", &one), ("ok", &read), ("ok", last)])
        };
        let (finding, _) = check(&history("[[:r :y nil]]"), lists);
        assert_eq!(finding.verdict, Verdict::Valid, "{}", finding.reason);
        let (finding, _) = check(&history(&format!("[[:r :z {seen}]]")), lists);
        assert_eq!(finding.verdict, Verdict::Valid, "{}", finding.reason);
    }
}

#[test]
fn an_update_is_lost_only_if_its_own_register_was_written() {
    // The third transaction sees only a half of the second one.
    let skewed = script(&[
        ("ok", "[[:w :x 1] [:w :y 1]]"),
        ("ok", "[[:w :x 2] [:w :y 2]]"),
        ("ok", "[[:r :x 2] [:r :y 1]]"),
    ]);
    let stable = RwRegister::requiring(&["cursor-stability".to_owned()], &[]).unwrap();
    let finding = stable.check(&skewed, &Limits::default());
    assert_eq!(finding.verdict, Verdict::Valid, "{}", finding.reason);
    assert!(finding.stats.contains_key("G-single"));
}

/// Two transactions see two others in different orders, and the last appends were not read.
const FORK: [(&str, &str); 6] = [
    ("ok", "[[:append :x 1]]"),
    ("ok", "[[:append :y 1]]"),
    ("ok", "[[:r :x [1]] [:r :y nil]]"),
    ("ok", "[[:r :x nil] [:r :y [1]]]"),
    ("ok", "[[:append :x 2]]"),
    ("ok", "[[:append :x 3]]"),
];

#[test]
fn levels_without_a_search_say_so() {
    for level in ["prefix", "monotonic-snapshot-read", "forward-consistent-view"] {
        let checker = ListAppend::requiring(&[level.to_owned()], &[]).unwrap();
        let finding = checker.check(&script(&FORK), &Limits::default());
        assert_eq!(finding.verdict, Verdict::Unknown);
        let why = "only proved by snapshot-isolation, which G-nonadjacent rules out";
        assert!(finding.reason.contains(why), "{}", finding.reason);
    }
}

#[test]
fn what_is_proved_remains_when_the_time_is_up() {
    let history = script(&FORK);
    let (txns, limits) = (Txns::new(&history, ObjectType::Lists).unwrap(), Limits::default());
    let lists = AppendOrder::new(&txns);
    limits.stop.trip();
    for (required, verdict) in
        [("read-committed", Verdict::Valid), ("parallel-snapshot-isolation", Verdict::Unknown)]
    {
        let requirement = Requirement::new(&[required.to_owned()], &[]).unwrap();
        let mut report = AnomalyCollector::new(&requirement);
        let mut edges = lists.dependencies().certain_edges();
        edges.add_processes(txns.processes(lists.all_committed()));
        let graph = edges.finish();
        let cycles = classify(&graph, &Stop::default()).unwrap();
        assert!(cycles.iter().any(|cycle| cycle.bound.name() == "G-nonadjacent"));
        let mut classification =
            Classification { cycles, evidence: vec![], undecided: vec![], graph };
        check_snapshots(&lists, &mut classification, &limits);
        let case = LevelDecider {
            classification,
            is_tested: true,
            evidence: &lists,
            lost_update: &|order| Ok(lists.lost_update(order)),
            views: Vec::new(),
            reads_from: &|| lists.reads_from(),
        };
        let statuses = case.decide(&mut report, &limits).unwrap();
        let (finding, levels) = report.finish("list-append", Ok(statuses));
        assert_eq!(finding.verdict, verdict, "{}", finding.reason);
        assert_eq!(
            finding.reason.contains(&LimitExceeded::Time.to_string()),
            verdict == Verdict::Unknown
        );
        assert_eq!(level(&levels.unwrap(), "read-committed").status, LevelStatus::Allowed);
    }
}

#[test]
fn an_anomaly_that_may_exist_is_not_excluded() {
    let requirement = Requirement::new(&[], &["G-single".to_owned()]).unwrap();
    let mut report = AnomalyCollector::new(&requirement);
    report.undecided("G-single", LimitExceeded::Time);
    let (finding, _) = report.finish("list-append", Ok(LevelStatuses::new([])));
    assert_eq!(finding.verdict, Verdict::Unknown);
    assert!(finding.reason.contains("whether there is a G-single"), "{}", finding.reason);
}

#[test]
fn all_lists_the_levels_and_requires_only_that_one_holds() {
    let all = checker(Some(true), &[("consistency", "all".into())]);
    let (finding, levels) = all.check_levels(&script(&FORK), &Limits::default());
    let levels = levels.unwrap();
    assert_eq!((finding.verdict, levels.required.len()), (Verdict::Valid, 0));
    assert_eq!(finding.anomalies[0].name, "G-nonadjacent");
    assert_eq!(status(&levels, "strong-session-consistent-view"), LevelStatus::Allowed);
    let invented = script(&[("ok", "[[:r :x [1]]]")]);
    assert_eq!(all.check(&invented, &Limits::default()).verdict, Verdict::Invalid);
}

#[test]
fn a_required_weak_level_is_decided_although_the_search_for_others_gives_up() {
    let history = script(&[
        ("ok", "[[:w :x 1] [:w :y 1]]"),
        ("ok", "[[:w :x 2] [:w :z 1]]"),
        ("ok", "[[:r :x 1] [:w :x 3] [:r :z nil]]"),
        ("ok", "[[:r :x 2] [:w :x 4] [:r :y nil]]"),
    ]);
    let causal = checker(Some(false), &[("consistency", "causal".into())]);
    let (finding, levels) =
        causal.check_levels(&history, &Limits { states: 0, ..Limits::default() });
    assert_eq!(finding.verdict, Verdict::Valid, "{}", finding.reason);
    assert_eq!(status(&levels.unwrap(), "parallel-snapshot-isolation"), LevelStatus::Undecided);
}
