use danso_vocab::IsolationLevel;

use super::*;

fn requirement(levels: &[&str], anomalies: &[&str]) -> Result<Requirement, String> {
    let own = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect::<Vec<_>>();
    Requirement::new(&own(levels), &own(anomalies))
}

#[test]
fn levels_follow_those_that_they_imply() {
    for (at, level) in LEVELS.iter().enumerate() {
        assert!(level.implies.iter().all(|name| level_index(name) < at), "{}", level.name);
        let names = [level.name].into_iter().chain(level.aliases.iter().copied());
        for name in names {
            assert_eq!(requirement(&[name], &[]).unwrap().levels, [at], "{name}");
        }
    }
    assert_eq!(IMPLIED[level_index("strict-serializable")].count_ones() as usize, LEVELS.len());
}

#[test]
fn names_of_elle_are_known() {
    for name in [
        ":strong-serializable",
        "PL-2.99",
        "causal-cerone",
        "strong_read_committed",
        "Repeatable Read",
    ] {
        assert!(requirement(&[name], &[]).is_ok(), "{name}");
    }
    assert_eq!(requirement(&["linearizable"], &[]), Err("linearizable".to_owned()));
    assert_eq!(requirement(&[], &["G3"]), Err("G3".to_owned()));
    assert_eq!(requirement(&[], &[]).unwrap(), Requirement::default());
}

#[test]
fn names_can_contain_spaces_or_be_separated_by_them() {
    let with = |name: &str, value: &str| {
        let given = [(name.to_owned(), value.into())].into();
        Requirement::from_params(&Params::complete(PARAMS, &given).unwrap())
    };
    let levels = |value| with("consistency", value).unwrap().levels().collect::<Vec<_>>();
    assert_eq!(levels("repeatable read"), ["repeatable-read"]);
    assert_eq!(levels("Snapshot Isolation, causal"), ["snapshot-isolation", "causal"]);
    assert_eq!(levels("#{:serializable :causal}"), ["serializable", "causal"]);
    assert_eq!(with("anomalies", "write skew, G1a").unwrap().anomalies, ["G2-item", "G1a"]);
    let error = with("consistency", "serialisable").unwrap_err().to_string();
    assert!(error.ends_with("; did you mean `serializable`?"), "{error}");
}

#[test]
fn a_level_prohibits_what_weaker_levels_prohibit() {
    let si = requirement(&["snapshot-isolation"], &[]).unwrap();
    for (anomaly, prohibited) in [
        ("G0", true),
        ("G-nonadjacent", true),
        ("lost-update", true),
        ("internal", true),
        ("G2-item", false),
        ("G0-process", false),
    ] {
        assert_eq!(si.prohibits(anomaly), prohibited, "{anomaly}");
    }
    for (anomaly, ..) in ANOMALIES {
        assert!(Requirement::default().prohibits(anomaly), "{anomaly}");
    }
}

#[test]
fn named_anomalies_include_narrower_ones() {
    let prohibits = |named: &str, found| requirement(&[], &[named]).unwrap().prohibits(found);
    for (named, found) in
        [("G1", "G0"), ("G1", "G1b"), ("G2", "G2-item"), ("G-single", "G-single-predicate")]
    {
        assert!(prohibits(named, found), "{named} {found}");
    }
    for (named, found) in [("G2", "G0"), ("G0", "G1c"), ("G1c", "G1c-process"), ("G2-item", "G2")] {
        assert!(!prohibits(named, found), "{named} {found}");
    }
}

#[test]
fn the_border_of_a_history_with_write_skew() {
    let mut statuses = LevelStatuses::new(["G2-item"]);
    statuses.allow("snapshot-isolation");
    statuses.allow("serializable");
    assert!(
        statuses.is_allowed("causal-cerone")
            && statuses.is_undecided("causal")
            && statuses.is_undecided("strong-snapshot-isolation")
    );
    let levels = statuses.finish(&Requirement::default());
    let names = |levels: Vec<&IsolationLevel>| {
        levels.into_iter().map(|level| level.name.to_string()).collect::<Vec<_>>()
    };
    assert_eq!(names(levels.strongest().collect()), ["strong-snapshot-isolation"]);
    assert_eq!(names(levels.weakest_ruled_out().collect()), ["repeatable-read"]);
    assert!(levels.levels.iter().all(|level| level.name != "prefix"));
    let psi = levels.levels.iter().find(|l| l.name == "parallel-snapshot-isolation").unwrap();
    assert_eq!(psi.implies, ["cursor-stability", "causal-cerone"]);
}

