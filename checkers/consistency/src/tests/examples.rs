//! The whole checker: its counterexamples, and the histories in `docs/guarantees/consistency.md`.

use std::borrow::Cow;

use danso_checkers::registry::{AnyChecker, find};
use danso_checkers_common::index::Row;
use danso_checkers_common::testing::{events_of, show};
use danso_linearizable::models::CasRegister;
use danso_linearizable::shrink::restrict;
use danso_testing::assert_coverage;
use danso_testing::random::{cases, seed};
use danso_vocab::{Call, Event, NodeId, Op, Outcome, Process, Time};
use danso_vocab::{
    Finding, History, HistoryBuilder, IsolationLevels, LevelStatus, Limits, Rng, Value, Verdict,
};

use super::oracle::Small;
use super::random::{small, timed};
use super::replayed::is_sequential;
use super::{IMPLICIT, RULES};
use crate::counterexample::minimal_counterexample;
use crate::levels::{LEVELS, implies, number};
use crate::reads_from::ReadsFrom;
use crate::replay::{self, replay};

fn checker(levels: &str) -> AnyChecker {
    let given = [("consistency".to_owned(), Value::from(levels))].into();
    find("cas-register").unwrap().checker(&given).unwrap()
}

fn check(history: &History, levels: &str) -> (Finding, Option<IsolationLevels>) {
    checker(levels).check_levels(history, &Limits::default())
}

fn raw(rows: &[Row]) -> Vec<u32> {
    rows.iter().map(|row| row.raw()).collect()
}

/// Whether a level allows a history.
type Definition<'a> = &'a dyn Fn(&History) -> bool;

/// Whether a level allows some operations, or `None` if these prove nothing about the others.
fn allows(history: &History, rows: &[u32], level: Definition<'_>) -> Option<bool> {
    let part = restrict(history, rows, History::NEVER)?.history;
    let reads_from = crate::reads_from::ReadsFrom::new(&part, super::IMPLICIT);
    if reads_from.is_ok_and(|reads_from| reads_from.unwritten_read().unwrap().is_some()) {
        return None;
    }
    Some(level(&part))
}

/// The values that an operation read and wrote.
fn values(op: Op<'_>) -> (Option<Value>, Option<Value>) {
    let arg = op.arg().into_owned();
    match (op.f(), arg.pair()) {
        ("read", _) => (op.ret().map(Cow::into_owned), None),
        ("cas", Some((old, new))) => (Some(old.clone()), Some(new.clone())),
        _ => (None, Some(arg)),
    }
}

/// These operations without one of them, and without those that may have read what it wrote.
fn without(history: &History, rows: &[u32], out: u32) -> Vec<u32> {
    let op = |row: u32| history.row(row as usize);
    let (mut rest, mut gone) = (rows.to_vec(), vec![out]);
    while let Some(out) = gone.pop() {
        rest.retain(|row| *row != out);
        let Some(written) = values(op(out)).1 else { continue };
        let needs = |row: &&u32| {
            op(**row).key() == op(out).key() && values(op(**row)).0.as_ref() == Some(&written)
        };
        gone.extend(rest.iter().filter(needs));
    }
    rest
}

/// A copy of a history with few distinct values.
fn repeated(history: &History) -> History {
    let few = |value: &mut Value| {
        if let Value::Int(number) = value {
            *number = *number % 4 + 1;
        }
    };
    let mut events = events_of(history);
    for (_, event) in &mut events {
        match event {
            Event::Invoke { call, .. } => few(&mut call.arg),
            Event::Complete { outcome: Outcome::Ok(ret), .. } => few(ret),
            _ => {}
        }
    }
    History::from_events(events).unwrap()
}

/// Fails if a level allows these operations, or if one of them can be left out.
fn assert_fewest(history: &History, rows: &[u32], name: &str, level: Definition<'_>) {
    if restrict(history, rows, History::NEVER).is_none() {
        // They have a single timestamp.
        return;
    }
    let say = || format!("{name}: {rows:?}\n{}", show(history));
    assert_eq!(allows(history, rows, level), Some(false), "{}", say());
    for out in rows {
        let rest = without(history, rows, *out);
        assert_ne!(allows(history, &rest, level), Some(false), "without {out}, {}", say());
    }
}

