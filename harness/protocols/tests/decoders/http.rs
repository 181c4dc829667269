//! HTTP/1.

use danso_protocols::{Decoder, Side};

use crate::talk::{NONE, Talk};

#[test]
fn names_have_no_values() {
    for (target, name) in [
        ("/book_car/op-75?password=hunter", "/book_car/#"),
        ("/api/v1/users/a@b.org/", "/api/v1/users/#/"),
        ("/v1beta1/v12345/a%20b", "/v1beta1/#/#"),
        ("http://me:hunter@host:80/a?b", "/a"),
        ("http://me:hunter@host", "/"),
    ] {
        let request = format!("GET {target} HTTP/1.1\r\n\r\n");
        assert_eq!(Talk::default().client(request), [format!("0 GET {name}")]);
    }
}

#[test]
fn a_request_ends_with_its_body_and_a_reply_with_its_final_head() {
    let mut talk = Talk::default();
    let head = "PUT /a?b HTTP/1.1\r\nCookie: c\r\nTraceParent: 00-1\r\nContent-Length: 4\r\n\r\nbo";
    assert_eq!(talk.client(head), NONE);
    assert_eq!(talk.server("HTTP/1.1 100 Continue\r\n\r\n"), NONE);
    assert_eq!(talk.client("dy"), ["0! PUT /a"]);
    assert_eq!(talk.values, "/a?b 00-1 body");
    assert_eq!(talk.server("HTTP/1.1 201 Created\r\nContent-Length: 9\r\n\r\nok"), ["0 201"]);
    assert_eq!(talk.values, "ok");
}

#[test]
fn feeding_stops_at_the_end_of_the_first_event() {
    let request = "GET / HTTP/1.1\r\n\r\n";
    let (used, event) = Decoder::default().feed(Side::Client, request.repeat(2).as_bytes());
    assert_eq!((used, event.is_some()), (request.len(), true));
}

#[test]
fn an_early_reply_does_not_shift_the_matching() {
    let mut talk = Talk::default();
    talk.client("POST /a HTTP/1.1\r\nContent-Length: 1\r\n\r\n");
    assert_eq!(talk.server("HTTP/1.1 413 -\r\nContent-Length: 0\r\n\r\n"), NONE);
    assert_eq!(talk.client("xGET /b HTTP/1.1\r\n\r\n"), ["0! POST /a", "1 GET /b"]);
    assert_eq!(talk.server("HTTP/1.1 204 -\r\n\r\n"), ["1 204"]);
}

#[test]
fn an_upgrade_is_followed_by_bursts() {
    let mut talk = Talk::default();
    talk.client("GET /socket HTTP/1.1\r\n\r\n");
    assert_eq!(talk.server("HTTP/1.1 101 -\r\n\r\n"), ["0 101"]);
    assert_eq!(talk.client("masked"), ["1! up to 8 bytes"]);
    assert!(talk.decoder.is_opaque());
}

fn subscribed(headers: &str) -> Talk {
    let mut talk = Talk::default();
    talk.client("GET /news/7?a HTTP/1.1\r\n\r\n");
    let head = format!("HTTP/1.1 200 OK\r\nContent-Type: text/event-stream; a=b\r\n{headers}\r\n");
    assert_eq!(talk.server(head), ["0 200"]);
    talk
}

#[test]
fn events_with_data_are_calls_of_the_server() {
    for end in ["\n", "\r", "\r\n"] {
        let body = "\u{feff}data||: ping||database: a||event: b|data: op-7|data:c||data: d|";
        let body = body.replace('|', end);
        let chunks =
            body.bytes().flat_map(|byte| [b'1', b'\r', b'\n', byte, b'\r', b'\n']).collect();
        for (headers, sent) in [("", body.into_bytes()), ("Transfer-Encoding: chunked\r\n", chunks)]
        {
            let mut talk = subscribed(headers);
            assert_eq!(talk.server(sent), ["1! event /news/#", "2! event /news/#"]);
            assert_eq!((&*talk.values, talk.is_incidental), ("op-7 c", true));
        }
    }
    assert_eq!(subscribed("Content-Encoding: gzip\r\n").server("data\n\n"), NONE);
}

#[test]
fn events_do_not_affect_the_next_call() {
    let mut talk = subscribed("Content-Length: 6\r\n");
    talk.client("PUT /a HTTP/1.1\r\nContent-Length: 1\r\n\r\n");
    assert_eq!(talk.server("data\n\n"), ["2! event /news/#"]);
    assert_eq!(talk.client("x"), ["3! PUT /a"]);
    assert_eq!(talk.server("HTTP/1.1 200 OK\r\n\r\ndata\n\n"), ["3 200"]);
}
