//! Servers that respond, send wrong replies, close the connection, or never respond.

mod redirections;

use std::sync::Mutex;

use danso_vocab::{NodeId, Process};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use super::*;
use crate::cluster_view::Host;

const TABLE: &str = r#"{
    "max-response": 1000,
    "fail": ["WRONGPASS"],
    "ops": {
        "read": {"send": "GET {key}", "ok": "int"},
        "write": {"send": ["SET", "{key}", "{value}"], "ok": "expect OK | nil", "fail": ["ERR full"]},
        "cas": {"send": "EVAL x 1 {key} {old} {new}", "ok": "expect 1 | nil"},
        "all": {"send": "SMEMBERS all", "ok": "each int"},
        "swap": {"steps": [
            {"send": "GET {key}", "ok": "nil", "save": {"before": "int"}, "effect": false},
            {"send": "SET {key} {before}", "ok": "nil"},
            {"send": "WAIT 1 10", "ok": "at-least 1 | nil"}
        ]}
    }
}"#;

fn settings(text: &str) -> Value {
    danso_vocab::codec::json::from_str(text).unwrap()
}

/// The commands that a server received, by connection.
type Received = Arc<Mutex<Vec<Vec<String>>>>;

/// A server that responds to each command with the next of these bytes, and closes the connection
/// at an empty one.
async fn server(answers: Vec<Vec<u8>>) -> (u16, Received) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    let received = Received::default();
    let output = received.clone();
    tokio::spawn(async move {
        let mut answers = answers.into_iter();
        loop {
            let (mut stream, _) = listener.accept().await.unwrap();
            output.lock().unwrap().push(Vec::new());
            let mut bytes = [0; 4096];
            while let Ok(count @ 1..) = stream.read(&mut bytes).await {
                let command = String::from_utf8_lossy(&bytes[..count]).replace("\r\n", " ");
                output.lock().unwrap().last_mut().unwrap().push(command);
                let answer = answers.next().unwrap_or_default();
                if answer.is_empty() || stream.write_all(&answer).await.is_err() {
                    break;
                }
            }
        }
    });
    (port, received)
}

fn client(table: &str, port: u16) -> Box<dyn Client> {
    let hosts = vec![Host::external(NodeId(1), "127.0.0.1", port)];
    let cluster = ClusterView { hosts, home: 0, process: Process(0) };
    Redis::new(&settings(table), &Settings::new()).unwrap().client(cluster)
}

fn output(outcome: Outcome) -> String {
    match outcome {
        Outcome::Ok(value) => format!("ok {value}"),
        Outcome::Fail(why) => format!("fail {why}"),
        Outcome::Info(why) => format!("info {why}"),
    }
}

/// The outcomes of calls with these responses, and the number of connections.
async fn outcomes(answers: &[&[u8]], calls: &[Call]) -> (Vec<String>, usize) {
    let (port, received) = server(answers.iter().map(|answer| answer.to_vec()).collect()).await;
    let mut client = client(TABLE, port);
    let mut outcomes = Vec::new();
    for call in calls {
        outcomes.push(output(client.invoke(call).await));
    }
    let connections = received.lock().unwrap().len();
    (outcomes, connections)
}

fn read() -> Call {
    Call::new("read", ()).on("k")
}

fn write() -> Call {
    Call::new("write", 3).on("k")
}

#[tokio::test]
async fn each_reply_has_its_outcome() {
    let cas = Call::new("cas", Value::from([1, 2])).on("k");
    let all = Call::new("all", ());
    for (call, answer, want) in [
        (read(), "$1\r\n7\r\n", "ok 7"),
        (read(), "$-1\r\n", "ok nil"),
        (read(), "$1\r\nx\r\n", "info bad-response: `x` is not an integer"),
        (write(), "+OK\r\n", "ok nil"),
        (write(), "$-1\r\n", "fail mismatch: expected \"OK\", got nil"),
        (write(), "-READONLY You can't\r\n", "fail READONLY"),
        (write(), "-LOADING it\r\n", "fail LOADING"),
        (write(), "-ERR full\r\n", "fail ERR"),
        (write(), "-ERR what\r\n", "info ERR what"),
        (write(), "-WRONGPASS no\r\n", "fail WRONGPASS"),
        (cas.clone(), ":1\r\n", "ok nil"),
        (cas.clone(), ":0\r\n", "fail mismatch: expected 1, got 0"),
        // A script may have written before one of its commands was rejected.
        (cas, "-READONLY script\r\n", "info READONLY script"),
        (all.clone(), "*2\r\n$1\r\n1\r\n$2\r\n20\r\n", "ok [1 20]"),
        (all.clone(), "*0\r\n", "ok []"),
        (all.clone(), "*2\r\n$1\r\n1\r\n-OOM x\r\n", "info bad-response: an error within: OOM"),
        (all, "*1\r\n$2\r\n\u{80}\r\n", "info bad-response: `\u{80}` is not an integer"),
        (write(), "", "info broken-connection"),
    ] {
        let (outcomes, _) = outcomes(&[answer.as_bytes()], &[call]).await;
        assert_eq!(outcomes, [want], "{answer}");
    }
    let (outcomes, _) = outcomes(&[b"$1\r\n\xff\r\n"], &[read()]).await;
    assert_eq!(outcomes, ["info bad-response: a string is not UTF-8"]);
}

