//! The former judge of journals and the present one on random histories.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use danso_checkers_common::testing::{cases, seed};
use danso_vocab::{Finding, Limits, Rng, Value, Verdict};

use super::story::{Story, names};
use super::{missing, random, simulate};
use crate::saga::evidence::Evidence;
use crate::saga::{Definition, Sagas, StepKind};

/// Removes some fields, and changes some amounts.
fn change(rng: &mut Rng, fields: &mut BTreeMap<String, Value>, drops: bool) {
    fields.retain(|name, _| {
        ["saga", "step", "kind"].contains(&&**name) || !drops || !rng.chance(1, 10)
    });
    for (_, value) in fields.iter_mut().filter(|(name, _)| *name != "after") {
        match value {
            Value::Int(amount) if rng.chance(1, 25) => *amount += rng.below(15) as i64 - 7,
            Value::Map(amounts) => change(rng, amounts, false),
            _ => {}
        }
    }
}

/// A story and its definition, and what is special about them.
fn draw(rng: &mut Rng) -> (Story, Definition, &'static str) {
    let mut story = match rng.below(4) {
        0 => simulate::any(rng),
        1 => missing::accounted(),
        _ => random::sound(rng),
    };
    (0..rng.below(4)).for_each(|_| random::mutilate(rng, &mut story));
    if rng.chance(1, 5) {
        story = missing::timed(story, |_, n| n.into());
    }
    story.mute = rng.chance(1, 5);
    let mut definition =
        Definition::orders(Duration::from_secs(*rng.pick(&[1, 1, 400, 3_600]).unwrap()));
    definition.isolated = rng.chance(1, 10);
    if rng.chance(1, 5) {
        (definition.steps[1].after, definition.steps[2].after) = (vec![], vec![0, 1]);
    }
    let mut kind = "plain";
    if !story.states.is_empty() {
        let drops = rng.chance(1, 2);
        kind = if drops { "missing fields" } else { kind };
        missing::edit(&mut story, |_, fields| change(rng, fields, drops));
        for (_, state) in &mut story.states {
            let Value::Map(fields) = state else { panic!("a state is a map") };
            change(rng, fields, drops);
        }
    } else if rng.chance(1, 5) {
        (definition.steps[1].kind, definition.steps[2].kind) =
            (StepKind::Pivot, StepKind::Retriable);
        kind = "pivot";
    }
    (story, definition, kind)
}

/// Whether one judge may find this anomaly where the other does not.
fn is_intended(kind: &str, name: &str, is_new: bool) -> bool {
    match (kind, is_new) {
        // An abort after the pivot contradicts it, even if only a client reports it.
        ("pivot", true) => name == "split-decision",
        ("pivot", false) => name == "missing-compensation",
        // The free amount is also compared with the journal.
        ("missing fields", true) => name == "conservation-violated",
        _ => false,
    }
}

/// The differences, and whether each is intended.
fn differences(kind: &str, old: &Finding, new: &Finding) -> Vec<(String, bool)> {
    let [before, after] = [old, new].map(|it| BTreeSet::from_iter(names(it)));
    let mut found = Vec::new();
    for name in before.symmetric_difference(&after) {
        let is_new = after.contains(name);
        found.push((format!("{kind}: {name} is new: {is_new}"), is_intended(kind, name, is_new)));
    }
    if old.verdict != new.verdict {
        // The former judge also subtracted open sagas from those that had ended, and some twice.
        let has_unsettled = old.stats["unsettled"] + new.stats["unsettled"] > 0;
        let is_intended = old.verdict != Verdict::Invalid && (has_unsettled || !found.is_empty());
        found.push((format!("{kind}: {} became {}", old.verdict, new.verdict), is_intended));
    } else if old.verdict != Verdict::Invalid && old.reason != new.reason {
        // A state without any of its fields is always named.
        let names_more = kind == "missing fields" && new.reason.len() > old.reason.len();
        found.push((format!("{kind}: reason"), names_more));
    }
    for (stat, _) in
        old.stats.iter().filter(|(stat, n)| new.stats.get(*stat).is_some_and(|it| it != *n))
    {
        // One pair is reported for each rule, and a reversed pair is no longer counted as unordered.
        let is_order = stat.starts_with("unordered-") && old.verdict == Verdict::Invalid;
        found.push((
            format!("stat {stat}"),
            is_order || stat.starts_with("anomalies-") || stat == "unsettled",
        ));
    }
    found
}

#[test]
fn both_judges_agree_except_where_the_former_was_corrected() {
    let (mut counts, mut unintended) = (BTreeMap::new(), BTreeMap::new());
    for case in 0..cases(2_000) {
        let (story, definition, kind) = draw(&mut Rng::new(seed(19)).split(&case.to_string()));
        let (history, checker) = (story.history(), Sagas { definition });
        let evidence = Evidence::read(&history, &checker.definition).unwrap();
        let old = checker.decide_as_before(&history, &evidence, &Limits::default());
        let new = checker.decide(&history, &evidence, &Limits::default());
        *counts.entry(format!("all {}", old.verdict)).or_insert(0) += 1;
        for (what, is_intended) in differences(kind, &old, &new) {
            if !is_intended {
                unintended.insert(what.clone(), (case, old.reason.clone(), new.reason.clone()));
            }
            *counts.entry(what).or_insert(0) += 1;
        }
    }
    println!("{counts:#?}");
    assert!(unintended.is_empty(), "{unintended:#?}");
}
