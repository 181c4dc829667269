//! Journals and states as applications have them: with timestamps instead of `after` and `done`,
//! and without some fields.

use danso_checkers_common::testing::events_of;
use danso_testing::random::{cases, seed};
use danso_vocab::Property;
use danso_vocab::{Event, Finding, History, Limits, Note, Rng, Time, Value, Verdict};

use super::story::{Story, names};
use crate::{Definition, sagas};

fn edit(
    story: &mut Story,
    mut change: impl FnMut(usize, &mut std::collections::BTreeMap<String, Value>),
) {
    for (service, journal) in story.journals.iter_mut().enumerate() {
        for entry in journal {
            let Value::Map(fields) = entry else { panic!("{entry}") };
            change(service, fields);
        }
    }
}

/// A story in which `at` replaces `after` and `done`. It gets the service and the order.
fn timed(mut story: Story, at: impl Fn(usize, i64) -> Value) -> Story {
    story.decider.retain(|record| record.get("kind") != Some(&"done".into()));
    edit(&mut story, |service, fields| {
        let after = fields.remove("after").and_then(|after| after.int()).unwrap();
        fields.insert("at".into(), at(service, after));
    });
    story
}

/// A saga that commits, and one that is compensated in this order.
fn compensated(order: [usize; 2]) -> Story {
    Story::default().committed("s1").undone("s2", 2, order.into_iter())
}

#[track_caller]
fn leaves_unchecked(finding: &Finding, words: &str) {
    assert_eq!(finding.verdict, Verdict::Valid, "{}", finding.reason);
    assert!(finding.unchecked.iter().any(|it| it.reason.contains(words)), "{finding:?}");
}

fn has_checked(finding: &Finding, property: Property) -> bool {
    finding.verdict == Verdict::Valid && finding.unchecked.iter().all(|it| it.property != property)
}

#[test]
fn the_verdict_says_if_the_order_is_unknown() {
    let words = "the order of compensations in 1 saga and of steps in 2 sagas was not checked";
    for order in [[0, 1], [1, 0]] {
        leaves_unchecked(&timed(compensated(order), |_, _| Value::Nil).finding(), words);
        leaves_unchecked(&timed(compensated(order), |_, _| 7.into()).finding(), words);
    }
    assert!(has_checked(&compensated([1, 0]).finding(), Property::SagaOrder));
}

#[test]
fn timestamps_prove_the_order() {
    let forms: [fn(usize, i64) -> Value; 4] = [
        |_, n| n.into(),
        |_, n| format!("1700000000.{n:03}").into(),
        |_, n| format!("2026-01-01T00:00:{n:02}Z").into(),
        |service, n| ((1_700_000_000 + n) * [1, 1_000, 1_000_000_000][service]).into(),
    ];
    for at in forms {
        let right = timed(compensated([1, 0]), at).finding();
        assert!(has_checked(&right, Property::SagaOrder), "{right:?}");
        let wrong = timed(compensated([0, 1]), at).finding();
        assert_eq!(names(&wrong), ["wrong-compensation-order"]);
        let want = "saga s2: release came before refund, by their timestamps";
        assert!(wrong.reason.starts_with(want), "{}", wrong.reason);
    }
}

