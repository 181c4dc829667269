use std::collections::BTreeMap;

use serde::Deserialize;

use super::*;

#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Step {
    send: String,
    port: u16,
    pair: [i64; 2],
    wait: TimeSpan,
    mode: Option<Mode>,
}

#[derive(Debug, PartialEq, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Mode {
    Fast,
    Safe,
}

fn read(steps: &Json) -> Result<Vec<Step>, ConfigError> {
    let ops: BTreeMap<String, OneOrMany<Step>> = parse_tree(&json!({ "read": steps }))?;
    Ok(ops.into_values().flat_map(|steps| steps.0).collect())
}

#[test]
fn a_single_item_is_a_list_and_nil_is_not_given() {
    let step = json!({ "send": "x", "port": 80, "pair": [-1, 2], "wait": "1m", "mode": "safe" });
    for steps in [json!([step]), step] {
        let [step] = &read(&steps).unwrap()[..] else { panic!("{steps}") };
        assert_eq!((&*step.send, step.port, step.pair), ("x", 80, [-1, 2]));
        assert_eq!((step.wait.0.as_secs(), &step.mode), (60, &Some(Mode::Safe)));
    }
    assert_eq!(read(&json!([{ "port": null }])).unwrap()[0].port, 0);
}

#[test]
fn a_mistake_has_its_path_and_the_fix() {
    for (key, value, fix) in [
        ("sned", json!("x"), "did you mean `send`?"),
        ("sned", Json::Null, "did you mean `send`?"),
        ("send", json!(3), "invalid type: integer `3`, expected a string"),
        ("send", json!([]), "invalid type: list, expected a string"),
        ("port", json!(70_000), "integer `70000`, expected a number from 0 to 65535"),
        ("port", json!(1.5), "`1.5`, expected a number from 0 to 65535"),
        ("pair", json!([1, 2, 3]), "invalid length 3, expected 2"),
        ("wait", json!(5), "expected a duration: write 30s"),
        ("wait", json!("5"), "`5` is not a time: write 30s"),
        ("mode", json!("fats"), "did you mean `fast`?"),
        ("mode", json!(true), "expected `fast` or `safe`"),
    ] {
        let error = read(&json!([{}, { key: value }])).unwrap_err();
        assert_eq!(error.at, ["read", "1", key]);
        assert!(error.why.contains(fix), "{error}");
        assert_eq!(error.kind == ConfigErrorKind::UnknownKey, key == "sned", "{error}");
    }
    let error = read(&json!([["x", 80]])).unwrap_err();
    assert_eq!(error.to_string(), "read.0: invalid type: list, expected a table");
}
