//! `[settings]`, `extends` and `[hunt]`, as users of test files see them.

use std::path::Path;

use serde_json::{Value, json};

use crate::harness::{alone, conclusive, counted, danso, latest, project};

const BASE: &str = r#"workload = "register"
params = { keys = "{keys}" }
faults = "kill"

[settings]
nodes = [3, 1, 5]
keys = [2, 7]
count = [1000, 10]
flags = ["", "--fast", ["--a", 1]]
timing = [{ beat = 100, vote = 0.5 }, { beat = 10, vote = 0.1 }]

[target]
kind = "process"
command = ["sh", "--count={count}", "{flags}", "${count}"]
env = { BEAT = "{timing.beat}" }
files = { "a.conf" = "@a.conf" }

[client]
kind = "http"
[client.ops]
read = { send = "GET /{key}?n={count|url}", ok = { 200 = "int" } }
write = { send = "PUT /{key} {value}", ok = { 200 = "nil" } }
cas = { send = "POST /{key} {old} {new}", ok = { 200 = "nil" } }
"#;

/// A folder with `base.toml` and these files.
fn folder(files: &[(&str, &str)]) -> tempfile::TempDir {
    let dir = tempfile::tempdir().unwrap();
    std::fs::create_dir(dir.path().join("sub")).unwrap();
    for (name, text) in [("base.toml", BASE), ("a.conf", "{ip} {timing.vote}")].iter().chain(files)
    {
        std::fs::write(dir.path().join(name), text).unwrap();
    }
    dir
}

fn plan(dir: &Path, args: &[&str]) -> Value {
    let ran = danso(dir, &[&["plan", "--json", "--seed", "1"], args].concat());
    serde_json::from_str(&ran.exits(0).out).unwrap()
}