#[test]
fn timestamps_of_clocks_that_may_disagree_prove_nothing() {
    let wrong = || compensated([0, 1]);
    let mut events = events_of(&timed(wrong(), |_, n| n.into()).history());
    events.insert(0, (Time::ZERO, Event::Note(Note::new("clock", ()))));
    let checker = sagas(Definition::orders(std::time::Duration::from_secs(1)));
    let finding = checker.check(&History::from_events(events).unwrap(), &Limits::default());
    leaves_unchecked(&finding, "since the history has clock faults");
    leaves_unchecked(
        &timed(wrong(), |_, n| (100 - n).into()).finding(),
        "they go back in the journal of",
    );
    leaves_unchecked(
        &timed(wrong(), |_, _| "noon".into()).finding(),
        "noon is neither a number nor a date",
    );
    let mixed = |service: usize, n: i64| (n + [1_700_000_000, 0, 0][service]).into();
    leaves_unchecked(&timed(wrong(), mixed).finding(), "only some of them count from 1970");
    // One service has whole seconds.
    let coarse =
        |service: usize, n: i64| [1_700_000_000, 1_700_000_000_000 + n][service % 2].into();
    leaves_unchecked(&timed(compensated([1, 0]), coarse).finding(), "was not checked");
    // The clock of payment is behind, as the decider's records show.
    let mut skewed = compensated([1, 0]);
    edit(&mut skewed, |service, fields| {
        let at = fields["after"].int().unwrap() + [100, 50, 100][service];
        fields.insert("at".into(), at.into());
    });
    assert!(has_checked(&skewed.finding(), Property::SagaOrder));
}

/// Two committed sagas and a compensated one, with correct states.
fn accounted() -> Story {
    let of = |object: &'static str, amount: i64| Value::from_entries([(object, amount.into())]);
    let (item, customer) = (|n| of("widget-1", n), |n| of("c1", n));
    let stock =
        [("initial", item(10)), ("stock", item(6)), ("reserved", item(1)), ("sold", item(3))];
    let money = [("initial", 100), ("accounts", 20), ("charged", 120), ("refunded", 40)];
    let state = |fields: Vec<(&str, Value)>, journal: i64| {
        let fields = fields.into_iter().chain([("journal", journal.into())]);
        Value::Map(fields.map(|(name, value)| (name.to_owned(), value)).collect())
    };
    compensated([1, 0])
        .committed("s3")
        .state("inventory", state(stock.into(), 4))
        .state("payment", state(money.map(|(name, n)| (name, customer(n))).into(), 4))
        .state("shipping", state(vec![("shipments", 2.into())], 2))
}

#[test]
fn a_missing_field_is_named() {
    assert!(has_checked(&accounted().finding(), Property::SagaAmounts));
    let mut story = accounted();
    edit(&mut story, |_, fields| drop(fields.remove("quantity")));
    leaves_unchecked(&story.finding(), "`quantity` in the journal of inventory");
    for empty in [Value::Nil, Value::from_entries([])] {
        let mut story = accounted();
        story.states[0].1 = empty;
        leaves_unchecked(
            &story.finding(),
            "`initial`, `reserved`, `sold` and `stock` in the state of inventory",
        );
    }
}

#[test]
fn a_missing_field_hides_only_what_it_can_explain() {
    let with = |reserved: i64| {
        let mut story = accounted();
        let Value::Map(state) = &mut story.states[0].1 else { panic!("a state is a map") };
        state.remove("sold");
        state.insert("reserved".into(), Value::from_entries([("widget-1", reserved.into())]));
        story.finding()
    };
    leaves_unchecked(&with(1), "`sold` in the state of inventory");
    assert!(has_checked(&with(4), Property::SagaAmounts));
    assert_eq!(names(&with(5)), ["conservation-violated"]);
}

#[test]
fn a_correct_system_is_valid_whichever_fields_are_missing() {
    let mut rng = Rng::new(seed(9));
    let optional = ["item", "quantity", "customer", "amount", "key", "after"];
    for _ in 0..cases(500) {
        let mut story = accounted();
        let share = rng.between(1, 8);
        edit(&mut story, |_, fields| {
            fields.retain(|name, _| !optional.contains(&name.as_str()) || !rng.chance(share, 10));
        });
        for (_, state) in &mut story.states {
            let Value::Map(fields) = state else { panic!("a state is a map") };
            fields.retain(|_, _| !rng.chance(share, 10));
            fields.values_mut().filter(|_| rng.chance(1, 10)).for_each(|it| *it = "9.99".into());
        }
        let finding = story.finding();
        assert_eq!(finding.verdict, Verdict::Valid, "{}\n{story:?}", finding.reason);
    }
}