#[test]
fn no_operation_can_be_left_out_of_a_counterexample() {
    let mut rng = Rng::new(seed(5));
    let mut seen = [0; RULES.len()];
    for _ in 0..cases(4_000) / 4 {
        let history = small(&mut rng);
        for (nth, (level, _)) in RULES.iter().enumerate() {
            let (finding, _) = check(&history, level);
            let Some(anomaly) = finding.anomalies.first() else { continue };
            assert_eq!(finding.verdict, Verdict::Invalid);
            if !["thin-air", "future-read"].contains(&&*anomaly.name) {
                seen[nth] += 1;
                let rows = anomaly.ops.iter().map(|id| history.op(*id).unwrap().row() as u32);
                assert_fewest(&history, &rows.collect::<Vec<_>>(), level, &|part| {
                    Small::new(part).is_allowed(level)
                });
            }
        }
    }
    println!("{seen:?}");
    assert_coverage!(seen.iter().all(|count| *count > 2), "{seen:?}");
}

#[test]
fn none_can_be_left_out_if_values_are_written_often() {
    let (mut rng, mut seen) = (Rng::new(seed(7)), [0; 2]);
    let limits = Limits::default();
    let replay = replay("cas-register", &Value::Nil).unwrap();
    for _ in 0..cases(8_000) / 4 {
        let history = repeated(&timed(&mut rng));
        // As if there were too many choices.
        let reads_from = ReadsFrom::with_max_work(&history, IMPLICIT, 0).unwrap();
        let swaps = history.ops().any(|op| op.f() == "cas");
        if reads_from.ambiguity().is_none()
            || reads_from.unwritten_read().unwrap().is_some()
            || swaps
        {
            continue;
        }
        for (level, rule) in RULES {
            let Ok(Some(found)) = reads_from.find_violation(rule, &limits) else { continue };
            let is_violated =
                |part: &ReadsFrom<'_>| part.find_violation(rule, &limits).unwrap().is_some();
            let part = minimal_counterexample(&reads_from, &found, &limits, &is_violated);
            assert_fewest(&history, &raw(&part.rows()), level, &|part| {
                Small::new(part).is_allowed(level)
            });
            seen[0] += 1;
        }
        if let Some(rows) = replay::find_violation(&*replay, &history, &limits).unwrap() {
            let model = CasRegister::new(Value::Nil);
            assert_fewest(&history, &raw(&rows), "replay", &|part| is_sequential(&model, part));
            seen[1] += 1;
        }
    }
    println!("{seen:?}");
    assert_coverage!(seen.iter().all(|count| *count > 5), "{seen:?}");
}

#[test]
fn all_levels_are_decided_together_as_one_by_one() {
    let mut rng = Rng::new(seed(6));
    for _ in 0..cases(4_000) / 4 {
        let history = timed(&mut rng);
        let (finding, levels) = check(&history, "all");
        let Some(levels) = levels else {
            assert!(history.ops().all(|op| op.f() == "write" || !op.is_ok()), "{finding:?}");
            continue;
        };
        for level in &levels.levels {
            let (alone, _) = check(&history, &level.name);
            let want = match (&level.status, alone.verdict) {
                (LevelStatus::Allowed, verdict) => verdict == Verdict::Valid,
                (LevelStatus::RuledOut { .. }, verdict) => verdict == Verdict::Invalid,
                (LevelStatus::Undecided, verdict) => verdict == Verdict::Unknown,
            };
            let name = &level.name;
            assert!(want, "{name}: {:?}, {alone:?}\n{}", level.status, show(&history));
        }
        let holds = levels.levels.iter().any(|level| level.status == LevelStatus::Allowed);
        assert_eq!(finding.verdict == Verdict::Valid, holds);
        assert_eq!(finding.anomalies.is_empty(), levels.weakest_ruled_out().next().is_none());
    }
}

