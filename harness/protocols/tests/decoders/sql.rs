//! The names and the effects of statements.

use crate::postgres::{logged_in, message, query};

/// The name, after `! ` for an effect; empty if the statement makes no call.
fn call(text: &str) -> String {
    logged_in().client(query(text)).concat().trim_start_matches(['0', ' ']).to_owned()
}

#[test]
fn names_have_no_literals_or_comments() {
    for (text, name) in [
        (
            "select *\n from t /* a /* b */ c */ where a=-1.5e-3; -- d",
            "select * from t where a = ?",
        ),
        ("SELECT 'a''b', E'\\'c', $x$'$x$, n - 1, $12::int4", "SELECT ?, ?, ?, n - ?, ?::int4"),
        ("TABLE t WHERE a IN (1, 2) AND b = ARRAY[3,4]", "TABLE t WHERE a IN (?) AND b = ARRAY[?]"),
        ("TABLE t WHERE a IN (SELECT b, c)", "TABLE t WHERE a IN (SELECT b, c)"),
        (
            "INSERT INTO t(a,b) VALUES (NULL,true),(2,f(3)) RETURNING a, b",
            "! INSERT INTO t(a, b) VALUES (?, ?) RETURNING a, b",
        ),
        ("SELECT md5(t1.a) FROM tmp_81, \"x\ny\"", "SELECT md5(t1.a) FROM tmp_#, \"x?y\""),
        ("ALTER USER me PASSWORD 'hunter", "! DDL"),
        ("CALL f('hunter", "! CALL f(?"),
        ("SELECT t.a, t.b, t.c, t.d, t.e FROM t LIMIT 1", "SELECT … FROM t LIMIT ?"),
        ("DO $$ hunter $$", "! DO ?"),
    ] {
        assert_eq!(call(text), name);
    }
}

#[test]
fn backslashes_follow_the_setting_of_the_server() {
    let mut talk = logged_in();
    talk.server(message('S', "standard_conforming_strings\0off\0"));
    assert_eq!(talk.client(query("CALL f('a\\' hunter')")), ["0! CALL f(?)"]);
}

#[test]
fn only_writes_have_effects() {
    for quiet in ["", ";", "-- ping", "SELECT 1", "SET a = 1; SHOW b", "ROLLBACK", "DISCARD ALL"] {
        assert_eq!(call(quiet), "", "{quiet}");
    }
    for read in [
        "SELECT now()",
        "SELECT * FROM unnest(?)",
        "SELECT f(a) FROM t",
        "WITH a AS (TABLE b FOR UPDATE) TABLE a",
    ] {
        assert_eq!(call(read), read);
    }
    for write in [
        "SELECT pay(?)",
        "SELECT id FROM jobs.take(?)",
        "WITH a AS (DELETE FROM b) TABLE a",
        "TABLE a; TRUNCATE a",
    ] {
        assert_eq!(call(write), format!("! {write}"));
    }
    assert_eq!(call("TABLE a; DROP TABLE a"), "! TABLE a; DDL");
    assert_eq!(call("BEGIN; CALL f(); COMMIT"), "! BEGIN; CALL f(); COMMIT [1]");
}

#[test]
fn long_statements_have_short_and_stable_names() {
    let long = |end| call(&format!("SELECT {}{end}", "é, ".repeat(99)));
    assert!(long("a").len() <= 200 && long("a") != long("b"));
    for row in ["(1, 'a'), ", "(123, 'abcd'), "] {
        let name = call(&format!("INSERT INTO t VALUES {}", row.repeat(9_999)));
        assert_eq!(name, "! INSERT INTO t VALUES (?, ?) …");
    }
}

#[test]
fn constants_and_sizes_of_batches_do_not_change_names() {
    for value in ["1", "true", "FALSE", "NULL", "'2020-01-01'::date"] {
        let text = format!("UPDATE t SET a = {value} WHERE b IS NULL AND c IS NOT true");
        assert_eq!(call(&text), "! UPDATE t SET a = ? WHERE b IS NULL AND c IS NOT true");
    }
    for (start, row, separator, end) in [
        ("UPDATE t SET a = (CASE ", "WHEN (t.id = ?) THEN ?", " ", " ELSE ? END)::int"),
        ("DELETE FROM t WHERE ", "(a = ? AND b = ?)", " OR ", ""),
        ("INSERT INTO t ", "SELECT ?, ?", " UNION ALL ", " RETURNING a"),
    ] {
        for size in [1, 2, 50] {
            let rows = vec![row; size].join(separator);
            assert_eq!(call(&format!("{start}{rows}{end}")), format!("! {start}{row}{end}"));
        }
    }
    for array in ["ARRAY[1, NULL]", "'{NULL}'"] {
        assert_eq!(call(&format!("SELECT unnest(({array})::int[])")), "SELECT unnest((?)::int[])");
    }
    let distinct = "TABLE t WHERE a = ? OR b = ?::numeric(?)";
    assert_eq!(call(distinct), distinct);
}

#[test]
fn changes_of_the_schema_have_one_name_and_only_begin_is_incidental() {
    let mut talk = logged_in();
    for (text, name, is_incidental) in [
        ("START TRANSACTION READ WRITE", "0 BEGIN [1]", true),
        ("create table a (n int)", "1 DDL [1]", false),
        ("ALTER USER me PASSWORD 'x", "2 DDL [1]", false),
        ("CALL f(NULL, true)", "3 CALL f(?, ?) [1]", false),
        ("CALL f(1)", "4 CALL f(?) [1]", false),
        ("END", "5! COMMIT (DDL, CALL f) [1]", false),
    ] {
        assert_eq!(talk.client(query(text)), [name]);
        assert_eq!(talk.is_incidental, is_incidental);
    }
    assert!(!talk.decoder.may_replicate());
}
