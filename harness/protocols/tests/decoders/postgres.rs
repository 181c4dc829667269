//! The messages of PostgreSQL.

use crate::talk::{NONE, Talk};

pub(crate) fn message(tag: char, body: impl AsRef<[u8]>) -> Vec<u8> {
    let body = body.as_ref();
    [&[tag as u8][..], &(body.len() as u32 + 4).to_be_bytes(), body].concat()
}

pub(crate) fn query(text: &str) -> Vec<u8> {
    message('Q', format!("{text}\0"))
}

pub(crate) fn parse(name: &str, text: &str) -> Vec<u8> {
    message('P', format!("{name}\0{text}\0\0\0"))
}

/// With 7 as a binary parameter.
fn execute(name: &str) -> Vec<u8> {
    let bind = message('B', format!("\0{name}\0\0\x01\0\x01\0\x01\0\0\0\x04\0\0\0\x07\0\0"));
    [bind, message('E', [0; 5])].concat()
}

fn done(tag: &str) -> Vec<u8> {
    message('C', format!("{tag}\0"))
}

const SSL_REQUEST: &[u8] = b"\0\0\0\x08\x04\xd2\x16\x2f";

pub(crate) fn logged_in() -> Talk {
    let mut talk = Talk::default();
    let events = [
        talk.client(SSL_REQUEST),
        talk.server("N"),
        talk.client(b"\0\0\0\x09\0\x03\0\0\0"),
        talk.server(message('R', [0, 0, 0, 3])),
        talk.client(message('p', "hunter\0")),
        talk.server([message('R', [0; 4]), message('Z', "I")].concat()),
    ];
    assert_eq!(events.concat(), ["0 StartupMessage", "0 OK"]);
    talk.after_login()
}

#[test]
fn an_error_ends_a_login() {
    let mut talk = Talk::default();
    assert_eq!(talk.client(b"\0\0\0\x11\0\x03\0\0user\0me\0\0"), ["0 StartupMessage"]);
    assert_eq!(talk.values, "");
    assert_eq!(talk.server(message('E', "C28P01\0Muser me\0\0")), ["0 error 28P01"]);
}

#[test]
fn a_commit_is_named_by_its_writes() {
    let mut talk = logged_in();
    let mut call = |text, tag, state| {
        [talk.client(query(text)), talk.server([done(tag), message('Z', state)].concat())].concat()
    };
    assert_eq!(call("BEGIN", "BEGIN", "T"), ["0 BEGIN [1]", "0 BEGIN"]);
    assert_eq!(call("DELETE FROM a", "DELETE 0", "T"), ["1 DELETE FROM a [1]", "1 DELETE 0 idle"]);
    call("update public.\"b\" set n = 1", "UPDATE 1", "T");
    call("DELETE FROM a", "DELETE 1", "T");
    let commit = ["4! COMMIT (DELETE a, UPDATE public.b) [1]", "4 COMMIT"];
    assert_eq!(call("COMMIT", "COMMIT", "I"), commit);
    call("BEGIN", "BEGIN", "T");
    assert_eq!(call("END", "COMMIT", "I"), ["6 COMMIT [2]", "6 COMMIT"]);
}

#[test]
fn an_execute_is_named_by_its_statement() {
    let mut talk = logged_in();
    let sync = message('S', "");
    assert_eq!(talk.client([parse("s", "DELETE FROM a WHERE id = $1"), sync].concat()), NONE);
    assert_eq!(talk.client(execute("s")), ["0! DELETE FROM a WHERE id = ?"]);
    assert_eq!(talk.values, "DELETE FROM a WHERE id = $1 7");
    let row = message('D', b"\0\x01\0\0\0\x02ab");
    assert_eq!(talk.server([message('1', ""), message('Z', "I"), row].concat()), NONE);
    assert_eq!(talk.server(done("DELETE 1")), ["0 DELETE 1"]);
    assert_eq!(talk.values, "ab");
}

#[test]
fn a_pipelined_begin_is_a_call_and_starts_a_transaction() {
    let mut talk = logged_in();
    talk.client(message('S', ""));
    let sent = [parse("", "BEGIN"), execute(""), parse("", "CALL f()"), execute("")].concat();
    assert_eq!(talk.client(sent), ["0 BEGIN [1]", "1 CALL f() [1]"]);
    talk.server(message('Z', "I"));
    assert_eq!(talk.client(query("COMMIT")), ["2! COMMIT (CALL f) [1]"]);
}

#[test]
fn an_error_skips_to_the_sync() {
    let mut talk = logged_in();
    let sent = [parse("", "CALL f()"), execute(""), execute(""), message('S', ""), execute("")];
    assert_eq!(talk.client(sent.concat()).len(), 3);
    let error = message('E', "SERROR\0Mhunter\0C23505\0\0");
    let replies = talk.server([error, message('Z', "I"), done("CALL")].concat());
    assert_eq!(replies, ["0 error 23505", "2 CALL"]);
}

#[test]
fn accepted_encryption_is_tls() {
    let mut talk = Talk::default();
    talk.client(SSL_REQUEST);
    talk.server("S");
    assert_eq!(talk.client(b"\x16\x03\x01\0\x01a\x17\x03\x03\0\x02ab"), ["0! TLS, up to 2 bytes"]);
}

#[test]
fn a_notification_is_a_call_of_the_server() {
    let mut talk = logged_in();
    talk.client(query("CALL f()"));
    let sent = [done("CALL"), message('A', "\0\0\0\x07jobs.17\0op-3\0")].concat();
    assert_eq!(talk.server(sent), ["1! NOTIFY jobs.#"]);
    assert_eq!(talk.values, "jobs.17 op-3");
    assert_eq!(talk.server(message('Z', "I")), ["0 CALL"]);
}

#[test]
fn the_reply_to_an_execute_ends_when_the_server_is_ready() {
    let mut talk = logged_in();
    talk.client([parse("", "DELETE FROM a"), execute(""), message('S', "")].concat());
    assert_eq!(talk.server(done("DELETE 1")), ["0 DELETE 1"]);
    assert!(talk.decoder.is_in_reply(1));
    talk.server(message('Z', "I"));
    assert!(!talk.decoder.is_in_reply(1));
}
