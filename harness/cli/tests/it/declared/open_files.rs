//! The limit of open files that danso is started with.

use crate::harness::{latest, shell, turn};

const TEST: &str = r#"
workload = "unique-ids"
faults = "none"
load = { processes = 150, rate = 300, time = "2s", timeout = "10s" }
[target]
kind = "process"
nodes = 1
ports = [8080]
command = ["python3", "{dir}/ids.py", "{ip}", "{port}"]
ready = "tcp {addr}"
[client]
kind = "tcp-line"
ops.generate = { send = "next", ok = { "" = "int" } }
"#;

const SERVER: &str = r#"
import itertools, resource, socketserver, sys

soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
print(soft, flush=True)
resource.setrlimit(resource.RLIMIT_NOFILE, (min(hard, 1000), hard))
ids = itertools.count()

class Handler(socketserver.StreamRequestHandler):
    def handle(self):
        for _ in self.rfile:
            self.wfile.write(b"%d\n" % next(ids))

socketserver.ThreadingTCPServer.request_queue_size = 200
socketserver.ThreadingTCPServer((sys.argv[1], int(sys.argv[2])), Handler).serve_forever()
"#;

#[test]
fn it_applies_to_nodes_but_not_to_clients() {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    std::fs::write(dir.path().join("t.toml"), TEST).unwrap();
    std::fs::write(dir.path().join("ids.py"), SERVER).unwrap();
    shell(dir.path(), "ulimit -Sn 100; $DANSO run t.toml").exits(0);
    let read = |file| std::fs::read_to_string(latest(dir.path()).join(file)).unwrap();
    assert!(!read("history.jsonl").contains("no-connection"));
    assert_eq!(read("nodes/n1/stdout.log"), "100\n");
}
