//! Tests against a server with scripted responses.

use super::super::socket::script::{Line, secure_server, server, unused_cluster};
use super::frame::{BODY, HEADER, METHOD};
use super::*;

fn frame(kind: u8, channel: u16, payload: &[u8]) -> Vec<u8> {
    let length = (payload.len() as u32).to_be_bytes();
    [&[kind][..], &channel.to_be_bytes(), &length, payload, &[0xce]].concat()
}

fn method(class: u16, number: u16, arguments: &[u8]) -> Vec<u8> {
    let head = [class.to_be_bytes(), number.to_be_bytes()].concat();
    frame(METHOD, 1, &[&head, arguments].concat())
}

/// When this method arrives, the server sends this response.
fn on(class: u16, number: u16, output: Vec<u8>) -> Line {
    ([class.to_be_bytes(), number.to_be_bytes()].concat(), output)
}

/// The handshake up to the declaration of the queue.
fn handshake() -> Vec<Line> {
    let tune = method(10, 30, &[0, 9, 0, 2, 0, 0, 0, 60]);
    vec![
        (b"AMQP\x00\x00\x09\x01".to_vec(), method(10, 10, &[])),
        on(10, 11, tune),
        on(10, 40, method(10, 41, &[0])),
        on(20, 10, method(20, 11, &[0, 0, 0, 0])),
        on(85, 10, method(85, 11, &[])),
        // The queue for dead letters, and the queue itself.
        on(50, 10, method(50, 11, &[])),
        on(50, 10, method(50, 11, &[])),
    ]
}

fn closed_with(code: u16) -> Vec<u8> {
    method(20, 40, &[&code.to_be_bytes()[..], &[2, b'n', b'o'], &[0, 0, 0, 0]].concat())
}

fn got(tag: u8, body: &[u8]) -> Vec<u8> {
    let ok = method(60, 71, &[&[0, 0, 0, 0, 0, 0, 0, tag][..], &[0, 0, 0]].concat());
    let head = [&[0, 60, 0, 0][..], &(body.len() as u64).to_be_bytes(), &[0, 0]].concat();
    [ok, frame(HEADER, 1, &head), frame(8, 0, &[]), frame(BODY, 1, body)].concat()
}

/// The response to a `get` from an empty queue.
fn empty() -> Line {
    on(60, 70, method(60, 72, &[0]))
}

fn protocol() -> Amqp {
    let arguments =
        Value::from_entries([("x-queue-type", "quorum".into()), ("x-max-length", 5.into())]);
    let table =
        Value::from_entries([("arguments", arguments), ("drain-idle-timeout", "1ms".into())]);
    Amqp::new(&table, &Settings::new()).unwrap()
}

async fn client(lines: &[Line]) -> Box<dyn Client> {
    protocol().client(server([handshake(), lines.to_vec()].concat()).await)
}

async fn outcome(f: &'static str, lines: &[Line]) -> Outcome {
    client(lines).await.invoke(&Call::new(f, 3).on(0)).await
}

fn fail(why: &'static str) -> Outcome {
    Outcome::Fail(why.into())
}

fn info(why: &'static str) -> Outcome {
    Outcome::Info(why.into())
}

#[tokio::test]
async fn publishing() {
    let tag = [0, 0, 0, 0, 0, 0, 0, 1, 0];
    let publish = |output| [on(60, 40, output)];
    let ack = method(60, 80, &tag);
    assert_eq!(outcome("enqueue", &publish(ack.clone())).await, Outcome::Ok(Value::Nil));
    let nack = method(60, 120, &tag);
    assert_eq!(outcome("enqueue", &publish(nack)).await, info("nacked"));
    let returned = [
        method(60, 50, &[&[1, 56][..], &[0, 0, 0]].concat()),
        frame(HEADER, 1, &[0; 14]),
        frame(BODY, 1, b"3"),
        ack,
    ];
    assert_eq!(outcome("enqueue", &publish(returned.concat())).await, fail("unroutable"));
    assert_eq!(outcome("enqueue", &publish(closed_with(541))).await, info("amqp-541"));
    assert_eq!(outcome("enqueue", &publish(Vec::new())).await, info("no-response"));
}

