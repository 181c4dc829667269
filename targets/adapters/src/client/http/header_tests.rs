//! Tests of the step `header`.

use danso_vocab::codec::json;
use danso_vocab::{NodeId, Process};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;

use super::*;
use crate::cluster_view::Host;

/// The outcome of an operation with a server that sends fixed headers, and repeats `If-Match` as
/// the body.
async fn outcome(op: &str) -> Outcome {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let hosts = vec![Host::external(NodeId(1), "127.0.0.1", listener.local_addr().unwrap().port())];
    tokio::spawn(async move {
        loop {
            let (mut stream, mut request) = (listener.accept().await.unwrap().0, Vec::new());
            while !request.ends_with(b"\r\n\r\n") {
                assert_ne!(stream.read_buf(&mut request).await.unwrap(), 0);
            }
            let request = String::from_utf8(request).unwrap();
            let body = request.lines().find_map(|line| line.strip_prefix("if-match: "));
            let body = body.unwrap_or_default();
            let response = format!(
                "HTTP/1.1 200 OK\r\nETag: W/\"a b\"\r\nX-Version: 7\r\nVia: a\r\nVia: b\r\n\
                 Connection: close\r\nContent-Length: {}\r\n\r\n{body}",
                body.len()
            );
            stream.write_all(response.as_bytes()).await.unwrap();
        }
    });
    let mut client = http(op).unwrap().client(ClusterView { hosts, home: 0, process: Process(0) });
    client.invoke(&Call::new("f", [7, 8])).await
}

fn http(op: &str) -> Result<Http, ConfigError> {
    Http::new(&json::from_str(&format!(r#"{{"ops":{{"f":{op}}}}}"#)).unwrap(), &Settings::new())
}

fn get(steps: &str) -> String {
    format!(r#"{{"send":"GET /","ok":{{"200":"{steps}"}}}}"#)
}

#[tokio::test]
async fn a_header_is_a_result() {
    for (steps, result) in [
        ("header x-VERSION | int", 7.into()),
        ("header X-Version | int | expect {old}", 7.into()),
        ("header Via", "a, b".into()),
        ("header Absent", Value::Nil),
        ("header Absent | or 0", 0.into()),
    ] {
        assert_eq!(outcome(&get(steps)).await, Outcome::Ok(result), "{steps}");
    }
    let other = outcome(&get("header X-Version | int | expect {new}")).await;
    assert_eq!(other, Outcome::Fail("mismatch: expected 8, got 7".into()));
}

#[tokio::test]
async fn a_saved_header_is_sent_unchanged() {
    let op = |header: &str| {
        format!(
            r#"{{"steps":[{{"send":"GET /","save":{{"tag":"header {header}"}},"effect":false}},
            {{"send":"PUT /","headers":{{"If-Match":"{{tag}}"}},"ok":{{"200":"text"}}}}]}}"#
        )
    };
    assert_eq!(outcome(&op("ETag")).await, Outcome::Ok(r#"W/"a b""#.into()));
    let missing = Outcome::Fail("bad-response: it has no tag to save".into());
    assert_eq!(outcome(&op("Absent")).await, missing);
}

#[test]
fn the_step_needs_a_name_and_an_http_response() {
    for steps in ["header", "header a b"] {
        let error = http(&get(steps)).err().unwrap();
        assert_eq!(error.at, ["ops", "f", "ok", "200"]);
        assert!(error.why.contains("as in header ETag"), "{error}");
    }
    let error = crate::client::op::pipeline("header ETag", &|_| false).unwrap_err();
    assert!(error.contains("of the client http"), "{error}");
}
