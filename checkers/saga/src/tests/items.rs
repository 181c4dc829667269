//! Steps that occur once for each item.

use danso_vocab::Rng;

use super::oracle::{self, Event, PlainStep};
use super::*;

const ORDER: &str = r#"
export = "complete"
steps = [
  { do = "reserve", undo = "release", item = "sku" },
  { do = "pack", undo = "unpack", item = "sku" },
  { do = "charge", undo = "refund" },
]
"#;

/// Rows from words such as `reserve:x:5`: a step, its item and its amount.
fn item_rows(words: &str) -> Vec<Value> {
    let row = |(second, word): (i64, &str)| {
        let mut parts = word.split(':');
        let mut fields = row("s", parts.next().unwrap(), second).map().unwrap().clone();
        fields.extend(["sku", "amount"].map(String::from).into_iter().zip(parts.map(Value::from)));
        Value::Map(fields)
    };
    (1..).zip(words.split_whitespace()).map(row).collect()
}

#[test]
fn each_item_occurs_and_is_compensated_once() {
    for (words, result, reason) in [
        ("reserve:x pack:x reserve:y pack:y charge committed", "valid", "1 saga committed"),
        ("reserve:x reserve:y release:x release:y release:z aborted", "valid", "2 compensations"),
        ("reserve:x reserve:y release:y aborted", "missing-compensation", "(item x)"),
        ("reserve:x reserve:y release:y", "missing-compensation", "(item x)"),
        ("reserve:x release:y aborted", "missing-compensation", "(item x)"),
        ("reserve:x reserve:y reserve:y release:x release:y aborted", "double-effect", "(item y)"),
        ("reserve:x reserve:y pack:x charge committed", "lost-step", "(item y)"),
        ("reserve:x reserve:y pack:x charge pack:y committed", "wrong-step-order", "(item y)"),
        ("reserve:x reserve:y pack:x pack:y committed", "lost-step", "(in all 1 lost-step)"),
        ("reserve:x reserve:y pack:box charge committed", "unknown", "no item in common"),
        ("reserve:007 release:7 aborted", "unknown", "may be one item"),
        ("reserve:x release aborted", "unknown", "release (steps.csv:3) has no item in `sku`"),
    ] {
        expect(&check_file(table(ORDER), &item_rows(words), false), result, reason);
    }
}

#[test]
fn an_item_that_an_optional_step_refused_is_skipped() {
    let keys = ORDER.replacen("item =", "optional = true, item =", 1) + "effect.refused.amount = 0";
    for (amount, result) in [(0, "valid"), (2, "lost-step")] {
        let rows = item_rows(&format!("reserve:x:2 reserve:y:{amount} pack:x charge committed"));
        expect(&check_file(table(&keys), &rows, false), result, "");
    }
}

#[test]
fn the_amounts_of_items_add_up() {
    let money = r#"conserved = [{ name = "money", take = ["charge"], give = ["reserve"], amount = "amount" }]"#;
    let packed = "reserve:x:2 reserve:y:3 pack:x pack:y";
    for (words, result) in [
        (format!("{packed} charge::5 committed"), "valid"),
        (format!("{packed} charge::2 committed"), "conservation-violated"),
        ("reserve:x:2 reserve:y:3 release:y:3 release:x:2 aborted".into(), "valid"),
        ("reserve:x:2 reserve:y:3 release:y:2 release:x:3 aborted".into(), "conservation-violated"),
    ] {
        expect(
            &check_file(table(&format!("{ORDER}{money}")), &item_rows(&words), false),
            result,
            "",
        );
    }
}

#[test]
fn a_run_waits_for_the_compensation_of_each_item() {
    let outcomes = [("s".to_owned(), crate::SagaOutcome::Aborted)].into();
    for (last, count) in [("", 1), ("release:x", 0)] {
        let rows = item_rows(&format!("reserve:x reserve:y release:y {last}")).into();
        assert_eq!(table(ORDER).unfinished(&[(None, &rows)], &outcomes).len(), count);
    }
}

/// The oracle gets a table with a step of its own for each item.
#[test]
fn items_are_judged_like_parallel_steps() {
    const NAMES: [[&str; 2]; 3] =
        [["reserve", "release"], ["pack", "unpack"], ["charge", "refund"]];
    let mut verdicts = [0; 2];
    for seed in 0..2_000 {
        let mut rng = Rng::new(seed);
        let mut below = |limit: usize| rng.below(limit as u64) as usize;
        let packed = [["x", "y", "z"], ["a", "b", "c"]][below(2)];
        let all = [["x", "y", "z"].map(|it| (0, it)), packed.map(|it| (1, it))].concat();
        let mut events: Vec<_> = all.into_iter().chain([(2, "")]).map(|it| (it, false)).collect();
        let is_committed = below(2) == 0;
        if !is_committed {
            events.truncate(2 + below(6));
            events.extend(events.clone().into_iter().rev().map(|(it, _)| (it, true)));
        }
        for _ in 0..below(3) {
            let (a, b) = (below(events.len()), below(events.len()));
            match below(4) {
                0 => _ = events.remove(a),
                1 => events.insert(a, events[b]),
                _ => events.swap(a, b),
            }
        }
        let has = |key| events.iter().any(|(it, _)| *it == key);
        let is_shared = packed.iter().any(|item| has((0, item)) && has((1, item)));
        let mut keys: BTreeSet<_> = events.iter().filter(|it| !it.1).map(|it| it.0).collect();
        for (_, item) in keys.clone().into_iter().filter(|it| is_shared && it.0 < 2) {
            keys.extend([(0, item), (1, item)]);
        }
        let lacking: Vec<_> = (0..3).filter(|step| keys.iter().all(|it| it.0 != *step)).collect();
        let keys: Vec<_> = keys.into_iter().chain(lacking.into_iter().map(|it| (it, ""))).collect();
        let step = |&(step, item): &(usize, &str)| PlainStep {
            after: (0..keys.len())
                .filter(|at| {
                    keys[*at].0 + 1 == step && (!is_shared || step == 2 || keys[*at].1 == item)
                })
                .collect(),
            has_undo: true,
            is_pivot: false,
            is_retriable: false,
            idempotent: false,
            optional: false,
            service: None,
            records_effects: false,
        };
        let plain: Vec<Event> = (0..)
            .zip(&events)
            .filter_map(|(time, (key, is_undo))| {
                Some((keys.iter().position(|it| it == key)?, *is_undo, time))
            })
            .collect();
        let is_legal = oracle::is_legal(
            &keys.iter().map(step).collect::<Vec<_>>(),
            &plain,
            Some(is_committed),
            0,
        );
        let words = events.iter().map(|((step, item), is_undo)| {
            format!("{}:{item} ", NAMES[*step][usize::from(*is_undo)])
        });
        let words = words.collect::<String>() + if is_committed { "committed" } else { "aborted" };
        let finding = check_file(table(ORDER), &item_rows(&words), false);
        let is_done = |step| events.iter().any(|((own, _), is_undo)| *own == step && !is_undo);
        let expected = match is_legal {
            false => Verdict::Invalid,
            true if is_done(0) && is_done(1) && !is_shared => Verdict::Unknown,
            true => Verdict::Valid,
        };
        assert_eq!(finding.verdict, expected, "{words}: {}", finding.reason);
        verdicts[usize::from(is_legal)] += 1;
    }
    assert!(verdicts.iter().all(|count| *count > 500), "{verdicts:?}");
}
