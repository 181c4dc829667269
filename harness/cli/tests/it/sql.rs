//! How clients of databases handle responses that can be mistaken for something else, from real
//! servers where they are installed (`ci/external/install`).

mod mysql;
mod postgres;
mod server;
mod slow;

use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use danso_testing::{require, skip};

use crate::harness::{Ran, alone, danso, has_programs, latest, project, shell, turn};

/// Whether a PostgreSQL server can run here, under its own user.
pub(crate) fn postgres() -> bool {
    let found = glob::glob("/usr/lib/postgresql/*/bin/postgres").unwrap().next().is_some();
    let root = nix::unistd::geteuid().is_root();
    if !found || !root {
        skip("root and PostgreSQL: ci/external/install postgres");
    }
    found && root && has_programs(&["psql", "pg_isready"])
}

/// Whether MariaDB and Galera can run here.
fn galera() -> bool {
    let found = ["/usr/sbin/mariadbd", "/usr/lib/galera/libgalera_smm.so", "/usr/bin/rsync"]
        .iter()
        .all(|file| Path::new(file).exists());
    let root = nix::unistd::geteuid().is_root();
    if !found || !root {
        skip("root and MariaDB: ci/external/install mariadb");
    }
    found && root && has_programs(&["mariadb", "mariadb-install-db"])
}

/// Runs a test file of the folder `sql`, with the start scripts of `targets/external`, in `dir`.
fn run(dir: &Path, name: &str, seed: u64) -> Ran {
    let text = project().join(format!("harness/cli/tests/it/sql/{name}.toml"));
    let scripts = project().join("targets/external").display().to_string();
    let text = std::fs::read_to_string(text).unwrap();
    let text = text.replace("command = [\"", &format!("command = [\"{scripts}/"));
    std::fs::write(dir.join(format!("{name}.toml")), text).unwrap();
    danso(dir, &["run", &format!("{name}.toml"), "--seed", &seed.to_string()])
}

/// Runs it and expects a valid history, which it returns.
fn valid(name: &str, seed: u64) -> String {
    let _turn = turn();
    let dir = tempfile::tempdir().unwrap();
    run(dir.path(), name, seed).exits(0);
    std::fs::read_to_string(latest(dir.path()).join("history.jsonl")).unwrap()
}

#[test]
#[ignore = "nightly"]
fn a_procedure_that_fails_after_a_commit_is_not_a_failure() {
    if postgres() {
        let history = valid("postgres-call", 1);
        let refused = history.lines().filter(|line| line.contains("23505")).count();
        assert!(refused > 0, "{history}");
    }
}

/// The start scripts leave no unsynced files, so that a power failure loses only what PostgreSQL
/// may lose.
#[test]
#[ignore = "nightly"]
fn a_new_database_survives_power_failures() {
    if !postgres() {
        return;
    }
    let _turn = turn();
    let dir = tempfile::tempdir().unwrap();
    // The pauses leave time to recover and to serve requests.
    let pauses = "schedule.gap=[\"3s\", \"4s\"]";
    let faults = ["--faults", "power-failure", "--time", "12s", "--seed", "1", "--set", pauses];
    let planned = danso(dir.path(), &[&["plan", "postgres"][..], &faults].concat());
    require!(planned.code == Some(0), "power failures: {}", planned.err);
    danso(dir.path(), &[&["run", "postgres"][..], &faults].concat()).exits(0);
}

/// A certificate for `db.test` in `dir`, which other users may read.
fn certificate(dir: &Path) {
    std::fs::set_permissions(dir, std::fs::Permissions::from_mode(0o755)).unwrap();
    let make = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 \
        -keyout key.pem -out cert.pem -subj /CN=db.test -addext subjectAltName=DNS:db.test \
        -addext basicConstraints=critical,CA:FALSE 2>&1 && chmod 644 key.pem";
    shell(dir, make).exits(0);
}

/// A real server that requires TLS and a password: `settings` are the client's, besides the
/// password.
fn secured(dir: &Path, target: &str, client: &str, tls: &str) -> Ran {
    let text = format!(
        r#"
        workload = "set"
        load = {{ processes = 2, rate = 50, time = "3s" }}
        [target]
        kind = "process"
        nodes = 1
        ready-timeout = "60s"
        {target}
        [client]
        user = "app"
        password = "{{env:DANSO_TEST_PASSWORD}}"
        tls = {tls}
        {client}
        [client.ops]
        add = {{ send = "INSERT INTO element VALUES ({{value}})", ok = "nil" }}
        read = {{ send = "SELECT v FROM element", ok = "rows" }}
        "#
    );
    std::fs::write(dir.join("t.toml"), text).unwrap();
    let said =
        shell(dir, "export DANSO_TEST_PASSWORD=not-to-be-stored; $DANSO run t.toml --seed 1");
    // In no file that danso wrote: the server keeps it in one of its own.
    let found = shell(dir, "grep -rl not-to-be-stored danso-runs --exclude-dir=data || true");
    assert_eq!(found.out, "", "{}", said.err);
    said
}

