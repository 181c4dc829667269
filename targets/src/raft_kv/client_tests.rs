//! Tests the client against scripted servers: how it handles every kind of answer.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use danso_engine::target::Client;
use danso_vocab::{Call, Outcome, Value};
use hyper::body::Bytes;
use hyper::{Request, StatusCode};
use tokio::net::TcpListener;

use super::KvCodec;
use crate::kit::client::Nodes;
use crate::kit::listen;
use crate::raft::client::RaftClient;

type KvClient = RaftClient;

/// How long a client waits for an answer at first. Longer than a busy machine takes for one.
const ATTEMPT_TIMEOUT: Duration = Duration::from_millis(400);

/// The requests a server received: method, path, sequence number.
type Seen = Arc<Mutex<Vec<(String, String, String)>>>;

/// Status and body of each.
type Answers = &'static [(u16, &'static str)];

/// A server that sends these answers, and repeats the last one. `0` means that it does not answer.
async fn server(answers: Answers) -> (SocketAddr, Seen) {
    let seen = Seen::default();
    let log = seen.clone();
    let answer = move |request: Request<Bytes>| {
        let query = request.uri().query().unwrap_or_default();
        let seq = query.split_once("&seq=").map_or("", |(_, seq)| seq).to_owned();
        let (status, body) = {
            let mut log = log.lock().unwrap();
            log.push((request.method().to_string(), request.uri().path().to_owned(), seq));
            answers[(log.len() - 1).min(answers.len() - 1)]
        };
        async move {
            if status == 0 {
                tokio::time::sleep(Duration::from_secs(60)).await;
            }
            listen::reply(StatusCode::from_u16(status).unwrap(), body)
        }
    };
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    tokio::spawn(listen::serve(listener, answer));
    (address, seen)
}

/// An address without a listener.
async fn unused_address() -> SocketAddr {
    TcpListener::bind("127.0.0.1:0").await.unwrap().local_addr().unwrap()
}

fn client(addresses: Vec<SocketAddr>) -> KvClient {
    RaftClient::new(Box::new(KvCodec), Nodes::new(addresses, 0), "p1".to_owned(), ATTEMPT_TIMEOUT)
}

/// The outcome, or `None` if the client is still trying long after it would have given up a call
/// without effect.
async fn outcome(client: &mut KvClient, call: &Call) -> Option<Outcome> {
    tokio::time::timeout(ATTEMPT_TIMEOUT * 12, client.invoke(call)).await.ok()
}

async fn one(answers: Answers, call: &Call) -> Option<Outcome> {
    let (address, _) = server(answers).await;
    outcome(&mut client(vec![address]), call).await
}

/// Checks the outcome of a call for each of these lists of answers, at the same time: many take long.
async fn each(call: &Call, cases: &[(Answers, Option<Outcome>)]) {
    let mut all = tokio::task::JoinSet::new();
    for (answers, expected) in cases.iter().cloned() {
        let call = call.clone();
        all.spawn(async move { assert_eq!(one(answers, &call).await, expected, "{answers:?}") });
    }
    while let Some(done) = all.join_next().await {
        done.unwrap();
    }
}

fn fail(why: &'static str) -> Option<Outcome> {
    Some(Outcome::Fail(why.into()))
}

