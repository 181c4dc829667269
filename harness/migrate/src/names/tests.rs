use serde_json::json;

use super::*;

fn plan(target: (&str, Json), workload: (&str, Json), schedule: Json) -> Json {
    json!({
        "target": { "name": target.0, "params": target.1 },
        "workload": { "name": workload.0, "params": workload.1 },
        "schedule": schedule,
    })
}

fn renamed(mut plan: Json) -> Json {
    rename_in_plan(&mut plan);
    plan
}

#[test]
fn a_described_target_is_renamed_with_its_client_and_its_templates() {
    let with = |[ready, of, response, drain, leader]: [&str; 5]| {
        let options = json!({
            ready: "1s",
            "role": [{ ready: "2s", "env": { "patience": "own" } }],
            "services": { "patience": { ready: "3s" } },
            "lists": { "of": { of: "others" } },
            "client": { "kind": "nats", response: "4s" },
            "actions": { "compact": { "nodes": leader } },
            "settings": { "patience": 1 },
            "settings source": { "templates": [
                { "path": ["options", "role", "0", ready], "text": "{patience}s" },
                { "path": ["options", "lists"], "text": { "{name}": { of: "all" } } },
                { "path": ["options", "env", "patience"], "text": "{patience}" },
                { "path": ["params", drain], "text": "{patience}" },
            ] },
        });
        plan(("process", options), ("queue", json!({ drain: 8 })), json!([]))
    };
    let new = with(["ready-timeout", "nodes", "response-timeout", "drain-timeout", "last-leader"]);
    assert_eq!(renamed(with(["patience", "of", "patience", "patience", "winner"])), new);
    assert_eq!(renamed(new.clone()), new);
}

#[test]
fn an_option_is_renamed_by_its_target() {
    let with = |target, key: &str| plan((target, json!({ key: 5 })), ("set", json!({})), json!([]));
    for (target, new) in [("saga", "step-timeout-ms"), ("ledger", "round-timeout-ms")] {
        assert_eq!(renamed(with(target, "patience-ms")), with(target, new));
        assert_eq!(option(target, "patience-ms").unwrap().new, new);
    }
}

#[test]
fn the_parts_of_a_rust_program_keep_their_names() {
    let options = json!({ "patience": 1, "patience-ms": 2, "client": { "end": 3 } });
    let own = plan(("mine", options), ("sums", json!({ "patience": 4 })), json!([]));
    assert_eq!(renamed(own.clone()), own);
}

#[test]
fn arguments_are_renamed_by_the_kind_of_their_fault() {
    let with = |[mode, interval, source, leader]: [&str; 4]| {
        let schedule = json!([
            { "kind": "restart-rolling", "nodes": source, "args": { mode: "kill", interval: "1s" } },
            { "kind": "kill", "nodes": ["n1"], "args": { "how": "winner", "reached-by": leader } },
        ]);
        plan(("raft-kv", json!({})), ("set", json!({})), schedule)
    };
    assert_eq!(
        renamed(with(["how", "rest", "speaker", "db:winner"])),
        with(["mode", "interval", "log-source", "db:last-leader"])
    );
}

#[test]
fn a_damaged_plan_is_left_to_its_reader() {
    let templates = json!({ "templates": [1, { "path": [] }, { "path": [2], "text": 3 }] });
    let odd = plan(("process", json!({ "settings source": templates })), ("", json!(1)), json!(2));
    for plan in [json!(null), json!([1]), json!({ "target": 1, "schedule": [1] }), odd] {
        assert_eq!(renamed(plan.clone()), plan);
    }
}

#[test]
fn an_undo_log_keeps_the_timeout_of_a_custom_fault() {
    let with = |key| Value::from_entries([("args", Value::from_entries([(key, "3s".into())]))]);
    let mut detail = with("patience");
    rename_in_undo_entry("custom", &mut detail);
    assert_eq!(detail, with("timeout"));
}
