//! MySQL and MariaDB, each with PyMySQL and with Connector/Python.

use std::process::Command;

use danso_testing::require;

use crate::{HOST, Server, installed, runs};

/// The user applies only if the tests run as root.
const OPTIONS: [&str; 3] = ["--no-defaults", "--user=root", "--innodb-buffer-pool-size=16M"];
const SETUP: &str = "CREATE DATABASE shop;
CREATE USER me@'127.0.0.1' IDENTIFIED BY 'private';
GRANT ALL ON shop.* TO me@'127.0.0.1';
CREATE TABLE shop.t (id int UNIQUE, note text);
CREATE DEFINER = me@'127.0.0.1' PROCEDURE shop.notes() SELECT note FROM t;
";

const CLIENT: &str = r#"
import contextlib, sys
mode = sys.argv[1]
login = dict(host="127.0.0.1", port=PORT, user="me", password="private", database="shop")
if mode == "pymysql":
    import pymysql as driver
    db = driver.connect(**login, ssl_disabled=True)
    cursor = db.cursor()
else:
    import mysql.connector as driver
    db = driver.connect(**login, ssl_disabled=mode != "tls", collation="utf8mb4_general_ci")
    cursor = db.cursor(prepared=mode == "prepared")
    cursor.add_attribute("trace", "private")
run = cursor.execute
run("TRUNCATE t")
db.ping()
run("INSERT INTO `t` VALUES (%s, %s)", (-1, "it's \\ private"))
run('UPDATE t SET note = "private" WHERE id = %s # private', (2,))
db.commit()
run("DELETE FROM t WHERE id = 3")
run("SET autocommit = 1")
with contextlib.suppress(driver.IntegrityError):
    run("INSERT INTO t VALUES (%s, %s)", (-1, None))
run("SELECT note FROM t WHERE id IN (%s, %s)", (-1, 2))
cursor.fetchall()
cursor = db.cursor()
cursor.execute("CALL notes()")
cursor.fetchall()
while cursor.nextset():
    pass
cursor.execute("SELECT REPEAT(note, 1200000) FROM t")
assert len(cursor.fetchall()[0][0]) > 1 << 24
db.close()
"#;

/// `initialize` is a program and its arguments.
fn start(initialize: &[&str], program: &str, options: &[&str]) -> (tempfile::TempDir, Server) {
    let folder = tempfile::tempdir().expect("a folder");
    let path = |option, file| format!("--{option}={}", folder.path().join(file).display());
    let mut command = Command::new(initialize[0]);
    command.arg(OPTIONS[0]).arg(path("datadir", "data")).args(&initialize[1..]);
    let output = command.env("TMPDIR", folder.path()).output().expect("an initialization");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    std::fs::write(folder.path().join("setup"), SETUP).expect("a file");
    let mut command = Command::new(program);
    command.args(OPTIONS).args(options).env("TMPDIR", folder.path());
    command.args([path("datadir", "data"), path("socket", "socket"), path("init-file", "setup")]);
    command.args(["--skip-name-resolve", "--max-allowed-packet=64M", "--bind-address", HOST]);
    let server = Server::start(command.arg("--port"));
    (folder, server)
}

fn compare_drivers(server: &Server, python: &str) {
    let expected = [
        "HandshakeResponse -> OK",
        "!TRUNCATE t -> OK",
        "INSERT INTO `t` VALUES (?, ?) -> OK 1",
        "UPDATE t SET note = ? WHERE id = ? -> OK 0",
        "!COMMIT (INSERT t, UPDATE t) -> OK",
        "DELETE FROM t WHERE id = ? -> OK 0",
        "!COMMIT (DELETE t) -> OK",
        "!INSERT INTO t VALUES (?, ?) -> error 1062",
        "SELECT note FROM t WHERE id IN (?) -> 1 row",
        "!CALL notes() -> OK",
        "SELECT REPEAT(note, ?) FROM t -> 1 row",
    ];
    for mode in ["text", "prepared", "pymysql"] {
        assert_eq!(server.calls(python, &["-c", CLIENT, mode]), expected, "{mode}");
    }
}

fn python() -> Option<String> {
    installed("mysql-drivers/driver/bin/python")
}

#[test]
fn drivers_give_the_same_names_with_mysql() {
    let program = require!(installed("bin/mysqld"), "MySQL: ci/external/install mysql");
    let python = require!(python(), "drivers for MySQL: ci/external/install mysql");
    let (_folder, server) =
        start(&[&program, "--initialize-insecure"], &program, &["--mysqlx=OFF"]);
    // After this login, the server accepts the password without encryption.
    let calls = server.calls(&python, &["-c", CLIENT, "tls"]);
    assert!(calls.len() > 9 && calls.iter().all(|call| call.starts_with("!TLS")), "{calls:?}");
    compare_drivers(&server, &python);
}

#[test]
fn drivers_give_the_same_names_with_mariadb() {
    let program =
        ["mariadbd", "/usr/sbin/mariadbd"].into_iter().find(|it| runs(it, &["--version"]));
    let program = require!(program, "MariaDB: ci/external/install mariadb");
    let python = require!(python(), "drivers for MySQL: ci/external/install mysql");
    let (_folder, server) = start(&["mariadb-install-db", "--skip-name-resolve"], program, &[]);
    compare_drivers(&server, &python);
    // Its own client also uses the extensions of MariaDB.
    let client = "echo 5 | mariadb --no-defaults --skip-ssl -h 127.0.0.1 -P PORT -u me -pprivate \
        shop -e \"LOAD DATA LOCAL INFILE '/dev/stdin' INTO TABLE t; SELECT * FROM t\"";
    let expected = [
        "HandshakeResponse -> OK",
        "!LOAD DATA LOCAL INFILE ? INTO TABLE t -> OK",
        "SELECT * FROM t -> 2 rows",
    ];
    assert_eq!(server.calls("sh", &["-c", client]), expected);
}
