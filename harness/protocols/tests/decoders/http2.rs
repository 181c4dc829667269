//! HTTP/2 and gRPC.

use crate::talk::{NONE, Talk};

const PREFACE: &str = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
pub(crate) const END: u8 = 1;

pub(crate) fn connected() -> Talk {
    let mut talk = Talk::default();
    assert_eq!(talk.client(PREFACE), NONE);
    talk
}

fn frame(kind: u8, flags: u8, stream: u32, payload: &[u8]) -> Vec<u8> {
    let length = (payload.len() as u32).to_be_bytes();
    [&length[1..], &[kind, flags], &stream.to_be_bytes(), payload].concat()
}

pub(crate) fn data(flags: u8, stream: u32, payload: &[u8]) -> Vec<u8> {
    frame(0, flags, stream, payload)
}

/// Names and values, separated by spaces, as literals that enter the table.
fn block(text: &str) -> Vec<u8> {
    let literal =
        |(at, word): (usize, &str)| [&[0x40, word.len() as u8][at % 2..], word.as_bytes()].concat();
    text.split(' ').enumerate().flat_map(literal).collect()
}

pub(crate) fn headers(flags: u8, stream: u32, text: &str) -> Vec<u8> {
    frame(1, flags | 4, stream, &block(text))
}

pub(crate) fn rpc(stream: u32, path: &str) -> Vec<u8> {
    headers(0, stream, &format!(":method POST :path {path} content-type application/grpc+proto"))
}

fn message(body: &[u8]) -> Vec<u8> {
    [&[0, 0, 0, 0, body.len() as u8], body].concat()
}

#[test]
fn replies_are_matched_by_stream() {
    let mut talk = connected();
    talk.client(headers(0, 1, ":method PUT :path /v1/a/7?b cookie c traceparent 00-1"));
    assert_eq!(talk.client(headers(END, 3, ":method GET :path /b")), ["0 GET /b"]);
    assert_eq!(talk.client(data(0, 1, b"body")), NONE);
    assert_eq!(talk.client(headers(END, 1, "trailer d")), ["1! PUT /v1/a/#"]);
    assert_eq!(talk.values, "/v1/a/7?b 00-1 body");
    assert_eq!(talk.server(headers(0, 1, ":status 103")), NONE);
    assert_eq!(talk.server(headers(0, 1, ":status 201")), ["1 201"]);
    assert_eq!(
        talk.server([data(END, 1, b"ok"), headers(END, 3, ":status 404")].concat()),
        ["0 404"]
    );
}

#[test]
fn the_server_may_send_first() {
    for settings in [&[][..], &[0, 3, 0, 0, 0, 100]] {
        let mut talk = Talk::default();
        assert_eq!([talk.server(frame(4, 0, 0, settings)), talk.client(PREFACE)], [NONE, NONE]);
        assert_eq!(talk.client(frame(6, 0, 0, b"pingping")), NONE);
        assert_eq!(talk.client(headers(END, 1, ":method GET :path /")), ["0 GET /"]);
    }
}

#[test]
fn padding_and_priority_are_skipped_and_blocks_continue() {
    let (mut talk, block) = (connected(), block(":method PUT :path /a"));
    let start = [b"\x03\0\0\0\0\x10", &block[..5], &[0; 3]].concat();
    assert_eq!(talk.client(frame(1, 0x28 | END, 1, &start)), NONE);
    assert_eq!(talk.client(frame(9, 4, 1, &block[5..])), ["0! PUT /a"]);
    talk.client(frame(1, 4, 3, b"\xbf\xbe"));
    assert_eq!(talk.client(data(8 | END, 3, b"\x02body\0\0")), ["1! PUT /a"]);
    assert_eq!(talk.values, "/a body");
}

#[test]
fn a_push_only_changes_the_table() {
    let mut talk = connected();
    talk.client(headers(END, 1, ":method GET :path /"));
    let promise = frame(5, 4, 1, &[vec![0, 0, 0, 2], block(":method GET :path /b")].concat());
    assert_eq!(talk.server([promise, headers(END, 2, ":status 202"),].concat()), NONE);
    assert_eq!(talk.server(frame(1, 4, 1, b"\xbe\xc0")), ["0 202"]);
}

#[test]
fn an_early_reply_is_left_out() {
    let mut talk = connected();
    talk.client(headers(0, 1, ":method PUT :path /"));
    assert_eq!(talk.server(headers(END, 1, ":status 413")), NONE);
    assert_eq!(talk.client(data(END, 1, b"")), ["0! PUT /"]);
}

#[test]
fn only_a_reset_by_the_server_is_a_reply() {
    let mut talk = connected();
    talk.client([1, 3, 5].map(|stream| headers(END, stream, ":method PUT :path /")).concat());
    assert_eq!(talk.server(frame(3, 0, 1, &[0, 0, 0, 2])), ["0 RST_STREAM 2"]);
    assert_eq!(talk.server(frame(3, 0, 3, &[0, 0, 0, 7])), ["1 RST_STREAM 7 idle"]);
    assert_eq!(talk.client(frame(3, 0, 5, &[0, 0, 0, 8])), NONE);
    assert_eq!(talk.server(headers(END, 5, ":status 200")), NONE);
}