#[test]
fn undecided_levels_have_their_own_reason() {
    let mut statuses = LevelStatuses::new(["G-nonadjacent"]);
    statuses.give_up("parallel-snapshot-isolation", "there are too many orders");
    statuses.give_up("snapshot-isolation", "it is ruled out, so this does not count");
    for (level, why) in [
        ("parallel-snapshot-isolation", "there are too many orders"),
        (
            "causal-cerone",
            "parallel-snapshot-isolation would prove it, but there are too many orders",
        ),
        ("prefix", "it is only proved by snapshot-isolation, which G-nonadjacent rules out"),
        (
            "monotonic-snapshot-read",
            "it is only proved by snapshot-isolation, which G-nonadjacent rules out",
        ),
        (
            "forward-consistent-view",
            "it is only proved by snapshot-isolation, which G-nonadjacent rules out",
        ),
        ("update-serializable", "it is only proved by serializable, which G-nonadjacent rules out"),
    ] {
        assert_eq!(statuses.why_undecided(level), why, "{level}");
    }
}

#[test]
fn parameters_name_levels_in_every_notation() {
    let read = |given: &[(&str, Value)]| {
        let given = given.iter().map(|(name, value)| ((*name).to_owned(), value.clone()));
        Requirement::from_params(&Params::complete(PARAMS, &given.collect()).unwrap())
    };
    let both = requirement(&["snapshot-isolation", "repeatable-read"], &[]).unwrap();
    for value in [
        Value::from("snapshot-isolation, repeatable-read"),
        "[:snapshot-isolation :repeatable-read]".into(),
        ["SI", "PL-2.99"].into(),
    ] {
        assert_eq!(read(&[("consistency", value.clone())]).unwrap(), both);
        assert_eq!(read(&[("consistency-models", value)]).unwrap(), both);
    }
    assert_eq!(read(&[]).unwrap(), Requirement::default());
    let skew = read(&[("consistency", "none".into()), ("anomalies", "G2".into())]).unwrap();
    assert_eq!(skew, requirement(&[], &["g2"]).unwrap());
    let typo = read(&[("consistency", "serialisable".into())]).unwrap_err().to_string();
    assert!(typo.contains("snapshot-isolation, "), "{typo}");
    assert!(read(&[("anomalies", "G9".into())]).is_err());
}

#[test]
fn the_prefixes_work_before_every_name() {
    let find = |name: &str| LEVELS[level(name).unwrap_or_else(|| panic!("{name}"))].name;
    let in_order = level_index("strong-session-read-uncommitted");
    for (at, base) in LEVELS.iter().enumerate() {
        for name in [base.name].iter().chain(base.aliases) {
            let session = level_index(find(&format!("strong-session-{name}")));
            assert!(
                contains(IMPLIED[session], at) && contains(IMPLIED[session], in_order),
                "{name}"
            );
            // It implies the session forms of what the level implies, and no other level.
            for weaker in (0..LEVELS.len()).filter(|weaker| contains(IMPLIED[at], *weaker)) {
                let form = level_index(find(&format!("strong-session-{}", LEVELS[weaker].name)));
                assert!(contains(IMPLIED[session], form), "{name} {}", LEVELS[weaker].name);
            }
        }
    }
    for (name, level) in [
        ("strong-session-PL-1", "strong-session-read-uncommitted"),
        ("strong-session-PL-2", "strong-session-read-committed"),
        (":strong-session-PL-2+", "strong-session-consistent-view"),
        ("strong-session-1SR", "strong-session-serializable"),
        ("strong-session-causal", "causal"),
        ("strong-session-causal-cerone", "causal"),
        ("strong-PL-1", "strong-read-uncommitted"),
        ("strong-PL-2", "strong-read-committed"),
        ("strong-SI", "strong-snapshot-isolation"),
        ("strong-1SR", "strict-serializable"),
        ("strong-PL-3", "strict-serializable"),
    ] {
        assert_eq!(find(name), level);
    }
}

#[test]
fn snapshot_isolation_implies_causal_only_with_sessions() {
    let implies = |strong: &str, weak: &str| requirement(&[strong], &[]).unwrap().implies(weak);
    assert!(implies("snapshot-isolation", "causal-cerone") && !implies("serializable", "causal"));
    assert!(implies("strong-session-snapshot-isolation", "causal"));
}

/// A cycle is not reported if there is a more severe one.
#[test]
fn a_more_severe_cycle_rules_out_at_least_the_same_levels() {
    for (mild, severe) in CycleBound::all().flat_map(|a| CycleBound::all().map(move |b| (a, b))) {
        let (mild_name, severe_name) = (mild.name(), severe.name());
        for (a, b) in [
            (mild_name, severe_name),
            (predicate_variant(mild_name), predicate_variant(severe_name)),
        ] {
            assert!(!mild.covers(severe) || prohibiting(a) & !prohibiting(b) == 0, "{a} {b}");
        }
    }
}