#[tokio::test]
async fn nothing_is_sent_without_a_connection() {
    let port = super::super::socket::script::unused_port();
    assert_eq!(output(client(TABLE, port).invoke(&write()).await), "fail no-connection");
}

#[tokio::test]
async fn hostile_replies_are_info_and_bounded() {
    let long = [b"$900000000\r\n".to_vec(), vec![b'x'; 5_000]].concat();
    let many = b"*2000000000\r\n".to_vec();
    let endless = b":1\r\n".repeat(1_000);
    let deep = b"*1\r\n".repeat(200);
    for answer in [long, many, endless, deep, b"HTTP/1.1 200 OK\r\n\r\n".to_vec()] {
        let (port, received) = server(vec![answer.clone(), b"$1\r\n5\r\n".to_vec()]).await;
        let mut client = client(TABLE, port);
        let call = Call::new("all", ());
        let first = tokio::time::timeout(std::time::Duration::from_secs(2), client.invoke(&call));
        if let Ok(first) = first.await {
            assert!(matches!(first, Outcome::Info(_)), "{first:?}");
        }
        // Whatever its outcome, the next call receives its own reply.
        assert_eq!(output(client.invoke(&read()).await), "ok 5");
        assert_eq!(received.lock().unwrap().len(), 2);
    }
}

#[tokio::test]
async fn a_connection_is_kept_until_it_breaks_or_is_out_of_step() {
    let five: &[u8] = b"$1\r\n5\r\n";
    let (output, connections) =
        outcomes(&[five, b"-ERR\r\n", five], &[read(), read(), read()]).await;
    assert_eq!((output.join(", ").as_str(), connections), ("ok 5, info ERR, ok 5", 1));
    let (output, connections) = outcomes(&[five, b"", five], &[read(), read(), read()]).await;
    assert_eq!((output[2].as_str(), connections), ("ok 5", 2));
    // The second reply belongs to no command.
    let (output, connections) =
        outcomes(&[b"$1\r\n5\r\n$1\r\n6\r\n", b"$1\r\n7\r\n"], &[read(), read()]).await;
    assert_eq!((output.join(", ").as_str(), connections), ("ok 5, ok 7", 2));
}

#[tokio::test]
async fn an_answer_too_late_is_nobodys() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let mut client = client(TABLE, listener.local_addr().unwrap().port());
    let received = async {
        let (mut stream, _) = listener.accept().await.unwrap();
        stream.read_exact(&mut [0; 8]).await.unwrap();
        stream
    };
    let call = write();
    let mut late: TcpStream = tokio::select! {
        outcome = client.invoke(&call) => panic!("nobody answered: {outcome:?}"),
        stream = received => stream,
    };
    // The call has timed out; the reply arrives later and does not belong to the next command.
    let _ = late.write_all(b"+OK\r\n").await;
    let answer = async {
        let (mut stream, _) = listener.accept().await.unwrap();
        stream.read_exact(&mut [0; 8]).await.unwrap();
        stream.write_all(b"$1\r\n9\r\n").await.unwrap();
        stream
    };
    let call = read();
    let (outcome, _stream) = tokio::join!(client.invoke(&call), answer);
    assert_eq!(output(outcome), "ok 9");
}

