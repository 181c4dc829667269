//! Tests against a server with scripted responses.

use super::super::socket::script::{Line, server, unused_cluster};
use super::*;

fn line(wanted: &str, output: &str) -> Line {
    (wanted.as_bytes().to_vec(), output.as_bytes().to_vec())
}

/// The response to the request with this number.
fn response(number: u32, body: &str) -> Line {
    let output = format!("MSG _INBOX.x {number} {}\r\n{body}\r\n", body.len());
    line(&format!("UNSUB {number} 1"), &output)
}

fn status(number: u32, code: u32) -> Line {
    let head = format!("NATS/1.0 {code}\r\n\r\n");
    let length = head.len();
    let output = format!("HMSG _INBOX.x {number} {length} {length}\r\n{head}\r\n");
    line(&format!("UNSUB {number} 1"), &output)
}

/// The handshake, and the creation of stream and consumer.
fn begun() -> Vec<Line> {
    let greeted = line("PING", "PING\r\nPONG\r\n");
    vec![line("", "INFO {}\r\n"), greeted, response(1, "{}"), response(2, "{}")]
}

async fn outcome(f: &'static str, lines: &[Line]) -> Outcome {
    let protocol =
        Nats::new(&Value::from_entries([("replicas", 1.into())]), &Settings::new()).unwrap();
    let mut client = protocol.client(server([begun(), lines.to_vec()].concat()).await);
    let arg = if f == "ack" { "$JS.ACK.s.c.1.5.5.0.0".into() } else { Value::Int(3) };
    client.invoke(&Call::new(f, arg).on(0)).await
}

fn fail(why: &'static str) -> Outcome {
    Outcome::Fail(why.into())
}

fn info(why: &'static str) -> Outcome {
    Outcome::Info(why.into())
}

