use serde_json::json;

use super::*;

/// Both forms of a text in which `<old>new>` stands for a name.
fn old_and_new(text: &str) -> [String; 2] {
    [1, 2].map(|form| {
        let parts = text.split(['<', '>']).enumerate();
        parts.filter(|(i, _)| [0, form].contains(&(i % 3))).map(|(_, part)| part).collect()
    })
}

fn kinds(test: &Json) -> Kinds {
    Kinds::from_test(test)
}

#[track_caller]
fn assert_migrates(text: &str, base: &Json) {
    let [old, new] = old_and_new(text);
    let renames = in_test(&old, &kinds(base)).unwrap();
    assert_eq!(apply(&old, &renames), new);
    assert_eq!(renames.len(), text.matches('<').count());
    assert_eq!(in_test(&new, &kinds(base)), Ok(Vec::new()));
}

#[test]
fn only_the_names_change_in_every_notation() {
    let text = r#"# patience = "1s"
workload = "queue"   # of the broker
params.<patience>drain-timeout> = 3
load = { client = { retries = 1, '<most>max>' = "1s" } }
settings.patience = [1, 2]

[[fault]]
kind = "restart-rolling"
args = { <rest>interval>="1s",  <how>mode> = "kill", nodes = 'db:<winner>last-leader>' }

[target]
kind = "maelstrom"
"<patience>ready-timeout>"   = "{patience}s" # slow
<first>first-id> = 0
<definite>definite-errors> = [
    1000, # ours
]
env = { patience = "1", first = "2" }
lists.of = { each = "{name}", <of>nodes> = "others" }

[[target.role]]
name = "winner"
<patience>ready-timeout> = "2s"

[target.services.patience]
<patience>ready-timeout> = "3s"

[[fault]]
kind = "kill"
[fault.args]
nodes = "<speaker>log-source>"
on = "speaker"
how = "not an argument of kill"

[faults.mine]
<patience>timeout> = "1s"
reached-by = "<winner>last-leader>"
"#;
    assert_migrates(text, &json!({}));
    assert_migrates(&text.replace('\n', "\r\n"), &json!({}));
    assert_migrates("fault = [{ kind = 'http', args.<mishap>mode> = 'delay' }]", &json!({}));
}

#[test]
fn a_base_decides_what_a_key_means() {
    let target = |kind| json!({ "target": { "kind": kind } });
    assert_migrates("target.options.<patience-ms>step-timeout-ms> = 1", &target("saga"));
    assert_migrates("target.options.<patience-ms>round-timeout-ms> = 1", &target("ledger"));
    assert_migrates("params.<patience>drain-timeout> = 1", &target("queue"));
    assert_migrates("workload = 'mine'\nparams.patience = 1", &target("queue"));
    assert_migrates("params.patience = 1\ntarget.first = 1", &target("process"));
    assert_migrates("workload.params.patience = 1", &target("queue"));
    let client = |kind| json!({ "client": { "kind": kind } });
    assert_migrates("client = { <end>line-ending> = 'lf', quiet = 1 }", &client("tcp-line"));
    assert_migrates("client.patience = 1", &client("rust"));
    assert_migrates("client.<quiet>drain-idle-timeout> = '1s'", &json!({}));
    assert_migrates(
        "without = ['client.<patience>response-timeout>', 'settings.patience']",
        &client("nats"),
    );
}

#[test]
fn a_key_under_both_names_is_refused() {
    let text = "[target]\nready-timeout = '1s'\npatience = '2s'";
    let refusal = in_test(text, &Kinds::default()).unwrap_err();
    assert_eq!(refusal.at, text.find("patience").unwrap());
    assert!(refusal.why.starts_with("`patience` is now `ready-timeout`, and the table has both"));
}

#[test]
fn the_settings_of_a_suite_are_renamed_for_its_tests() {
    let [old, new] = old_and_new(
        r#"[defaults]
set = ["load.client.<most>max>=1s", "target.env.patience=1", "no path", "a..b=1"]
[[test]]
target = "saga"
set = ['options.<patience-ms>step-timeout-ms>=5']
[[test]]
file = "rolling.toml"
set = [
    "fault.0.args.nodes=<speaker>log-source>", # bare
    "fault.0.args={ <how>mode> = 'kill', <rest>interval> = '1s' }",
]
"#,
    );
    let saga = kinds(&json!({ "target": { "kind": "saga" } }));
    let rolling = kinds(&json!({ "fault": [{ "kind": "restart-rolling" }] }));
    let renames = in_suite(&old, &[vec![saga], vec![rolling]]).unwrap();
    assert_eq!((apply(&old, &renames), renames.len()), (new, 5));
}

#[test]
fn a_setting_with_escapes_is_quoted_anew() {
    let old = r#"test = [{ set = ["target.patience=\"1s\""] }]"#;
    let renames = in_suite(old, &[vec![Kinds::default()]]).unwrap();
    assert_eq!(apply(old, &renames), r#"test = [{ set = ['target.ready-timeout="1s"'] }]"#);
}

#[test]
fn a_setting_with_two_new_names_is_refused() {
    let both = ["saga", "ledger"].map(|kind| kinds(&json!({ "target": { "kind": kind } })));
    let refusal = in_suite("defaults.set = ['options.patience-ms=5']", &[both.into()]).unwrap_err();
    assert!(refusal.why.ends_with("give each its own `set`"), "{refusal:?}");
}
