//! AMQP 0-9-1.

use danso_protocols::Side;

use crate::talk::{NONE, Talk};

pub(crate) fn connected() -> Talk {
    let mut talk = Talk::default();
    assert_eq!(talk.client("AMQP\0\0\x09\x01"), NONE);
    talk
}

pub(crate) fn frame(kind: u8, channel: u8, payload: &[u8]) -> Vec<u8> {
    [&[kind, 0, channel][..], &(payload.len() as u32).to_be_bytes(), payload, b"\xce"].concat()
}

fn method(class: u8, number: u8, arguments: &[&[u8]]) -> Vec<u8> {
    frame(1, 1, &[vec![0, class, 0, number], arguments.concat()].concat())
}

fn string(text: &str) -> Vec<u8> {
    [&[text.len() as u8], text.as_bytes()].concat()
}

pub(crate) fn header(size: u64, properties: &[u8]) -> Vec<u8> {
    frame(2, 1, &[&[0, 60, 0, 0][..], &size.to_be_bytes(), properties].concat())
}

fn with_body(method: Vec<u8>) -> Vec<u8> {
    [method, header(4, b"\0\0"), frame(3, 1, b"op-7")].concat()
}

pub(crate) fn publish(exchange: &str, key: &str) -> Vec<u8> {
    method(60, 40, &[b"\0\0", &string(exchange), &string(key), b"\0"])
}

pub(crate) fn consume(queue: &str, consumer: &str, flags: u8) -> Vec<u8> {
    method(60, 20, &[b"\0\0", &string(queue), &string(consumer), &[flags, 0, 0, 0, 0]])
}

pub(crate) fn deliver(consumer: &str, tag: u64) -> Vec<u8> {
    with_body(method(60, 60, &[&string(consumer), &tag.to_be_bytes(), b"\0\0\x01k"]))
}

fn settle(number: u8, tag: u64, flags: u8) -> Vec<u8> {
    method(60, number, &[&tag.to_be_bytes(), &[flags]])
}

fn with_confirms(publishes: usize) -> Talk {
    let (mut talk, message) = (connected(), with_body(publish("", "a")));
    talk.client([message.clone(), method(85, 10, &[b"\0"]), message.repeat(publishes)].concat());
    talk
}

#[test]
fn names_have_no_values() {
    for (exchange, key, name) in [
        ("shop", "order.17.4.paid", "shop/order.#.paid"),
        ("events", "", "events"),
        ("", "jobs", "jobs"),
        ("", "", "/"),
        ("", "amq.gen-onlyletters_bychance", "amq.gen-#"),
        ("", "amq.rabbitmq.reply-to.g1h2.abc", "amq.rabbitmq.reply-to.#"),
        ("", "in.anonymous.abc", "in.anonymous.#"),
        ("", "0b0e6c1c-54b1-4f0a-9d5e-3c1f2a7b8d90.reply", "#.reply"),
    ] {
        let sent = [publish(exchange, key), header(0, b"\0\0")].concat();
        assert_eq!(connected().client(sent), [format!("0! basic.publish {name}")]);
    }
}

#[test]
fn declarations_and_heartbeats_are_left_out() {
    let mut talk = connected();
    assert_eq!(talk.client([frame(8, 0, b""), method(20, 10, &[b"\0"])].concat()), NONE);
    assert!(!talk.decoder.is_opaque());
}

#[test]
fn a_publish_ends_with_its_body_while_other_channels_continue() {
    let mut talk = connected();
    let header = header(4, b"\x30\x80\0\0\0\x08\x01aS\0\0\0\x01b\x02\x03m-1");
    assert_eq!(talk.client([publish("", "a"), header, frame(3, 1, b"bo")].concat()), NONE);
    assert_eq!(talk.client(frame(1, 2, b"\0\x32\0\x1e\0\0\x01b\0")), ["0! queue.purge b"]);
    assert_eq!(talk.client(frame(3, 1, b"dy")), ["1! basic.publish a"]);
    assert_eq!(talk.values, "a m-1 body");
}

#[test]
fn confirms_count_from_their_selection() {
    let mut talk = with_confirms(5);
    assert_eq!(talk.server(settle(120, 2, 0)), ["2 nack"]);
    assert_eq!(talk.server(with_body(method(60, 50, &[b"\x01\x38\0\0\x01a"]))), NONE);
    assert_eq!(talk.server(settle(80, 4, 1)), ["1 ack", "3 ack", "4 ack"]);
    assert_eq!(talk.server(method(20, 40, &[b"\x01\x94\x07private\0\0\0\0"])), ["5 error 404"]);
    talk.client([method(20, 41, &[]), method(20, 10, &[b"\0"]), method(85, 10, &[b"\0"])].concat());
    talk.client(with_body(publish("", "a")));
    assert_eq!(talk.server(settle(80, 1, 0)), ["6 ack"]);
}

