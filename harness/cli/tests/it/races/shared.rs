//! A field that all objects share.

use crate::harness::{shell, turn};

const TEST: &str = r#"
[workload]
model = "serial"
ops = { create = { creates = "id" }, add = { value = 1 }, look = { reads = true, weight = 0 } }
[target]
kind = "process"
nodes = 1
command = ["python3", "{dir}/carts.py", "{ip}", "{port}"]
ready = "tcp {addr}"
[client]
kind = "tcp-line"
ops.create = { send = "create", ok = { "" = "json" } }
ops.add = { send = "add {key}", ok = { "" = "json" } }
ops.look = { send = "look {key}", ok = { "" = "json" } }
"#;

const CARTS: &str = r#"
import json, socketserver, sys, threading

lock, carts = threading.Lock(), []

def answer(op, key="0"):
    if op == "create":
        carts.append(0)
        return {"id": len(carts) - 1}
    if op == "add":
        carts[int(key)] += 1
        return True
    return {"items": carts[int(key)], "stock": 100000 - sum(carts)}

class Handler(socketserver.StreamRequestHandler):
    def handle(self):
        for line in self.rfile:
            with lock:
                self.wfile.write(json.dumps(answer(*line.decode().split())).encode() + b"\n")

socketserver.ThreadingTCPServer((sys.argv[1], int(sys.argv[2])), Handler).serve_forever()
"#;

#[test]
fn it_must_be_ignored_by_name_even_if_all_last_reads_agree() {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    std::fs::write(dir.path().join("t.toml"), TEST).unwrap();
    std::fs::write(dir.path().join("carts.py"), CARTS).unwrap();
    shell(dir.path(), "$DANSO run t.toml").exits(2).says("add ignore = [\"look.stock\"]");
    shell(dir.path(), "$DANSO run t.toml --set 'workload.ignore=[\"look.stock\"]'").exits(0);
}
