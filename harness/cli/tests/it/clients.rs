//! Protocol clients in complete runs: TLS, logins and secrets, and responses of queues that can be
//! mistaken for losses. Real servers are used where they are installed.

use std::path::Path;
use std::process::{Child, Command, Stdio};

use danso_testing::wait::until;

use crate::harness::{DANSO, Ran, danso, free_port, has_programs, latest, project, turn};

/// The variable with the password of all servers here. danso knows only its name.
const PASSWORD: &str = "DANSO_TEST_PASSWORD";
const VALUE: &str = "correct-horse-battery";

/// `cert.pem` and `key.pem` of a server called db.example.
fn certificate(dir: &Path) {
    let key = rcgen::KeyPair::generate().unwrap();
    let mut params = rcgen::CertificateParams::new(["db.example".to_owned()]).unwrap();
    // With the same extensions as `openssl req -x509` sets.
    params.is_ca = rcgen::IsCa::Ca(rcgen::BasicConstraints::Unconstrained);
    std::fs::write(dir.join("cert.pem"), params.self_signed(&key).unwrap().pem()).unwrap();
    std::fs::write(dir.join("key.pem"), key.serialize_pem()).unwrap();
}

/// Runs danso with the password in its environment.
fn with_password(dir: &Path, args: &[&str]) -> Ran {
    let mut command = Command::new(DANSO);
    Ran::new(&command.args(args).current_dir(dir).env(PASSWORD, VALUE).output().unwrap())
}

/// Fails if a file below this folder contains the password.
fn keeps_the_secret(dir: &Path) {
    let mut files = 0;
    let mut folders = vec![dir.to_owned()];
    while let Some(folder) = folders.pop() {
        for entry in std::fs::read_dir(folder).unwrap() {
            let path = entry.unwrap().path();
            if path.is_dir() {
                folders.push(path);
            } else if path.is_file() {
                files += 1;
                let bytes = std::fs::read(&path).unwrap();
                let reported = bytes.windows(VALUE.len()).any(|window| window == VALUE.as_bytes());
                assert!(!reported, "{} has the password", path.display());
            }
        }
    }
    assert!(files > 3, "{files} files below {}", dir.display());
}

/// A transaction that fails because of a `WATCH` returns nil, like many a success.
#[test]
fn redis_with_tls_and_a_password_refuses_transactions() {
    if !has_programs(&["redis-server"]) {
        return;
    }
    let _turn = turn();
    let dir = tempfile::tempdir().unwrap();
    certificate(dir.path());
    let test = r#"
        workload = "set"
        load = { processes = 6, rate = 400, time = "2s", timeout = "30s" }
        [target]
        kind = "process"
        nodes = 1
        ports = [6379]
        command = ["sh", "-c", '''exec redis-server --port 0 --tls-port {port} --bind {ip} \
            --tls-cert-file {dir}/cert.pem --tls-key-file {dir}/key.pem \
            --tls-ca-cert-file {dir}/cert.pem --tls-auth-clients no \
            --requirepass "$DANSO_TEST_PASSWORD" --dir {data} --save ""''']
        ready = "tcp {addr}"
        [client]
        kind = "redis"
        tls = { ca = "cert.pem", server-name = "db.example" }
        password = "{env:DANSO_TEST_PASSWORD}"
        [client.ops]
        read = { send = "SMEMBERS all", ok = "each int" }
        add.steps = [
            { send = "WATCH all", ok = "nil" },
            { send = "SCARD all", ok = "nil" },
            { send = "MULTI", ok = "nil" },
            { send = "SADD all {value}", ok = "nil" },
            { send = "EXEC", ok = "nil" },
        ]
        "#;
    std::fs::write(dir.path().join("t.toml"), test).unwrap();
    with_password(dir.path(), &["run", "t.toml"]).exits(0).says("valid");
    let run = latest(dir.path());
    keeps_the_secret(&run);
    let history = std::fs::read_to_string(run.join("history.jsonl")).unwrap();
    assert!(history.contains("transaction-aborted"), "no transaction was ever refused");
    let plan = std::fs::read_to_string(run.join("plan.json")).unwrap();
    assert!(plan.contains("{env:DANSO_TEST_PASSWORD}"), "{plan}");

    // Reported before anything starts, with the position in the file.
    let unset = danso(dir.path(), &["run", "t.toml"]);
    unset.exits(254).says("t.toml:16:").says("DANSO_TEST_PASSWORD is not set");
}

/// An HTTPS server that requires a token, which it returns for the right password.
const SERVER: &str = r#"
import http.server, json, ssl, sys

