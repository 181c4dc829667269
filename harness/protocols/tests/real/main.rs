//! Decodes the traffic between real servers and real drivers, which passes through a relay.

mod amqp;
mod http2;
mod kafka;
mod mongodb;
mod mysql;
mod nats;

use std::collections::BTreeMap;
use std::io::{Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::os::unix::fs::MetadataExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{LazyLock, Mutex};

use danso_protocols::{Decoder, Event, Side, TopicNames};
use danso_testing::{require, wait};

const PYTHON: &str = "/usr/bin/python3";
const HOST: &str = "127.0.0.1";

/// Ids are random, so all tests can share their names.
static TOPICS: LazyLock<TopicNames> = LazyLock::new(TopicNames::default);

/// A server, which ends when this is dropped.
struct Server {
    child: Child,
    port: u16,
}

impl Server {
    /// Starts `command` with a free port as its last argument.
    fn start(command: &mut Command) -> Server {
        let port = listen().1;
        command.arg(port.to_string()).stdout(Stdio::null()).stderr(Stdio::null());
        let server = Server { child: command.spawn().expect("a server"), port };
        wait::until("the server listens", || TcpStream::connect((HOST, port)).is_ok());
        server
    }

    /// The calls of a client, as `NAME -> STATUS`, with `!` before those with effects. `PORT` in
    /// its arguments is replaced.
    fn calls(&self, program: &str, arguments: &[&str]) -> Vec<String> {
        self.calls_through(&listen().0, program, arguments)
    }

    /// As `calls`, for a server that has to know the address of the relay.
    fn calls_through(
        &self,
        listener: &TcpListener,
        program: &str,
        arguments: &[&str],
    ) -> Vec<String> {
        let port = listener.local_addr().expect("an address").port();
        let (calls, is_done) = (Mutex::new(Vec::new()), AtomicBool::new(false));
        let output = std::thread::scope(|scope| {
            scope.spawn(|| {
                let clients = listener.incoming().flatten();
                for client in clients.take_while(|_| !is_done.load(Ordering::SeqCst)) {
                    let calls = &calls;
                    scope.spawn(move || relay(&client, self.port, calls));
                }
            });
            let arguments = arguments.iter().map(|text| text.replace("PORT", &port.to_string()));
            let output = Command::new(program).args(arguments).output();
            is_done.store(true, Ordering::SeqCst);
            // This wakes the thread that accepts connections.
            let _ = TcpStream::connect((HOST, port));
            output.expect("a client")
        });
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        calls.into_inner().expect("the calls")
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        // Unlike SIGKILL, this lets PostgreSQL end its own children.
        let _ = Command::new("sh").args(["-c", &format!("kill {}", self.child.id())]).status();
        let _ = self.child.wait();
    }
}

fn listen() -> (TcpListener, u16) {
    let listener = TcpListener::bind((HOST, 0)).expect("a free port");
    let port = listener.local_addr().expect("an address").port();
    (listener, port)
}

/// Forwards one connection until it ends. Bytes are decoded before they are forwarded, so that a
/// reply never precedes its request.
fn relay(client: &TcpStream, port: u16, calls: &Mutex<Vec<String>>) {
    let server = TcpStream::connect((HOST, port)).expect("a connection");
    let state = Mutex::new((Decoder::new(TOPICS.clone()), BTreeMap::new()));
    let decode = |side, mut bytes: &[u8]| {
        let (decoder, positions) = &mut *state.lock().expect("the decoder");
        let mut calls = calls.lock().expect("the calls");
        while !bytes.is_empty() {
            let (used, event) = decoder.feed(side, bytes);
            bytes = &bytes[used..];
            match event {
                Some(Event::Request(it)) => {
                    positions.insert(it.id, calls.len());
                    calls.push(format!("{}{}", if it.has_effect { "!" } else { "" }, it.name));
                }
                Some(Event::Reply(it)) => calls[positions[&it.id]] += &format!(" -> {}", it.status),
                None => {}
            }
        }
    };
    let forward = |side, mut from: &TcpStream, mut to: &TcpStream| {
        let mut buffer = [0; 4096];
        while let Ok(length @ 1..) = from.read(&mut buffer) {
            decode(side, &buffer[..length]);
            let _ = to.write_all(&buffer[..length]);
        }
        let _ = to.shutdown(Shutdown::Write);
    };
    std::thread::scope(|scope| {
        scope.spawn(|| forward(Side::Client, client, &server));
        forward(Side::Server, &server, client);
    });
}

fn runs(program: &str, arguments: &[&str]) -> bool {
    Command::new(program).args(arguments).output().is_ok_and(|output| output.status.success())
}

/// The path of a file that `ci/external/install` has installed.
fn installed(file: &str) -> Option<String> {
    let cache = std::env::var("HOME").map(|home| format!("{home}/.cache/danso-external"));
    let prefixes = [std::env::var("DANSO_EXTERNAL"), Ok("/opt/danso-external".to_owned()), cache];
    let mut paths = prefixes.into_iter().flatten().map(|prefix| format!("{prefix}/{file}"));
    paths.find(|path| Path::new(path).exists())
}

fn postgres_programs() -> Option<PathBuf> {
    let versions = std::fs::read_dir("/usr/lib/postgresql").ok()?.flatten();
    versions.map(|entry| entry.path().join("bin")).filter(|bin| bin.join("initdb").exists()).max()
}

fn start_postgres(programs: &Path, folder: &Path) -> Server {
    let id = |option| {
        let output = Command::new("id").args([option, "postgres"]).output().expect("id");
        String::from_utf8_lossy(&output.stdout).trim().parse().expect("the user postgres")
    };
    // PostgreSQL refuses to run as root.
    let owner = (folder.metadata().expect("a folder").uid() == 0).then(|| (id("-u"), id("-g")));
    std::os::unix::fs::chown(folder, owner.map(|(user, _)| user), None).expect("a new owner");
    let command = |program| {
        let mut command = Command::new(programs.join(program));
        if let Some((user, group)) = owner {
            command.uid(user).gid(group);
        }
        command.current_dir(folder).args(["-D", "data"]);
        command
    };
    let output =
        command("initdb").args(["-U", "me", "-A", "trust", "-N"]).output().expect("initdb");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let server = Server::start(command("postgres").args(["-F", "-h", HOST, "-k", "", "-p"]));
    let (is_ready, port) = (programs.join("pg_isready"), server.port.to_string());
    wait::until("PostgreSQL is ready", || {
        runs(&is_ready.to_string_lossy(), &["-h", HOST, "-p", &port])
    });
    server
}

const PSYCOPG: &str = r#"
import contextlib, psycopg2
db = psycopg2.connect(host="127.0.0.1", port=PORT, user="me", dbname="postgres")
db.autocommit = True
run = db.cursor().execute
run("CREATE TEMP TABLE t (id int UNIQUE, note text)")
run("SELECT 1")
db.autocommit = False
run("INSERT INTO t VALUES (%s, %s)", (-1, "it's \\ private"))
run("UPDATE t SET note = %s WHERE id = %s", ("a", 2))
db.commit()
db.autocommit = True
with contextlib.suppress(psycopg2.IntegrityError):
    run("INSERT INTO t VALUES (%s, %s)", (-1, None))
run("SELECT note FROM t WHERE id IN (%s, %s)", (-1, 2))
run("LISTEN jobs; NOTIFY jobs, 'private'")
"#;

const ASYNCPG: &str = r#"
import asyncio, asyncpg, contextlib
async def main():
    db = await asyncpg.connect(host="127.0.0.1", port=PORT, user="me", database="postgres")
    await db.execute("CREATE TEMP TABLE t (id int UNIQUE, note text)")
    await db.fetchval("SELECT 1")
    with contextlib.suppress(asyncpg.PostgresError):
        await db.prepare("SELECT a FROM missing")
    async with db.transaction():
        await db.execute("INSERT INTO t VALUES ($1, $2)", -1, "private")
        await db.execute("UPDATE t SET note = $1 WHERE id = $2", "a", 2)
    with contextlib.suppress(asyncpg.UniqueViolationError):
        await db.execute("INSERT INTO t VALUES ($1, $2)", -1, None)
    await db.fetch("SELECT note FROM t WHERE id IN ($1, $2)", -1, 2)
    await db.execute("LISTEN jobs; NOTIFY jobs, 'private'")
    await db.close()
asyncio.run(main())
"#;

#[test]
fn postgres_drivers_give_the_same_names() {
    let programs = require!(postgres_programs(), "PostgreSQL: ci/external/install postgres");
    let has_drivers = runs(PYTHON, &["-c", "import asyncpg, psycopg2"]);
    require!(has_drivers, "asyncpg and psycopg2: ci/external/install compose");
    let folder = tempfile::tempdir().unwrap();
    let server = start_postgres(&programs, folder.path());
    let expected = [
        "StartupMessage -> OK",
        "!DDL -> CREATE TABLE",
        "BEGIN -> BEGIN",
        "INSERT INTO t VALUES (?, ?) -> INSERT 0 1",
        "UPDATE t SET note = ? WHERE id = ? -> UPDATE 0",
        "!COMMIT (INSERT t, UPDATE t) -> COMMIT",
        "!INSERT INTO t VALUES (?, ?) -> error 23505",
        "SELECT note FROM t WHERE id IN (?) -> SELECT 1",
        "!LISTEN jobs; NOTIFY jobs, ? -> NOTIFY",
        "!NOTIFY jobs",
    ];
    assert_eq!(server.calls(PYTHON, &["-c", PSYCOPG]), expected);
    assert_eq!(server.calls(PYTHON, &["-c", ASYNCPG]), expected);
}

const REDIS_PY: &str = r#"
import redis
store = redis.Redis("127.0.0.1", PORT, password="private", db=1)
store.ping()
store.set("payout:17", "private")
store.pipeline().rpush("due", 17).sadd("seller:3", 17).execute()
store.lpop("empty")
"#;

const REDIS_SUBSCRIBER: &str = r#"
import redis
store = redis.Redis("127.0.0.1", PORT, password="private")
subscriber = store.pubsub()
subscriber.psubscribe("news:*")
next(subscriber.listen())
store.publish("news:17", "private")
next(subscriber.listen())
"#;

const REDIS_CLI: &str = "printf '%s\\n' PING 'SET payout:8 private' MULTI 'RPUSH due 8' \
    'SADD seller:4 8' EXEC 'LPOP empty' | redis-cli -3 -h 127.0.0.1 -p PORT -a private";

#[test]
fn redis_drivers_give_the_same_names() {
    let has_redis = runs("redis-server", &["--version"]) && runs("redis-cli", &["--version"]);
    require!(has_redis, "Redis: ci/external/install redis");
    require!(runs(PYTHON, &["-c", "import redis"]), "redis-py: ci/external/install compose");
    let folder = tempfile::tempdir().unwrap();
    let arguments = ["--bind", HOST, "--save", "", "--requirepass", "private", "--port"];
    let server = Server::start(Command::new("redis-server").current_dir(&folder).args(arguments));
    let expected =
        ["!SET payout:# -> OK", "!MULTI (RPUSH due, SADD seller:#) -> array", "!LPOP empty -> nil"];
    let python = |script| {
        let mut calls = server.calls(PYTHON, &["-c", script]);
        // Only later versions of redis-py send it.
        calls.retain(|call| !call.starts_with("CLIENT SETINFO"));
        calls
    };
    let after = |handshake| [&["AUTH -> OK", handshake][..], &expected].concat();
    assert_eq!(python(REDIS_PY), after("SELECT -> OK"));
    assert_eq!(server.calls("sh", &["-c", REDIS_CLI]), after("HELLO -> array"));
    let published = ["AUTH -> OK", "AUTH -> OK", "!PUBLISH news:# -> integer", "!message news:#"];
    assert_eq!(python(REDIS_SUBSCRIBER), published);
}

const HTTP_SERVER: &str = r#"
import http.server, sys
class Handler(http.server.SimpleHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        self.send_response(204)
        self.end_headers()
http.server.ThreadingHTTPServer(("127.0.0.1", int(sys.argv[1])), Handler).serve_forever()
"#;

const HTTP_CLIENT: &str = r#"
import http.client
server = http.client.HTTPConnection("127.0.0.1", PORT)
for request in [("GET", "/?key=private"), ("POST", "/v1/book_car/op-7", "private")]:
    server.request(*request)
    server.getresponse().read()
"#;

const CURL: &str = "curl -sS --noproxy '*' -u me:private 127.0.0.1:PORT/?key=private --next \
    --noproxy '*' -H 'Expect: 100-continue' -d private 127.0.0.1:PORT/v1/book_car/8";

#[test]
fn http_clients_give_the_same_names() {
    require!(runs(PYTHON, &["--version"]), "Python: apt-get install python3");
    require!(runs("curl", &["--version"]), "curl: apt-get install curl");
    let folder = tempfile::tempdir().unwrap();
    let server = Server::start(Command::new(PYTHON).current_dir(&folder).args(["-c", HTTP_SERVER]));
    let expected = ["GET / -> 200", "!POST /v1/book_car/# -> 204"];
    assert_eq!(server.calls(PYTHON, &["-c", HTTP_CLIENT]), expected);
    assert_eq!(server.calls("sh", &["-c", CURL]), expected);
}
