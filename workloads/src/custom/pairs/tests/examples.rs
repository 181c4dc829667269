//! One simulated service for each rule of pairs.

use super::*;

#[test]
fn only_an_impossible_state_in_the_first_pass_ends_the_trials_of_a_pair() {
    let trials = |conflict| judged(&with("add", conflict), 1, |_| ()).0.stats["trials"];
    let usual = trials(Conflict::Retry);
    assert!(trials(Conflict::Overwrite) < usual && usual < trials(Conflict::Error(500)));
}

#[test]
fn a_rate_limit_during_the_serial_runs_causes_no_anomaly() {
    for (rate_limit, expected, reason) in [
        ((4..60, 403), Verdict::Valid, "as in some serial order"),
        ((0..60, 429), Verdict::Unknown, "never showed the effect of add"),
        ((0..usize::MAX, 429), Verdict::Unknown, "turn off any rate limit"),
    ] {
        let design = Design { rate_limit, ..Design::default() };
        let (finding, _) = judged(&design, 1, |table| {
            only("add")(table);
            table["ops"]["add"]["value"] = json!(5);
        });
        assert!(finding.verdict == expected && finding.reason.contains(reason), "{finding:?}");
    }
}

#[test]
fn a_lost_update_has_its_field_in_three_columns() {
    let change = |table: &mut serde_json::Value| table["ops"]["add"]["value"] = json!(5);
    let (finding, _) = judged(&with("add", Conflict::Overwrite), 1, change);
    assert_eq!(finding.anomalies[0].name, "impossible-state");
    assert_eq!(
        finding.anomalies[0].lines()[0],
        "field: look.body.total | A then B: 10 | B then A: 10 | observed: 5"
    );
}

#[test]
fn a_mismatch_that_does_not_recur_is_unknown() {
    let (finding, wrong) = judged(&with("add", Conflict::OverwriteOnce), 1, |_| {});
    assert_eq!((finding.verdict, wrong), (Verdict::Unknown, 1));
    assert!(
        finding.reason.contains("look.body.total") && finding.reason.contains("only in 1 of"),
        "{finding:?}"
    );
}

#[test]
fn a_test_can_allow_impossible_replies_but_no_impossible_state() {
    let design = with("claim", Conflict::Overwrite);
    assert_eq!(judged(&design, 1, only("claim")).0.anomalies[0].name, "impossible-reply");
    let allow =
        |table: &mut serde_json::Value| table["ops"]["claim"]["allow"] = json!("impossible-reply");
    let (finding, wrong) = judged(&design, 1, allow);
    assert_eq!(
        Vec::from_iter(finding.anomalies.iter().map(|it| &it.name)),
        vec!["impossible-state"; wrong - 1]
    );
    let (finding, _) = judged(&design, 1, |table| {
        allow(table);
        only("claim")(table)
    });
    assert!(
        finding.verdict == Verdict::Valid && finding.reason.contains("that the test allows"),
        "{finding:?}"
    );
}

#[test]
fn ids_that_differ_in_all_serial_runs_must_differ() {
    let (finding, _) = judged(&with("note", Conflict::SameId), 1, |_| {});
    assert_eq!(finding.anomalies.len(), 1);
    assert!(finding.reason.ends_with("look.body.notes[].id (distinct) is 1, not 2"), "{finding:?}");
}

#[test]
fn a_verdict_names_what_it_ignored_and_never_saw() {
    let design = Design { hides_total: true, noise: 511, ..Design::default() };
    let (finding, _) = judged(&design, 1, |_| {});
    assert_eq!(finding.verdict, Verdict::Valid, "{finding:?}");
    for text in ["of 10 pairs ended as in some serial order", "updated"] {
        assert!(finding.reason.contains(text), "{finding:?}");
    }
    let varying =
        ["notes[].cached", "pages", "variant"].map(|it| format!("varying-fields: look.body.{it}"));
    assert_eq!(waivers(&finding), [&varying[..], &["unseen-effects: add".to_owned()]].concat());
    assert!(finding.stats.contains_key("ignored look.body.notes[].id"));
    assert_eq!(judged(&design, 1, only("add")).0.verdict, Verdict::Unknown);
}

#[test]
fn an_effect_that_shows_only_in_the_order_of_a_list_is_not_tested() {
    let design = Design { hides_total: true, has_ranking: true, ..Design::default() };
    let (finding, _) = judged(&design, 1, |_| {});
    assert_eq!(finding.verdict, Verdict::Unknown);
    assert!(
        finding.reason.contains("add changes only the order of look.body.ranking"),
        "{finding:?}"
    );
    let (finding, _) = judged(&design, 1, |table| table["ignore"] = json!(["look.body.ranking"]));
    assert_eq!(finding.verdict, Verdict::Valid, "{finding:?}");
}

#[test]
fn a_read_that_fails_decides_nothing() {
    let (finding, _) = judged(&Design { fails_to_look: true, ..Design::default() }, 1, |_| {});
    assert_eq!(
        (finding.verdict, &*finding.reason),
        (
            Verdict::Unknown,
            "note twice: look failed after note and note at the same time (status 503)"
        )
    );
}

