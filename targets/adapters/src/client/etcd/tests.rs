//! Tests against a server with scripted responses, one request per connection.

use danso_vocab::{NodeId, Process};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use super::*;
use crate::cluster_view::Host;

const CREATED: &str = "{\"result\":{\"header\":{\"revision\":\"5\"},\"created\":true}}\n";

fn value(text: &str) -> Value {
    json::from_str(text).unwrap()
}

fn ok(text: &str) -> Outcome {
    Outcome::Ok(value(text))
}

fn call(f: &'static str, arg: &str) -> Call {
    Call::new(f, value(arg))
}

async fn connect(table: &str) -> (Box<dyn Client>, TcpListener) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let hosts = vec![Host::external(NodeId(1), "127.0.0.1", listener.local_addr().unwrap().port())];
    let cluster = ClusterView { hosts, home: 0, process: Process(0) };
    (Etcd::new(&value(table), &Settings::new()).unwrap().client(cluster), listener)
}

/// Accepts a request and begins a response that ends with the connection; returns both.
async fn respond(listener: &TcpListener, status: u16, body: &str) -> (TcpStream, String) {
    let (mut stream, _) = listener.accept().await.unwrap();
    let mut request = Vec::new();
    let sent = loop {
        assert!(stream.read_buf(&mut request).await.unwrap() > 0);
        let text = String::from_utf8_lossy(&request);
        if let Some((head, sent)) = text.split_once("\r\n\r\n")
            && head.lines().any(|line| line == format!("content-length: {}", sent.len()))
        {
            break sent.to_owned();
        }
    };
    let response = format!("HTTP/1.1 {status} X\r\nconnection: close\r\n\r\n{body}");
    stream.write_all(response.as_bytes()).await.unwrap();
    (stream, sent)
}

