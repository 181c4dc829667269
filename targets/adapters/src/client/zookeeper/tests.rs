//! Tests against a server with scripted responses.

use super::super::socket::script::{Line, server, unused_cluster};
use super::session::*;
use super::*;

/// A message with its length.
fn message(bytes: &[&[u8]]) -> Vec<u8> {
    let bytes = bytes.concat();
    [&(bytes.len() as u32).to_be_bytes()[..], &bytes].concat()
}

/// The connect response for a session with this timeout in milliseconds.
fn welcome(timeout_ms: i32) -> Line {
    let parts: [&[u8]; 5] =
        [&0i32.to_be_bytes(), &timeout_ms.to_be_bytes(), &7i64.to_be_bytes(), &[0; 20], &[0]];
    // Every connect request begins with the protocol version and the last zxid, both zero here.
    (vec![0; 12], message(&parts))
}

/// The response to the request with this number and type.
fn response(number: i32, kind: i32, error: i32, body: &[u8]) -> Line {
    let asked = [number.to_be_bytes(), kind.to_be_bytes()].concat();
    let head: [&[u8]; 4] = [&number.to_be_bytes(), &9i64.to_be_bytes(), &error.to_be_bytes(), body];
    (asked, message(&head))
}

/// A node's data and its version.
fn node(data: &str, version: i32) -> Vec<u8> {
    let length = data.len() as i32;
    let stat: [&[u8]; 4] = [&[0; 32], &version.to_be_bytes(), &[0; 16], &[0; 16]];
    [&length.to_be_bytes()[..], data.as_bytes(), &stat.concat()].concat()
}

async fn outcome(call: Call, reads: &str, lines: Vec<Line>) -> Outcome {
    outcome_with(("reads", reads.into()), call, lines).await
}

async fn outcome_with(setting: (&str, Value), call: Call, lines: Vec<Line>) -> Outcome {
    let table = Value::from_entries([setting]);
    let protocol = ZooKeeper::new(&table, &Settings::new()).unwrap();
    protocol.client(server(lines).await).invoke(&call.on("k1")).await
}

fn fail(why: &'static str) -> Outcome {
    Outcome::Fail(why.into())
}

#[tokio::test]
async fn reads() {
    let read = || Call::new("read", ());
    let get = |number, error, body: &[u8]| response(number, GET_DATA, error, body);
    let lines = vec![welcome(9_000), get(1, 0, &node("42", 3))];
    assert_eq!(outcome(read(), "local", lines).await, Outcome::Ok(42.into()));
    let lines = vec![welcome(9_000), get(1, NO_NODE, &[])];
    assert_eq!(outcome(read(), "local", lines).await, Outcome::Ok(Value::Nil));
    let lines = vec![welcome(9_000), response(1, SYNC, 0, &[]), get(2, 0, &node("42", 3))];
    assert_eq!(outcome(read(), "sync", lines).await, Outcome::Ok(42.into()));
    let lines = vec![welcome(9_000), response(1, SYNC, -4, &[])];
    assert_eq!(outcome(read(), "sync", lines).await, Outcome::Info("zookeeper-4".into()));
    let lines = vec![welcome(9_000), response(1, SET_DATA, 0, &[]), get(2, 0, &node("42", 3))];
    assert_eq!(outcome(read(), "write", lines).await, Outcome::Ok(42.into()));
}

#[tokio::test]
async fn writes() {
    let write = || Call::new("write", 5);
    let lines = vec![welcome(9_000), response(1, SET_DATA, 0, &[])];
    assert_eq!(outcome(write(), "local", lines).await, Outcome::Ok(Value::Nil));
    // It does not exist, was created in the meantime, exists.
    let lines = vec![
        welcome(9_000),
        response(1, SET_DATA, NO_NODE, &[]),
        response(2, CREATE, NODE_EXISTS, &[]),
        response(3, SET_DATA, 0, &[]),
    ];
    assert_eq!(outcome(write(), "local", lines).await, Outcome::Ok(Value::Nil));
    let lines = vec![welcome(9_000), response(1, SET_DATA, -112, &[])];
    assert_eq!(outcome(write(), "local", lines).await, Outcome::Info("zookeeper-112".into()));
    let (asked, _) = response(1, SET_DATA, 0, &[]);
    let lines = vec![welcome(9_000), (asked, Vec::new())];
    assert_eq!(outcome(write(), "local", lines).await, Outcome::Info("no-response".into()));
}