#[tokio::test]
async fn steps_are_one_operation() {
    let swap = Call::new("swap", ()).on("k");
    for (answers, want) in [
        (&["$1\r\n4\r\n", "+OK\r\n", ":2\r\n"][..], "ok nil"),
        // Written, but not visible to other clients.
        (&["$1\r\n4\r\n", "+OK\r\n", ":0\r\n"], "info mismatch: expected at least 1, got 0"),
        (&["$1\r\n4\r\n", "-READONLY x\r\n"], "fail READONLY"),
        (&["$1\r\n4\r\n", ""], "info broken-connection"),
        // Nothing happened before the second step.
        (&["-ERR x\r\n"], "fail ERR x"),
        (&["$-1\r\n"], "fail bad-response: it has no before to save"),
        (&[""], "fail broken-connection"),
    ] {
        let bytes: Vec<&[u8]> = answers.iter().map(|answer| answer.as_bytes()).collect();
        let (outcomes, _) = outcomes(&bytes, std::slice::from_ref(&swap)).await;
        assert_eq!(outcomes, [want], "{answers:?}");
    }
}

const MASTER: &[u8] = b"*3\r\n$6\r\nmaster\r\n:0\r\n*0\r\n";
const REPLICA: &[u8] = b"*1\r\n$5\r\nslave\r\n";

/// A sentinel's response: the primary listens on this port.
fn named(port: u16) -> Vec<u8> {
    let text = port.to_string();
    format!("*2\r\n$9\r\n127.0.0.1\r\n${}\r\n{text}\r\n", text.len()).into_bytes()
}

/// The client with a sentinel on this port.
fn watched(sentinel: u16) -> Box<dyn Client> {
    let sentinels = format!(r#"{{"sentinels": {{"port": {sentinel}, "master": "m"}}, "#);
    client(&TABLE.replacen('{', &sentinels, 1), 1)
}

fn count(received: &Received) -> usize {
    received.lock().unwrap().iter().map(Vec::len).sum()
}

#[tokio::test]
async fn sentinels_name_whom_to_ask() {
    let (old, heard_by_old) = server(vec![MASTER.to_vec(), b"-READONLY x\r\n".to_vec()]).await;
    let (new, heard_by_new) = server(vec![MASTER.to_vec(), b"+OK\r\n".to_vec()]).await;
    let (sentinel, queried_at) = server(vec![named(old), named(new)]).await;
    let mut client = watched(sentinel);
    // A server that rejected a command is not used again if the sentinel names another.
    assert_eq!(output(client.invoke(&write()).await), "fail READONLY");
    assert_eq!(output(client.invoke(&write()).await), "ok nil");
    assert_eq!([count(&heard_by_old), count(&heard_by_new), count(&queried_at)], [2, 2, 2]);
    let query = queried_at.lock().unwrap()[0][0].clone();
    assert_eq!(query, "*3 $8 SENTINEL $23 GET-MASTER-ADDR-BY-NAME $1 m ");

    let (silent, _) = server(Vec::new()).await;
    assert_eq!(output(watched(silent).invoke(&write()).await), "fail no-primary");
    let (locked, _) = server(vec![b"-NOAUTH Authentication required.\r\n".to_vec()]).await;
    assert_eq!(output(watched(locked).invoke(&write()).await), "fail no-primary: NOAUTH");
}

#[tokio::test]
async fn a_call_goes_to_the_announced_primary_or_nowhere() {
    let (old, _) = server(vec![MASTER.to_vec(), b"$1\r\n5\r\n".to_vec()]).await;
    let (new, received) = server(vec![MASTER.to_vec(), b"$1\r\n6\r\n".to_vec()]).await;
    let (sentinel, _) = server(vec![named(old), named(new), named(new)]).await;
    let table = format!(r#"{{"sentinels": {{"port": {sentinel}, "master": "m"}}, "#);
    let table = settings(&TABLE.replacen('{', &table, 1));
    let host = |id, port| Host::external(NodeId(id), "127.0.0.1", port);
    let cluster =
        ClusterView { hosts: vec![host(1, new), host(2, old)], home: 0, process: Process(0) };
    let mut client = Redis::new(&table, &Settings::new()).unwrap().client(cluster);
    // Time passes only where this test advances it: a blocking task keeps it from advancing.
    tokio::time::pause();
    let (_running, ended) = std::sync::mpsc::channel::<()>();
    tokio::task::spawn_blocking(move || ended.recv());
    assert_eq!(client.destination(&read()), Destination::Unknown);
    assert_eq!(output(client.invoke(&read()).await), "ok 5");
    assert_eq!(client.destination(&read()), Destination::Node(NodeId(2)));
    tokio::time::advance(std::time::Duration::from_secs(1)).await;
    assert_eq!(output(client.invoke(&read()).await), "fail primary-changed");
    assert_eq!(count(&received), 0);
    assert_eq!(client.destination(&read()), Destination::Unknown);
    assert_eq!(output(client.invoke(&read()).await), "ok 6");
    assert_eq!(client.destination(&read()), Destination::Node(NodeId(1)));
}

#[tokio::test]
async fn a_connection_that_broke_may_have_been_with_a_primary_no_longer() {
    let five = b"$1\r\n5\r\n".to_vec();
    let stale = b"$1\r\n1\r\n".to_vec();
    // It closes the connection when it is demoted, and would continue to answer reads.
    let (old, _) = server(vec![MASTER.to_vec(), five.clone(), Vec::new(), stale.clone()]).await;
    let (new, _) = server(vec![MASTER.to_vec(), b"$1\r\n6\r\n".to_vec()]).await;
    let (sentinel, _) = server(vec![named(old), named(new)]).await;
    let mut client = watched(sentinel);
    assert_eq!(output(client.invoke(&read()).await), "ok 5");
    assert_eq!(output(client.invoke(&read()).await), "info broken-connection");
    assert_eq!(output(client.invoke(&read()).await), "ok 6");

    // A sentinel with outdated information still names the old primary, whose role reveals the
    // change.
    let (old, received) = server(vec![REPLICA.to_vec(), stale]).await;
    let (new, _) = server(vec![MASTER.to_vec(), five]).await;
    let (sentinel, _) = server(vec![named(old), named(new)]).await;
    let mut client = watched(sentinel);
    assert_eq!(output(client.invoke(&read()).await), "fail not-primary");
    assert_eq!(output(client.invoke(&read()).await), "ok 5");
    assert_eq!(count(&received), 1);
}

#[tokio::test]
async fn a_refused_transaction_has_failed() {
    let table = r#"{"ops": {"add": {"steps": [
        {"send": "WATCH all", "ok": "nil"},
        {"send": "SMEMBERS all", "ok": "nil"},
        {"send": "MULTI", "ok": "nil"},
        {"send": "SADD all {value}", "ok": "nil"},
        {"send": "exec", "ok": "nil"}
    ]}}}"#;
    let exec = |answer: &'static str| async move {
        let answers = ["+OK\r\n", "*0\r\n", "+OK\r\n", "+QUEUED\r\n", answer];
        let (port, _) = server(answers.map(|answer| answer.as_bytes().to_vec()).to_vec()).await;
        output(client(table, port).invoke(&Call::new("add", 3)).await)
    };
    assert_eq!(exec("*1\r\n:1\r\n").await, "ok nil");
    assert_eq!(exec("*-1\r\n").await, "fail transaction-aborted");
    assert_eq!(exec("$-1\r\n").await, "fail transaction-aborted");
    assert_eq!(exec("-EXECABORT x\r\n").await, "fail EXECABORT");
    // Part of it may have been done.
    assert_eq!(
        exec("*1\r\n-WRONGTYPE x\r\n").await,
        "info bad-response: an error within: WRONGTYPE"
    );
    assert_eq!(exec("").await, "info broken-connection");
}

