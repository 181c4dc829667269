//! A node that stops answering is explained with the line of code at which it waits.

use std::path::Path;

use crate::harness::{Ran, briefly, has_programs, latest, results, turn};

const TEST: &str = r#"
workload = "register"
params = { keys = 2, mix = { read = 1, write = 1 } }
load = { processes = 2, rate = 100, time = "3s", timeout = "1s" }
faults = "none"
expect = { deadline = "1s", logs-lack = ["SIGQUIT|Fatal|thread dump"] }

[target]
kind = "process"
nodes = 1
command = COMMAND
ready = "tcp {addr}"
ready-timeout = "60s"

[client]
kind = "http"
[client.ops]
read = { send = "GET /{key}", ok = { 200 = "int", 404 = "nil" } }
write = { send = "PUT /{key} {value}", ok = { 200 = "nil" } }
"#;

/// In each of these stores, the fifth write takes a lock that is never released.
const PYTHON: &str = r#"
import http.server, sys, threading
lock, data, writes = threading.Lock(), {}, []
def compact():
    with lock:  # here
        pass
class Handler(http.server.BaseHTTPRequestHandler):
    def reply(self, status, body=b""):
        self.send_response(status); self.send_header("Content-Length", str(len(body)))
        self.end_headers(); self.wfile.write(body)
    def do_GET(self):
        with lock:
            value = data.get(self.path)
        self.reply(200, value) if value else self.reply(404)
    def do_PUT(self):
        value = self.rfile.read(int(self.headers["Content-Length"]))
        with lock:
            data[self.path] = value; writes.append(value)
            if len(writes) == 5:
                print("compacting", flush=True); compact()
        self.reply(200)
    def log_message(self, *args): pass
http.server.ThreadingHTTPServer((sys.argv[1], int(sys.argv[2])), Handler).serve_forever()
"#;

const GO: &str = r#"
package main
import ("io"; "net/http"; "os"; "sync")
var lock sync.Mutex
var data = map[string][]byte{}
var writes int
func compact() {
    lock.Lock() // here
}
func serve(w http.ResponseWriter, r *http.Request) {
    body, _ := io.ReadAll(r.Body)
    lock.Lock()
    defer lock.Unlock()
    if r.Method == "PUT" {
        data[r.URL.Path] = body
        if writes++; writes == 5 { println("compacting"); compact() }
    } else if data[r.URL.Path] == nil { w.WriteHeader(404) } else { w.Write(data[r.URL.Path]) }
}
func main() { http.ListenAndServe(os.Args[1]+":"+os.Args[2], http.HandlerFunc(serve)) }
"#;

const JAVA: &str = r#"
import com.sun.net.httpserver.*;
import java.util.*;
import java.util.concurrent.*;
public class Store {
    static final Semaphore lock = new Semaphore(1);
    static final Map<String, byte[]> data = new HashMap<>();
    static int writes;
    static void compact() {
        lock.acquireUninterruptibly(); // here
    }
    static void serve(HttpExchange exchange) throws java.io.IOException {
        String key = exchange.getRequestURI().getPath();
        byte[] body = exchange.getRequestBody().readAllBytes();
        lock.acquireUninterruptibly();
        if (body.length > 0) {
            data.put(key, body);
            if (++writes == 5) { System.out.println("compacting"); compact(); }
        }
        byte[] value = data.get(key);
        lock.release();
        exchange.sendResponseHeaders(value == null ? 404 : 200, value == null ? -1 : value.length);
        if (value != null) exchange.getResponseBody().write(value);
        exchange.close();
    }
    public static void main(String[] args) throws Exception {
        var server = HttpServer.create(new java.net.InetSocketAddress(args[0], Integer.parseInt(args[1])), 0);
        server.createContext("/", Store::serve);
        server.setExecutor(Executors.newCachedThreadPool());
        server.start();
    }
}
"#;

/// Writes the program, runs the `build` script, and tests the `command`.
fn run(dir: &Path, (file, program): (&str, &str), build: &str, command: &str) -> Ran {
    std::fs::write(dir.join(file), program).unwrap();
    std::fs::write(dir.join("stuck.toml"), TEST.replace("COMMAND", command)).unwrap();
    briefly(dir, &format!("{build}\n$DANSO run stuck.toml --seed 1"))
}

/// Fails unless the deadlock is explained with its line, and the dump counts for nothing else.
#[track_caller]
fn assert_explained(file: &str, program: &str, build: &str, command: &str) {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    let ran = run(dir.path(), (file, program), build, command);
    let line = program.lines().position(|line| line.ends_with(" here")).unwrap() + 1;
    ran.exits(2).says("? Node n1 stopped answering at ").says("without any fault");
    ran.says("log: compacting").says(&format!("{file}:{line} in "));
    let run = latest(dir.path());
    let read = |name: &str| std::fs::read_to_string(run.join(name)).unwrap();
    assert!(read("nodes/n1/stacks.log").contains(file), "{}", ran.out);
    assert!(!(read("nodes/n1/stderr.log") + &read("nodes/n1/stdout.log")).contains("compact "));
    assert!(!read("history.jsonl").contains("node-crashed"));
    assert!(read("report.html").contains(&format!("{file}:{line} in ")));
    assert_eq!(std::fs::read_dir(run.join("nodes/n1/data")).unwrap().count(), 0, "a core dump");
}

