//! Pairs of operations and the model `serial`, on two nodes that share a real PostgreSQL.

mod shared;

use std::path::Path;

use danso_testing::require;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::calls::has_switch;
use crate::harness::{Ran, briefly, free_port, latest, project, results, shell, turn};

/// `$MODE` selects what protects a deposit: nothing, a lock, or a refusal.
const APP: &str = r#"
import json, os, socket, struct, sys
from http.server import BaseHTTPRequestHandler, HTTPServer
mode, db = os.environ["MODE"], socket.create_connection(("db", 5432)).makefile("rwb")

def send(kind, body):
    db.write(kind + struct.pack("!I", len(body) + 4) + body)
    db.flush()
    value = None
    while kind != b"Z":
        kind, size = struct.unpack("!cI", db.read(5))
        body = db.read(size - 4)
        value = int(body[6:]) if kind == b"D" else "error" if kind == b"E" else value
    return value

send(b"", b"\0\3\0\0user\0postgres\0\0")
sql = lambda text: send(b"Q", text.encode() + b"\0")
sql("CREATE TABLE IF NOT EXISTS accounts (id serial, balance int)")

def deposit(id, amount):
    sql("BEGIN" + " ISOLATION LEVEL REPEATABLE READ" * (mode == "refuse"))
    old = sql(f"SELECT balance FROM accounts WHERE id = {id}" + " FOR UPDATE" * (mode == "lock"))
    error = sql(f"UPDATE accounts SET balance = {old + int(amount)} WHERE id = {id}")
    sql("COMMIT")
    return "conflict" if error else "done"

def double(id):
    read = lambda column: sql(f"SELECT {column} FROM accounts WHERE id = {id}")
    return read("balance") + read("accounts.balance")

def close(id):
    if look(id) >= 0:
        sql(f"UPDATE accounts SET balance = -1 WHERE id = {id}")

create = lambda: sql("INSERT INTO accounts (balance) VALUES (0) RETURNING id")
look = lambda id: sql(f"SELECT balance FROM accounts WHERE id = {id}")

class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        _, name, *args = self.path.split("/")
        result = globals()[name](*args)
        self.send_response(409 if result == "conflict" else 200)
        self.end_headers()
        self.wfile.write(json.dumps(result).encode())

HTTPServer((sys.argv[1], int(sys.argv[2])), Handler).serve_forever()
"#;

const TEST: &str = r#"
load = { timeout = "20s", processes = 2 }
[workload]
model = "serial"
ops.create = { creates = true }
ops.deposit = { value = 5 }
ops.look = { reads = true, weight = 0 }
[client]
kind = "http"
ops.create = { send = "POST /create", ok = { 200 = "json" } }
ops.deposit = { send = "POST /deposit/{key}/{value}", ok = { 200 = "json" }, fail = [409] }
ops.look = { send = "POST /look/{key}", ok = { 200 = "json" } }
[target]
kind = "process"
env = { MODE = "race" }
role = [
  { name = "db", use = "postgres" },
  { name = "web", nodes = 2, command = ["python3", "{dir}/app.py", "{ip}", "{port}"] },
]
"#;

const MODEL: &str = "
class Account:
    def __init__(self): self.balance = 0
    def deposit(self, amount): self.balance += amount; return 'done'
    def look(self): return self.balance
";
const WITH_MODEL: &str = "--set workload.model=model.py --set workload.keys=1";

fn danso(dir: &Path, words: &str) -> Ran {
    briefly(dir, &format!("$DANSO {words}"))
}

fn bank() -> Option<TempDir> {
    let dir = tempfile::tempdir().unwrap();
    let has_postgres = "chmod 755 .; ls /usr/lib/postgresql/*/bin/initdb || command -v initdb";
    require!(
        has_switch() && shell(dir.path(), has_postgres).code == Some(0),
        "the network switch and PostgreSQL"
    );
    for (name, text) in [("app.py", APP), ("bank.toml", TEST), ("model.py", MODEL)] {
        std::fs::write(dir.path().join(name), text).unwrap();
    }
    Some(dir)
}

#[test]
fn a_held_commit_shows_a_lost_update_and_its_twins_are_valid() {
    let (_turn, Some(dir)) = (turn(), bank()) else { return };
    let dir = dir.path();
    danso(dir, "run bank.toml")
        .exits(1)
        .says("A then B  B then A  observed")
        .says("impossible-state: deposit twice");
    let explanation = &results(&latest(dir))["explanations"][0];
    assert_eq!(explanation["fields"], json!([{ "field": "look", "values": ["10", "10", "5"] }]));
    let step = |it: &Value| {
        format!("{} {}", it["node"].as_str().unwrap(), &it["text"].as_str().unwrap()[..4])
    };
    let steps: Vec<_> = explanation["steps"].as_array().unwrap().iter().map(step).collect();
    assert_eq!(steps[..4], ["A SELE", "A UPDA", "A held", "B SELE"]);
    shell(dir, "for node in n2 n3; do grep invoke danso-runs/latest/history.jsonl | grep deposit | grep -q $node; done").exits(0);
    shell(dir, "PATH=/none $DANSO check danso-runs/latest").exits(1).says("look is 5, not 10");
    shell(dir, "grep -q '<th>B then A' danso-runs/latest/report.html").exits(0);
    for mode in ["lock", "refuse"] {
        danso(dir, &format!("run bank.toml --set target.env.MODE={mode}"))
            .exits(0)
            .says("1 pair ended as in some serial order")
            .says("a call was held");
    }
}

