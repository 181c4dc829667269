//! Nodes that run from container images, which `ci/machines/images/build` makes.

use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::Path;
use std::process::{Command, Stdio};

use danso_testing::require;
use danso_testing::wait::until;
use tempfile::TempDir;

use crate::harness::{
    DANSO, Ran, alone, has_programs, install, latest, project, recorded, shell, turn,
};
use crate::{faults, killed};

/// Starts danso as root.
const ROOT: &str = "env XDG_CACHE_HOME=$PWD/cache ./bin/danso";
/// Starts it as an ordinary user, on a machine with the ranges of IDs that are in the file `ids`,
/// and with the usual permissions of devices. Only its own mount namespace sees these.
const ORDINARY: &str = r#"unshare -m sh -ec '
    mount --bind ids /etc/subuid; mount --bind ids /etc/subgid
    mkdir -p devices; mount -t tmpfs tmpfs devices
    mknod -m 666 devices/fuse c 10 229; mount --bind devices/fuse /dev/fuse
    exec setpriv --reuid 65534 --regid 65534 --clear-groups env XDG_CACHE_HOME=$PWD/own ./bin/danso "$@"
' sh"#;

/// Redis, whose entry point changes owners and its user.
const REDIS: &str = r#"
workload = "register"
load = { time = "2s", rate = 50 }
faults = "none"
client.kind = "redis"
params = { mix = { read = 1, write = 1 } }
client.ops.read = { send = "GET {key}", ok = "int" }
client.ops.write = { send = "SET {key} {value}", ok = "expect OK | nil" }
[target]
kind = "process"
nodes = 1
ports = [6379]
image = "redis.tar"
args = ["redis-server", "--appendonly", "yes", "--appendfsync", "always", "--protected-mode", "no"]
healthcheck = ["redis-cli", "ping"]
"#;

/// `probe` in an image, as a user other than root and with its data in a volume.
const PROBE: &str = r#"
name = "matrix"
workload = "register"
params = { mix = { read = 1, write = 1 } }
actions.health.run = "run {exec} true"
[target]
kind = "process"
image = "shell.tar"
user = "999:999"
mounts = { "/opt/danso" = "bin", LIBRARIES }
ports = [7500, 7501]
command = ["/opt/danso/danso", "node", "probe", "--id", "{name}", "--listen", "{addr}",
           "--echo", "{addr:7501}", "--peers", "{echoes}", "--data", "{data}", "--fsync", "true",
           "--tick-ms", "50"]
ready = "GET http://{addr}/health"
hooks = { leave = "{exec} true", join = "{exec} true" }
lists.echoes = { each = "{name}={addr:7501}", nodes = "others", role = "other" }
role = [{ name = "first", nodes = 1 }, { name = "other", nodes = 2 }]
upgrade = [{ version = "second", image = "shell.tar" }]
[client]
kind = "http"
role = "first"
ops.read = { send = "GET /kv/{key}", ok = { 200 = "json | at /value" } }
ops.write = { send = "PUT /kv/{key}", body = '{"value": {value|json}}', ok = { 200 = "nil" } }
"#;

/// A folder that everybody can use, with danso and these images.
fn with_images(names: &str) -> Option<TempDir> {
    let dir = tempfile::tempdir().unwrap();
    let needs = "unshare -m true; test -f /etc/subuid";
    require!(shell(dir.path(), needs).code == Some(0), "root and /etc/subuid");
    if !has_programs(&["newuidmap", "newgidmap", "setpriv", "redis-server", "redis-cli"]) {
        return None;
    }
    std::fs::set_permissions(dir.path(), PermissionsExt::from_mode(0o777)).unwrap();
    let build = project().join("ci/machines/images/build");
    let script = format!("{} . {names}; mkdir bin; echo 65534:200000:65536 >ids", build.display());
    shell(dir.path(), &script).exits(0);
    install(Path::new(DANSO), &dir.path().join("bin/danso"));
    Some(dir)
}

fn run(dir: &Path, danso: &str, test: &str) -> Ran {
    std::fs::write(dir.join("test.toml"), test).unwrap();
    shell(dir, &format!("{danso} run test.toml --seed 1"))
}

#[test]
fn a_volume_keeps_what_was_synced_and_belongs_to_the_user_afterwards() {
    require!(Path::new("/dev/fuse").exists(), "FUSE: load the kernel module `fuse`");
    let _turn = turn();
    let test = REDIS.replace("faults = \"none\"\n", "").replace("2s", "3s")
        + "[[fault]]\nkind = 'power-failure'\n\
           args = { nodes = 'n1', point = 'fsync data/appendonlydir/*', at = ['1s'], for = '200ms' }";
    for (danso, owner) in [(ROOT, 0), (ORDINARY, 65534)] {
        let Some(dir) = with_images("redis") else { return };
        run(dir.path(), danso, &test).exits(0).says("power-failure n1");
        let node = latest(dir.path()).join("nodes/n1");
        assert_eq!(node.join("data/data/appendonlydir").metadata().unwrap().uid(), owner);
        assert!(!node.join("root").exists());
    }
}

