//! Redis.

use crate::talk::{NONE, Talk};

/// Commands that are separated by `; `, with arguments that are separated by spaces.
pub(crate) fn commands(text: &str) -> String {
    let string = |word: &str| format!("${}\r\n{word}\r\n", word.len());
    let command = |line: &str| {
        format!(
            "*{}\r\n{}",
            line.split(' ').count(),
            line.split(' ').map(string).collect::<String>()
        )
    };
    text.split("; ").map(command).collect()
}

#[test]
fn names_have_no_values() {
    for (command, name) in [
        ("hset payout:op-7 seller hunter", "0! HSET payout:#"),
        ("GET a/b\n/c:x@y", "0 GET a/#/c:#"),
        ("XREADGROUP GROUP g c COUNT 1 STREAMS review >", "0! XREADGROUP review"),
        ("EVALSHA 0123ABCD99 1 price:3 hunter", "0! EVALSHA 0123abcd price:#"),
        ("EVALSHA 0123abcd99 0 hunter", "0! EVALSHA 0123abcd"),
        ("MIGRATE host 1 key 0 5 AUTH hunter", "0! MIGRATE"),
    ] {
        assert_eq!(Talk::default().client(commands(command)), [name]);
    }
    let name = |script| Talk::default().client(commands(&format!("EVAL {script} 1 k:1"))).remove(0);
    assert!(name("one") != name("two") && name("one").len() == "0! EVAL 01234567 k:#".len());
}

#[test]
fn replies_skip_pings_pushes_and_attributes() {
    let mut talk = Talk::default();
    let sent = commands("HELLO 3 AUTH me hunter; PING; BLPOP due 0; GET a; INCR a; TYPE a");
    assert_eq!(talk.client(sent), ["0 HELLO", "1! BLPOP due", "2 GET a", "3! INCR a", "4 TYPE a"]);
    assert_eq!(
        talk.server("%1\r\n+a\r\n*0\r\n+PONG\r\n>2\r\n+invalidate\r\n_\r\n"),
        ["0 array", "5! invalidate"]
    );
    assert_eq!(talk.server("_\r\n|1\r\n+a\r\n:1\r\n$-1\r\n"), ["1 nil idle", "2 nil"]);
    assert_eq!(talk.server("-WRONGTYPE hunter\r\n+hunter\r\n"), ["3 error WRONGTYPE", "4 string"]);
}

#[test]
fn a_transaction_is_one_call() {
    let mut talk = Talk::default();
    let sent = commands("MULTI; SET a b; DISCARD; MULTI; SADD s:1 x; SADD s:2 y; LPOP due; EXEC");
    assert_eq!(talk.client(sent), ["0! MULTI (SADD s:#, LPOP due)"]);
    assert_eq!(talk.values, "s:1 x s:2 y due");
    assert_eq!(talk.server("+OK\r\n".repeat(7)), NONE);
    assert_eq!(talk.server("*3\r\n:1\r\n:1\r\n$-1\r\n"), ["0 array"]);
}

#[test]
fn published_messages_are_not_replies() {
    let mut talk = Talk::default();
    talk.client(commands("LRANGE l 0 1; SUBSCRIBE a b; UNSUBSCRIBE; LRANGE l 0 1"));
    assert_eq!(talk.server(commands("message x")), ["0 array"]);
    let pushes = "subscribe a 1; subscribe b 2; message a x; unsubscribe a 1; unsubscribe b 0";
    assert_eq!(talk.server(commands(pushes)), ["2! message a"]);
    assert_eq!((&*talk.values, talk.is_incidental), ("a x", true));
    assert_eq!(talk.server(commands("message x")), ["1 array"]);
}

#[test]
fn handshakes_have_no_arguments_or_values() {
    for name in ["HELLO", "AUTH", "SELECT", "CLIENT SETINFO"] {
        let mut talk = Talk::default();
        assert_eq!(talk.client(commands(&format!("{name} hunter"))), [format!("0 {name}")]);
        assert_eq!((&*talk.values, talk.is_incidental), ("", true));
        assert_eq!(talk.server("-ERR unknown command with hunter\r\n"), ["0 error ERR"]);
        assert_eq!(talk.values, "");
    }
}