#[test]
fn a_held_reply_shows_a_read_skew_and_a_repeated_write_is_a_doubt() {
    let (_turn, Some(dir)) = (turn(), bank()) else { return };
    let mut test = "extends = 'bank.toml'\nworkload.pairs.only = [['deposit', 'deposit'], ['deposit', 'double'], ['close', 'close']]\n".to_owned();
    for op in ["double", "close"] {
        test += &format!(
            "workload.ops.{op} = {{}}\nclient.ops.{op} = {{ send = 'POST /{op}/{{key}}', ok = {{ 200 = 'json' }} }}\n"
        );
    }
    std::fs::write(dir.path().join("more.toml"), test).unwrap();
    danso(dir.path(), "run more.toml --json")
        .exits(1)
        .says("trials of close twice made this call more often than any serial order")
        .says("repeated-calls: ");
    danso(dir.path(), "check danso-runs/latest")
        .exits(1)
        .says("Impossible state")
        .says("Impossible reply")
        .says("reply held: SELECT balance");
}

#[test]
fn a_hunt_writes_a_test_of_each_pair() {
    let (_turn, Some(dir)) = (turn(), bank()) else { return };
    danso(dir.path(), "hunt bank.toml --verbose")
        .exits(1)
        .says("(deposit twice)")
        .says("bank-deposit-deposit.toml");
    danso(dir.path(), "run bank-deposit-deposit.toml").exits(1);
    danso(dir.path(), "run bank-deposit-deposit.toml --set target.env.MODE=lock").exits(0);
}

#[test]
fn a_model_judges_pairs_and_must_declare_refusals() {
    let (_turn, Some(dir)) = (turn(), bank()) else { return };
    let run = format!("run bank.toml {WITH_MODEL} --set workload.pairs.times=3");
    danso(dir.path(), &run).exits(1).says("non-linearizable: deposit twice");
    // Without faults, only the pairs make this hunt valid.
    let hunt = format!(
        "hunt bank.toml {WITH_MODEL} --faults none --budget 1s --set target.env.MODE=refuse"
    );
    danso(dir.path(), &hunt).exits(0).says("1 of 1 pair");
    std::fs::write(
        dir.path().join("bank.toml"),
        TEST.replace(" }, fail = [409]", ", 409 = 'json' }"),
    )
    .unwrap();
    danso(dir.path(), &format!("{run} --set target.env.MODE=refuse"))
        .exits(1)
        .says("declare it as `fail`");
}

#[test]
fn the_keys_of_pairs_are_read_back() {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    danso(dir.path(), "new app shop").exits(0);
    danso(dir.path(), "run shop.toml --faults none --set workload.pairs.times=1")
        .exits(0)
        .says("completed 5 pairs");
}

fn template() -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    danso(dir.path(), "new races shop").exits(0);
    dir
}

#[test]
fn the_template_works_from_python_against_a_running_server() {
    let (_turn, dir, port) = (turn(), template(), free_port());
    let test = format!(
        "extends = 'shop.toml'\ntarget = {{ kind = 'external', addresses = ['127.0.0.1:{port}'], ready = 'GET http://{{addr}}/health' }}"
    );
    std::fs::write(dir.path().join("running.toml"), test).unwrap();
    let script = format!(
        "BUG=race python3 shop_app.py 127.0.0.1 {port} 2> log & trap \"kill $!\" EXIT
        DANSO_BIN=$DANSO PYTHONPATH={} python3 -B -c 'import danso, shop_client
danso.run(\"running.toml\", client=shop_client.Carts, model=\"serial\").assert_valid()'",
        project().join("harness/python").display()
    );
    briefly(dir.path(), &script)
        .exits(1)
        .says("A then B  B then A  observed")
        .says("checkout and checkout at the same time got replies");
}

#[test]
fn too_little_is_unknown() {
    let (_turn, dir) = (turn(), template());
    danso(dir.path(), "run shop.toml --set workload.pairs.time=1ms")
        .exits(2)
        .says("not completed: 2 of 3 pairs");
    danso(dir.path(), "hunt shop.toml --budget 10ms").exits(2).says("pairs not completed: 2");
    let broken = "sed '/def checkout/a\\        if self.look(cart)[\"body\"][\"total\"]: raise OSError' shop_client.py > broken.py";
    shell(dir.path(), broken).exits(0);
    danso(dir.path(), "run shop.toml --set client.file=broken.py --set target.env.BUG=race")
        .exits(1)
        .says("undecided   add and checkout");
    let client = "sed -i 's#\"GET\", f\"/carts/{cart}\"#\"GET\", \"/health\"#' shop_client.py";
    shell(dir.path(), &format!("{client}; $DANSO run shop.toml"))
        .exits(2)
        .says("look never showed the effect of add or checkout");
}

#[test]
fn mistakes_are_rejected_with_their_fix() {
    let dir = template();
    for (words, text) in [
        ("run shop.toml --faults kill", "judges no faults"),
        ("hunt shop.toml --faults auto", "judges no faults"),
        ("run shop.toml --processes 1", "two clients"),
        ("run shop.toml --set workload.ops.look.closing=false", "returns the whole object"),
        ("run shop.toml --set 'workload.pairs.only=[[\"add\", \"chekout\"]]'", "`checkout`"),
        ("run shop.toml --set workload.ops.add.allow=impossible-state", "impossible-reply"),
        ("run shop.toml --set 'workload.keys=[1]'", "a new object for each trial"),
    ] {
        danso(dir.path(), words).exits(254).says(text);
    }
}
