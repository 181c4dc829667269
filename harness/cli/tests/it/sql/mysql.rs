//! The client `mysql` against MySQL and MariaDB.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use super::server::{Server, program, run, run_valid, slow_link};
use crate::harness::{has_programs, turn};

const OPTIONS: &str = "--no-defaults --datadir=$PWD/db --innodb-buffer-pool-size=32M \
    --innodb-flush-log-at-trx-commit=0";
const LISTEN: &str = "--bind-address=127.0.0.1 --port=$PORT --socket=$PWD/sock --skip-name-resolve \
    --init-file=$PWD/init.sql --max-allowed-packet=64M";
const READY: &str = "port: $PORT ";

/// The commands that write the statements for the start of a server.
fn init(accounts: &str) -> String {
    format!(
        "cat >init.sql <<'END'
CREATE DATABASE test;
CREATE USER app IDENTIFIED BY 'pässword';
GRANT ALL ON test.* TO app;
{accounts}
END"
    )
}

/// A set in a new table with this engine. `init` are more statements.
fn set(table: &str, engine: &str, init: &str, add: &str) -> String {
    format!(
        r#"
        workload = "set"
        [client]
        kind = "mysql"
        user = "app"
        password = "pässword"
        database = "test"
        init = [
            "CREATE TABLE IF NOT EXISTS {table} (v BIGINT) ENGINE = {engine}",
            "CREATE TABLE IF NOT EXISTS pair (id BIGINT PRIMARY KEY, n BIGINT) ENGINE = InnoDB",
            "INSERT IGNORE INTO pair VALUES (0, 0), (1, 0)",
            {init}
        ]
        [client.ops]
        read = {{ send = "SELECT v FROM {table}", ok = "rows" }}
        add = {add}
        "#
    )
}

fn plain_set() -> String {
    set("plain", "InnoDB", "", r#"{ send = "INSERT INTO plain VALUES ({value})", ok = "nil" }"#)
}

/// A workload without a read before the load, so that the errors of logins are in the history.
const REGISTER: &str = r#"
    workload = "register"
    [client]
    kind = "mysql"
    user = "app"
    password = "pässword"
    database = "test"
    init = ["CREATE TABLE IF NOT EXISTS kv (k VARCHAR(40) PRIMARY KEY, v BIGINT)"]
    [client.ops]
    read = { send = "SELECT v FROM kv WHERE k = {key}", ok = "int" }
    write = { send = "REPLACE INTO kv VALUES ({key}, {value})", ok = "nil" }
    cas = { send = "UPDATE kv SET v = {new} WHERE k = {key} AND v = {old}", ok = "affected | expect 1 | nil" }
"#;

fn is_refused(port: u16, settings: &[&str], why: &str) {
    let run = run(port, REGISTER, &[settings, &["load.rate=10"]].concat());
    assert!(!run.ran.exits(2).err.contains("panicked"), "{}", run.ran.err);
    run.records(why, "fail");
}

/// After a deadlock the server has rolled back on its own, and `ROLLBACK` has no warning.
fn deadlocks_are_failures_only_if_nothing_remains(port: u16) {
    for (engine, outcome) in [("MyISAM", "info"), ("InnoDB", "fail")] {
        let add = format!(
            r#"{{ ok = "nil", send = [
                "INSERT INTO {engine} VALUES ({{value}})",
                "UPDATE pair SET n = n + 1 WHERE id = {{value}} % 2",
                "DO SLEEP(0.1)",
                "UPDATE pair SET n = n + 1 WHERE id = 1 - {{value}} % 2",
            ] }}"#
        );
        let mut settings = vec!["load.processes=6", "load.time=2s"];
        if outcome == "info" {
            settings.push(r#"expect.refusals=["1213"]"#);
        }
        run_valid(port, &set(engine, engine, "", &add), &settings).records("1213", outcome);
    }
}