#[test]
fn an_order_that_always_ends_with_500_is_learnt() {
    for (conflict, status, verdict) in [
        (Conflict::Retry, 500, Verdict::Valid),
        (Conflict::Overwrite, 500, Verdict::Invalid),
        (Conflict::Retry, 504, Verdict::Unknown),
    ] {
        let design = Design { replaced: Some((409, status)), ..with("claim", conflict) };
        assert_eq!(judged(&design, 1, only("claim")).0.verdict, verdict, "{design:?}");
    }
}

#[test]
fn an_operation_that_never_succeeds_is_unknown() {
    for status in [404, 500] {
        let design = Design { replaced: Some((200, status)), ..Design::default() };
        let (finding, _) = judged(&design, 1, only("add"));
        assert_eq!(finding.verdict, Verdict::Unknown);
        assert!(
            finding.reason.contains(&format!("no add ({status}) ever succeeded")),
            "{finding:?}"
        );
    }
}

#[test]
fn slow_work_needs_settle() {
    let design = Design { lag: Duration::from_secs(4), ..with("add", Conflict::Overwrite) };
    assert_eq!(judged(&design, 1, |_| {}).0.verdict, Verdict::Unknown);
    assert_eq!(
        judged(&design, 1, |table| table["settle"] = json!("5s")).0.verdict,
        Verdict::Invalid
    );
}

#[test]
fn an_argument_from_another_operation_gets_that_call_first() {
    let (finding, _) = judged(&with("note", Conflict::Overwrite), 1, |table| {
        table["ops"]["note"]["value"] = json!({ "from": "claim.body.request" });
        only("note")(table);
    });
    assert_eq!(finding.anomalies[0].ops.len(), 4, "{finding:?}");
}

fn waivers(finding: &Finding) -> Vec<String> {
    finding.unchecked.iter().map(|it| it.waiver().to_string()).collect()
}

fn warnings(finding: &Finding) -> String {
    finding.stats.keys().filter_map(|it| it.strip_prefix("warning ")).collect()
}

#[test]
fn a_field_that_only_another_operation_makes_vary_is_compared_and_must_be_ignored_by_name() {
    let design = Design { pays_bonus: true, noise: 0b10_1011, ..with("add", Conflict::Overwrite) };
    let pairs = |table: &mut serde_json::Value| {
        table["pairs"] = json!({ "only": [["add", "add"], ["claim", "note"]] })
    };
    let (finding, _) = judged(&design, 1, pairs);
    assert!(
        finding.verdict == Verdict::Invalid && finding.reason.contains("look.body.total"),
        "{finding:?}"
    );
    assert_eq!(waivers(&finding), ["varying-fields: look.body.total", "unseen-effects: add"]);
    let (finding, _) = judged(&design, 1, |table| {
        pairs(table);
        table["ignore"] = json!(["look.body.total", "look.totl"]);
    });
    assert!(
        finding.verdict == Verdict::Valid && finding.stats.contains_key("ignored look.body.total"),
        "{finding:?}"
    );
    assert_eq!(waivers(&finding), ["unseen-effects: add"]);
    assert_eq!(warnings(&finding), "no result has look.totl, which `ignore` names");
}

#[test]
fn errors_and_refusals_in_the_body_can_be_allowed_but_no_damage() {
    for (conflict, name, verdict) in [
        (Conflict::Error(500), "impossible-reply", Verdict::Valid),
        (Conflict::RefuseInBody, "impossible-reply", Verdict::Valid),
        (Conflict::Overwrite, "impossible-state", Verdict::Invalid),
        (Conflict::Damage, "impossible-state", Verdict::Invalid),
    ] {
        let design = with("add", conflict);
        assert_eq!(judged(&design, 1, only("add")).0.anomalies[0].name, name, "{conflict:?}");
        let allowed = judged(&design, 1, |table| {
            only("add")(table);
            table["ops"]["add"]["allow"] = json!("impossible-reply");
        });
        assert_eq!(allowed.0.verdict, verdict, "{conflict:?}");
    }
}

#[test]
fn the_effect_of_a_refusal_is_compared_with_the_other_operation_alone() {
    let (finding, _) = judged(&with("add", Conflict::RefuseWithNote), 1, only("add"));
    assert!(finding.reason.ends_with("look.body.notes (length) is 1 (B alone: 0)"), "{finding:?}");
}

#[test]
fn every_seed_chooses_the_ends_of_a_range_and_the_members_of_a_short_list() {
    let given =
        json::from_str(r#"{"n": {"int": [1, 100]}, "to": {"one-of": ["a", "b", "c", "d"]}}"#)
            .unwrap();
    let spec = crate::custom::values::ValueSpec::parse(&given, "op").unwrap();
    for mut rng in (0..100).map(Rng::new) {
        let sent: Vec<_> =
            spec.choices(&rng).iter().map(|it| it.sample(&mut rng, None).unwrap()).collect();
        let parts: BTreeSet<_> = sent
            .iter()
            .flat_map(|it| it.map().unwrap().values())
            .map(ToString::to_string)
            .collect();
        assert!(["1", "100", "a", "b", "c", "d"].iter().all(|it| parts.contains(*it)), "{parts:?}");
        assert_eq!(BTreeSet::from_iter(&sent).len(), sent.len());
    }
}
