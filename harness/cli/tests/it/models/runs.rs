//! Runs whose model is a program, and which commands start it.

use crate::harness::{counted, danso, latest, results, turn};

const TEST: &str = r#"
load   = { processes = 1, rate = 40, time = "500ms", timeout = "60s" }
faults = "none"
target = { kind = "process", nodes = 1, command = ["sh", "-c", "echo up; sleep 600"], ready = "log up" }
client = { kind = "command", command = ["sh", "{dir}/client.sh"] }

[workload]
model = "model.py"
ops   = { next = {} }
"#;

/// Answers 7 to everything.
const CLIENT: &str = r#"
while read -r line; do
    op=${line#*\"op\":}
    echo "{\"op\":${op%%[!0-9]*},\"type\":\"ok\",\"value\":7}"
done"#;

/// A model with this method, which creates the file `started` when it is loaded.
fn model(method: &str) -> String {
    format!("open('started', 'w').close()\nclass Counter:\n    n = 0\n    def {method}\n")
}

/// The model gets its effect after the run, so the check must notice it.
#[test]
fn a_wrong_declaration_of_a_read_is_not_blamed_on_the_system() {
    let dir = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| std::fs::write(dir.path().join(name), text).unwrap();
    write("t.toml", &TEST.replace("next = {}", "next = { reads = true }"));
    // The first call has an unknown outcome.
    let client = CLIENT.replace("\\\"ok\\\"", "\\\"$type\\\"").replace(":7}\"", ":7}\"; type=ok");
    write("client.sh", &format!("type=info{client}"));
    write("model.py", &model("next(self): return 7"));
    let _turn = turn();
    counted(dir.path(), 3, &["run", "t.toml", "--time", "1s"]).exits(0);
    let run = latest(dir.path());
    let check = |method: &str| {
        write("model.py", &model(method));
        danso(dir.path(), &["check", "--trust", run.to_str().unwrap()])
    };
    check("next(self): old, self.n = self.n, 7; return old")
        .exits(2)
        .says("remove `reads = true` from workload.ops.next");
    check("next(self): old, self.n = self.n, 8; return old").exits(1);
}

#[test]
fn only_trusted_commands_start_the_model_of_a_run() {
    let dir = tempfile::tempdir().unwrap();
    let at = dir.path();
    let write = |name: &str, text: &str| std::fs::write(at.join(name), text).unwrap();
    let was_started = || std::fs::remove_file(at.join("started")).is_ok();
    write("t.toml", TEST);
    write("client.sh", CLIENT);

    // These mistakes are found before there is a run folder.
    for (method, says) in [
        ("nxt(self): return 7", "needs a method `next`"),
        ("next(self): return seven", "NameError"),
    ] {
        write("model.py", &model(method));
        danso(at, &["run", "t.toml"]).exits(254).says(says);
        assert!(!at.join("danso-runs/latest").exists());
    }

    write("model.py", &model("next(self): self.n += 1; return 7 // (2 - self.n)"));
    let ran = {
        let _turn = turn();
        danso(at, &["run", "t.toml", "--set", "expect.min-ops=2", "--time", "3s", "--rate", "5"])
    };
    ran.exits(2).says("ZeroDivisionError").says("model.py\", line 4, in next");
    let run = latest(at);
    assert!(results(&run)["reason"].as_str().unwrap().contains("Traceback"));
    assert!(was_started());

    write("model.py", &model("next(self): self.n += 1; return self.n"));
    let folder = run.to_str().unwrap();
    danso(at, &["check", folder])
        .exits(2)
        .says("model.py, which danso did not start")
        .says("--trust");
    danso(at, &["report", folder]).exits(0);
    danso(at, &["compare", folder, folder]).exits(0);
    danso(at, &["check", folder, "--certificate", "proof.json"]).exits(254).says("no certificates");
    std::fs::remove_file(run.join("results.json")).unwrap();
    danso(at, &["report", folder]).exits(0).says("--trust");
    assert!(!was_started());

    for (args, code) in
        [(&["check", "--trust"][..], 1), (&["report", "--trust"], 0), (&["shrink"], 1)]
    {
        danso(at, &[args, &[folder]].concat()).exits(code);
        assert!(was_started(), "{args:?}");
    }
}