#[test]
fn an_ordinary_user_without_a_range_of_ids_is_told_what_to_configure() {
    let Some(dir) = with_images("redis") else { return };
    std::fs::write(dir.path().join("ids"), "").unwrap();
    run(dir.path(), ORDINARY, REDIS).exits(254).says("usermod --add-subuids");
}

#[test]
fn a_node_has_neither_the_files_nor_the_rights_of_the_machine() {
    let _turn = turn();
    let Some(dir) = with_images("redis") else { return };
    let inside = format!(
        r#"set -e
        test -z "$DANSO$XDG_CACHE_HOME"; test "$GIVEN" = n1
        test "$LANG ${{TZ-removed}}" = "C removed"
        for missing in {} /proc/1/root/etc /dev/fuse; do if test -e $missing; then exit 3; fi; done
        if test -w /proc/sys/kernel/hostname; then exit 4; fi
        for process in self 2; do
            while read -r name value; do
                if test "$name" = CapBnd:; then test "$value" = 00000000a80425fb; fi
            done </proc/$process/status
        done
        echo changed >/mnt/folder/file; echo changed >/mnt/file
        read -r text </mnt/folder/file; echo "$text"
        "#,
        dir.path().join("redis.tar").display(),
    );
    std::fs::create_dir(dir.path().join("folder")).unwrap();
    std::fs::write(dir.path().join("folder/inside"), inside).unwrap();
    std::fs::write(dir.path().join("folder/file"), "original").unwrap();
    let test = format!(
        "{REDIS}env.GIVEN = '{{name}}'\nunset-env = ['TZ', 'GIVEN']\n\
         mounts = {{ '/mnt/folder' = 'folder', '/mnt/file' = 'folder/file' }}\n\
         setup = '{{exec}} sh /mnt/folder/inside >said'\n\
         [[check]]\nname = 'ping'\nrun = '{{node:1.exec}} redis-cli ping'\nwant = 'PONG'"
    );
    run(dir.path(), ROOT, &test).exits(0);
    let read = |name| std::fs::read_to_string(dir.path().join(name)).unwrap();
    assert_eq!([read("said"), read("folder/file")], ["changed\n", "original"]);
}

#[test]
fn a_job_runs_when_its_role_is_ready_and_must_succeed() {
    let _turn = turn();
    let Some(dir) = with_images("redis") else { return };
    let test = |host: &str| {
        format!(
            "{REDIS}role = [{{ name = 'db', nodes = 1, aliases = ['store'] }}]\n\
             setup = 'test $({{exec}} redis-cli get seeded) = yes'\n\
             [[target.job]]\nname = 'seed'\nimage = 'redis.tar'\ndepends-on = ['db']\n\
             command = ['redis-cli', '-h', '{host}', 'set', 'seeded', 'yes']"
        )
    };
    run(dir.path(), ROOT, &test("store")).exits(0);
    let failed = run(dir.path(), ROOT, &test("nowhere"));
    failed.exits(255).says("the job seed: it ended with exit status: 1");
}

#[test]
fn clients_use_names_and_published_ports_and_nodes_ask_for_replicas() {
    let _turn = turn();
    let Some(dir) = with_images("redis") else { return };
    // Only the DNS server knows `cache`, which has two nodes, and it names them in turn.
    let test = r#"
        workload = "register"
        load = { time = "1s", rate = 20, processes = 1 }
        faults = "none"
        params = { mix = { read = 1, write = 1 } }
        [client]
        kind = "shell"
        role = "db"
        ops.read = { run = "redis-cli -h store GET {key}", ok = "int" }
        ops.write = { run = "redis-cli -p 16379 SET {key} {value}", ok = "expect OK | nil" }
        [target]
        kind = "process"
        ports = [6379]
        image = "redis.tar"
        args = ["redis-server", "--protected-mode", "no"]
        ready = "tcp {addr}"
        role = [
            { name = "db", nodes = 1, aliases = ["store"], publish = [[16379, 6379]] },
            { name = "cache", nodes = 2 },
        ]
        setup = "for _ in 1 2; do {db:1.exec} redis-cli -h cache incr calls; done >said"
    "#;
    run(dir.path(), ROOT, test).exits(0);
    assert_eq!(std::fs::read_to_string(dir.path().join("said")).unwrap(), "1\n1\n");
}

