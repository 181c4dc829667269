//! The messages of Kafka.

use danso_protocols::{Decoder, TopicNames};

use crate::talk::{NONE, Talk};

const ONE: &[u8] = &[0, 0, 0, 1];
const TOPIC_ID: &[u8] = &[7; 16];

fn sized(parts: &[&[u8]]) -> Vec<u8> {
    let body = parts.concat();
    [&(body.len() as u32).to_be_bytes()[..], &body].concat()
}

/// The key is also the correlation id.
fn request(key: u8, version: u8, parts: &[&[u8]]) -> Vec<u8> {
    sized(&[&[0, key, 0, version, 0, 0, 0, key], b"\0\x03app", &parts.concat()])
}

fn reply(key: u8, parts: &[&[u8]]) -> Vec<u8> {
    sized(&[&[0, 0, 0, key], &parts.concat()])
}

/// A `Produce` of version 3, up to its records of `length` bytes.
pub(crate) fn produce_head(acks: u8, topic: &str, length: usize) -> Vec<u8> {
    let topic = [&[0, topic.len() as u8], topic.as_bytes()].concat();
    let records = (length as u32).to_be_bytes();
    let mut head = request(0, 3, &[&[255, 255, 0, acks], ONE, ONE, &topic, ONE, ONE, &records]);
    let size = (head.len() - 4 + length) as u32;
    head[..4].copy_from_slice(&size.to_be_bytes());
    head
}

fn produced(error: u8) -> Vec<u8> {
    reply(0, &[ONE, b"\0\x01a", ONE, ONE, &[0, error], &[0; 20]])
}

fn batch() -> Vec<u8> {
    [vec![0; 8], sized(&[ONE, &[2], &[0; 40], ONE, b"\x16\0\0\0\x02k\x08op-7\0"])].concat()
}

/// A `Fetch` of version 15. It has a topic only at the start of a session.
fn fetch(epoch: u8, tags: &[u8]) -> Vec<u8> {
    let topics = if epoch == 0 { [&[2], TOPIC_ID, &[2], &[0; 34]].concat() } else { vec![1] };
    request(1, 15, &[&[0; 21], &[epoch], &topics, &[1, 1], tags])
}

fn fetched(records: &[u8]) -> Vec<u8> {
    let length = [records.len() as u8 + 1];
    reply(1, &[&[0; 11], &[2], TOPIC_ID, &[2], &[0; 35], &length, records, &[0; 3]])
}

#[test]
fn a_produce_is_named_by_its_topic() {
    let mut talk = Talk::default();
    assert_eq!(talk.client(produce_head(1, "orders-17", batch().len())), NONE);
    assert_eq!(talk.client(batch()), ["0! Produce orders-#"]);
    assert_eq!(talk.values, "k op-7");
    assert_eq!(talk.server(produced(6)), ["0 error 6"]);
}

#[test]
fn topics_are_sorted_and_tags_are_skipped() {
    let topics = b"\x03\x02b\x01\x01\x05\x02xy\x02a\x01\0\0";
    let sent = request(0, 9, &[b"\x01\x80\x01\x01x", &[0, 0, 1], ONE, topics]);
    assert_eq!(Talk::default().client(sent), ["0! Produce a, b"]);
}

#[test]
fn without_acks_no_reply_is_awaited() {
    let mut talk = Talk::default();
    assert_eq!(talk.client(produce_head(0, "a", 0).repeat(2000)).len(), 2000);
    talk.client(produce_head(1, "a", 0));
    assert_eq!(talk.server(produced(0)), ["2000 OK"]);
}

#[test]
fn ids_are_named_by_the_metadata_of_another_connection() {
    let names = TopicNames::default();
    let connect = || Talk { decoder: Decoder::new(names.clone()), ..Talk::default() };
    assert_eq!(connect().client(fetch(0, &[0])), ["0 Fetch #"]);
    let mut talk = connect();
    assert_eq!(talk.client(request(3, 12, &[&[0; 5]])), NONE);
    let metadata = reply(3, &[&[0; 11], b"\x02\0\0\x07orders", TOPIC_ID, &[0; 8]]);
    assert_eq!(talk.server(metadata), NONE);
    assert_eq!(connect().client(fetch(0, &[0])), ["0 Fetch orders"]);
}

#[test]
fn a_fetch_has_the_topics_of_its_session_and_is_idle_without_records() {
    let mut talk = Talk::default();
    talk.client(fetch(0, &[0]));
    assert_eq!(talk.server(fetched(&[])), ["0 empty idle"]);
    assert_eq!(talk.client(fetch(1, &[0])), ["1 Fetch #"]);
    assert_eq!(talk.server(fetched(&batch())), ["1 records"]);
    assert_eq!(talk.values, "k op-7");
}

#[test]
fn handshakes_heartbeats_and_replication_are_not_calls() {
    let mut talk = Talk::default();
    for (sent, answer) in [
        (request(18, 0, &[]), reply(18, &[&[0; 6]])),
        (request(17, 0, &[b"\0\x05PLAIN"]), reply(17, &[&[0; 6]])),
        (sized(&[b"\0me\0hunter"]), sized(&[])),
        (request(12, 0, &[&[0; 8]]), reply(12, &[&[0; 2]])),
        (fetch(0, &[&[1, 1, 13], ONE, &[0; 9]].concat()), fetched(&batch())),
        (request(1, 0, &[ONE, &[0; 12]]), reply(1, &[&[0; 4]])),
    ] {
        assert_eq!([talk.client(sent), talk.server(answer)], [NONE; 2]);
    }
    assert_eq!(talk.client(request(26, 0, &[&[0; 13]])), ["0! EndTxn abort"]);
}

#[test]
fn a_future_version_is_named_by_its_api() {
    let mut talk = Talk::default();
    assert_eq!(talk.client(request(0, 30, &[b"hunter"])), ["0! Produce"]);
    assert_eq!(talk.server(reply(0, &[b"hunter"])), ["0 reply"]);
}

#[test]
fn malformed_messages_and_zeros_lead_to_bursts() {
    for sent in [request(0, 3, &[&[0; 8], b"\x7f\xff\xff\xff"]), sized(&[&[0; 40]])] {
        let mut talk = Talk::default();
        talk.client(sent);
        assert!(talk.decoder.is_opaque());
    }
}

#[test]
fn a_login_is_a_call_without_values() {
    for (version, result, status) in [(1, &[0, 0][..], "0 OK"), (2, &[0, 0, 58], "0 error 58")] {
        let mut talk = Talk::default();
        assert_eq!(talk.client(request(36, version, &[b"\0me\0hunter"])), ["0 SaslAuthenticate"]);
        assert_eq!(talk.values, "");
        assert_eq!(talk.server(reply(36, &[result, b"private"])), [status]);
        talk.after_login();
    }
}
