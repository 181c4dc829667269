//! Unknown protocols, and TLS.

use crate::talk::{NONE, Talk};

#[test]
fn turns_are_calls() {
    let mut talk = Talk::default();
    assert_eq!(talk.server("hello\r\n"), NONE);
    assert_eq!(talk.client("put a job17 into the\0queue now"), ["0! up to 32 bytes"]);
    assert_eq!(talk.client("more"), NONE);
    assert_eq!(talk.server("ok"), ["0 reply"]);
    assert_eq!(talk.server("more"), NONE);
    assert_eq!(talk.client([1; 5]), ["1! up to 8 bytes"]);
    assert!(talk.decoder.is_opaque());
    assert!(talk.decoder.may_replicate() && !talk.is_incidental);
}

#[test]
fn a_first_burst_that_could_start_mongodb_is_no_call() {
    for start in ["?", "x\x01\0\0ping"] {
        let mut talk = Talk::default();
        assert_eq!([talk.client(start), talk.server("ok")], [NONE; 2]);
        assert_eq!(talk.client("next"), ["0! up to 4 bytes"]);
    }
}

#[test]
fn after_giving_up_ids_are_new_and_names_have_no_words() {
    let mut talk = Talk::default();
    talk.client("GET / HTTP/1.1\r\n\r\n");
    talk.decoder.give_up();
    assert_eq!(talk.server("HTTP/1.1 204 -\r\n\r\n"), NONE);
    assert_eq!(talk.client("Cookie: hunter"), ["1! up to 16 bytes"]);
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
