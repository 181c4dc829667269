//! Roles with `use`, and jobs without an image.

use std::os::unix::fs::PermissionsExt;

use tempfile::TempDir;

use crate::harness::{counted, danso, has_programs, shell, turn};

/// A test whose role `app` starts only if the job has succeeded. No server would work with the
/// settings of its `[target]`.
fn test(db: &str, job: &str, check: &str) -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    std::fs::set_permissions(dir.path(), PermissionsExt::from_mode(0o755)).unwrap();
    let text = format!(
        r#"load = {{ processes = 1, rate = 20, time = "200ms", timeout = "20s" }}
workload.ops.get = {{}}
client = {{ kind = "http", role = "app", ops.get = {{ send = "GET /", ok = {{ 200 = "nil" }} }} }}
[target]
kind = "process"
role = [{{ name = "app", nodes = 1 }}, {{ name = "db", {db} }}]
job = [{{ name = "migrate", command = ["sh", "-c", "{job} && touch $MARK"] }}]
command = ["sh", "-c", "rm {{dir}}/$MARK && exec python3 -m http.server -b {{ip}} {{port}}"]
env = {{ MARK = "migrated", INITDB_OPTIONS = "--wrong" }}
ports = [8000]
ready = "GET http://{{addr}}/"
ready-timeout = "60s"
[[check]]
{check}
"#
    );
    std::fs::write(dir.path().join("t.toml"), text).unwrap();
    dir
}

fn is_valid(program: &str, dir: &TempDir) {
    if has_programs(&[program]) {
        let _turn = turn();
        counted(dir.path(), 3, &["run", "t.toml"]).exits(0);
    }
}

#[test]
fn a_migration_runs_between_postgres_and_the_application() {
    let dir = test(
        "use = 'postgres', args = ['-c', 'synchronous_commit=off']",
        "psql -h db -U postgres -c 'CREATE TABLE t AS SELECT 7 AS v'",
        "sql = \"SELECT v, current_setting('synchronous_commit') FROM t\"\nwant = '7|off'",
    );
    is_valid("psql", &dir);
}

#[test]
#[ignore = "nightly"]
fn the_other_servers_start_with_their_flags() {
    let job = "mariadb -h db -u danso -pdanso test -e 'CREATE TABLE t AS SELECT 7 AS v'";
    let check = "sql = 'SELECT v, @@max_connections FROM t'\nwant = '7|33'";
    is_valid("mariadbd", &test("use = 'mariadb', args = ['--max-connections=33']", job, check));
    let check = "run = 'redis-cli -h {db:1.ip} -a x --no-auth-warning get k'\nwant = '7'";
    let db = "use = 'redis', args = ['--requirepass', 'x']";
    is_valid("redis-server", &test(db, "redis-cli -e -h db -a x set k 7", check));
    let db = "use = 'rabbitmq', args = ['-rabbit', 'product_name', '\"Renamed\"']";
    let check = "run = 'grep -qs Renamed \"$DANSO_RUN\"/nodes/n2/*'";
    is_valid("rabbitmq-server", &test(db, "bash -c 'true </dev/tcp/db/5672'", check));
}

#[test]
fn a_failed_job_ends_the_run_with_its_message() {
    if !has_programs(&["redis-server"]) {
        return;
    }
    let (_turn, dir) = (turn(), test("use = 'redis'", "echo no table >&2; false", "run = 'true'"));
    let ran = danso(dir.path(), &["run", "t.toml"]);
    assert_ne!(ran.says("the job migrate: ").says("no table").code, Some(0));
}

#[test]
fn mistakes_name_their_line_and_the_fix() {
    for (db, fix) in [
        ("use = 'postgre'", "did you mean `postgres`?"),
        ("use = 'redis', command = ['x']", "flags of the server go in `args`"),
        ("use = 'redis', tmpfs = ['/x']", "`tmpfs` needs `image`"),
        ("command = ['x']", "`nodes`"),
    ] {
        let dir = test(db, "true", "run = 'true'");
        danso(dir.path(), &["plan", "t.toml"]).exits(254).says("t.toml:6:").says(fix);
    }
    let dir = test("use = 'redis'", "true", "run = 'true'");
    let missing = shell(dir.path(), "PATH=/nonexistent \"$DANSO\" run t.toml");
    missing.exits(254).says("to install, run: sudo apt-get install redis-server");
    let empty = danso(dir.path(), &["plan", "t.toml", "--set", "target.job.0.command=[]"]);
    empty.exits(254).says("a job needs `command` or `image`");
}

#[test]
fn a_hunt_leaves_the_files_of_a_server_alone() {
    if !crate::harness::has_programs(&["redis-server"]) {
        return;
    }
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    let text = "workload = 'set'
        load = { processes = 2, rate = 40, time = '3s' }
        target = { kind = 'process', role = [{ name = 'db', use = 'redis' }] }
        [client]
        kind = 'redis'
        ops.add = { send = 'SADD s {value}', ok = 'nil' }
        ops.read = { send = 'SMEMBERS s', ok = 'each int' }";
    std::fs::write(dir.path().join("t.toml"), text).unwrap();
    let command = "hunt t.toml --faults kill,disk-full --budget 15s --seed 1 --json";
    let ran = danso(dir.path(), &command.split(' ').collect::<Vec<_>>());
    assert!(matches!(ran.code, Some(0 | 2)), "{}", ran.describe());
    let hunt: serde_json::Value = serde_json::from_str(&ran.out).unwrap();
    let was_injected = |kind: &str| {
        let fault = hunt["faults"].as_array().unwrap().iter().find(|it| it["kind"] == kind);
        fault.unwrap()["lifetimes"].as_array().unwrap().iter().any(|runs| runs != 0)
    };
    assert!(was_injected("kill") && !was_injected("disk-full"), "{}", ran.out);
    assert!(!ran.out.contains("appendonly"), "{}", ran.out);
}