/// The operations of a line in the documentation, one after the other: `p1 write x 1, p2@n2 read x
/// nil`.
fn history(line: &str) -> History {
    let mut builder = HistoryBuilder::new();
    let mut time = 0;
    for op in line.split(", ") {
        let [who, f, key, value] = op.splitn(4, ' ').collect::<Vec<_>>()[..] else {
            panic!("{op}")
        };
        let (who, node) = who.split_once("@n").map_or((who, None), |(who, n)| (who, Some(n)));
        let process = Process(who.strip_prefix('p').unwrap().parse().unwrap());
        let node = node.map(|n| NodeId(n.parse().unwrap()));
        let number = |text: &str| Value::Int(text.parse().unwrap());
        let value = match value.strip_prefix('[').and_then(|list| list.strip_suffix(']')) {
            Some(list) => Value::List(list.split_whitespace().map(number).collect()),
            None if value == "nil" => Value::Nil,
            None => number(value),
        };
        let reads = matches!(f, "read" | "dequeue");
        let (arg, ret) = if reads { (Value::Nil, value) } else { (value, Value::Nil) };
        let call = Call::new(f.to_owned(), arg).on(key);
        time += 10;
        builder.push(Time(time), Event::Invoke { process, node, call }).unwrap();
        let complete = Event::Complete { process, outcome: Outcome::Ok(ret) };
        builder.push(Time(time + 1), complete).unwrap();
    }
    builder.finish()
}

/// The model of a line in the documentation.
fn model(line: &str) -> &'static str {
    match line {
        _ if line.contains("append") => "append-log",
        _ if line.contains("enqueue") => "fifo-queue",
        _ if line.contains("add") && line.contains('[') => "g-set",
        _ if line.contains("add") => "g-counter",
        _ => "cas-register",
    }
}

#[test]
fn the_documented_histories_separate_the_levels() {
    let page =
        std::fs::read_to_string(danso_testing::root().join("docs/guarantees/consistency.md"))
            .unwrap();
    let mut separated = Vec::new();
    for line in page.lines().filter(|line| line.starts_with("| `") && line.contains("`p1")) {
        let cells: Vec<&str> = line.trim_matches('|').split('|').map(str::trim).collect();
        let [violated, holds, ops] = cells[..] else { panic!("{line}") };
        let names = |cell: &str| -> Vec<String> {
            cell.split(", ").map(|name| name.trim_matches('`').to_owned()).collect()
        };
        let given = [("consistency".to_owned(), Value::from("all"))].into();
        let checker = find(model(ops)).unwrap().checker(&given).unwrap();
        let history = history(ops.trim_matches('`'));
        let levels = checker.check_levels(&history, &Limits::default()).1.unwrap();
        let status = |name: &str| {
            let level = levels.levels.iter().find(|level| level.name == name);
            level.unwrap_or_else(|| panic!("no level {name}: {line}")).status.clone()
        };
        let [violated] = &names(violated)[..] else { panic!("{line}") };
        assert!(matches!(status(violated), LevelStatus::RuledOut { .. }), "{line}");
        for name in names(holds) {
            assert_eq!(status(&name), LevelStatus::Allowed, "{name}: {line}");
            if model(ops) == "cas-register" {
                separated.push((violated.clone(), name));
            }
        }
    }
    for level in LEVELS {
        for weaker in level.implies {
            let is_separated = separated.iter().any(|(violated, holds)| {
                violated == level.name && implies(number(holds).unwrap(), number(weaker).unwrap())
            });
            assert!(is_separated, "no history separates {} from {weaker}", level.name);
        }
        assert!(page.contains(&format!("| `{}` |", level.name)), "{} is not described", level.name);
    }
}

#[test]
fn the_documented_objects_have_these_levels() {
    let page =
        std::fs::read_to_string(danso_testing::root().join("docs/guarantees/consistency.md"))
            .unwrap();
    let (_, objects) = page.split_once("| object | models | levels |").unwrap();
    let mut seen = 0;
    for line in objects.lines().skip(2).take_while(|line| line.starts_with('|')) {
        let cells: Vec<&str> = line.trim_matches('|').split('|').map(str::trim).collect();
        let [_, models, levels] = cells[..] else { panic!("{line}") };
        for model in models.trim_start_matches("such as ").split(", ") {
            let spec = find(model.trim_matches('`')).unwrap();
            for level in LEVELS {
                let given = [("consistency".to_owned(), Value::from(level.name))].into();
                let documented = levels == "all" || levels.contains(&format!("`{}`", level.name));
                let made = spec.checker(&given);
                assert_eq!(made.is_ok(), documented, "{model} {}", level.name);
                let error = made.err().map(|error| error.to_string()).unwrap_or_default();
                assert!(documented || error.contains("linearizable"), "{error}");
            }
            seen += 1;
        }
    }
    assert!(seen > 20, "{seen}");
}
