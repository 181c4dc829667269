//! The symbolic solver and the manual's models on the oldest supported Python and on the newest.

use danso_testing::require;

use super::python::agrees_with_oracle;
use super::{check_with, write_history};
use crate::docs::{commands, expected, run};
use crate::harness::{project, shell};

/// The models that `models.md` does not run, each with a valid step.
const OTHER_MODELS: [(&str, &str); 3] = [
    ("docs/examples/seats/seat.py", "look -> null"),
    ("docs/examples/django/project.py", "list -> []"),
    ("harness/cli/src/commands/new/app/booking_model.py", "look -> null"),
];

/// The interpreter in this folder of `ci/external/install`.
fn installed(name: &str) -> Option<String> {
    crate::harness::installed(name, "bin/python3")
}

fn examples_work(python: &str) {
    let dir = tempfile::tempdir().unwrap();
    run(dir.path(), "danso new example models").exits(0);
    let with_python =
        |command: &str| run(dir.path(), &format!("DANSO_PYTHON='{python}' {command}"));
    let pages = ["docs/guides/models.md", "docs/reference/python-classes.md"];
    let mut shown =
        commands(&pages.map(|it| std::fs::read_to_string(project().join(it)).unwrap()).concat());
    shown.retain(|command| command.contains(".py"));
    assert!(!shown.is_empty());
    for command in &shown {
        with_python(command).exits(expected(command));
    }
    for (file, step) in OTHER_MODELS {
        write_history(dir.path(), &[step]);
        let model = project().join(file);
        with_python(&format!("danso check history.jsonl --model '{}'", model.display())).exits(0);
    }
}

fn models_work(name: &str) {
    let python = require!(installed(name), "{name}: ci/external/install python");
    examples_work(&python);
    for (kind, count) in [("unusual", 50), ("rest", 50), ("outage", 2)] {
        agrees_with_oracle(&python, kind, count);
    }
}

#[test]
fn models_may_use_the_features_of_python_3_15() {
    let has_features = shell(&project(), "cd / && python3 -c frozendict").code == Some(0);
    require!(has_features, "Python 3.15");
    let check = |class: &str, steps: &[&str]| {
        let file = project().join("harness/cli/tests/it/models/python315.py");
        check_with(&format!("{}:{class}", file.display()), steps, &["--timeout", "10m"])
    };
    let tags =
        |last| check("Tags", &[r#"create ["a", "b"] -> 1"#, r#"create ["b", "c"] -> ?"#, last]);
    tags(r#"all -> ["a", "b", "b", "c"]"#).exits(0);
    tags(r#"all -> ["a", "b", "c"]"#).exits(1);
    tags("distinct -> 3").exits(0);
    tags("distinct -> 4").exits(1);
    tags(r#"marked -> {"a": true, "b": true, "c": true}"#).exits(0);
    tags(r#"marked -> {"b": true, "c": true}"#).exits(1);
    check("Door", &["look -> [true, false]", "open", "look -> [false, true]"]).exits(0);
    check("Door", &["open", "look -> [false, false]"]).exits(1);
}

#[test]
#[ignore = "nightly"]
fn models_work_on_the_oldest_python() {
    models_work("python-oldest");
}

#[test]
#[ignore = "nightly"]
fn models_work_on_the_newest_python() {
    models_work("python-newest");
}
