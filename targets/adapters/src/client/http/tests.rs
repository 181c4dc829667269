//! Tests against a server with scripted responses, one request per connection.

use std::sync::Mutex;

use danso_vocab::{NodeId, Process};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;

use super::*;
use crate::cluster_view::Host;

const LOCK: &str = r#"{"ops": {
    "acquire": {"steps": [
        {"send": "POST /grant {}", "ok": {"200": "nil"}, "save": {"lease": "json | at /ID"},
         "effect": false},
        {"send": "POST /txn {lease} {value.owner}", "ok": {"200": "json | require /won true | at /rev"},
         "fail": [409]},
        {"send": "POST /tell {lease}", "ok": {"200": "json | at /rev"}, "fail": [409]}
    ]}
}}"#;

fn protocol(text: &str) -> Result<Http, ConfigError> {
    Http::new(&danso_vocab::codec::json::from_str(text).unwrap(), &Settings::new())
}

/// A server that answers each request with the next of these responses; and the requests' bodies.
async fn serve(answers: &'static [(u16, &'static str)]) -> (u16, Arc<Mutex<Vec<String>>>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    let received = Arc::new(Mutex::new(Vec::new()));
    let bodies = received.clone();
    tokio::spawn(async move {
        for (status, body) in answers {
            let (mut stream, _) = listener.accept().await.unwrap();
            let mut request = Vec::new();
            // The body is the last line.
            while !request.windows(4).any(|w| w == b"\r\n\r\n") || request.ends_with(b"\r\n\r\n") {
                assert!(stream.read_buf(&mut request).await.unwrap() > 0);
            }
            let request = String::from_utf8(request).unwrap();
            let body_of = request.rsplit("\r\n").next().unwrap().to_owned();
            bodies.lock().unwrap().push(body_of);
            let length = body.len();
            let head = format!("HTTP/1.1 {status} X\r\nconnection: close\r\n");
            let answer = format!("{head}content-length: {length}\r\n\r\n{body}");
            stream.write_all(answer.as_bytes()).await.unwrap();
        }
    });
    (port, received)
}

/// The outcome of one `acquire` whose requests get these responses, and the requests' bodies.
async fn acquire(answers: &'static [(u16, &'static str)]) -> (Outcome, Vec<String>) {
    let (port, received) = serve(answers).await;
    let hosts = vec![Host::external(NodeId(1), "127.0.0.1", port)];
    let cluster = ClusterView { hosts, home: 0, process: Process(0) };
    let mut client = protocol(LOCK).unwrap().client(cluster);
    let call = Call::new("acquire", Value::from_entries([("owner", "w1".into())])).on("l0");
    let outcome = client.invoke(&call).await;
    let received = received.lock().unwrap().clone();
    (outcome, received)
}