class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    elements = []

    def answer(self):
        body = self.rfile.read(int(self.headers.get("content-length", 0))).decode()
        known = self.headers.get("authorization")
        status, said = 200, "null"
        if self.path == "/login":
            good = self.headers.get("x-key") == "correct-horse-battery"
            status, said = (200, '{"token": "t1"}') if good else (403, self.headers.get("x-key"))
        elif self.path == "/ready":
            pass
        elif known != "Bearer t1":
            status = 401
        elif self.path == "/add":
            self.elements.append(int(body))
        else:
            said = json.dumps(self.elements)
        self.send_response(status)
        self.send_header("content-length", str(len(said)))
        self.end_headers()
        self.wfile.write(said.encode())

    do_GET = do_POST = answer

    def log_message(self, *_):
        pass

server = http.server.ThreadingHTTPServer(("127.0.0.1", int(sys.argv[1])), Handler)
context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain("cert.pem", "key.pem")
server.socket = context.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
server.serve_forever()
"#;

/// A process that ends with the test.
struct Running(Child);

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[test]
fn https_with_a_token_that_a_login_saves() {
    let _turn = turn();
    let dir = tempfile::tempdir().unwrap();
    certificate(dir.path());
    let port = free_port();
    std::fs::write(dir.path().join("server.py"), SERVER).unwrap();
    let mut server = Command::new("python3");
    server.args(["server.py", &port.to_string()]).current_dir(dir.path());
    // It logs clients that do not trust it.
    server.stderr(Stdio::null());
    let _server = Running(server.spawn().unwrap());
    let test = format!(
        r#"
        workload = "set"
        load = {{ processes = 3, rate = 100, time = "1s", timeout = "30s" }}
        [target]
        kind = "external"
        addresses = ["127.0.0.1:{port}"]
        ready = "GET https://{{addr}}/ready"
        [client]
        kind = "http"
        tls = {{ ca = "cert.pem", server-name = "db.example" }}
        headers = {{ Authorization = "Bearer {{token}}" }}
        [[client.ops.add.steps]]
        send = "POST /login"
        headers = {{ X-Key = "{{env:DANSO_TEST_PASSWORD}}" }}
        save = {{ token = "json | at /token" }}
        effect = false
        [[client.ops.add.steps]]
        send = "POST /add {{value}}"
        ok = {{ 200 = "nil" }}
        [[client.ops.read.steps]]
        send = "POST /login"
        headers = {{ X-Key = "{{env:DANSO_TEST_PASSWORD}}" }}
        save = {{ token = "json | at /token" }}
        effect = false
        [[client.ops.read.steps]]
        send = "GET /all"
        ok = {{ 200 = "json" }}
        "#
    );
    std::fs::write(dir.path().join("t.toml"), &test).unwrap();
    with_password(dir.path(), &["run", "t.toml"]).exits(0).says("valid");
    keeps_the_secret(&latest(dir.path()));
    // A client that does not trust the certificate fails before the load begins.
    let other = test.replace("db.example", "other.example");
    std::fs::write(dir.path().join("t.toml"), other).unwrap();
    let refused = with_password(dir.path(), &["run", "t.toml", "--set", "target.ready-timeout=1s"]);
    refused.exits(255).says("not valid for name");
}

/// The drain of `danso run redis-streams` leaves no messages, however many there are.
#[test]
fn redis_streams_are_drained_to_the_end() {
    if !has_programs(&["redis-server", "redis-cli"]) {
        return;
    }
    let dir = tempfile::tempdir().unwrap();
    let socket = dir.path().join("s");
    let mut server = Command::new("redis-server");
    server.args(["--port", "0", "--save", "", "--unixsocket"]).arg(&socket);
    server.current_dir(dir.path()).stdout(Stdio::null());
    let _server = Running(server.spawn().unwrap());
    let ask = |words: &[&str]| {
        let mut client = Command::new("redis-cli");
        let out = client.arg("-s").arg(&socket).args(words).output().unwrap();
        String::from_utf8(out.stdout).unwrap().trim().to_owned()
    };
    until("Redis answers", || ask(&["ping"]) == "PONG");
    let file = project().join("targets/external/redis-streams.toml");
    let file: toml::Value = toml::from_str(&std::fs::read_to_string(file).unwrap()).unwrap();
    let script = file["client"]["ops"]["drain"]["send"][1].as_str().unwrap().to_owned();
    assert_eq!(ask(&["xgroup", "create", "0", "all", "0", "mkstream"]), "OK");
    let fill = "for i = 1, 25000 do redis.call('XADD', KEYS[1], '*', 'message', i) end \
                redis.call('XREADGROUP', 'GROUP', 'all', 'c', 'COUNT', 1500, 'STREAMS', KEYS[1], '>')";
    ask(&["eval", fill, "1", "0"]);
    let drained: serde_json::Value =
        serde_json::from_str(&ask(&["eval", &script, "1", "0"])).unwrap();
    let list = |name: &str| drained[name].as_array().unwrap().clone();
    let mut all = [list("values"), list("left")].concat();
    all.sort_by_key(serde_json::Value::as_i64);
    // Messages held by the consumer stay as long as it may still acknowledge them.
    assert!(list("values").len() >= 23_500);
    assert_eq!(all, (1..=25_000).map(serde_json::Value::from).collect::<Vec<_>>());
}

