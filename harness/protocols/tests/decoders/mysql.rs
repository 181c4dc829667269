//! The packets and the SQL of MySQL and MariaDB.

use crate::talk::{NONE, Talk};

const COMPRESS: u32 = 1 << 5;
const PROTOCOL_41: u32 = 1 << 9;
const SSL: u32 = 1 << 11;
const DEPRECATE_EOF: u32 = 1 << 24;
const QUERY_ATTRIBUTES: u32 = 1 << 27;

const IN_TRANSACTION: u16 = 1;
const AUTOCOMMIT: u16 = 2;
const MORE_RESULTS: u16 = 8;

const GREETING: &[u8] =
    b"\x0a9.6.0\0\x01\0\0\0saltsalt\0\xff\xff\x08\x02\0\xff\xff\0\0\0\0\0\0\0\0\0\0\0";
const EOF: &[u8] = b"\xfe\0\0\x02\0";
/// Of the type `INT`.
const COLUMN: &[u8] = b"\x03def\0\0\0\x01n\0\x0c\x3f\0\x0b\0\0\0\x03\0\0\0\0\0";

pub(crate) fn packet(sequence: u8, body: impl AsRef<[u8]>) -> Vec<u8> {
    let body = body.as_ref();
    [&body.len().to_le_bytes()[..3], &[sequence], body].concat()
}

fn packets(bodies: &[&[u8]]) -> Vec<u8> {
    bodies.iter().zip(1..).flat_map(|(body, sequence)| packet(sequence, body)).collect()
}

pub(crate) fn query(text: &str) -> Vec<u8> {
    packet(0, format!("\x03{text}"))
}

fn ok(rows: u8, status: u16) -> Vec<u8> {
    let [low, high] = status.to_le_bytes();
    packet(1, [0, rows, 0, low, high, 0, 0])
}

fn response(flags: u32) -> Vec<u8> {
    packet(1, [&(PROTOCOL_41 | flags).to_le_bytes()[..], &[0; 28]].concat())
}

pub(crate) fn logged_in(flags: u32) -> Talk {
    let mut talk = Talk::default();
    let events = [
        talk.server(packet(0, GREETING)),
        talk.client(response(flags)),
        talk.server(packet(2, b"\xfemysql_clear_password\0")),
        talk.client(packet(3, "\x03hunter\0")),
        talk.server(ok(0, AUTOCOMMIT)),
    ];
    let reply = if flags & COMPRESS == 0 { &["0 OK"][..] } else { &[] };
    assert_eq!(events.concat(), [&["0 HandshakeResponse"], reply].concat());
    talk.after_login()
}

fn call(talk: &mut Talk, text: &str, rows: u8, status: u16) -> Vec<String> {
    [talk.client(query(text)), talk.server(ok(rows, status))].concat()
}

#[test]
fn names_have_no_strings_or_comments() {
    for (text, name) in [
        (
            r#"CALL f("a\"b", 'c\'d', 'e''f', _binary'g', _binary X'00', 0x1f)"#,
            "0! CALL f(?, ?, ?, ?, ?, ?)",
        ),
        ("UPDATE `a'b` SET n =# it's\n1--2 -- hunter", "0! UPDATE `a'b` SET n = ? - ?"),
        ("/* /* */ SELECT $a$ FROM b WHERE c=@d", "0 SELECT $a$ FROM b WHERE c = @d"),
        ("SELECT a INTO @b FROM c", "0 SELECT a INTO @b FROM c"),
        ("SELECT LAST_INSERT_ID()", "0 SELECT LAST_INSERT_ID()"),
        ("SELECT GET_LOCK('a', 1)", "0! SELECT GET_LOCK(?, ?)"),
        ("SET STATEMENT a=1 FOR CALL f()", "0! SET STATEMENT a = ? FOR CALL f()"),
        ("BEGIN NOT ATOMIC CALL f(); END", "0! BEGIN NOT ATOMIC CALL f() ; END"),
    ] {
        assert_eq!(logged_in(0).client(query(text)), [name]);
    }
}

