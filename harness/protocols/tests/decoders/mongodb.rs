//! MongoDB.

use crate::talk::{NONE, Talk};

fn sized(bytes: &[u8]) -> Vec<u8> {
    [&(bytes.len() as u32 + 4).to_le_bytes(), bytes].concat()
}

fn text(key: &str, value: &str) -> Vec<u8> {
    let length = (value.len() as u32 + 1).to_le_bytes();
    [b"\x02", key.as_bytes(), b"\0", &length, value.as_bytes(), b"\0"].concat()
}

fn nested(key: &str, fields: &[u8]) -> Vec<u8> {
    [b"\x03", key.as_bytes(), b"\0", &sized(&[fields, b"\0"].concat())].concat()
}

/// An `OP_MSG` whose ids are both zero.
fn message(fields: &[&[u8]]) -> Vec<u8> {
    let body = sized(&[fields.concat(), vec![0]].concat());
    sized(&[&[0; 8][..], b"\xdd\x07\0\0", &[0; 5], &body].concat())
}

pub(crate) fn connected() -> Talk {
    let mut talk = Talk::default();
    assert_eq!(talk.client(message(&[&text("isMaster", "")])), ["0 hello"]);
    assert_eq!(talk.server(message(&[])), ["0 ok"]);
    talk
}

#[test]
fn a_handshake_of_any_size_is_a_call_unlike_a_heartbeat() {
    for size in 0..2_500 {
        let hello = message(&[&text("hello", &"a".repeat(size))]);
        assert_eq!(Talk::default().client(hello.repeat(2)), ["0 hello"], "{size}");
    }
    let mut talk = connected();
    assert_eq!([talk.client(message(&[&text("ping", "")])), talk.server(message(&[]))], [NONE; 2]);
}

#[test]
fn only_commands_on_documents_have_values() {
    let (mut talk, query) = (connected(), nested("query", &text("id", "op-7")));
    assert_eq!(talk.client(message(&[&text("delete", "jobs"), &query])), ["1! delete jobs"]);
    assert_eq!(talk.values, "op-7");
    assert_eq!(talk.server(message(&[b"\x10n\0\0\0\0\0"])), ["1 ok idle"]);
    assert_eq!(talk.client(message(&[&text("createUser", "me"), &query])), ["2! createUser"]);
    assert_eq!(talk.values, "");
    assert_eq!(talk.server(message(&[b"\x10code\0\x0d\0\0\0", &query])), ["2 error 13"]);
    assert_eq!(talk.values, "");
}

#[test]
fn compression_leads_to_bursts() {
    let compressed = sized(b"\0\0\0\0\0\0\0\0\xdc\x07\0\0hunter");
    assert_eq!(connected().client(compressed), ["1! up to 32 bytes"]);
}

#[test]
fn only_the_handshake_and_logins_are_incidental() {
    let mut talk = connected();
    assert!(talk.is_incidental && talk.decoder.may_replicate());
    for (verb, is_incidental) in [("saslStart", true), ("find", false), ("createUser", false)] {
        talk.client(message(&[&text(verb, "")]));
        assert_eq!(talk.is_incidental, is_incidental, "{verb}");
    }
}