#[tokio::test]
async fn taking_and_settling() {
    let mut client = client(&[on(60, 70, got(7, b"42"))]).await;
    let Outcome::Ok(taken) = client.invoke(&Call::new("dequeue", ()).on(0)).await else {
        panic!("nothing was taken")
    };
    assert_eq!(taken.get("value"), Some(&42.into()));
    let delivery = taken.get("delivery").unwrap().clone();
    assert_eq!(delivery, Value::from("1/7"));
    let other = client.invoke(&Call::new("ack", "0/7").on(0)).await;
    assert_eq!(other, fail("no delivery of this session"));
    let sent = client.invoke(&Call::new("ack", delivery.clone()).on(0)).await;
    assert_eq!(sent, Outcome::Ok("sent".into()));
    let redelivered = client.invoke(&Call::new("ack", delivery).on(0)).await;
    assert_eq!(redelivered, fail("no delivery of this session"));
    assert_eq!(outcome("dequeue", &[empty()]).await, Outcome::Ok(Value::Nil));
    let gone = outcome("dequeue", &[on(60, 70, closed_with(404))]).await;
    assert_eq!(gone, fail("amqp-404"));
    let broken = outcome("dequeue", &[on(60, 70, closed_with(506))]).await;
    assert_eq!(broken, info("amqp-506"));
}

#[tokio::test]
async fn what_is_not_settled_is_given_back_before_anything_else() {
    let tag = [0, 0, 0, 0, 0, 0, 0, 1, 0];
    // Confirms the publish only after the nack.
    let lines = [
        on(60, 70, got(7, b"42")),
        on(60, 120, frame(8, 0, &[])),
        on(60, 40, method(60, 80, &tag)),
    ];
    let mut client = client(&lines).await;
    client.invoke(&Call::new("dequeue", ()).on(0)).await;
    let sent = client.invoke(&Call::new("enqueue", 3).on(0)).await;
    assert_eq!(sent, Outcome::Ok(Value::Nil));
}

#[tokio::test]
async fn draining() {
    let lines = [on(60, 70, got(7, b"42")), empty(), empty()];
    assert_eq!(outcome("drain", &lines).await, Outcome::Ok(Value::from([42])));
    assert_eq!(outcome("drain", &[on(60, 70, closed_with(404))]).await, fail("amqp-404"));
}

#[tokio::test]
async fn what_a_broken_drain_took_is_reported_by_the_next() {
    let protocol = protocol();
    let drain = async |lines: &[Line]| {
        let mut client = protocol.client(server([handshake(), lines.to_vec()].concat()).await);
        client.invoke(&Call::new("drain", ()).on(0)).await
    };
    let taken = [on(60, 70, got(7, b"42")), on(60, 70, got(8, b"43"))];
    let broken = [&taken[..], &[on(60, 70, closed_with(541))]].concat();
    assert_eq!(drain(&broken).await, fail("amqp-541"));
    assert_eq!(drain(&[on(60, 70, Vec::new())]).await, fail("no-response"));
    // The second acknowledgement was lost.
    let mut redelivered = got(7, b"43");
    redelivered[7 + 4 + 8] = 1;
    let rest = [on(60, 70, redelivered), on(60, 70, got(8, b"44")), empty(), empty()];
    assert_eq!(drain(&rest).await, Outcome::Ok(Value::from([42, 43, 44])));
}

#[tokio::test]
async fn dead_letters_are_read() {
    let lines = [on(60, 70, got(1, b"42")), empty(), empty()];
    assert_eq!(outcome("dead-letters", &lines).await, Outcome::Ok(Value::from([42])));
    // A queue without a limit has no dead letters.
    let plain = Amqp::new(&Value::from_entries([]), &Settings::new()).unwrap();
    let mut handshake = handshake();
    handshake.pop();
    let mut client = plain.client(server(handshake).await);
    let none = client.invoke(&Call::new("dead-letters", ()).on(0)).await;
    assert_eq!(none, Outcome::Ok(Value::List(Vec::new())));
}