#[tokio::test]
async fn logging_in() {
    for (login, words) in [
        (r#""password": "{env:CARGO_PKG_NAME}""#, "*2 $4 AUTH $14 danso-adapters "),
        (r#""user": "me", "password": "p w""#, "*3 $4 AUTH $2 me $3 p w "),
        (r#""connect": ["AUTH {env:CARGO_PKG_NAME}"]"#, "*2 $4 AUTH $14 danso-adapters "),
    ] {
        let answers = vec![b"+OK\r\n".to_vec(), b"$1\r\n5\r\n".to_vec()];
        let (port, received) = server(answers).await;
        let mut client = client(&TABLE.replacen('{', &format!("{{{login}, "), 1), port);
        assert_eq!(output(client.invoke(&read()).await), "ok 5");
        assert_eq!(received.lock().unwrap()[0][0], words);
    }
    let alone = TABLE.replacen('{', r#"{"user": "me", "#, 1);
    let alone = Redis::new(&settings(&alone), &Settings::new()).err().unwrap();
    assert_eq!(alone.at, ["user"]);
    let unset = TABLE.replacen('{', r#"{"password": "{env:DANSO_NO_SUCH_VARIABLE}", "#, 1);
    let unset = Redis::new(&settings(&unset), &Settings::new()).err().unwrap();
    assert_eq!(unset.at, ["password"]);
    assert!(unset.why.contains("DANSO_NO_SUCH_VARIABLE is not set"), "{unset}");
}

#[test]
fn mistakes_name_the_setting() {
    let of = |from: &str, to: &str| {
        Redis::new(&settings(&TABLE.replacen(from, to, 1)), &Settings::new()).err()
    };
    let wrong = of("GET {key}", "GET {kye}").unwrap();
    assert_eq!(wrong.at, ["ops", "read", "send"]);
    let wrong = of("{before}", "{befor}").unwrap();
    assert_eq!(wrong.at, ["ops", "swap", "steps", "1", "send"]);
    let wrong = of("\"each int\"", "\"each itn\"").unwrap();
    assert_eq!(wrong.at, ["ops", "all", "ok"]);
    let wrong = of("max-response", "max-respnose").unwrap();
    assert!(wrong.why.contains("did you mean `max-response`?"), "{wrong}");
    let wrong = of("\"GET {key}\"", "\"\"").unwrap();
    assert!(wrong.why.contains("at least one word"), "{wrong}");
}

/// The outcome of a transaction that reads a list and appends to it, if a server sends these
/// replies; and the commands it received.
async fn txn(table: &str, replies: &[&str]) -> (String, String) {
    let (port, received) =
        server(replies.iter().map(|reply| reply.as_bytes().to_vec()).collect()).await;
    let table = format!(
        r#"{{"ops":{{"txn":{{"read":{{"send":"LRANGE l{{key}} 0 -1","ok":"each int"}},
            "append":{{"send":"RPUSH l{{key}} {{value}}"}}{table}}}}}}}"#
    );
    let mops = settings(r#"[["r",1,null],["append",1,5],["r",1,null]]"#);
    let outcome = output(client(&table, port).invoke(&Call::new("txn", mops)).await);
    let words =
        |command: &String| command.split(' ').skip(2).step_by(2).collect::<Vec<_>>().join(" ");
    let received = received.lock().unwrap().concat().iter().map(words).collect::<Vec<_>>();
    (outcome, received.join(", "))
}