fn secured_ends(dir: &Path, target: &str, client: &str) {
    if !has_programs(&["openssl"]) {
        return;
    }
    certificate(dir);
    secured(dir, target, client, r#"{ ca = "cert.pem", server-name = "db.test" }"#).exits(0);
    // Its certificate is not valid for the address that the client connects to.
    secured(dir, target, client, r#"{ ca = "cert.pem" }"#).exits(2).says("no-connection: ");
    // No root certificate of this machine has signed it.
    secured(dir, target, client, r#"{ server-name = "db.test" }"#).exits(2).says("UnknownIssuer");
}

#[test]
#[ignore = "nightly"]
fn postgres_is_reached_by_tls_and_with_a_password_that_is_not_stored() {
    if !postgres() {
        return;
    }
    let _turn = turn();
    let dir = tempfile::tempdir().unwrap();
    let (here, script) = (dir.path().display(), project().join("targets/external/postgres"));
    // The password of `secured`, hashed in 16 rounds. An unoptimised client on a busy machine cannot
    // compute the usual 4096 within the time that a login may take.
    let hashed = "SCRAM-SHA-256$16:ZGFuc28tdGVzdC1zYWx0IQ==\
        $a/zcXurU1NQkvllAgoXWSjeQDDMrwfYbQBe7VDF/yh0=:xTCpP3zJI/g+f6/6r9jEFJe/Njxut1vYlUhYyr8lqEo="
        .replace('$', r"\\$");
    let target = format!(
        r#"
        user = "postgres"
        ports = [5432]
        command = ["sh", "-c", '''
            cp {here}/key.pem {here}/cert.pem {{data}} && chmod 600 {{data}}/key.pem
            echo "hostssl all app all scram-sha-256
            host all app all reject
            host all all all trust" >{{data}}/hba
            exec {}/single.sh {{data}} {{ip}} {{port}} -c hba_file={{data}}/hba -c ssl=on \
                -c ssl_cert_file={{data}}/cert.pem -c ssl_key_file={{data}}/key.pem''']
        ready = "run pg_isready -q -h {{ip}} -p {{port}}"
        stop = {{ signal = "SIGINT", grace = "3s" }}
        setup = ["psql -h {{ip}} -U postgres -c \"CREATE ROLE app LOGIN SUPERUSER PASSWORD '{hashed}'\""]
        "#,
        script.display()
    );
    let client = r#"
        kind = "postgres"
        database = "postgres"
        init = ["CREATE TABLE IF NOT EXISTS element (v bigint)"]"#;
    secured_ends(dir.path(), &target, client);
}

#[test]
#[ignore = "nightly"]
fn mariadb_is_reached_by_tls_and_with_a_password_that_is_not_stored() {
    if !galera() {
        return;
    }
    let _turn = turn();
    let dir = tempfile::tempdir().unwrap();
    let (here, script) = (dir.path().display(), project().join("targets/external/mariadb"));
    let user = "CREATE USER app@'%' IDENTIFIED BY '$DANSO_TEST_PASSWORD' REQUIRE SSL";
    let target = format!(
        r#"
        user = "mysql"
        ports = [3306]
        command = ["{}/single.sh", "{{data}}", "{{ip}}", "{{port}}", "--ssl-cert={here}/cert.pem", "--ssl-key={here}/key.pem"]
        ready = "run mariadb -h {{ip}} -P {{port}} -u danso -pdanso -e 'SELECT 1'"
        stop = {{ signal = "SIGTERM", grace = "3s" }}
        setup = ["mariadb --socket={{data}}/db/sock -u root -e \"{user}; GRANT ALL ON *.* TO app@'%'\""]
        "#,
        script.display()
    );
    let client = r#"
        kind = "mysql"
        database = "test"
        init = ["CREATE TABLE IF NOT EXISTS element (v BIGINT)"]"#;
    secured_ends(dir.path(), &target, client);
}

#[test]
#[ignore = "nightly"]
fn a_servers_settings_do_not_change_what_success_means() {
    if galera() {
        valid("mariadb-autocommit", 1);
    }
}

#[test]
#[ignore = "nightly"]
fn an_upsert_that_updates_is_not_a_failure() {
    if galera() {
        let _turn = turn();
        let dir = tempfile::tempdir().unwrap();
        run(dir.path(), "mariadb-upsert", 1).exits(0);
        let history = latest(dir.path()).join("history.jsonl");
        let history = std::fs::read_to_string(history).unwrap();
        let writes = history.lines().filter(|line| line.contains(r#""f":"write""#));
        let late: Vec<_> = writes.filter(|line| line.contains("mismatch")).collect();
        assert!(!late.is_empty(), "{history}");
        assert!(late.iter().all(|line| line.contains(r#""type":"info""#)), "{late:?}");
    }
}

#[test]
#[ignore = "nightly"]
fn a_refused_commit_is_not_committed_later() {
    if galera() {
        valid("galera-commit", 4);
    }
}

#[test]
#[ignore = "nightly"]
fn clients_wait_for_init_on_every_node() {
    if galera() {
        for seed in 1..=3 {
            valid("galera-init", seed);
        }
    }
}

#[test]
#[ignore = "nightly"]
fn a_galera_cluster_that_dies_as_a_whole_loses_nothing() {
    if galera() {
        valid("galera-all", 1);
    }
}

#[test]
#[ignore = "nightly"]
fn a_galera_node_that_dies_while_it_is_sent_a_copy_comes_back() {
    if galera() {
        // On a busy machine the node is killed earlier, while the others agree on its return. They
        // may then time out and lose their primary component for good.
        let _turn = alone();
        let dir = tempfile::tempdir().unwrap();
        run(dir.path(), "galera-copy", 1).exits(0);
    }
}

/// PostgreSQL reports success, with a warning, if a commit's wait for its standby is cancelled.
/// The commit may be lost with the primary: it must not be recorded as `ok`.
#[test]
#[ignore = "nightly"]
fn a_commit_whose_wait_for_standbys_is_cancelled_is_not_a_success() {
    if !postgres() {
        return;
    }
    let _turn = turn();
    let dir = tempfile::tempdir().unwrap();
    let script = project().join("targets/external/postgres/single.sh");
    // A synchronous standby that never connects, and a loop that cancels the commits that wait for
    // it.
    let cancel =
        "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = ''SyncRep''";
    let test = format!(
        r#"
        workload = "set"
        load = {{ processes = 3, rate = 30, time = "2s", timeout = "5s" }}
        faults = "none"
        [target]
        kind = "process"
        nodes = 1
        user = "postgres"
        ports = [5432]
        ready-timeout = "60s"
        # The server keeps warnings from clients that do not ask for them.
        command = ["sh", "-c", '''
            {} {{data}} {{ip}} {{port}} -c synchronous_standby_names=nobody -c client_min_messages=error &
            while sleep 0.1; do
                psql -h {{ip}} -p {{port}} -U postgres -Atqc "{}" >/dev/null 2>&1
            done''']
        ready = "run pg_isready -q -h {{ip}} -p {{port}}"
        stop = {{ signal = "SIGQUIT", grace = "5s" }}
        [client]
        kind = "postgres"
        user = "postgres"
        init = ["CREATE TABLE IF NOT EXISTS element (v bigint)"]
        [client.ops]
        add = {{ send = "INSERT INTO element VALUES ({{value}})", ok = "nil" }}
        read = {{ send = "SELECT v FROM element", ok = "rows" }}
        "#,
        script.display(),
        cancel.replace("''", "'"),
    );
    std::fs::write(dir.path().join("t.toml"), test).unwrap();
    // No add certainly succeeded.
    danso(dir.path(), &["run", "t.toml"]).exits(2);
    let history = std::fs::read_to_string(latest(dir.path()).join("history.jsonl")).unwrap();
    let adds: Vec<&str> = history.lines().filter(|line| line.contains(r#""f":"add""#)).collect();
    let doubted = adds.iter().filter(|line| line.contains(r#""error":"warned"#)).count();
    assert!(doubted > 0, "{history}");
    for line in adds {
        assert!(!line.contains(r#""type":"ok""#), "{line}");
        assert!(!line.contains("warned") || line.contains(r#""type":"info""#), "{line}");
    }
}

#[test]
#[ignore = "nightly"]
fn mariadb_runs_in_a_folder_whose_path_is_too_long_for_a_socket() {
    if !galera() {
        return;
    }
    let _turn = turn();
    let dir = tempfile::tempdir().unwrap();
    let run = "chmod 755 .; $DANSO run mariadb --faults none --time 2s --rate 10 --out";
    shell(dir.path(), &format!("{run} {}", "long".repeat(30))).exits(0);
}