const DEFINITE: (u16, &str) = (503, r#"{"error":"no-leader","definite":true,"leader":null}"#);
const INDEFINITE: (u16, &str) = (503, r#"{"error":"lost-leadership","definite":false}"#);
const MISMATCH: (u16, &str) = (409, r#"{"error":"mismatch","definite":true}"#);
const BAD: (u16, &str) = (400, r#"{"error":"bad-request","definite":true}"#);
const ABSENT: (u16, &str) = (404, r#"{"error":"absent","definite":true}"#);

#[tokio::test]
async fn results_are_understood() {
    let (read, write) = (Call::new("read", ()).on("k"), Call::new("write", 3).on("k"));
    let cas = Call::new("cas", [1, 2]).on("k");
    let ok = |v: Value| Some(Outcome::Ok(v));
    assert_eq!(
        one(&[(200, r#"{"value":[1,"x"]}"#)], &read).await,
        ok(Value::List(vec![1.into(), "x".into()]))
    );
    assert_eq!(one(&[ABSENT], &read).await, ok(Value::Nil));
    assert_eq!(one(&[(200, "{}")], &write).await, ok(Value::Nil));
    assert_eq!(one(&[(200, "{}")], &cas).await, ok(Value::Nil));
    assert_eq!(one(&[MISMATCH], &cas).await, fail("mismatch"));
    assert_eq!(one(&[BAD], &write).await, fail("bad-request"));
    assert_eq!(one(&[BAD], &Call::new("enqueue", 1)).await, fail("unsupported"));
    assert_eq!(one(&[BAD], &Call::new("cas", 1)).await, fail("bad-value"));
}

#[tokio::test]
async fn a_write_fails_only_if_no_attempt_can_have_had_an_effect() {
    let write = Call::new("write", 3).on("k");
    let cases: &[(Answers, _)] = &[
        (&[DEFINITE], fail("no-leader")),
        (&[INDEFINITE, DEFINITE], None),
        (&[INDEFINITE, BAD], None),
        (&[DEFINITE, INDEFINITE, DEFINITE], None),
        (&[(0, ""), DEFINITE], None),
        (&[(500, "what?")], None),
        (&[(404, "not here")], None),
        (&[INDEFINITE, MISMATCH], fail("mismatch")),
    ];
    each(&write, cases).await;
    let refused = outcome(&mut client(vec![unused_address().await]), &write).await;
    assert_eq!(refused, fail("no-connection"));
}

#[tokio::test]
async fn a_read_may_always_fail_but_never_answers_nonsense() {
    let read = Call::new("read", ()).on("k");
    let cases: &[(Answers, _)] = &[
        (&[INDEFINITE], fail("lost-leadership")),
        (&[(0, "")], fail("no-response")),
        (&[(200, r#"{"value":0.}"#)], fail("bad-response")),
        (&[(200, "{}")], fail("bad-response")),
        (&[(404, "no such route")], fail("bad-response")),
    ];
    each(&read, cases).await;
}

#[tokio::test]
async fn retries_repeat_the_number_and_the_next_call_has_the_next() {
    let (address, seen) = server(&[INDEFINITE, DEFINITE, (200, "{}")]).await;
    let mut client = client(vec![address]);
    let write = Call::new("write", 3).on("a/b c");
    assert_eq!(outcome(&mut client, &write).await, Some(Outcome::Ok(Value::Nil)));
    outcome(&mut client, &Call::new("read", ()).on("k")).await;
    outcome(&mut client, &Call::new("delete", ()).on(7)).await;
    let seen = seen.lock().unwrap().clone();
    let (first, rest) = seen.split_at(3);
    let put = ("PUT".to_owned(), "/kv/%22a%2Fb%20c%22".to_owned(), "1".to_owned());
    assert!(first.iter().all(|s| *s == put), "{first:?}");
    assert!(rest.iter().any(|s| s.0 == "GET" && s.2.is_empty()), "{rest:?}");
    let last = rest.last().unwrap();
    assert_eq!((last.0.as_str(), last.1.as_str(), last.2.as_str()), ("DELETE", "/kv/7", "2"));
}

#[tokio::test]
async fn another_node_is_asked_and_the_leader_if_it_is_known() {
    let (good, seen) = server(&[(200, "{}")]).await;
    let (lost, unasked) = server(&[INDEFINITE]).await;
    let hint = (503, r#"{"error":"not-leader","definite":true,"leader":"n3"}"#);
    let (home, asked) = server(Box::leak(Box::new([hint]))).await;
    let mut client = client(vec![home, lost, good]);
    let write = Call::new("write", 3);
    for _ in 0..2 {
        assert_eq!(outcome(&mut client, &write).await, Some(Outcome::Ok(Value::Nil)));
    }
    // The second call goes directly to the node that answered the first.
    assert_eq!(asked.lock().unwrap().len(), 1);
    assert!(unasked.lock().unwrap().is_empty());
    let seqs: Vec<_> = seen.lock().unwrap().iter().map(|s| s.2.clone()).collect();
    assert_eq!(seqs, ["1", "2"]);
}
