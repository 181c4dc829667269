//! Every duration accepts a unit. Keys are recognized by their names and descriptions, so that a new
//! one that takes only a number fails here.

use danso_vocab::time::parse_duration;
use danso_vocab::{ParamSpec, Params, Value, WorkerInfo};

use super::options::TestOptions;
use super::spec::Spec;
use super::{planner, schema};

const NAMES: &str = "ms secs seconds time timeout deadline delay interval period ttl wait grace \
                     settle recovery staleness tolerance skew lease backoff";
const WORDS: &str = "ms ns seconds milliseconds microseconds nanoseconds";
const BEGINNINGS: [&str; 4] = ["how long", "time ", "the time ", "the duration"];

fn is_duration(name: &str, about: &str) -> bool {
    let about = about.to_lowercase();
    let is_in = |list: &str, word: &str| list.split(' ').any(|it| it == word);
    name.rsplit('-').next().is_some_and(|last| is_in(NAMES, last))
        || about.split(|c: char| !c.is_alphanumeric()).any(|word| is_in(WORDS, word))
        || BEGINNINGS.iter().any(|start| about.starts_with(start))
}

fn durations(specs: &[ParamSpec]) -> impl Iterator<Item = &ParamSpec> {
    specs.iter().filter(|spec| is_duration(spec.name, spec.about))
}

#[test]
fn no_duration_of_the_schema_is_only_a_number() {
    let schema = schema::test_file();
    let (mut numbers, mut with_units) = (Vec::new(), 0);
    for (table, keys) in schema.as_value()["definitions"].as_object().unwrap() {
        for (name, key) in keys["properties"].as_object().into_iter().flatten() {
            // With a pattern, the only text is the placeholder of a setting.
            let is_number = key["type"] == "integer"
                || key["type"] == "number"
                || key["type"][0] == "integer" && key["pattern"].is_string();
            if is_number && is_duration(name, key["description"].as_str().unwrap_or_default()) {
                numbers.push(format!("{table}.{name}"));
            }
            let example = key["examples"][0].as_str();
            with_units += usize::from(example.is_some_and(|text| parse_duration(text).is_ok()));
        }
    }
    assert_eq!(numbers, [""; 0]);
    assert!(with_units > 100, "{with_units}");
}

#[test]
fn an_option_with_a_unit_gives_the_plan_of_its_number() {
    let mut count = 0;
    for target in danso_targets::TARGETS {
        for option in durations(target.options) {
            let plan = |value: String| {
                let set = vec![format!("options.{}={value}", option.name)];
                let (test, faults) = (target.name.to_owned(), Some("none".to_owned()));
                let options = TestOptions { test, set, faults, ..TestOptions::default() };
                planner::draw(&Spec::from_options(&options)?, 1)
            };
            let ms = (option.default)().int().unwrap() + 1;
            let seconds = format!("{}.{:03}s", ms / 1_000, ms % 1_000);
            assert_eq!(plan(seconds).unwrap(), plan(ms.to_string()).unwrap());
            for wrong in ["soon", "1500us"] {
                let error = plan(wrong.to_owned()).unwrap_err().to_string();
                assert!(error.contains(option.name) && error.contains(wrong), "{error}");
            }
            count += 1;
        }
    }
    assert!(count > 50, "{count}");
}

/// Tries each duration among `specs` in a mode that uses it, and returns their number.
fn try_each(owner: &str, specs: &[ParamSpec], accepts: impl Fn(&Params) -> bool) -> usize {
    let bounded = ("consistency", "bounded-staleness");
    let modes: [&[(&str, &str)]; 4] =
        [&[], &[("consistency", "eventual")], &[bounded], &[bounded, ("object", "g-counter")]];
    for spec in durations(specs) {
        let is_read = modes.iter().any(|mode| {
            let with = |text: &'static str| {
                let given = mode.iter().copied().chain([(spec.name, text)]);
                let given = given.map(|(name, word)| (name.to_owned(), Value::from(word)));
                Params::complete(specs, &given.collect()).is_ok_and(|params| accepts(&params))
            };
            with("1s") && with("1500ms") && !with("soon")
        });
        assert!(is_read, "{owner}: {}", spec.name);
    }
    durations(specs).count()
}

#[test]
fn parameters_of_workloads_and_models_accept_units() {
    let mut count = 0;
    for it in danso_workloads::WORKLOADS {
        let info = WorkerInfo { worker: 0, workers: 10, nodes: 3 };
        count += try_each(it.name, it.params, |params| {
            (it.generator)(params, info).is_ok() && (it.closing)(params, info).is_ok()
        });
    }
    for it in danso_checkers::CHECKERS {
        count += try_each(it.name, it.params, |params| it.checker(params.all()).is_ok());
    }
    assert!(count > 30, "{count}");
}