#[test]
fn the_status_selects_the_syntax_of_strings() {
    let mut talk = logged_in(0);
    call(&mut talk, "SET sql_mode = 'NO_BACKSLASH_ESCAPES,ANSI_QUOTES'", 0, 0x8202);
    assert_eq!(talk.client(query(r#"CALL "f"('\', 'hunter')"#)), [r#"0! CALL "f"(?, ?)"#]);
}

#[test]
fn pings_and_logins_are_not_calls() {
    let mut talk = logged_in(0);
    for command in ["\x0e", "\x11me\0hunter", "\x1f", "\x03SELECT @@version", "\x03DO 1"] {
        assert_eq!([talk.client(packet(0, command)), talk.server(ok(0, AUTOCOMMIT))], [NONE; 2]);
    }
    assert_eq!(call(&mut talk, "CALL f()", 0, AUTOCOMMIT), ["0! CALL f()", "0 OK"]);
}

#[test]
fn without_autocommit_statements_start_transactions() {
    for (end, name) in [
        ("COMMIT", "1! COMMIT (DELETE a) [1]"),
        ("BEGIN", "1! COMMIT (DELETE a) [1]"),
        ("SET @@session.autocommit=1", "1! COMMIT (DELETE a) [1]"),
        ("DROP TABLE b", "1! DDL [1]"),
        ("DROP TEMPORARY TABLE b", "1 DDL [1]"),
    ] {
        let mut talk = logged_in(0);
        assert_eq!(call(&mut talk, "SET autocommit = 0", 0, 0), NONE);
        let events = call(&mut talk, "DELETE FROM `a`", 0, IN_TRANSACTION);
        assert_eq!(events, ["0 DELETE FROM `a` [1]", "0 OK 0 idle"]);
        assert_eq!(talk.client(query(end)), [name]);
    }
}

#[test]
fn both_phases_of_xa_have_effects() {
    let texts = ["XA START 'x'", "CALL f()", "XA END 'x'", "XA PREPARE 'x'", "XA COMMIT 'x'"];
    let names = logged_in(0).client(texts.map(query).concat());
    assert_eq!(
        names,
        ["0 BEGIN [1]", "1 CALL f() [1]", "2! COMMIT (CALL f) [1]", "3! XA COMMIT ?"]
    );
}

#[test]
fn a_deadlock_ends_the_transaction() {
    let mut talk = logged_in(0);
    call(&mut talk, "BEGIN", 0, AUTOCOMMIT | IN_TRANSACTION);
    talk.client(query("CALL f()"));
    let (progress, error) = (b"\xff\xff\xff\x01", b"\xff\xbd\x04#40001hunter");
    assert_eq!(talk.server(packets(&[progress, error])), ["1 error 1213"]);
    assert_eq!(talk.client(query("CALL f()")), ["2! CALL f()"]);
}

#[test]
fn a_reply_ends_with_its_last_result() {
    for (flags, result) in [
        (0, packets(&[b"\x01", COLUMN, EOF, b"\0", b"\x0217", b"\xfe\0\0\x0a\0"])),
        (
            DEPRECATE_EOF,
            packets(&[b"\x01", COLUMN, b"\0", b"\x0217", b"\xfe\0\xfc\0\x01\x0a\0\0\0"]),
        ),
    ] {
        let mut talk = logged_in(flags);
        talk.client(query("DELETE FROM a; DELETE FROM b RETURNING n; DELETE FROM c"));
        assert_eq!(talk.server([ok(0, AUTOCOMMIT | MORE_RESULTS), result].concat()), NONE);
        assert_eq!(talk.server(ok(0, AUTOCOMMIT)), ["0 OK 0"]);
        assert_eq!(talk.values, "17");
    }
}

#[test]
fn a_prepared_statement_keeps_its_types() {
    let mut talk = logged_in(0);
    assert_eq!(talk.client(packet(0, "\x16CALL f(?, ?)")), NONE);
    let prepared = b"\0\x07\0\0\0\x01\0\x02\0\0\0\0";
    assert_eq!(talk.server(packets(&[prepared, COLUMN, COLUMN, EOF, COLUMN, EOF])), NONE);
    let execute = |rest: &[u8]| packet(0, [b"\x17\x07\0\0\0\0\x01\0\0\0", rest].concat());
    assert_eq!(talk.client(execute(b"\0\x01\xfd\0\x01\0\x02ab\xff")), ["0! CALL f(?, ?)"]);
    assert_eq!(talk.values, "CALL f(?, ?) ab -1");
    assert_eq!(talk.server(packets(&[b"\x01\0", EOF, b"\0\0\x09\0\0\0", EOF])), ["0 1 row"]);
    assert_eq!(talk.values, "9");
    talk.client([packet(0, "\x18\x07\0\0\0\0\0long"), execute(b"\0\0\x05")].concat());
    assert_eq!(talk.values, "long 5");
    assert_eq!(talk.server(packets(&[b"\x01", COLUMN, b"\xfe\0\0\x42\0"])), ["1 cursor"]);
    talk.client(packet(0, "\x19\x07\0\0\0"));
    assert_eq!(talk.client(execute(b"")), ["2! unknown statement"]);
}

#[test]
fn mariadb_executes_a_batch_before_it_has_the_id() {
    let mut talk = logged_in(0);
    talk.client(packet(0, "\x16CALL f(?)"));
    let bulk = packet(0, b"\xfa\xff\xff\xff\xff\x80\0\x01\0\0\x05\x01\0\x06");
    assert_eq!(talk.client(bulk), ["0! CALL f(?)"]);
    assert_eq!(talk.values, "CALL f(?) 5 6");
}

#[test]
fn attributes_are_values() {
    let mut talk = logged_in(QUERY_ATTRIBUTES);
    assert_eq!(talk.client(query("\0\x01CALL f()")), ["0! CALL f()"]);
    assert_eq!(talk.client(query("\x01\x01\0\x01\x0f\0\x02id\x04op-7CALL f()")), ["1! CALL f()"]);
    assert_eq!(talk.values, "op-7 CALL f()");
}

#[test]
fn an_uploaded_file_has_no_commands() {
    let mut talk = logged_in(0);
    talk.client(query("LOAD DATA LOCAL INFILE 'a' INTO TABLE b"));
    talk.server(packet(1, b"\xfba"));
    assert_eq!(talk.client([packet(255, "a"), query("hunter"), packet(1, "")].concat()), NONE);
    assert_eq!(talk.server(ok(2, AUTOCOMMIT)), ["0 OK"]);
    assert_eq!(talk.client(query("CALL f()")), ["1! CALL f()"]);
}

#[test]
fn tls_may_start_in_the_same_segment() {
    let mut talk = Talk::default();
    talk.server(packet(0, GREETING));
    assert_eq!(talk.client([&response(SSL)[..], b"\x16\x03\x01\0\x02a"].concat()), NONE);
    assert_eq!(talk.client(b"b\x17\x03\x03\0\x02ab"), ["0! TLS, up to 2 bytes"]);
}

#[test]
fn compression_leads_to_bursts() {
    assert_eq!(logged_in(COMPRESS).client("hunter"), ["0! up to 8 bytes"]);
}

#[test]
fn an_error_ends_a_login() {
    let mut talk = Talk::default();
    talk.server(packet(0, GREETING));
    assert_eq!(talk.client(response(0)), ["0 HandshakeResponse"]);
    assert_eq!(talk.values, "");
    assert_eq!(talk.server(packet(2, b"\xff\x15\x04#28000user me")), ["0 error 1045"]);
}