const RUN_PYTHON: &str = r#"["python3", "{dir}/store.py", "{ip}", "{port}"]"#;

#[test]
fn a_deadlock_in_python_shows_its_line() {
    assert_explained("store.py", PYTHON, "ulimit -c hard", RUN_PYTHON);
}

#[test]
fn a_deadlock_in_go_shows_its_line() {
    if has_programs(&["go"]) {
        let command = r#"["sh", "-c", "{dir}/store {ip} {port}; sleep 60"]"#;
        assert_explained("store.go", GO, "go build -o store store.go", command);
    }
}

#[test]
fn a_deadlock_in_java_shows_its_line() {
    if has_programs(&["javac"]) {
        let command = r#"["java", "-cp", "{dir}", "Store", "{ip}", "{port}"]"#;
        assert_explained("Store.java", JAVA, "javac Store.java", command);
    }
}

#[test]
fn a_program_that_prints_no_stacks_shows_the_states_of_its_threads() {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    let ignores_variables = RUN_PYTHON.replace(r#""python3","#, r#""python3", "-E","#);
    let ran = run(dir.path(), ("store.py", PYTHON), "", &ignores_variables);
    ran.exits(2).says("stopped answering").says("sleeping");
    // Python names its threads since version 3.14.
    let groups = [r#"threads of n1, named "Thread-…""#, r#"threads of n1, named "python"#];
    assert!(groups.iter().any(|group| ran.out.contains(group)), "{}", ran.out);
}

#[test]
fn secrets_in_stacks_are_masked() {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    let program =
        PYTHON.replace("def compact", "def open_sesame").replace("compact()", "open_sesame()");
    let test =
        TEST.replace("kind = \"http\"", "kind = \"http\"\nheaders = { X-Key = \"{env:KEY}\" }");
    std::fs::write(dir.path().join("store.py"), program).unwrap();
    std::fs::write(dir.path().join("stuck.toml"), test.replace("COMMAND", RUN_PYTHON)).unwrap();
    let ran = briefly(dir.path(), "KEY=open_sesame $DANSO run stuck.toml");
    ran.exits(2).says("in {env:KEY}");
    let found = briefly(dir.path(), "grep -r open_sesame danso-runs/latest/");
    assert!(!ran.out.contains("open_sesame") && found.code == Some(1), "{}", found.out);
}

#[test]
fn a_healthy_twin_is_valid_and_has_no_stacks() {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    let program = PYTHON.replace("threading.Lock()", "threading.RLock()");
    run(dir.path(), ("store.py", &program), "", RUN_PYTHON).exits(0);
    let run = latest(dir.path());
    assert!(!run.join("nodes/n1/stacks.log").exists(), "{}", results(&run));
}

#[test]
fn a_node_that_never_answers_shows_its_line() {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    let program = PYTHON.replace("def compact", "lock.acquire()\ndef compact");
    let ran = run(dir.path(), ("store.py", &program), "", RUN_PYTHON);
    ran.exits(2).says("? Node n1 never answered ").says("threads of n1: store.py:");
}

#[test]
fn a_later_fault_is_not_blamed_for_a_deadlock() {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    let pause = "[[fault]]\nkind = \"pause\"\nargs = { nodes = [\"n1\"], at = [\"2s\"], for = \"200ms\" }\n";
    let test = TEST.replace("faults = \"none\"\n", "").replace("COMMAND", RUN_PYTHON) + pause;
    std::fs::write(dir.path().join("store.py"), PYTHON).unwrap();
    std::fs::write(dir.path().join("stuck.toml"), test).unwrap();
    let ran = briefly(dir.path(), "$DANSO run stuck.toml --seed 1");
    ran.exits(1)
        .says("✗ Node n1 stopped answering at ")
        .says("before any fault")
        .says("in compact");
}

#[test]
fn a_wrong_result_without_a_fault_or_an_overlap_shows_the_requests() {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    let test =
        TEST.replace("processes = 2", "processes = 1").replace("GET /{key}", "GET /kv/{key}");
    std::fs::write(dir.path().join("store.py"), PYTHON.replace("== 5", "== -1")).unwrap();
    std::fs::write(dir.path().join("t.toml"), test.replace("COMMAND", RUN_PYTHON)).unwrap();
    let ran = briefly(dir.path(), "$DANSO run t.toml --seed 1");
    ran.exits(1).says("no fault and no overlap").says("GET /kv/{key}").says("PUT /{key} {value}");
}