#[tokio::test]
async fn publishing() {
    let taken = response(3, r#"{"stream":"danso-0","seq":9}"#);
    let stored = Value::from_entries([("offset", 9.into())]);
    assert_eq!(outcome("enqueue", &[taken]).await, Outcome::Ok(stored));
    assert_eq!(outcome("enqueue", &[status(3, 503)]).await, fail("no-responders"));
    let error = r#"{"error":{"code":503,"err_code":10077,"description":"store failed"}}"#;
    let refused = outcome("enqueue", &[response(3, error)]).await;
    assert_eq!(refused, info("nats-10077 store failed"));
    let hung_up = line("UNSUB 3 1", "");
    assert_eq!(outcome("enqueue", &[hung_up]).await, info("no-response"));
    let odd = outcome("enqueue", &[response(3, r#"{"stream":"danso-0"}"#)]).await;
    assert!(matches!(odd, Outcome::Info(_)), "{odd:?}");
}

#[tokio::test]
async fn taking_and_settling() {
    let message = |reply: &str| line("UNSUB 3 1", &format!("MSG danso-0 3 {reply} 2\r\n42\r\n"));
    for reply in ["$JS.ACK.s.c.2.7.8.99.0", "$JS.ACK._.hash.s.c.2.7.8.99.0.token"] {
        let Outcome::Ok(taken) = outcome("dequeue", &[message(reply)]).await else {
            panic!("{reply} is not understood")
        };
        assert_eq!(taken.get("value"), Some(&42.into()));
        assert_eq!(taken.get("attempt"), Some(&2.into()));
        assert_eq!(taken.get("offset"), Some(&7.into()));
        assert_eq!(taken.get("delivery"), Some(&reply.into()));
    }
    let odd = outcome("dequeue", &[message("elsewhere")]).await;
    assert!(matches!(odd, Outcome::Info(_)), "{odd:?}");
    assert_eq!(outcome("dequeue", &[status(3, 404)]).await, Outcome::Ok(Value::Nil));
    assert_eq!(outcome("dequeue", &[status(3, 503)]).await, fail("no-responders"));
    assert_eq!(outcome("dequeue", &[status(3, 400)]).await, info("nats-400"));
    assert_eq!(outcome("ack", &[response(3, "")]).await, Outcome::Ok(Value::Nil));
    assert_eq!(outcome("ack", &[status(3, 503)]).await, fail("no-responders"));
}

#[tokio::test]
async fn draining_tells_what_is_left() {
    let next = "MSG danso-0 3 $JS.ACK.s.c.1.5.5.0.0 1\r\n4\r\n";
    let stored = r#"{"message":{"subject":"danso-0","seq":6,"data":"Nw=="}}"#;
    let none = r#"{"error":{"code":404,"err_code":10037,"description":"no message found"}}"#;
    let lines = [
        line("UNSUB 3 1", next),
        response(4, ""),
        status(5, 404),
        response(6, stored),
        response(7, none),
    ];
    let Outcome::Ok(drain_outcome) = outcome("drain", &lines).await else { panic!("not drained") };
    let of = |name: &str| drain_outcome.get(name).and_then(Value::list).unwrap().to_vec();
    assert_eq!(of("values")[0].get("value"), Some(&4.into()));
    assert_eq!(of("left")[0].get("value"), Some(&7.into()));
}

#[tokio::test]
async fn what_a_broken_drain_took_is_reported_by_the_next() {
    let protocol =
        Nats::new(&Value::from_entries([("replicas", 1.into())]), &Settings::new()).unwrap();
    let drain = async |lines: &[Line]| {
        let mut client = protocol.client(server([begun(), lines.to_vec()].concat()).await);
        client.invoke(&Call::new("drain", ()).on(0)).await
    };
    let message = |number: u32, offset: u32| {
        let output = format!("MSG danso-0 {number} $JS.ACK.s.c.1.{offset}.5.0.0 1\r\n4\r\n");
        line(&format!("UNSUB {number} 1"), &output)
    };
    // The acknowledgement of the second message may have arrived or not.
    let lines = [message(3, 5), response(4, ""), message(5, 6), status(6, 503)];
    assert_eq!(drain(&lines).await, fail("no-responders"));
    // The list is missing, but the messages taken are gone from the queue nevertheless.
    let error = r#"{"error":{"code":503,"err_code":10008,"description":"not available"}}"#;
    let lines = [status(3, 404), response(4, error)];
    assert_eq!(drain(&lines).await, fail("left: nats-10008 not available"));
    assert_eq!(drain(&[line("UNSUB 3 1", "")]).await, fail("no-response"));
    let none = r#"{"error":{"code":404,"err_code":10037,"description":"no message found"}}"#;
    let lines = [message(3, 6), response(4, ""), status(5, 404), response(6, none)];
    let Outcome::Ok(drain_outcome) = drain(&lines).await else { panic!("not drained") };
    let values = drain_outcome.get("values").and_then(Value::list).unwrap();
    let offsets: Vec<_> = values.iter().filter_map(|message| message.get("offset")).collect();
    assert_eq!(offsets, [&Value::Int(5), &Value::Int(6)]);
}

#[tokio::test]
async fn streams_that_do_not_answer_are_made_again() {
    let settings =
        Value::from_entries([("replicas", 1.into()), ("response-timeout", "50ms".into())]);
    let protocol = Nats::new(&settings, &Settings::new()).unwrap();
    let dequeue = Call::new("dequeue", ()).on(0);
    // The consumer is gone: the third request gets no response.
    let mut client = protocol.client(server(begun()).await);
    assert_eq!(client.invoke(&dequeue).await, info("no-response"));
    let created = server([begun(), vec![status(3, 404)]].concat()).await;
    assert_eq!(protocol.client(created).invoke(&dequeue).await, Outcome::Ok(Value::Nil));
    // It exists now, and the first request is the operation's.
    let known = server([&begun()[..2], &[status(1, 404)]].concat()).await;
    assert_eq!(protocol.client(known).invoke(&dequeue).await, Outcome::Ok(Value::Nil));
}

#[tokio::test]
async fn each_way_to_log_in() {
    let dir = tempfile::tempdir().unwrap();
    let acceptor = crate::tls::stand_in::acceptor(dir.path());
    let seed = nkey::tests::seed([7; 32]);
    let public = Nkey::new(&seed).unwrap().public().to_owned();
    for (settings, output) in [
        (vec![("user", "u"), ("password", "{env:CARGO_PKG_NAME}")], r#""pass":"danso-adapters""#),
        (vec![("token", "secret")], r#""auth_token":"secret""#),
        (vec![("nkey", &seed)], &public),
    ] {
        let settings = settings.into_iter().map(|(name, value)| (name.to_owned(), value.into()));
        let protocol = Nats::new(&Value::Map(settings.collect()), &Settings::new()).unwrap();
        let lines = [
            line("", "INFO {\"nonce\":\"abc\"}\r\n"),
            line(output, "PONG\r\n"),
            response(1, "{}"),
            response(2, "{}"),
            status(3, 404),
        ];
        let mut client = protocol.client(server(lines.to_vec()).await);
        let outcome = client.invoke(&Call::new("dequeue", ()).on(0)).await;
        assert_eq!(outcome, Outcome::Ok(Value::Nil), "{output}");
    }
    let two = Value::from_entries([("token", "a".into()), ("nkey", seed.as_str().into())]);
    assert!(Nats::new(&two, &Settings::new()).is_err());
    // A server that requires TLS.
    let requires = || vec![line("", "INFO {\"tls_required\":true}\r\n")];
    let protocol = Nats::new(&Value::from_entries([]), &Settings::new()).unwrap();
    let mut client = protocol.client(server(requires()).await);
    let plain = client.invoke(&Call::new("dequeue", ()).on(0)).await;
    assert_eq!(plain, fail("no-connection: the server requires TLS: set tls = true"));
    drop(acceptor);
}

#[tokio::test]
async fn what_was_not_sent_has_failed() {
    let protocol =
        Nats::new(&Value::from_entries([("replicas", 1.into())]), &Settings::new()).unwrap();
    let mut client = protocol.client(unused_cluster());
    assert_eq!(client.invoke(&Call::new("enqueue", 3).on(0)).await, fail("no-connection"));
    let not_created = [line("", "INFO {}\r\n"), line("PING", "PONG\r\n"), status(1, 503)];
    let mut client = protocol.client(server(not_created.to_vec()).await);
    let outcome = client.invoke(&Call::new("enqueue", 3).on(0)).await;
    assert_eq!(outcome, fail("no-queue: nats-503 no answer"));
    let outcome = client.invoke(&Call::new("enqueue", 3).on("a b")).await;
    assert_eq!(outcome, fail("`a b` cannot be part of a subject"));
}

#[tokio::test]
async fn registers_are_read_from_any_replica_or_from_the_leader() {
    let perform = async |reads: &str, f: &'static str, response: Line| {
        let settings = Value::from_entries([("replicas", 1.into()), ("reads", reads.into())]);
        let protocol = Nats::new(&settings, &Settings::new()).unwrap();
        let created = super::tests::response(1, "{}");
        let greeted = line("PING", "PING\r\nPONG\r\n");
        let lines = vec![line("", "INFO {}\r\n"), greeted, created, response];
        protocol.client(server(lines).await).invoke(&Call::new(f, 3).on("k0")).await
    };
    let stored = || response(2, r#"{"message":{"subject":"$KV.danso.k0","seq":6,"data":"Nw=="}}"#);
    let none = r#"{"error":{"code":404,"err_code":10037,"description":"no message found"}}"#;
    let nil = || Outcome::Ok(Value::Nil);
    assert_eq!(perform("direct", "read", response(2, "7")).await, Outcome::Ok(7.into()));
    assert_eq!(perform("direct", "read", status(2, 404)).await, nil());
    assert_eq!(perform("direct", "read", status(2, 503)).await, info("nats-503"));
    assert_eq!(perform("leader", "read", stored()).await, Outcome::Ok(7.into()));
    assert_eq!(perform("leader", "read", response(2, none)).await, nil());
    assert_eq!(perform("direct", "write", response(2, r#"{"seq":9}"#)).await, nil());
    assert_eq!(perform("direct", "write", status(2, 503)).await, fail("no-responders"));
    assert_eq!(perform("direct", "write", line("UNSUB 2 1", "")).await, info("no-response"));
}

#[tokio::test]
async fn a_compare_and_set_writes_only_the_revision_that_it_has_read() {
    let cas = async |old: Value, data: &str, written: &[Line]| {
        let settings = Value::from_entries([("replicas", 1.into()), ("reads", "leader".into())]);
        let protocol = Nats::new(&settings, &Settings::new()).unwrap();
        let stored = response(2, &format!(r#"{{"message":{{"seq":6,"data":"{data}"}}}}"#));
        let lines = [&begun()[..3], &[stored], written].concat();
        let call = Call::new("cas", Value::List(vec![old, 8.into()])).on("k0");
        protocol.client(server(lines).await).invoke(&call).await
    };
    let answer = |body| {
        [line(
            "Nats-Expected-Last-Subject-Sequence: 6",
            &format!("MSG _INBOX.x 3 {}\r\n{body}\r\n", str::len(body)),
        )]
    };
    let (written, late) = (answer(r#"{"seq":9}"#), answer(r#"{"error":{"err_code":10071}}"#));
    assert_eq!(cas(7.into(), "Nw==", &written).await, Outcome::Ok(Value::Nil));
    assert_eq!(cas(Value::Nil, "", &written).await, Outcome::Ok(Value::Nil));
    assert_eq!(cas(6.into(), "Nw==", &[]).await, fail("mismatch"));
    assert_eq!(cas(7.into(), "Nw==", &late).await, fail("declined: another write came first"));
}
