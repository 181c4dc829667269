//! Results in which a Python model ignores fields and the order of a list.

use super::{check_with, seed};
use crate::harness::{danso, project, shell};

#[test]
fn an_explanation_names_only_what_the_model_compares() {
    let model = format!("{}/harness/cli/tests/it/models/rest.py:Partial", project().display());
    let row = |id, title| format!(r#"{{"id": {id}, "title": "{title}", "done": false, "at": 7}}"#);
    let create = |id, title| format!(r#"create "{title}" -> {}"#, row(id, title));
    for unknown in [r#"create "c" -> ?"#, "delete 9 -> ?"] {
        let check = |rows: &[String]| {
            let list = format!(r#"list -> {{"next": null, "results": [{}]}}"#, rows.join(", "));
            check_with(&model, &[&create(1, "a"), &create(2, "b"), unknown, &list], &[])
        };
        check(&[row(2, "b"), row(1, "a")]).exits(0);
        check(&[row(2, "b"), row(1, "x")])
            .exits(1)
            .says("result.results[1].title is x, expected a, in");
        check(&[row(2, "b")]).exits(1).says("result.results is missing the item");
    }
}

#[test]
fn other_uses_of_the_key_are_mistakes() {
    let dir = tempfile::tempdir().unwrap();
    let model = dir.path().join("model.py");
    for result in ["{...: 1}", "{'a': 1, ...: []}"] {
        std::fs::write(&model, format!("class M:\n  def get(self):\n    return {result}")).unwrap();
        check_with(model.to_str().unwrap(), &["get -> []"], &[]).exits(2).says("invalid key `...`");
    }
}

/// Whether some permutation gives each pattern a row that has its fields.
const BRUTE_FORCE: &str = r#"
import itertools, json, random, sys

class Echo:
    def get(self, value):
        return {...: [{**fields, ...: ...} if is_partial else fields for fields, is_partial in value]}

if __name__ == "__main__":
    rng = random.Random(int(sys.argv[1]))
    for at in range(200):
        rows = [{k: rng.randrange(2) for k in "ab" if rng.random() < 0.9} for _ in range(rng.randint(2, 5))]
        sources = [rng.choice([row, row, rng.choice(rows)]) for row in rng.sample(rows, len(rows))]
        value = [[{k: v for k, v in row.items() if rng.random() < 0.6}, rng.random() < 0.9] for row in sources]
        fits = lambda it, row: it[0].items() <= row.items() if it[1] else it[0] == row
        is_valid = any(all(map(fits, value, order)) for order in itertools.permutations(rows))
        with open(f"{'valid' if is_valid else 'invalid'}.jsonl", "a") as file:
            for kind, it in ("invoke", value), ("ok", rows):
                print(json.dumps(dict(process=0, type=kind, f="get", key=at, value=it)), file=file)
"#;

#[test]
fn overlapping_patterns_agree_with_brute_force() {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("echo.py"), BRUTE_FORCE).unwrap();
    shell(dir.path(), &format!("python3 echo.py {}", seed(1))).exits(0);
    for (file, code) in [("valid.jsonl", 0), ("invalid.jsonl", 1)] {
        let ran = danso(dir.path(), &["check", file, "--model", "echo.py", "--json"]);
        let results: serde_json::Value = serde_json::from_str(&ran.exits(code).out).unwrap();
        let count = |name: &str| results["checkers"][0]["stats"][name].as_i64().unwrap();
        assert!(count("keys") > 40, "{results}");
        assert_eq!(count("keys-violated"), count("keys") * i64::from(code));
    }
}
