//! The memory of a decoder does not grow with its input.

use std::alloc::{GlobalAlloc, Layout, System};
use std::cell::Cell;

use crate::postgres::{logged_in, parse};
use crate::redis::commands;
use crate::talk::Talk;
use crate::{amqp, http2};
use crate::{kafka, mongodb, mysql, nats};

const LIMIT: isize = 64 << 10;
const GIGABYTE: usize = 1 << 30;

thread_local! {
    /// The bytes that this thread has allocated and not freed.
    static USED: Cell<isize> = const { Cell::new(0) };
}

struct Counting;

// SAFETY: every call is passed on to the system's allocator.
unsafe impl GlobalAlloc for Counting {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        USED.set(USED.get() + layout.size().cast_signed());
        // SAFETY: the caller meets the same requirements.
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, pointer: *mut u8, layout: Layout) {
        USED.set(USED.get() - layout.size().cast_signed());
        // SAFETY: the caller meets the same requirements.
        unsafe { System.dealloc(pointer, layout) }
    }
}

#[global_allocator]
static ALLOCATOR: Counting = Counting;

#[test]
fn a_huge_body_is_skipped() {
    let piece = vec![b'a'; 1 << 20];
    let http = format!("PUT / HTTP/1.1\r\nContent-Length: {}\r\n\r\n", GIGABYTE + 2);
    let redis = format!("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n${GIGABYTE}\r\n");
    let publish = format!("PUB a {GIGABYTE}\r\n");
    let insert =
        b"\x29\0\0\x40\0\0\0\0\0\0\0\0\xdd\x07\0\0\0\0\0\0\0\x14\0\0\x40\x02insert\0\x02\0\0\0a\0";
    let produce = [0, GIGABYTE + 2].map(|length| kafka::produce_head(1, "a", length)).concat();
    for (mut talk, start, name) in [
        (Talk::default(), http.as_bytes(), "0! PUT /"),
        (Talk::default(), redis.as_bytes(), "0! SET k"),
        (Talk::default(), &produce, "1! Produce a"),
        (nats::greeted(), publish.as_bytes(), "0! PUB a"),
        (mongodb::connected(), insert, "1! insert a"),
        (logged_in(), b"Q\x40\0\0\x0eCALL f('", "0! CALL f …"),
    ] {
        let before = USED.get();
        talk.client(start);
        for _ in 0..GIGABYTE / piece.len() {
            assert!(talk.client(&piece).is_empty() && USED.get() - before < LIMIT);
        }
        assert_eq!(talk.client("\r\n"), [name]);
    }
}

#[test]
fn prepared_statements_are_forgotten() {
    let (mut talk, before) = (logged_in(), USED.get());
    for n in 0..3_000 {
        talk.client(parse(&format!("s{n}"), "UPDATE a SET b = $1"));
    }
    assert!(USED.get() - before < LIMIT);
}

#[test]
fn a_mysql_packet_of_many_parts_is_skipped() {
    let mut part = mysql::query(&format!("CALL f('{}", "a".repeat(0xff_ffff - 9)));
    let (mut talk, before) = (mysql::logged_in(0), USED.get());
    for sequence in 0..64 {
        part[3] = sequence;
        assert!(talk.client(&part).is_empty() && USED.get() - before < LIMIT);
    }
    assert_eq!(talk.client(mysql::packet(64, "")), ["0! CALL f …"]);
}

#[test]
fn prepared_statements_of_mysql_are_forgotten() {
    let (mut talk, before) = (mysql::logged_in(0), USED.get());
    for [low, high] in (0..3_000).map(u16::to_le_bytes) {
        talk.client(mysql::packet(0, "\x16DELETE FROM a"));
        talk.server(mysql::packet(1, [0, low, high, 0, 0, 0, 0, 0, 0, 0, 0, 0]));
    }
    assert!(USED.get() - before < 3 * LIMIT);
    assert_eq!(talk.client(mysql::packet(0, "\x17\0\0\0\0")), ["0! unknown statement"]);
    assert_eq!(talk.client(mysql::packet(0, "\x17\0\x0b\0\0")), ["1! DELETE FROM a"]);
}

#[test]
fn too_many_pending_queries_or_records_lead_to_bursts() {
    for (mut talk, request) in [
        (mysql::logged_in(0), mysql::query("CALL f()")),
        (Talk::default(), kafka::produce_head(1, "a", 0)),
    ] {
        let before = USED.get();
        assert_eq!(talk.client(request.repeat(1024)).len(), 1024);
        assert!(!talk.decoder.is_opaque() && USED.get() - before < LIMIT);
        talk.client(request);
        assert!(talk.decoder.is_opaque());
    }
}

#[test]
fn too_many_pending_requests_lead_to_bursts() {
    for request in [commands("GET a"), "GET / HTTP/1.1\r\n\r\n".to_owned()] {
        let (mut talk, before) = (Talk::default(), USED.get());
        assert_eq!(talk.client(request.repeat(1024)).len(), 1024);
        assert!(!talk.decoder.is_opaque() && USED.get() - before < LIMIT);
        talk.client(request);
        assert!(talk.decoder.is_opaque());
    }
}

#[test]
fn a_message_of_many_frames_is_skipped() {
    let piece = vec![b'a'; 1 << 20];
    let grpc = [http2::rpc(1, "/A/B"), http2::data(0, 1, b"\0\x40\0\0\0")].concat();
    let publish = [amqp::publish("", "a"), amqp::header(GIGABYTE as u64, b"\0\0")].concat();
    for (mut talk, start, frame, name) in [
        (http2::connected(), grpc, http2::data(0, 1, &piece), "0! gRPC /A/B"),
        (amqp::connected(), publish, amqp::frame(3, 1, &piece), "0! basic.publish a"),
    ] {
        let before = USED.get();
        talk.client(start);
        for _ in 1..GIGABYTE / piece.len() {
            assert!(talk.client(&frame).is_empty() && USED.get() - before < LIMIT);
        }
        assert_eq!(talk.client(frame), [name]);
    }
}

#[test]
fn finished_streams_are_forgotten() {
    let (mut talk, before) = (http2::connected(), USED.get());
    for stream in (1..6_000).step_by(2) {
        talk.client(http2::headers(http2::END, stream, ":method GET :path /"));
        talk.server(http2::headers(http2::END, stream, ":status 200"));
    }
    assert!(!talk.decoder.is_opaque() && USED.get() - before < LIMIT);
}

#[test]
fn deliveries_beyond_the_limit_are_named_but_not_remembered() {
    let (mut talk, mut before) = (amqp::connected(), 0);
    talk.client(amqp::consume("a", "c", 0));
    for n in 0..10_000 {
        before = if n == 5_000 { USED.get() } else { before };
        assert_eq!(talk.server(amqp::deliver("c", n + 1)), [format!("{n}! basic.deliver a")]);
    }
    assert_eq!(USED.get(), before);
}

#[test]
fn unanswered_messages_of_nats_are_forgotten() {
    let (mut talk, before) = (nats::greeted(), USED.get());
    for n in 0..5_000 {
        talk.client(format!("PUB a _INBOX.{n} 0\r\n\r\n"));
    }
    assert!(!talk.decoder.is_opaque() && USED.get() - before < LIMIT);
}