#[tokio::test]
async fn a_later_step_names_what_an_earlier_one_saved() {
    let (outcome, bodies) =
        acquire(&[(200, r#"{"ID":"77"}"#), (200, r#"{"won":true}"#), (200, r#"{"rev":5}"#)]).await;
    assert_eq!(outcome, Outcome::Ok(5.into()));
    assert_eq!(bodies, ["{}", "77 w1", "77"]);
}

#[tokio::test]
async fn an_operation_failed_only_if_nothing_of_it_happened() {
    let fail = |why: &'static str| Outcome::Fail(why.into());
    let info = |why: &'static str| Outcome::Info(why.into());
    const LEASE: (u16, &str) = (200, r#"{"ID":"77"}"#);
    const WON: (u16, &str) = (200, r#"{"won":true,"rev":4}"#);
    // A lease alone is not a lock, whatever its outcome.
    assert_eq!(acquire(&[(503, "")]).await.0, fail("http-503"));
    assert_eq!(acquire(&[(200, "{}")]).await.0, fail("bad-response: it has no lease to save"));
    assert_eq!(acquire(&[LEASE, (200, "{}")]).await.0, fail("mismatch: expected true, got nil"));
    assert_eq!(acquire(&[LEASE, (409, "")]).await.0, fail("http-409"));
    assert_eq!(acquire(&[LEASE, (503, "")]).await.0, info("http-503"));
    assert_eq!(acquire(&[LEASE, WON, (409, "")]).await.0, info("http-409"));
}

/// One request as the server receives it; the response is 200 with this body.
async fn received(listener: &TcpListener, body: &str) -> String {
    let (mut stream, _) = listener.accept().await.unwrap();
    let mut request = Vec::new();
    while !request.windows(4).any(|w| w == b"\r\n\r\n") {
        assert!(stream.read_buf(&mut request).await.unwrap() > 0);
    }
    let length = body.len();
    let answer =
        format!("HTTP/1.1 200 X\r\nconnection: close\r\ncontent-length: {length}\r\n\r\n{body}");
    stream.write_all(answer.as_bytes()).await.unwrap();
    String::from_utf8(request).unwrap()
}

#[tokio::test]
async fn headers_are_templates() {
    let table = r#"{"headers": {"Authorization": "Bearer {token}", "X-Key": "{env:CARGO_PKG_NAME}"},
        "ops": {"read": {"steps": [
            {"send": "GET /login", "save": {"token": "json | at /token"}, "effect": false},
            {"send": "GET /{key}?a=\"b\"", "ok": {"200": "int"}, "headers": {"X-Of": "{process}"}}
        ]}}}"#;
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    let hosts = vec![Host::external(NodeId(1), "127.0.0.1", port)];
    let cluster = ClusterView { hosts, home: 0, process: Process(4) };
    let mut client = protocol(table).unwrap().client(cluster);
    let call = Call::new("read", ()).on("k 1");
    let server =
        async { [received(&listener, r#"{"token": "t1"}"#).await, received(&listener, "5").await] };
    let (outcome, [login, read]) = tokio::join!(client.invoke(&call), server);
    assert_eq!(outcome, Outcome::Ok(5.into()));
    // The token is not known yet.
    assert!(!login.contains("authorization"), "{login}");
    assert!(read.starts_with("GET /k%201?a=%22b%22 HTTP/1.1\r\n"), "{read}");
    for header in ["authorization: Bearer t1", "x-key: danso-adapters", "x-of: 4", "accept: */*"] {
        assert!(read.contains(header), "{header}: {read}");
    }
    let wrong = |from: &str, to: &str| protocol(&table.replacen(from, to, 1)).err().unwrap();
    assert_eq!(wrong("{token}", "{tokn}").at, ["headers", "Authorization"]);
    assert!(wrong("Bearer", "Bearer\\n").why.contains("is not valid in a header"));
    assert!(wrong("\"ok\": {\"200\": \"int\"}, ", "").why.contains("missing field `ok`"));
}

#[tokio::test]
async fn over_tls() {
    let dir = tempfile::tempdir().unwrap();
    let acceptor = crate::tls::stand_in::acceptor(dir.path());
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    let hosts = vec![Host::external(NodeId(1), "127.0.0.1", port)];
    let cluster = ClusterView { hosts, home: 0, process: Process(4) };
    tokio::spawn(async move {
        loop {
            let (stream, _) = listener.accept().await.unwrap();
            let acceptor = acceptor.clone();
            tokio::spawn(async move {
                let Ok(mut stream) = acceptor.accept(stream).await else { return };
                let mut request = Vec::new();
                while let Ok(1..) = stream.read_buf(&mut request).await {
                    let text = String::from_utf8_lossy(&request).into_owned();
                    if text.ends_with("\r\n\r\n") {
                        let named = u8::from(text.contains("host: db.example"));
                        let answer = format!("HTTP/1.1 200 X\r\ncontent-length: 1\r\n\r\n{named}");
                        stream.write_all(answer.as_bytes()).await.unwrap();
                        request.clear();
                    }
                }
            });
        }
    });
    let settings =
        Settings::from([("dir".to_owned(), dir.path().to_string_lossy().into_owned().into())]);
    let client = |tls: &str| {
        let table = format!(
            r#"{{"tls": {tls}, "ops": {{"read": {{"send": "GET /", "ok": {{"200": "int"}}}}}}}}"#
        );
        let table = danso_vocab::codec::json::from_str(&table).unwrap();
        Http::new(&table, &settings).unwrap().client(cluster.clone())
    };
    let read = Call::new("read", ()).on("k");
    let mut named = client(r#"{"ca": "ca.pem", "server-name": "db.example"}"#);
    assert_eq!(named.invoke(&read).await, Outcome::Ok(1.into()));
    assert_eq!(named.invoke(&read).await, Outcome::Ok(1.into()));
    assert_eq!(client(r#"{"verify": false}"#).invoke(&read).await, Outcome::Ok(0.into()));
    // The name is verified, but never connected to.
    let other_ip = client(r#"{"ca": "ca.pem", "server-name": "127.0.0.2"}"#).invoke(&read).await;
    assert!(
        matches!(&other_ip, Outcome::Fail(why) if why.contains("not valid for name")),
        "{other_ip:?}"
    );
    let same_ip = client(r#"{"ca": "ca.pem", "server-name": "127.0.0.1"}"#).invoke(&read).await;
    assert_eq!(same_ip, Outcome::Ok(0.into()));
    let Outcome::Fail(why) =
        client(r#"{"ca": "ca.pem", "server-name": "x.example"}"#).invoke(&read).await
    else {
        panic!("the certificate has another name")
    };
    assert!(why.starts_with("no-connection: TLS: invalid peer certificate"), "{why}");
    assert!(why.ends_with("tls.verify-name = false"), "{why}");
    // The request was sent, and the response was invalid.
    assert!(matches!(client("false").invoke(&read).await, Outcome::Info(_)));
}

#[test]
fn mistakes_name_the_step() {
    let wrong = |from: &str, to: &str| protocol(&LOCK.replacen(from, to, 1)).err().unwrap();
    let at = ["ops", "acquire", "steps", "1", "send"];
    assert_eq!(wrong("{lease} {value", "{laese} {value").at, at);
    assert_eq!(wrong("POST /txn", "POST txn").at, at);
    assert!(wrong("\"200\"", "\"700xx\"").why.contains("is not an HTTP status"));
    let unknown = wrong("\"effect\"", "\"efect\"");
    assert_eq!(unknown.at[..4], ["ops", "acquire", "steps", "0"]);
    assert!(unknown.why.contains("did you mean `effect`?"), "{unknown}");
    assert_eq!(wrong("\"lease\":", "\"key\":").at, ["ops", "acquire", "steps", "0", "save", "key"]);
}

const TXN: &str = r#"{"ops": {"txn": {
    "read": {"send": "POST /read", "body": "[{reads}]", "ok": {"200": "json"}},
    "commit": {"send": "POST /commit", "body": "[{compares}],[{writes}]", "ok": {"200": "nil"},
        "fail": [409]},
    "each": {"read": "{key}", "value": "at /v", "save": {"version": "at /at | or 0"},
        "compare": "{key}@{version}", "write": "{key}={value}"}
}}}"#;

/// The outcome of a transaction whose requests get these responses, and the requests' bodies.
async fn transact(mops: &str, answers: &'static [(u16, &'static str)]) -> (String, Vec<String>) {
    let (port, received) = serve(answers).await;
    let hosts = vec![Host::external(NodeId(1), "127.0.0.1", port)];
    let cluster = ClusterView { hosts, home: 0, process: Process(0) };
    let mops = danso_vocab::codec::json::from_str(mops).unwrap();
    let outcome = protocol(TXN).unwrap().client(cluster).invoke(&Call::new("txn", mops)).await;
    let received = received.lock().unwrap().clone();
    let output = match outcome {
        Outcome::Ok(value) => value.to_string(),
        Outcome::Fail(why) => format!("fail {why}"),
        Outcome::Info(why) => format!("info {why}"),
    };
    (output, received)
}

#[tokio::test]
async fn a_transaction_writes_if_no_key_has_changed() {
    const READ: (u16, &str) = (200, r#"[{"v":[1],"at":7},{}]"#);
    const MOPS: &str = r#"[["append",2,5],["r",2,null],["r",1,null],["append",1,6]]"#;
    let (outcome, bodies) = transact(MOPS, &[READ, (200, "")]).await;
    assert_eq!(outcome, "[[append 2 5] [r 2 [5]] [r 1 [1]] [append 1 6]]");
    assert_eq!(bodies, ["[1,2]", "[1@7,2@0],[1=[1,6],2=[5]]"]);
    assert_eq!(transact(MOPS, &[READ, (409, "")]).await.0, "fail http-409");
    assert_eq!(transact(MOPS, &[READ, (500, "")]).await.0, "info http-500");
    // Nothing has been written by then.
    assert_eq!(transact(MOPS, &[(500, "")]).await.0, "fail http-500");
    let odd = "fail bad-response: not a list with an item for each key";
    assert_eq!(transact(MOPS, &[(200, "[]")]).await.0, odd);
    // A transaction that only reads is a single request.
    let (outcome, bodies) = transact(r#"[["r",1,null],["r",2,null]]"#, &[READ]).await;
    assert_eq!((outcome.as_str(), bodies.len()), ("[[r 1 [1]] [r 2 nil]]", 1));
}

#[test]
fn mistakes_in_transactions_name_the_setting() {
    let wrong = |from: &str, to: &str| protocol(&TXN.replacen(from, to, 1)).err().unwrap();
    assert_eq!(wrong("{reads}", "{raeds}").at, ["ops", "txn", "read", "body"]);
    assert_eq!(wrong("{version}", "{vresion}").at, ["ops", "txn", "each", "compare"]);
    assert_eq!(wrong("at /v", "at v").at, ["ops", "txn", "each", "value"]);
}
