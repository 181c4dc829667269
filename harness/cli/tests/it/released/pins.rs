//! A regression test or a canary that draws other faults than it used to may pass although its bug
//! is back. `pins.json` has the plan of each, as the script `pin` recorded it.

use std::path::Path;

use serde_json::{Map, Value, json};

use super::{RECORDED_IN, RELEASES, copy, folder, former_names, items, planned, read_json};
use crate::harness::{danso, project};

/// The arguments that plans of format 1 have in place of a `trigger`.
const TRIGGER_ARGS: &str = "point nth hold preceded-by reached-by armed-for message once-per-op \
                            label follows when delay until until-when ends-load relative";

/// Today's name for an argument of a fault, or for a selector, in a plan of format 1.
fn todays_name(stored: &str) -> &str {
    match stored {
        "act" | "change" | "how" | "mishap" => "mode",
        "believably" => "fix-checksum",
        "longest" => "mtu",
        "most" => "max",
        "patience" => "timeout",
        "rest" => "interval",
        "speaker" => "log-source",
        "takes" => "restart-delay",
        "winner" => "last-leader",
        other => other,
    }
}

/// Compares a schedule with that of a stored plan, without the help of danso's migration.
#[track_caller]
pub(super) fn assert_has_injections(plan: &Value, stored: &Value) {
    assert_eq!(items(&plan["schedule"]).count(), items(&stored["schedule"]).count());
    let has_first_rules = stored["target"]["params"].get("run rules").is_none();
    for (injection, stored) in items(&plan["schedule"]).zip(items(&stored["schedule"])) {
        for field in ["id", "kind", "start_ns", "on_log", "lasts_ns"] {
            assert_eq!(injection[field], stored[field], "{field} of {stored}");
        }
        let selector = stored["nodes"].as_str().map(|name| json!(todays_name(name)));
        assert_eq!(&injection["nodes"], selector.as_ref().unwrap_or(&stored["nodes"]));

        let args = stored["args"].as_object().into_iter().flatten();
        let renamed = args.map(|(name, value)| (todays_name(name).to_owned(), value.clone()));
        let (trigger, mut args): (Map<_, _>, Map<_, _>) =
            renamed.partition(|(name, _)| TRIGGER_ARGS.split(' ').any(|it| it == name));
        // The first releases stored this default, which would now override that of the target.
        if has_first_rules && stored["kind"] == "stop" && args["grace"] == "5s" {
            args.remove("grace");
        }
        assert_eq!(injection["args"].as_object().cloned().unwrap_or_default(), args);
        let trigger = trigger.into_iter().map(|(name, value)| match value.as_str() {
            Some(word) if name == "reached-by" => (name, todays_name(word).into()),
            _ => (name, value),
        });
        assert_eq!(
            injection["trigger"].as_object().cloned().unwrap_or_default(),
            Map::from_iter(trigger)
        );
    }
}

/// The pinned plans of the tests in a folder of the repository, by their paths in that folder.
pub(super) fn pins_in(tests: &Path) -> Vec<(String, Value)> {
    let (pins, root) = (read_json(&folder().join("pins.json")), project());
    let in_folder = |(test, plan): (&String, &Value)| {
        let test = root.join(test).strip_prefix(tests).ok()?.to_str()?.to_owned();
        Some((test, plan.clone()))
    };
    pins.as_object().unwrap().iter().filter_map(in_folder).collect()
}

/// Compares the schedule of a test with the pinned one. Returns today's plan of the test and the
/// migrated pin, unless this machine lacks one of the faults.
pub(super) fn assert_draws_pin(dir: &Path, test: &str, pin: &Value) -> Option<[Value; 2]> {
    println!("{test}");
    // Any other seed is that of the test file.
    let seed: &[&str] = if pin["seed"] == 1 { &["--seed", "1"] } else { &[] };
    let plan = planned(dir, &[&[test], seed].concat())?;
    assert_eq!(plan["seed"], pin["seed"]);
    assert_has_injections(&plan, pin);

    let file = tempfile::Builder::new().suffix(".json").tempfile().unwrap();
    let text = pin.to_string().replace(RECORDED_IN, dir.to_str().unwrap());
    std::fs::write(file.path(), text).unwrap();
    let migrated = planned(dir, &[file.path().to_str().unwrap()]).unwrap();
    assert_eq!(plan["schedule"], migrated["schedule"]);
    Some([plan, migrated])
}

#[test]
fn stored_regression_tests_draw_their_pinned_schedules() {
    let mut count = 0;
    for release in RELEASES {
        let dir = copy(release);
        let mut pins = pins_in(&folder().join(release));
        pins.retain(|(test, _)| !test.starts_with(former_names::FOLDER));
        for (test, pin) in &pins {
            danso(dir.path(), &["migrate", test]).exits(0);
            assert_draws_pin(dir.path(), test, pin);
        }
        count += pins.len();
    }
    assert_eq!(count, 13);
}

#[test]
fn canaries_and_our_regression_tests_draw_their_pinned_schedules() {
    for tests in ["targets/bundled", "ci/suites/regressions"] {
        let tests = project().join(tests);
        let pins = pins_in(&tests);
        assert!(!pins.is_empty());
        for (test, pin) in &pins {
            assert_draws_pin(&tests, test, pin);
        }
    }
}