#[test]
fn a_power_failure_that_misses_the_data_has_no_effect() {
    let _turn = turn();
    let Some(dir) = with_images("redis") else { return };
    let test = REDIS.replace("faults = \"none\"\n", "")
        + "workdir = '/tmp/redis'\n[[fault]]\nkind = 'power-failure'\n\
           args = { nodes = 'n1', at = ['1s'], for = '200ms' }";
    run(dir.path(), ROOT, &test).exits(2).says("n1 wrote /tmp/redis/appendonlydir/");
}

#[test]
fn a_mount_that_is_a_volume_loses_what_was_not_synced_and_mounts_hide_the_runs() {
    let _turn = turn();
    let Some(dir) = with_images("redis") else { return };
    let state = dir.path().join("state");
    std::fs::create_dir(&state).unwrap();
    std::fs::write(state.join("given"), "original").unwrap();
    let test = r#"
        workload = "set"
        load = { time = "2s", rate = 50 }
        fault = [{ kind = "power-failure", args = { at = "1s", for = "100ms" } }]
        params.settle = 0
        [client]
        kind = "redis"
        ops.add = { send = "SADD all {value}", ok = "nil" }
        ops.read = { send = "SMEMBERS all", ok = "each int" }
        [target]
        kind = "process"
        nodes = 1
        ports = [6379]
        image = "redis.tar"
        args = ["redis-server", "--appendonly", "yes", "--appendfsync", "no", "--protected-mode", "no"]
        healthcheck = ["redis-cli", "ping"]
        mounts = { "/data" = "state", "/app" = "." }
        volumes = { "/data" = "state" }
        setup = "{exec} sh -ec 'grep original /data/given; find /app >/dev/null; test ! -e /app/danso-runs'"
    "#;
    run(dir.path(), ROOT, test).exits(1).says("lost-element");
    assert_eq!(std::fs::read_dir(&state).unwrap().count(), 1);
    assert_eq!(state.join("given").metadata().unwrap().uid(), 0);
    let copy = latest(dir.path()).join("nodes/n1/data/state");
    assert!(copy.join("appendonlydir").exists() && !copy.join("given").exists());
}

/// A register in a file, which is not synced.
const JAVA: &str = r#"
import java.nio.file.*;
import com.sun.net.httpserver.HttpServer;

public class Store {
    public static void main(String[] args) throws Exception {
        var server = HttpServer.create(new java.net.InetSocketAddress(8080), 0);
        server.createContext("/", exchange -> {
            var file = Path.of("/data", "key" + exchange.getRequestURI().getPath().substring(1));
            if (exchange.getRequestMethod().equals("PUT")) {
                var next = Files.write(Path.of("/data/next"), exchange.getRequestBody().readAllBytes());
                Files.move(next, file, StandardCopyOption.ATOMIC_MOVE);
            }
            var bytes = Files.exists(file) ? Files.readAllBytes(file) : new byte[0];
            var body = bytes.length > 0 ? bytes : "null".getBytes();
            exchange.sendResponseHeaders(200, body.length);
            exchange.getResponseBody().write(body);
            exchange.close();
        });
        server.start();
    }
}
"#;

#[test]
#[ignore = "nightly"]
fn a_jvm_runs_from_an_image_and_loses_what_it_did_not_sync() {
    let _turn = alone();
    require!(shell(Path::new("."), "command -v javac").code == Some(0), "a JDK");
    let Some(dir) = with_images("java") else { return };
    std::fs::write(dir.path().join("Store.java"), JAVA).unwrap();
    shell(dir.path(), "javac -d classes Store.java").exits(0);
    let test = |kind: &str, args: &str| {
        format!(
            r#"
            workload = "register"
            load = {{ time = "6s", rate = 50 }}
            params = {{ mix = {{ read = 3, write = 1 }} }}
            fault = [{{ kind = "{kind}", args = {{ {args} nodes = "n1", at = ["2s"], for = "300ms" }} }}]
            [client]
            kind = "http"
            ops.read = {{ send = "GET /{{key}}", ok = {{ 200 = "json" }} }}
            ops.write = {{ send = "PUT /{{key}}", body = "{{value}}", ok = {{ 200 = "nil" }} }}
            [target]
            kind = "process"
            nodes = 1
            ports = [8080]
            image = "java.tar"
            args = ["java", "-cp", "/app", "Store"]
            mounts = {{ "/app" = "classes" }}
            volumes = {{ "/data" = "store" }}
            "#
        )
    };
    for danso in [ROOT, ORDINARY] {
        run(dir.path(), danso, &test("kill", "")).exits(0);
        run(dir.path(), danso, &test("clock", "mode = 'bump', by = '1d',")).exits(0);
        run(dir.path(), danso, &test("power-failure", "")).exits(1);
        shell(dir.path(), "rm -r danso-runs").exits(0);
    }
}

