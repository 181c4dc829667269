//! Two tables `[target]` for each key, which differ only in it. The examples of the schema are not
//! used, because the commands here are executed.

use serde_json::{Value as Json, json};

/// The smallest table of a kind. Nothing connects to its hosts and addresses.
pub(super) fn base(kind: &str) -> Json {
    let client = json!({ "kind": "rust" });
    match kind {
        "process" => json!({ "client": client, "command": ["true"] }),
        "compose" => json!({ "client": client, "file": "one.yaml" }),
        "external" => json!({ "client": client, "addresses": ["a.invalid:1"] }),
        "ssh" => json!({ "client": client, "command": ["true"], "hosts": hosts("a") }),
        "kubernetes" => json!({ "client": client, "nodes": 1, "statefulset": "a", "port": 1 }),
        "maelstrom" => json!({ "workload": "broadcast", "command": ["true"] }),
        _ => panic!("add a table for the kind {kind}"),
    }
}

fn hosts(name: &str) -> Json {
    (1..=3).map(|i| format!("{name}{i}.invalid")).collect()
}

/// A value other than the default. `table` is the first part of the path, `key` the last.
fn value(kind: &str, table: &str, key: &str) -> Option<Json> {
    Some(match (table, key) {
        ("lists", "nodes") => json!("others"),
        ("actions", "nodes") => json!("all"),
        ("services", "ignore") => json!(["working_dir"]),
        (_, "nodes" | "port") => json!(4),
        (_, "ports") => json!([4]),
        (_, "publish") => json!([[4, 5]]),
        (_, "first-id") => json!(0),
        (_, "definite-errors") => json!([1000]),
        (_, "reversible" | "job") => json!(true),
        (_, "private-tmp" | "when") => json!(false),
        (_, "ready-timeout" | "restart-delay" | "grace") => json!("77s"),
        (_, "every" | "for" | "timeout") => json!("77s"),
        (_, "setup" | "teardown" | "check") => json!("exit 4"),
        (_, "ready" | "primary" | "run" | "undo") => json!("run exit 4"),
        (_, "hooks") => json!({ "leave": "exit 4" }),
        (_, "command" | "args" | "healthcheck" | "logs" | "aliases") => json!(["x"]),
        (_, "profiles" | "ssh" | "unset-env") => json!(["x"]),
        (_, "name" | "version" | "hostname" | "program" | "what" | "install") => json!("x"),
        (_, "each" | "join" | "statefulset" | "selector" | "namespace") => json!("x"),
        (_, "context" | "kubeconfig" | "container") => json!("x"),
        (_, "workdir" | "folder" | "volume") => json!("/x"),
        (_, "env" | "files") => json!({ "y": "z" }),
        (_, "volumes" | "mounts") => json!({ "/x": "one" }),
        (_, "tmpfs") => json!(["/x"]),
        (_, "role") => json!("b"),
        (_, "depends-on") => json!(["b"]),
        (_, "image") => json!("./two"),
        (_, "file") => json!("two.yaml"),
        (_, "user") => json!("no-such-user"),
        (_, "use") => json!("redis"),
        (_, "start") => json!("one-by-one"),
        (_, "restart") => json!("always"),
        (_, "signal") => json!("SIGINT"),
        (_, "topology") => json!("total"),
        (_, "address") => json!("x.invalid:1"),
        (_, "addresses") if kind == "external" => json!(["x.invalid:1"]),
        (_, "hosts" | "addresses") => hosts("x"),
        (_, "names") => json!(["x", "y", "z"]),
        _ => return None,
    })
}

/// Adds the table that contains a key, and the keys without which it cannot apply.
fn prepare(target: &mut Json, kind: &str, table: &str, key: &str) {
    let roles = json!([{ "name": "a", "nodes": 2 }, { "name": "b", "nodes": 1 }]);
    if table == "role" || (kind != "compose" && matches!(key, "role" | "depends-on")) {
        target["role"] = roles;
    }
    match table {
        "actions" => target[table] = json!({ "a": { "run": "run true" } }),
        "lists" => target[table] = json!({ "a": { "each": "{name}" } }),
        "job" => target[table] = json!([{ "name": "j", "image": "./one" }]),
        "upgrade" => target[table] = json!([{ "version": "2", "env": { "v": "2" } }]),
        "requires" => target[table] = json!([{ "what": "a", "check": "false", "install": "a" }]),
        _ => {}
    }
    let of_images = "image args volumes mounts tmpfs unset-env healthcheck publish";
    if kind != "compose" && table != "image" && of_images.split(' ').any(|it| it == key) {
        target["image"] = json!("./one");
    }
    let mut replace = |old: &str, value: &str| {
        target.as_object_mut().unwrap().remove(old);
        target[key] = json!(value);
    };
    match key {
        "selector" => replace("statefulset", "a"),
        "address" => replace("port", "a.invalid:1"),
        "restart-delay" => target["restart"] = json!("always"),
        "program" => target["command"] = json!(["true"]),
        _ => {}
    }
}

/// The table without the key at `path` or with its usual value, and with another value.
pub(super) fn pair(kind: &str, path: &str) -> Option<[Json; 2]> {
    let (table, key) = (path.split('.').next()?, path.rsplit('.').next()?);
    let mut without = base(kind);
    prepare(&mut without, kind, table, key);
    if path == "services.a.job" {
        without[table]["a"]["nodes"] = json!(1);
    }
    let mut with = without.clone();
    let place = path.split('.').fold(&mut with, |place, key| match key {
        "0" => &mut place[0],
        _ => &mut place[key],
    });
    *place = value(kind, table, key)?;
    Some([without, with])
}