fn only_what_changed_nothing_is_a_failure(port: u16) {
    let add = r#"{ send = "INSERT INTO odd SELECT {value} FROM DUAL WHERE {value} % 2", ok = "affected | expect 1 | nil" }"#;
    run_valid(port, &set("odd", "InnoDB", "", add), &[]).records("mismatch", "fail");
    // Errors that may have had an effect are no refusals by themselves.
    let normal = [r#"expect.refusals=["mismatch", "1146"]"#];
    let routines = r#"
        """CREATE FUNCTION put(x BIGINT) RETURNS BIGINT DETERMINISTIC
           BEGIN INSERT INTO routine VALUES (x); RETURN x % 2; END""",
        """CREATE PROCEDURE results(x BIGINT) BEGIN INSERT INTO routine VALUES (x); SELECT x % 3;
           SELECT 7; IF x % 3 = 2 THEN SELECT * FROM missing; END IF; END""""#;
    let add = r#"{ send = "SELECT put({value})", ok = "expect 1 | nil" }"#;
    run_valid(port, &set("routine", "InnoDB", routines, add), &normal).records("mismatch", "info");
    let add = r#"{ send = "CALL results({value})", ok = "expect 1 | nil" }"#;
    let called = run_valid(port, &set("routine", "InnoDB", "", add), &normal);
    called.records("mismatch", "info").records("1146", "info");
    // A definite error, but the function has written to a table without transactions before.
    let function = r#""""CREATE FUNCTION half(x BIGINT) RETURNS BIGINT DETERMINISTIC BEGIN
        INSERT INTO kept VALUES (x); IF x % 2 = 0 THEN DELETE FROM missing; END IF; RETURN 1; END""""#;
    let add = r#"{ send = "SELECT half({value})", ok = "nil" }"#;
    run_valid(port, &set("kept", "MyISAM", function, add), &normal).records("1146", "info");
}

fn transactions_are_serializable(port: u16) {
    let test = r#"
        workload = "txn-list-append"
        params = { consistency = "serializable" }
        [client]
        kind = "mysql"
        user = "app"
        password = "pässword"
        database = "test"
        isolation = "serializable"
        init = ["CREATE TABLE list (k BIGINT PRIMARY KEY, v TEXT)"]
        [client.ops.txn]
        read = { send = "SELECT v FROM list WHERE k = {key}", ok = "split , | each int" }
        append = { send = "INSERT INTO list VALUES ({key}, {value}) ON DUPLICATE KEY UPDATE v = CONCAT(v, ',', VALUES(v))" }
    "#;
    let check = r#"check=[{ sql = "SELECT count(*) > 0, NULL, 'a' FROM list", want = "1||a" }]"#;
    let ran = run_valid(port, test, &["load.processes=5", "load.rate=300", check]).ran;
    ran.says("the check `check 1` holds");
}

/// Rows around the size at which the protocol splits a packet, and the limit on responses.
fn long_rows_arrive_whole(port: u16, tls: &str) {
    let length = "16777205 + {value} % 8";
    let select = format!("SELECT 1, REPEAT('x', {length})");
    let add = format!(
        r#"{{ send = ["INSERT INTO wide VALUES ({{value}})", "{select}"], ok = "expect 1 | nil" }}"#
    );
    let test = set("wide", "InnoDB", "", &add);
    let load = [tls, "load.rate=8"];
    run_valid(port, &test, &[&load[..], &["client.max-response=20000000"]].concat());
    run(port, &test, &[tls, "load.rate=8"]).records("response-too-long", "info");
}

#[test]
fn mysql() {
    let Some(mysqld) = program("mysqld", "mysql") else { return };
    let _turn = turn();
    let long = "long".repeat(60);
    let accounts = init(&format!(
        "CREATE USER secured IDENTIFIED BY 'pässword' REQUIRE X509;
CREATE USER empty_password;
CREATE USER long_password IDENTIFIED BY '{long}';
CREATE USER expired IDENTIFIED BY 'pässword' PASSWORD EXPIRE;
CREATE USER sha IDENTIFIED WITH sha256_password BY 'pässword';
GRANT ALL ON test.* TO secured, empty_password, long_password;"
    ));
    let mysqld = format!("{} {OPTIONS} --skip-log-bin --performance-schema=OFF", mysqld.display());
    let script = format!(
        "{accounts}
        {mysqld} --initialize-insecure
        exec {mysqld} {LISTEN} --mysqlx=OFF --gtid-mode=OFF --enforce-gtid-consistency=OFF"
    );
    let server = Server::start(&script, READY);
    let (port, db) = (server.port, server.dir.path().join("db").display().to_string());

    // A user's first login sends the password: encrypted with the server's key, or over TLS.
    run_valid(port, REGISTER, &[]);
    let ca = format!("ca = \"{db}/ca.pem\"");
    let identity = format!("cert = \"{db}/client-cert.pem\", key = \"{db}/client-key.pem\"");
    let tls = format!("client.tls={{ {ca}, verify-name = false }}");
    let with_identity = format!("client.tls={{ {ca}, verify-name = false, {identity} }}");
    run_valid(port, REGISTER, &["client.user=secured", &with_identity]);
    is_refused(port, &["client.user=secured", &tls], "1045: Access denied");
    // The certificate that the server has generated has no names.
    is_refused(port, &[&format!("client.tls={{ {ca} }}")], "tls.verify-name = false");
    run_valid(port, REGISTER, &["client.user=empty_password", "client.password=\"\""]);
    let long = ["client.user=long_password", &format!("client.password={long}"), &tls];
    is_refused(port, &long[..2], "the password is too long");
    run_valid(port, REGISTER, &long);
    is_refused(port, &["client.password=wrong"], "1045: Access denied");
    is_refused(port, &["client.user=expired"], "1862: Your password has expired");
    is_refused(port, &["client.user=sha"], "must log in with sha256_password");

    let slow = slow_link(port, Duration::from_millis(100));
    run_valid(slow, &plain_set(), &[&tls, "load.time=4s"]);
    is_refused(slow, &[&tls, "load.timeout=400ms", "load.time=2s"], "raise load.timeout");

    deadlocks_are_failures_only_if_nothing_remains(port);
    only_what_changed_nothing_is_a_failure(port);
    transactions_are_serializable(port);
    long_rows_arrive_whole(port, &tls);
}

/// Whether the server has this plugin. Debian's `mariadb-server-core` has none.
fn has_plugin(mariadbd: &Path, name: &str) -> bool {
    let help = Command::new(mariadbd).args(["--no-defaults", "--verbose", "--help"]).output();
    let help = String::from_utf8_lossy(&help.unwrap().stdout).into_owned();
    let folder = help.lines().find_map(|line| line.strip_prefix("plugin-dir ")).unwrap();
    let exists = Path::new(folder.trim()).join(format!("{name}.so")).exists();
    danso_testing::require!(exists, "MariaDB's plugin {name}: ci/external/install mariadb");
    true
}

#[test]
fn mariadb() {
    let Some(mariadbd) = program("mariadbd", "mariadb") else { return };
    if !has_programs(&["openssl", "mariadb-install-db", "my_print_defaults"]) {
        return;
    }
    let _turn = turn();
    let has_ed25519 = has_plugin(&mariadbd, "auth_ed25519");
    let edwards = "INSTALL SONAME 'auth_ed25519';
CREATE USER edwards IDENTIFIED VIA ed25519 USING PASSWORD('pässword');";
    let accounts = init(if has_ed25519 { edwards } else { "" });
    let options = format!("{OPTIONS} --innodb-log-file-size=16M");
    // By default this certificate is marked as that of an authority.
    let script = format!(
        "{accounts}
        openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 \
            -keyout key.pem -out cert.pem -subj /CN=db.test -addext subjectAltName=DNS:db.test
        mariadb-install-db {options} --skip-test-db --skip-name-resolve
        exec {} {options} {LISTEN} --character-set-server=utf8mb4 \
            --ssl-cert=$PWD/cert.pem --ssl-key=$PWD/key.pem",
        mariadbd.display()
    );
    let server = Server::start(&script, READY);
    let (port, dir) = (server.port, server.dir.path().display());
    let tls = format!(r#"client.tls={{ ca = "{dir}/cert.pem", server-name = "db.test" }}"#);
    run_valid(port, REGISTER, &[&tls]);
    if has_ed25519 {
        is_refused(port, &["client.user=edwards"], "must log in with ed25519");
    }
    deadlocks_are_failures_only_if_nothing_remains(port);
    only_what_changed_nothing_is_a_failure(port);
    transactions_are_serializable(port);
    long_rows_arrive_whole(port, "client.tls=false");
}