#[test]
fn a_grpc_request_ends_with_its_message_and_a_reply_with_the_trailers() {
    let mut talk = connected();
    // The tag of field 6 is the digit 0.
    let sent = message(b"\x0a\x09\x0a\x07order-40\xd2\x09");
    assert_eq!(
        talk.client([rpc(1, "/shop.v1.Pay/ChargeV2"), data(0, 1, &sent[..3])].concat()),
        NONE
    );
    assert_eq!(talk.client(data(0, 1, &sent[3..])), ["0! gRPC /shop.v1.Pay/ChargeV2"]);
    assert_eq!(talk.values, "order-4 1234");
    assert_eq!(talk.client(data(END, 1, b"")), NONE);
    assert_eq!(
        talk.server([headers(0, 1, ":status 200"), data(0, 1, &message(b"\x0a\x02ok"))].concat()),
        NONE
    );
    assert_eq!(talk.server(headers(END, 1, "grpc-status 0")), ["0 OK"]);
    assert_eq!(talk.values, "ok");
}

#[test]
fn grpc_errors_have_no_text() {
    for (trailers, status) in [
        (":status 200 grpc-status 5 grpc-message private", "0 NOT_FOUND"),
        (":status 200 grpc-status 99", "0 UNKNOWN"),
        (":status 503", "0 503"),
    ] {
        let mut talk = connected();
        talk.client([rpc(1, "/A/B"), data(END, 1, b"")].concat());
        assert_eq!(talk.server(headers(END, 1, trailers)), [status]);
    }
}

#[test]
fn the_turns_of_a_grpc_stream_are_calls() {
    let (mut talk, one) = (connected(), data(0, 1, &message(b"")));
    talk.client(rpc(1, "/A/B"));
    assert_eq!(talk.client(one.repeat(3)), ["0! gRPC /A/B", "1! gRPC /A/B (stream)"]);
    assert_eq!(talk.server(one.repeat(2)), ["1 message", "2! stream /A/B"]);
    assert_eq!(talk.client(one), ["3! gRPC /A/B (stream)"]);
    assert_eq!(talk.server(headers(END, 1, "grpc-status 10")), ["0 ABORTED", "3 ABORTED"]);
}

#[test]
fn health_checks_are_left_out() {
    let sent = [rpc(1, "/grpc.health.v1.Health/Check"), data(END, 1, &message(b""))];
    assert_eq!(connected().client(sent.concat()), NONE);
}

#[test]
fn malformed_frames_and_exceeded_limits_lead_to_bursts() {
    for (what, sent) in [
        ("padding", data(8, 1, b"\x01")),
        ("continuation", frame(9, 4, 1, b"\x82")),
        ("interruption", [frame(1, 0, 1, b"\x82"), data(0, 1, b"")].concat()),
        ("index", frame(1, 4, 1, b"\xbe")),
        ("table", frame(1, 4, 1, b"\x3f\xff\xff\x7f\x82")),
        ("block", frame(1, 0, 1, &vec![0x82; 70_000])),
        ("streams", (0..1025).flat_map(|n| rpc(2 * n + 1, "/A/B")).collect()),
    ] {
        let mut talk = connected();
        talk.client(sent);
        assert!(talk.decoder.is_opaque(), "{what}");
    }
}

#[test]
fn further_messages_of_a_grpc_server_are_its_calls() {
    let (mut talk, one) = (connected(), message(b"\x0a\x04op-7"));
    talk.client([1, 3].map(|n| [rpc(n, "/A/B"), data(END, n, &one)].concat()).concat());
    assert_eq!(talk.server(data(0, 1, &one)), NONE);
    assert_eq!(talk.server(data(0, 1, &one)), ["2! stream /A/B"]);
    assert_eq!((&*talk.values, talk.is_incidental), ("op-7", true));
    assert_eq!(talk.server(data(0, 3, &one.repeat(3))), ["3! stream /A/B"]);
    assert_eq!(talk.server(headers(END, 1, "grpc-status 0")), ["0 OK"]);
}

#[test]
fn event_streams_have_calls_and_do_not_lead_to_bursts() {
    let mut talk = connected();
    for n in 0..1100 {
        talk.client(headers(END, 2 * n + 1, ":method GET :path /news/7"));
        let head = headers(0, 2 * n + 1, ":status 200 content-type text/event-stream");
        assert_eq!(talk.server(head), [format!("{n} 200")]);
    }
    assert_eq!(talk.server(data(0, 1, b": ping\n\ndata: a\n")), NONE);
    assert_eq!(talk.server(data(END, 1, b"\ndata: b\n\n")), ["1100! event /news/#"]);
    assert_eq!(talk.values, "a b");
    talk.client(frame(3, 0, 3, &[0, 0, 0, 8]));
    assert_eq!(talk.server(data(0, 3, b"data\n\n")), NONE);
}

#[test]
fn a_reply_ends_with_its_stream() {
    let mut talk = connected();
    talk.client([1, 3].map(|stream| headers(END, stream, ":method GET :path /a")).concat());
    talk.server(
        [headers(0, 1, ":status 200"), data(0, 1, b"a"), headers(END, 3, ":status 204")].concat(),
    );
    assert_eq!([0, 1].map(|id| talk.decoder.is_in_reply(id)), [true, false]);
    talk.server(data(END, 1, b"b"));
    assert!(!talk.decoder.is_in_reply(0));
}