#[tokio::test]
async fn what_was_not_sent_has_failed() {
    let write = || Call::new("write", 5);
    let refused = outcome(write(), "local", vec![welcome(0)]).await;
    assert_eq!(refused, fail("no-connection: the session was refused"));
    let hung_up = outcome(write(), "local", vec![(vec![0; 16], Vec::new())]).await;
    assert_eq!(hung_up, fail("no-connection"));
    let protocol =
        ZooKeeper::new(&Value::from_entries([("port", Value::Nil)]), &Settings::new()).unwrap();
    let mut client = protocol.client(unused_cluster());
    assert_eq!(client.invoke(&write().on("k1")).await, fail("no-connection"));
}

#[tokio::test]
async fn a_compare_and_set_fails_if_anything_changed() {
    let cas = |old: Value| Call::new("cas", Value::List(vec![old, 6.into()]));
    let get = |data| response(1, GET_DATA, 0, &node(data, 3));
    let set = |error| response(2, SET_DATA, error, &[]);
    let lines = vec![welcome(9_000), get("5"), set(0)];
    assert_eq!(outcome(cas(5.into()), "local", lines).await, Outcome::Ok(Value::Nil));
    let lines = vec![welcome(9_000), get("4")];
    assert_eq!(outcome(cas(5.into()), "local", lines).await, fail("mismatch"));
    let lines = vec![welcome(9_000), get("5"), set(BAD_VERSION)];
    assert_eq!(outcome(cas(5.into()), "local", lines).await, fail("mismatch"));
    let lines = vec![welcome(9_000), get("5"), set(-4)];
    assert_eq!(outcome(cas(5.into()), "local", lines).await, Outcome::Info("zookeeper-4".into()));
    let lines =
        vec![welcome(9_000), response(1, GET_DATA, NO_NODE, &[]), response(2, CREATE, 0, &[])];
    assert_eq!(outcome(cas(Value::Nil), "local", lines).await, Outcome::Ok(Value::Nil));
}

/// The results of a `multi` whose updates ended with these error codes.
fn results(errors: [i32; 2]) -> Vec<u8> {
    let kind: i32 = if errors == [0, 0] { CHECK } else { -1 };
    let result = |error: i32| {
        let parts: [&[u8]; 4] =
            [&kind.to_be_bytes(), &[0], &error.to_be_bytes(), &error.to_be_bytes()];
        parts.concat()
    };
    errors.map(result).concat()
}

#[tokio::test]
async fn a_compare_and_set_fails_after_a_deletion() {
    for (errors, want) in [
        ([0, 0], Outcome::Ok(Value::Nil)),
        ([BAD_VERSION, -2], fail("mismatch")),
        ([0, NO_NODE], fail("mismatch")),
        ([0, -102], Outcome::Info("zookeeper-102".into())),
    ] {
        // The server responds only to a check of the version that it has sent.
        let check = [&b"/danso-deletions"[..], &8i32.to_be_bytes()].concat();
        let lines = vec![
            welcome(9_000),
            response(1, GET_DATA, 0, &node("null", 8)),
            response(2, GET_DATA, 0, &node("5", 0)),
            (check, response(3, MULTI, 0, &results(errors)).1),
        ];
        let cas = Call::new("cas", [5, 6]);
        assert_eq!(outcome_with(("deletes", true.into()), cas, lines).await, want);
    }
}