#[test]
fn nothing_of_an_image_outlives_a_killed_controller() {
    let _turn = turn();
    let Some(dir) = with_images("redis") else { return };
    let marker = format!("dump{}", dir.path().file_name().unwrap().display());
    let arguments =
        format!(r#""--set-proc-title", "no", "--dbfilename", "{marker}", "--appendonly""#);
    let test = REDIS.replace("2s", "60s").replace(r#""--appendonly""#, &arguments);
    std::fs::write(dir.path().join("test.toml"), test).unwrap();
    let mut controller = Command::new(DANSO);
    controller.args(["run", "test.toml"]).current_dir(dir.path()).stdout(Stdio::null());
    let mut controller =
        controller.env("XDG_CACHE_HOME", dir.path().join("cache")).spawn().unwrap();
    recorded(dir.path(), |history| history.contains(r#""type":"ok""#));
    let node = latest(dir.path()).join("nodes/n1");
    assert!(node.join("root").exists() && !killed::processes(&marker).is_empty());
    controller.kill().unwrap();
    controller.wait().unwrap();
    // The cleaner waits for the end of all processes, and opens the folder when it has finished.
    until("the folder is cleaned", || node.metadata().unwrap().mode() & 0o777 == 0o755);
    assert!(!node.join("root").exists());
    assert_eq!(killed::processes(&marker), [] as [std::path::PathBuf; 0]);
    let mounts = std::fs::read_to_string("/proc/self/mountinfo").unwrap();
    assert!(!mounts.contains(dir.path().to_str().unwrap()), "{mounts}");
}

#[test]
#[ignore = "nightly"]
fn no_half_unpacked_layer_outlives_a_killed_controller() {
    let Some(dir) = with_images("java") else { return };
    std::fs::write(dir.path().join("test.toml"), REDIS.replace("redis.tar", "java.tar")).unwrap();
    let mut controller = Command::new(DANSO);
    controller.args(["run", "test.toml"]).current_dir(dir.path()).stdout(Stdio::null());
    let mut controller =
        controller.env("XDG_CACHE_HOME", dir.path().join("cache")).spawn().unwrap();
    let await_count = |pattern: &str, is_enough: fn(usize) -> bool| {
        let path = dir.path().join(pattern);
        until(pattern, || is_enough(glob::glob(path.to_str().unwrap()).unwrap().count()));
    };
    await_count("cache/**/tmp-*/**/jvm", |count| count > 0);
    controller.kill().unwrap();
    controller.wait().unwrap();
    await_count("cache/**/tmp-*", |count| count == 0);
    await_count("cache/**/jvm", |count| count == 0);
}

/// Runs the matrix of faults, except for `others`.
fn matrix(danso: &str, others: &[&str]) {
    let _turn = alone();
    let Some(dir) = with_images("shell") else { return };
    let libraries = shell(dir.path(), "ldd bin/danso | grep -o '/[^ ]*'").out;
    let libraries: Vec<_> = libraries.lines().map(|path| format!("'{path}' = '{path}'")).collect();
    let head = PROBE.replace("LIBRARIES", &libraries.join(", "));
    faults::in_images(dir.path(), &head, others, |test, seed| {
        shell(dir.path(), &format!("{danso} run {test} --seed {seed}"))
    });
}

#[test]
#[ignore = "nightly"]
fn every_fault_shows_inside_an_image() {
    // `probe` cannot lie.
    matrix(ROOT, &["byzantine"]);
}

#[test]
#[ignore = "nightly"]
fn every_fault_shows_inside_an_image_of_an_ordinary_user() {
    // The user has no control groups.
    matrix(ORDINARY, &["byzantine", "cpu", "memory"]);
}

#[test]
#[ignore = "nightly"]
fn a_maelstrom_node_runs_in_its_image() {
    let _turn = turn();
    let test = r#"
        workload = "echo"
        load = { time = "3s", rate = 50 }
        fault = [{ kind = "kill", args = { nodes = "n1", at = ["500ms"], for = "200ms" } }]
        [target]
        kind = "maelstrom"
        image = "python.tar"
        user = "999:999"
        mounts = { "/nodes" = "nodes" }
        command = ["python3", "/nodes/echo.py"]
    "#;
    let nodes = project().join("docs/examples/maelstrom");
    for danso in [ROOT, ORDINARY] {
        let Some(dir) = with_images("python") else { return };
        shell(dir.path(), &format!("cp -r '{}' nodes", nodes.display())).exits(0);
        run(dir.path(), danso, test).exits(0).says("kill n1");
    }
}
