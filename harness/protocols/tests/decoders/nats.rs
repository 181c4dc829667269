//! NATS.

use crate::talk::{NONE, Talk};

pub(crate) fn greeted() -> Talk {
    let mut talk = Talk::default();
    assert_eq!(talk.server("INFO {}\r\n"), NONE);
    talk
}

#[test]
fn a_login_has_no_values_and_pings_are_not_calls() {
    let mut talk = greeted();
    assert_eq!(talk.client("CONNECT {\"pass\":\"hunter\"}\r\nPING\r\n"), ["0 CONNECT"]);
    assert_eq!((&*talk.values, talk.is_incidental), ("", true));
    assert_eq!(talk.server("PONG\r\nPING\r\nPONG\r\n"), ["0 ok"]);
}

#[test]
fn a_message_to_the_reply_subject_is_the_reply() {
    let mut talk = greeted();
    let sent = "HPUB pay.17 _INBOX.a 22 26\r\nNATS/1.0\r\nA:hunter\r\n\r\nop-7\r\n";
    assert_eq!(talk.client(sent), ["0! PUB pay.#"]);
    assert_eq!(talk.values, "pay.17 op-7");
    assert_eq!(talk.server("HMSG _INBOX.a 1 16 16\r\nNATS/1.0 100\r\n\r\n\r\n"), NONE);
    assert_eq!(talk.server("MSG jobs 2 done.1 0\r\n\r\n"), ["1! MSG jobs"]);
    assert_eq!(talk.server("MSG _INBOX.a 1 0\r\n\r\n".repeat(2)), ["0 reply", "2! MSG #"]);
    assert_eq!(talk.client("PUB done.1 4\r\n+WPI\r\n"), ["3! PUB done.#"]);
    assert_eq!(talk.client("pub\tdone.1  4\r\n+ACK\r\n"), ["1 reply"]);
}

#[test]
fn subscriptions_and_deliveries_are_incidental() {
    let mut talk = greeted();
    talk.client("SUB events 1\r\n");
    assert!(talk.is_incidental && talk.decoder.may_replicate());
    talk.client("PUB events 3\r\nnew\r\n");
    assert!(!talk.is_incidental);
    talk.server("MSG events 1 3\r\nnew\r\n");
    assert!(talk.is_incidental);
}

#[test]
fn tls_and_malformed_lines_lead_to_bursts() {
    for sent in ["\x16\x03\x01\0\x04abcd", "HPUB a 2 1\r\n", "RMSG a b 0\r\n"] {
        assert_eq!(greeted().client(sent), ["0! up to 16 bytes"]);
    }
}

#[test]
fn the_payload_after_a_truncated_line_reaches_no_name() {
    // Only the first digit of the length is within the limit.
    let sent = format!("PUB {} 13\r\nabcSUB hunter\r\n", "a".repeat(4090));
    assert_eq!(greeted().client(sent), ["0! up to 8192 bytes"]);
}