#[tokio::test]
async fn a_transaction_is_queued_and_executed() {
    const OK: &str = "+OK\r\n";
    const QUEUED: &str = "+QUEUED\r\n";
    const NONE: &str = "*0\r\n";
    const ONE: &str = "*1\r\n$1\r\n5\r\n";
    let three = |last: &str| format!("*3\r\n{NONE}:1\r\n{last}");
    let queued = [OK, QUEUED, QUEUED, QUEUED];
    for (exec, expected) in [
        (&*three(ONE), "ok [[r 1 []] [append 1 5] [r 1 [5]]]"),
        // The other commands have taken effect.
        (&*three("-WRONGTYPE x\r\n"), "info WRONGTYPE x"),
        ("-EXECABORT x\r\n", "fail EXECABORT"),
        ("-ERR x\r\n", "info ERR x"),
        (NONE, "info bad-response: not a reply for each command"),
        ("", "info broken-connection"),
    ] {
        let (outcome, received) = txn("", &[&queued[..], &[exec]].concat()).await;
        assert_eq!(outcome, expected);
        assert_eq!(received, "MULTI, LRANGE l1 0 -1, RPUSH l1 5, LRANGE l1 0 -1, EXEC");
    }
    // Without EXEC nothing is executed.
    assert_eq!(txn("", &[OK, "-READONLY x\r\n"]).await.0, "fail READONLY");
    assert_eq!(txn("", &[OK, QUEUED, ""]).await.0, "fail broken-connection");
}

#[tokio::test]
async fn watched_keys_are_read_before_the_first_write() {
    let begin = ["+OK\r\n", "*0\r\n", "+OK\r\n", "+QUEUED\r\n", "+QUEUED\r\n"];
    let watch = r#","watch":"l{key}""#;
    let exec = "*2\r\n:1\r\n*1\r\n$1\r\n5\r\n";
    let (outcome, received) = txn(watch, &[&begin[..], &[exec]].concat()).await;
    assert_eq!(outcome, "ok [[r 1 []] [append 1 5] [r 1 [5]]]");
    assert_eq!(received, "WATCH l1 l1 l1, LRANGE l1 0 -1, MULTI, RPUSH l1 5, LRANGE l1 0 -1, EXEC");
    let (outcome, _) = txn(watch, &[&begin[..], &["*-1\r\n"]].concat()).await;
    assert_eq!(outcome, "fail transaction-aborted");
}