#[tokio::test]
async fn deletes() {
    for (errors, want) in [
        ([0, 0], Outcome::Ok(Value::Nil)),
        ([NO_NODE, -2], Outcome::Ok(Value::Nil)),
        ([-102, -2], Outcome::Info("zookeeper-102".into())),
    ] {
        let lines = vec![
            welcome(9_000),
            response(1, GET_DATA, NO_NODE, &[]),
            response(2, CREATE, NODE_EXISTS, &[]),
            response(3, GET_DATA, 0, &node("null", 0)),
            response(4, MULTI, 0, &results(errors)),
        ];
        let delete = Call::new("delete", ());
        assert_eq!(outcome_with(("deletes", true.into()), delete, lines).await, want);
    }
}

#[tokio::test]
async fn sets() {
    let outcome = |call, lines| outcome_with(("object", "set".into()), call, lines);
    let create = |number, error| response(number, CREATE, error, &[]);
    let lines = vec![welcome(9_000), create(1, NO_NODE), create(2, NODE_EXISTS), create(3, 0)];
    assert_eq!(outcome(Call::new("add", 7), lines).await, Outcome::Ok(Value::Nil));
    let lines = vec![welcome(9_000), create(1, NO_NODE), create(2, 0), create(3, -4)];
    assert_eq!(outcome(Call::new("add", 7), lines).await, Outcome::Info("zookeeper-4".into()));
    let names = [2i32.to_be_bytes().to_vec(), message(&[b"12"]), message(&[b"7"])].concat();
    let lines = vec![welcome(9_000), response(1, GET_CHILDREN, 0, &names)];
    assert_eq!(outcome(Call::new("read", ()), lines).await, Outcome::Ok([7, 12].into()));
    let lines = vec![welcome(9_000), response(1, GET_CHILDREN, NO_NODE, &[])];
    assert_eq!(outcome(Call::new("read", ()), lines).await, Outcome::Ok(Value::List(Vec::new())));
}

#[tokio::test]
async fn leases() {
    let grant = || Call::new("grant", Value::from_entries([("ttl-ms", 2_000.into())]));
    assert_eq!(
        outcome(grant(), "write", vec![welcome(800)]).await,
        fail("the server grants sessions of 800 ms instead of 2000 ms")
    );
    let Outcome::Ok(id) = outcome(grant(), "write", vec![welcome(2_000)]).await else {
        panic!("no lease")
    };
    let arg = Value::from_entries([("lease", id), ("value", 5.into())]);
    let call = |f: &'static str| Call::new(f, arg.clone());
    let lines = vec![welcome(2_000), response(1, SET_DATA, 0, &[])];
    assert_eq!(outcome(call("renew"), "write", lines).await, Outcome::Ok(true.into()));
    // The session was resumed, but the write that confirms it fails.
    let lines = vec![welcome(2_000), response(1, SET_DATA, -112, &[])];
    assert_eq!(outcome(call("renew"), "write", lines).await, Outcome::Info("zookeeper-112".into()));
    let lines = vec![
        welcome(2_000),
        response(1, CREATE, NODE_EXISTS, &[]),
        response(2, MULTI, 0, &results([NO_NODE, -2])),
        response(3, CREATE, 0, &[]),
    ];
    assert_eq!(outcome(call("attach"), "write", lines).await, Outcome::Ok(Value::Nil));
    let lines = vec![welcome(2_000), response(1, CLOSE_SESSION, 0, &[])];
    assert_eq!(outcome(call("revoke"), "write", lines).await, Outcome::Ok(Value::Nil));
}

#[test]
fn nonsense_is_refused() {
    let new = |name, value: Value| {
        ZooKeeper::new(&Value::from_entries([(name, value)]), &Settings::new())
    };
    assert!(new("reads", "stale".into()).is_err());
    assert!(new("path", "k".into()).is_err());
    assert!(new("path", "/{kee}".into()).is_err());
    assert!(new("path", "/x/{key}".into()).is_ok());
}