#[test]
fn the_last_byte_of_a_frame_is_consumed_with_its_last_reply() {
    let (mut talk, ack) = (with_confirms(3), settle(80, 3, 1));
    let results = [&ack[..], b"\xce", b"\xce"].map(|bytes| talk.decoder.feed(Side::Server, bytes));
    assert!(results.iter().all(|(_, event)| event.is_some()));
    assert_eq!(results.map(|(used, _)| used), [ack.len() - 1, 0, 1]);
}

#[test]
fn a_delivery_is_a_request_and_its_ack_the_reply() {
    let mut talk = connected();
    talk.client(
        [consume("jobs", "own", 0), consume("mail", "", 0), consume("logs", "auto", 2)].concat(),
    );
    talk.server(["own", "given", "auto"].map(|tag| method(60, 21, &[&string(tag)])).concat());
    assert_eq!(talk.server(deliver("own", 1)), ["0! basic.deliver jobs"]);
    assert_eq!(talk.values, "k op-7");
    assert_eq!(talk.server(deliver("given", 2)), ["1! basic.deliver mail"]);
    assert_eq!(talk.server(deliver("auto", 3)), ["2! basic.deliver logs"]);
    talk.client(method(60, 30, &[b"\x03own\0"]));
    assert_eq!(talk.server(deliver("own", 4)), ["3! basic.deliver jobs"]);
    assert_eq!(talk.client(settle(90, 2, 1)), ["1 reject"]);
    assert_eq!(talk.client(settle(80, 0, 1)), ["0 ack", "3 ack"]);
}

#[test]
fn the_ack_of_a_fetched_message_is_a_request() {
    let (mut talk, get) = (connected(), method(60, 70, &[b"\0\0\x04jobs\0"]));
    assert_eq!(talk.client(&get), ["0! basic.get jobs"]);
    assert_eq!(talk.server(method(60, 72, &[b"\0"])), ["0 empty idle"]);
    talk.client(get);
    let found = method(60, 71, &[&1_u64.to_be_bytes(), b"\0\0\x01k\0\0\0\0"]);
    assert_eq!(talk.server(with_body(found)), ["1 message"]);
    assert_eq!(talk.client(settle(80, 1, 0)), ["2! basic.ack jobs"]);
    assert_eq!(talk.values, "k op-7");
}

#[test]
fn a_commit_is_named_by_its_writes() {
    let mut talk = connected();
    talk.client([method(90, 10, &[]), with_body(publish("", "a")), method(90, 30, &[])].concat());
    let sent = [with_body(publish("", "b")), settle(80, 1, 0), method(90, 20, &[])].concat();
    assert_eq!(
        talk.client(sent),
        ["1 basic.publish b [2]", "2! tx.commit (basic.publish b, basic.ack) [2]"]
    );
    assert_eq!(talk.server(method(90, 21, &[])), ["2 ok"]);
    assert_eq!(talk.client(method(90, 20, &[])), ["3 tx.commit [3]"]);
}

#[test]
fn malformed_frames_lead_to_bursts() {
    let long = [publish("", "a"), header(1, b"\0\0"), frame(3, 1, b"ab")].concat();
    for sent in [frame(9, 1, b""), b"\x08\0\0\0\0\0\0\0".to_vec(), method(60, 40, &[]), long] {
        let mut talk = connected();
        talk.client(&sent);
        assert!(talk.decoder.is_opaque(), "{sent:?}");
    }
}

#[test]
fn a_login_ends_when_the_connection_is_open_or_refused() {
    let close = frame(1, 0, b"\0\x0a\0\x32\x01\x93\x02me\0\0\0\0");
    for (last, status) in [(&frame(1, 0, b"\0\x0a\0\x29\0"), "0 ok"), (&close, "0 error 403")] {
        let mut talk = connected();
        let login = frame(1, 0, b"\0\x0a\0\x0b\0\0\0\0\x05PLAIN\0\0\0\x0a\0me\0hunter\0");
        assert_eq!(talk.client(login), ["0 connection.start-ok"]);
        assert_eq!(talk.values, "");
        assert_eq!(talk.server(frame(1, 0, b"\0\x0a\0\x1e\0\0\0\0\0\0\0\0")), NONE);
        assert_eq!(talk.server(last), [status]);
        assert_eq!(talk.after_login().server(&close), NONE);
    }
}