#[test]
fn a_run_has_the_defaults_unless_the_command_line_chooses() {
    let dir = folder(&[]);
    let usual = plan(dir.path(), &["base.toml"]);
    let target = &usual["target"]["params"];
    assert_eq!(target["command"], json!(["sh", "--count=1000", "${count}"]));
    assert_eq!(target["env"], json!({ "BEAT": "100" }));
    assert_eq!(target["files"]["a.conf"], "{ip} 0.5");
    assert_eq!(target["client"]["ops"]["read"]["send"], "GET /{key}?n=1000");
    assert_eq!(usual["workload"]["params"]["keys"], 2);
    assert_eq!(usual["node_seeds"].as_array().unwrap().len(), 3);

    let set = ["--set", "settings.count=33", "--set", r#"settings.flags=[["--a", 1]]"#];
    let args = [&["base.toml", "--nodes", "5"], &set[..]].concat();
    let other = plan(dir.path(), &args);
    let target = &other["target"]["params"];
    assert_eq!(target["command"], json!(["sh", "--count=33", "--a", "1", "${count}"]));
    assert_eq!(
        (&other["settings"]["choice"]["count"], &other["settings"]["choice"]["nodes"]),
        (&json!(33), &json!(5))
    );
    assert_eq!(other["node_seeds"].as_array().unwrap().len(), 5);
    danso(dir.path(), &[&["plan"], &args[..]].concat())
        .says(r#"; count = 33, flags = ["--a", 1], nodes = 5"#);
}

#[test]
fn a_file_takes_over_the_tables_of_another() {
    let child = "\u{feff}extends = \"../base.toml\"\r\nwithout = [\"target.files.a.conf\"]\r\n\
        workload = \"set\"\r\n[settings]\r\ncount = 5\r\n[target]\r\nnodes = 2\r\nenv.MORE = \"x\"\r\n\
        [client.ops]\r\nadd = { send = \"POST /\", ok = { 200 = \"nil\" } }\r\n\
        read = { send = \"GET /\", ok = { 204 = \"json\" } }\r\n\
        [[fault]]\r\nkind = \"pause\"\r\nargs = { at = \"1s\" }\r\n";
    let bundled = "extends = \"redis-everysec\"\n[settings]\nhz = [50]\n";
    let dir = folder(&[("sub/child.toml", child), ("mine.toml", bundled)]);
    let child = plan(dir.path(), &["sub/child.toml"]);
    let target = &child["target"]["params"];
    assert_eq!(child["name"], "child");
    assert_eq!(Path::new(target["dir"].as_str().unwrap()).canonicalize().unwrap(), dir.path());
    assert_eq!(target["command"][1], "--count=5");
    assert_eq!(target["env"], json!({ "BEAT": "100", "MORE": "x" }));
    assert_eq!(target["files"], json!({}));
    assert_eq!(target["client"]["ops"].as_object().unwrap().len(), 2);
    assert_eq!(target["client"]["ops"]["read"]["ok"], json!({ "204": "json" }));
    assert_eq!(
        Vec::from_iter(child["settings"]["choice"].as_object().unwrap().keys()),
        ["count", "flags", "timing"]
    );
    assert_eq!(child["node_seeds"].as_array().unwrap().len(), 2);
    assert_eq!(child["schedule"].as_array().unwrap().len(), 1);

    let set = ["mine.toml", "--faults", "none"];
    let mine = plan(dir.path(), &set);
    let conf = mine["target"]["params"]["files"]["redis.conf"].as_str().unwrap();
    assert!(conf.contains("appendfsync everysec\n") && conf.contains("hz 50\n"), "{conf}");
    assert_eq!(mine["expect"]["verdict"], "valid");
}

#[test]
fn each_mistake_has_one_message_at_its_place() {
    let dir = folder(&[
        ("loop.toml", "extends = \"t.toml\"\n"),
        ("known.toml", "extends = \"base.toml\"\nexpect.verdict = \"invalid\"\n"),
        ("broken.toml", &BASE.replace("{old}", "{odl}")),
    ]);
    let cases = [
        ("plan", "settings.idle = [1]", "t.toml:2:17: the setting `idle` is not used"),
        ("plan", "settings.port = [1]", "t.toml:2:17: `{port}` is a placeholder already"),
        ("plan", "settings.count = []", "t.toml:2:18: the setting `count` has no values"),
        ("plan", "settings.Count = [1]", "t.toml:2:18: invalid setting name `Count`"),
        ("plan", "settings.nodes = [3, 0]", "t.toml:2:22: 0 is not a number of nodes"),
        ("plan", "settings.timing = [{ a = 1 }, 2]", "t.toml:2:31: the values of `timing` must"),
        ("plan", "settings.timing = [1]", "base.toml:15:16: the setting `timing` is not a table"),
        ("plan", "target.ready = \"log {timing}\"", "t.toml:2:16: the setting `timing` is a table"),
        ("plan", "target.ready = \"log {count|jsn}\"", "t.toml:2:16: there is no filter `jsn`"),
        ("plan", "target.lists.count.each = \"{ip}\"", "base.toml:8:9: `{count}` is a placeholder"),
        ("plan", "target.nodes = 2\nsettings.nodes = [3]", "t.toml:2:16: settings.nodes begins"),
        ("plan", "hunt.settings.cnt = [1]", "t.toml:2:21: [settings] has no `cnt`"),
        ("plan", "without = [\"target.redy\"]", "t.toml:2:12: base.toml has no `target.redy`"),
        ("hunt", "hunt.also = [\"none.toml\"]", "t.toml:2:14: none.toml: No such file"),
        ("hunt", "hunt.also = [\"known.toml\"]", "t.toml:2:14: known.toml expects the verdict"),
        ("hunt", "hunt.faults = \"kil\"", "t.toml:2:15: there is no fault `kil`"),
        ("hunt", "faults = \"partition\"", "partition needs at least 2 nodes (with nodes = 1)"),
        ("hunt", "target.ready = \"tcp {node:3.addr}\"", "(with nodes = 1)"),
    ];
    let tried = |command: &str, text: &str, message: &str| {
        std::fs::write(dir.path().join("t.toml"), text).unwrap();
        let ran = danso(dir.path(), &[command, "t.toml"]);
        assert_eq!(ran.exits(254).says(message).err.lines().count(), 1, "{}", ran.err);
    };
    for (command, line, message) in cases {
        tried(command, &format!("extends = \"base.toml\"\n{line}\n"), message);
    }
    tried("plan", "extends = \"loop.toml\"", "loop.toml:1:11: t.toml leads back to this file");
    tried("plan", "extends = \"etcd.toml\"", "write \"etcd\" for the bundled test");
    tried("plan", "extends = \"etdc\"", "did you mean `etcd`?");
    tried("plan", "extends = \"broken.toml\"", "broken.toml:23:16: there is no `{odl}`");
    let set = |set| danso(dir.path(), &["plan", "base.toml", "--set", set]);
    set("settings.cont=1").exits(254).says("did you mean `count`?");
    set("count=1").exits(254).says("write settings.count=1");
    set("extends=etcd").exits(254).says("only a test file can say this");
}

#[test]
fn a_copy_of_a_bundled_test_has_the_tests_of_its_hunts() {
    let dir = tempfile::tempdir().unwrap();
    danso(dir.path(), &["new", "target", "mine", "--from", "redis"]).exits(0);
    let file = dir.path().join("mine.toml");
    let text = std::fs::read_to_string(&file).unwrap();
    assert!(text.contains("\"mine.redis-txn.toml\""), "{text}");
    std::fs::write(file, text.replace("hz = [10,", "hz = [77,")).unwrap();
    let other = plan(dir.path(), &["mine.redis-replicas.toml", "--faults", "none"]);
    assert_eq!(other["settings"]["choice"]["hz"], 77);
    assert!(dir.path().join("redis/node.sh").is_file());
}

#[test]
#[ignore = "nightly"]
fn shrinking_says_which_settings_matter_and_writes_them() {
    // On a busy machine some reads are stale without a fault, too rarely to tell settings apart.
    let _turn = alone();
    let dir = tempfile::tempdir().unwrap();
    for name in ["kv.py", "kv.toml", "kv-settings.toml"] {
        std::fs::copy(project().join("docs/examples").join(name), dir.path().join(name)).unwrap();
    }
    let set = ["--set", "settings.reads=local", "--set", "settings.buffer=-u", "--seed", "1"];
    let run = [&["run", "kv-settings.toml", "--faults", "partition", "--time", "6s"], &set[..]];
    danso(dir.path(), &run.concat()).exits(1);
    let run = latest(dir.path());
    let shrink = ["shrink", run.to_str().unwrap(), "--schedule", "--confirm", "2"];
    danso(dir.path(), &[&shrink[..], &["--budget", "3m"]].concat())
        .exits(1)
        .says("settings    needed: reads = \"local\"; not needed: buffer")
        // The plan with all defaults, which ends with its seconds, is given up only after every try.
        .says("s: gone, 0 of 3");
    let test = std::fs::read_to_string(dir.path().join("shrunk.toml")).unwrap();
    assert!(test.contains("[settings]\nreads = [\"local\"] # default: \"primary\"\n\n"), "{test}");
    let fixed = ["run", "shrunk.toml", "--set", "settings.reads=primary"];
    conclusive(|| counted(dir.path(), 100, &fixed)).exits(0);
}