/// The outcome of a call with this response, and the body of its request.
async fn exchange(call: Call, status: u16, body: &str) -> (Outcome, Value) {
    let (mut client, listener) = connect(r#"{"prefix":"w/"}"#).await;
    let server = async { value(&respond(&listener, status, body).await.1) };
    tokio::join!(client.invoke(&call), server)
}

/// A client with the open watch 7, and the server's end of it.
async fn watching() -> (Box<dyn Client>, TcpStream) {
    let (mut client, listener) = connect(r#"{"prefix":"w/","request-progress":true}"#).await;
    let watch = call("watch", r#"{"id":7,"from":3}"#);
    let (outcome, (stream, sent)) =
        tokio::join!(client.invoke(&watch), respond(&listener, 200, CREATED));
    assert_eq!(outcome, ok("5"));
    let create = r#"{"create_request":{"key":"dy8=","range_end":"dzA=","start_revision":3,
        "prev_kv":true,"progress_notify":true}}"#;
    let sent: Vec<_> = sent.lines().map(value).collect();
    assert_eq!(sent, [value(create), value(r#"{"progress_request":{}}"#)]);
    (client, stream)
}

/// The responses of all polls until one is not `ok`, and the outcome of that one.
async fn drain(client: &mut dyn Client) -> (Value, Outcome) {
    let (poll, mut all) = (call("poll", r#"{"id":7,"wait-ms":60000}"#), Vec::new());
    loop {
        match client.invoke(&poll).await {
            Outcome::Ok(responses) => all.extend_from_slice(responses.list().unwrap()),
            end => return (Value::List(all), end),
        }
    }
}

#[tokio::test]
async fn changes_return_their_revisions() {
    const HEADER: &str = r#"{"header":{"revision":"9"}}"#;
    let put = exchange(call("put", "17").on("a"), 200, HEADER).await;
    assert_eq!(put, (ok("9"), value(r#"{"key":"dy9h","value":"MTc="}"#)));
    let delete = || call("delete", "null").on("a");
    assert_eq!(exchange(delete(), 200, HEADER).await, (ok("null"), value(r#"{"key":"dy9h"}"#)));
    let deleted = r#"{"header":{"revision":"9"},"deleted":"1"}"#;
    assert_eq!(exchange(delete(), 200, deleted).await.0, ok("9"));
    let responses = r#"{"header":{"revision":"9"},"responses":[{"response_put":{}},
        {"response_delete_range":{}},{"response_delete_range":{"deleted":"1"}}]}"#;
    let batch = call("batch", r#"[["a",1],["b",null],["c",null]]"#);
    let request = r#"{"success":[{"request_put":{"key":"dy9h","value":"MQ=="}},
        {"request_delete_range":{"key":"dy9i"}},{"request_delete_range":{"key":"dy9j"}}]}"#;
    let result = ok(r#"{"revision":9,"deleted":["c"]}"#);
    assert_eq!(exchange(batch, 200, responses).await, (result, value(request)));
    let pairs =
        r#"{"header":{"revision":"9"},"kvs":[{"key":"dy9h","value":"MQ==","mod_revision":"4"}]}"#;
    let read = exchange(call("read", "null"), 200, pairs).await.0;
    assert_eq!(read, ok(r#"{"revision":9,"values":{"a":[1,4]}}"#));
}

#[tokio::test]
async fn only_a_rejection_is_a_failure() {
    let put = || call("put", "1").on("a");
    for (status, body) in [(503, r#"{"code":14}"#), (400, r#"{"code":3}"#), (200, "{}"), (200, "{")]
    {
        assert!(matches!(exchange(put(), status, body).await.0, Outcome::Info(_)), "{body}");
    }
    let short = r#"{"header":{"revision":"9"}}"#;
    assert!(matches!(
        exchange(call("batch", r#"[["a",1]]"#), 200, short).await.0,
        Outcome::Info(_)
    ));
    let compacted = exchange(call("compact", "4"), 400, r#"{"code":11}"#).await;
    assert_eq!(compacted, (Outcome::Fail("out-of-range".into()), value(r#"{"revision":4}"#)));
    let refused = "{\"result\":{\"created\":true,\"canceled\":true}}\n";
    for (status, body) in [(503, ""), (200, ""), (200, refused), (200, "x\n")] {
        let watch = exchange(call("watch", r#"{"id":1}"#), status, body).await.0;
        assert!(matches!(watch, Outcome::Fail(_)), "{body}");
    }
}

#[tokio::test]
async fn polls_return_every_response_before_the_end_of_the_stream() {
    let (mut client, mut server) = watching().await;
    let lines = concat!(
        r#"{"result":{"events":[{"kv":{"key":"dy9h","value":"MQ==","mod_revision":"3"}},"#,
        r#"{"type":"DELETE","kv":{"key":"dy9h","mod_revision":"4"},"prev_kv":{"value":"MQ=="}}]}}"#,
        "\n{\"result\":{\"header\":{\"revision\":\"6\"}}}\n",
        "{\"result\":{\"canceled\":true,\"compact_revision\":\"8\"}}\n{\"result\":",
    );
    // A poll that ends within a line keeps its beginning.
    server.write_all(&lines.as_bytes()[..30]).await.unwrap();
    assert_eq!(client.invoke(&call("poll", r#"{"id":7,"wait-ms":20}"#)).await, ok("[]"));
    server.write_all(&lines.as_bytes()[30..]).await.unwrap();
    drop(server);
    let all = r#"[{"events":[[3,"a",1],[4,"a",null,1]]},{"progress":6},{"compacted":8}]"#;
    assert_eq!(drain(&mut *client).await, (value(all), Outcome::Fail("watch-ended".into())));
}

#[tokio::test]
async fn a_stream_never_continues_after_an_invalid_response() {
    let (mut client, mut server) = watching().await;
    let lines = "{\"result\":{\"events\":[{}]}}\n{\"result\":{\"header\":{\"revision\":\"6\"}}}\n";
    server.write_all(lines.as_bytes()).await.unwrap();
    let (responses, end) = drain(&mut *client).await;
    assert!(responses == value("[]") && matches!(end, Outcome::Info(_)), "{responses} {end:?}");
    assert_eq!(drain(&mut *client).await, (value("[]"), Outcome::Fail("no-watch".into())));
}

#[test]
fn an_empty_prefix_is_an_error() {
    assert_eq!(
        Etcd::new(&value(r#"{"prefix":""}"#), &Settings::new()).err().unwrap().at,
        ["prefix"]
    );
}
