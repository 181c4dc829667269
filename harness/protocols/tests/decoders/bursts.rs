//! Unknown protocols, and TLS.

use danso_protocols::FormerName;

use crate::talk::{NONE, Talk};

#[test]
fn turns_are_calls() {
    let mut talk = Talk::default();
    assert_eq!(talk.server("hello\r\n"), NONE);
    assert_eq!(talk.client("put a job17 into the\0queue now"), ["0! up to 32 bytes"]);
    assert_eq!(talk.former, FormerName::Burst(Some("put into the queue".to_owned())));
    assert_eq!(talk.client("more"), NONE);
    assert_eq!(talk.server("ok"), ["0 reply"]);
    assert_eq!(talk.server("more"), NONE);
    assert_eq!(talk.client([1; 5]), ["1! up to 8 bytes"]);
    assert_eq!(talk.former, FormerName::Burst(Some("8 bytes".to_owned())));
    assert!(talk.decoder.is_opaque());
    assert_eq!(talk.former_events, NONE);
}

#[test]
fn a_first_burst_that_could_start_mongodb_is_a_former_request() {
    for (start, name) in [("?", "1 bytes"), ("x\x01\0\0ping", "ping")] {
        for rest in ["", "and the rest"] {
            let mut talk = Talk::default();
            talk.client(start);
            assert_eq!(talk.former_events, [name]);
            talk.client(rest);
            assert!(!matches!(talk.former, FormerName::Burst(Some(_))));
            talk.server("ok");
            assert_eq!(talk.former_events, [name, "reply None"]);
        }
    }
}

#[test]
fn logins_are_calls_without_former_names() {
    for login in ["AUTH hunter\r\n", "CONNECT {}\r\n", "x saslStart", "{\"accessToken\":\"abc\"}"] {
        let mut talk = Talk::default();
        let name = format!("0! up to {} bytes", login.len().next_power_of_two());
        assert_eq!([talk.client(login), talk.server("ok")].concat(), [&name, "0 reply"]);
        assert_eq!(talk.former, FormerName::Burst(None));
    }
}

#[test]
fn after_giving_up_ids_are_new_and_names_have_no_words() {
    let mut talk = Talk::default();
    talk.client("GET / HTTP/1.1\r\n\r\n");
    talk.decoder.give_up();
    assert_eq!(talk.server("HTTP/1.1 204 -\r\n\r\n"), NONE);
    assert_eq!(talk.client("Cookie: hunter"), ["1! up to 16 bytes"]);
    assert_eq!(talk.former, FormerName::Burst(Some("16 bytes".to_owned())));
}

#[test]
fn only_application_data_of_tls_counts() {
    let record = |kind, length| [vec![kind, 3, 3, 0, length], vec![0; length.into()]].concat();
    let mut talk = Talk::default();
    assert_eq!(talk.client(record(22, 200)), NONE);
    assert_eq!(talk.server([record(22, 90), record(20, 1), record(23, 99)].concat()), NONE);
    assert_eq!(talk.client([record(20, 1), record(23, 53)].concat()), NONE);
    assert_eq!(talk.client(record(23, 100).repeat(2)), ["0! TLS, up to 128 bytes"]);
    assert_eq!(talk.server(record(23, 20)), ["0 reply"]);
    assert!(talk.decoder.is_opaque());
}