/// A queue that dead-letters messages after two deliveries, with frames half as long as danso's.
#[test]
#[ignore = "nightly"]
fn rabbitmq_gives_messages_up() {
    if !has_programs(&["rabbitmq-server"]) {
        return;
    }
    let _turn = turn();
    let dir = tempfile::tempdir().unwrap();
    let start = project().join("targets/external/rabbitmq/start");
    let test = format!(
        r#"
        workload = "queue"
        params = {{ partitions = 1, order = "none", ack = 50, nack = 50 }}
        load = {{ processes = 8, rate = 100, time = "8s", timeout = "30s" }}
        [target]
        kind = "process"
        nodes = 1
        ports = [5672, 25672, 4369]
        command = ["{}", "{{name}}", "{{ip}}", "{{data}}", "{{conf}}"]
        ready = "log Server startup complete"
        ready-timeout = "100s"
        [target.files]
        "rabbitmq.conf" = """
        listeners.tcp.1 = {{ip}}:{{port}}
        loopback_users = none
        frame_max = 65536
        log.console.level = info
        """
        [client]
        kind = "amqp"
        arguments = {{ x-queue-type = "quorum", x-delivery-limit = 2 }}
        "#,
        start.display()
    );
    std::fs::write(dir.path().join("t.toml"), test).unwrap();
    danso(dir.path(), &["run", "t.toml"]).exits(0).says("valid");
    let history = std::fs::read_to_string(latest(dir.path()).join("history.jsonl")).unwrap();
    let mut listings =
        history.lines().filter(|line| line.contains("dead-letters") && line.contains("\"ok\""));
    assert!(listings.any(|line| !line.contains("[]")), "nothing was given up");
}

/// The seed of a user's key, and its public key for the server: computed with RFC 8032's own code.
const SEED: &str = "SUAAOBYHA4DQOBYHA4DQOBYHA4DQOBYHA4DQOBYHA4DQOBYHA4DQOBZ5FE";
const PUBLIC: &str = "UDVEU3DD4KOFECV66VIHWEZOYX4ZKR3WV27L464SIIPOU2IUI3JCYSJF";

/// TLS that begins after the server's first line, and a key instead of a password.
#[test]
fn nats_with_tls_and_a_key() {
    if !has_programs(&["nats-server"]) {
        return;
    }
    let _turn = turn();
    let dir = tempfile::tempdir().unwrap();
    certificate(dir.path());
    let test = r#"
        workload = "queue"
        params = { partitions = 1, order = "none" }
        load = { processes = 4, rate = 100, time = "2s", timeout = "10s" }
        [target]
        kind = "process"
        nodes = 1
        ports = [4222]
        command = ["nats-server", "-c", "{conf}/nats.conf"]
        ready = "log Server is ready"
        [target.files]
        "nats.conf" = """
        host: "{ip}"
        port: {port}
        jetstream { store_dir: "{data}" }
        tls { cert_file: "{dir}/cert.pem", key_file: "{dir}/key.pem" }
        authorization { users = [ { nkey: PUBLIC } ] }
        """
        [client]
        kind = "nats"
        tls = { ca = "cert.pem", server-name = "db.example" }
        nkey = "{env:DANSO_TEST_PASSWORD}"
        "#;
    std::fs::write(dir.path().join("t.toml"), test.replace("PUBLIC", PUBLIC)).unwrap();
    let run = |seed: &str| {
        let mut command = Command::new(DANSO);
        command.env("PATH", crate::harness::search_path());
        command.args(["run", "t.toml"]).current_dir(dir.path()).env(PASSWORD, seed);
        Ran::new(&command.output().unwrap())
    };
    run(SEED).exits(0).says("valid");
    let mut wrong = SEED.to_owned();
    wrong.pop();
    run(&wrong).exits(254).says("begins with SU");
}