#[tokio::test]
async fn frames_are_no_longer_than_the_server_takes() {
    let mut small = handshake();
    // Channels, then bytes of a frame: 4096.
    small[1].1 = method(10, 30, &[0, 9, 0, 0, 16, 0, 0, 60]);
    // The response contains the same number.
    small[2].0 = [&[0, 10, 0, 31, 0, 9][..], &[0, 0, 16, 0]].concat();
    small.insert(3, on(10, 40, method(10, 41, &[0])));
    small[2].1 = frame(8, 0, &[]);
    let tag = [0, 0, 0, 0, 0, 0, 0, 1, 0];
    small.push(on(60, 40, method(60, 80, &tag)));
    let mut client = protocol().client(server(small).await);
    let long = Value::Str("x".repeat(10_000));
    assert_eq!(client.invoke(&Call::new("enqueue", long).on(0)).await, Outcome::Ok(Value::Nil));
}

#[tokio::test]
async fn over_tls_with_a_password_of_the_environment() {
    let dir = tempfile::tempdir().unwrap();
    let acceptor = crate::tls::stand_in::acceptor(dir.path());
    let settings =
        Settings::from([("dir".to_owned(), dir.path().to_string_lossy().into_owned().into())]);
    let table = Value::from_entries([
        ("tls", Value::from_entries([("ca", "ca.pem".into())])),
        ("user", "me".into()),
        ("password", "{env:CARGO_PKG_NAME}".into()),
    ]);
    let mut lines = handshake();
    lines.pop();
    lines[1].0 = b"\0me\0danso-adapters".to_vec();
    lines.push(empty());
    let cluster = secure_server(lines, acceptor).await;
    let mut client = Amqp::new(&table, &settings).unwrap().client(cluster.clone());
    let call = Call::new("dequeue", ()).on(0);
    assert_eq!(client.invoke(&call).await, Outcome::Ok(Value::Nil));
    let mut plain = protocol().client(cluster);
    assert!(matches!(plain.invoke(&call).await, Outcome::Fail(_)));
}

#[tokio::test]
async fn a_drain_takes_back_what_idle_clients_hold() {
    let protocol = protocol();
    let get = [handshake(), vec![on(60, 70, got(7, b"42"))]].concat();
    let mut idle = protocol.client(server(get).await);
    let Outcome::Ok(taken) = idle.invoke(&Call::new("dequeue", ()).on(0)).await else {
        panic!("nothing was taken")
    };
    let empty = [handshake(), vec![empty(), empty()]].concat();
    let mut draining = protocol.client(server(empty).await);
    draining.invoke(&Call::new("drain", ()).on(0)).await;
    let delivery = taken.get("delivery").unwrap().clone();
    let late = idle.invoke(&Call::new("ack", delivery).on(0)).await;
    assert_eq!(late, fail("the session is gone"));
}

#[tokio::test]
async fn what_was_not_sent_has_failed() {
    let mut client = protocol().client(unused_cluster());
    assert_eq!(client.invoke(&Call::new("enqueue", 3).on(0)).await, fail("no-connection"));
    let mut greeted = handshake();
    greeted.pop();
    greeted.push(on(50, 10, closed_with(404)));
    let mut client = protocol().client(server(greeted).await);
    let undeclared = client.invoke(&Call::new("enqueue", 3).on(0)).await;
    assert_eq!(undeclared, fail("no-queue: amqp-404"));
    let mut refused = handshake();
    refused[2].1 = method(10, 50, &[&[2, 18][..], &[2, b'n', b'o'], &[0, 0, 0, 0]].concat());
    let mut client = protocol().client(server(refused).await);
    let refused = client.invoke(&Call::new("enqueue", 3).on(0)).await;
    assert_eq!(refused, fail("no-connection: refused with 530"));
}
