//! The client `postgres` against PostgreSQL, directly and behind PgBouncer.

use std::time::Duration;

use super::server::{Server, program, run, run_valid, slow_link};
use crate::harness::turn;

fn start() -> Option<Server> {
    let bin = program("initdb", "postgres")?.with_file_name("").display().to_string();
    let script = format!(
        "{bin}/initdb -D db -U postgres -A trust --no-locale -E UTF8 --no-sync
        exec {bin}/postgres -D db -h 127.0.0.1 -p $PORT -k '' -c fsync=off -c deadlock_timeout=50ms"
    );
    Some(Server::start(&script, "ready to accept connections"))
}

/// A set, with routines that add to it.
fn set(send: &str) -> String {
    format!(
        r#"
        workload = "set"
        [client]
        kind = "postgres"
        user = "postgres"
        init = [
            "CREATE TABLE IF NOT EXISTS item (v bigint)",
            """CREATE OR REPLACE PROCEDURE put(x bigint, INOUT r bigint) LANGUAGE plpgsql AS
               $$ BEGIN INSERT INTO item VALUES (x); COMMIT; r := x % 2; END $$""",
            """CREATE OR REPLACE FUNCTION add(x bigint) RETURNS bigint LANGUAGE sql AS
               'INSERT INTO item VALUES (x) RETURNING v % 2'""",
            """CREATE OR REPLACE FUNCTION add_odd(x bigint) RETURNS bigint LANGUAGE sql AS
               'INSERT INTO item SELECT x WHERE x % 2 = 1 RETURNING v % 2'""",
        ]
        [client.ops]
        read = {{ send = "SELECT v FROM item", ok = "rows" }}
        add = {{ send = {send}, ok = "expect 1 | nil" }}
        "#
    )
}

const CALL: &str = r#""CALL put({value}, NULL)""#;
/// Half of the calls miss their `expect`. If they may have committed, only the test can call that a refusal.
const NORMAL_MISMATCH: &str = r#"expect.refusals=["mismatch"]"#;

#[test]
fn a_mismatch_is_a_failure_only_if_nothing_was_committed() {
    let _turn = turn();
    let Some(server) = start() else { return };
    for (send, outcome) in [
        (CALL, "info"),
        (r#""SELECT add({value})""#, "info"),
        (
            r#""WITH i AS (INSERT INTO item VALUES ({value}) RETURNING v) SELECT v % 2 FROM i""#,
            "info",
        ),
        (r#""INSERT INTO item SELECT {value} WHERE {value}::bigint % 2 = 1 RETURNING 1""#, "fail"),
        (r#"["SELECT add({value})"]"#, "fail"),
    ] {
        let settings: &[_] = if outcome == "info" { &[NORMAL_MISMATCH] } else { &[] };
        run_valid(server.port, &set(send), settings).records("mismatch", outcome);
    }
    let claimed = [r#"client.fail=["mismatch"]"#];
    let test = set(r#""SELECT add_odd({value})""#);
    run_valid(server.port, &test, &claimed).records("mismatch", "fail");
    let checks = r#"check=[
        { sql = "SELECT v FROM item WHERE v % 2 = 7" },
        { sql = "SELECT sum(v), NULL, true FROM (VALUES (1::bigint), (2)) AS t (v)", want = "3||true" },
        { name = "rows", sql = "SELECT 'a', 1" },
        { name = "typo", sql = "SELECT * FROM nothing" }]"#;
    let said = run(server.port, &set(CALL), &[checks, NORMAL_MISMATCH]).ran;
    said.exits(1).says("`rows` is violated on n1: it returned the row `a|1`");
    said.says("`typo` could not run: the query failed on n1: 42P01");
    assert!(!said.out.contains("`check "), "{}", said.out);
    // A session needs three round trips.
    let slow = slow_link(server.port, Duration::from_millis(200));
    run_valid(slow, &set(r#""INSERT INTO item VALUES ({value}) RETURNING 1""#), &["load.time=3s"]);
}

#[test]
fn settings_hold_behind_a_pool_in_transaction_mode() {
    let Some(pgbouncer) = program("pgbouncer", "pgbouncer") else { return };
    let _turn = turn();
    let Some(server) = start() else { return };
    let script = format!(
        r#"echo '"postgres" ""' >users
        cat >pool.ini <<END
[databases]
postgres = host=127.0.0.1 port={port}
muted = host=127.0.0.1 port={port} dbname=postgres connect_query='SET client_min_messages = error'
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = $PORT
unix_socket_dir =
auth_type = trust
auth_file = users
pool_mode = transaction
END
        exec {} pool.ini"#,
        pgbouncer.display(),
        port = server.port
    );
    let pool = Server::start(&script, "process up");
    let serializable = "client.isolation=serializable";
    let lists = r#"
        workload = "txn-list-append"
        params = { consistency = "serializable" }
        [client]
        kind = "postgres"
        user = "postgres"
        init = ["CREATE TABLE list (k bigint PRIMARY KEY, v bigint[])"]
        [client.ops.txn]
        read = { send = "SELECT v FROM list WHERE k = {key}" }
        append = { send = "INSERT INTO list VALUES ({key}, ARRAY[{value}::bigint]) ON CONFLICT (k) DO UPDATE SET v = list.v || excluded.v" }
    "#;
    let load = [serializable, "load.processes=10", "load.rate=500", "load.time=2s"];
    run_valid(pool.port, lists, &load).records("40001", "fail");

    // A single statement, which adds nothing unless it has these settings.
    let only_if = |setting: &str, value: &str| {
        let probe = format!("1 / (current_setting('{setting}') = '{value}')::int");
        set(&format!(r#""INSERT INTO item SELECT {{value}}::bigint * ({probe}) RETURNING 1""#))
    };
    let all = ["expect.ok-rate=1.0", "load.processes=5"];
    let isolated = only_if("transaction_isolation", "repeatable read");
    let level = r#"client.isolation="repeatable read""#;
    run_valid(pool.port, &isolated, &[&all[..], &[level]].concat());
    // That run has left nothing in the connections of the pool.
    run_valid(pool.port, &only_if("transaction_isolation", "read committed"), &all);
    let warned = only_if("client_min_messages", "warning");
    run_valid(pool.port, &warned, &[&all[..], &["client.database=muted"]].concat());

    // A procedure can commit only if it needs no transaction for its settings.
    run_valid(pool.port, &set(CALL), &[NORMAL_MISMATCH]).records("mismatch", "info");
    run(pool.port, &set(CALL), &[serializable]).records("behind a pool, set", "fail");
    let unread = set(r#""INSERT INTO item VALUES ({value}) RETURNING point(1, 2)""#);
    run(pool.port, &unread, &[]).records("cast it to bigint", "info");
}
